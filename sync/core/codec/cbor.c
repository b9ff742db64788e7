/* SPDX-License-Identifier: Apache-2.0 */
/* cbor.c - CBOR of definite lengths, as apiservers write it.  Anything else is refused here,
 * and the value is opaque. */
#include "sync/core/codec/cbor.h"

#include "sync/core/codec/format.h"
#include "sync/core/limits.h"

bool cbor_take_head(struct wire *wire, struct cbor_head *ret_head)
{
	struct bytes bytes;
	unsigned low;

	if (!wire_take_fixed(wire, 1, &bytes))
		return false;
	low = bytes.data[0] & 31;
	*ret_head = (struct cbor_head){(enum cbor_major)(bytes.data[0] >> 5), low, low};
	if (low < 24)
		return true;
	if (low > 27 || !wire_take_fixed(wire, (size_t)1 << (low - 24), &bytes))
		return false;
	ret_head->number = 0;
	for (size_t i = 0; i < bytes.size; i++)
		ret_head->number = ret_head->number << 8 | bytes.data[i];
	return true;
}

static bool take_string(struct wire *wire, struct bytes *ret_text)
{
	struct cbor_head head;

	return cbor_take_head(wire, &head) &&
	       (head.major == MAJOR_BYTES || head.major == MAJOR_TEXT) &&
	       head.number <= wire_left(wire) &&
	       wire_take_fixed(wire, (size_t)head.number, ret_text);
}

/* How many items follow inside; strings are taken whole. */
static bool take_start(struct wire *wire, uint64_t *ret_inside)
{
	const uint8_t *start = wire->at;
	struct cbor_head head;
	struct bytes text;

	if (!cbor_take_head(wire, &head))
		return false;
	*ret_inside = head.number;
	switch (head.major) {
	case MAJOR_BYTES:
	case MAJOR_TEXT:
		wire->at = start;
		*ret_inside = 0;
		return take_string(wire, &text);
	case MAJOR_ARRAY:
		return *ret_inside <= wire_left(wire);
	case MAJOR_MAP:
		if (*ret_inside > wire_left(wire))
			return false;
		*ret_inside *= 2;
		return true;
	case MAJOR_TAG:
		*ret_inside = 1;
		return true;
	case MAJOR_UNSIGNED:
	case MAJOR_NEGATIVE:
	case MAJOR_OTHER:
		break;
	}
	*ret_inside = 0;
	return true;
}

static bool take_value(struct wire *wire, struct bytes *ret_value)
{
	const uint8_t *start = wire->at;
	uint64_t open[CODEC_DEPTH_MAX]; /* items still to come at each level */
	size_t depth = 0;

	open[depth++] = 1;
	while (depth) {
		uint64_t inside;

		if (!open[depth - 1]) {
			depth--;
			continue;
		}
		open[depth - 1]--;
		if (!take_start(wire, &inside))
			return false;
		if (!inside)
			continue;
		if (depth == CODEC_DEPTH_MAX)
			return false;
		open[depth++] = inside;
	}
	*ret_value = bytes_of(start, (size_t)(wire->at - start));
	return true;
}

static bool read_all(struct work *work, struct bytes bytes, enum cbor_major wanted,
		     struct items *ret_items)
{
	struct wire wire = wire_of(bytes);
	struct cbor_head head;

	*ret_items = (struct items){0};
	if (!cbor_take_head(&wire, &head) || head.major != wanted)
		return false;
	for (; head.number; head.number--) {
		const uint8_t *start = wire.at;
		struct item item = {0};

		if (wanted == MAJOR_MAP && !take_string(&wire, &item.name))
			return false;
		if (!take_value(&wire, &item.value))
			return false;
		item.whole = bytes_of(start, (size_t)(wire.at - start));
		if (!items_add(work, ret_items, item))
			return false;
	}
	return !wire_left(&wire);
}

static bool read_fields(struct work *work, struct bytes container, struct items *ret_items)
{
	return read_all(work, container, MAJOR_MAP, ret_items);
}

static bool read_inside(struct work *work, const struct item *field, bool list,
			struct items *ret_items)
{
	return read_all(work, field->value, list ? MAJOR_ARRAY : MAJOR_MAP, ret_items);
}

static bool read_text(struct bytes value, struct bytes *ret_text)
{
	struct wire wire = wire_of(value);

	return take_string(&wire, ret_text) && !wire_left(&wire);
}

/* The order of encoded names, whose first bytes are their length. */
static int compare_names(struct bytes a, struct bytes b)
{
	if (a.size != b.size)
		return a.size < b.size ? -1 : 1;
	return bytes_compare(a, b);
}

static int compare_fields(const struct item *a, const struct item *b)
{
	return compare_names(a->name, b->name);
}

bool cbor_put_head(struct buffer *buffer, enum cbor_major major, uint64_t number)
{
	uint8_t head[9] = {(uint8_t)(major << 5)};
	unsigned size = number < 24	       ? 0
			: number <= UINT8_MAX  ? 1
			: number <= UINT16_MAX ? 2
			: number <= UINT32_MAX ? 4
					       : 8;

	head[0] |= (uint8_t)(size == 0	 ? number
			     : size == 1 ? 24
			     : size == 2 ? 25
			     : size == 4 ? 26
					 : 27);
	for (unsigned i = 0; i < size; i++)
		head[1 + i] = (uint8_t)(number >> (8 * (size - 1 - i)));
	return buffer_append(buffer, bytes_of(head, 1 + size));
}

static bool put_items(struct buffer *buffer, enum cbor_major major, const struct item *items,
		      size_t count)
{
	if (!cbor_put_head(buffer, major, count))
		return false;
	for (size_t i = 0; i < count; i++)
		if (!buffer_append(buffer, items[i].whole))
			return false;
	return true;
}

static bool put_name(struct buffer *buffer, struct bytes name)
{
	return cbor_put_head(buffer, MAJOR_BYTES, name.size) && buffer_append(buffer, name);
}

static bool put_container(struct buffer *buffer, const struct item *items, size_t count)
{
	return put_items(buffer, MAJOR_MAP, items, count);
}

/* A head may be longer than it need be. */
static bool is_exact(const struct item *field)
{
	(void)field;
	return false;
}

static bool put_struct(struct buffer *buffer, struct frame frame, struct bytes container)
{
	return put_name(buffer, frame.name) && buffer_append(buffer, container);
}

static bool put_inside(struct buffer *buffer, struct frame frame, bool list,
		       const struct items *items)
{
	return put_name(buffer, frame.name) &&
	       put_items(buffer, list ? MAJOR_ARRAY : MAJOR_MAP, items->list, items->count);
}

const struct format format_cbor = {
	.format = OBJECT_CBOR,
	.read_fields = read_fields,
	.read_inside = read_inside,
	.read_text = read_text,
	.compare_fields = compare_fields,
	.compare_names = compare_names,
	.put_container = put_container,
	.put_struct = put_struct,
	.is_exact = is_exact,
	.put_inside = put_inside,
};
