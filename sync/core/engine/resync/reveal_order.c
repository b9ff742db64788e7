/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/reveal_order.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/trial/spent_budget.h"
#include "sync/core/engine/window/parts.h"
#include "sync/core/ledger/mismatch_record.h"
#include "sync/core/merge/choice.h"

#include <stdlib.h>
#include <sys/param.h>

#define KEYS_BYTES_MAX ((size_t)1024 * MIB) /* the keys of two snapshots */

struct order_loading {
	struct reveal_order *order;
	struct engine *engine;
	const struct reveal_record *record;
};

enum reveal_rank reveal_rank_of(const struct engine *engine, struct bytes key, bool deletes)
{
	struct rules_key parts = scope_key(engine->stamper->scope, key);

	if (parts_is_receipt(key))
		return RANK_RECEIPT;
	if (slice_is(parts.resource, "namespaces") ||
	    slice_is(parts.resource, "apiextensions.k8s.io/customresourcedefinitions"))
		return deletes ? RANK_CONTAINER_DELETION : RANK_CONTAINER;
	if (deletes)
		return RANK_DELETION;
	if (trials_apply(engine) && slice_is(parts.resource, BUDGETS))
		return RANK_PROTECTION; /* It can hold the deletion of a Pod. */
	return parts.namespace.size ? RANK_OTHER : RANK_CLUSTER_SCOPED;
}

/* The breaker judges the deletions of one folder together, so they form one group. */
static enum err join_kind(struct effects *effects, struct bytes key, struct arena *arena)
{
	uint64_t kind = effect_of_name(UINT64_MAX, breaker_folder_of(key));

	return effects_append(effects, (struct effects){&kind, 1}, arena);
}

/* A version that has lost a conflict may be the one that protects the object. */
static enum err rank_protection(const struct shown values[2], const struct state *state,
				struct arena *scratch, struct ordered_change *change)
{
	struct protections protections;
	enum err e;

	if (!values[0].present || change->rank < RANK_DELETION || change->rank == RANK_RECEIPT)
		return ERR_OK;
	e = effect_find_protections(values[0], values[1], scratch, &protections);
	if (protections.count || !state_is_settled(state))
		change->rank = RANK_PROTECTION;
	return e;
}

/* The peer's state stands in for the merged one.  A rollback sends the peer the reverse change. */
static enum err classify(const struct order_loading *loading, const struct entry *entry,
			 struct shown local, struct arena *scratch, struct ordered_change *change)
{
	const struct engine *engine = loading->engine;
	bool is_reversed = loading->record->rolls_back;
	struct shown values[2] = {local, local};
	enum deletion_step step;
	struct visible visible;
	struct state state;
	enum err e = stage_state(entry, scratch, &state);

	if (!e)
		e = key_visible(engine->stamper, entry->key, &state, scratch, &visible);
	if (e)
		return e;
	values[!is_reversed] = visible_shown(&visible);
	e = effect_find_deletion(values[0], values[1], scratch, &step);
	if (e)
		return e;
	change->rank = reveal_rank_of(engine, entry->key, step == DELETION_BEGINS);
	if (!engine_has_controllers(engine) && !is_reversed)
		return ERR_OK;
	e = rank_protection(values, &state, scratch, change);
	if (!e)
		e = effects_of_change(values[0], values[1], scratch, &change->effects);
	if (!e && step == DELETION_BEGINS && engine_has_controllers(engine)) {
		e = join_kind(&change->effects.provides, entry->key, scratch);
		if (!e)
			e = join_kind(&change->effects.needs, entry->key, scratch);
	}
	return e ? e : effects_keep(&change->effects, &loading->order->arena);
}

static enum err add_key(void *context, const struct staged_key *staged, struct arena *scratch)
{
	const struct order_loading *loading = context;
	const struct reveal_record *record = loading->record;
	struct reveal_order *order = loading->order;
	const struct entry *entry = &staged->entry;
	struct ordered_change key = {.rank = RANK_LOCAL_ONLY};
	struct held_record held = {0};
	struct apply_row row;
	uint64_t overlap = 1;
	enum err e = gate_read_row(loading->engine, entry->key, scratch, &row);

	if (!e && !entry->meta.size && !record->rolls_back)
		e = stage_overlap(loading->engine, &row, &record->vector, scratch, &overlap);
	if (!e && !overlap && !row.live)
		e = held_record_read(&loading->engine->reader, entry->key, scratch, &held);
	overlap |= mismatch_of(&held); /* The merge ends the mismatch: both sides lack the key. */
	if (!e && overlap)
		e = classify(loading, entry, key_shown(&row), scratch, &key);
	if (e)
		return e;
	if (overlap) {
		key.bytes = MAX(entry_bytes(entry), row.meta.size + row.kv.value.size);
		order->staged_bytes += entry_bytes(entry);
		reserve_count_entry(&order->change, entry);
		order->change.replaced_bytes += (int64_t)row_bytes(entry->key, &row);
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
	const struct ordered_change *x = a, *y = b;

	return x->rank != y->rank ? x->rank - y->rank : bytes_compare(x->key, y->key);
}

enum err reveal_order_load(struct reveal_order *order, const struct stage *stage,
			   const struct reveal_record *record)
{
	struct order_loading loading = {order, stage->engine, record};
	struct scan_slice slice = scan_slice_begin(stage->engine);
	enum err e;

	if (!order->cursor.next_key.size) {
		reveal_order_fini(order);
		arena_init(&order->arena, KEYS_BYTES_MAX);
	}
	e = stage_scan(stage, &order->cursor, &slice, add_key, &loading);
	if (e) /* The next call starts again. */
		order->cursor.next_key.size = 0;
	if (e || !order->cursor.is_done)
		return e;
	if (order->count)
		qsort(order->keys, order->count, sizeof(*order->keys), compare_keys);
	return change_order_sort(order->keys, order->count);
}

void reveal_order_fini(struct reveal_order *order)
{
	free(order->keys);
	buffer_fini(&order->cursor.next_key);
	arena_fini(&order->arena);
	*order = (struct reveal_order){0};
}
