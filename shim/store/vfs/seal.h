/* SPDX-License-Identifier: Apache-2.0 */
/* seal.h - whether anybody but kedge wrote to the database file, told by its time of modification.
 *
 * Whoever writes to a file changes that time.  Ours ends in six digits that no other program gives
 * it but by chance (one in a million).  Where a file system keeps whole seconds, and in a copy
 * that was made without its time, the seal is broken: then a start reads the whole file, and that
 * is all.
 *
 * Threads: any.  Errors: none; a file that cannot be sealed is not. */
#ifndef SHIM_STORE_VFS_SEAL_H
#define SHIM_STORE_VFS_SEAL_H

#include <stdbool.h>

bool seal_is_whole(const char *path);
/* After each change of the file; does nothing after seal_no_more(). */
void seal_set(const char *path);
/* Breaks the seal, and no file is sealed by this process from now on: there are pages that fail
 * their checksum, and the next start is to look at all of them. */
void seal_no_more(const char *path);

#endif
