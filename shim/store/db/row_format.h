/* SPDX-License-Identifier: Apache-2.0 */
/* row_format.h - a row of the log as it is stored, with its two checksums.
 *
 * `rev` is main revision << REV_SUB_BITS | sub-revision.  `crc` is the CRC-32C of all fields except
 * the bytes of the value (it covers the value's size), so that startup reads no values.  Unless the
 * row is a tombstone, the column `value` holds the value and then 4 bytes: the little-endian
 * CRC-32C of the row number and the value.  Every read of a value verifies that checksum with one
 * blob access and no other column.  Both checksums cover the row number, so they also detect a page
 * in the wrong place.
 *
 * The functions have no state.  conn.h reads and writes rows. */
#ifndef SHIM_STORE_DB_ROW_FORMAT_H
#define SHIM_STORE_DB_ROW_FORMAT_H

#include "shim/base/bytes.h"
#include "shim/base/limits.h"

#include <sqlite3.h>

#define ROW_COLUMNS 9

#define ROW_TOMBSTONE 1u /* flags */
#define ROW_INVISIBLE 2u
#define ROW_MERGED 4u /* written by sync, not by a client of this store */
/* In the first row of a revision, the bits from here up hold the last sub-revision of the previous
 * revision, so that a missing last row is detected.  0: one row, or unknown. */
#define ROW_BEFORE_SHIFT 8

#define ROW_VALUE_CRC_BYTES 4

#define ROW_OF(main_revision, sub) (((int64_t)(main_revision) << REV_SUB_BITS) | (int64_t)(sub))

struct row {
	int64_t rev;
	struct bytes key;
	int64_t create_revision; /* 0 in a tombstone */
	int64_t version;	 /* 0 in a tombstone */
	int64_t lease;
	unsigned flags;
	struct bytes meta;
	struct bytes value; /* data is NULL if only the header was read */
};

uint32_t row_header_crc(const struct row *row);
uint32_t row_value_crc(int64_t rev, struct bytes value);

/* A repair keeps the row of a lost value as a placeholder, so that its key does not look deleted.
 * The column `value` then holds zeros, followed by a checksum that does not match them. */
bool row_is_placeholder(int64_t rev, struct bytes stored_value);

/* Binds the row to the ROW_COLUMNS parameters after parameter `before`.  The value and its checksum
 * are copied to `room`, which must stay valid until the statement has run.  Returns the address
 * after the copy. */
uint8_t *row_bind(sqlite3_stmt *stmt, int before, const struct row *row, uint8_t *room);

#endif
