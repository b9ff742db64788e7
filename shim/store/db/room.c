/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/room.h"

#include <stdio.h>
#include <sys/statvfs.h>

int64_t room_bytes(const struct store *store, enum room_for whom)
{
	int64_t reserve = DISK_RESERVE_BYTES;
	struct statvfs disk;
	int64_t bytes;

	if (statvfs(store->data_dir, &disk) || !disk.f_blocks)
		return INT64_MAX;
	bytes = (int64_t)(disk.f_blocks * disk.f_frsize);
	if (reserve > bytes / DISK_RESERVE_SHARE)
		reserve = bytes / DISK_RESERVE_SHARE;
	return (int64_t)(disk.f_bavail * disk.f_frsize) - reserve / (int64_t)whom +
	       atomic_load(&store->file_bytes) - atomic_load(&store->in_use_bytes);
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
