/* SPDX-License-Identifier: Apache-2.0 */
/* trailer.h - the checksum that `etcdctl snapshot save` appends to a snapshot, whoever made it.
 *
 * Errors: false when the file cannot be read so far. */
#ifndef SHIM_STORE_FILES_TRAILER_H
#define SHIM_STORE_FILES_TRAILER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The SHA-256 of all before it, which is a multiple of a block. */
#define SNAPSHOT_BLOCK_BYTES 512
#define SNAPSHOT_TRAILER_BYTES 32

static inline bool trailer_is_there(int64_t file_bytes)
{
	return file_bytes % SNAPSHOT_BLOCK_BYTES == SNAPSHOT_TRAILER_BYTES;
}

/* Whether the trailer behind data_bytes bytes is theirs. */
bool trailer_fits(int fd, int64_t data_bytes, bool *ret_fits);

bool file_read_fully(int fd, uint8_t *to, size_t size, int64_t offset);

#endif
