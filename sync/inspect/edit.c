/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/edit.h"

#include "shim/base/slice.h"
#include "sync/core/codec/scalar.h"
#include "sync/core/codec/template_generation.h"
#include "sync/core/merge/choice.h"
#include "sync/core/merge/removal.h"

#include <stdlib.h>

static const struct column *find(const struct object *object, const struct column_id *id)
{
	for (size_t i = 0; i < object->count; i++)
		if (column_id_equal(&object->columns[i].id, id))
			return &object->columns[i];
	return NULL;
}

/* --- generation ------------------------------------------------------------------------------- */

/* What is wanted of the object, and not what is observed or how it is called. */
static bool is_intent(const struct column_id *id)
{
	return id->part != PART_TYPE && !slice_is(id->field, "metadata") &&
	       !slice_is(id->field, "status");
}

static bool has_other_intent(const struct object *a, const struct object *b)
{
	for (size_t i = 0; i < a->count; i++) {
		const struct column *other = find(b, &a->columns[i].id);

		if (is_intent(&a->columns[i].id) &&
		    (!other || !bytes_equal(other->bytes, a->columns[i].bytes)))
			return true;
	}
	return false;
}

static struct column *generation_of(const struct object *object)
{
	for (size_t i = 0; i < object->count; i++)
		if (slice_is(object->columns[i].id.field, "metadata") &&
		    slice_is(object->columns[i].id.sub, "generation"))
			return &object->columns[i];
	return NULL;
}

static int64_t number_of(const struct column *column)
{
	struct bytes text;
	int64_t number;

	return column && scalar_read(&column->id, column->bytes, &number, &text) && !text.size
		       ? number
		       : 0;
}

enum err edit_raise_generation(const struct key_report *report, struct arena *arena,
			       struct bytes *value)
{
	struct object before, after;
	struct column *column, annotation;
	int64_t generation;
	enum err e;

	if (!report->live)
		return ERR_OK;
	e = object_split(report->value, arena, &before);
	if (!e)
		e = object_split(*value, arena, &after);
	if (e || !bytes_equal(before.uid, after.uid) ||
	    (!has_other_intent(&before, &after) && !has_other_intent(&after, &before)))
		return e;
	column = generation_of(&after);
	generation = number_of(generation_of(&before));
	if (number_of(column) > generation)
		generation = number_of(column);
	if (!column || !generation)
		return ERR_OK;
	if (!scalar_put_generation(&column->id, generation + 1, arena, &column->bytes))
		return fault(ERR_NOMEM, "a generation");
	e = template_generation_raise(&before, &after, false, arena, &annotation);
	if (!e)
		e = object_splice(after.columns, after.count, arena, value);
	return e || !annotation.bytes.size ? e : edit_put_column(*value, &annotation, arena, value);
}

/* --- columns ---------------------------------------------------------------------------------- */

static int compare_columns(const void *a, const void *b)
{
	return column_id_compare(&((const struct column *)a)->id, &((const struct column *)b)->id);
}

/* The layout that a column of this object must be cut from; 0: it has no type. */
static uint32_t layout_for(const struct object *object, const struct column_id *id)
{
	struct object_type type;

	for (size_t i = 0; i < object->count; i++)
		if (object->columns[i].id.part == PART_TYPE &&
		    object_type_read(object->columns[i].bytes, &type))
			return slice_is(id->field, "metadata") ? type.metadata_layout
							       : type.field_layout;
	return 0;
}

static enum err repeat_removal(struct bytes value, const struct object *object,
			       const struct column_id *marker, struct arena *arena,
			       struct bytes *ret_value)
{
	const struct column *column = removal_find_column(marker, object);

	*ret_value = value;
	if (!column)
		return ERR_OK;
	if (!bytes_equal(column->id.sub, marker->sub) ||
	    !bytes_equal(column->id.entry, marker->entry))
		return ERR_MALFORMED;
	return edit_remove_column(value, &column->id, arena, ret_value);
}

enum err edit_put_column(struct bytes value, const struct column *column, struct arena *arena,
			 struct bytes *ret_value)
{
	struct object object;
	struct column *columns;
	const struct column *there;
	size_t count;
	enum err e = object_split(value, arena, &object);

	if (e)
		return e;
	if (removal_is_marker(&column->id))
		return repeat_removal(value, &object, &column->id, arena, ret_value);
	if (layout_for(&object, &column->id) != column->id.layout)
		return ERR_MALFORMED;
	for (size_t i = 0; i < object.count; i++)
		if (column_hides(&object.columns[i].id, &column->id))
			return ERR_MALFORMED;
	columns = arena_calloc(arena, object.count + 1, sizeof(*columns));
	if (!columns)
		return fault(ERR_NOMEM, "an object of %zu columns", object.count);
	there = find(&object, &column->id);
	count = object.count;
	memcpy(columns, object.columns, count * sizeof(*columns));
	if (there)
		columns[there - object.columns] = *column;
	else
		columns[count++] = *column;
	qsort(columns, count, sizeof(*columns), compare_columns);
	return object_splice(columns, count, arena, ret_value);
}

enum err edit_remove_column(struct bytes value, const struct column_id *id, struct arena *arena,
			    struct bytes *ret_value)
{
	struct object object;
	size_t kept = 0;
	enum err e = object_split(value, arena, &object);

	if (e)
		return e;
	for (size_t i = 0; i < object.count; i++)
		if (!column_id_equal(&object.columns[i].id, id))
			object.columns[kept++] = object.columns[i];
	return object_splice(object.columns, kept, arena, ret_value);
}

enum err edit_join(const struct column *columns, size_t count, struct arena *arena,
		   struct bytes *ret_value)
{
	struct column *sorted = arena_calloc(arena, count + 1, sizeof(*sorted));
	bool typed = false, named = false;
	size_t kept = 0;

	if (!sorted)
		return fault(ERR_NOMEM, "an object of %zu columns", count);
	for (size_t i = 0; i < count; i++) {
		size_t at = 0;

		while (at < kept && !column_id_equal(&sorted[at].id, &columns[i].id))
			at++;
		if (at < kept)
			continue;
		sorted[kept++] = columns[i];
		typed |= columns[i].id.part == PART_TYPE || columns[i].id.part == PART_VALUE;
		named |= columns[i].id.part == PART_VALUE ||
			 (slice_is(columns[i].id.field, "metadata") &&
			  slice_is(columns[i].id.sub, "name"));
	}
	if (!typed || !named)
		return ERR_MALFORMED;
	/* The journal has no entry for the type of an opaque value. */
	if (kept == 1) {
		*ret_value = sorted[0].bytes;
		return ERR_OK;
	}
	qsort(sorted, kept, sizeof(*sorted), compare_columns);
	return object_splice(sorted, kept, arena, ret_value);
}
