/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_stride.h"

#include "shim/base/limits.h"
#include "shim/base/pulse.h"

#define STRIDE_BYTES (256 * 1024)
/* The WAL restarts at about this size. */
#define AHEAD_MAX (WAL_FOLD_PAGES * (sqlite3_int64)DB_PAGE_BYTES)

static void lengthen(struct wal_stride *stride, sqlite3_file *file)
{
	/* Write page by page.  One long write would become one large folio in the page cache, and
	 * Linux accounts the whole folio as written at each commit that touches it. */
	static char zeros[4096];
	sqlite3_int64 end = stride->length + STRIDE_BYTES;

	while (stride->length < end &&
	       file->pMethods->xWrite(file, zeros, sizeof(zeros), stride->length) == SQLITE_OK) {
		stride->length += (sqlite3_int64)sizeof(zeros);
		pulse_note_access(sizeof(zeros));
	}
}

int wal_stride_write(struct wal_stride *stride, sqlite3_file *file, const void *from, int size,
		     sqlite3_int64 offset)
{
	int code = file->pMethods->xWrite(file, from, size, offset);

	/* Never extend the file after a write of the WAL header.  Until SQLite has synced the new
	 * header, the old frames are still valid, and zeroing some of them would roll the database
	 * back. */
	if (code != SQLITE_OK || !offset || offset + size <= stride->length)
		return code;
	/* Another connection may have extended the file. */
	code = file->pMethods->xFileSize(file, &stride->length);
	if (code == SQLITE_OK && stride->length == offset + size && stride->length < AHEAD_MAX)
		lengthen(stride, file);
	return code;
}
