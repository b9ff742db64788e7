/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/dependent.h"

#include "sync/core/engine/gate/ignore.h"

#include <assert.h>
#include <endian.h>

/* About 50,000 keys.  A longer list ends with an effect that no change has, so the change waits for
 * an operator. */
#define LIST_BYTES_MAX (4 * MIB)
#define WHY_GARBAGE \
	BYTES_LITERAL(DEPENDENT_MARK "this object that lost a conflict. Without it, Kubernetes " \
		      "would delete the object and its data. Resolve the conflict with the " \
		      "losing version, or repeat that change in the twin")

bool dependent_take(struct bytes *list, struct prerequisite *ret_prerequisite)
{
	struct bytes key = slice_cut(list, '\0');
	uint64_t effect;

	if (list->size < sizeof(effect))
		return false;
	memcpy(&effect, list->data, sizeof(effect));
	*list = bytes_of(list->data + sizeof(effect), list->size - sizeof(effect));
	*ret_prerequisite = (struct prerequisite){key, le64toh(effect)};
	return true;
}

bool dependent_lists(struct bytes list, struct bytes key)
{
	struct prerequisite next;

	while (dependent_take(&list, &next))
		if (bytes_equal(next.key, key))
			return true;
	return false;
}

static bool append(struct buffer *list, struct bytes key, uint64_t effect)
{
	if (list->size > LIST_BYTES_MAX)
		return true;
	key = slice_until(key, '\0');
	effect = list->size + key.size + 1 + sizeof(effect) > LIST_BYTES_MAX ? 0 : htole64(effect);
	return buffer_append(list, key) && buffer_append(list, BYTES_LITERAL("\0")) &&
	       buffer_append(list, bytes_of(&effect, sizeof(effect)));
}

/* The new dependents of a lost object are garbage, unless their deletion would destroy a volume. */
static bool is_worth_keeping(const struct checked_change *change, const struct lifecycle *after)
{
	return change->before.present || after->is_claim ||
	       (after->claim.uid.size && !after->is_retained);
}

/* Lists the object's own losing versions that protect it from an owner which the change adds. */
static bool list_own_losers(const struct held_index *index, const struct checked_change *change,
			    const struct lifecycle *after, struct arena *arena, struct buffer *list)
{
	for (size_t i = 0; index->protections && i <= after->owner_count; i++) {
		uint64_t need = effect_needed_to_delete(
			i < after->owner_count ? after->owners[i].uid : after->claim.uid);
		const struct held_effect *loser = held_index_next(index, need, NULL);
		bool is_added;

		while (loser && !(loser->has_lost && bytes_equal(loser->key, change->key)))
			loser = held_index_next(index, need, loser);
		if (loser && (effect_is_visible(need, change->before, arena, &is_added) ||
			      (is_added && !append(list, loser->key, loser->effect))))
			return false;
	}
	return true;
}

static bool list_prerequisites(const struct held_index *index, const struct checked_change *change,
			       const struct effects *needs, bool awaits_namesakes,
			       struct buffer *list)
{
	struct bytes earlier = change->prerequisites;
	struct prerequisite kept;
	bool fits = true;

	while (fits && dependent_take(&earlier, &kept))
		if ((!kept.effect || change->keeps_all || effects_has(needs, kept.effect) ||
		     bytes_equal(kept.key, change->key)) &&
		    !held_index_find(index, kept.key, kept.effect))
			fits = append(list, kept.key, kept.effect);
	for (size_t i = 0; i < needs->count; i++) {
		const struct held_effect *other = NULL;

		while (fits && (other = held_index_next(index, needs->list[i], other)))
			fits = bytes_equal(other->key, change->key) ||
			       (other->is_namesake && !awaits_namesakes) ||
			       append(list, other->key, other->effect);
	}
	return fits;
}

