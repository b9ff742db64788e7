/* SPDX-License-Identifier: Apache-2.0 */
/* wal_progress.h - follows the writes of one transaction to the WAL, and finds its commit frame.
 *
 * SQLite documents the format of the WAL, but not the order or the size of its writes.  For
 * example, release 3.55 began to write the page of a frame before its header.  This module
 * therefore interprets a write only by the bytes of the file that it covers.
 *
 * Ownership: part of a WAL file.  Threads: the connection's.  Errors: none. */
#ifndef SHIM_STORE_VFS_WAL_PROGRESS_H
#define SHIM_STORE_VFS_WAL_PROGRESS_H

#include "shim/store/vfs/wal_format.h"

#include <stdbool.h>

struct frame_header {
	int64_t offset; /* 0: there is none */
	uint8_t bytes[FRAME_HEADER_BYTES];
};

struct wal_progress {
	uint32_t indexed_page_bytes;   /* 0: the WAL has no commit yet */
	uint8_t written_page_bytes[4]; /* if this transaction has written the file header */
	struct frame_header latest, commit;
	int64_t end; /* of the write that has reached furthest */
};

/* The write lock was taken.  `index` is the WAL index, or NULL. */
void wal_progress_begin(struct wal_progress *progress, const volatile uint32_t *index);

/* Records a write.  Returns whether it has changed the header of the commit frame. */
bool wal_progress_note(struct wal_progress *progress, const void *from, int size, int64_t offset);

/* Returns the offset of the frame that contains this byte, or 0 for a byte of the file header. */
int64_t wal_progress_frame_start(const struct wal_progress *progress, int64_t offset);

/* Whether the transaction may be complete, so that SQLite may publish it without another write. */
bool wal_progress_may_be_complete(const struct wal_progress *progress);

#endif
