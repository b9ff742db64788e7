/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/held_index.h"

#include "sync/core/engine/gate/ancestors.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/unsendable.h"
#include "sync/core/ledger/versions.h"
#include "sync/core/ledger/withdrawn.h"
#include "sync/core/merge/choice.h"

#include <stdlib.h>

struct held_protection {
	struct held_protection *next;
	struct held_effect change;
	struct object_reference owner;
	bool is_of_volume;
};

struct losing_change {
	struct held_index *index;
	struct held_effect change;
};

struct index_build {
	struct engine *engine;
	struct held_index *index;
	struct arena scratch;
	enum err e;
};

/* The lowest bits of an effect are flags, and a table selects the bucket by the lowest bits. */
static uint64_t hash_of(uint64_t effect)
{
	return effect ^ effect >> 32;
}

static struct table_node *find(struct table_node *node, uint64_t hash)
{
	while (node && node->hash != hash)
		node = node->next;
	return node;
}

static uint64_t hash_of_change(uint64_t need, struct bytes key, uint64_t effect)
{
	return hash_of(effect_of_name(effect, key) ^ need);
}

static struct held_effect *find_change(const struct held_index *index, uint64_t hash)
{
	struct table_node *node = find(table_bucket(&index->by_change, hash), hash);

	return node ? container_of(node, struct held_effect, by_change) : NULL;
}

const struct held_effect *held_index_find(const struct held_index *index, struct bytes key,
					  uint64_t effect)
{
	return find_change(index, hash_of_change(effect, key, effect));
}

const struct held_effect *held_index_next(const struct held_index *index, uint64_t need,
					  const struct held_effect *previous)
{
	uint64_t hash = hash_of(need);
	struct table_node *node = find(
		previous ? previous->by_effect.next : table_bucket(&index->by_effect, hash), hash);

	return node ? container_of(node, struct held_effect, by_effect) : NULL;
}

/* --- adding ----------------------------------------------------------------------------------- */

static enum err list_under(struct held_index *index, uint64_t need, struct held_effect change)
{
	uint64_t hash = hash_of_change(need, change.key, change.effect);
	struct held_effect *added;

	if (find_change(index, hash))
		return ERR_OK;
	added = arena_new(&index->arena, struct held_effect);
	if (!added || !arena_copy(&index->arena, change.key, &change.key))
		return fault(ERR_NOMEM, "the index of held changes");
	*added = change;
	table_add(&index->by_effect, &added->by_effect, hash_of(need));
	table_add(&index->by_change, &added->by_change, hash);
	return ERR_OK;
}

static enum err add_protection(struct held_index *index, struct held_effect change,
			       const struct protection *protection)
{
	uint64_t need = effect_needed_to_delete(protection->owner.uid);
	struct held_protection *added;
	struct held_effect *known =
		find_change(index, hash_of_change(change.effect, change.key, change.effect));
	enum err e;

	if (known && known->is_withdrawn)
		known->has_lost |= change.has_lost;
	if (find_change(index, hash_of_change(need, change.key, change.effect)))
		return ERR_OK;
	added = arena_new(&index->arena, struct held_protection);
	if (!added || !arena_copy(&index->arena, change.key, &change.key))
		return fault(ERR_NOMEM, "the index of held changes");
	*added = (struct held_protection){.next = index->protections, .change = change};
	added->is_of_volume = protection->is_of_volume;
	index->protections = added;
	e = lifecycle_keep_reference(&protection->owner, &index->arena, &added->owner);
	if (!e)
		e = list_under(index, need, change);
	return e ? e : list_under(index, change.effect, change);
}

static enum err add_protections(struct held_index *index, struct held_effect change,
				const struct shown values[2], struct arena *scratch)
{
	struct protections protections;
	enum err e = effect_find_protections(values[0], values[1], scratch, &protections);

	for (size_t i = 0; !e && i < protections.count; i++) {
		change.effect = protections.list[i].effect;
		e = add_protection(index, change, &protections.list[i]);
	}
	return e;
}

