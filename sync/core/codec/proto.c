/* SPDX-License-Identifier: Apache-2.0 */
#include "api/reader.h"
#include "api/writer.h"
#include "sync/core/codec/format.h"

#define TYPE_BYTES 2 /* wire type of length-delimited fields */

static bool next_item(struct reader *reader, struct item *ret_item)
{
	const uint8_t *start = reader->at;
	struct field field;

	if (!reader_next(reader, &field))
		return false;
	if (field.type == FIELD_GROUP) {
		reader->malformed = true;
		return false;
	}
	*ret_item = (struct item){
		.number = field.number,
		.whole = bytes_of(start, (size_t)(reader->at - start)),
		.value = field.type == FIELD_BYTES ? field.bytes : bytes_of(NULL, 0),
	};
	return true;
}

static bool read_fields(struct work *work, struct bytes container, struct items *ret_items)
{
	struct reader reader = reader_of(container);
	struct item item;

	*ret_items = (struct items){0};
	while (next_item(&reader, &item)) {
		struct item *last =
			ret_items->count ? &ret_items->list[ret_items->count - 1] : NULL;

		if (last && last->number == item.number)
			last->whole.size += item.whole.size; /* they stand side by side */
		else if (!items_add(work, ret_items, item))
			return false;
	}
	return !reader.malformed;
}

/* The records of one repeated field; all must be length-delimited.  An entry of a map is a message
 * of key 1 and value 2. */
static bool read_inside(struct work *work, const struct item *field, bool list,
			struct items *ret_items)
{
	struct reader reader = reader_of(field->whole);
	struct item item;

	*ret_items = (struct items){0};
	while (next_item(&reader, &item)) {
		struct reader entry = reader_of(item.value);
		struct field key = {0};

		if ((item.whole.data[0] & 7) != TYPE_BYTES ||
		    (!list &&
		     (!reader_next(&entry, &key) || key.number != 1 || key.type != FIELD_BYTES)))
			return false;
		item.name = key.bytes;
		if (!items_add(work, ret_items, item))
			return false;
	}
	return !reader.malformed;
}

static bool read_text(struct bytes value, struct bytes *ret_text)
{
	*ret_text = value;
	return true;
}

static int compare_fields(const struct item *a, const struct item *b)
{
	return a->number < b->number ? -1 : a->number > b->number;
}

static bool put_container(struct buffer *buffer, const struct item *items, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (!buffer_append(buffer, items[i].whole))
			return false;
	return true;
}

static bool put_struct(struct buffer *buffer, struct frame frame, struct bytes container)
{
	return wire_put_number(buffer, (uint64_t)frame.number << 3 | TYPE_BYTES) &&
	       wire_put_bytes(buffer, container);
}

/* One record, whose tag and length are as short as they can be. */
static bool is_exact(const struct item *field)
{
	uint64_t tag = (uint64_t)field->number << 3 | TYPE_BYTES;

	return (field->whole.data[0] & 7) == TYPE_BYTES &&
	       field->whole.size ==
		       pb_varint_size(tag) + pb_varint_size(field->value.size) + field->value.size;
}

static bool put_inside(struct buffer *buffer, struct frame frame, bool list,
		       const struct items *items)
{
	(void)frame, (void)list; /* each has its tag */
	return put_container(buffer, items->list, items->count);
}

const struct format format_proto = {
	.format = OBJECT_PROTO,
	.read_fields = read_fields,
	.read_inside = read_inside,
	.read_text = read_text,
	.compare_fields = compare_fields,
	.compare_names = bytes_compare,
	.put_container = put_container,
	.put_struct = put_struct,
	.is_exact = is_exact,
	.put_inside = put_inside,
};
