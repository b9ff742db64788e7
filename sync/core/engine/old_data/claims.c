/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/old_data/claims.h"

#include "sync/core/engine/internal.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/merge/behind.h"

#define ID_BYTES sizeof(uint64_t)
#define ANSWER_PATIENCE_MS 10000 /* Two servers that both roll back wait for each other. */
#define RECORD_BYTES_MAX (CLAIMS_MAX * (VECTOR_BYTES_MAX / 16))

/* --- the record: an ID and a vector for each claim -------------------------------------------- */

static enum err take_claim(struct engine *engine, struct wire *wire)
{
	struct claims *claims = &engine->claims;
	struct claim claim = {.id = 0};
	struct bytes id;
	enum group group;

	if (claims->count == CLAIMS_MAX || !wire_take_fixed(wire, ID_BYTES, &id) ||
	    vector_decode(wire, &claim.vector))
		return fault(ERR_DAMAGED, "cannot decode the record of claims");
	memcpy(&claim.id, id.data, ID_BYTES);
	group = claim.id & 1 ? GROUP_EVENTS : GROUP_CORE;
	if (engine_has(engine, group, &claim.vector)) {
		vector_fini(&claim.vector);
		return ERR_OK;
	}
	claims->list[claims->count++] = claim;
	return vector_merge(&claims->joined[group], &claim.vector);
}

enum err claims_load(struct engine *engine)
{
	struct bytes value = {0};
	struct arena arena;
	enum err e;

	assert(!engine->claims.count);
	arena_init(&arena, RECORD_BYTES_MAX + KIB);
	e = record_get(&engine->reader, record_named("claims"), &arena, &value);
	for (struct wire wire = wire_of(value); !e && wire_left(&wire);)
		e = take_claim(engine, &wire);
	arena_fini(&arena);
	return e;
}

void claims_fini(struct claims *claims)
{
	for (size_t i = 0; i < claims->count; i++)
		vector_fini(&claims->list[i].vector);
	for (int group = 0; group < GROUPS; group++)
		vector_fini(&claims->joined[group]);
	claims->count = 0;
}

/* --- rows ------------------------------------------------------------------------------------- */

static bool has_id(struct bytes ids, uint64_t id)
{
	assert(ids.size % ID_BYTES == 0);
	for (size_t at = 0; at < ids.size; at += ID_BYTES)
		if (!memcmp(ids.data + at, &id, ID_BYTES))
			return true;
	return false;
}

enum err claims_widen(const struct claims *claims, struct bytes ids, const struct vector *own,
		      struct vector *ret_seen)
{
	enum err e = ERR_OK;

	assert(!ret_seen->count);
	for (size_t i = 0; !e && i < claims->count; i++) {
		const struct claim *claim = &claims->list[i];

		if (has_id(ids, claim->id) && !vector_covers(own, &claim->vector))
			e = vector_merge(ret_seen, &claim->vector);
	}
	return e || !ret_seen->count ? e : vector_merge(ret_seen, own);
}

/* Adds the writes that the row's state has, if the row has a claim. */
static enum err add_writes(const struct engine *engine, const struct keys_row *found,
			   struct arena *arena, struct vector *writes)
{
	const struct apply_row row = {.kv = {.key = found->key, .value = found->value},
				      .meta = found->meta,
				      .newest_revision = found->newest_revision,
				      .live = found->live};
	struct row_meta meta;
	struct state state;
	enum err e = row_meta_decode(found->meta, arena, &meta);

	if (e || !meta.claims.size || found->is_lost)
		return e;
	e = key_decode(engine->stamper, &row, arena, &meta, &state);
	return e ? e : state_add_dots(&state, writes);
}

static enum err find_writes(struct engine *engine, enum group group, struct vector *writes)
{
	struct keys_op op = {.key = bytes_of("\0", 1), .end = bytes_of("\0", 1), .values = true};
	struct store_keys *keys = NULL;
	struct arena arena;
	int64_t revision;
	bool found = true;
	enum err e = space_keys_open(&engine->reader, &op, &keys, &revision);

	arena_init(&arena, KEY_ARENA_BYTES);
	while (!e && found) {
		struct keys_row row;
		enum group its;

		arena_reset(&arena);
		e = space_keys_next(&engine->reader, keys, &row, &found);
		if (!e && found && scope_tells(engine->stamper->scope, row.key, row.meta, &its) &&
		    its == group)
			e = add_writes(engine, &row, &arena, writes);
	}
	arena_fini(&arena);
	store_keys_close(keys);
	return e;
}

enum err claims_add_lost_writes(struct engine *engine, enum group group, const struct vector *peers,
				struct vector *gain)
{
	const struct vector *claimed = &engine->claims.joined[group];
	struct vector writes = {0}, missing = {0};
	enum err e;

	if (vector_covers(peers, claimed) || engine_has(engine, group, claimed))
		return ERR_OK;
	e = find_writes(engine, group, &writes);
	if (!e)
		e = engine_gain(engine, group, &writes, &missing);
	if (!e)
		e = vector_merge(gain, &missing);
	vector_fini(&writes);
	vector_fini(&missing);
	return e;
}

/* --- an unfinished rollback ------------------------------------------------------------------- */

bool claims_hold_back(const struct engine *engine)
{
	const struct asking *asking = engine->asking;

	return engine->rolls_back && engine->claims.count &&
	       !(asking && !asking->answer &&
		 engine_now(engine) - asking->moved_ms > ANSWER_PATIENCE_MS);
}
