/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/prev_kv_preload.h"

#include "shim/store/internal.h"

#include <stdlib.h>

static void note_key(struct store_reader *reader, struct bytes key)
{
	struct prev_kv_preload *preload = &reader->preload;
	struct store *store = reader->store;
	const struct version *version;
	struct version room;
	int64_t head;

	if (!preload->writes_left || preload->count == PRELOAD_VALUES)
		return;
	if (!preload->count &&
	    store_hold_read(store, 0, &preload->pin, &preload->revision, &head) != ERR_OK)
		return;
	preload->writes_left--;
	pthread_rwlock_rdlock(&store->index_lock);
	version = index_get(store->index, key, preload->revision, &room);
	if (version && !version->tombstone && version->value_bytes <= PRELOAD_VALUE_BYTES_MAX)
		preload->wishes[preload->count++] =
			(struct value_wish){version->row, version->value_bytes};
	pthread_rwlock_unlock(&store->index_lock);
	if (!preload->count)
		store_release(store, &preload->pin);
}

/* Handles the writes that a kube-apiserver makes: single keys, alone or in the success branch of a
 * transaction. */
void store_preload_note(struct store_reader *reader, const struct op *op)
{
	if (!reader->preload.writes_left)
		return;
	if (op->kind == OP_PUT)
		note_key(reader, op->in.put.key);
	else if (op->kind == OP_DELETE && range_is_single(op->in.delete_range.end))
		note_key(reader, op->in.delete_range.key);
	for (size_t i = 0; op->kind == OP_TXN && i < op->in.txn.success_count; i++) {
		const struct request *request = &op->in.txn.success[i];

		if (request->kind == REQUEST_PUT)
			note_key(reader, request->as.put.key);
		else if (request->kind == REQUEST_DELETE &&
			 range_is_single(request->as.delete_range.end))
			note_key(reader, request->as.delete_range.key);
	}
}

void store_preload(struct store_reader *reader)
{
	struct prev_kv_preload *preload = &reader->preload;
	size_t bytes = 0;
	uint8_t *room;

	if (!preload->count)
		return;
	for (size_t i = 0; i < preload->count; i++)
		bytes += preload->wishes[i].value_bytes;
	room = malloc(bytes + 1);
	if (room)
		(void)conn_values_read(&reader->conn, preload->wishes, preload->count, room);
	free(room);
	store_release(reader->store, &preload->pin);
	preload->count = 0;
}
