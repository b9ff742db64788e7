/* SPDX-License-Identifier: Apache-2.0 */
/* scratch.h - temporary stores, of which one process may have thousands.
 *
 * A scratch store begins in an empty directory that the owner has created and that no other process
 * uses.  It has no lock file, no record of what clients have seen and no value cache, and its page
 * caches are small.  It runs without threads, in store_turn().
 *
 * Its connections can be suspended.  A suspended connection holds no file descriptor and none of
 * SQLite's memory, and reopens itself at its next use.  A new reader begins suspended.
 *
 * Threads: store_suspend() belongs to the thread that calls store_turn(), and a reader to one
 * thread at a time.  A pool and all its readers belong to the same thread.
 * Errors: if a connection cannot be reopened, the read or the commit that needed it fails. */
#ifndef SHIM_STORE_SCRATCH_H
#define SHIM_STORE_SCRATCH_H

#include "shim/base/list.h"
#include "shim/store/store.h"

/* Like store_open(); implemented in store.c. */
enum err store_open_scratch(const struct store_config *config, struct store **ret_store,
			    char problem[STORE_PROBLEM_BYTES]);

/* Suspends the writer's connection.  Returns false, and leaves the connection open, if a commit is
 * in progress or the WAL cannot be checkpointed now. */
bool store_suspend(struct store *store);
bool store_is_suspended(const struct store *store);

/* Returns false, and leaves the connection open, if the reader is inside a transaction. */
bool store_reader_suspend(struct store_reader *reader);
bool store_reader_is_suspended(const struct store_reader *reader);

/* Limits the open connections of readers of many stores, by suspending the least recently used. */
struct reader_pool {
	struct list open; /* the least recently used comes first */
	size_t open_count;
	size_t open_max;
};

void reader_pool_init(struct reader_pool *pool, size_t open_max);
/* Like store_reader_new().  Free the reader with store_reader_free(), before the pool. */
enum err reader_pool_add(struct reader_pool *pool, struct store *store,
			 struct store_reader **ret_reader);

#endif
