/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/decide.h"

#include "sync/engine/internal.h"

static enum err add_claims(const struct decision *decision, struct arena *arena, struct bytes *meta)
{
	uint64_t *claims = arena_calloc(arena, CLAIMS_MAX, sizeof(*claims));
	struct row_meta row;
	enum err e = claims ? row_meta_decode(*meta, arena, &row)
			    : fault(ERR_NOMEM, "the claims of a row");

	if (e)
		return e;
	if (row.claim_count)
		memcpy(claims, row.claims, row.claim_count * sizeof(*claims));
	row.claims = claims;
	for (size_t i = 0; i < decision->claim_count; i++)
		row_meta_claim(&row, decision->claims[i]);
	return row_meta_encode(&row, arena, meta);
}

enum err decide_write(struct engine *engine, struct space_apply *apply,
		      const struct decision *decision, const struct apply_row *row, bool deleted)
{
	struct stamp_row stamped = {
		.key = decision->key,
		.old_meta = row->meta,
		.old_value = row->kv.value,
		.old_present = row->live,
		.rule = rules_find(engine->stamper->scope->view.rules, decision->key),
		.tombstone = deleted,
		.value = deleted ? bytes_of(NULL, 0) : decision->value,
		.revision = space_revision(apply),
	};
	struct space_row made = {
		.kv = {.key = decision->key, .value = decision->value, .lease = row->kv.lease},
		.is_deleted = deleted,
		.is_visible = row->live,
		.is_own = true};
	enum group group;
	bool travels = scope_has(engine->stamper->scope, decision->key, &group);
	enum err e = travels ? stamper_decide(engine->stamper, apply, &stamped, &decision->closes,
					      &made.meta)
			     : ERR_OK;

	if (!e && decision->claim_count)
		e = add_claims(decision, &engine->stamper->arena, &made.meta);
	return e ? e : space_write(apply, &made);
}

/* Watchers must see the one object go before the other comes. */
static enum err is_other_object(const struct decision *decision, const struct apply_row *row,
				struct arena *arena, bool *ret_is)
{
	struct object before, after;
	enum err e = ERR_OK;

	*ret_is = false;
	if (!row->live)
		return ERR_OK;
	e = object_split(row->kv.value, arena, &before);
	if (!e)
		e = object_split(decision->value, arena, &after);
	if (!e)
		*ret_is = !bytes_equal(before.uid, after.uid);
	return e;
}

static enum err put(struct engine *engine, struct space_apply *apply,
		    const struct decision *decision, struct apply_row *row, struct arena *arena)
{
	bool is_other;
	enum err e = is_other_object(decision, row, arena, &is_other);

	if (!e && is_other) {
		e = decide_write(engine, apply, decision, row, true);
		if (!e)
			e = space_next_revision(apply);
		if (!e)
			e = space_get(apply, decision->key, row);
	}
	return e ? e : decide_write(engine, apply, decision, row, false);
}

enum err decide_run(struct engine *engine, struct space_apply *apply,
		    const struct decision *decision, struct arena *arena)
{
	struct apply_row row;
	enum err e = space_get(apply, decision->key, &row);

	if (e)
		return e;
	if (row.newest_revision != decision->seen)
		return ERR_AGAIN;
	return decision->kind == DECISION_PUT ? put(engine, apply, decision, &row, arena)
					      : decide_write(engine, apply, decision, &row, true);
}

enum err decide_anew(struct engine *engine, struct space_apply *apply, struct decision *decision)
{
	struct apply_row row;
	enum err e = space_next_revision(apply);

	if (!e)
		e = space_get(apply, decision->key, &row);
	if (e)
		return e;
	decision->value = row.kv.value;
	return decide_write(engine, apply, decision, &row, !row.live);
}
