/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/three_way.h"

#include "sync/core/merge/choice.h"
#include "sync/core/merge/effect.h"
#include "sync/core/merge/removal.h"

enum { BEFORE, HERE, THERE, SIDES };

struct three_way_state {
	struct arena *arena;
	struct policy policy;
	int winner; /* HERE or THERE */
	struct shown shown[SIDES];
	struct object objects[SIDES];
	struct state states[SIDES];
	struct vector seen[SIDES]; /* the writes that HERE and THERE have seen */
};

/* These synthetic actors only serve to tell the writes of the sides apart. */
static struct actor actor_of(int side)
{
	return (struct actor){.site.bytes = {(uint8_t)side}, .incarnation = 1};
}

static int rank(const struct policy *policy, const struct facts *facts, const struct column_id *id,
		const struct actor *actor)
{
	const struct three_way_state *merging = policy->context;

	(void)facts;
	(void)id;
	return actor->site.bytes[0] == merging->winner;
}

static int rank_birth(const struct policy *policy, const struct birth *birth)
{
	(void)policy;
	return birth->dot.actor.site.bytes[0] != THERE;
}

/* --- the state of each side ------------------------------------------------------------------- */

static enum err write(struct three_way_state *merging, int side)
{
	const struct shown *shown = &merging->shown[side], *before = &merging->shown[BEFORE];
	const struct write write = {
		.old = &merging->states[BEFORE],
		.old_value = before->value,
		.old_present = before->present,
		.value = shown->value,
		.deleted = !shown->present,
		.old_object = &merging->objects[BEFORE],
		.object = &merging->objects[side],
		.dot = {actor_of(side), 1},
	};
	struct actor actors[2] = {actor_of(BEFORE), actor_of(side)};
	enum err e = state_write(&write, &merging->policy, merging->arena, &merging->states[side]);

	for (int i = 0; !e && i < 2; i++)
		e = vector_add(&merging->seen[side], &actors[i], 1, 1);
	return e;
}

static enum err build_states(struct three_way_state *merging)
{
	const struct dot first = {actor_of(BEFORE), 1};
	enum err e = ERR_OK;

	for (int side = 0; side < SIDES && !e; side++)
		if (merging->shown[side].present)
			e = object_split(merging->shown[side].value, merging->arena,
					 &merging->objects[side]);
	if (!e && merging->shown[BEFORE].present)
		e = state_create(&merging->objects[BEFORE], &first, 0, merging->arena,
				 &merging->states[BEFORE]);
	if (!e)
		e = write(merging, HERE);
	return e ? e : write(merging, THERE);
}

static enum err merge(struct three_way_state *merging, struct shown *ret_shown)
{
	const struct context contexts[SIDES] = {
		[HERE] = {&merging->seen[HERE]}, [THERE] = {&merging->seen[THERE]}};
	const struct side here = {&merging->states[HERE], &contexts[HERE]};
	const struct side there = {&merging->states[THERE], &contexts[THERE]};
	struct visible visible = {0};
	struct state state;
	enum err e = state_merge(&here, &there, merging->arena, &state);

	if (!e)
		e = state_visible(&state, &merging->policy, merging->arena, &visible);
	*ret_shown = visible_shown(&visible);
	return e;
}

/* --- values that lose ------------------------------------------------------------------------- */

static void note_lost(const struct three_way_state *merging, int side, const struct object *shown,
		      struct three_way_merged *merged)
{
	const struct object *object = &merging->objects[side], *before = &merging->objects[BEFORE];
	bool is_whole = !shown || !bytes_equal(shown->uid, object->uid);

	for (size_t i = 0; merging->shown[side].present && i < object->count; i++) {
		const struct column *column = &object->columns[i];

		if (!is_whole && (object_has(shown, &column->id, column->bytes) ||
				  column_is_account(&column->id) ||
				  (merging->shown[BEFORE].present &&
				   object_has(before, &column->id, column->bytes))))
			continue;
		merged->lost[merged->lost_count++] =
			(struct three_way_lost){side == THERE, object->uid, *column};
	}
}

/* A removal loses if the result still has the field. */
static void note_lost_removals(const struct three_way_state *merging, int side,
			       const struct object *shown, struct three_way_merged *merged)
{
	const struct birth *birth = merging->states[side].births;

	for (size_t i = 0; birth && bytes_equal(birth->uid, shown->uid) && i < birth->count; i++) {
		const struct column_id *id = &birth->cells[i].id;

		if (removal_is_marker(id) && removal_find_column(id, shown))
			merged->lost[merged->lost_count++] = (struct three_way_lost){
				side == THERE, birth->uid, {*id, REMOVAL_LOST}};
	}
}

static enum err find_lost(struct three_way_state *merging, struct three_way_merged *merged)
{
	size_t count = merging->objects[HERE].count + merging->objects[THERE].count +
		       2 * merging->objects[BEFORE].count;
	const struct object *shown = NULL;
	struct object object;

