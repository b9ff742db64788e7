/* SPDX-License-Identifier: Apache-2.0 */
/* json.c - JSON as Go's encoder writes it: no white space.  Anything else is refused here, and the
 * value is opaque. */
#include "sync/core/codec/format.h"
#include "sync/core/limits.h"

#include <endian.h>

static bool take_byte(struct wire *wire, uint8_t byte)
{
	if (wire->at == wire->end || *wire->at != byte)
		return false;
	wire->at++;
	return true;
}

typedef uint8_t block __attribute__((vector_size(16)));

/* Sets the bytes of a block that are control characters, quotes or backslashes. */
static inline block marks_at(const uint8_t *at)
{
	block text;

	memcpy(&text, at, sizeof(text));
	return (block)(text < 0x20) | (block)(text == '"') | (block)(text == '\\');
}

/* Returns the index of the first byte that is set, or 16. */
static inline size_t find_mark(block marks)
{
	uint64_t halves[2];

	memcpy(halves, &marks, sizeof(halves));
	if (halves[0])
		return (size_t)__builtin_ctzll(le64toh(halves[0])) / 8;
	return halves[1] ? 8 + (size_t)__builtin_ctzll(le64toh(halves[1])) / 8 : sizeof(marks);
}

/* To the next byte that means something in a string, or to the last fifteen: most of a value is
 * such text, so it is looked at many bytes at a time. */
static inline const uint8_t *after_text(const uint8_t *at, const uint8_t *end)
{
	while ((size_t)(end - at) >= sizeof(block)) {
		size_t plain = find_mark(marks_at(at));

		if (plain < sizeof(block))
			return at + plain;
		at += sizeof(block);
		/* A long string needs only one test for four blocks. */
		while (end - at >= 64 &&
		       find_mark(marks_at(at) | marks_at(at + 16) | marks_at(at + 32) |
				 marks_at(at + 48)) == sizeof(block))
			at += 64;
	}
	return at;
}

/* One that skip_text() stopped at, and the text behind it. */
static bool take_character(struct wire *wire)
{
	if (*wire->at < 0x20)
		return false;
	if (*wire->at != '\\') {
		wire->at++;
		return true;
	}
	if (wire_left(wire) < 2 || !strchr("\"\\/bfnrtu", wire->at[1]) || !wire->at[1])
		return false;
	wire->at = after_text(wire->at + 2, wire->end);
	return true;
}

/* Between the quotes, as written. */
static inline bool take_string(struct wire *wire, struct bytes *ret_text)
{
	const uint8_t *start;

	if (!take_byte(wire, '"'))
		return false;
	start = wire->at;
	wire->at = after_text(start, wire->end);
	while (wire->at < wire->end && *wire->at != '"')
		if (!take_character(wire))
			return false;
	*ret_text = bytes_of(start, (size_t)(wire->at - start));
	return take_byte(wire, '"');
}

static bool take_digits(struct wire *wire)
{
	const uint8_t *start = wire->at;

	while (wire->at < wire->end && *wire->at >= '0' && *wire->at <= '9')
		wire->at++;
	return wire->at > start;
}

static bool take_number(struct wire *wire)
{
	take_byte(wire, '-');
	if (!take_byte(wire, '0') && !take_digits(wire))
		return false;
	if (take_byte(wire, '.') && !take_digits(wire))
		return false;
	if (take_byte(wire, 'e') || take_byte(wire, 'E')) {
		if (!take_byte(wire, '+'))
			take_byte(wire, '-');
		return take_digits(wire);
	}
	return true;
}

static bool take_word(struct wire *wire, const char *word)
{
	struct bytes bytes;

	return wire_take_fixed(wire, strlen(word), &bytes) &&
	       bytes_equal(bytes, bytes_of_string(word));
}

/* A value that holds no others. */
static bool take_plain(struct wire *wire)
{
	struct bytes text;

	switch (wire->at == wire->end ? 0 : *wire->at) {
	case '"':
		return take_string(wire, &text);
	case 't':
		return take_word(wire, "true");
	case 'f':
		return take_word(wire, "false");
	case 'n':
		return take_word(wire, "null");
	default:
		return take_number(wire);
	}
}

struct nest { /* what is open: '{' or '[' */
	uint8_t open[CODEC_DEPTH_MAX];
	size_t depth;
};

/* Opens what begins here, or takes a plain value; false in ret_closed: something is open. */
static bool take_begin(struct wire *wire, struct nest *nest, bool *ret_closed)
{
	struct bytes name;
	uint8_t byte = wire->at == wire->end ? 0 : *wire->at;

	*ret_closed = true;
	if (byte != '{' && byte != '[')
		return take_plain(wire);
	wire->at++;
	if (take_byte(wire, byte == '{' ? '}' : ']'))
		return true;
	if (nest->depth == CODEC_DEPTH_MAX)
		return false;
	nest->open[nest->depth++] = byte;
	*ret_closed = false;
	return byte == '[' || (take_string(wire, &name) && take_byte(wire, ':'));
}

