/* SPDX-License-Identifier: Apache-2.0 */
/* save.h - saves a snapshot of a data directory whose server may be running: `kedge snapshot save`.
 *
 * Every snapshot is read back and verified before it reaches its destination.  A backup fails
 * if it would use the space that the server needs (save_space.h).
 * Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_SAVE_H
#define SHIM_SNAPSHOT_SAVE_H

#include "shim/store/store.h"

/* store_snapshot_save() as a backup: it also records the time of the backup, and returns the status
 * of the new snapshot.  It follows symbolic links, replaces only an empty file or an older
 * snapshot, and does so atomically.  It also removes the temporary files that killed runs left in
 * the same directory (part.h).  Threads: any. */
enum err save_snapshot(const char *data_dir, const char *path, struct snapshot_status *ret_status,
		       char problem[STORE_PROBLEM_BYTES]);

/* Writes the snapshot to an open pipe, device or file, by way of a scratch file (scratch.h).
 * `name` is for messages.  Threads: the main thread of a command, which ignores SIGPIPE. */
enum err save_to_stream(const char *data_dir, int fd, const char *name,
			struct snapshot_status *ret_status, char problem[STORE_PROBLEM_BYTES]);

struct save_source {
	uint64_t cluster_id;
	int64_t bytes; /* in use in the database, which is the estimate for its snapshot */
};

enum err save_measure(const char *data_dir, struct save_source *ret_source,
		      char problem[STORE_PROBLEM_BYTES]);
/* Reads the cluster ID of a saved snapshot without verifying the file.  0: it cannot be read. */
uint64_t save_cluster_id(const char *path);

#endif
