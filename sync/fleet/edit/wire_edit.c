/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/wire_edit.h"

#include "sync/fleet/edit/stored_walk.h"

struct bytes wire_edit_part(struct bytes value, uint32_t number)
{
	return stored_proto_field(stored_proto_field(stored_walk_envelope(value), ENVELOPE_OBJECT),
				  number);
}

struct bytes wire_edit_with_part(struct workspace *work, struct bytes value, uint32_t number,
				 struct bytes content)
{
	struct bytes envelope = stored_walk_envelope(value), object;

	if (!envelope.size)
		return value;
	object = wire_edit_replace(work, stored_proto_field(envelope, ENVELOPE_OBJECT), number,
				   workspace_field(work, number, content));
	return WORKSPACE_JOIN(work, ENVELOPE_MAGIC,
			      wire_edit_replace(work, envelope, ENVELOPE_OBJECT,
						workspace_field(work, ENVELOPE_OBJECT, object)));
}

struct bytes wire_edit_replace(struct workspace *work, struct bytes message, uint32_t number,
			       struct bytes fields)
{
	const uint8_t *start = stored_walk_field(message, number).whole.data;
	const uint8_t *end = stored_walk_field(message, number + 1).whole.data;

	return stored_walk_replace(work, message, bytes_of(start, (size_t)(end - start)), fields);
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
	struct bytes place = bytes_of(stored_walk_field(message, number + 1).whole.data, 0);

	return stored_walk_replace(work, message, place, workspace_field(work, number, content));
}

struct bytes wire_edit_each(struct workspace *work, struct bytes message, uint32_t number,
			    wire_edit_fn *fn, const void *context)
{
	size_t count = 0, capacity = 0;
	struct bytes *list = NULL, rest = message;

	for (struct stored_piece field; stored_walk_proto(&rest, &field);)
		if (field.number == number && field.has_content &&
		    workspace_grow(work, &list, count, &capacity, sizeof(*list)))
			list[count++] =
				workspace_field(work, number, fn(work, field.content, context));
	return wire_edit_replace(work, message, number, workspace_join(work, list, count));
}
