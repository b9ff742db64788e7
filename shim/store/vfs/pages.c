/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/pages.h"

#include "shim/base/pulse.h"
#include "shim/store/db/schema.h"
#include "shim/store/vfs/pages_file.h"
#include "shim/store/vfs/private_index.h"
#include "shim/store/vfs/seal.h"
#include "shim/store/vfs/wal_format.h"
#include "shim/store/vfs/wal_verify.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <sys/param.h>

#define FCNTL_NOTE 0x6b656467 /* ours: outside of what SQLite uses */
#define FCNTL_PORTION (FCNTL_NOTE + 1)
#define FCNTL_SURVEY (FCNTL_NOTE + 2)
#define FCNTL_HOLD (FCNTL_NOTE + 3)
#define FCNTL_COMMITTED (FCNTL_NOTE + 4)
#define FCNTL_REST (FCNTL_NOTE + 5)
#define FCNTL_MAY_PERSIST (FCNTL_NOTE + 6)
#define WAL_LOCK_WRITE 0 /* https://www.sqlite.org/walformat.html, section 2.3 */
#define SURVEY_PAGES 32	 /* read at one go */
/* Offsets in the first page: https://www.sqlite.org/fileformat2.html, section 1.3. */
#define HEADER_PAGE_SIZE 16
#define HEADER_RESERVED 20
#define HEADER_APPLICATION 68
#ifndef SQLITE_IOCAP_SUBPAGE_READ /* since SQLite 3.47 */
#define SQLITE_IOCAP_SUBPAGE_READ 0x00008000
#endif

/* --- writing ---------------------------------------------------------------------------------- */

static void seal(const struct pages_file *own)
{
	if (own->ours && !own->is_scratch)
		seal_set(own->path);
}

static int pages_sync(sqlite3_file *file, int flags)
{
	const struct pages_file *own = file_of(file);
	int code;

	pulse_sync_begin();
	code = own->real->pMethods->xSync(own->real, flags);
	pulse_sync_end();
	seal(own);
	return code;
}

/* Many writes on their way to the disk hold up those of the WAL, which clients wait for. */
static int sync_portion(struct pages_file *own, int pages)
{
	if (!own->portion)
		return SQLITE_OK;
	own->unsynced += pages;
	if (own->unsynced < own->portion)
		return SQLITE_OK;
	own->unsynced = 0;
	return pages_sync(&own->base, SQLITE_SYNC_NORMAL);
}

static int pages_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	struct pages_file *own = file_of(file);
	int64_t number = offset / DB_PAGE_BYTES + 1;
	uint8_t page[DB_PAGE_BYTES];
	int code, pages = 1;

	pulse_note_access(size);
	ahead_forget(&own->ahead);
	if (!own->ours || !is_page(size, offset))
		return own->real->pMethods->xWrite(own->real, from, size, offset);
	if (checkpoint_io_has(&own->run, from, number)) {
		code = checkpoint_io_write(&own->run, own->real, &pages);
	} else {
		/* The caller's stays as it is: it may be in the WAL. */
		memcpy(page, from, PAGE_SUMMED_BYTES);
		page_sum_set(page, number);
		code = own->appended ? append_buffer_write(own->appended, own->real, page, offset)
				     : own->real->pMethods->xWrite(own->real, page, size, offset);
	}
	return code == SQLITE_OK ? sync_portion(own, pages) : code;
}

/* --- all pages at once ------------------------------------------------------------------------ */

static int renew(struct pages_file *own, uint8_t *page, int64_t number)
{
	page_sum_set(page, number);
	return own->real->pMethods->xWrite(own->real, page, DB_PAGE_BYTES,
					   (number - 1) * DB_PAGE_BYTES);
}

/* Pages one after the other from `number` on. */
static int survey_some(struct pages_file *own, struct pages_survey *survey, uint8_t *pages,
		       int64_t number, int64_t count)
{
	int code = own->real->pMethods->xRead(own->real, pages, (int)count * DB_PAGE_BYTES,
					      (number - 1) * DB_PAGE_BYTES);

	for (int64_t i = 0; i < count && code == SQLITE_OK; i++) {
		uint8_t *page = pages + i * DB_PAGE_BYTES;
		enum page_state state = page_state(page, number + i);

		survey->foreign += state == PAGE_FOREIGN;
		survey->flipped += state == PAGE_FLIPPED;
		if (state == PAGE_FOREIGN && survey->renews)
			code = renew(own, page, number + i);
	}
	return code;
}

