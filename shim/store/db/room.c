/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/room.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define PROBE_BYTES MIB
#define MARGIN_SHARE 4 /* of the reserve, so that the alarm does not return with the next write */

static int64_t reserve_of(const struct statvfs *disk)
{
	return MIN((int64_t)DISK_RESERVE_BYTES,
		   (int64_t)(disk->f_blocks * disk->f_frsize) / DISK_RESERVE_SHARE);
}

static int64_t usable_bytes(const struct store *store, const struct statvfs *disk)
{
	return (int64_t)(disk->f_bavail * disk->f_frsize) + atomic_load(&store->file_bytes) -
	       atomic_load(&store->in_use_bytes);
}

int64_t room_bytes(const struct store *store, enum room_for whom)
{
	struct statvfs disk;

	if (statvfs(store->data_dir, &disk) || !disk.f_blocks)
		return INT64_MAX;
	return usable_bytes(store, &disk) - reserve_of(&disk) / (int64_t)whom;
}

/* A user's quota, or the metadata of btrfs, can be used up although statvfs() reports free space.
 * Where the probe itself is impossible, the next write decides. */
static bool can_allocate(const char *directory, int64_t bytes)
{
	int fd = open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
	bool is_refused =
		fd >= 0 && fallocate(fd, 0, 0, bytes) && (errno == ENOSPC || errno == EDQUOT);

	if (fd >= 0)
		close(fd);
	return !is_refused;
}

bool room_has_returned(const struct store *store, bool has_write_failed)
{
	struct statvfs disk;
	int64_t margin;

	if (statvfs(store->data_dir, &disk) || !disk.f_blocks)
		return true;
	margin = reserve_of(&disk) / MARGIN_SHARE;
	if (usable_bytes(store, &disk) <= reserve_of(&disk) + margin)
		return false;
	return !has_write_failed ||
	       can_allocate(store->data_dir, MIN(margin, (int64_t)PROBE_BYTES));
}

void room_words(const char *path, char *text, size_t text_bytes)
{
	struct statvfs disk;

	if (statvfs(path, &disk))
		snprintf(text, text_bytes, "the free space is unknown");
	else if (disk.f_files && !disk.f_favail)
		snprintf(text, text_bytes, "the file system has no free inodes");
	else
		snprintf(text, text_bytes, "%lld MiB are free",
			 (long long)(disk.f_bavail * disk.f_frsize / MIB));
}

enum err room_for_copies(const struct store *store, int count)
{
	int64_t needed = count * atomic_load(&store->in_use_bytes);
	struct statvfs disk;
	int64_t left;

	if (statvfs(store->data_dir, &disk) || !disk.f_blocks)
		return ERR_OK;
	left = (int64_t)(disk.f_bavail * disk.f_frsize);
	if (needed <= left)
		return ERR_OK;
	return fault(ERR_COPY_SPACE,
		     "the copy needs %lld MiB on the disk of %s, but only %lld MiB are free",
		     (long long)(needed / MIB + 1), store->db_path, (long long)(left / MIB));
}
