/* SPDX-License-Identifier: Apache-2.0 */
/* commit.h - the life of one group of writes.
 *
 *     run ops -> [ others agree ] -> COMMIT -> [ others agree ] -> publish -> answer
 *
 * The two questions are struct store_consent's; who has none goes straight through.  Between
 * commit_begin() and the end of it the writer's connection is in a transaction, or what it
 * committed is not published: nothing else may be written.
 * Threads: the writer's.  Errors: answered to the ops; what only a restart can tell stops the
 * store. */
#ifndef SHIM_STORE_WRITE_COMMIT_H
#define SHIM_STORE_WRITE_COMMIT_H

#include "shim/base/inbox.h"
#include "shim/store/write/batch.h"

struct writer;

struct commit {
	enum { COMMIT_NONE, COMMIT_ASKS_BEFORE, COMMIT_ASKS_AFTER } stage;
	struct inbox_node *ops;
	struct store_group group;
	enum err outcome; /* of COMMIT */
	bool has_kept;	  /* its values are in the cache */
};

/* Runs a group of the ops that wait and ends the leases that are due; then goes on as far as it
 * gets. */
void commit_begin(struct writer *writer, struct inbox_node **waiting, size_t due_count);
/* Others had no answer yet: asks them again. */
void commit_go_on(struct writer *writer);

static inline bool commit_is_open(const struct commit *commit)
{
	return commit->stage != COMMIT_NONE;
}

#endif
