/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/codec/format.h"

#include "shim/base/grow.h"

#include <stdlib.h>

#define CBOR_TRUE 0xf5

const struct format *format_of(enum object_format format)
{
	switch (format) {
	case OBJECT_PROTO:
		return &format_proto;
	case OBJECT_JSON:
		return &format_json;
	case OBJECT_CBOR:
		return &format_cbor;
	case OBJECT_OPAQUE:
		break;
	}
	return NULL;
}

void *work_alloc(struct work *work, size_t size)
{
	void *memory = arena_alloc(work->arena, size);

	work->no_memory |= !memory;
	return memory;
}

bool work_keep(struct work *work, struct buffer *buffer, bool fits, struct bytes *ret_bytes)
{
	fits = fits && arena_copy(work->arena, buffer_bytes(buffer), ret_bytes);
	work->no_memory |= !fits; /* buffers fail for nothing else */
	buffer_fini(buffer);
	return fits;
}

bool items_add(struct work *work, struct items *items, struct item item)
{
	if (items->count == items->capacity &&
	    !grow_in_arena(work->arena, &items->list, &items->capacity, 16, sizeof(item))) {
		work->no_memory = true;
		return false;
	}
	items->list[items->count++] = item;
	return true;
}

struct item *items_find(const struct items *items, enum object_format format, const char *name,
			uint32_t number)
{
	for (size_t i = 0; i < items->count; i++)
		if (format == OBJECT_PROTO
			    ? items->list[i].number == number
			    : bytes_equal(items->list[i].name, bytes_of_string(name)))
			return &items->list[i];
	return NULL;
}

bool items_are_named(const struct items *items)
{
	for (size_t i = 0; i < items->count; i++)
		if (!items->list[i].sort.size)
			return false;
	return true;
}

/* Most names are the layout's own, and so the same memory; most others differ where they begin. */
static inline int compare_names(struct bytes a, struct bytes b)
{
	if (a.data == b.data && a.size == b.size)
		return 0;
	if (a.size && b.size && a.data[0] != b.data[0])
		return a.data[0] - b.data[0];
	return bytes_compare(a, b);
}

int column_id_compare(const struct column_id *a, const struct column_id *b)
{
	int order = compare_names(a->field, b->field);

	if (!order)
		order = compare_names(a->sub, b->sub);
	if (!order)
		order = (int)a->part - (int)b->part;
	if (!order)
		order = compare_names(a->entry, b->entry);
	if (!order)
		order = a->layout < b->layout ? -1 : a->layout > b->layout;
	return order;
}

bool column_id_equal(const struct column_id *a, const struct column_id *b)
{
	return !column_id_compare(a, b);
}

static int compare_ids(const void *a, const void *b)
{
	return column_id_compare(a, b);
}

const void *column_id_find(const void *list, size_t count, size_t size, const struct column_id *id)
{
	return count ? bsearch(id, list, count, size, compare_ids) : NULL;
}

bool object_has(const struct object *object, const struct column_id *id, struct bytes bytes)
{
	const struct column *column =
		column_id_find(object->columns, object->count, sizeof(*column), id);

	return column && bytes_equal(column->bytes, bytes);
}

bool column_id_put(struct buffer *buffer, const struct column_id *id)
{
	return wire_put_number(buffer, id->layout) && wire_put_bytes(buffer, id->field) &&
	       wire_put_bytes(buffer, id->sub) && wire_put_number(buffer, id->part) &&
	       wire_put_bytes(buffer, id->entry);
}

bool column_id_take(struct wire *wire, struct column_id *ret_id)
{
	uint64_t layout, part;

	if (!wire_take_number(wire, UINT32_MAX, &layout) ||
	    !wire_take_bytes(wire, SIZE_MAX, &ret_id->field) ||
	    !wire_take_bytes(wire, SIZE_MAX, &ret_id->sub) ||
	    !wire_take_number(wire, PART_EMPTY, &part) ||
	    !wire_take_bytes(wire, SIZE_MAX, &ret_id->entry))
		return false;
	ret_id->layout = (uint32_t)layout;
	ret_id->part = (enum column_part)part;
	return true;
}

bool item_is_true(const struct format *format, const struct item *item)
{
	if (format->format == OBJECT_JSON)
		return bytes_equal(item->value, BYTES_LITERAL("true"));
	if (format->format == OBJECT_CBOR)
		return item->value.size == 1 && item->value.data[0] == CBOR_TRUE;
	/* A tag of one byte and a varint. */
	return item->whole.size == 2 && item->whole.data[1] == 1;
}
