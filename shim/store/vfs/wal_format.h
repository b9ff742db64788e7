/* SPDX-License-Identifier: Apache-2.0 */
/* wal_format.h - the layout of SQLite's WAL: a file header, then frames that each have a header and
 * a page.  See https://www.sqlite.org/fileformat2.html, section 4.1. */
#ifndef SHIM_STORE_VFS_WAL_FORMAT_H
#define SHIM_STORE_VFS_WAL_FORMAT_H

#include <stdint.h>

#define WAL_HEADER_BYTES 32
#define WAL_MAGIC 0x377f0682u /* the lowest bit is set if checksums use big-endian words */
#define WAL_VERSION 3007000u
#define WAL_SALT_OFFSET 16
#define WAL_SALT_BYTES 8
#define WAL_SUM_OFFSET 24

#define FRAME_HEADER_BYTES 24
#define FRAME_SALT_OFFSET 8
#define FRAME_SUM_OFFSET 16

/* A word of the WAL index: https://www.sqlite.org/walformat.html, section 2.1. */
#define INDEX_FORMAT 3

union index_format {
	uint32_t word;
	struct {
		uint8_t is_initialized, is_big_endian;
		uint16_t page_bytes; /* 1 stands for 65536 */
	};
};

/* All numbers in SQLite's files are big endian. */
static inline uint32_t load_be32(const uint8_t *from)
{
	return (uint32_t)from[0] << 24 | (uint32_t)from[1] << 16 | (uint32_t)from[2] << 8 |
	       (uint32_t)from[3];
}

/* Returns the frame's page number, counted from 1. */
static inline uint32_t frame_page(const uint8_t *frame)
{
	return load_be32(frame);
}

/* Returns the size of the database in pages if this is a commit frame, and 0 otherwise. */
static inline uint32_t frame_pages_after(const uint8_t *frame)
{
	return load_be32(frame + 4);
}

#endif
