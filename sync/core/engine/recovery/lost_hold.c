/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/lost_hold.h"

#include "sync/core/ledger/held_record.h"
#include "sync/core/merge/effect.h"

#define WHY BYTES_LITERAL("this change was pending when the database was damaged")

static void take_dot(struct cell *cell, const struct cell *known)
{
	for (size_t i = 0; known && i < known->count; i++)
		if (bytes_equal(known->siblings[i].value, cell->siblings[0].value))
			cell->siblings[0] = known->siblings[i];
}

/* The dots of the values that the held change replaces are gone.  Any dot that the state lacks has
 * the same effect, and no write has revision 1. */
static enum err make_view(struct open_key *open, struct state *ret_view)
{
	const struct dot replaced = {identity_self(open->stamper->identity), 1};
	struct object object;
	enum err e = object_split(open->row.kv.value, &open->arena, &object);

	if (!e)
		e = state_create(&object, &replaced, 0, &open->arena, ret_view);
	for (size_t i = 0; !e && i < open->state.count; i++) {
		const struct birth *known = &open->state.births[i];
		struct birth *birth = ret_view->births;

		if (!bytes_equal(known->uid, object.uid))
			continue;
		birth->dot = known->dot;
		for (size_t j = 0; j < birth->count; j++)
			take_dot(&birth->cells[j], birth_cell(known, &birth->cells[j].id));
		break;
	}
	return e;
}

static enum err is_shown(struct open_key *open, const struct state *state, bool *ret_is)
{
	struct bare_row bare = {.value = open->row.kv.value};
	struct visible visible;
	enum err e = key_visible(open->stamper, open->key, state, &open->arena, &visible);

	if (!e && open->row.live && open->meta.overlaid) {
		e = object_split(bare.value, &open->arena, &bare.object);
		if (!e)
			e = overlaid_lift(open->stamper, open->key, state, &open->arena, &bare);
	}
	if (!e)
		*ret_is = shown_equal(visible_shown(&visible),
				      (struct shown){open->row.live, bare.value, NULL});
	return e;
}

static enum err hold(struct open_key *open, const struct visible *visible)
{
	struct held_record held = {
		.cause = HELD_AFTER_CUT, .revision = open->row.newest_revision, .why = WHY};
	struct state view = {0};
	enum deletion_step step;
	enum err e = effect_find_deletion(key_shown(&open->row), visible_shown(visible),
					  &open->arena, &step);

	held.deletes = !e && effect_is_deletion(step);
	if (!e && open->row.live)
		e = make_view(open, &view);
	if (!e)
		e = held_record_set_view(&held, &view, &open->arena);
	return e ? e : held_record_put(open->stamper, open->apply, open->key, &held);
}

enum err lost_hold_restore(struct open_key *open, const struct visible *visible)
{
	struct held_record held;
	struct state view;
	bool matches;
	enum err e = is_shown(open, &open->state, &matches);

	if (e || matches)
		return e;
	e = held_record_get(open->stamper, open->apply, open->key, &held);
	if (e || (held.why.size && held.cause == HELD_UNFIT))
		return e;
	if (held.why.size) {
		e = held_record_view(&held, &open->arena, &view);
		if (!e)
			e = is_shown(open, &view, &matches);
	}
	return e || matches ? e : hold(open, visible);
}
