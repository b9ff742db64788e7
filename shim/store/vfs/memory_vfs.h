/* SPDX-License-Identifier: Apache-2.0 */
/* memory_vfs.h - an SQLite VFS that keeps one database and its WAL in memory, for self_test.h.
 *
 * SQLite's own in-memory databases have no WAL and do not pass through kedge's VFS.
 *
 * Ownership: the caller's; the contents outlive the connections.  Threads: one.
 * Errors: SQLite's codes.
 * Limits: one connection at a time, because there are no locks; MEMORY_FILE_BYTES for each file. */
#ifndef SHIM_STORE_VFS_MEMORY_VFS_H
#define SHIM_STORE_VFS_MEMORY_VFS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#define MEMORY_FILE_BYTES (96 * 1024)
#define MEMORY_INDEX_BYTES 32768 /* the first region of a WAL index */

struct memory_contents {
	uint8_t bytes[MEMORY_FILE_BYTES];
	sqlite3_int64 size;
	bool is_synced; /* since the last write */
};

struct memory_vfs {
	sqlite3_vfs base;
	struct memory_contents database, wal, journal;
	uint32_t index[MEMORY_INDEX_BYTES / 4]; /* cleared when the connection closes */
	bool has_index;				/* SQLite has mapped it */
};

/* Expects zeroed memory.  The VFS is not registered: it is meant to stand below another one. */
void memory_vfs_init(struct memory_vfs *vfs);

#endif