static int survey_all(struct pages_file *own, struct pages_survey *survey)
{
	uint8_t *pages = malloc((size_t)SURVEY_PAGES * DB_PAGE_BYTES);
	sqlite3_int64 bytes = 0;
	int code = pages ? own->real->pMethods->xFileSize(own->real, &bytes) : SQLITE_NOMEM;
	int64_t left = bytes / DB_PAGE_BYTES;

	for (int64_t number = 1; left && code == SQLITE_OK;) {
		int64_t count = left < SURVEY_PAGES ? left : SURVEY_PAGES;

		code = survey_some(own, survey, pages, number, count);
		pulse_note_access(0);
		number += count;
		left -= count;
	}
	free(pages);
	if (code == SQLITE_OK && survey->renews)
		code = own->real->pMethods->xSync(own->real, SQLITE_SYNC_NORMAL);
	return code;
}

static int pages_control(sqlite3_file *file, int op, void *argument)
{
	struct pages_file *own = file_of(file);

	if (op == SQLITE_FCNTL_SYNC && own->appended) /* at each commit, also one without a sync */
		return append_buffer_flush(own->appended, own->real);
	if (op == FCNTL_NOTE) {
		own->noted = argument;
		return SQLITE_OK;
	}
	if (op == FCNTL_PORTION) {
		own->portion = *(const int *)argument;
		return SQLITE_OK;
	}
	if (op == FCNTL_SURVEY)
		return own->ours ? survey_all(own, argument) : SQLITE_NOTFOUND;
	if (op == FCNTL_HOLD)
		return wal_lock_hold(&own->lock, own->real);
	if (op == FCNTL_COMMITTED) {
		*(int64_t *)argument = own->wal ? own->wal->pages : 0;
		return SQLITE_OK;
	}
	if (op == FCNTL_MAY_PERSIST) {
		*(bool *)argument = own->wal && own->wal->undo.may_persist;
		return SQLITE_OK;
	}
	if (op == FCNTL_REST) {
		ahead_fini(&own->ahead);
		return SQLITE_OK;
	}
	/* SQLite ignores the result of these two, so the checkpoint's first read fails instead. */
	if (op == SQLITE_FCNTL_CKPT_START && own->ours && own->wal && own->lock.index)
		own->wal->read_error = wal_verify(own->real, own->wal->real, own->lock.index);
	if (op == SQLITE_FCNTL_CKPT_DONE && own->wal)
		own->wal->read_error = SQLITE_OK;
	if (op == SQLITE_FCNTL_CKPT_DONE)
		seal(own);
	return own->real->pMethods->xFileControl(own->real, op, argument);
}

/* --- the rest is the system's ----------------------------------------------------------------- */

static int pages_close(sqlite3_file *file)
{
	sqlite3_file *real = file_of(file)->real;
	int code = real->pMethods->xClose(real);

	ahead_fini(&file_of(file)->ahead);
	free(file_of(file)->appended);
	free(file_of(file)->reopened);
	return code;
}

static int pages_truncate(sqlite3_file *file, sqlite3_int64 size)
{
	struct pages_file *own = file_of(file);
	int code = append_buffer_flush(own->appended, own->real);

	if (code == SQLITE_OK)
		code = own->real->pMethods->xTruncate(own->real, size);
	ahead_forget(&own->ahead);
	seal(own);
	return code;
}

static int pages_size(sqlite3_file *file, sqlite3_int64 *ret_size)
{
	sqlite3_file *real = file_of(file)->real;
	int code = append_buffer_flush(file_of(file)->appended, real);

	return code == SQLITE_OK ? real->pMethods->xFileSize(real, ret_size) : code;
}

static int pages_unlock(sqlite3_file *file, int level)
{
	sqlite3_file *real = file_of(file)->real;

	ahead_forget(&file_of(file)->ahead);
	return real->pMethods->xUnlock(real, level);
}

static int pages_check_lock(sqlite3_file *file, int *ret_locked)
{
	sqlite3_file *real = file_of(file)->real;

	return real->pMethods->xCheckReservedLock(real, ret_locked);
}

static int pages_sector_size(sqlite3_file *file)
{
	sqlite3_file *real = file_of(file)->real;

	return real->pMethods->xSectorSize(real);
}

/* The capabilities of the file below are not passed on: a future one may not hold for this layer.
 * Without POWERSAFE_OVERWRITE, which is SQLite's default, each commit frame would be repeated as
 * padding, and wal.c would mistake a torn commit for corruption. */
