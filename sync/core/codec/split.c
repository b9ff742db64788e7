/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/cut.h"
#include "sync/core/codec/order.h"

#include <stdlib.h>

static bool is_type_field(const struct split *split, struct bytes name)
{
	return split->format->format != OBJECT_PROTO &&
	       (bytes_equal(name, BYTES_LITERAL("apiVersion")) ||
		bytes_equal(name, BYTES_LITERAL("kind")));
}

static struct earlier earlier_fields(const struct cuts *before)
{
	return before ? (struct earlier){&before->fields, before->columns, 0} : (struct earlier){0};
}

static bool cut_top(struct split *split, struct items items)
{
	struct order how = {.format = split->format, .kind = ORDER_TOP};
	struct earlier earlier = earlier_fields(split->before);
	struct place top = {0};
	struct bytes names;
	bool recorded;

	for (size_t i = 0; i < items.count; i++) {
		items.list[i].sort = items.list[i].name;
		if (split->format->format == OBJECT_PROTO &&
		    !layout_name(&split->work, split->kind, items.list[i].number,
				 &items.list[i].sort))
			return false;
	}
	if (!order_find(&split->work, &how, &items, &recorded, &names))
		return false;
	if (recorded && !cut_add(split, top, PART_ORDER, bytes_of(NULL, 0), names))
		return false;
	split->is_exact &= items_are_named(&items);
	for (size_t i = 0; i < items.count; i++)
		if (!is_type_field(split, items.list[i].sort) &&
		    !cut_field(split, &items.list[i], &earlier))
			return false;
	split->cuts->fields = items;
	return split->uid.size > 0;
}

static int compare_columns(const void *left, const void *right)
{
	const struct column *a = left, *b = right;

	return column_id_compare(&a->id, &b->id);
}

static bool are_in_order(const struct column *columns, size_t count)
{
	for (size_t i = 1; i < count; i++)
		if (column_id_compare(&columns[i - 1].id, &columns[i].id) > 0)
			return false;
	return true;
}

/* They are cut nearly in order, so few have to move; where many do, it is no object of an
 * apiserver's, or one that is worth the dearer way. */
static void sort(struct column *columns, size_t count)
{
	size_t moves = 4 * count;

	for (size_t i = 1; i < count; i++) {
		struct column column = columns[i];
		size_t at = i;

		for (; at && column_id_compare(&columns[at - 1].id, &column.id) > 0; at--) {
			if (!moves--) {
				columns[at] = column;
				qsort(columns, count, sizeof(*columns), compare_columns);
				return;
			}
			columns[at] = columns[at - 1];
		}
		columns[at] = column;
	}
}

/* The next value takes columns over as they were cut, so it is a copy that is sorted. */
static bool sort_columns(struct split *split)
{
	struct column *sorted;

	split->cuts->columns = split->columns;
	if (are_in_order(split->columns, split->count))
		return true;
	sorted = work_alloc(&split->work, split->count * sizeof(*sorted));
	if (!sorted)
		return false;
	memcpy(sorted, split->columns, split->count * sizeof(*sorted));
	sort(sorted, split->count);
	split->columns = sorted;
	return true;
}

/* Whether the sorted columns give the value back. */
static bool proven(struct split *split, struct bytes value)
{
	struct bytes again;
	enum err e;

	if (split->is_exact)
		return true;
	e = object_splice(split->columns, split->count, split->work.arena, &again);
	if (e == ERR_NOMEM)
		split->fault = e;
	return !e && bytes_equal(value, again);
}

static bool find_type(struct split *split, struct bytes value, struct items *ret_fields)
{
	const struct cuts *before = split->before;
	bool ok;

	split->work.before = before ? &before->fields : NULL;
	ok = type_find(&split->work, value, before ? &before->type : NULL, &split->type,
		       ret_fields);
	split->work.before = NULL;
	if (!ok)
		return false;
	if (before && split->type.column.data != before->type.column.data)
		split->before = NULL; /* its columns have another layout */
	split->format = format_of(split->type.known.format);
	split->kind = layout_of_kind(split->type.known.kind);
	split->is_exact = split->type.is_exact && (!split->before || split->before->is_exact);
	return true;
}

static bool cut(struct split *split, struct bytes value)
{
	struct items fields;

	split->cuts = arena_calloc(split->work.arena, 1, sizeof(*split->cuts));
	split->work.no_memory = !split->cuts;
	if (!split->cuts || !find_type(split, value, &fields) ||
	    !cut_add(split, (struct place){0}, PART_TYPE, bytes_of(NULL, 0), split->type.column) ||
	    !cut_top(split, fields) || !sort_columns(split) || !proven(split, value))
		return false;
	split->cuts->type = split->type;
	split->cuts->uid = split->uid;
	split->cuts->is_exact = split->is_exact;
	return true;
}

static void cut_nothing(struct split *split, struct bytes value)
{
	*split = (struct split){.work = {.arena = split->work.arena}};
	type_read(TYPE_OPAQUE, &split->type);
	cut_add(split, (struct place){0}, PART_VALUE, bytes_of(NULL, 0), value);
	cut_add(split, (struct place){0}, PART_TYPE, bytes_of(NULL, 0), split->type.column);
}

enum err object_split_next(const struct object *before, struct bytes value, struct arena *arena,
			   struct object *ret_object)
{
	struct split split = {.work = {.arena = arena}, .before = before->cuts};

	if (!cut(&split, value) && !split.work.no_memory && !split.fault)
		cut_nothing(&split, value);
	if (split.fault)
		return split.fault;
	if (split.work.no_memory)
		return fault(ERR_NOMEM, "columns of a value of %zu bytes", value.size);
	*ret_object = (struct object){
		.format = split.type.known.format,
		.api_version = split.type.known.api_version,
		.kind = split.type.known.kind,
		.uid = split.uid,
		.columns = split.columns,
		.count = split.count,
		.cuts = split.cuts,
	};
	return ERR_OK;
}

enum err object_split(struct bytes value, struct arena *arena, struct object *ret_object)
{
	struct object nothing = {.cuts = NULL};

	return object_split_next(&nothing, value, arena, ret_object);
}
