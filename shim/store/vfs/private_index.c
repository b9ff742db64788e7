/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/vfs/private_index.h"

#include "shim/store/vfs/memory_vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

/* See https://www.sqlite.org/walformat.html, sections 2.2 and 2.3. */
#define REGION_BYTES 32768
#define READ_DATABASE_LOCK_OFFSET 123 /* a checkpoint needs this lock exclusively */
#define REGIONS_MAX 8192	      /* enough for a WAL of 64 GiB */

static struct {
	const char *allowed_dir;
	char db_path[PATH_MAX], path[PATH_MAX + 8];
	bool is_on_heap; /* the index was private from the start */
	atomic_bool is_on;
	atomic_bool lacks_file; /* not even an empty -shm file could be created */
	struct sigaction previous;
	int regions_per_map; /* more than 1 if a memory page is larger than a region */
	int fd; /* 0: not open.  It stays open, because a close would release SQLite's locks. */
	int connections; /* guarded by `lock`, which is also needed to add a region */
	void *_Atomic regions[REGIONS_MAX];
	bool is_remapped[REGIONS_MAX]; /* by a map's first region; guarded by is_remapping */
} own;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_flag is_remapping = ATOMIC_FLAG_INIT;

static int file_descriptor(void)
{
	if (own.fd <= 0)
		own.fd = open(own.path, O_RDONLY | O_CLOEXEC);
	return own.fd;
}

/* --- SIGBUS ----------------------------------------------------------------------------------- */

static bool is_in_index(const void *address)
{
	for (int i = 0; i < REGIONS_MAX; i++)
		if (own.regions[i] && (uintptr_t)address - (uintptr_t)own.regions[i] < REGION_BYTES)
			return true;
	return false;
}

/* SQLite maps whole memory pages, so the regions of one page can only be remapped together.
 * Remapping a page twice would discard its private changes. */
static bool remap_region(int region)
{
	const int first = region - region % own.regions_per_map;
	char *start = (char *)own.regions[region] - (size_t)(region - first) * REGION_BYTES;

	if (!own.is_remapped[first])
		own.is_remapped[first] =
			mmap(start, (size_t)own.regions_per_map * REGION_BYTES,
			     PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_FIXED, file_descriptor(),
			     (off_t)first * REGION_BYTES) != MAP_FAILED;
	return own.is_remapped[first];
}

/* A private mapping has the same content, so other threads can continue meanwhile.  The header is
 * in the first region, so other processes never see a commit without its entries. */
static bool remap(void)
{
	bool ok = true;

	while (atomic_flag_test_and_set(&is_remapping))
		;
	own.is_on = true;
	for (int i = 0; i < REGIONS_MAX && ok; i++)
		ok = !own.regions[i] || remap_region(i);
	atomic_flag_clear(&is_remapping);
	return ok;
}

/* A second fault at the same address has another cause, and ends the process. */
static void on_bus_error(int number, siginfo_t *info, void *context)
{
	static _Thread_local const void *last_address;
	int saved_errno = errno;

	(void)context;
	if (info->si_code <= 0 || info->si_addr == last_address || !is_in_index(info->si_addr) ||
	    !remap()) {
		sigaction(number, &own.previous, NULL);
		raise(number);
	}
	last_address = info->si_addr;
	errno = saved_errno;
}

/* --- the store's calls ------------------------------------------------------------------------ */

void private_index_allow(const char *data_dir)
{
	own.allowed_dir = data_dir;
}

bool private_index_is_allowed(const char *data_dir)
{
	return own.allowed_dir && !strcmp(data_dir, own.allowed_dir);
}

