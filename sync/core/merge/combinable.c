/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/combinable.h"

#include "sync/core/merge/removal.h"
#include "sync/core/merge/view.h"

#include <assert.h>

bool combinable_is(const struct column_id *id)
{
	return !id->sub.size && !id->entry.size &&
	       (removal_is_marker(id) || removal_is_recorded(id));
}

static bool lacks_a_field(const struct object *object, const struct object *of)
{
	for (size_t i = 0; i < of->count; i++) {
		const struct column *column = &of->columns[i];

		if (combinable_is(&column->id) && !object_has(object, &column->id, column->bytes))
			return true;
	}
	return false;
}

bool combinable_is_changed(const struct object *old, const struct object *next)
{
	return lacks_a_field(old, next) || lacks_a_field(next, old);
}

/* --- versions --------------------------------------------------------------------------------- */

static void find_cells(const struct state *state, struct bytes field,
		       const struct cell *ret_cells[2])
{
	const struct column_id marker = removal_marker_of(&(struct column_id){.field = field});

	assert(state->count == 1);
	ret_cells[0] = removal_find_cell(&marker, state, state->births->uid);
	ret_cells[1] = birth_cell(state->births, &marker);
}

struct field_versions_found combinable_versions(const struct state *state, struct bytes field)
{
	struct field_versions_found versions = {0};
	const struct cell *cells[2];

	find_cells(state, field, cells);
	versions.cell = cells[0];
	for (size_t i = 0; i < 2; i++)
		for (size_t j = 0; cells[i] && j < cells[i]->count; j++) {
			if (versions.count < 2)
				versions.list[versions.count] = cells[i]->siblings[j];
			versions.count++;
			versions.differ |=
				!bytes_equal(cells[i]->siblings[j].value, versions.list->value);
		}
	return versions;
}

bool combinable_has_version(const struct state *state, struct bytes field, const struct dot *dot)
{
	const struct cell *cells[2];

	find_cells(state, field, cells);
	return cell_has(cells[0], dot) || cell_has(cells[1], dot);
}

bool combinable_next_conflict(const struct state *state, size_t *at,
			      struct field_versions_found *ret_versions)
{
	assert(state->count == 1);
	while (*at < state->births->count) {
		const struct column_id *id = &state->births->cells[(*at)++].id;

		if (removal_is_marker(id) || !combinable_is(id))
			continue;
		*ret_versions = combinable_versions(state, id->field);
		if (ret_versions->differ)
			return true;
	}
	return false;
}

/* --- edits ------------------------------------------------------------------------------------ */

enum err combinable_overwrite(struct state *state, const struct column_id *id,
			      const struct sibling *version, struct arena *arena)
{
	const struct column_id marker = removal_marker_of(id);
	const struct birth *old = state->births;
	struct birth *birth = arena_new(arena, struct birth);
	struct sibling *sibling = arena_new(arena, struct sibling);
	struct cell *cells = arena_alloc(arena, old->count * sizeof(*cells));

	assert(state->count == 1);
	if (!birth || !sibling || !cells)
		return fault(ERR_NOMEM, "a state of %zu columns", old->count);
	*sibling = *version;
	*birth = (struct birth){old->dot, old->uid, cells, 0};
	for (size_t i = 0; i < old->count; i++) {
		const struct cell *cell = &old->cells[i];

		if (!column_id_equal(&cell->id, id) && !column_id_equal(&cell->id, &marker))
			cells[birth->count++] = *cell;
		else if (!removal_is_marker(&cell->id) && version->value.size)
			cells[birth->count++] = (struct cell){cell->id, sibling, 1};
	}
	state->births = birth;
	return ERR_OK;
}

enum err combinable_add(struct state *state, const struct column_id *id,
			const struct sibling *version, struct arena *arena)
{
	const struct cell *old = birth_cell(state->births, id);
	struct sibling *siblings = arena_calloc(arena, 2, sizeof(*siblings));
	struct cell *cell;
	bool is_first;
	enum err e;

	assert(old && old->count == 1 && version->value.size);
	if (!siblings)
		return fault(ERR_NOMEM, "two versions");
	is_first = dot_compare(&version->dot, &old->siblings->dot) < 0;
	siblings[!is_first] = *version;
	siblings[is_first] = *old->siblings;
	e = combinable_overwrite(state, id, version, arena);
	if (e)
		return e;
	cell = (struct cell *)birth_cell(state->births, id); /* of the new copy */
	*cell = (struct cell){cell->id, siblings, 2};
	return ERR_OK;
}
