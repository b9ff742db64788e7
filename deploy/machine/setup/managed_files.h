/* SPDX-License-Identifier: Apache-2.0 */
/* managed_files.h - the configuration files that `kedge setup` writes.
 *
 * The first line of each file is a comment with the CRC-32C of the rest.  A file is replaced or
 * removed only if that checksum matches, so neither a foreign file nor an operator's edit is lost.
 *
 * Ownership: zero the set, and end with managed_files_fini().  Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_MANAGED_FILES_H
#define DEPLOY_MACHINE_SETUP_MANAGED_FILES_H

#include "deploy/machine/setup/setup.h"
#include "shim/base/buffer.h"

#define MANAGED_FILES_MAX 72
#define MANAGED_FILE_BYTES_MAX ((size_t)64 * 1024)

struct managed_file {
	char path[PATH_MAX];
	const char *unit;   /* to restart after a change, or NULL */
	struct buffer text; /* without the first line; empty: the file is not needed */
	bool is_incomplete; /* the text did not fit */
	bool differs;	    /* set by managed_files_check() */
};

struct managed_files {
	struct managed_file list[MANAGED_FILES_MAX];
	size_t count;
};

struct managed_file *managed_files_add(struct managed_files *files, const char *path,
				       const char *unit);
void managed_file_print(struct managed_file *file, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Returns the planned text of a file, which is empty if the file is not needed. */
struct bytes managed_files_text(const struct managed_files *files, const char *path);
/* Fails if a file that has to be written belongs to somebody else. */
bool managed_files_check(struct managed_files *files);
bool managed_files_write(struct setup *setup, const struct managed_files *files);
void managed_files_fini(struct managed_files *files);

/* Creates a directory with this mode, and its parents with 0755.  Existing ones stay unchanged. */
bool setup_make_directory(const char *path, mode_t mode);
/* Writes a file atomically and durably, and creates its directory. */
bool setup_write_file(const char *path, struct bytes contents, mode_t mode);

#endif
