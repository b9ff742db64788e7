/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/etcd_row.h"

#include "shim/index/index.h"

size_t etcd_row_key(uint8_t to[ETCD_ROW_KEY_BYTES + 1], int64_t rev, bool is_tombstone)
{
	uint64_t main_revision = (uint64_t)row_main(rev);
	uint64_t sub = (uint64_t)rev & REV_SUB_MAX;

	for (int i = 0; i < 8; i++) {
		to[i] = (uint8_t)(main_revision >> (56 - 8 * i));
		to[9 + i] = (uint8_t)(sub >> (56 - 8 * i));
	}
	to[8] = '_';
	to[ETCD_ROW_KEY_BYTES] = ETCD_ROW_TOMBSTONE;
	return ETCD_ROW_KEY_BYTES + (is_tombstone ? 1 : 0);
}

uint8_t *etcd_put_field(uint8_t *to, uint8_t tag, uint64_t number)
{
	if (!number)
		return to;
	for (*to++ = tag; number >= 0x80; number >>= 7)
		*to++ = (uint8_t)(number | 0x80);
	*to++ = (uint8_t)number;
	return to;
}

/* A tombstone has the key only. */
void etcd_row_of(struct etcd_row *etcd, const struct row *row)
{
	bool is_tombstone = row->flags & ROW_TOMBSTONE;
	uint8_t *numbers = etcd_put_field(etcd->text, ETCD_TAG_BYTES(1), row->key.size);
	uint8_t *lease = numbers, *end;

	etcd->key_bytes = etcd_row_key(etcd->key, row->rev, is_tombstone);
	if (!is_tombstone) {
		lease = etcd_put_field(lease, ETCD_TAG_NUMBER(2), (uint64_t)row->create_revision);
		lease = etcd_put_field(lease, ETCD_TAG_NUMBER(3), (uint64_t)row_main(row->rev));
		lease = etcd_put_field(lease, ETCD_TAG_NUMBER(4), (uint64_t)row->version);
		lease = etcd_put_field(lease, ETCD_TAG_BYTES(5), row->value.size);
	}
	end = is_tombstone ? lease
			   : etcd_put_field(lease, ETCD_TAG_NUMBER(6), (uint64_t)row->lease);
	etcd->pieces[0] = bytes_of(etcd->text, (size_t)(numbers - etcd->text));
	etcd->pieces[1] = row->key;
	etcd->pieces[2] = bytes_of(numbers, (size_t)(lease - numbers));
	etcd->pieces[3] = is_tombstone ? bytes_of(NULL, 0) : row->value;
	etcd->pieces[4] = bytes_of(lease, (size_t)(end - lease));
}