static int pages_characteristics(sqlite3_file *file)
{
	(void)file;
	return SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SUBPAGE_READ;
}

static int pages_shm_map(sqlite3_file *file, int region, int size, int extend,
			 void volatile **ret_memory)
{
	struct pages_file *own = file_of(file);

	return wal_lock_map(&own->lock, own->real, region, size, extend, ret_memory);
}

static int pages_shm_lock(sqlite3_file *file, int offset, int count, int flags)
{
	struct pages_file *own = file_of(file);
	struct wal_gather *wal = offset == WAL_LOCK_WRITE ? own->wal : NULL;
	int code;

	ahead_forget(&own->ahead);
	if (wal)
		wal_gather_end(wal);
	code = wal_lock_change(&own->lock, own->real, offset, count, flags);
	if (wal && code == SQLITE_OK && flags == (SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE)) {
		wal_gather_begin(wal, own->lock.index);
		wal->is_refused = wal_lock_is_private(&own->lock);
	}
	if (own->wal)
		own->wal->run = own->ours && own->lock.is_folding ? &own->run : NULL;
	if (!own->lock.is_folding)
		checkpoint_io_end(&own->run);
	return code;
}

static void pages_shm_barrier(sqlite3_file *file)
{
	sqlite3_file *real = file_of(file)->real;

	real->pMethods->xShmBarrier(real);
}

static int pages_shm_unmap(sqlite3_file *file, int remove)
{
	struct pages_file *own = file_of(file);

	return wal_lock_unmap(&own->lock, own->real, remove);
}

static const sqlite3_io_methods methods = {
	.iVersion = 2, /* no mapped reads: they would pass by the checksums */
	.xClose = pages_close,
	.xRead = pages_read,
	.xWrite = pages_write,
	.xTruncate = pages_truncate,
	.xSync = pages_sync,
	.xFileSize = pages_size,
	.xLock = pages_lock,
	.xUnlock = pages_unlock,
	.xCheckReservedLock = pages_check_lock,
	.xFileControl = pages_control,
	.xSectorSize = pages_sector_size,
	.xDeviceCharacteristics = pages_characteristics,
	.xShmMap = pages_shm_map,
	.xShmLock = pages_shm_lock,
	.xShmBarrier = pages_shm_barrier,
	.xShmUnmap = pages_shm_unmap,
};

/* --- opening ---------------------------------------------------------------------------------- */

/* No single flipped bit makes our file look like another's, and a read that fails decides nothing:
 * pages written without sums would be damage. */
static int look_at(sqlite3_file *real, bool *ret_ours)
{
	uint8_t page[DB_PAGE_BYTES];
	sqlite3_int64 bytes = 0;
	bool shaped;
	int code = real->pMethods->xFileSize(real, &bytes);

	*ret_ours = !bytes; /* about to be made */
	if (code != SQLITE_OK || bytes < DB_PAGE_BYTES)
		return code; /* the rest is shorter than any of ours */
	code = real->pMethods->xRead(real, page, DB_PAGE_BYTES, 0);
	if (code != SQLITE_OK)
		return code;
	shaped = page[HEADER_PAGE_SIZE] == DB_PAGE_BYTES >> 8 && !page[HEADER_PAGE_SIZE + 1] &&
		 page[HEADER_RESERVED] == PAGE_SUM_BYTES;
	*ret_ours = shaped || load_be32(page + HEADER_APPLICATION) == SCHEMA_APPLICATION_ID ||
		    page_sum_fits(page, 1);
	return SQLITE_OK;
}

int pages_prepare(struct pages_file *own)
{
	sqlite3_int64 mapped_bytes = 0;

	/* PRAGMA mmap_size does not reach the file below.  A library that maps files by default
	 * would map it at a checkpoint, and an I/O error would then be a SIGBUS. */
	own->real->pMethods->xFileControl(own->real, SQLITE_FCNTL_MMAP_SIZE, &mapped_bytes);
	return look_at(own->real, &own->ours);
}

static struct pages_vfs *vfs_of(sqlite3_vfs *vfs)
{
	return (struct pages_vfs *)(void *)vfs;
}

