/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_gather.h"

#include "shim/base/pulse.h"
#include "shim/store/vfs/wal_format.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

static struct wal_gather *gather_of(sqlite3_file *file)
{
	return (struct wal_gather *)(void *)file;
}

/* --- the buffer ------------------------------------------------------------------------------- */

static int write_range(struct wal_gather *own, int first, int end)
{
	return first < end ? wal_stride_write(&own->stride, own->real, own->bytes + first,
					      end - first, own->offset + first)
			   : SQLITE_OK;
}

static void discard(struct wal_gather *own)
{
	own->count = own->gap_start = own->gap_end = 0;
}

/* A failed write is not retried, because SQLite rolls back the transaction. */
static int flush(struct wal_gather *own)
{
	int code = write_range(own, 0, own->gap_start);

	if (code == SQLITE_OK)
		code = write_range(own, own->gap_end, own->count);
	discard(own);
	return code;
}

/* Buffers a write that continues the buffer, begins a gap, or fills the gap from its start.  An
 * empty buffer begins with the write's frame, which leaves space for a header that comes later. */
static bool add(struct wal_gather *own, const void *from, int size, sqlite3_int64 offset)
{
	const bool has_gap = own->gap_start < own->gap_end;
	sqlite3_int64 at;

	if (!own->count)
		own->offset = wal_progress_frame_start(&own->progress, offset);
	at = offset - own->offset;
	if (!own->gathers || at + size > GATHER_BYTES_MAX)
		return false;
	if (has_gap && at == own->gap_start && at + size <= own->gap_end) {
		own->gap_start += size;
	} else if (!has_gap && at > own->count) {
		own->gap_start = own->count;
		own->gap_end = (int)at;
	} else if (at != own->count) {
		return false;
	}
	if (own->gap_start == own->gap_end)
		own->gap_start = own->gap_end = 0;
	memcpy(own->bytes + at, from, (size_t)size);
	own->count = MAX(own->count, (int)at + size);
	assert(own->gap_start <= own->gap_end && own->gap_end <= own->count);
	return true;
}

/* A write never overtakes buffered data that it may overlap. */
static int add_or_write(struct wal_gather *own, const void *from, int size, sqlite3_int64 offset)
{
	int code;

	if (add(own, from, size, offset))
		return SQLITE_OK;
	code = flush(own);
	if (code != SQLITE_OK || add(own, from, size, offset))
		return code;
	return wal_stride_write(&own->stride, own->real, from, size, offset);
}

static int gather_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	struct wal_gather *own = gather_of(file);
	const struct frame_header *commit = &own->progress.commit;
	int code;

	if (own->is_refused)
		return SQLITE_FULL;
	assert(own->gathers || !own->count);
	pulse_note_access(size);
	if (wal_progress_note(&own->progress, from, size, offset)) {
		own->pages = frame_pages_after(commit->bytes);
		wal_undo_note(&own->undo, commit->bytes, commit->offset);
	}
	code = add_or_write(own, from, size, offset);
	if (!wal_progress_may_be_complete(&own->progress))
		return code;
	own->gathers = false;
	return code == SQLITE_OK ? flush(own) : code;
}

void wal_gather_begin(struct wal_gather *own, const volatile uint32_t *index)
{
	wal_undo_begin(&own->undo, index);
	wal_progress_begin(&own->progress, index);
	if (!own->bytes)
		own->bytes = malloc(GATHER_BYTES_MAX);
	own->gathers = own->bytes != NULL;
}

void wal_gather_end(struct wal_gather *own)
{
	own->gathers = false;
	discard(own);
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
