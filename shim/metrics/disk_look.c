/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/disk_look.h"

#include "shim/base/aside.h"
#include "shim/store/files/datadir.h"

#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#define LOOK_MS 50

/* The thread's while it looks. */
struct disk_look {
	struct aside *aside;
	struct disk_figures figures;
	char data_dir[];
};

static void look_around(void *context)
{
	struct disk_look *look = context;
	struct statvfs disk = {0};

	if (statvfs(look->data_dir, &disk))
		disk = (struct statvfs){0};
	look->figures.free_bytes = (int64_t)(disk.f_bavail * disk.f_frsize);
	look->figures.bytes = (int64_t)(disk.f_blocks * disk.f_frsize);
	look->figures.backup_s = datadir_backup_s(look->data_dir);
}

enum err disk_look_new(const char *data_dir, struct disk_look **ret_look)
{
	struct disk_look *look = calloc(1, sizeof(*look) + strlen(data_dir) + 1);
	enum err e;

	if (!look)
		return fault(ERR_NOMEM, "disk statistics");
	memcpy(look->data_dir, data_dir, strlen(data_dir) + 1);
	e = aside_new(look_around, look, &look->aside);
	if (e)
		disk_look_free(look);
	else
		*ret_look = look;
	return e;
}

void disk_look_free(struct disk_look *look)
{
	if (!look || !aside_free(look->aside))
		return; /* it hangs, and ends with the process */
	free(look);
}

void disk_look_take(struct disk_look *look, struct disk_figures *figures)
{
	if (look && aside_run(look->aside, LOOK_MS))
		*figures = look->figures;
}
