/* SPDX-License-Identifier: Apache-2.0 */
/* hub_archive.h - a tar archive of the files that the restore of a hub needs besides a snapshot.
 *
 * These are the hub's CA and list of sites, its settings, and the credentials of its API servers.
 * The archive of kedge-TIME.db is kedge-TIME.hub-files.tar, and its paths are relative to /.
 *
 * Threads: the main thread.  Errors: on stderr. */
#ifndef SHIM_APP_COMMANDS_HUB_ARCHIVE_H
#define SHIM_APP_COMMANDS_HUB_ARCHIVE_H

#include "shim/base/buffer.h"

#include <limits.h>

#define HUB_ARCHIVE_BYTES_MAX ((size_t)256 * 1024 * 1024) /* The archive is built in memory. */

/* Runs tar.  The buffer stays empty if the data directory is not that of a hub.  An unreadable file
 * is left out with a warning, but the function fails without the CA and the list of sites. */
bool hub_archive_build(const char *data_dir, struct buffer *archive);
const char *hub_archive_path(const char *snapshot_path, char ret_path[PATH_MAX]);

#endif
