/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/ownership.h"

#include "sync/core/codec/managers.h"
#include "sync/core/merge/combinable.h"
#include "sync/core/object/object_json.h"

#include <assert.h>

#define RIVALS_MAX 32 /* other entries that are compared with one; an API server keeps about ten */

struct ownership_merge {
	const struct birth *birth;
	const struct object *effective; /* NULL: every entry is */
	struct arena *arena;
	struct combined_objects objects; /* Those that are not known are empty. */
	json_t *result, *sides[2];	 /* the same, once an entry needs them */
};

static bool is_effective(const struct ownership_merge *merge, const struct cell *cell)
{
	const struct object *object = merge->effective;

	return !object ||
	       column_id_find(object->columns, object->count, sizeof(*object->columns), &cell->id);
}

/* If both managers have two versions, a field can have one of them as its owner on each side.  It
 * goes to the manager that has written later.  Within one second, the smaller entry is taken for
 * the later one, because the creator of an object owns most fields. */
static enum err may_take(const struct cell *rival, const struct column *taker, struct bytes own,
			 struct arena *arena, bool *ret_may)
{
	int order = 1;
	enum err e = rival->count > 1 ? managers_compare_times(taker, own, arena, &order) : ERR_OK;

	*ret_may = order ? order > 0 : taker->bytes.size < own.size;
	return e;
}

/* Removes from `entry`, which is version `at` of the cell, what `rival` owns on the other side,
 * where the cell's manager does not own it. */
static enum err remove_taken(const struct ownership_merge *merge, const struct cell *rival,
			     const struct cell *cell, size_t at, struct column *entry)
{
	const struct sibling *other = &cell->siblings[!at];
	enum err e = ERR_OK;

	for (size_t i = 0; !e && entry->bytes.size && i < rival->count; i++) {
		struct column taken = {rival->id, rival->siblings[i].value};
		bool takes = false;

		if (!actor_compare(&rival->siblings[i].dot.actor, &other->dot.actor))
			e = may_take(rival, &taken, cell->siblings[at].value, merge->arena, &takes);
		if (!e && takes)
			e = managers_subtract(&taken, other->value, merge->arena);
		if (!e && takes && taken.bytes.size)
			e = managers_subtract(entry, taken.bytes, merge->arena);
	}
	return e;
}

static json_t *decode_object(struct bytes value)
{
	const struct object_json_options options = {.skip_managed_fields = true};
	struct object_json decoded;

	if (!value.size || object_json_decode(value, &options, &decoded))
		return NULL;
	if (!decoded.has_unknown_fields)
		return decoded.json;
	json_decref(decoded.json);
	return NULL;
}

/* The sides differ only outside the metadata. */
static struct described_value describe(struct ownership_merge *merge, const struct sibling *entry)
{
	if (merge->objects.result.size) {
		merge->result = decode_object(merge->objects.result);
		merge->objects.result.size = 0;
		for (int i = 0; i < 2; i++) {
			merge->sides[i] = decode_object(merge->objects.sides[i]);
			json_object_del(merge->sides[i], "metadata");
		}
	}
	return (struct described_value){
		merge->sides[!actor_compare(&entry->dot.actor, &merge->objects.twin)],
		merge->result};
}

static enum err find_kept(struct ownership_merge *merge, const struct cell *cell, size_t at,
			  struct column *ret_entry)
{
	size_t rivals = 0;
	enum err e;

	*ret_entry = (struct column){cell->id, cell->siblings[at].value};
	e = managers_prune(ret_entry, cell->siblings[(at + 1) % cell->count].value,
			   describe(merge, &cell->siblings[at]), merge->arena);
	for (size_t i = 0; !e && cell->count == 2 && i < merge->birth->count; i++) {
		const struct cell *rival = &merge->birth->cells[i];

		if (rival != cell && managers_name(&rival->id).data && is_effective(merge, rival) &&
		    rivals++ < RIVALS_MAX)
			e = remove_taken(merge, rival, cell, at, ret_entry);
	}
	return e;
}

/* The result has no bytes if the manager has lost all its fields. */
static enum err merge_entry(struct ownership_merge *merge, const struct cell *cell,
			    struct bytes *ret_entry)
{
	struct column merged = {.id = cell->id};
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < cell->count; i++) {
		struct column kept;

		e = find_kept(merge, cell, i, &kept);
		if (!merged.bytes.size)
			merged = kept;
		else if (!e && kept.bytes.size)
			e = managers_unite(&merged, kept.bytes, merge->arena);
	}
	*ret_entry = merged.bytes;
	return e;
}

static bool has_different_versions(const struct cell *cell)
{
	for (size_t i = 1; i < cell->count; i++)
		if (!bytes_equal(cell->siblings[i].value, cell->siblings->value))
			return true;
	return false;
}

static enum err merge_entries(struct ownership_merge *merge, uint32_t layout,
			      const struct sibling *write, struct state *state)
{
	struct sibling version = *write;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < merge->birth->count; i++) {
		const struct cell *cell = &merge->birth->cells[i];
		bool is_due = is_effective(merge, cell) ? has_different_versions(cell)
							: managers_is_applier(&cell->id);

		if (!managers_name(&cell->id).data || cell->id.layout != layout ||
		    (!is_due && !merge->objects.sides->size))
			continue;
		e = merge_entry(merge, cell, &version.value);
		if (!e && (is_due || version.value.size != cell->siblings->value.size))
			e = combinable_overwrite(state, &cell->id, &version, merge->arena);
	}
	json_decref(merge->result);
	json_decref(merge->sides[0]);
	json_decref(merge->sides[1]);
	return e;
}

/* Returns the cell of the type, or NULL if the state has none that can be read. */
static const struct cell *read_type(const struct state *state, struct object_type *ret_type)
{
	const struct cell *types;

	assert(state->count == 1);
	types = birth_cell(state->births, &(struct column_id){.part = PART_TYPE});
	return types && object_type_read(types->siblings->value, ret_type) ? types : NULL;
}

enum err ownership_merge_all(struct state *state, const struct combined_objects *objects,
			     const struct sibling *write, struct arena *arena)
{
	struct ownership_merge merge = {state->births, .arena = arena};
	struct object_type type;

	if (objects)
		merge.objects = *objects;
	return read_type(state, &type) ? merge_entries(&merge, type.metadata_layout, write, state)
				       : ERR_OK;
}

enum err ownership_merge_effective(struct state *state, const struct policy *policy,
				   const struct sibling *write, struct arena *arena)
{
	struct object effective;
	struct ownership_merge merge = {state->births, &effective, .arena = arena};
	struct object_type type;
	const struct cell *types = read_type(state, &type);
	struct visible visible;
	enum err e;

	if (!types || (policy->atomic && types->count > 1))
		return ERR_OK;
	e = state_visible(state, policy, arena, &visible);
	if (!e && visible.present)
		e = object_split(visible.value, arena, &effective);
	if (e || !visible.present || effective.format != type.format)
		return e;
	merge.objects.result = visible.value;
	return merge_entries(&merge, type.metadata_layout, write, state);
}
