/* SPDX-License-Identifier: Apache-2.0 */
/* scratch.h - a temporary copy of a database, for a command that reads or writes a stream.
 *
 * SQLite needs a seekable file with a name.  The file has mode 0600 and is created in $TMPDIR.
 * Without that variable it is created in the first writable directory of /var/tmp, /tmp (which is
 * often in memory) and the caller's fallback.  SIGINT, SIGTERM, SIGHUP and SIGPIPE remove the file.
 * After SIGKILL or a power failure, the next scratch_open() in that directory removes it.
 * Ownership: scratch_open() .. scratch_close(), which accepts zeroed memory.
 * Threads: the main thread of a command; only one scratch file has a name at a time.
 * Errors: described in `problem`. */
#ifndef SHIM_SNAPSHOT_SCRATCH_H
#define SHIM_SNAPSHOT_SCRATCH_H

#include "shim/snapshot/part.h"
#include "shim/store/store.h"

enum err scratch_open(struct part_file *scratch, const char *fallback_directory,
		      char problem[STORE_PROBLEM_BYTES]);
void scratch_close(struct part_file *scratch);
/* Removes the name and returns the descriptor, which the caller then owns. */
int scratch_detach(struct part_file *scratch);

/* Describes a failed write to the file; `error` is an errno. */
enum err scratch_failed(const struct part_file *scratch, int error,
			char problem[STORE_PROBLEM_BYTES]);

#endif
