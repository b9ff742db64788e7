/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/expect.h"

#include "shim/store/internal.h"

#include <stdlib.h>

static void expect_key(struct store_reader *reader, struct bytes key)
{
	struct expected *expected = &reader->expected;
	struct store *store = reader->store;
	const struct version *version;
	struct version room;
	int64_t head;

	if (!expected->writes_left || expected->count == EXPECT_VALUES)
		return;
	if (!expected->count &&
	    store_hold_read(store, 0, &expected->pin, &expected->revision, &head) != ERR_OK)
		return;
	expected->writes_left--;
	pthread_rwlock_rdlock(&store->index_lock);
	version = index_get(store->index, key, expected->revision, &room);
	if (version && !version->tombstone && version->value_bytes <= EXPECT_VALUE_BYTES_MAX)
		expected->wishes[expected->count++] =
			(struct value_wish){version->row, version->value_bytes};
	pthread_rwlock_unlock(&store->index_lock);
	if (!expected->count)
		store_release(store, &expected->pin);
}

/* As an apiserver writes: one key, alone or where a comparison holds. */
void store_expect(struct store_reader *reader, const struct op *op)
{
	if (!reader->expected.writes_left)
		return;
	if (op->kind == OP_PUT)
		expect_key(reader, op->in.put.key);
	else if (op->kind == OP_DELETE && range_is_single(op->in.delete_range.end))
		expect_key(reader, op->in.delete_range.key);
	for (size_t i = 0; op->kind == OP_TXN && i < op->in.txn.success_count; i++) {
		const struct request *request = &op->in.txn.success[i];

		if (request->kind == REQUEST_PUT)
			expect_key(reader, request->as.put.key);
		else if (request->kind == REQUEST_DELETE &&
			 range_is_single(request->as.delete_range.end))
			expect_key(reader, request->as.delete_range.key);
	}
}

void store_read_expected(struct store_reader *reader)
{
	struct expected *expected = &reader->expected;
	size_t bytes = 0;
	uint8_t *room;

	if (!expected->count)
		return;
	for (size_t i = 0; i < expected->count; i++)
		bytes += expected->wishes[i].value_bytes;
	room = malloc(bytes + 1);
	if (room)
		(void)conn_values_read(&reader->conn, expected->wishes, expected->count, room);
	free(room);
	store_release(reader->store, &expected->pin);
	expected->count = 0;
}
