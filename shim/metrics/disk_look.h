/* SPDX-License-Identifier: Apache-2.0 */
/* disk_look.h - figures that need a look at a disk: how full it is, when the newest backup was
 * made.
 *
 * A disk that hangs must not hold up who asks: a thread aside looks, and until it comes back the
 * figures stay what they were.  Threads: one at a time. */
#ifndef SHIM_METRICS_DISK_LOOK_H
#define SHIM_METRICS_DISK_LOOK_H

#include "shim/base/err.h"

#include <stdbool.h>
#include <stdint.h>

struct disk_figures {
	int64_t free_bytes;
	int64_t bytes;
	int64_t backup_s; /* 0: there is none */
};

struct disk_look;

/* The path is copied. */
enum err disk_look_new(const char *data_dir, struct disk_look **ret_look);
void disk_look_free(struct disk_look *look);
/* Changes the figures when the disks answer. */
void disk_look_take(struct disk_look *look, struct disk_figures *figures);

#endif
