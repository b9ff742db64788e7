/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/shed.h"

#include "sync/core/limits.h"

#define BIRTH_OVERHEAD_BYTES 48	  /* a dot, an actor and counts */
#define CELL_OVERHEAD_BYTES 12	  /* lengths and counts */
#define SIBLING_OVERHEAD_BYTES 32 /* a dot, a stamp and a length */

struct shedding {
	const struct policy *policy;
	struct arena *arena;
	struct state state; /* its arrays are copies */
	struct visible visible;
	struct object object; /* the effective value, split */
	size_t weight;
	size_t bytes_max;
};

static size_t sibling_weight(const struct sibling *sibling)
{
	return SIBLING_OVERHEAD_BYTES + sibling->value.size;
}

static size_t birth_weight(const struct birth *birth)
{
	size_t weight = BIRTH_OVERHEAD_BYTES + birth->uid.size;

	for (size_t i = 0; i < birth->count; i++) {
		const struct cell *cell = &birth->cells[i];

		weight += CELL_OVERHEAD_BYTES + cell->id.field.size + cell->id.sub.size +
			  cell->id.entry.size;
		for (size_t j = 0; j < cell->count; j++)
			weight += sibling_weight(&cell->siblings[j]);
	}
	return weight;
}

size_t state_weight(const struct state *state)
{
	size_t weight = 0;

	for (size_t i = 0; i < state->count; i++)
		weight += birth_weight(&state->births[i]);
	return weight;
}

static void *copy_of(struct arena *arena, const void *items, size_t count, size_t size)
{
	void *copy = arena_calloc(arena, count + 1, size);

	if (copy && count)
		memcpy(copy, items, count * size);
	return copy;
}

/* Births of the effective object may each contribute a field, so the effective value decides. */
static enum err is_dispensable(const struct shedding *shedding, size_t index, bool *ret_is)
{
	struct state rest = shedding->state;
	struct visible visible = {.present = false};
	struct arena arena;
	enum err e = ERR_OK;

	arena_init(&arena, KEY_ARENA_BYTES);
	rest.births = copy_of(&arena, rest.births, rest.count, sizeof(*rest.births));
	if (rest.births) {
		memmove(rest.births + index, rest.births + index + 1,
			(--rest.count - index) * sizeof(*rest.births));
		e = state_visible(&rest, shedding->policy, &arena, &visible);
	} else {
		e = fault(ERR_NOMEM, "%zu births", rest.count);
	}
	*ret_is = !e && shown_equal(visible_shown(&visible), visible_shown(&shedding->visible));
	arena_fini(&arena);
	return e;
}

static enum err shed_births(struct shedding *shedding)
{
	struct state *state = &shedding->state;
	size_t i = 0;

	while (i + 1 < state->count && shedding->weight > shedding->bytes_max) {
		bool goes;
		enum err e = is_dispensable(shedding, i, &goes);

		if (e)
			return e;
		if (!goes) {
			i++;
			continue;
		}
		shedding->weight -= birth_weight(&state->births[i]);
		memmove(state->births + i, state->births + i + 1,
			(--state->count - i) * sizeof(*state->births));
	}
	return ERR_OK;
}

/* Of several siblings with the effective value, the first one stays. */
static void shed_cell(struct shedding *shedding, struct cell *cell)
{
	bool has_effective = false;
	size_t kept = 0;

	for (size_t i = 0; i < cell->count; i++) {
		const struct sibling *sibling = &cell->siblings[i];
		bool is_effective =
			!has_effective && object_has(&shedding->object, &cell->id, sibling->value);

		has_effective |= is_effective;
		if (is_effective || i + 1 == cell->count || shedding->weight <= shedding->bytes_max)
			cell->siblings[kept++] = *sibling;
		else
			shedding->weight -= sibling_weight(sibling);
	}
	cell->count = kept;
}

static enum err shed_siblings(struct shedding *shedding, struct birth *birth)
{
	birth->cells = copy_of(shedding->arena, birth->cells, birth->count, sizeof(*birth->cells));
	if (!birth->cells)
		return fault(ERR_NOMEM, "%zu fields", birth->count);
	for (size_t i = 0; i < birth->count && shedding->weight > shedding->bytes_max; i++) {
		struct cell *cell = &birth->cells[i];

		cell->siblings = copy_of(shedding->arena, cell->siblings, cell->count,
					 sizeof(*cell->siblings));
		if (!cell->siblings)
			return fault(ERR_NOMEM, "%zu siblings", cell->count);
		shed_cell(shedding, cell);
	}
	return ERR_OK;
}

enum err state_shed(const struct state *state, const struct policy *policy, size_t bytes_max,
		    struct arena *arena, struct state *ret_state)
{
	struct shedding shedding = {
		.policy = policy,
		.arena = arena,
		.state = {copy_of(arena, state->births, state->count, sizeof(*state->births)),
			  state->count},
		.weight = state_weight(state),
		.bytes_max = bytes_max,
	};
	enum err e = shedding.state.births ? state_visible(state, policy, arena, &shedding.visible)
					   : fault(ERR_NOMEM, "%zu births", state->count);

	if (!e && shedding.visible.present)
		e = object_split(shedding.visible.value, arena, &shedding.object);
	if (!e)
		e = shed_births(&shedding);
	for (size_t i = 0; !e && i < shedding.state.count; i++)
		e = shed_siblings(&shedding, &shedding.state.births[i]);
	if (!e)
		*ret_state = shedding.state;
	return e;
}
