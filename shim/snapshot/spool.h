/* SPDX-License-Identifier: Apache-2.0 */
/* spool.h - stores bytes that are read back once.  Beyond a limit, they move from memory to an
 * unnamed file, which disappears however the process ends.
 *
 * The writer appends to `memory`, and calls spool_settle() regularly to enforce the limit.
 *
 * Ownership: spool_init() .. spool_fini().  Threads: one at a time.
 * Errors: COPY_SPACE, FILES, STORAGE; faults are logged. */
#ifndef SHIM_SNAPSHOT_SPOOL_H
#define SHIM_SNAPSHOT_SPOOL_H

#include "shim/base/buffer.h"
#include "shim/base/err.h"

struct spool {
	const char *dir; /* the directory for the file; not copied */
	struct buffer memory;
	size_t memory_bytes_max;
	int fd; /* -1: there is no file yet */
	int64_t filed_bytes;
	int64_t read_bytes;
};

void spool_init(struct spool *spool, const char *dir, size_t memory_bytes_max);
void spool_fini(struct spool *spool);

enum err spool_settle(struct spool *spool);

/* Appends up to bytes_max bytes to `to`.  At the end, it appends nothing. */
enum err spool_read(struct spool *spool, size_t bytes_max, struct buffer *to);

#endif