/* After a value: closes what ends, or stands before the next value. */
static bool take_after(struct wire *wire, struct nest *nest)
{
	while (nest->depth) {
		uint8_t open = nest->open[nest->depth - 1];
		struct bytes name;

		if (take_byte(wire, open == '{' ? '}' : ']')) {
			nest->depth--;
			continue;
		}
		if (!take_byte(wire, ','))
			return false;
		return open == '[' || (take_string(wire, &name) && take_byte(wire, ':'));
	}
	return true;
}

static bool take_value(struct wire *wire, struct bytes *ret_value)
{
	const uint8_t *start = wire->at;
	struct nest nest; /* zeroing all of it would cost more than a short value */
	bool closed;

	nest.depth = 0;
	do {
		if (!take_begin(wire, &nest, &closed))
			return false;
		if (closed && !take_after(wire, &nest))
			return false;
	} while (nest.depth);
	*ret_value = bytes_of(start, (size_t)(wire->at - start));
	return true;
}

static bool take_member(struct wire *wire, struct item *ret_item)
{
	const uint8_t *start = wire->at;

	*ret_item = (struct item){0};
	if (!take_string(wire, &ret_item->name) || !take_byte(wire, ':') ||
	    !take_value(wire, &ret_item->value))
		return false;
	ret_item->whole = bytes_of(start, (size_t)(wire->at - start));
	return true;
}

/* The next field, where it stands as it did: the same bytes in the same place mean the same. */
static bool take_known(struct wire *wire, const struct items *before, size_t at,
		       struct item *ret_item)
{
	struct bytes whole;

	if (!before || at >= before->count)
		return false;
	whole = before->list[at].whole;
	if (wire_left(wire) <= whole.size || memcmp(wire->at, whole.data, whole.size) != 0 ||
	    (wire->at[whole.size] != ',' && wire->at[whole.size] != '}'))
		return false;
	*ret_item = before->list[at];
	wire->at += whole.size;
	return true;
}

/* Behind the field of that name, if there was one. */
static size_t after_known(const struct items *before, size_t at, struct bytes name)
{
	for (size_t i = at; before && i < before->count; i++)
		if (bytes_equal(before->list[i].name, name))
			return i + 1;
	return at;
}

static bool take_element(struct wire *wire, struct item *ret_item)
{
	*ret_item = (struct item){0};
	if (!take_value(wire, &ret_item->value))
		return false;
	ret_item->whole = ret_item->value;
	return true;
}

static bool read_all(struct work *work, struct bytes text, bool list, struct items *ret_items)
{
	struct wire wire = wire_of(text);
	uint8_t close = list ? ']' : '}';
	size_t known = 0;

	*ret_items = (struct items){0};
	if (!take_byte(&wire, list ? '[' : '{'))
		return false;
	if (take_byte(&wire, close))
		return !wire_left(&wire);
	for (;;) {
		struct item item;

		if (take_known(&wire, work->before, known, &item))
			known++;
		else if (!(list ? take_element(&wire, &item) : take_member(&wire, &item)))
			return false;
		else
			known = after_known(work->before, known, item.name);
		if (!items_add(work, ret_items, item))
			return false;
		if (take_byte(&wire, close))
			return !wire_left(&wire);
		if (!take_byte(&wire, ','))
			return false;
	}
}

static bool read_fields(struct work *work, struct bytes container, struct items *ret_items)
{
	return read_all(work, container, false, ret_items);
}

static bool read_inside(struct work *work, const struct item *field, bool list,
			struct items *ret_items)
{
	return read_all(work, field->value, list, ret_items);
}

static bool read_text(struct bytes value, struct bytes *ret_text)
{
	struct wire wire = wire_of(value);

	return take_string(&wire, ret_text) && !wire_left(&wire);
}

static int compare_fields(const struct item *a, const struct item *b)
{
	return bytes_compare(a->name, b->name);
}

static bool put_joined(struct buffer *buffer, const char *brackets, const struct item *items,
		       size_t count)
{
	if (!buffer_append(buffer, bytes_of(brackets, 1)))
		return false;
	for (size_t i = 0; i < count; i++)
		if ((i && !buffer_append(buffer, BYTES_LITERAL(","))) ||
		    !buffer_append(buffer, items[i].whole))
			return false;
	return buffer_append(buffer, bytes_of(brackets + 1, 1));
}

static bool put_name(struct buffer *buffer, struct bytes name)
{
	return buffer_append(buffer, BYTES_LITERAL("\"")) && buffer_append(buffer, name) &&
	       buffer_append(buffer, BYTES_LITERAL("\":"));
}

static bool put_container(struct buffer *buffer, const struct item *items, size_t count)
{
	return put_joined(buffer, "{}", items, count);
}

static bool put_struct(struct buffer *buffer, struct frame frame, struct bytes container)
{
	return put_name(buffer, frame.name) && buffer_append(buffer, container);
}

/* What is read here can be written in one way only. */
static bool is_exact(const struct item *field)
{
	(void)field;
	return true;
}

static bool put_inside(struct buffer *buffer, struct frame frame, bool list,
		       const struct items *items)
{
	return put_name(buffer, frame.name) &&
	       put_joined(buffer, list ? "[]" : "{}", items->list, items->count);
}

const struct format format_json = {
	.format = OBJECT_JSON,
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
