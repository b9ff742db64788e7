/* SPDX-License-Identifier: Apache-2.0 */
/* checkpoint.h - when the WAL is folded into the database: beside the writes, but for the last bit,
 * which only the writer can do, so that its next commit begins the WAL anew.
 *
 *	commits      1  2  3  4  5  6  7  8  9        1  2 ...
 *	WAL          ========================|= begins anew
 *	fold thread              [ 4000 pages ]
 *	writer                                 [rest]
 *
 * A commit's sync waits behind all that is on its way to the disk, so the thread syncs after each
 * 256 pages and leaves gaps (fold.h).  The writer does the rest after its answers.  Nobody else
 * folds (wal_lock.h).
 *
 * After a failed sync nothing is folded any more, and the WAL stays in place for the next start:
 * the kernel forgets pages that it could not write, and SQLite takes those of earlier folds for
 * safe. That does not help if another program, such as an sqlite3 shell, checkpoints the WAL first.
 *
 * SQLite's own way drops errors of checkpoints: a page that cannot be written would make the WAL
 * grow until the disk is full.  And a WAL cannot begin anew while anybody reads from it: a process
 * that hangs in the middle of a read (`kedge snapshot save`, an sqlite3 shell) has the same effect.
 * Threads: the writer's. */
#ifndef SHIM_STORE_DB_CHECKPOINT_H
#define SHIM_STORE_DB_CHECKPOINT_H

#include "shim/store/db/fold.h"

struct checkpoint {
	struct conn *conn;
	struct fold beside;  /* zeroed where the writer has no thread: then it folds all itself */
	int64_t fold_pages;  /* in the WAL: then it is folded */
	int64_t next_pages;  /* ... and then, where it could not begin anew */
	bool hurries;	     /* whatever is in it */
	bool is_folding;     /* beside, and nobody has asked yet how it ended */
	int64_t begun_with;  /* pages it had to fold */
	bool has_begun_anew; /* the WAL, since that fold began */
	int64_t pages;	     /* that are in it */
	int64_t folded;	     /* of them, that are in the database too */
	int64_t pages_max;   /* beyond, nothing is written */
	bool has_grown;	     /* a commit wrote to it, since somebody asked */
	uint64_t folds;	     /* that have ended, in whichever way */
	int64_t retry_ns;    /* of clock_system: not before */
	enum err failed;     /* of the latest fold, until taken */
	bool is_over_quota;  /* the user's disk quota has failed the last background checkpoint */
	bool has_given_up;   /* nothing is folded any more */
};

void checkpoint_init(struct checkpoint *checkpoint, struct conn *conn);
/* Continues after the connection was reopened with an empty WAL. */
void checkpoint_attach(struct checkpoint *checkpoint);
/* Starts the thread for background checkpoints.  It may be started again after a stop. */
enum err checkpoint_start(struct checkpoint *checkpoint, const char *db_path, bool no_fsync);
void checkpoint_stop(struct checkpoint *checkpoint);
/* Waits for the background checkpoint that is in progress. */
void checkpoint_wait(struct checkpoint *checkpoint);
/* After commits, when nobody waits for their answers: folds what is due.  What folds since the last
 * call came to: NO_SPACE, or a fault. */
enum err checkpoint_turn(struct checkpoint *checkpoint);
/* Where the disk has little room, each commit is folded at once: what is in the WAL alone would
 * make the database grow later, when there may be none. */
void checkpoint_hurry(struct checkpoint *checkpoint, bool hurry);
/* Whether the WAL has no room for a commit; tries to fold it, not more often than once a second. */
bool checkpoint_is_full(struct checkpoint *checkpoint);
/* Checkpoints the whole WAL and truncates it, without waiting for readers.  Returns whether that
 * succeeded. */
bool checkpoint_empty_wal(struct checkpoint *checkpoint);
/* The same, but the truncation is durable.  Returns AGAIN if a reader prevents it. */
enum err checkpoint_clear_wal(struct checkpoint *checkpoint);
/* Whether a commit has written anything since this was asked. */
bool checkpoint_has_grown(struct checkpoint *checkpoint);
/* Rewrites the database through the WAL, and then does checkpoint_clear_wal(). */
enum err checkpoint_vacuum(struct checkpoint *checkpoint, const char *data_dir);

#endif
