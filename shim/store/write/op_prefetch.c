/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/write/op_prefetch.h"

#include "api/op.h"
#include "shim/base/list.h"
#include "shim/base/prefetch.h"
#include "shim/store/internal.h"

static struct bytes first_key(const struct op *op)
{
	if (op->kind == OP_PUT)
		return op->in.put.key;
	if (op->kind == OP_TXN && op->in.txn.compare_count)
		return op->in.txn.compares[0].key;
	return bytes_of(NULL, 0);
}

static void prefetch_op(struct op_prefetch *prefetch)
{
	const struct op *op = container_of(prefetch->unseen, struct op, node);
	struct bytes key = first_key(op);

	prefetch->unseen = op->node.next;
	if (prefetch->unseen)
		prefetch_bytes(container_of(prefetch->unseen, struct op, node), sizeof(*op));
	prefetch->keys[prefetch->key_count++] = key;
	prefetch_bytes(key.data, key.size);
	if (op->kind == OP_PUT)
		prefetch_bytes(op->in.put.value.data, op->in.put.value.size);
}

void op_prefetch_init(struct op_prefetch *prefetch, struct store *store,
		      const struct inbox_node *ops)
{
	*prefetch = (struct op_prefetch){.store = store, .unseen = ops};
	while (prefetch->unseen && prefetch->key_count < INDEX_FIND_MAX)
		prefetch_op(prefetch);
}

/* Prefetches each key's newest metadata, which sync's stamping hook will read. */
static void prefetch_metas(const struct op_prefetch *prefetch)
{
	int64_t rows[INDEX_FIND_MAX];
	size_t count = 0;

	for (size_t i = 0; i < prefetch->key_count; i++) {
		struct version newest = index_key_pair(prefetch->found[i], INT64_MAX).newest;

		if (newest.has_meta)
			rows[count++] = newest.row;
	}
	value_cache_expect(prefetch->store->values, rows, count);
}

struct index_key *op_prefetch_next(struct op_prefetch *prefetch)
{
	size_t place = prefetch->place;

	if (!place) {
		index_find_many(prefetch->store->index, prefetch->keys, prefetch->key_count,
				prefetch->found);
		if (prefetch->store->config.stamp.stamp)
			prefetch_metas(prefetch);
		prefetch->key_count = 0;
	}
	if (prefetch->unseen)
		prefetch_op(prefetch);
	prefetch->place = (place + 1) % INDEX_FIND_MAX;
	return prefetch->found[place];
}
