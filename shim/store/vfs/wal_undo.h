/* SPDX-License-Identifier: Apache-2.0 */
/* wal_undo.h - removes the commit frame of a transaction that SQLite has rolled back.
 *
 * SQLite writes and syncs the commit frame, and only then adds the transaction to the WAL index.
 * If that last step fails (the index cannot grow, memory runs out), SQLite reports an error and
 * leaves the frames in the WAL.  Recovery after a crash ignores the index, so the transaction would
 * reappear.  A write that fails halfway can also leave a valid commit frame, when the missing bytes
 * equal those that the file already had.
 *
 * So when SQLite releases the write lock without having published a commit frame in the index, this
 * module invalidates the frame and syncs the WAL.
 *
 * Ownership: part of a WAL file.  Threads: the connection's.
 * Errors: none are returned; `may_persist` stays true when the frame could not be removed. */
#ifndef SHIM_STORE_VFS_WAL_UNDO_H
#define SHIM_STORE_VFS_WAL_UNDO_H

#include "shim/store/vfs/wal_format.h"

#include <sqlite3.h>
#include <stdbool.h>

struct wal_undo {
	const volatile uint32_t *index; /* the WAL index while the write lock is held, else NULL */
	uint32_t commits;		/* the index's commit counter when the lock was taken */
	sqlite3_int64 offset;		/* of the commit frame; 0: there is none */
	uint8_t header[FRAME_HEADER_BYTES];
	bool may_persist; /* the latest transaction is in the WAL, or may be */
};

/* The write lock was taken. */
void wal_undo_begin(struct wal_undo *undo, const volatile uint32_t *index);

/* SQLite is about to write this header of a commit frame. */
void wal_undo_note(struct wal_undo *undo, const uint8_t *header, sqlite3_int64 offset);

/* The write lock is about to be released.  Returns whether the WAL may have become shorter. */
bool wal_undo_end(struct wal_undo *undo, sqlite3_file *wal);

#endif
