/* SPDX-License-Identifier: Apache-2.0 */
/* file_identity.h - distinguishes the database file from its copies, across defragmentations.
 *
 * The identity of a file is its inode number and its time of birth.  The device is no part of it,
 * because that number may change with each boot.  A defragmentation writes a new file, which
 * inherits the identity of the old one: kedge.inode, next to the database, names both files and the
 * identity that they share.  A copy of the directory has other inodes, so it inherits nothing.
 *
 * Threads: any.  Errors: false, with the cause in errno.  If kedge.inode is lost or corrupt, the
 * database counts as a copy, which is safe. */
#ifndef SHIM_STORE_FILES_FILE_IDENTITY_H
#define SHIM_STORE_FILES_FILE_IDENTITY_H

#include <stdbool.h>
#include <stdint.h>

#define FILE_IDENTITY_NAME "kedge.inode"

/* The watermarks of sync and the state of a pair store these bytes. */
struct file_identity {
	uint64_t inode;
	int64_t birth_s; /* 0: the file system does not record it */
	int64_t birth_ns;
};

bool file_identity_of(const char *db_path, struct file_identity *ret_identity);
/* Durably gives the identity of the database to the file that is about to replace it. */
bool file_identity_pass_on(const char *db_path, const char *successor_path);
/* Removes the temporary file that a crash in file_identity_pass_on() has left. */
void file_identity_clean_up(const char *db_path);
/* False only if no file has ever inherited the identity of a database at this path. */
bool file_identity_was_passed_on(const char *db_path);

#endif
