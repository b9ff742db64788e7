/* SPDX-License-Identifier: Apache-2.0 */
/* repeat.c - stamps a write that the other member of a pair made during a split brain, and that
 * this member replays.  An operator's decision on the other member also applies here, if the
 * operator had seen all versions that exist here. */
#include "sync/core/ledger/divergence_write.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/key.h"
#include "sync/core/merge/choice.h"

struct replay_state {
	struct stamper *stamper;
	const struct stamp_row *row;
	struct key_policy policy;
	struct arena arena;
	struct state before; /* the other member's state before its write */
	struct state after;  /* the other member's state after its write */
	struct state here;
};

/* --- versions that the other member's write superseded ---------------------------------------- */

/* Whether the state has the write in the field `id`.  If id is NULL: as the write that created an
 * object. */
static bool has(const struct state *state, const struct column_id *id, const struct dot *dot)
{
	for (size_t i = 0; id && i < state->count; i++)
		if (cell_has(birth_cell(&state->births[i], id), dot))
			return true;
	return !id && state_birth(state, dot);
}

static bool is_closed(const struct replay_state *replay, const struct column_id *id,
		      const struct dot *dot)
{
	return has(&replay->before, id, dot) && !has(&replay->after, id, dot);
}

static bool is_choice_closed(const struct replay_state *replay, const struct choice *choice)
{
	for (size_t i = 0; i < choice->count; i++)
		if (!is_closed(replay, choice->rivals[i].id, &choice->rivals[i].sibling->dot))
			return false;
	return true;
}

static bool are_births_closed(const struct replay_state *replay)
{
	const struct state *here = &replay->here;

	for (size_t i = 0; i < here->count; i++)
		if (!is_closed(replay, NULL, &here->births[i].dot))
			return false;
	return here->count > 1;
}

/* A field's conflict is also resolved here if the other member superseded all its versions.  A
 * version that arrived since, which the operator has not seen, keeps the conflict open. */
static enum err closed_there(struct replay_state *replay, struct write_closes *ret_closes)
{
	struct arena *arena = &replay->arena;
	const struct column_id **columns;
	struct choices choices;
	enum err e = state_choices(&replay->here, &replay->policy.policy, arena, &choices);

	*ret_closes = (struct write_closes){.birth = are_births_closed(replay)};
	/* Any write supersedes all births, including one that the other member has not seen. */
	if (e || (replay->here.count > 1 && !ret_closes->birth))
		return e;
	columns = arena_calloc(arena, choices.count + 1, sizeof(*columns));
	if (!columns)
		return fault(ERR_NOMEM, "%zu columns", choices.count);
	ret_closes->columns = columns;
	for (size_t i = 0; i < choices.count; i++)
		if (is_choice_closed(replay, &choices.list[i]))
			columns[ret_closes->count++] = choices.list[i].id;
	return ERR_OK;
}

/* --- the row ---------------------------------------------------------------------------------- */

static enum err decode(struct replay_state *replay, struct bytes meta, const struct shown *shown,
		       struct state *ret_state)
{
	const struct apply_row row = {
		.live = shown->present, .meta = meta, .kv.value = shown->value};
	struct row_meta decoded;

	return key_decode(replay->stamper, &row, &replay->arena, &decoded, ret_state);
}

/* Whether the other member approved the pending change: its effective value is the one that clients
 * see there. */
static enum err was_approved(struct replay_state *replay, bool *ret_is)
{
	struct visible visible;
	enum err e =
		state_visible(&replay->after, &replay->policy.policy, &replay->arena, &visible);

	*ret_is = !e && shown_equal(visible_shown(&visible), replay->row->repeats->there) &&
		  state_equal(&replay->before, &replay->here);
	return e;
}

static enum err find_closes(struct replay_state *replay, struct space_apply *apply,
			    struct write_closes *ret_closes)
{
	const struct stamp_row *row = replay->row;
	const struct divergence_write_change *change = row->repeats;
	const struct shown shown = {.present = row->old_present, .value = row->old_value};
	struct held_record held;
	enum err e = held_record_get(replay->stamper, apply, row->key, &held);

	scope_rule_policy(replay->stamper->scope, row->key, row->rule, &replay->policy);
	if (!e)
		e = decode(replay, change->before_meta, &change->before, &replay->before);
	if (!e)
		e = decode(replay, change->there_meta, &change->there, &replay->after);
	if (!e)
		e = decode(replay, row->old_meta, &shown, &replay->here);
	if (e)
		return e;
	return held.why.size ? was_approved(replay, &ret_closes->all)
			     : closed_there(replay, ret_closes);
}

static bool is_same(const struct stamp_row *row)
{
	return row->old_present == !row->tombstone &&
	       (row->tombstone || bytes_equal(row->old_value, row->value));
}

enum err stamper_repeat(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, struct bytes *ret_meta)
{
	struct replay_state replay = {.stamper = stamper, .row = row};
	struct write_closes closes = {0};
	bool closes_any;
	enum err e = ERR_OK;

	arena_init(&replay.arena, KEY_ARENA_BYTES);
	if (row->repeats->before_meta.size && row->old_meta.size)
		e = find_closes(&replay, apply, &closes);
	closes_any = closes.all || closes.birth || closes.count;
	*ret_meta = bytes_of(NULL, 0);
	if (!e && (closes_any || !is_same(row)))
		e = stamper_decide(stamper, apply, row, closes_any ? &closes : NULL, ret_meta);
	arena_fini(&replay.arena);
	return e;
}
