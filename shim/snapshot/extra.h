/* SPDX-License-Identifier: Apache-2.0 */
/* extra.h - kedge's own two buckets in a snapshot for etcd, which etcd preserves and ignores.
 *
 *   bucket        key                             value
 *   kedge         a revision (etcd_row.h)         extra_row
 *   kedge         "numbers"                       extra_numbers
 *   kedge_state   a counter, 8 bytes big endian   a state record
 *
 * All values are protobuf messages.  A later release may add fields, and unknown fields are
 * skipped.
 *
 * Decoded values point into the message.  A read returns false if the message is invalid. */
#ifndef SHIM_SNAPSHOT_EXTRA_H
#define SHIM_SNAPSHOT_EXTRA_H

#include "api/op.h"
#include "shim/store/read/etcd_row.h"

#define EXTRA_BUCKET "kedge"
#define EXTRA_STATE_BUCKET "kedge_state"
#define EXTRA_NUMBERS "numbers" /* sorts after all revisions */

#define EXTRA_PIECES (ETCD_ROW_PIECES + 3)
#define EXTRA_TEXT_BYTES 48

/* --- the parts of a row that etcd's format lacks ---------------------------------------------- */

struct extra_row {
	unsigned flags; /* see row_format.h */
	struct bytes meta;
	/* A copy of the row, if etcd's bucket lacks it or may lose it in a compaction. */
	bool has_kv;
	struct kv kv;
};

/* Encodes the message as pieces, which point into `row`, `etcd` and `text`. */
void extra_row_write(const struct row *row, const struct etcd_row *etcd, bool with_kv,
		     uint8_t text[EXTRA_TEXT_BYTES], struct bytes pieces[EXTRA_PIECES]);
bool extra_row_read(struct bytes message, struct extra_row *ret_row);

/* --- a state record --------------------------------------------------------------------------- */

#define EXTRA_RECORD_PIECES 4

void extra_record_write(struct bytes name, struct bytes value, uint8_t text[EXTRA_TEXT_BYTES],
			struct bytes pieces[EXTRA_RECORD_PIECES]);
bool extra_record_read(struct bytes message, struct bytes *ret_name, struct bytes *ret_value);

/* --- the head and the checksums --------------------------------------------------------------- */

/* Each checksum is the CRC-32C of the keys and values of one bucket, without the entry
 * EXTRA_NUMBERS.  The checksums are valid until etcd writes to the file. */
enum extra_sum { SUM_KEYS, SUM_ROWS, SUM_LEASES, SUM_STATE, SUM_COUNT };

struct extra_numbers {
	int64_t head;
	uint32_t sums[SUM_COUNT];
};

/* The encoding has a fixed size. */
#define EXTRA_NUMBERS_BYTES (9 * (1 + SUM_COUNT))
void extra_numbers_write(const struct extra_numbers *numbers, uint8_t to[EXTRA_NUMBERS_BYTES]);
bool extra_numbers_read(struct bytes message, struct extra_numbers *ret_numbers);

#endif
