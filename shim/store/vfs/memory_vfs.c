/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/memory_vfs.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

struct memory_file {
	sqlite3_file base;
	struct memory_vfs *vfs;
	struct memory_contents *contents;
};

static struct memory_file *file_of(sqlite3_file *file)
{
	return (struct memory_file *)(void *)file;
}

/* --- contents --------------------------------------------------------------------------------- */

static int memory_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset)
{
	const struct memory_contents *contents = file_of(file)->contents;
	sqlite3_int64 present = MIN(size, contents->size - offset);

	memset(to, 0, (size_t)size);
	if (present > 0)
		memcpy(to, contents->bytes + offset, (size_t)present);
	return present == size ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

static int memory_truncate(sqlite3_file *file, sqlite3_int64 size)
{
	struct memory_contents *contents = file_of(file)->contents;

	if (size > MEMORY_FILE_BYTES)
		return SQLITE_FULL;
	if (size > contents->size)
		memset(contents->bytes + contents->size, 0, (size_t)(size - contents->size));
	contents->size = size;
	return SQLITE_OK;
}

static int memory_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	struct memory_contents *contents = file_of(file)->contents;
	int code = memory_truncate(file, MAX(contents->size, offset + size));

	if (code != SQLITE_OK)
		return code;
	memcpy(contents->bytes + offset, from, (size_t)size);
	contents->is_synced = false;
	return SQLITE_OK;
}

static int memory_sync(sqlite3_file *file, int flags)
{
	(void)flags;
	file_of(file)->contents->is_synced = true;
	return SQLITE_OK;
}

static int memory_size(sqlite3_file *file, sqlite3_int64 *ret_size)
{
	*ret_size = file_of(file)->contents->size;
	return SQLITE_OK;
}

/* --- the WAL index ---------------------------------------------------------------------------- */

static int memory_shm_map(sqlite3_file *file, int region, int size, int extend,
			  void volatile **ret_memory)
{
	struct memory_vfs *vfs = file_of(file)->vfs;

	(void)extend;
	if (region || size != MEMORY_INDEX_BYTES)
		return SQLITE_IOERR_SHMMAP;
	vfs->has_index = true;
	*ret_memory = vfs->index;
	return SQLITE_OK;
}

static int memory_shm_unmap(sqlite3_file *file, int remove)
{
	(void)remove;
	memset(file_of(file)->vfs->index, 0, MEMORY_INDEX_BYTES);
	return SQLITE_OK;
}

/* --- calls that have nothing to do for a single connection ------------------------------------ */

/* Closes a file, and reports the default sector size and no device characteristics. */
static int return_zero(sqlite3_file *file)
{
	(void)file;
	return 0;
}

static int memory_lock(sqlite3_file *file, int level)
{
	(void)file;
	(void)level;
	return SQLITE_OK;
}

static int memory_check_lock(sqlite3_file *file, int *ret_locked)
{
	(void)file;
	*ret_locked = 0;
	return SQLITE_OK;
}

static int memory_control(sqlite3_file *file, int op, void *argument)
{
	(void)file;
	(void)op;
	(void)argument;
	return SQLITE_NOTFOUND;
}

static int memory_shm_lock(sqlite3_file *file, int offset, int count, int flags)
{
	(void)file;
	(void)offset;
	(void)count;
	(void)flags;
	return SQLITE_OK;
}

static void memory_shm_barrier(sqlite3_file *file)
{
	(void)file;
}

static const sqlite3_io_methods methods = {
	.iVersion = 2,
	.xClose = return_zero,
	.xRead = memory_read,
	.xWrite = memory_write,
	.xTruncate = memory_truncate,
	.xSync = memory_sync,
	.xFileSize = memory_size,
	.xLock = memory_lock,
	.xUnlock = memory_lock,
	.xCheckReservedLock = memory_check_lock,
	.xFileControl = memory_control,
	.xSectorSize = return_zero,
	.xDeviceCharacteristics = return_zero,
	.xShmMap = memory_shm_map,
	.xShmLock = memory_shm_lock,
	.xShmBarrier = memory_shm_barrier,
	.xShmUnmap = memory_shm_unmap,
};

/* --- names ------------------------------------------------------------------------------------ */

static struct memory_contents *contents_of(sqlite3_vfs *base, const char *name)
{
	struct memory_vfs *vfs = (struct memory_vfs *)(void *)base;

	if (!name || strstr(name, "-journal"))
		return &vfs->journal;
	return strstr(name, "-wal") ? &vfs->wal : &vfs->database;
}

static int memory_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
		       int *ret_flags)
{
	*file_of(file) = (struct memory_file){
		.base.pMethods = &methods,
		.vfs = (struct memory_vfs *)(void *)vfs,
		.contents = contents_of(vfs, name),
	};
	if (ret_flags)
		*ret_flags = flags;
	return SQLITE_OK;
}

static int memory_delete(sqlite3_vfs *vfs, const char *name, int sync_directory)
{
	(void)sync_directory;
	contents_of(vfs, name)->size = 0;
	return SQLITE_OK;
}

static int memory_access(sqlite3_vfs *vfs, const char *name, int flags, int *ret_result)
{
	(void)flags;
	*ret_result = contents_of(vfs, name)->size > 0;
	return SQLITE_OK;
}

static int memory_full_path(sqlite3_vfs *vfs, const char *name, int size, char *out)
{
	(void)vfs;
	snprintf(out, (size_t)size, "%s", name);
	return SQLITE_OK;
}

void memory_vfs_init(struct memory_vfs *vfs)
{
	vfs->base = *sqlite3_vfs_find(NULL); /* for its clock and its random numbers */
	vfs->base.szOsFile = (int)sizeof(struct memory_file);
	vfs->base.xOpen = memory_open;
	vfs->base.xDelete = memory_delete;
	vfs->base.xAccess = memory_access;
	vfs->base.xFullPathname = memory_full_path;
}
