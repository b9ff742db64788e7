/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/behind.h"

static enum err add_dot(struct vector *into, const struct dot *dot)
{
	if (vector_has(into, dot))
		return ERR_OK;
	return vector_add(into, &dot->actor, dot->revision, dot->revision);
}

enum err state_add_dots(const struct state *state, struct vector *into)
{
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < state->count; i++) {
		const struct birth *birth = &state->births[i];

		e = add_dot(into, &birth->dot);
		for (size_t j = 0; j < birth->count; j++)
			for (size_t k = 0; !e && k < birth->cells[j].count; k++)
				e = add_dot(into, &birth->cells[j].siblings[k].dot);
	}
	return e;
}

/* A dot that is known and not in the view waits; one that is in the view alone was taken away by
 * something that waits.  So the dots of the states say all that the two sides have heard of. */
enum err state_write_behind(const struct behind *behind, struct arena *arena,
			    struct state *ret_state)
{
	struct vector here = {0}, there = {0};
	struct context contexts[2] = {{.vector = &here}, {.vector = &there}};
	struct side sides[2] = {{behind->known, &contexts[0]}, {behind->written, &contexts[1]}};
	enum err e = state_add_dots(behind->known, &here);

	if (!e)
		e = state_add_dots(behind->view, &here);
	if (!e)
		e = state_add_dots(behind->view, &there);
	if (!e)
		e = state_add_dots(behind->written, &there);
	if (!e)
		e = state_merge(&sides[0], &sides[1], arena, ret_state);
	vector_fini(&here);
	vector_fini(&there);
	return e;
}