enum err held_index_add(struct held_index *index, struct bytes key, const struct shown values[2],
			struct arena *scratch)
{
	struct held_effect change = {.key = key};
	struct change_effects effects;
	enum err e = add_protections(index, change, values, scratch);

	if (!e)
		e = effects_of_change(values[0], values[1], scratch, &effects);
	for (size_t i = 0; !e && i < effects.provides.count; i++) {
		change.effect = effects.provides.list[i];
		e = list_under(index, change.effect, change);
	}
	return e;
}

enum err held_index_add_guarded(struct held_index *index, struct bytes key,
				const struct held_record *held)
{
	if (held->cause != HELD_GUARDED || held->with.size)
		return ERR_OK;
	return list_under(index, HELD_INDEX_GUARDED, (struct held_effect){.key = key});
}

static enum err add_namesakes(struct held_index *index, struct bytes key, const struct state *state,
			      const struct birth *winner)
{
	struct held_effect change = {.key = key, .has_lost = true, .is_namesake = true};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < state->count; i++) {
		if (bytes_equal(state->births[i].uid, winner->uid))
			continue;
		change.effect = effect_of_creation(state->births[i].uid);
		e = list_under(index, change.effect, change);
	}
	return e;
}

static enum err add_loser(void *context, const struct shown values[2], struct arena *scratch)
{
	const struct losing_change *loser = context;

	return add_protections(loser->index, loser->change, values, scratch);
}

enum err held_index_add_losers(struct held_index *index, const struct scope *scope,
			       struct bytes key, const struct state *state)
{
	struct losing_change loser = {index, {.key = key, .has_lost = true}};
	struct key_policy rule;
	enum err e;

	if (!state->count || state_is_settled(state))
		return ERR_OK;
	scope_policy(scope, key, &rule);
	e = add_namesakes(index, key, state, state_shown_birth(state, &rule.policy));
	return e ? e : versions_visit(scope, key, state, add_loser, &loser);
}

/* --- building --------------------------------------------------------------------------------- */

static enum err read_state(struct engine *engine, struct bytes key, struct arena *arena,
			   struct apply_row *ret_row, struct state *ret_state)
{
	struct row_meta meta;
	enum err e = gate_read_row(engine, key, arena, ret_row);

	*ret_state = (struct state){0};
	return e || !ret_row->found ? e
				    : key_decode(engine->stamper, ret_row, arena, &meta, ret_state);
}

enum err held_values_read(struct engine *engine, struct bytes key, struct arena *arena,
			  struct shown ret_values[2])
{
	struct visible visible;
	struct apply_row row;
	struct state state;
	enum err e = read_state(engine, key, arena, &row, &state);

	if (!e)
		e = key_visible(engine->stamper, key, &state, arena, &visible);
	if (e)
		return e;
	ret_values[0] = key_shown(&row);
	ret_values[1] = visible_shown(&visible);
	return ERR_OK;
}

static bool add_record(void *context, struct bytes key, struct bytes record)
{
	struct index_build *build = context;
	struct held_record held;
	struct shown values[2];

	build->index->record_count++;
	if (ignore_is_transient(rules_find(build->engine->config.ledger.rules, key)) ||
	    !held_record_decode(record, &held) || unsendable_is_held(&held))
		return true;
	arena_reset(&build->scratch);
	build->e = held_values_read(build->engine, key, &build->scratch, values);
	if (!build->e)
		build->e = held_index_add(build->index, key, values, &build->scratch);
	if (!build->e)
		build->e = held_index_add_guarded(build->index, key, &held);
	return !build->e;
}

static bool add_conflict(void *context, struct bytes key, struct bytes record)
{
	struct index_build *build = context;
	const struct scope *scope = build->engine->stamper->scope;
	struct apply_row row;
	struct state state;

	(void)record;
	build->index->record_count++;
	if (ignore_is_transient(rules_find(scope->view.rules, key)))
		return true;
	arena_reset(&build->scratch);
	build->e = read_state(build->engine, key, &build->scratch, &row, &state);
	if (!build->e)
		build->e = held_index_add_losers(build->index, scope, key, &state);
	return !build->e;
}

