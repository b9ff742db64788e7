/* SPDX-License-Identifier: Apache-2.0 */
/* wal_gather.h - writes the frames of a transaction to SQLite's WAL with one system call.
 *
 * SQLite writes the header and the page of each frame separately, which makes six calls for a put
 * of three pages.  This module buffers the frames until the transaction may be complete
 * (wal_progress.h), and passes all later writes through.  So in whatever order SQLite writes, the
 * whole transaction is in the file when its last write returns, whether or not a sync follows.
 * Other connections can then read it through their own file handles.
 *
 * Only the holder of the WAL's write lock has buffered data.  Data that remains when the lock is
 * released was not committed and is discarded, because the next writer puts its own frames at that
 * offset.
 *
 * Ownership: this is SQLite's WAL file object, and it wraps the system's.
 * Threads: the connection's.
 * Errors: SQLite's codes.  A write error may be returned by a later call; SQLite rolls back the
 * transaction in both cases.
 * Limits: GATHER_BYTES_MAX of memory for each connection that writes. */
#ifndef SHIM_STORE_VFS_WAL_GATHER_H
#define SHIM_STORE_VFS_WAL_GATHER_H

#include "shim/store/vfs/checkpoint_io.h"
#include "shim/store/vfs/wal_progress.h"
#include "shim/store/vfs/wal_stride.h"
#include "shim/store/vfs/wal_undo.h"

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define GATHER_BYTES_MAX 65536

struct wal_gather {
	sqlite3_file base;
	sqlite3_file *real;	   /* the system's file, allocated after this struct */
	struct wal_gather **place; /* the database file's pointer to this WAL */
	uint8_t *bytes;		   /* the buffer, allocated at the first write lock */
	sqlite3_int64 offset;	   /* the file offset of the buffer */
	int count;		   /* the used length of the buffer, including the gap */
	int gap_start, gap_end;	   /* a part that SQLite has not written yet; both 0: none */
	uint32_t pages; /* the database's size after this connection's last commit, or 0 */
	struct wal_progress progress;
	struct wal_stride stride;
	struct wal_undo undo;
	struct checkpoint_io *run; /* set while this connection runs a checkpoint */
	int read_error;		   /* set while a checkpoint must fail (wal_verify.h) */
	bool is_durable;	   /* this connection has synced the WAL */
	bool gathers;		   /* from the write lock until a commit may be complete */
	bool is_refused;	   /* the writes of this transaction fail as on a full disk */
};

/* Opens a WAL in memory that has room for a struct wal_gather and the system's file. */
int wal_gather_open(sqlite3_vfs *system, const char *name, struct wal_gather *own, int flags,
		    int *ret_flags);
/* Stores `own` in *place until the WAL is closed.  Call it right after wal_gather_open(). */
void wal_gather_link(struct wal_gather *own, struct wal_gather **place);

/* Call these after the write lock is taken, and before it is released. */
void wal_gather_begin(struct wal_gather *own, const volatile uint32_t *index);
void wal_gather_end(struct wal_gather *own);

#endif
