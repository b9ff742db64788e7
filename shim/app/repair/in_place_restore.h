/* SPDX-License-Identifier: Apache-2.0 */
/* in_place_restore.h - replaces the database of a stopped server with a snapshot.
 *
 * The snapshot is restored into a subdirectory, and is then installed like a repaired database
 * (shim/repair/install.h).  An interruption therefore leaves the old database, or the next start
 * completes the replacement.  All other files stay, including kedge.seen, from which that start
 * learns that the controllers must restart (controller_restart.h).
 *
 * Threads: one.  Errors: in `problem`, which may have a remark after a success. */
#ifndef SHIM_APP_REPAIR_IN_PLACE_RESTORE_H
#define SHIM_APP_REPAIR_IN_PLACE_RESTORE_H

#include "shim/base/problem.h"
#include "shim/store/store.h"

#include <limits.h>

struct in_place_restore {
	const char *snapshot;
	const char *data_dir; /* must exist */
	struct restore_how how;
	bool is_peer_stopped; /* according to the operator */
	bool is_dry_run;      /* checks only the snapshot, so the servers may be running */
	char kept[PATH_MAX];  /* becomes the directory of the old database, if there was one */
};

enum err in_place_restore_run(struct in_place_restore *restore, char problem[PROBLEM_BYTES]);

#endif