	if (merged->shown.present) {
		enum err e = object_split(merged->shown.value, merging->arena, &object);

		if (e)
			return e;
		shown = &object;
	}
	merged->lost = arena_calloc(merging->arena, count + 1, sizeof(*merged->lost));
	if (!merged->lost)
		return fault(ERR_NOMEM, "%zu fields that lost a conflict", count);
	note_lost(merging, HERE, shown, merged);
	note_lost(merging, THERE, shown, merged);
	for (int side = HERE; shown && side <= THERE; side++)
		note_lost_removals(merging, side, shown, merged);
	return ERR_OK;
}

enum err three_way_replaced(struct bytes old, struct shown next, struct arena *arena,
			    struct three_way_merged *ret_merged)
{
	struct three_way_state merging = {.arena = arena,
					  .shown[HERE] = {.present = true, .value = old}};
	struct three_way_merged merged = {.shown = next};
	enum err e = object_split(old, arena, &merging.objects[HERE]);

	if (!e)
		e = find_lost(&merging, &merged);
	if (!e)
		*ret_merged = merged;
	return e;
}

/* --- the common ancestor ---------------------------------------------------------------------- */

static bool is_written_by(const struct vector *writes, const struct state *state, struct bytes uid,
			  const struct column *column)
{
	for (size_t i = 0; i < state->count; i++) {
		const struct cell *cell = birth_cell(&state->births[i], &column->id);

		if (!cell || !bytes_equal(state->births[i].uid, uid))
			continue;
		for (size_t j = 0; j < cell->count; j++)
			if (vector_has(writes, &cell->siblings[j].dot) &&
			    bytes_equal(cell->siblings[j].value, column->bytes))
				return true;
	}
	return false;
}

/* The ancestor stays as it is if the fields do not form an object with the UID of `newer`. */
static enum err replace_fields(struct shown *before, const struct object *newer,
			       struct arena *arena)
{
	struct object old = {0}, result;
	struct column *columns;
	struct bytes value;
	size_t count = 0;
	enum err e = before->present ? object_split(before->value, arena, &old) : ERR_OK;

	if (e)
		return e;
	if (old.format != newer->format || !bytes_equal(old.uid, newer->uid))
		old.count = 0;
	columns = arena_calloc(arena, old.count + newer->count, sizeof(*columns));
	if (!columns)
		return fault(ERR_NOMEM, "the fields of a common ancestor");
	for (size_t i = 0, j = 0; i < old.count || j < newer->count;) {
		int order = i < old.count ? -1 : 1;

		if (i < old.count && j < newer->count)
			order = column_id_compare(&old.columns[i].id, &newer->columns[j].id);
		columns[count++] = order < 0 ? old.columns[i] : newer->columns[j];
		i += order <= 0;
		j += order >= 0;
	}
	e = object_splice(columns, count, arena, &value);
	if (!e)
		e = object_split(value, arena, &result);
	if (!e && bytes_equal(result.uid, newer->uid))
		*before = (struct shown){.present = true, .value = value};
	return e == ERR_MALFORMED ? ERR_OK : e;
}

enum err three_way_advance(struct three_way *input, const struct state *state,
			   const struct vector *there_writes, struct arena *arena)
{
	struct object common;
	size_t count = 0;
	enum err e = object_split(input->here.value, arena, &common);

	if (e)
		return e;
	for (size_t i = 0; i < common.count; i++)
		if (is_written_by(there_writes, state, common.uid, &common.columns[i]))
			common.columns[count++] = common.columns[i];
	common.count = count;
	return count ? replace_fields(&input->before, &common, arena) : ERR_OK;
}

/* --- the merge -------------------------------------------------------------------------------- */

static enum err choose_version(struct three_way_state *merging)
{
	struct protections protections[SIDES];
	enum err e = ERR_OK;

	for (int side = HERE; !e && side <= THERE; side++)
		e = effect_find_protections(merging->shown[BEFORE], merging->shown[side],
					    merging->arena, &protections[side]);
	if (!e && protections[THERE].count && !protections[HERE].count)
		merging->winner = THERE;
	return e;
}

enum err three_way_merge(const struct three_way *input, const struct policy *policy,
			 struct arena *arena, struct three_way_merged *ret_merged)
{
	struct three_way_state merging = {
		.arena = arena,
		.winner = HERE,
		.policy = {.context = &merging,
			   .rank = rank,
			   .rank_birth = rank_birth,
			   /* Between two updates this policy decides nothing, and it would lose
			  * fields. */
			   .update_wins = policy->update_wins &&
					  !(input->here.present && input->there.present),
			   .atomic = policy->atomic},
		.shown = {input->before, input->here, input->there},
	};
	struct three_way_merged merged = {.shown = input->here};
	enum err e;

	if (shown_equal(input->here, input->before))
		merged.shown = input->there;
	if (shown_equal(input->here, input->before) || shown_equal(input->there, input->before) ||
	    shown_equal(input->here, input->there)) {
		*ret_merged = merged;
		return ERR_OK;
	}
	e = policy->atomic ? choose_version(&merging) : ERR_OK;
	if (!e)
		e = build_states(&merging);
	if (!e)
		e = merge(&merging, &merged.shown);
	if (!e)
		e = find_lost(&merging, &merged);
	vector_fini(&merging.seen[HERE]);
	vector_fini(&merging.seen[THERE]);
	if (!e)
		*ret_merged = merged;
	return e;
}
