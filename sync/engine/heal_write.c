/* SPDX-License-Identifier: Apache-2.0 */
/* heal_write.c - a row of the former incarnation, told anew as this one's. */
#include "sync/engine/merge.h"
#include "sync/engine/pass.h"
#include "sync/ledger/held_record.h"
#include "sync/merge/rename.h"

/* The site's vector must name them. */
static void count_written(struct stamper *stamper, struct bytes key, int64_t revision)
{
	enum group group;

	if (scope_has(stamper->scope, key, &group) &&
	    atomic_load(&stamper->written[group]) < revision)
		atomic_store(&stamper->written[group], revision);
}

/* What clients were shown of a key that is held (held_record.h), by the same names. */
static enum err rename_view(struct stamper *stamper, struct space_apply *apply, struct bytes key,
			    struct renaming *renaming, struct arena *arena)
{
	struct held_record held;
	struct state view;
	bool any = false;
	enum err e = held_record_get(stamper, apply, key, &held);

	if (e || held.cause == HELD_UNFIT)
		return e;
	e = held_record_view(&held, arena, &view);
	if (!e)
		e = state_rename(renaming, arena, &view, &any);
	if (!e && any)
		e = held_record_set_view(&held, &view, arena);
	return e || !any ? e : held_record_put(stamper, apply, key, &held);
}

/* They may name what the row has by another name now. */
static void forget_claims(const struct engine *engine, struct row_meta *meta)
{
	struct actor self = identity_self(engine->stamper->identity);
	size_t kept = 0;

	for (size_t i = 0; i < meta->claim_count; i++) {
		uint64_t id = claims_forgotten(&engine->claims, meta->claims[i], &self);

		if (id)
			meta->claims[kept++] = id;
	}
	meta->claim_count = kept;
}

enum err heal_run_key(struct pass *pass, struct space_apply *apply, struct bytes key)
{
	struct engine *engine = pass->engine;
	struct stamper *stamper = engine->stamper;
	struct actor old[INCARNATIONS_KEPT_MAX];
	struct renaming renaming = {
		.old = old,
		.old_count = identity_since(stamper->identity, &engine->heal.old, old),
		.new = identity_self(stamper->identity),
		.after = engine->heal.common,
		.end = engine->heal.end};
	struct apply_row row;
	struct row_meta meta;
	struct state state;
	struct arena arena;
	struct shown shown;
	enum group group;
	bool deleted, any = false;
	enum err e = space_get(apply, key, &row);

	/* Clients have written it since it no longer travels. */
	if (e || !scope_tells(stamper->scope, key, row.meta, &group))
		return e;
	arena_init(&arena, KEY_ARENA_BYTES);
	shown = (struct shown){row.live, row.kv.value, NULL};
	if (!e)
		e = key_decode(stamper, row.meta, row.newest_revision, &shown, &arena, &meta,
			       &state);
	deleted = !e && !state.count;
	if (!e)
		e = state_rename(&renaming, &arena, &state, &any);
	if (!e)
		e = rename_view(stamper, apply, key, &renaming, &arena);
	if (!e && (any || deleted)) {
		count_written(stamper, key, renaming.last);
		meta.merged = meta.wildcard = true;
		meta.touch_count = 0;
		if (any)
			forget_claims(engine, &meta);
		e = space_next_revision(apply);
		if (!e)
			e = key_write(stamper, apply,
				      &(struct key_write){key, &state, shown, row.kv.lease, false},
				      &meta, &arena);
	}
	arena_fini(&arena);
	return e;
}