/* The reason names a lost conflict first, because changes that wait for it can form a cycle. */
static const struct held_effect *find_loser(const struct held_index *index, struct bytes list)
{
	struct prerequisite next;

	while (dependent_take(&list, &next)) {
		const struct held_effect *other = held_index_find(index, next.key, next.effect);

		if (other && other->has_lost)
			return other;
	}
	return NULL;
}

static struct bytes advice_for(const struct held_effect *loser)
{
	if (loser && loser->is_namesake)
		return BYTES_LITERAL(", which lost to another object with the same name. Correct "
				     "the reference at the peer");
	if (loser)
		return BYTES_LITERAL(", which lost a conflict. Resolve that conflict first");
	return BYTES_LITERAL(". If that change is rejected, reject this one too");
}

static enum err hold(const struct held_index *index, const struct checked_change *change,
		     const struct effects *needs, struct arena *arena, struct held_record *held)
{
	struct buffer list = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	struct lifecycle after;
	bool fits =
		!lifecycle_read(change->after.value, arena, &after) &&
		list_own_losers(index, change, &after, arena, &list) &&
		list_prerequisites(index, change, needs, is_worth_keeping(change, &after), &list);
	const struct held_effect *loser = find_loser(index, buffer_bytes(&list));
	struct bytes why[] = {BYTES_LITERAL(DEPENDENT_MARK),
			      loser ? loser->key : slice_until(buffer_bytes(&list), '\0'),
			      advice_for(loser)};

	if (!held->why.size && dependent_lists(buffer_bytes(&list), change->key))
		held->why = WHY_GARBAGE;
	if (fits && list.size)
		fits = arena_copy(arena, buffer_bytes(&list), &held->prerequisites) &&
		       (held->why.size || slice_join(arena, why, 3, &held->why));
	buffer_fini(&list);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the prerequisites of a change");
}

enum err dependent_check(struct engine *engine, const struct checked_change *change,
			 struct arena *arena, struct held_record *held)
{
	struct held_index *index = engine->held_index;
	struct change_effects effects;
	enum err e;

	if (!engine_has_controllers(engine))
		return ERR_OK;
	assert(index);
	held->prerequisites = bytes_of(NULL, 0);
	if ((!index->by_effect.count && !held->why.size && !change->prerequisites.size) ||
	    shown_equal(change->before, change->after) ||
	    ignore_is_transient(rules_find(engine->stamper->scope->view.rules, change->key)))
		return ERR_OK;
	e = effects_of_change(change->before, change->after, arena, &effects);
	if (!e)
		e = hold(index, change, &effects.needs, arena, held);
	if (!e)
		e = held_index_add_guarded(index, change->key, held);
	if (e || (!held->why.size && !change->may_be_held))
		return e;
	return held_index_add(index, change->key, (struct shown[]){change->before, change->after},
			      arena);
}

static enum err update_guarded(const struct held_index *index, struct open_key *open)
{
	struct checked_change change = {
		.key = open->key, .before = key_shown(&open->row), .keeps_all = true};
	struct change_effects effects;
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (e || held.cause != HELD_GUARDED || !held.deletes)
		return e;
	change.prerequisites = held.prerequisites;
	e = effects_of_change(change.before, change.after, &open->arena, &effects);
	if (!e)
		e = hold(index, &change, &effects.needs, &open->arena, &held);
	if (e || bytes_equal(held.prerequisites, change.prerequisites))
		return e;
	return held_record_put(open->stamper, open->apply, open->key, &held);
}

enum err dependent_update_guarded(struct engine *engine, struct space_apply *apply)
{
	const struct held_index *index = engine->held_index;
	const struct held_effect *guarded = NULL;
	enum err e = ERR_OK;

	if (!index || !index->protections)
		return ERR_OK;
	while (!e && (guarded = held_index_next(index, HELD_INDEX_GUARDED, guarded))) {
		struct open_key open;

		e = key_open(engine->stamper, apply, guarded->key, &open);
		if (!e)
			e = update_guarded(index, &open);
		key_close(&open);
	}
	return e;
}