static bool add_withdrawal(void *context, struct bytes key, struct bytes value)
{
	struct held_effect change = {.key = key, .is_withdrawn = true};
	struct index_build *build = context;
	struct held_index *index = build->index;
	struct wire record = wire_of(value);
	struct protection protection;
	int64_t revision = 0;

	index->record_count++;
	if (!revision_take(&record, &revision))
		build->e = fault(ERR_DAMAGED, "the record of a withdrawn protection");
	if (!index->oldest_withdrawal || revision < index->oldest_withdrawal)
		index->oldest_withdrawal = revision;
	while (!build->e && withdrawn_take(&record, &protection)) {
		change.effect = protection.effect;
		build->e = add_protection(index, change, &protection);
	}
	return !build->e;
}

enum err held_index_build(struct engine *engine)
{
	struct held_index *index = calloc(1, sizeof(*index));
	struct index_build build = {.engine = engine, .index = index};
	enum err e = ERR_OK;

	if (!index)
		return fault(ERR_NOMEM, "the index of held changes");
	arena_init(&index->arena, HELD_INDEX_BYTES_MAX);
	arena_init(&build.scratch, KEY_ARENA_BYTES);
	index->notes_changed = atomic_load(&engine->stamper->notes_changed);
	index->built_ms = engine_now(engine);
	if (!table_init(&index->by_effect) || !table_init(&index->by_change))
		e = fault(ERR_NOMEM, "the index of held changes");
	if (!e && engine->stamper->has_held)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), add_record,
				   &build);
	if (!e && !build.e)
		e = engine_records(&engine->reader, RECORD_SIBLINGS, bytes_of(NULL, 0),
				   add_conflict, &build);
	if (!e && !build.e) /* last, so that a new change with the same effect takes precedence */
		e = engine_records(&engine->reader, RECORD_WITHDRAWN, bytes_of(NULL, 0),
				   add_withdrawal, &build);
	arena_fini(&build.scratch);
	if (e || build.e) {
		held_index_free(index);
		return e ? e : build.e;
	}
	index->effect_count = index->by_effect.count;
	held_index_free(engine->held_index);
	engine->held_index = index;
	return ERR_OK;
}

static enum err add_ancestors(struct engine *engine, struct held_index *index)
{
	const struct held_protection *protection = index->protections;
	struct ancestors ancestors;
	enum err e = ancestors_init(&ancestors, engine);

	for (; !e && protection; protection = protection->next) {
		struct lifecycle namespace = {0};

		e = ancestors_find(&ancestors, &protection->owner);
		if (!e && protection->is_of_volume)
			e = ancestors_find_namespace(&ancestors, protection->owner.namespace,
						     &namespace);
		if (!e && namespace.uid.size)
			e = list_under(index, effect_needed_to_delete(namespace.uid),
				       protection->change);
		for (size_t i = 1; !e && i < ancestors.count; i++)
			e = list_under(index, effect_needed_to_delete(ancestors.list[i].uid),
				       protection->change);
	}
	ancestors_fini(&ancestors);
	return e;
}

enum err held_index_load(struct engine *engine)
{
	enum err e;

	if (!engine_has_controllers(engine))
		return ERR_OK;
	e = engine->held_index ? ERR_OK : held_index_build(engine);
	if (!e && trials_apply(engine))
		e = webhooks_load(engine, &engine->trials.webhooks);
	return e || !engine->held_index->protections ? e
						     : add_ancestors(engine, engine->held_index);
}

enum err held_index_prepare(struct job *job)
{
	return held_index_load(job->engine);
}

void held_index_free(struct held_index *index)
{
	if (!index)
		return;
	table_fini(&index->by_effect);
	table_fini(&index->by_change);
	arena_fini(&index->arena);
	free(index);
}
