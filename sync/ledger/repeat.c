/* SPDX-License-Identifier: Apache-2.0 */
/* repeat.c - the hook, for what the other box of a pair wrote apart and this one repeats: what a
 * person decided there counts here, where the person has seen all that there is. */
#include "sync/ledger/held_record.h"
#include "sync/ledger/key.h"
#include "sync/ledger/reunion.h"
#include "sync/merge/choice.h"

struct repeating {
	struct stamper *stamper;
	const struct stamp_row *row;
	struct key_policy policy;
	struct arena arena;
	struct state before; /* there */
	struct state after;  /* there */
	struct state here;
};

/* --- what somebody closed there: siblings that its state had and has not any more ------------- */

/* id NULL: as the write that created an object. */
static bool has(const struct state *state, const struct column_id *id, const struct dot *dot)
{
	for (size_t i = 0; id && i < state->count; i++)
		if (cell_has(birth_cell(&state->births[i], id), dot))
			return true;
	return !id && state_birth(state, dot);
}

static bool is_closed(const struct repeating *repeating, const struct column_id *id,
		      const struct dot *dot)
{
	return has(&repeating->before, id, dot) && !has(&repeating->after, id, dot);
}

static bool is_choice_closed(const struct repeating *repeating, const struct choice *choice)
{
	for (size_t i = 0; i < choice->count; i++)
		if (!is_closed(repeating, choice->id, &choice->rivals[i].sibling->dot))
			return false;
	return true;
}

static bool are_births_closed(const struct repeating *repeating)
{
	const struct state *here = &repeating->here;

	for (size_t i = 0; i < here->count; i++)
		if (!is_closed(repeating, NULL, &here->births[i].dot))
			return false;
	return here->count > 1;
}

/* A column is closed here too where all that it has is closed there; so what came in since, and
 * nobody has seen who decided, stays open. */
static enum err closed_there(struct repeating *repeating, struct write_closes *ret_closes)
{
	struct arena *arena = &repeating->arena;
	const struct column_id **columns;
	struct choices choices;
	enum err e = state_choices(&repeating->here, &repeating->policy.policy, arena, &choices);

	*ret_closes = (struct write_closes){.birth = are_births_closed(repeating)};
	/* Any write takes all births, also one that nobody has seen there. */
	if (e || (repeating->here.count > 1 && !ret_closes->birth))
		return e;
	columns = arena_calloc(arena, choices.count + 1, sizeof(*columns));
	if (!columns)
		return fault(ERR_NOMEM, "%zu columns", choices.count);
	ret_closes->columns = columns;
	for (size_t i = 0; i < choices.count; i++)
		if (is_choice_closed(repeating, &choices.list[i]))
			columns[ret_closes->count++] = choices.list[i].id;
	return ERR_OK;
}

/* --- the row ---------------------------------------------------------------------------------- */

static enum err decode(struct repeating *repeating, struct bytes meta, const struct shown *shown,
		       struct state *ret_state)
{
	const struct apply_row row = {
		.live = shown->present, .meta = meta, .kv.value = shown->value};
	struct row_meta decoded;

	return key_decode(repeating->stamper, &row, NULL, &repeating->arena, &decoded, ret_state);
}

/* What waits there no more is what is shown there. */
static enum err is_let_through(struct repeating *repeating, bool *ret_is)
{
	struct visible visible;
	enum err e = state_visible(&repeating->after, &repeating->policy.policy, &repeating->arena,
				   &visible);

	*ret_is = !e && shown_equal(visible_shown(&visible), repeating->row->repeats->there) &&
		  state_equal(&repeating->before, &repeating->here);
	return e;
}

static enum err find_closes(struct repeating *repeating, struct space_apply *apply,
			    struct write_closes *ret_closes)
{
	const struct stamp_row *row = repeating->row;
	const struct reunion_change *change = row->repeats;
	const struct shown shown = {.present = row->old_present, .value = row->old_value};
	struct held_record held;
	enum err e = held_record_get(repeating->stamper, apply, row->key, &held);

	scope_rule_policy(repeating->stamper->scope, row->key, row->rule, &repeating->policy);
	if (!e)
		e = decode(repeating, change->before_meta, &change->before, &repeating->before);
	if (!e)
		e = decode(repeating, change->there_meta, &change->there, &repeating->after);
	if (!e)
		e = decode(repeating, row->old_meta, &shown, &repeating->here);
	if (e)
		return e;
	return held.why.size ? is_let_through(repeating, &ret_closes->all)
			     : closed_there(repeating, ret_closes);
}

static bool is_same(const struct stamp_row *row)
{
	return row->old_present == !row->tombstone &&
	       (row->tombstone || bytes_equal(row->old_value, row->value));
}

enum err stamper_repeat(struct stamper *stamper, struct space_apply *apply,
			const struct stamp_row *row, struct bytes *ret_meta)
{
	struct repeating repeating = {.stamper = stamper, .row = row};
	struct write_closes closes = {0};
	bool closes_any;
	enum err e = ERR_OK;

	arena_init(&repeating.arena, KEY_ARENA_BYTES);
	if (row->repeats->before_meta.size && row->old_meta.size)
		e = find_closes(&repeating, apply, &closes);
	closes_any = closes.all || closes.birth || closes.count;
	*ret_meta = bytes_of(NULL, 0);
	if (!e && (closes_any || !is_same(row)))
		e = stamper_decide(stamper, apply, row, closes_any ? &closes : NULL, ret_meta);
	arena_fini(&repeating.arena);
	return e;
}
