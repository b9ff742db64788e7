/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/merge/removal.h"

#include "sync/core/merge/view.h"

#include <assert.h>
#include <stdlib.h>

#define MARKER_FRAME_BYTES 32 /* of a stored marker, without its names */

bool removal_is_recorded(const struct column_id *id)
{
	if (id->part != PART_WHOLE && id->part != PART_REST && id->part != PART_ENTRY)
		return false;
	if (is(id->field, "metadata"))
		return is(id->sub, "annotations") && !column_is_account(id);
	return !column_is_observed(id) && (id->part != PART_ENTRY || !id->sub.size);
}

/* --- what a marker opposes -------------------------------------------------------------------- */

static int compare_names(const void *wanted, const void *element)
{
	struct column_id id = *(const struct column_id *)element;

	id.layout = REMOVAL_LAYOUT;
	return column_id_compare(wanted, &id);
}

/* The elements are ascending, and begin with their id.  A value in any layout counts, and so does
 * an undivided field that contains the removed one. */
static const void *find_opposed(const struct column_id *marker, const void *list, size_t count,
				size_t size)
{
	const struct column_id wanted[] = {
		{REMOVAL_LAYOUT, marker->field, marker->sub,
		 marker->entry.size ? PART_ENTRY : PART_REST, marker->entry},
		{REMOVAL_LAYOUT, marker->field, marker->sub, PART_WHOLE, {0}},
		{REMOVAL_LAYOUT, marker->field, {0}, PART_WHOLE, {0}},
	};
	const void *found = NULL;

	assert(removal_is_marker(marker));
	for (size_t i = 0; count && !found && i < sizeof(wanted) / sizeof(*wanted); i++)
		found = bsearch(&wanted[i], list, count, size, compare_names);
	return found;
}

const struct column *removal_find_column(const struct column_id *marker,
					 const struct object *object)
{
	return find_opposed(marker, object->columns, object->count, sizeof(*object->columns));
}

const struct cell *removal_find_cell(const struct column_id *marker, const struct state *state,
				     struct bytes uid)
{
	const struct cell *found = NULL;

	for (size_t i = 0; !found && i < state->count; i++)
		if (bytes_equal(state->births[i].uid, uid))
			found = find_opposed(marker, state->births[i].cells, state->births[i].count,
					     sizeof(*found));
	return found;
}

/* --- a write ---------------------------------------------------------------------------------- */

struct marker_list {
	struct cell *cells;
	size_t count;
	struct cell *spare; /* markers that only a restored peer could still oppose */
	size_t spare_count;
	struct sibling *own; /* of this write */
};

/* Returns the writer's own sibling if the peer may still send a change that it made before it
 * received that removal.  Otherwise it returns NULL. */
static struct sibling *find_unsettled(const struct write *write, const struct cell *marker)
{
	for (size_t i = 0; i < marker->count; i++)
		if (!actor_compare(&marker->siblings[i].dot.actor, &write->dot.actor) &&
		    marker->siblings[i].dot.revision > write->peer_has)
			return &marker->siblings[i];
	return NULL;
}

/* Only one sibling stays, because further ones would raise the effective generation. */
static struct sibling *find_kept(const struct write *write, const struct cell *marker,
				 const struct cell *value)
{
	if (!value)
		return find_unsettled(write, marker);
	if (cell_has(value, &write->dot) || write_closes_column(write->closes, &marker->id))
		return NULL;
	return marker->siblings;
}

/* A peer drops the dots that it knows from a birth that it does not know, so a marker that moves to
 * a new birth gets the dot of the write. */
