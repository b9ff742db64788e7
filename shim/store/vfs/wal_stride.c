/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/wal_stride.h"

#include "shim/base/limits.h"

#define STRIDE_BYTES (256 * 1024)
#define AHEAD_MAX (WAL_FOLD_PAGES * (sqlite3_int64)DB_PAGE_BYTES) /* then it begins anew */

static void lengthen(struct wal_stride *stride, sqlite3_file *file)
{
	/* Page by page: one long write becomes one folio of the page cache, all of which Linux
	 * counts as written with each commit in it. */
	static char zeros[4096];
	sqlite3_int64 end = stride->length + STRIDE_BYTES;

	while (stride->length < end &&
	       file->pMethods->xWrite(file, zeros, sizeof(zeros), stride->length) == SQLITE_OK)
		stride->length += (sqlite3_int64)sizeof(zeros);
}

int wal_stride_write(struct wal_stride *stride, sqlite3_file *file, const void *from, int size,
		     sqlite3_int64 offset)
{
	int code = file->pMethods->xWrite(file, from, size, offset);

	/* SQLite syncs the header of a new round before any frame of it: until then the frames of
	 * the one before count, and zeros over some of them would take the database back. */
	if (code != SQLITE_OK || !offset || offset + size <= stride->length)
		return code;
	/* Another connection may have lengthened it. */
	code = file->pMethods->xFileSize(file, &stride->length);
	if (code == SQLITE_OK && stride->length == offset + size && stride->length < AHEAD_MAX)
		lengthen(stride, file);
	return code;
}
