/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/gate/held_index.h"

#include "sync/engine/gate/gate.h"
#include "sync/engine/gate/ignore.h"
#include "sync/engine/key_report.h"
#include "sync/ledger/unsendable.h"

#include <stdlib.h>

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

bool held_index_has(const struct held_index *index, struct bytes key, uint64_t effect)
{
	uint64_t hash = hash_of(effect_of_name(effect, key));

	return find(table_bucket(&index->by_change, hash), hash) != NULL;
}

const struct held_effect *held_index_next(const struct held_index *index, uint64_t effect,
					  const struct held_effect *previous)
{
	uint64_t hash = hash_of(effect);
	struct table_node *node = find(
		previous ? previous->by_effect.next : table_bucket(&index->by_effect, hash), hash);

	return node ? container_of(node, struct held_effect, by_effect) : NULL;
}

enum err held_index_add(struct held_index *index, struct bytes key, const struct effects *effects)
{
	for (size_t i = 0; i < effects->count; i++) {
		uint64_t effect = effects->list[i];
		struct held_effect *added;

		if (held_index_has(index, key, effect))
			continue;
		added = arena_new(&index->arena, struct held_effect);
		if (!added || !arena_copy(&index->arena, key, &added->key))
			return fault(ERR_NOMEM, "the index of held changes");
		table_add(&index->by_effect, &added->by_effect, hash_of(effect));
		table_add(&index->by_change, &added->by_change,
			  hash_of(effect_of_name(effect, key)));
	}
	return ERR_OK;
}

/* --- building --------------------------------------------------------------------------------- */

enum err held_values_read(struct engine *engine, struct bytes key, struct arena *arena,
			  struct shown ret_values[2])
{
	struct state state = {0};
	struct visible visible;
	struct apply_row row;
	struct row_meta meta;
	enum err e = gate_read_row(engine, key, arena, &row);

	if (!e && row.found)
		e = key_decode(engine->stamper, &row, arena, &meta, &state);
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
	struct change_effects change;
	struct held_record held;
	struct shown values[2];

	build->index->record_count++;
	if (ignore_is_transient(rules_find(build->engine->config.ledger.rules, key)) ||
	    !held_record_decode(record, &held) || unsendable_is_held(&held))
		return true;
	arena_reset(&build->scratch);
	build->e = held_values_read(build->engine, key, &build->scratch, values);
	if (!build->e)
		build->e = effects_of_change(values[0], values[1], &build->scratch, &change);
	if (!build->e)
		build->e = held_index_add(build->index, key, &change.provides);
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
	arena_fini(&build.scratch);
	if (e || build.e) {
		held_index_free(index);
		return e ? e : build.e;
	}
	held_index_free(engine->held_index);
	engine->held_index = index;
	return ERR_OK;
}

enum err held_index_load(struct engine *engine)
{
	return engine->held_index || !held_index_applies(engine) ? ERR_OK
								 : held_index_build(engine);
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
