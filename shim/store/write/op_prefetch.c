/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/foresight.h"

#include "shim/base/list.h"
#include "shim/base/prefetch.h"
#include "shim/store/internal.h"
#include "shim/store/op.h"

static struct bytes first_key(const struct op *op)
{
	if (op->kind == OP_PUT)
		return op->in.put.key;
	if (op->kind == OP_TXN && op->in.txn.compare_count)
		return op->in.txn.compares[0].key;
	return bytes_of(NULL, 0);
}

static void look_at_one(struct foresight *sight)
{
	const struct op *op = container_of(sight->unseen, struct op, node);
	struct bytes key = first_key(op);

	sight->unseen = op->node.next;
	if (sight->unseen)
		prefetch_bytes(container_of(sight->unseen, struct op, node), sizeof(*op));
	sight->keys[sight->key_count++] = key;
	prefetch_bytes(key.data, key.size);
	if (op->kind == OP_PUT)
		prefetch_bytes(op->in.put.value.data, op->in.put.value.size);
}

void foresight_init(struct foresight *sight, struct store *store, const struct inbox_node *ops)
{
	*sight = (struct foresight){.store = store, .unseen = ops};
	while (sight->unseen && sight->key_count < INDEX_FIND_MAX)
		look_at_one(sight);
}

/* Sync's hook reads the row that had the key's meta until now. */
static void expect_metas(const struct foresight *sight)
{
	int64_t rows[INDEX_FIND_MAX];
	size_t count = 0;

	for (size_t i = 0; i < sight->key_count; i++) {
		struct version newest = index_key_pair(sight->found[i], INT64_MAX).newest;

		if (newest.has_meta)
			rows[count++] = newest.row;
	}
	value_cache_expect(sight->store->values, rows, count);
}

struct index_key *foresight_next(struct foresight *sight)
{
	size_t place = sight->place;

	if (!place) {
		index_find_many(sight->store->index, sight->keys, sight->key_count, sight->found);
		if (sight->store->config.stamp.stamp)
			expect_metas(sight);
		sight->key_count = 0;
	}
	if (sight->unseen)
		look_at_one(sight);
	sight->place = (place + 1) % INDEX_FIND_MAX;
	return sight->found[place];
}
