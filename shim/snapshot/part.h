/* SPDX-License-Identifier: Apache-2.0 */
/* part.h - the temporary file of a snapshot or an export, FILE.kedge.part.
 *
 * The writer locks the file, so an unlocked one was left by a process that was killed.
 *
 * Ownership: part_open() .. part_close().  Threads: any.
 * Errors: BUSY if another process is writing the file; NO_SPACE; faults, which are logged. */
#ifndef SHIM_SNAPSHOT_PART_H
#define SHIM_SNAPSHOT_PART_H

#include "shim/base/err.h"
#include "shim/base/user_path.h"

struct part_file {
	char *path; /* NULL: not open */
	int fd;
};

/* Creates an empty temporary file for `path`, with mode 0600. */
enum err part_open(struct part_file *part, const char *path);
/* Syncs the file and drops it from the page cache, so that verification reads the disk. */
enum err part_settle(const struct part_file *part);
/* Closes the file, and removes it unless it was renamed. */
void part_close(struct part_file *part);

/* Removes the regular files in the directory that match the pattern (fnmatch) and are unlocked. */
void part_remove_left(const char *folder, const char *pattern);

#endif
