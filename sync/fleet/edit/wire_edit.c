/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/wire_edit.h"

#include "api/reader.h"

#define MAGIC BYTES_LITERAL("k8s\0")

enum { ENVELOPE_OBJECT = 2 };

static struct bytes envelope_of(struct bytes value)
{
	if (value.size < MAGIC.size || !bytes_equal(bytes_of(value.data, MAGIC.size), MAGIC))
		return BYTES_LITERAL("");
	return bytes_of(value.data + MAGIC.size, value.size - MAGIC.size);
}

struct bytes wire_edit_part(struct bytes value, uint32_t number)
{
	return stored_proto_field(stored_proto_field(envelope_of(value), ENVELOPE_OBJECT), number);
}

struct bytes wire_edit_with_part(struct workspace *work, struct bytes value, uint32_t number,
				 struct bytes content)
{
	struct bytes envelope = envelope_of(value), object;

	if (!envelope.size)
		return value;
	object = wire_edit_replace(work, stored_proto_field(envelope, ENVELOPE_OBJECT), number,
				   workspace_field(work, number, content));
	return WORKSPACE_JOIN(work, MAGIC,
			      wire_edit_replace(work, envelope, ENVELOPE_OBJECT,
						workspace_field(work, ENVELOPE_OBJECT, object)));
}

/* The size of the leading fields that have a lower number. */
static size_t size_before(struct bytes message, uint32_t number)
{
	struct reader reader = reader_of(message);
	struct field field;
	size_t size = 0;

	while (reader_next(&reader, &field) && field.number < number)
		size = (size_t)(reader.at - message.data);
	return size;
}

static struct bytes splice_fields(struct workspace *work, struct bytes message, uint32_t first,
				  uint32_t end, struct bytes fields)
{
	size_t rest = size_before(message, end);

	if (!message.size)
		return fields;
	return WORKSPACE_JOIN(work, bytes_of(message.data, size_before(message, first)), fields,
			      bytes_of(message.data + rest, message.size - rest));
}

struct bytes wire_edit_replace(struct workspace *work, struct bytes message, uint32_t number,
			       struct bytes fields)
{
	return splice_fields(work, message, number, number + 1, fields);
}

struct bytes wire_edit_set_text(struct workspace *work, struct bytes message, uint32_t number,
				const char *text)
{
	return wire_edit_replace(work, message, number,
				 workspace_field(work, number, bytes_of_string(text)));
}

struct bytes wire_edit_append(struct workspace *work, struct bytes message, uint32_t number,
			      struct bytes content)
{
	return splice_fields(work, message, number + 1, number + 1,
			     workspace_field(work, number, content));
}

struct bytes wire_edit_each(struct workspace *work, struct bytes message, uint32_t number,
			    wire_edit_fn *fn, const void *context)
{
	struct reader reader = reader_of(message);
	size_t count = 0, capacity = 0;
	struct bytes *list = NULL;
	struct field field;

	while (reader_next(&reader, &field))
		if (field.number == number && field.type == FIELD_BYTES &&
		    workspace_grow(work, &list, count, &capacity, sizeof(*list)))
			list[count++] =
				workspace_field(work, number, fn(work, field.bytes, context));
	return wire_edit_replace(work, message, number, workspace_join(work, list, count));
}
