/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/resync/reveal_order.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"

#include <stdlib.h>
#include <sys/param.h>

#define KEYS_BYTES_MAX ((size_t)1024 * MIB) /* the keys of two snapshots */

struct order_loading {
	struct reveal_order *order;
	struct engine *engine;
	const struct reveal_record *record;
};

static enum reveal_rank rank_of(const struct engine *engine, struct bytes key)
{
	struct rules_key parts = scope_key(engine->stamper->scope, key);

	if (slice_is(parts.resource, "namespaces") ||
	    slice_is(parts.resource, "apiextensions.k8s.io/customresourcedefinitions"))
		return RANK_CONTAINER;
	return parts.namespace.size ? RANK_OTHER : RANK_CLUSTER_SCOPED;
}

/* A compaction can pass the revision between the two calls. */
static enum err read_row(struct engine *engine, struct bytes key, struct arena *arena,
			 struct apply_row *ret_row)
{
	int64_t revision;
	enum err e;

	do {
		revision = store_settled(engine->store);
		e = space_key_at(&engine->reader, key, revision, arena, ret_row);
	} while (e == ERR_COMPACTED && revision < store_settled(engine->store));
	return e;
}

static enum err add_key(void *context, const struct staged_key *staged, struct arena *scratch)
{
	const struct order_loading *loading = context;
	const struct reveal_record *record = loading->record;
	struct reveal_order *order = loading->order;
	const struct entry *entry = &staged->entry;
	struct reveal_key key = {.rank = RANK_LOCAL_ONLY};
	struct apply_row row;
	uint64_t overlap = 1;
	enum err e = read_row(loading->engine, entry->key, scratch, &row);

	if (!e && !entry->meta.size && !entry->claim_count && !record->rolls_back)
		e = stage_overlap(loading->engine, &row, &record->vector, scratch, &overlap);
	if (e)
		return e;
	if (overlap) {
		key.rank = rank_of(loading->engine, entry->key);
		key.bytes = MAX(entry_bytes(entry), row.meta.size + row.kv.value.size);
		order->staged_bytes += entry_bytes(entry);
	}
	if (!arena_copy(&order->arena, entry->key, &key.key) ||
	    (order->count == order->capacity &&
	     !grow_on_heap(&order->keys, &order->capacity, 256, sizeof(key))))
		return fault(ERR_NOMEM, "%zu staged keys", order->count + 1);
	order->keys[order->count++] = key;
	return ERR_OK;
}

static int compare_keys(const void *a, const void *b)
{
	const struct reveal_key *x = a, *y = b;

	return x->rank != y->rank ? (int)x->rank - (int)y->rank : bytes_compare(x->key, y->key);
}

enum err reveal_order_load(struct reveal_order *order, const struct stage *stage,
			   const struct reveal_record *record)
{
	struct order_loading loading = {order, stage->engine, record};
	enum err e;

	reveal_order_fini(order);
	arena_init(&order->arena, KEYS_BYTES_MAX);
	e = stage_scan(stage, add_key, &loading);
	if (!e && order->count)
		qsort(order->keys, order->count, sizeof(*order->keys), compare_keys);
	return e;
}

void reveal_order_fini(struct reveal_order *order)
{
	free(order->keys);
	arena_fini(&order->arena);
	*order = (struct reveal_order){0};
}
