/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/merge_mistakes.h"

enum err mistake_discard(struct state *state, const struct policy *policy, struct arena *arena)
{
	struct judge judge = {.policy = policy};
	enum err e = state_facts(state, policy, arena, &judge.facts);

	for (size_t i = 0; i < state->count; i++) {
		for (size_t j = 0; j < state->births[i].count; j++) {
			struct cell *cell = &state->births[i].cells[j];
			struct sibling *best = &cell->siblings[0];

			for (size_t k = 1; k < cell->count; k++)
				if (sibling_compare(&judge, &cell->id, &cell->siblings[k], best) >
				    0)
					best = &cell->siblings[k];
			cell->siblings = best;
			cell->count = 1;
		}
	}
	return e;
}

enum err mistake_live_dots(const struct state *state, struct arena *arena, struct row_meta *meta)
{
	size_t count = 0;

	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			count += state->births[i].cells[j].count;
	meta->touches = arena_calloc(arena, count + 1, sizeof(*meta->touches));
	meta->touch_count = 0;
	if (!meta->touches)
		return fault(ERR_NOMEM, "touches");
	for (size_t i = 0; i < state->count; i++)
		for (size_t j = 0; j < state->births[i].count; j++)
			for (size_t k = 0; k < state->births[i].cells[j].count; k++)
				meta->touches[meta->touch_count++] =
					state->births[i].cells[j].siblings[k].dot;
	return ERR_OK;
}
