/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/snapshot/save_space.h"

#include "shim/base/disk_space.h"

#include <linux/magic.h>
#include <stdbool.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>

/* Below a tenth, KedgeDiskAlmostFull fires and a kubelet evicts Pods by default. */
#define ALMOST_FULL_SHARE 10

/* Each subvolume of btrfs has its own device number. */
static bool shares_disk(const char *directory, const char *data_dir)
{
	struct stat first, second;
	struct statfs disk, data;

	if (stat(directory, &first) || stat(data_dir, &second) || statfs(directory, &disk) ||
	    statfs(data_dir, &data))
		return false;
	return first.st_dev == second.st_dev ||
	       ((uint32_t)disk.f_type == BTRFS_SUPER_MAGIC && disk.f_type == data.f_type &&
		disk.f_blocks == data.f_blocks);
}

struct save_space save_space_of(const char *directory, const char *data_dir, int64_t repair_bytes)
{
	struct disk_space disk = disk_space_of(directory);
	struct save_space space = {.free_bytes = disk.free_bytes};

	if (!disk.size_bytes || !shares_disk(directory, data_dir))
		return space;
	space.required_bytes = disk.operating_bytes + repair_bytes;
	space.desired_bytes = MAX(space.required_bytes, disk.size_bytes / ALMOST_FULL_SHARE);
	return space;
}

void save_space_spare(struct save_space *space, const char *directory, int64_t snapshot_bytes)
{
	const struct disk_space disk = disk_space_of(directory);

	space->required_bytes = MAX(space->required_bytes, disk.operating_bytes) + snapshot_bytes;
	space->desired_bytes = MAX(space->required_bytes, disk.size_bytes / ALMOST_FULL_SHARE);
}
