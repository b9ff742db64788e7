/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_keep.h - rotates a directory of snapshots that are named by their time.
 *
 * Only files that this module named are ever deleted.  The newest intact snapshot and the protected
 * ones (snapshot_series.h) always remain.
 * Ownership: snapshot_rotation_begin(), then snapshot_rotation_fini() in any case.
 * Errors: on stderr. */
#ifndef SHIM_APP_COMMANDS_SNAPSHOT_KEEP_H
#define SHIM_APP_COMMANDS_SNAPSHOT_KEEP_H

#include "shim/app/commands/snapshot_series.h"
#include "shim/output/out.h"

#include <limits.h>

struct snapshot_rotation {
	const char *directory;
	const char *data_dir;
	int keep;
	bool is_automatic; /* It yields to the space and the `keep` that the user needs. */
	bool is_dry_run;   /* nothing is created or deleted */

	/* snapshot_rotation_begin() sets the following fields. */
	char path[PATH_MAX]; /* of the new snapshot */
	uint64_t cluster_id;
	struct snapshot_series series;
	json_t *deleted; /* an array of names */
};

/* Sets `path` to DIRECTORY/kedge-20261218T030000Z.db for the current time, and creates the
 * directory if it is missing.  Deletes old snapshots if the disk lacks the space for the new one
 * and for `extra_bytes`. */
bool snapshot_rotation_begin(struct snapshot_rotation *rotation, int64_t extra_bytes);
/* Call when the snapshot at `path` is saved.  Deletes the unprotected snapshots other than the
 * newest `keep`, and adds the lists of the deleted and the protected ones to the result. */
bool snapshot_rotation_finish(struct snapshot_rotation *rotation, struct out *out);
void snapshot_rotation_fini(struct snapshot_rotation *rotation);

#endif
