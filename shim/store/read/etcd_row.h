/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_row.h - a row of the log as etcd's backend has it: a key that names the revision, and a
 * mvccpb.KeyValue.  HashKV runs over both, and a snapshot for etcd is made of them.
 *
 * Ownership: pieces point into the struct, which must not be moved, and into the row.
 * Pure values. */
#ifndef SHIM_STORE_ETCD_ROW_H
#define SHIM_STORE_ETCD_ROW_H

#include "shim/store/conn.h"

#define ETCD_ROW_BUCKET "key"
#define ETCD_ROW_KEY_BYTES 17  /* main revision 8, '_', sub 8; big endian */
#define ETCD_ROW_TOMBSTONE 't' /* ... and this where the key was deleted */

#define ETCD_ROW_PIECES 5
#define ETCD_ROW_TEXT_BYTES 80 /* tags and numbers: at most 7 of 11 bytes */

struct etcd_row {
	uint8_t key[ETCD_ROW_KEY_BYTES + 1];
	size_t key_bytes;
	/* The value, one piece after the other.  Where the row has no value with it (conn.h), the
	 * piece for it has a size alone. */
	struct bytes pieces[ETCD_ROW_PIECES];
	uint8_t text[ETCD_ROW_TEXT_BYTES];
};

void etcd_row_of(struct etcd_row *etcd, const struct row *row);

/* A field of a protobuf message: a number, or the size of what follows.  As in Go's encoder a zero
 * is left out.  Takes at most 11 bytes; gives where it ended. */
#define ETCD_TAG_NUMBER(field) ((field) << 3)
#define ETCD_TAG_BYTES(field) ((field) << 3 | 2)
uint8_t *etcd_put_field(uint8_t *to, uint8_t tag, uint64_t number);

/* The key alone; gives its size. */
size_t etcd_row_key(uint8_t to[ETCD_ROW_KEY_BYTES + 1], int64_t rev, bool is_tombstone);

#endif