void private_index_begin(const char *data_dir, const char *name, bool is_private)
{
	const struct sigaction action = {.sa_sigaction = on_bus_error, .sa_flags = SA_SIGINFO};
	char directory[PATH_MAX];

	/* SQLite resolves the path in the same way. */
	if (!realpath(data_dir, directory) ||
	    snprintf(own.db_path, PATH_MAX, "%s/%s", directory, name) >= PATH_MAX)
		return;
	snprintf(own.path, sizeof(own.path), "%s-shm", own.db_path);
	own.is_on = own.is_on_heap = is_private;
	own.regions_per_map = (int)howmany(sysconf(_SC_PAGESIZE), REGION_BYTES);
	sigaction(SIGBUS, &action, &own.previous);
}

void private_index_end(void)
{
	if (own.path[0])
		sigaction(SIGBUS, &own.previous, NULL);
	own.db_path[0] = own.path[0] = 0;
	own.is_on = own.is_on_heap = false;
	own.lacks_file = false;
}

bool private_index_is_on(void)
{
	return own.is_on;
}

/* --- the connections' calls ------------------------------------------------------------------- */

bool private_index_attach(const char *db_path)
{
	if (strcmp(db_path, own.db_path) != 0)
		return false;
	pthread_mutex_lock(&lock);
	own.connections++;
	pthread_mutex_unlock(&lock);
	return true;
}

void private_index_detach(void)
{
	pthread_mutex_lock(&lock);
	own.connections--;
	for (int i = 0; i < REGIONS_MAX && !own.connections; i++) {
		if (own.is_remapped[i]) /* Writing only if needed keeps the tables out of memory. */
			own.is_remapped[i] = false;
		if (!own.regions[i])
			continue;
		if (own.is_on_heap)
			free(own.regions[i]);
		own.regions[i] = NULL;
	}
	if (!own.connections && own.fd > 0) {
		close(own.fd);
		own.fd = 0;
	}
	pthread_mutex_unlock(&lock);
}

/* An empty WAL stands in for one that cannot be created.  Nothing is ever written to it. */
sqlite3_vfs *private_index_wal_vfs(const char *db_path, sqlite3_vfs *system)
{
	static struct memory_vfs empty;
	char path[PATH_MAX + 8];

	snprintf(path, sizeof(path), "%s-wal", db_path);
	if (!own.is_on_heap || strcmp(db_path, own.db_path) != 0 || !access(path, F_OK) ||
	    errno != ENOENT)
		return system;
	if (!empty.base.xOpen) /* The first connection is opened before any other thread runs. */
		memory_vfs_init(&empty);
	return &empty.base;
}

bool private_index_has_locks(void)
{
	return !own.lacks_file;
}

/* SQLite opens the file if it can, because the locks are on it.  The connections of this process
 * only read, so they need no locks among themselves. */
int private_index_map(sqlite3_file *file, int region, int size, int extend,
		      void volatile **ret_memory)
{
	int code = SQLITE_OK;

	if (size != REGION_BYTES || region >= REGIONS_MAX)
		return SQLITE_IOERR_SHMMAP;
	if (!own.lacks_file)
		code = file->pMethods->xShmMap(file, region, size, extend && !own.is_on_heap,
					       ret_memory);
	if (code != SQLITE_OK && (!own.is_on_heap || own.regions[0]))
		return code;
	if (code != SQLITE_OK)
		own.lacks_file = true;
	pthread_mutex_lock(&lock);
	if (!own.regions[region])
		own.regions[region] =
			own.is_on_heap ? calloc(1, REGION_BYTES) : (void *)(uintptr_t)*ret_memory;
	*ret_memory = own.regions[region];
	pthread_mutex_unlock(&lock);
	return own.is_on_heap && !*ret_memory ? SQLITE_NOMEM : SQLITE_OK;
}

int private_index_hold(void)
{
	struct flock shared = {.l_type = F_RDLCK, .l_start = READ_DATABASE_LOCK_OFFSET, .l_len = 1};

	if (own.lacks_file)
		return SQLITE_OK;
	return fcntl(file_descriptor(), F_OFD_SETLK, &shared) ? SQLITE_BUSY : SQLITE_OK;
}
