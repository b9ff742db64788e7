/* SPDX-License-Identifier: Apache-2.0 */
/* fold.h - folds the WAL into the database beside the writer, on a thread and a connection of its
 * own: SQLite lets commits go on meanwhile, and leaves what they add for the next fold.
 *
 * Ownership: fold_start() .. fold_stop(); stop accepts zeroed memory.
 * Threads: all calls from the writer's.
 * Errors: those of a fold are kept until they are taken; each is logged where it is a fault. */
#ifndef SHIM_STORE_DB_FOLD_H
#define SHIM_STORE_DB_FOLD_H

#include "shim/store/db/conn.h"

#include <pthread.h>

struct pulse;

struct fold {
	struct conn conn;
	pthread_t thread;
	bool started;
	struct pulse *pulse; /* of the writer, which may wait for this thread; or NULL */

	pthread_mutex_t lock; /* guards all below; a leaf */
	pthread_cond_t changed;
	bool busy; /* from the wish until it is done */
	bool closed;
	int64_t folded;	 /* pages of the WAL that the latest fold left in the database */
	enum err failed; /* of folds since it was taken */
};

enum err fold_start(struct fold *fold, const char *path, bool no_fsync);
void fold_stop(struct fold *fold);

/* Begins one; only while none goes on. */
void fold_begin(struct fold *fold);
/* Whether none goes on; then both results are those of the latest one. */
bool fold_is_over(struct fold *fold, int64_t *ret_folded, enum err *ret_failed);
/* Until none goes on. */
void fold_wait(struct fold *fold);

#endif
