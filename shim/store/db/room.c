/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/room.h"

#include "shim/base/disk_space.h"
#include "shim/store/vfs/private_index.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROBE_BYTES MIB
#define RESTART_AFTER_NS (3 * NS_PER_SECOND) /* in case that the next start lacks space too */
#define MARGIN_SHARE 4 /* of the reserve, so that the alarm does not return with the next write */

static int64_t usable_bytes(const struct store *store, struct disk_space disk)
{
	return disk.free_bytes + atomic_load(&store->file_bytes) -
	       atomic_load(&store->in_use_bytes);
}

int64_t room_bytes(const struct store *store, enum room_for whom)
{
	struct disk_space disk = disk_space_of(store->data_dir);

	return usable_bytes(store, disk) - disk.reserve_bytes / (int64_t)whom;
}

/* A user's quota, or the metadata of btrfs, can be used up although statvfs() reports free space.
 * Where the probe itself is impossible, the next write decides. */
static bool can_allocate(const char *directory, int64_t bytes)
{
	int fd = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	bool is_refused =
		(fd < 0 || fallocate(fd, 0, 0, bytes)) && (errno == ENOSPC || errno == EDQUOT);

	if (fd >= 0)
		close(fd);
	return !is_refused;
}

bool room_has_returned(const struct store *store, bool has_write_failed)
{
	struct disk_space disk = disk_space_of(store->data_dir);
	int64_t margin = disk.reserve_bytes / MARGIN_SHARE;

	if (private_index_is_on() || usable_bytes(store, disk) <= disk.reserve_bytes + margin)
		return false;
	return !has_write_failed ||
	       can_allocate(store->data_dir, MIN(margin, (int64_t)PROBE_BYTES));
}

/* A start rewrites the WAL, which needs as much space again on a copy-on-write file system. */
bool room_wants_restart(const struct store *store)
{
	int64_t needed = PROBE_BYTES;
	char path[PATH_MAX];
	struct stat wal;

	if (!private_index_is_on() ||
	    clock_now_ns(store->config.clock) - store->opened_ns < RESTART_AFTER_NS)
		return false;
	snprintf(path, sizeof(path), "%s-wal", store->db_path);
	if (!stat(path, &wal))
		needed += wal.st_size;
	return disk_space_of(store->data_dir).free_bytes >= needed &&
	       can_allocate(store->data_dir, needed);
}

void room_words(const char *path, char *text, size_t text_bytes)
{
	struct disk_space disk = disk_space_of(path);

	if (!disk.size_bytes)
		snprintf(text, text_bytes, "the free space is unknown");
	else if (disk.lacks_inodes)
		snprintf(text, text_bytes, "the file system has no free inodes");
	else
		snprintf(text, text_bytes, "%lld MiB are free", (long long)(disk.free_bytes / MIB));
}

enum err room_for_copies(const struct store *store, int count)
{
	int64_t needed = count * atomic_load(&store->in_use_bytes);
	int64_t left = disk_space_of(store->db_path).free_bytes;

	if (needed <= left)
		return ERR_OK;
	return fault(ERR_COPY_SPACE,
		     "the copy needs %lld MiB on the disk of %s, but only %lld MiB are free",
		     (long long)(needed / MIB + 1), store->db_path, (long long)(left / MIB));
}
