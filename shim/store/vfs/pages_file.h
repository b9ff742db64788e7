/* SPDX-License-Identifier: Apache-2.0 */
/* pages_file.h - an open database file of the checksum VFS, shared by pages.c and pages_read.c. */
#ifndef SHIM_STORE_VFS_PAGES_FILE_H
#define SHIM_STORE_VFS_PAGES_FILE_H

#include "shim/store/vfs/ahead.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/wal_gather.h"
#include "shim/store/vfs/wal_lock.h"

struct pages_file {
	sqlite3_file base;
	sqlite3_file *real; /* the system's file, allocated after this struct */
	const char *path;
	bool ours; /* the database has page checksums */
	bool is_scratch;
	struct pages_noted *noted;
	int portion; /* sync after this many pages; 0: only when SQLite does */
	int unsynced;
	struct ahead ahead;
	struct checkpoint_io run;
	struct wal_lock lock;
	struct wal_gather *wal; /* NULL: not open */
};

static inline struct pages_file *file_of(sqlite3_file *file)
{
	return (struct pages_file *)(void *)file;
}

static inline bool is_page(int size, sqlite3_int64 offset)
{
	return size == DB_PAGE_BYTES && offset % DB_PAGE_BYTES == 0;
}

/* The file's xRead method. */
int pages_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset);

#endif
