/* SPDX-License-Identifier: Apache-2.0 */
/* small_file.h - reads and writes small files in one step, such as those in /proc and configuration
 * files.
 *
 * Threads: any.  Errors: errno, which the caller reports. */
#ifndef SHIM_BASE_SMALL_FILE_H
#define SHIM_BASE_SMALL_FILE_H

#include "shim/base/buffer.h"

#include <sys/types.h>

/* Reads as much of the file as fits, and appends a NUL.  Returns the length, or -1 with errno. */
ssize_t small_file_read(const char *path, void *to, size_t to_bytes);
/* Returns the number after `label` in the file's first 4 KiB, or `missing`.  An empty label selects
 * the number at the start of the file. */
uint64_t small_file_number(const char *path, const char *label, uint64_t missing);
/* Appends the contents of an open file, and closes it.  fd may be the -1 of a failed open().
 * Returns 0 or an errno.  EFBIG means that the buffer reached its maximum before the end of the
 * file. */
int small_file_take(int fd, struct buffer *to);
/* Creates or atomically replaces a regular file, by way of PATH.kedge.part, which is synced.  It
 * refuses a symbolic link or a special file (EEXIST).  The caller syncs the directory.  False:
 * errno has the cause. */
bool small_file_replace(const char *path, struct bytes contents, mode_t mode);

#endif
