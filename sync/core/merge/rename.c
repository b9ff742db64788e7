/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/rename.h"

#include "shim/base/grow.h"

#include <stdlib.h>

/* Beyond these, which no object of an apiserver comes near, names are only told apart in a cell. */
#define NAMES_MAX ((size_t)INCARNATION_JUMP / 2)

static bool is_old(const struct renaming *renaming, const struct dot *dot)
{
	for (size_t i = 0; i < renaming->old_count && dot->revision > renaming->after; i++)
		if (!actor_compare(&dot->actor, &renaming->old[i]))
			return true;
	return false;
}

static enum err adopt(struct renaming *renaming, struct arena *arena, const struct cell *cell,
		      struct dot *dot)
{
	struct dot name = {.actor = renaming->new};
	size_t i = 0;

	while (i < renaming->count && !dot_equal(&renaming->others[i], dot))
		i++;
	if (i == renaming->count && i < NAMES_MAX) {
		if (i == renaming->size &&
		    !grow_in_arena(arena, &renaming->others, &renaming->size, 16, sizeof(*dot)))
			return fault(ERR_NOMEM, "names of others' values");
		renaming->others[renaming->count++] = *dot;
	}
	name.revision = renaming->end + 1 + (int64_t)i;
	while (cell_has(cell, &name))
		name.revision++;
	*dot = name;
	if (name.revision > renaming->last)
		renaming->last = name.revision;
	return ERR_OK;
}

static enum err rename_cell(struct renaming *renaming, struct arena *arena, bool goes_along,
			    struct cell *cell, bool *any)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < cell->count; i++) {
		struct dot *dot = &cell->siblings[i].dot;

		if (is_old(renaming, dot)) {
			dot->actor = renaming->new;
			*any = true;
		} else if (goes_along && actor_compare(&dot->actor, &renaming->new) != 0) {
			e = adopt(renaming, arena, cell, dot);
		}
	}
	return e;
}

static int compare_births(const void *a, const void *b)
{
	return dot_compare(&((const struct birth *)a)->dot, &((const struct birth *)b)->dot);
}

static int compare_siblings(const void *a, const void *b)
{
	return dot_compare(&((const struct sibling *)a)->dot, &((const struct sibling *)b)->dot);
}

/* Another incarnation sorts elsewhere. */
static void sort(struct state *state)
{
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			qsort(state->births[i].cells[j].siblings, state->births[i].cells[j].count,
			      sizeof(struct sibling), compare_siblings);
	if (state->count)
		qsort(state->births, state->count, sizeof(*state->births), compare_births);
}

enum err state_rename(struct renaming *renaming, struct arena *arena, struct state *state,
		      bool *ret_any)
{
	enum err e = ERR_OK;

	*ret_any = false;
	for (size_t i = 0; i < state->count; i++) {
		struct birth *birth = &state->births[i];
		bool goes_along = is_old(renaming, &birth->dot);

		if (goes_along)
			birth->dot.actor = renaming->new;
		*ret_any |= goes_along;
		for (size_t j = 0; !e && j < birth->count; j++)
			e = rename_cell(renaming, arena, goes_along, &birth->cells[j], ret_any);
	}
	if (*ret_any)
		sort(state);
	return e;
}
