/* SPDX-License-Identifier: Apache-2.0 */
/* wal_stride.h - preallocates SQLite's WAL in large steps.
 *
 * A sync of a file that has grown must also write the file's size to another place on the disk, and
 * takes twice as long.  Without preallocation, every commit would pay that until the WAL first
 * restarts.  The preallocated part is zeros, which SQLite treats as the end of the frames.
 *
 * Ownership: the caller.  Threads: the connection's.
 * Errors: those of the requested write.  A failure to preallocate is ignored. */
#ifndef SHIM_STORE_VFS_WAL_STRIDE_H
#define SHIM_STORE_VFS_WAL_STRIDE_H

#include <sqlite3.h>

struct wal_stride {
	sqlite3_int64 length; /* a lower bound of the file's size; 0: unknown */
};

int wal_stride_write(struct wal_stride *stride, sqlite3_file *file, const void *from, int size,
		     sqlite3_int64 offset);

#endif
