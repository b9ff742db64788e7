/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/merge/closed.h"

#include "sync/merge/choice.h"

/* id NULL: as the write that created an object. */
static bool has(const struct state *state, const struct column_id *id, const struct dot *dot)
{
	for (size_t i = 0; id && i < state->count; i++)
		if (cell_has(birth_cell(&state->births[i], id), dot))
			return true;
	return !id && state_birth(state, dot);
}

static bool is_closed(const struct closing *closing, const struct column_id *id,
		      const struct dot *dot)
{
	return has(closing->before, id, dot) && !has(closing->after, id, dot);
}

static bool is_choice_closed(const struct closing *closing, const struct choice *choice)
{
	for (size_t i = 0; i < choice->count; i++)
		if (!is_closed(closing, choice->id, &choice->rivals[i].sibling->dot))
			return false;
	return true;
}

static bool are_births_closed(const struct closing *closing)
{
	const struct state *here = closing->here;

	for (size_t i = 0; i < here->count; i++)
		if (!is_closed(closing, NULL, &here->births[i].dot))
			return false;
	return here->count > 1;
}

enum err closed_there(const struct closing *closing, const struct policy *policy,
		      struct arena *arena, struct write_closes *ret_closes)
{
	const struct column_id **columns;
	struct choices choices;
	enum err e = state_choices(closing->here, policy, arena, &choices);

	*ret_closes = (struct write_closes){.birth = are_births_closed(closing)};
	/* Any write takes all births, also one that nobody has seen there. */
	if (e || (closing->here->count > 1 && !ret_closes->birth))
		return e;
	columns = arena_calloc(arena, choices.count + 1, sizeof(*columns));
	if (!columns)
		return fault(ERR_NOMEM, "%zu columns", choices.count);
	ret_closes->columns = columns;
	for (size_t i = 0; i < choices.count; i++)
		if (is_choice_closed(closing, &choices.list[i]))
			columns[ret_closes->count++] = choices.list[i].id;
	return ERR_OK;
}
