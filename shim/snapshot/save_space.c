/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/save_space.h"

#include "shim/base/limits.h"

#include <linux/magic.h>
#include <stdbool.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>

/* Below a tenth, KedgeDiskAlmostFull fires and a kubelet evicts Pods by default. */
#define ALMOST_FULL_SHARE 10

/* Each subvolume of btrfs has its own device number. */
static bool shares_disk(const char *directory, const struct statfs *disk, const char *data_dir)
{
	struct stat first, second;
	struct statfs data;

	if (stat(directory, &first) || stat(data_dir, &second) || statfs(data_dir, &data))
		return false;
	return first.st_dev == second.st_dev ||
	       ((uint32_t)disk->f_type == BTRFS_SUPER_MAGIC && disk->f_type == data.f_type &&
		disk->f_blocks == data.f_blocks);
}

struct save_space save_space_of(const char *directory, const char *data_dir, int64_t repair_bytes)
{
	struct save_space space = {.free_bytes = INT64_MAX / 2};
	int64_t disk_bytes, reserve_bytes;
	struct statfs disk;

	if (statfs(directory, &disk) || !disk.f_blocks)
		return space;
	space.free_bytes = (int64_t)disk.f_bavail * disk.f_frsize;
	if (!shares_disk(directory, &disk, data_dir))
		return space;
	disk_bytes = (int64_t)disk.f_blocks * disk.f_frsize;
	reserve_bytes = MIN((int64_t)DISK_RESERVE_BYTES, disk_bytes / DISK_RESERVE_SHARE);
	space.required_bytes = reserve_bytes + reserve_bytes / 2 + repair_bytes;
	space.desired_bytes = MAX(space.required_bytes, disk_bytes / ALMOST_FULL_SHARE);
	return space;
}
