/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/disk_space.h"

#include "shim/base/limits.h"

#include <sys/param.h>
#include <sys/statvfs.h>

struct disk_space disk_space_of(const char *path)
{
	struct disk_space space = {.free_bytes = INT64_MAX / 2}; /* callers may add to it */
	struct statvfs disk;

	if (statvfs(path, &disk) || !disk.f_blocks)
		return space;
	space.size_bytes = (int64_t)(disk.f_blocks * disk.f_frsize);
	space.free_bytes = (int64_t)(disk.f_bavail * disk.f_frsize);
	space.reserve_bytes =
		MIN((int64_t)DISK_RESERVE_BYTES, space.size_bytes / DISK_RESERVE_SHARE);
	space.operating_bytes = space.reserve_bytes + space.reserve_bytes / 2;
	space.is_read_only = disk.f_flag & ST_RDONLY;
	space.lacks_inodes = disk.f_files && !disk.f_favail;
	return space;
}
