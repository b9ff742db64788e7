/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_row.h - encodes a row of the log as etcd's backend stores it: the key is the revision, and
 * the value is an mvccpb.KeyValue.  HashKV and snapshots in etcd's format use this encoding.
 *
 * Ownership: the pieces point into the struct and into the row, so the struct must not be moved. */
#ifndef SHIM_STORE_READ_ETCD_ROW_H
#define SHIM_STORE_READ_ETCD_ROW_H

#include "shim/store/db/conn.h"

#define ETCD_ROW_BUCKET "key"
#define ETCD_ROW_KEY_BYTES 17  /* revision (8), '_', sub-revision (8); big endian */
#define ETCD_ROW_TOMBSTONE 't' /* appended to the key of a delete */

#define ETCD_ROW_PIECES 5
#define ETCD_ROW_TEXT_BYTES 80 /* tags and numbers: at most 7 of 11 bytes */

struct etcd_row {
	uint8_t key[ETCD_ROW_KEY_BYTES + 1];
	size_t key_bytes;
	/* The value is the concatenation of these pieces.  If the row was read without its value,
	 * the piece for the value has a size but no data. */
	struct bytes pieces[ETCD_ROW_PIECES];
	uint8_t text[ETCD_ROW_TEXT_BYTES];
};

void etcd_row_of(struct etcd_row *etcd, const struct row *row);

/* Writes only the key, and returns its size. */
size_t etcd_row_key(uint8_t to[ETCD_ROW_KEY_BYTES + 1], int64_t rev, bool is_tombstone);

#endif
