/* SPDX-License-Identifier: Apache-2.0 */
/* replace_file.h - replaces a file atomically: writes a temporary file beside it, syncs that file,
 * and renames it.  A crash leaves the old contents or the new ones.
 *
 * Threads: any, but only one writer for each path.  Errors: false, with the cause in errno. */
#ifndef SHIM_BASE_REPLACE_FILE_H
#define SHIM_BASE_REPLACE_FILE_H

#include "shim/base/bytes.h"

#include <sys/stat.h>

struct file_replacement {
	const char *path;
	const char *suffix; /* appended to the path to name the temporary file */
	mode_t mode;
	const struct stat *owner; /* passed to file_set_owner(); NULL: the caller owns the file */
	bool skips_sync;	  /* a power loss may then leave an empty or partial file */
	bool is_written_in_place; /* on btrfs, later writes to the file need no new blocks */
};

/* A temporary file that an earlier crash left is removed first.  The rename is durable only after
 * directory_sync(). */
bool replace_file(const struct file_replacement *file, struct bytes contents);

bool directory_sync(const char *path);

/* If the process runs as root, gives the file the owner and group in `owner`.  A server that does
 * not run as root can then use the files that an administrator's command creates. */
bool file_set_owner(int fd, const struct stat *owner);

#endif
