/* SPDX-License-Identifier: Apache-2.0 */
/* append_buffer.h - combines the pages that are appended to a new database into large writes.
 *
 * SQLite writes each page with its own system call, and not quite in order.  The buffer covers the
 * range after the end of the file.  A page that is missing there is written as zeros, like a hole.
 * The owner flushes the buffer before any other access to the file.
 *
 * Threads: the file's.  Errors: SQLite's codes.  After an error, the file is of no use. */
#ifndef SHIM_STORE_VFS_APPEND_BUFFER_H
#define SHIM_STORE_VFS_APPEND_BUFFER_H

#include "shim/base/limits.h"

#include <sqlite3.h>
#include <stdint.h>

#define APPEND_BUFFER_BYTES (64 * KIB) /* SQLite's own VFS writes less than 128 KiB in one call */

/* Zeroed memory is the buffer of an empty file. */
struct append_buffer {
	int64_t offset; /* the size of the file */
	int64_t used_bytes;
	uint8_t bytes[APPEND_BUFFER_BYTES];
};

int append_buffer_write(struct append_buffer *buffer, sqlite3_file *file, const uint8_t *page,
			int64_t offset);
/* Accepts NULL. */
int append_buffer_flush(struct append_buffer *buffer, sqlite3_file *file);

#endif
