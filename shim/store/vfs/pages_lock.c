/* SPDX-License-Identifier: Apache-2.0 */
/* pages_lock.c - the locks with which a defragmentation replaces the database file safely. */
#include "shim/store/vfs/pages_file.h"

#include <stdlib.h>

/* https://www.sqlite.org/walformat.html, section 2.3 */
#define WAL_LOCK_READ_FIRST 3
#define WAL_LOCK_READ_LAST 7

/* --- connections that open the database meanwhile --------------------------------------------- */

static bool has_moved(sqlite3_file *real)
{
	int moved = 0;

	return real->pMethods->xFileControl(real, SQLITE_FCNTL_HAS_MOVED, &moved) == SQLITE_OK &&
	       moved;
}

static int reopen(struct pages_file *own)
{
	sqlite3_file *file = calloc(1, (size_t)own->below->szOsFile);
	int flags = own->open_flags & ~SQLITE_OPEN_CREATE;
	int code =
		file ? own->below->xOpen(own->below, own->path, file, flags, &flags) : SQLITE_NOMEM;

	if (code != SQLITE_OK) {
		free(file);
		return code;
	}
	own->real->pMethods->xClose(own->real);
	free(own->reopened);
	own->real = own->reopened = file;
	return pages_prepare(own);
}

/* A file can be replaced between its opening and its first lock.  SQLite would then combine the old
 * file with the WAL of the new one.  It has read nothing yet that it relies on, so the connection
 * continues with the new file instead. */
int pages_lock(sqlite3_file *file, int level)
{
	struct pages_file *own = file_of(file);
	int code;

	ahead_forget(&own->ahead);
	code = own->real->pMethods->xLock(own->real, level);
	while (code == SQLITE_OK && !own->was_locked && has_moved(own->real)) {
		own->real->pMethods->xUnlock(own->real, SQLITE_LOCK_NONE);
		code = reopen(own);
		if (code == SQLITE_OK)
			code = own->real->pMethods->xLock(own->real, level);
	}
	own->was_locked |= code == SQLITE_OK;
	return code;
}

/* --- the connection that replaces the file ---------------------------------------------------- */

static sqlite3_file *open_file(sqlite3 *db, int pointer_op)
{
	sqlite3_file *file = NULL;

	sqlite3_file_control(db, "main", pointer_op, &file);
	return file;
}

/* In WAL mode, each connection holds a shared lock from its first read until it is closed. */
bool pages_exclude_others(sqlite3 *db)
{
	sqlite3_file *file = open_file(db, SQLITE_FCNTL_FILE_POINTER);

	if (file->pMethods->xLock(file, SQLITE_LOCK_EXCLUSIVE) == SQLITE_OK)
		return true;
	pages_admit_others(db); /* The attempt may have left a pending lock. */
	return false;
}

void pages_admit_others(sqlite3 *db)
{
	sqlite3_file *file = open_file(db, SQLITE_FCNTL_FILE_POINTER);

	file->pMethods->xUnlock(file, SQLITE_LOCK_SHARED);
}

bool pages_has_readers(sqlite3 *db)
{
	sqlite3_file *real = file_of(open_file(db, SQLITE_FCNTL_FILE_POINTER))->real;

	for (int i = WAL_LOCK_READ_FIRST; i <= WAL_LOCK_READ_LAST; i++) {
		if (real->pMethods->xShmLock(real, i, 1, SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE))
			return true;
		real->pMethods->xShmLock(real, i, 1, SQLITE_SHM_UNLOCK | SQLITE_SHM_EXCLUSIVE);
	}
	return false;
}

int pages_sync_wal(sqlite3 *db)
{
	sqlite3_file *wal = open_file(db, SQLITE_FCNTL_JOURNAL_POINTER);

	return wal->pMethods->xSync(wal, SQLITE_SYNC_NORMAL);
}
