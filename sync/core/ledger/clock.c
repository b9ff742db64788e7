/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/clock.h"

#include "shim/base/grow.h"
#include "sync/core/ledger/records.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>

static void group_fini(struct group_clock *group)
{
	for (size_t i = 0; i < group->count; i++)
		vector_fini(&group->steps[i].delta);
	free(group->steps);
	vector_fini(&group->now);
	vector_fini(&group->base);
	*group = (struct group_clock){0};
}

void clock_fini(struct node_clock *clock)
{
	for (int group = 0; group < GROUPS; group++)
		group_fini(&clock->groups[group]);
}

int64_t clock_own(const struct node_clock *clock, enum group group, int64_t revision)
{
	int64_t own = atomic_load(&clock->written[group]);

	return own < revision ? own : revision;
}

/* Without own writes, which are never stored. */
static enum err taken_over(const struct group_clock *group, int64_t revision,
			   struct vector *ret_vector)
{
	bool newest = !group->count || group->steps[group->count - 1].last <= revision;
	enum err e = vector_copy(newest ? &group->now : &group->base, ret_vector);

	for (size_t i = 0; !e && !newest && i < group->count; i++)
		if (group->steps[i].last <= revision)
			e = vector_merge(ret_vector, &group->steps[i].delta);
	return e;
}

enum err clock_at(const struct node_clock *clock, enum group group, int64_t revision,
		  struct vector *ret_vector)
{
	struct vector vector = {0};
	int64_t own = clock_own(clock, group, revision);
	enum err e = taken_over(&clock->groups[group], revision, &vector);

	assert(revision >= clock->groups[group].base_revision);
	if (!e && own > clock->begin)
		e = vector_add(&vector, &clock->self, clock->begin + 1, own);
	if (e)
		vector_fini(&vector);
	else
		*ret_vector = vector;
	return e;
}

static enum err difference(const struct vector *a, const struct vector *b, struct vector *ret_rest)
{
	struct vector rest = {0};
	enum err e = vector_copy(a, &rest);

	if (!e)
		e = vector_subtract(&rest, b);
	if (e)
		vector_fini(&rest);
	else
		*ret_rest = rest;
	return e;
}

enum err clock_gain(const struct node_clock *clock, enum group group, int64_t revision,
		    const struct vector *from, struct vector *ret_gain)
{
	struct vector now = {0};
	enum err e = clock_at(clock, group, revision, &now);

	if (!e)
		e = difference(from, &now, ret_gain);
	vector_fini(&now);
	return e;
}

enum err clock_tell(const struct node_clock *clock, enum group group, int64_t revision,
		    struct vector *told, struct vector *ret_news)
{
	struct vector before = *told;
	enum err e = clock_at(clock, group, revision, told);

	if (e)
		return e;
	e = difference(told, &before, ret_news);
	vector_fini(&before);
	return e;
}

int64_t clock_cut(const struct node_clock *clock, enum group number, int64_t revision)
{
	const struct group_clock *group = &clock->groups[number];

	if (revision < group->base_revision)
		revision = group->base_revision;
	for (size_t i = 0; i < group->count; i++)
		if (group->steps[i].first <= revision && revision < group->steps[i].last)
			return group->steps[i].last;
	return revision;
}

static enum err add_step(struct group_clock *group, const struct clock_step *step)
{
	struct clock_step *last = group->count ? &group->steps[group->count - 1] : NULL;

	/* Without rows of its own it is part of what came before at that revision. */
	if (last && step->first > step->last && last->last == step->last)
		return vector_merge(&last->delta, &step->delta);
	if (group->count == group->capacity &&
	    !grow_on_heap(&group->steps, &group->capacity, 64, sizeof(*group->steps)))
		return fault(ERR_NOMEM, "%zu steps of a clock", group->count + 1);
	last = &group->steps[group->count];
	*last = (struct clock_step){step->first, step->last, {0}};
	if (vector_copy(&step->delta, &last->delta))
		return ERR_NOMEM;
	group->count++;
	return ERR_OK;
}

enum err clock_step(struct node_clock *clock, enum group number, const struct clock_step *step)
{
	struct group_clock *group = &clock->groups[number];
	enum err e;

	if (!step->delta.count && step->first > step->last)
		return ERR_OK;
	e = vector_merge(&group->now, &step->delta);
	return e ? e : add_step(group, step);
}

enum err clock_fold(struct node_clock *clock, enum group number, int64_t revision)
{
	struct group_clock *group = &clock->groups[number];
	size_t folded = 0;
	enum err e = ERR_OK;

	while (!e && folded < group->count && group->steps[folded].last <= revision)
		e = vector_merge(&group->base, &group->steps[folded++].delta);
	if (e || revision <= group->base_revision)
		return e;
	for (size_t i = 0; i < folded; i++)
		vector_fini(&group->steps[i].delta);
	if (folded)
		memmove(group->steps, group->steps + folded,
			(group->count - folded) * sizeof(*group->steps));
	group->count -= folded;
	group->base_revision = revision;
	return ERR_OK;
}

