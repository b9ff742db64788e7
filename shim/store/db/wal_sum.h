/* SPDX-License-Identifier: Apache-2.0 */
/* wal_sum.h - the checksum of SQLite's WAL, and what a wrong one reveals about the damage.
 *
 * See https://www.sqlite.org/fileformat2.html, section 4.2.  The checksum of a frame continues that
 * of its predecessor.  It is linear, so it can be computed backwards to the place of an error.  It
 * is weaker than a CRC: a flip in the highest bits of a word has several explanations. */
#ifndef SHIM_STORE_DB_WAL_SUM_H
#define SHIM_STORE_DB_WAL_SUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct wal_sum {
	uint32_t a, b;
};

struct wal_layout {
	size_t page_bytes;
	bool is_big_endian; /* the byte order of the words that are summed */
};

static inline bool wal_sum_equal(struct wal_sum x, struct wal_sum y)
{
	return x.a == y.a && x.b == y.b;
}

struct wal_sum wal_sum_load(const uint8_t *from);
struct wal_sum wal_sum_of_header(struct wal_layout layout, const uint8_t *header);
struct wal_sum wal_sum_of_frame(struct wal_layout layout, struct wal_sum before,
				const uint8_t *frame);

/* Derives the checksum of the WAL's header from the first frame.  Returns false if no valid header
 * has that checksum, which means that the frame is damaged. */
bool wal_sum_recover_header(struct wal_layout layout, const uint8_t *frame,
			    struct wal_sum *ret_sum);

/* The ways to make a frame match its stored checksum. */
struct wal_diagnosis {
	int flips;	   /* how many single bits of the page would do it */
	uint32_t bit;	   /* one of them, counted from the start of the frame */
	uint8_t fields[8]; /* the page number and database size that would do it */
};

struct wal_diagnosis wal_sum_diagnose(struct wal_layout layout, struct wal_sum before,
				      const uint8_t *frame);

#endif