static int pages_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
		      int *ret_flags)
{
	struct pages_file *own = file_of(file);
	sqlite3_vfs *system_vfs = vfs_of(vfs)->below;
	int code;

	if (flags & SQLITE_OPEN_WAL) {
		struct wal_gather *wal = (struct wal_gather *)(void *)file;

		system_vfs = private_index_wal_vfs(sqlite3_filename_database(name), system_vfs);
		code = wal_gather_open(system_vfs, name, wal, flags, ret_flags);
		if (code == SQLITE_OK)
			wal_gather_link(wal, &file_of(sqlite3_database_file_object(name))->wal);
		return code;
	}
	if (!(flags & SQLITE_OPEN_MAIN_DB))
		return system_vfs->xOpen(system_vfs, name, file, flags, ret_flags);
	*own = (struct pages_file){
		.real = (sqlite3_file *)(void *)(own + 1),
		.path = name,
		.below = system_vfs,
		.open_flags = flags,
		.is_scratch = vfs_of(vfs)->is_scratch,
		.lock.path = name,
	};
	code = system_vfs->xOpen(system_vfs, name, own->real, flags, ret_flags);
	if (code != SQLITE_OK)
		return code;
	own->base.pMethods = &methods; /* from now on SQLite closes it */
	if (name && !fnmatch("*" PAGES_BULK_SUFFIX, name, 0))
		own->appended = calloc(1, sizeof(*own->appended)); /* It is only an optimization. */
	return pages_prepare(own);
}

static int pages_delete(sqlite3_vfs *vfs, const char *name, int sync_folder)
{
	sqlite3_vfs *system_vfs = vfs_of(vfs)->below;

	return system_vfs->xDelete(system_vfs, name, sync_folder);
}

static int pages_access(sqlite3_vfs *vfs, const char *name, int flags, int *ret_result)
{
	sqlite3_vfs *system_vfs = vfs_of(vfs)->below;

	return system_vfs->xAccess(system_vfs, name, flags, ret_result);
}

static int pages_full_path(sqlite3_vfs *vfs, const char *name, int size, char *out)
{
	sqlite3_vfs *system_vfs = vfs_of(vfs)->below;

	return system_vfs->xFullPathname(system_vfs, name, size, out);
}

static void register_over(struct pages_vfs *vfs, const char *name, sqlite3_vfs *below)
{
	*vfs = (struct pages_vfs){.base = *below, .below = below};
	vfs->base.iVersion = MIN(below->iVersion, 3); /* a later version has more fields */
	vfs->base.pNext = NULL;
	vfs->base.zName = name;
	vfs->base.szOsFile =
		(int)MAX(sizeof(struct pages_file), sizeof(struct wal_gather)) + below->szOsFile;
	vfs->base.xOpen = pages_open;
	vfs->base.xDelete = pages_delete;
	vfs->base.xAccess = pages_access;
	vfs->base.xFullPathname = pages_full_path;
	sqlite3_vfs_register(&vfs->base, 0);
}

void pages_register(void)
{
	static struct pages_vfs vfs;

	sqlite3_initialize();
	register_over(&vfs, PAGES_VFS, sqlite3_vfs_find(NULL));
}

void pages_register_scratch(struct pages_vfs *vfs, const char *name, sqlite3_vfs *below)
{
	register_over(vfs, name, below);
	vfs->is_scratch = true;
}

int pages_reserve(sqlite3 *db)
{
	int bytes = PAGE_SUM_BYTES;

	return sqlite3_file_control(db, "main", SQLITE_FCNTL_RESERVE_BYTES, &bytes);
}

int pages_note(sqlite3 *db, struct pages_noted *noted)
{
	return sqlite3_file_control(db, "main", FCNTL_NOTE, noted);
}

int pages_sync_portions(sqlite3 *db, int pages)
{
	return sqlite3_file_control(db, "main", FCNTL_PORTION, &pages);
}

int pages_survey(sqlite3 *db, struct pages_survey *survey)
{
	return sqlite3_file_control(db, "main", FCNTL_SURVEY, survey);
}

int pages_hold_folding(sqlite3 *db)
{
	return sqlite3_file_control(db, "main", FCNTL_HOLD, NULL);
}

void pages_rest(sqlite3 *db)
{
	sqlite3_file_control(db, "main", FCNTL_REST, NULL);
}

int64_t pages_committed(sqlite3 *db)
{
	int64_t pages = 0;

	sqlite3_file_control(db, "main", FCNTL_COMMITTED, &pages);
	return pages;
}

bool pages_commit_may_persist(sqlite3 *db)
{
	bool may_persist = true;

	sqlite3_file_control(db, "main", FCNTL_MAY_PERSIST, &may_persist);
	return may_persist;
}
