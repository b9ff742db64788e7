/* SPDX-License-Identifier: Apache-2.0 */
/* usage.h - measures the size of the database and the free disk space, for the quota and Status.
 *
 * The results go to file_bytes, in_use_bytes and room_bytes of the store.  When the disk is nearly
 * full, this module makes checkpoints run at once, because deletes need space in the WAL too.
 *
 * Threads: the thread that owns the connection. */
#ifndef SHIM_STORE_WRITE_USAGE_H
#define SHIM_STORE_WRITE_USAGE_H

#include "shim/store/db/checkpoint.h"
#include "shim/store/internal.h"

struct disk_usage {
	struct store *store;
	struct conn *conn;
	struct checkpoint *checkpoint;
	int64_t next_check_ns; /* when to measure the free disk space again */
	int64_t free_pages;    /* in the database, at the end of the newest batch */
};

/* Measures everything, outside a transaction. */
enum err usage_measure(struct disk_usage *usage);

/* A commit measures in two cheaper steps.  It counts the free pages inside its transaction, and
 * afterwards takes the size of the file from its commit frame. */
enum err usage_count_free_pages(struct disk_usage *usage);
void usage_after_commit(struct disk_usage *usage);

/* Measures the free disk space now, after a write that may have failed for lack of it. */
void usage_check_disk(struct disk_usage *usage);

#endif
