/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/wal_index_watch.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The kernel reports the errors of the whole file, but waits only for writes in the given range. */
#define BEYOND_THE_END (1 << 30)

enum err wal_index_watch_open(struct wal_index_watch *watch, const char *db_path)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s-shm", db_path);
	watch->fd = open(path, O_RDONLY | O_CLOEXEC);
	watch->is_open = watch->fd >= 0;
	if (watch->is_open || errno == ENOENT) /* A simulated disk has its index in memory. */
		return ERR_OK;
	return fault(ERR_STORAGE, "cannot open %s: %s", path, strerror(errno));
}

enum err wal_index_watch_check(struct wal_index_watch *watch)
{
	if (watch->has_failed)
		return ERR_STORAGE;
	if (!watch->is_open ||
	    !sync_file_range(watch->fd, BEYOND_THE_END, 1, SYNC_FILE_RANGE_WAIT_BEFORE))
		return ERR_OK;
	if (errno == ENOSYS || errno == EPERM || errno == EINVAL) /* A sandbox lacks the call. */
		return ERR_OK;
	watch->has_failed = true;
	return fault(ERR_STORAGE,
		     "the disk has failed to write the index of the WAL: %s. The next start "
		     "rebuilds the index. Check dmesg for the cause",
		     strerror(errno));
}

void wal_index_watch_close(struct wal_index_watch *watch)
{
	if (watch->is_open)
		close(watch->fd);
	*watch = (struct wal_index_watch){0};
}
