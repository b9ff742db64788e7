/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/wal_lock.h"

#include "shim/store/vfs/private_index.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define POPULATE_WRITE 23 /* MADV_POPULATE_WRITE, since Linux 5.14 */

/* As in SQLite's src/wal.c and https://www.sqlite.org/walformat.html. */
#define LOCK_WRITE 0
#define LOCK_FOLD 1
#define LOCK_READ_DATABASE 3 /* of those who read nothing from the WAL */
#define INDEX_SALTS 8	     /* words from the beginning */

#define TAKE_ALONE (SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE)
#define GIVE_BACK (SQLITE_SHM_UNLOCK | SQLITE_SHM_EXCLUSIVE)

/* Files that hold the lock for this process. */
static pthread_mutex_t holders_lock = PTHREAD_MUTEX_INITIALIZER;
static struct wal_lock *holders;

static struct wal_lock *holder_of(const char *path)
{
	struct wal_lock *holder = holders;

	while (holder && strcmp(holder->path, path) != 0)
		holder = holder->next;
	return holder;
}

/* --- a WAL that began anew -------------------------------------------------------------------- */

static void read_salts(const struct wal_lock *own, uint32_t ret_salts[2])
{
	ret_salts[0] = own->index ? own->index[INDEX_SALTS] : 0;
	ret_salts[1] = own->index ? own->index[INDEX_SALTS + 1] : 0;
}

static bool has_begun_anew(const struct wal_lock *own)
{
	uint32_t salts[2];

	read_salts(own, salts);
	return salts[0] != own->salts[0] || salts[1] != own->salts[1];
}

/* --- the calls of a file ---------------------------------------------------------------------- */

/* SQLite allocates the index by writing one byte in every 4 KiB.  With smaller blocks that leaves
 * holes, and a write to one ends the process with SIGBUS if the disk is full. */
static bool fill_holes(const struct wal_lock *own, volatile void *memory, int size)
{
	/* A region can begin within a memory page, which madvise() does not accept. */
	const uintptr_t before = (uintptr_t)memory % (uintptr_t)sysconf(_SC_PAGESIZE);
	char path[PATH_MAX];
	struct stat status;

	snprintf(path, sizeof(path), "%s-shm", own->path);
	return stat(path, &status) || status.st_blksize >= 4096 ||
	       status.st_blocks * 512 >= status.st_size ||
	       !syscall(SYS_madvise, (uintptr_t)memory - before, before + (size_t)size,
			POPULATE_WRITE) ||
	       errno != EFAULT;
}

int wal_lock_map(struct wal_lock *own, sqlite3_file *file, int region, int size, int extend,
		 void volatile **ret_memory)
{
	int code;

	if (!own->is_attached)
		own->is_attached = private_index_attach(own->path);
	code = own->is_attached ? private_index_map(file, region, size, extend, ret_memory)
				: file->pMethods->xShmMap(file, region, size, extend, ret_memory);
	if (code == SQLITE_OK && *ret_memory && !fill_holes(own, *ret_memory, size)) {
		*ret_memory = NULL;
		return SQLITE_FULL;
	}
	if (!region && code == SQLITE_OK)
		own->index = *ret_memory;
	/* The index grows with the WAL: where it cannot, the disk is as full as for the WAL. */
	if (code != SQLITE_IOERR_SHMSIZE && code != SQLITE_IOERR_SHMOPEN)
		return code;
	return errno == ENOSPC || errno == EDQUOT ? SQLITE_FULL : code;
}

bool wal_lock_is_private(const struct wal_lock *own)
{
	return own->is_attached && private_index_is_on();
}

/* Where this process holds the lock, one of its connections after the other has it, and the file
 * need not be asked. */
static int change_fold(struct wal_lock *own, sqlite3_file *file, int count, int flags)
{
	struct wal_lock *holder;
	int code = SQLITE_OK;

	pthread_mutex_lock(&holders_lock);
	holder = holder_of(own->path);
	if (!holder)
		code = file->pMethods->xShmLock(file, LOCK_FOLD, count, flags);
	else if (flags == TAKE_ALONE && holder->is_lent)
		code = SQLITE_BUSY;
	else if (count > 1) /* with the one for recovery */
		code = file->pMethods->xShmLock(file, LOCK_FOLD + 1, count - 1, flags);
	if (holder && code == SQLITE_OK)
		holder->is_lent = flags == TAKE_ALONE;
	pthread_mutex_unlock(&holders_lock);
	return code;
}

/* A lock that a fold takes on its way. */
static int take_while_folding(struct wal_lock *own, sqlite3_file *file, int offset, int count)
{
	int code = file->pMethods->xShmLock(file, offset, count, TAKE_ALONE);

	if (code == SQLITE_OK && offset == LOCK_WRITE) /* others may have written until now */
		read_salts(own, own->salts);
	if (code != SQLITE_OK || offset != LOCK_READ_DATABASE || !has_begun_anew(own))
		return code;
	file->pMethods->xShmLock(file, offset, count, GIVE_BACK);
	return SQLITE_BUSY;
}

int wal_lock_change(struct wal_lock *own, sqlite3_file *file, int offset, int count, int flags)
{
	int code;

	if (offset == LOCK_FOLD && flags == TAKE_ALONE && count == 1 && wal_lock_is_private(own))
		return SQLITE_BUSY; /* This is a checkpoint.  A recovery takes two locks. */
	if (wal_lock_is_private(own) && !private_index_has_locks())
		return SQLITE_OK;
	if (offset != LOCK_FOLD)
		return own->is_folding && flags == TAKE_ALONE
			       ? take_while_folding(own, file, offset, count)
			       : file->pMethods->xShmLock(file, offset, count, flags);
	code = change_fold(own, file, count, flags);
	own->is_folding = code == SQLITE_OK && flags == TAKE_ALONE;
	if (own->is_folding)
		read_salts(own, own->salts);
	return code;
}

static void let_go(struct wal_lock *own, sqlite3_file *file)
{
	struct wal_lock **link = &holders;

	pthread_mutex_lock(&holders_lock);
	while (*link != own)
		link = &(*link)->next;
	*link = own->next;
	own->holds = false;
	file->pMethods->xShmLock(file, LOCK_FOLD, 1, GIVE_BACK);
	pthread_mutex_unlock(&holders_lock);
}

int wal_lock_unmap(struct wal_lock *own, sqlite3_file *file, int remove)
{
	if (own->holds)
		let_go(own, file);
	if (own->is_attached)
		private_index_detach();
	own->is_attached = false;
	own->index = NULL;
	return file->pMethods->xShmUnmap(file, remove);
}

int wal_lock_hold(struct wal_lock *own, sqlite3_file *file)
{
	int code = SQLITE_BUSY; /* somebody keeps the database from having a WAL */
	bool is_held;

	if (wal_lock_is_private(own))
		return private_index_hold();
	pthread_mutex_lock(&holders_lock);
	is_held = holder_of(own->path);
	if (own->index && !is_held)
		code = file->pMethods->xShmLock(file, LOCK_FOLD, 1, TAKE_ALONE);
	if (code == SQLITE_OK) {
		own->holds = true;
		own->is_lent = false;
		own->next = holders;
		holders = own;
	}
	pthread_mutex_unlock(&holders_lock);
	return is_held ? SQLITE_OK : code;
}
