/* SPDX-License-Identifier: Apache-2.0 */
/* user_path.h - safe operations on a path that the user supplied, or on a name derived from one.
 *
 * Such a path may name a symbolic link, a pipe, a device or a file that kedge did not create.
 * rename() and unlink() destroy all of these, so code that writes to such a path asks this module
 * first.  The checks protect against mistakes, not against concurrent changes by other processes.
 * Threads: any.  Errors: false or USER_PATH_ERROR, with the cause in errno. */
#ifndef SHIM_BASE_USER_PATH_H
#define SHIM_BASE_USER_PATH_H

#include <limits.h>
#include <stdbool.h>
#include <sys/types.h>

/* The suffix of temporary files.  Only kedge uses it, so kedge may remove a leftover. */
#define PART_ENDING ".kedge.part"

enum user_path_kind {
	USER_PATH_ERROR,
	USER_PATH_MISSING, /* a file can be created there */
	USER_PATH_FILE,	   /* a regular file, which rename() can replace */
	USER_PATH_STREAM,  /* a pipe, a character device, or an open descriptor such as /dev/fd/3 */
	USER_PATH_DIRECTORY,
	USER_PATH_SOCKET,
	USER_PATH_BLOCK_DEVICE,
};

/* Follows symbolic links, including one whose target does not exist yet.  ret_target is the name
 * to open or replace so that the links stay intact.  Like Linux with fs.protected_symlinks, it
 * refuses (EACCES) another user's link in a shared directory such as /tmp. */
enum user_path_kind user_path_resolve(const char *path, char ret_target[PATH_MAX]);
/* For messages: "a directory", "a socket" and so on. */
const char *user_path_kind_text(enum user_path_kind kind);

/* Like access(), but also true after an I/O error or a lack of memory.  Use it wherever a missing
 * file permits deleting or overwriting something. */
bool user_path_may_exist(const char *path);
/* The same for the name itself, so a dangling symbolic link counts too. */
bool user_path_exists(const char *path);
/* Whether the name is unused or has this type (S_IFREG, S_IFSOCK) without following a link. */
bool user_path_is_free_or(const char *path, mode_t type);
/* Removes the name only if it has this type, and fails with EEXIST if it has another. */
bool user_path_remove(const char *path, mode_t type);
/* Frees the name by renaming it to the first unused PATH.replaced-N, and logs a warning. */
bool user_path_set_aside(const char *path);

/* The directory that contains the path: ret_directory or a constant. */
const char *user_path_directory(const char *path, char ret_directory[PATH_MAX]);
/* Returns ret_path.  A path that is too long becomes empty, and so names no file. */
char *user_path_join(char ret_path[PATH_MAX], const char *directory, const char *name);
/* The same in memory that lives until the enclosing block ends. */
#define PATH_IN(directory, name) user_path_join((char[PATH_MAX]){0}, directory, name)

#endif
