/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/read/etcd_row.h"

#include "api/writer.h"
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

/* A tombstone has only a key. */
void etcd_row_of(struct etcd_row *etcd, const struct row *row)
{
	bool is_tombstone = row->flags & ROW_TOMBSTONE;
	uint8_t *numbers = pb_put_bytes_head(etcd->text, 1, row->key.size);
	uint8_t *lease = numbers, *end;

	etcd->key_bytes = etcd_row_key(etcd->key, row->rev, is_tombstone);
	if (!is_tombstone) {
		lease = pb_put_uint(lease, 2, (uint64_t)row->create_revision);
		lease = pb_put_uint(lease, 3, (uint64_t)row_main(row->rev));
		lease = pb_put_uint(lease, 4, (uint64_t)row->version);
		lease = pb_put_bytes_head(lease, 5, row->value.size);
	}
	end = is_tombstone ? lease : pb_put_uint(lease, 6, (uint64_t)row->lease);
	etcd->pieces[0] = bytes_of(etcd->text, (size_t)(numbers - etcd->text));
	etcd->pieces[1] = row->key;
	etcd->pieces[2] = bytes_of(numbers, (size_t)(lease - numbers));
	etcd->pieces[3] = is_tombstone ? bytes_of(NULL, 0) : row->value;
	etcd->pieces[4] = bytes_of(lease, (size_t)(end - lease));
}
