/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_keep.h - a directory of snapshots that are named by their time; the newest are kept.
 *
 * The clock may be wrong, so a hidden file in the directory records the order of the saves.
 * Only files that this module named are ever deleted, and only after a newer one was verified.
 * Errors: on stderr. */
#ifndef SHIM_APP_COMMANDS_SNAPSHOT_KEEP_H
#define SHIM_APP_COMMANDS_SNAPSHOT_KEEP_H

#include "shim/output/out.h"

#include <limits.h>

#define SNAPSHOTS_KEPT_MAX 1000

struct snapshot_rotation {
	const char *directory;
	int keep;
	bool is_dry_run;     /* nothing is created or deleted */
	char path[PATH_MAX]; /* of the new snapshot */
};

/* Sets `path` to DIRECTORY/kedge-20261218T030000Z.db for the current time, and creates the
 * directory if it is missing. */
bool snapshot_name(struct snapshot_rotation *rotation);

/* Deletes the oldest snapshots until `keep` are left, and adds their names to the open list.  The
 * one at `path` counts as the newest. */
bool snapshot_remove_old(const struct snapshot_rotation *rotation, struct out *deleted);

#endif
