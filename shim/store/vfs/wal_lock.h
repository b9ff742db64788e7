/* SPDX-License-Identifier: Apache-2.0 */
/* wal_lock.h - who may fold the WAL, and when it may begin anew.
 *
 * SQLite lets any connection of any process fold the WAL.  Two things can go wrong with that:
 *
 * - Others know nothing of our checksums, and what they fold has none.  So the writer's connection
 *   holds SQLite's lock for folding while it is open; whoever else asks for it is told that it is
 *   busy, which SQLite takes for an answer.  The other connections of this process borrow it, one
 *   at a time.
 * - SQLite before 3.51.3 has what its documentation calls the WAL-reset bug: a fold that begins
 *   when nothing is left to fold reads how long the WAL is; then a commit begins the WAL anew, and
 *   at its end the fold notes that as much of the new one is in the database.  That much is lost
 *   with the next round.  A fold takes the lock of those who read no WAL before it writes anything,
 *   and while it has that, no WAL begins anew.  So there we compare the WAL's salts with those that
 *   the fold began with, and call it off when they have changed.
 *
 * Threads: one of these belongs to a file, and that to its connection; what they share has a lock.
 * Errors: SQLite's codes. */
#ifndef SHIM_STORE_VFS_WAL_LOCK_H
#define SHIM_STORE_VFS_WAL_LOCK_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

struct wal_lock {
	const char *path;		/* of the database, as all of this process know it */
	const volatile uint32_t *index; /* the first part of the WAL's index; NULL: not open */
	uint32_t salts[2];		/* when the fold in progress began */
	bool is_folding;
	bool is_attached; /* to private_index.h */
	/* Where this file holds the lock for the process; guarded by a lock in wal_lock.c. */
	bool holds;
	bool is_lent;
	struct wal_lock *next;
};

/* In place of the same calls of the file. */
int wal_lock_map(struct wal_lock *own, sqlite3_file *file, int region, int size, int extend,
		 void volatile **ret_memory);
int wal_lock_change(struct wal_lock *own, sqlite3_file *file, int offset, int count, int flags);
int wal_lock_unmap(struct wal_lock *own, sqlite3_file *file, int remove);

/* Whether the index is private, so that the database must not change (private_index.h). */
bool wal_lock_is_private(const struct wal_lock *own);

/* Takes the lock for folding, for as long as the file is open; once it has been read from.  BUSY
 * while another process folds. */
int wal_lock_hold(struct wal_lock *own, sqlite3_file *file);

#endif
