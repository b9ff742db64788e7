/* SPDX-License-Identifier: Apache-2.0 */
/* wal_format.h - SQLite's WAL is a header, then frames: a header and a page each.
 * https://www.sqlite.org/fileformat2.html, section 4.1. */
#ifndef SHIM_STORE_WAL_FORMAT_H
#define SHIM_STORE_WAL_FORMAT_H

#include <stdint.h>

#define WAL_HEADER_BYTES 32
#define FRAME_HEADER_BYTES 24

/* As all numbers in SQLite's files. */
static inline uint32_t load_be32(const uint8_t *from)
{
	return (uint32_t)from[0] << 24 | (uint32_t)from[1] << 16 | (uint32_t)from[2] << 8 |
	       (uint32_t)from[3];
}

/* Counted from 1. */
static inline uint32_t frame_page(const uint8_t *frame)
{
	return load_be32(frame);
}

/* Of the database after the transaction that this frame commits; 0: it commits none. */
static inline uint32_t frame_pages_after(const uint8_t *frame)
{
	return load_be32(frame + 4);
}

#endif