static void keep_markers(const struct write *write, const struct birth *old,
			 const struct state *written, struct marker_list *markers)
{
	bool is_same_birth = dot_equal(&old->dot, &written->births->dot);

	for (size_t i = 0; i < old->count; i++) {
		const struct cell *cell = &old->cells[i], *value;
		struct sibling *kept;

		if (!removal_is_marker(&cell->id))
			continue;
		value = removal_find_cell(&cell->id, written, written->births->uid);
		kept = find_kept(write, cell, value);
		if (kept)
			markers->cells[markers->count++] =
				(struct cell){cell->id, is_same_birth ? kept : markers->own, 1};
		else if (!value && is_same_birth)
			markers->spare[markers->spare_count++] =
				(struct cell){cell->id, cell->siblings, 1};
	}
}

static void mark_removed(const struct object *objects[2], struct marker_list *markers)
{
	for (size_t i = 0; i < objects[0]->count; i++) {
		const struct column_id *id = &objects[0]->columns[i].id;
		const struct column_id marker = removal_marker_of(id);

		if (removal_is_recorded(id) && !removal_find_column(&marker, objects[1]))
			markers->cells[markers->count++] = (struct cell){marker, markers->own, 1};
	}
}

static int newest_first(const void *left, const void *right)
{
	const struct cell *a = left, *b = right;

	if (a->siblings->stamp != b->siblings->stamp)
		return a->siblings->stamp > b->siblings->stamp ? -1 : 1;
	return column_id_compare(&a->id, &b->id);
}

static int by_id_and_age(const void *left, const void *right)
{
	int order = column_id_compare(left, right);

	return order ? order : newest_first(left, right);
}

/* Sorts the markers, and returns how many of the first ones fit into `bytes_max`. */
static size_t select_newest(struct cell *cells, size_t count, size_t bytes_max)
{
	size_t at = 0, bytes = 0;

	qsort(cells, count, sizeof(*cells), newest_first);
	for (; at < count; at++) {
		const struct column_id *id = &cells[at].id;

		bytes += MARKER_FRAME_BYTES + id->field.size + id->sub.size + id->entry.size;
		if (bytes > bytes_max)
			break;
	}
	return at;
}

static void limit_markers(struct marker_list *markers)
{
	size_t spare = select_newest(markers->spare, markers->spare_count, REMOVAL_SPARE_BYTES_MAX);

	markers->count = select_newest(markers->cells, markers->count, REMOVAL_BYTES_MAX);
	memcpy(markers->cells + markers->count, markers->spare, spare * sizeof(*markers->spare));
	markers->count += spare;
}

enum err removal_add_markers(const struct write *write, const struct object *objects[2],
			     struct arena *arena, struct state *written)
{
	struct birth *birth = written->births;
	size_t room = birth->count + objects[0]->count, count = 0;
	struct marker_list markers = {.own = arena_new(arena, struct sibling)};

	assert(written->count == 1 && bytes_equal(objects[0]->uid, birth->uid));
	for (size_t i = 0; i < write->old->count; i++)
		room += write->old->births[i].count;
	markers.cells = arena_alloc(arena, room * sizeof(*markers.cells));
	markers.spare = arena_alloc(arena, room * sizeof(*markers.spare));
	if (!markers.own || !markers.cells || !markers.spare)
		return fault(ERR_NOMEM, "a state of %zu columns", room);
	*markers.own = (struct sibling){.dot = write->dot, .stamp = write->stamp};
	mark_removed(objects, &markers);
	for (size_t i = 0; i < write->old->count; i++)
		if (bytes_equal(write->old->births[i].uid, birth->uid))
			keep_markers(write, &write->old->births[i], written, &markers);
	limit_markers(&markers);
	if (!markers.count)
		return ERR_OK;
	memcpy(markers.cells + markers.count, birth->cells, birth->count * sizeof(*birth->cells));
	markers.count += birth->count;
	qsort(markers.cells, markers.count, sizeof(*markers.cells), by_id_and_age);
	for (size_t i = 0; i < markers.count; i++)
		if (!count || !column_id_equal(&markers.cells[count - 1].id, &markers.cells[i].id))
			markers.cells[count++] = markers.cells[i];
	birth->cells = markers.cells;
	birth->count = count;
	return ERR_OK;
}
