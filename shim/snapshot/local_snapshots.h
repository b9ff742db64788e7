/* SPDX-License-Identifier: Apache-2.0 */
/* local_snapshots.h - finds the snapshots of a data directory on this machine.
 *
 * The data directory records the last LOCAL_SNAPSHOT_PLACES_MAX files and directories that
 * `kedge snapshot save` wrote to.  A file is only a candidate: it may be damaged, or be from
 * another store.
 *
 * Threads: any; the functions block on the disk.  Errors: what cannot be read is left out. */
#ifndef SHIM_SNAPSHOT_LOCAL_SNAPSHOTS_H
#define SHIM_SNAPSHOT_LOCAL_SNAPSHOTS_H

#include <limits.h>
#include <stddef.h>

#define LOCAL_SNAPSHOT_PLACES_MAX 16
#define PACKAGED_SNAPSHOT_DIR "/var/lib/kedge/snapshots" /* of kedge-snapshot.service */

/* The names that `--keep` gives its snapshots, for fnmatch(). */
#define ROTATED_SNAPSHOT_PATTERN                                                                   \
	"kedge-[0-9][0-9][0-9][0-9][0-9][0-9][0-9][0-9]T[0-9][0-9][0-9][0-9][0-9][0-9]Z.db"

/* Records the time of a backup, and that its snapshot is at `path`.  If `--keep` named the file,
 * its directory is recorded. */
void local_snapshots_remember(const char *data_dir, const char *path);

/* Lists the readable snapshots in the recorded places and in PACKAGED_SNAPSHOT_DIR by their
 * modification time, the newest first.  Returns how many absolute paths it has written. */
size_t local_snapshots(const char *data_dir, char (*paths)[PATH_MAX], size_t paths_max);

#endif
