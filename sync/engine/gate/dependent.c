/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/gate/dependent.h"

#include "sync/engine/gate/ignore.h"

#include <assert.h>
#include <endian.h>

/* About 50,000 keys.  A longer list ends with an effect that no change has, so the change waits for
 * an operator. */
#define LIST_BYTES_MAX (4 * MIB)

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

static bool append(struct buffer *list, struct bytes key, uint64_t effect)
{
	if (list->size > LIST_BYTES_MAX)
		return true;
	key = slice_until(key, '\0');
	effect = list->size + key.size + 1 + sizeof(effect) > LIST_BYTES_MAX ? 0 : htole64(effect);
	return buffer_append(list, key) && buffer_append(list, BYTES_LITERAL("\0")) &&
	       buffer_append(list, bytes_of(&effect, sizeof(effect)));
}

static bool list_prerequisites(const struct held_index *index, const struct checked_change *change,
			       const struct effects *needs, struct buffer *list)
{
	struct bytes earlier = change->prerequisites;
	struct prerequisite kept;
	bool fits = true;

	while (fits && dependent_take(&earlier, &kept))
		if ((!kept.effect || effects_has(needs, kept.effect)) &&
		    !held_index_has(index, kept.key, kept.effect))
			fits = append(list, kept.key, kept.effect);
	for (size_t i = 0; i < needs->count; i++) {
		const struct held_effect *other = NULL;

		while (fits && (other = held_index_next(index, needs->list[i], other)))
			fits = bytes_equal(other->key, change->key) ||
			       append(list, other->key, needs->list[i]);
	}
	return fits;
}

static enum err hold(const struct held_index *index, const struct checked_change *change,
		     const struct effects *needs, struct arena *arena, struct held_record *held)
{
	struct buffer list = BUFFER_INIT(STATE_VALUE_BYTES_MAX);
	bool fits = list_prerequisites(index, change, needs, &list);
	struct bytes why[] = {BYTES_LITERAL(DEPENDENT_MARK), slice_until(buffer_bytes(&list), '\0'),
			      BYTES_LITERAL(". If you reject that change, reject this one too")};

	if (fits && list.size)
		fits = arena_copy(arena, buffer_bytes(&list), &held->with) &&
		       slice_join(arena, why, 3, &held->why);
	buffer_fini(&list);
	return fits ? ERR_OK : fault(ERR_NOMEM, "the prerequisites of a change");
}

enum err dependent_check(struct engine *engine, const struct checked_change *change,
			 struct arena *arena, struct held_record *held)
{
	struct held_index *index = engine->held_index;
	struct change_effects effects;
	enum err e;

	if (!held_index_applies(engine))
		return ERR_OK;
	assert(index);
	if ((!index->by_effect.count && !held->why.size && !change->prerequisites.size) ||
	    shown_equal(change->before, change->after) ||
	    ignore_is_transient(rules_find(engine->stamper->scope->view.rules, change->key)))
		return ERR_OK;
	e = effects_of_change(change->before, change->after, arena, &effects);
	if (!e && !held->why.size)
		e = hold(index, change, &effects.needs, arena, held);
	if (e || (!held->why.size && !change->may_be_held))
		return e;
	return held_index_add(index, change->key, &effects.provides);
}
