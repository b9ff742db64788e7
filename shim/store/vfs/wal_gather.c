/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_gather.h"

#include "shim/base/pulse.h"
#include "shim/store/vfs/wal_format.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

static struct wal_gather *gather_of(sqlite3_file *file)
{
	return (struct wal_gather *)(void *)file;
}

/* --- the buffer ------------------------------------------------------------------------------- */

/* A failed write is not retried, because SQLite rolls back the transaction. */
static int flush(struct wal_gather *own)
{
	int count = own->count;

	own->count = 0;
	return count ? wal_stride_write(&own->stride, own->real, own->bytes, count, own->offset)
		     : SQLITE_OK;
}

static bool follows(const struct wal_gather *own, int size, sqlite3_int64 offset)
{
	return offset == own->offset + own->count && size <= GATHER_BYTES_MAX - own->count;
}

static int gather_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	struct wal_gather *own = gather_of(file);
	bool is_last = own->commits;
	int code = own->count && !follows(own, size, offset) ? flush(own) : SQLITE_OK;
	uint32_t pages = size == FRAME_HEADER_BYTES ? frame_pages_after(from) : 0;

	if (code != SQLITE_OK)
		return code;
	if (own->is_refused)
		return SQLITE_FULL;
	pulse_note_access(size);
	if (pages) {
		own->pages = pages;
		wal_undo_note(&own->undo, from, offset);
	}
	/* A write never overtakes buffered frames. */
	assert(!own->count || (own->gathers && follows(own, size, offset)));
	if (!own->gathers || size > GATHER_BYTES_MAX)
		return wal_stride_write(&own->stride, own->real, from, size, offset);
	if (!own->count)
		own->offset = offset;
	memcpy(own->bytes + own->count, from, (size_t)size);
	own->count += size;
	own->commits = pages;
	if (!is_last)
		return SQLITE_OK;
	own->gathers = false; /* later writes only fix checksums or pad a sector */
	return flush(own);
}

void wal_gather_begin(struct wal_gather *own, const volatile uint32_t *index)
{
	wal_undo_begin(&own->undo, index);
	if (!own->bytes)
		own->bytes = malloc(GATHER_BYTES_MAX);
	own->gathers = own->bytes != NULL;
	own->commits = false;
}

void wal_gather_end(struct wal_gather *own)
{
	own->gathers = false;
	own->count = 0;
	if (wal_undo_end(&own->undo, own->real))
		own->stride.length = 0;
}

/* --- calls that flush the buffer first -------------------------------------------------------- */

static int gather_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset)
{
	struct wal_gather *own = gather_of(file);
	int code = own->read_error ? own->read_error : flush(own);

	pulse_note_access(0);
	if (code != SQLITE_OK ||
	    (own->run && checkpoint_io_read(own->run, own->real, to, size, offset)))
		return code;
	return own->real->pMethods->xRead(own->real, to, size, offset);
}

static int gather_truncate(sqlite3_file *file, sqlite3_int64 size)
{
	struct wal_gather *own = gather_of(file);
	int code = flush(own);

	/* After a power cut, an index that counts frames of an empty WAL would look like a loss
	 * (wal_scan.h).  A failure risks only that false report. */
	if (!size && own->is_durable && own->undo.index)
		(void)msync((void *)(uintptr_t)own->undo.index, 1, MS_SYNC);
	own->stride.length = 0;
	return code == SQLITE_OK ? own->real->pMethods->xTruncate(own->real, size) : code;
}

static int gather_sync(sqlite3_file *file, int flags)
{
	struct wal_gather *own = gather_of(file);
	int code = flush(own);

	if (code != SQLITE_OK)
		return code;
	own->is_durable = true;
	pulse_sync_begin();
	code = own->real->pMethods->xSync(own->real, flags);
	pulse_sync_end();
	return code;
}

static int gather_size(sqlite3_file *file, sqlite3_int64 *ret_size)
{
	struct wal_gather *own = gather_of(file);
	int code = flush(own);

	return code == SQLITE_OK ? own->real->pMethods->xFileSize(own->real, ret_size) : code;
}

/* --- calls that pass through to the system's file --------------------------------------------- */

static int gather_close(sqlite3_file *file)
{
	struct wal_gather *own = gather_of(file);

	*own->place = NULL;
	free(own->bytes);
	return own->real->pMethods->xClose(own->real);
}

static int gather_control(sqlite3_file *file, int op, void *argument)
{
	sqlite3_file *real = gather_of(file)->real;

	return real->pMethods->xFileControl(real, op, argument);
}

static int gather_sector_size(sqlite3_file *file)
{
	sqlite3_file *real = gather_of(file)->real;

	return real->pMethods->xSectorSize(real);
}

static int gather_characteristics(sqlite3_file *file)
{
	sqlite3_file *real = gather_of(file)->real;

	return real->pMethods->xDeviceCharacteristics(real);
}

/* A WAL file needs no methods for locks or shared memory: SQLite calls those of the database
 * file. */
static const sqlite3_io_methods methods = {
	.iVersion = 1,
	.xClose = gather_close,
	.xRead = gather_read,
	.xWrite = gather_write,
	.xTruncate = gather_truncate,
	.xSync = gather_sync,
	.xFileSize = gather_size,
	.xFileControl = gather_control,
	.xSectorSize = gather_sector_size,
	.xDeviceCharacteristics = gather_characteristics,
};

int wal_gather_open(sqlite3_vfs *system, const char *name, struct wal_gather *own, int flags,
		    int *ret_flags)
{
	int code;

	*own = (struct wal_gather){.real = (sqlite3_file *)(void *)(own + 1)};
	code = system->xOpen(system, name, own->real, flags, ret_flags);
	if (code != SQLITE_OK)
		return code;
	own->base.pMethods = &methods; /* SQLite now calls xClose */
	return SQLITE_OK;
}

void wal_gather_link(struct wal_gather *own, struct wal_gather **place)
{
	own->place = place;
	*place = own;
}
