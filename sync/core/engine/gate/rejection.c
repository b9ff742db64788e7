/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/rejection.h"

#include "shim/base/grow.h"
#include "sync/core/engine/gate/ancestors.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/unsendable.h"

#include <stdlib.h>

struct rejection {
	struct engine *engine;
	const struct bytes *selected; /* ascending */
	size_t selected_count;
	struct ordered_change *changes; /* `is_blocked` marks those to reject. */
	size_t count;
	size_t capacity;
	struct arena arena;
	struct arena scratch;
	enum err e;
};

static int compare_keys(const void *a, const void *b)
{
	return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static enum err add_name(struct effects *effects, struct bytes key, struct arena *arena)
{
	uint64_t effect = effect_of_name(UINT64_MAX, key) | EFFECT_STRICT;

	return effects_append(effects, (struct effects){&effect, 1}, arena);
}

/* A restored object needs its namespace and its definition, if they were deleted too. */
static enum err add_parents(struct rejection *plan, struct bytes key,
			    struct change_effects *effects)
{
	const struct scope *scope = plan->engine->stamper->scope;
	struct rules_key parts = scope_key(scope, key);
	enum err e = add_name(&effects->provides, key, &plan->scratch);

	for (int definition = 0; !e && definition < 2; definition++) {
		struct bytes parent;

		e = gate_parent_key(scope->view.rules, &parts, definition, &plan->scratch, &parent);
		if (!e && parent.size)
			e = add_name(&effects->needs, parent, &plan->scratch);
	}
	return e;
}

static enum err add_reversal(struct rejection *plan, struct bytes key, bool is_selected)
{
	struct ordered_change change = {.is_blocked = is_selected};
	enum deletion_step step;
	struct shown values[2];
	enum err e;

	arena_reset(&plan->scratch);
	e = held_values_read(plan->engine, key, &plan->scratch, values);
	if (!e)
		e = effect_find_deletion(values[1], values[0], &plan->scratch, &step);
	if (e || (!is_selected && step != DELETION_NONE))
		return e;
	e = effects_of_change(values[1], values[0], &plan->scratch, &change.effects);
	if (!e)
		e = effect_find_deletion(values[0], values[1], &plan->scratch, &step);
	if (!e && step != DELETION_NONE)
		e = add_parents(plan, key, &change.effects);
	if (!e)
		e = effects_keep(&change.effects, &plan->arena);
	if (e)
		return e;
	if (!arena_copy(&plan->arena, key, &change.key) ||
	    (plan->count == plan->capacity &&
	     !grow_on_heap(&plan->changes, &plan->capacity, 64, sizeof(change))))
		return fault(ERR_NOMEM, "%zu rejections", plan->count + 1);
	plan->changes[plan->count++] = change;
	return ERR_OK;
}

static bool add_candidate(void *context, struct bytes key, struct bytes record)
{
	struct rejection *plan = context;
	struct held_record held;

	if (held_record_decode(record, &held) && !ignore_is_reason(held.why) &&
	    !unsendable_is_held(&held) &&
	    !bsearch(&key, plan->selected, plan->selected_count, sizeof(key), compare_keys))
		plan->e = add_reversal(plan, key, false);
	return !plan->e;
}

static void swap_effects(struct rejection *plan)
{
	for (size_t i = 0; i < plan->count; i++) {
		struct change_effects *effects = &plan->changes[i].effects;

		*effects = (struct change_effects){effects->needs, effects->provides};
	}
}

/* With the effects swapped, the sort passes the mark on to the changes that a marked one needs. */
static enum err add_prerequisites(struct rejection *plan)
{
	enum err e = engine_records(&plan->engine->reader, RECORD_HELD, bytes_of(NULL, 0),
				    add_candidate, plan);
	size_t kept = 0;

	if (e || plan->e)
		return e ? e : plan->e;
	swap_effects(plan);
	e = change_order_sort(plan->changes, plan->count);
	swap_effects(plan);
	for (size_t i = 0; i < plan->count; i++)
		if (plan->changes[i].is_blocked)
			plan->changes[kept++] = plan->changes[i];
	plan->count = kept;
	return e;
}

static int compare_changes(const void *left, const void *right)
{
	const struct ordered_change *a = left, *b = right;

	return a->rank != b->rank ? a->rank - b->rank : bytes_compare(a->key, b->key);
}

/* Namespaces and definitions come first in any case, because an encrypted value has no effects. */
static enum err sort_changes(struct rejection *plan)
{
	for (size_t i = 0; i < plan->count; i++)
		plan->changes[i].rank =
			!rules_find(plan->engine->config.ledger.rules, plan->changes[i].key)
				 ->guarded;
	if (plan->count)
		qsort(plan->changes, plan->count, sizeof(*plan->changes), compare_changes);
	return change_order_sort(plan->changes, plan->count);
}

static enum err check_restored(struct rejection *plan, struct bytes key, struct shown value,
			       bool *ret_is_orphan)
{
	const struct scope *scope = plan->engine->stamper->scope;
	struct rules_key parts = scope_key(scope, key);
	struct apply_row row = {.live = true};
	struct bytes namespace;
	enum err e = gate_parent_key(scope->view.rules, &parts, false, &plan->scratch, &namespace);

	if (!e && namespace.size)
		e = gate_read_row(plan->engine, namespace, &plan->scratch, &row);
	*ret_is_orphan = !row.live;
	return e || !row.live
		       ? e
		       : ancestors_is_garbage(plan->engine, value, &plan->scratch, ret_is_orphan);
}

static enum err check_outcome(struct rejection *plan, struct bytes key, struct rejection_keys *list,
			      bool *ret_is_refused)
{
	struct protections undone = {0};
	struct shown values[2];
	enum err e;

	*ret_is_refused = false;
	arena_reset(&plan->scratch);
	e = held_values_read(plan->engine, key, &plan->scratch, values);
	if (!e)
		e = effect_find_protections(values[0], values[1], &plan->scratch, &undone);
	list->undoes_protection |= undone.count > 0;
	if (e || !plan->engine->config.ledger.is_hub)
		return e;
	if (values[0].present && !values[1].present && !list->restores_orphan &&
	    list->count < PAGE_KEYS_MAX)
		e = check_restored(plan, key, values[0], &list->restores_orphan);
	if (e || !undone.count)
		return e;
	return ancestors_is_garbage(plan->engine, values[0], &plan->scratch, ret_is_refused);
}

static enum err list_keys(struct rejection *plan, struct arena *arena, struct rejection_keys *list)
{
	*list = (struct rejection_keys){
		.keys = arena_calloc(arena, plan->count, sizeof(*list->keys))};
	for (size_t i = 0; i < plan->count; i++) {
		struct bytes key = plan->changes[i].key;
		const struct bytes *selected = bsearch(&key, plan->selected, plan->selected_count,
						       sizeof(key), compare_keys);
		bool is_refused;
		enum err e = check_outcome(plan, key, list, &is_refused);

		if (e)
			return e;
		if (!list->keys || (!selected && !arena_copy(arena, key, &key)))
			return fault(ERR_NOMEM, "the keys of %zu rejections", plan->count);
		list->keys[list->count++] = selected ? *selected : key;
		if (is_refused)
			list->refused = list->keys[i];
	}
	return ERR_OK;
}

enum err rejection_plan(struct engine *engine, struct arena *arena, struct rejection_keys *list)
{
	struct rejection plan = {
		.engine = engine, .selected = list->keys, .selected_count = list->count};
	enum err e = ERR_OK;

	if (!list->count)
		return ERR_OK;
	qsort(list->keys, list->count, sizeof(*list->keys), compare_keys);
	arena_init(&plan.arena, HELD_INDEX_BYTES_MAX);
	arena_init(&plan.scratch, KEY_ARENA_BYTES);
	for (size_t i = 0; !e && i < list->count; i++)
		e = add_reversal(&plan, plan.selected[i], true);
	if (!e && engine->config.ledger.is_hub)
		e = add_prerequisites(&plan);
	if (!e)
		e = sort_changes(&plan);
	if (!e)
		e = list_keys(&plan, arena, list);
	free(plan.changes);
	arena_fini(&plan.arena);
	arena_fini(&plan.scratch);
	return e;
}
