/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_undo.h"

#include <string.h>

/* The word "iChange" of the index: https://www.sqlite.org/walformat.html, section 2.1. */
#define INDEX_COMMITS 2

void wal_undo_begin(struct wal_undo *undo, const volatile uint32_t *index)
{
	*undo = (struct wal_undo){.index = index, .commits = index ? index[INDEX_COMMITS] : 0};
}

void wal_undo_note(struct wal_undo *undo, const uint8_t *header, sqlite3_int64 offset)
{
	memcpy(undo->header, header, FRAME_HEADER_BYTES);
	undo->offset = offset;
	undo->may_persist = true;
}

/* Most failed writes did not get as far as the commit frame.  Then nothing must be written, which
 * matters on a file system that is full or read-only. */
static bool is_absent(const struct wal_undo *undo, sqlite3_file *wal)
{
	uint8_t found[FRAME_HEADER_BYTES];
	int code = wal->pMethods->xRead(wal, found, sizeof(found), undo->offset);

	return code == SQLITE_IOERR_SHORT_READ ||
	       (code == SQLITE_OK && memcmp(found, undo->header, sizeof(found)) != 0);
}

/* Overwriting is preferred because the WAL keeps its disk space.  A full copy-on-write file system
 * may allow only truncation. */
static bool invalidate(const struct wal_undo *undo, sqlite3_file *wal)
{
	static const uint8_t zeros[FRAME_HEADER_BYTES];
	int code = wal->pMethods->xWrite(wal, zeros, sizeof(zeros), undo->offset);

	if (code != SQLITE_OK)
		code = wal->pMethods->xTruncate(wal, undo->offset);
	return code == SQLITE_OK && wal->pMethods->xSync(wal, SQLITE_SYNC_NORMAL) == SQLITE_OK;
}

bool wal_undo_end(struct wal_undo *undo, sqlite3_file *wal)
{
	bool is_rolled_back =
		undo->index && undo->offset && undo->index[INDEX_COMMITS] == undo->commits;

	undo->index = NULL;
	if (is_rolled_back)
		undo->may_persist = !is_absent(undo, wal) && !invalidate(undo, wal);
	return is_rolled_back;
}