/* --- records --------------------------------------------------------------------------------- */

/* A base and a step are a revision and a vector. */
static enum err put(struct space_apply *apply, struct record_name name, int64_t revision,
		    const struct vector *vector)
{
	struct buffer buffer = BUFFER_INIT(VECTOR_BYTES_MAX + 16);

	return record_put(apply, name, &buffer,
			  wire_put_number(&buffer, (uint64_t)revision) &&
				  vector_encode(vector, &buffer));
}

static enum err damaged(void)
{
	return fault(ERR_DAMAGED, "cannot decode a record of the revision vector");
}

static enum err take(struct bytes value, int64_t revision_max, int64_t *ret_revision,
		     struct vector *ret_vector)
{
	struct wire wire = wire_of(value);
	uint64_t revision;

	if (!wire_take_number(&wire, (uint64_t)revision_max, &revision) ||
	    vector_decode(&wire, ret_vector))
		return damaged();
	*ret_revision = (int64_t)revision;
	return ERR_OK;
}

/* Adds what was noted at the step's revision before, when the step wrote no rows of its own. */
static enum err join_noted(struct space_apply *apply, struct record_name name,
			   struct clock_step *step)
{
	struct vector noted = {0};
	bool found = false;
	struct bytes value = {0};
	enum err e = space_get_state(apply, name, &found, &value);

	if (!e && found)
		e = take(value, REV_MAIN_MAX + 1, &step->first, &noted);
	if (!e)
		e = vector_merge(&step->delta, &noted);
	vector_fini(&noted);
	return e;
}

enum err clock_put_step(struct space_apply *apply, enum group group, const struct clock_step *step)
{
	struct record_name name = record_step(group, step->last);
	struct clock_step whole = {step->first, step->last, {0}};
	enum err e;

	if (!step->delta.count && step->first > step->last)
		return ERR_OK;
	e = vector_copy(&step->delta, &whole.delta);
	if (!e && step->first > step->last)
		e = join_noted(apply, name, &whole);
	if (!e)
		e = put(apply, name, whole.first, &whole.delta);
	vector_fini(&whole.delta);
	return e;
}

enum err clock_decode_base(struct bytes value, int64_t *ret_revision, struct vector *ret_vector)
{
	return take(value, REV_MAIN_MAX, ret_revision, ret_vector);
}

enum err clock_replace_base(struct space_apply *apply, enum group group, int64_t revision,
			    const struct vector *vector)
{
	return put(apply, record_base(group), revision, vector);
}

enum err clock_put_base(struct space_apply *apply, const struct node_clock *clock,
			enum group number, int64_t revision, const struct vector *step)
{
	struct vector vector = {0};
	enum err e = taken_over(&clock->groups[number], revision, &vector);

	if (!e && step)
		e = vector_merge(&vector, step);
	if (!e)
		e = clock_replace_base(apply, number, revision, &vector);
	if (!e)
		e = space_delete_states(apply, record_step(number, 0),
					record_step(number, revision + 1), CLOCK_STEPS_MAX);
	vector_fini(&vector);
	return e;
}

struct loading {
	struct node_clock *clock;
	enum group group;
	enum err e;
};

static bool load_step(void *context, struct bytes name, struct bytes value)
{
	struct loading *loading = context;
	struct clock_step step = {0};

	loading->e = record_step_revision(name, &step.last)
			     ? take(value, REV_MAIN_MAX + 1, &step.first, &step.delta)
			     : damaged();
	if (!loading->e)
		loading->e = clock_step(loading->clock, loading->group, &step);
	vector_fini(&step.delta);
	return !loading->e;
}

static enum err load_group(struct node_clock *clock, enum group number, struct space_reader *reader,
			   struct arena *arena)
{
	struct group_clock *group = &clock->groups[number];
	struct loading loading = {clock, number, ERR_OK};
	struct bytes value = {0};
	bool found = false;
	enum err e = space_state_get(reader, record_base(number), arena, &found, &value);

	if (!e && found)
		e = clock_decode_base(value, &group->base_revision, &group->base);
	if (!e && found)
		e = vector_copy(&group->base, &group->now);
	if (!e)
		e = space_state_scan(reader, record_step(number, 0),
				     record_step(number, REV_MAIN_MAX), load_step, &loading);
	return e ? e : loading.e;
}

enum err clock_reload(struct node_clock *clock, enum group group, struct space_reader *reader)
{
	struct arena arena;
	enum err e;

	group_fini(&clock->groups[group]);
	arena_init(&arena, 2 * VECTOR_BYTES_MAX);
	e = load_group(clock, group, reader, &arena);
	arena_fini(&arena);
	return e;
}

enum err clock_load(struct node_clock *clock, struct space_reader *reader)
{
	enum err e = ERR_OK;

	for (int group = 0; !e && group < GROUPS; group++)
		e = clock_reload(clock, group, reader);
	return e;
}
