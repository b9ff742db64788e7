/* SPDX-License-Identifier: Apache-2.0 */
/* pages_file.h - an open database file of the checksum VFS, shared by its source files. */
#ifndef SHIM_STORE_VFS_PAGES_FILE_H
#define SHIM_STORE_VFS_PAGES_FILE_H

#include "shim/store/vfs/ahead.h"
#include "shim/store/vfs/append_buffer.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/wal_gather.h"
#include "shim/store/vfs/wal_lock.h"

struct pages_file {
	sqlite3_file base;
	sqlite3_file *real; /* the system's file, allocated after this struct */
	const char *path;
	sqlite3_vfs *below;
	int open_flags;
	bool was_locked;
	sqlite3_file *reopened; /* on the heap, if `real` was opened a second time */
	bool ours;		/* the database has page checksums */
	bool is_scratch;
	struct pages_noted *noted;
	int portion; /* sync after this many pages; 0: only when SQLite does */
	int unsynced;
	struct append_buffer *appended; /* NULL unless the name ends with PAGES_BULK_SUFFIX */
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

/* Finds out whether the file has page checksums, and sets it up for this VFS. */
int pages_prepare(struct pages_file *own);
/* The file's xLock method. */
int pages_lock(sqlite3_file *file, int level);
/* The file's xRead method. */
int pages_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset);

#endif
