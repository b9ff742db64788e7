/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/stored_walk.h"

#include "api/reader.h"

static struct bytes after(struct bytes text, size_t size)
{
	return size ? bytes_of(text.data + size, text.size - size) : text;
}

bool stored_walk_json(struct bytes *rest, struct stored_piece *ret_piece)
{
	size_t at = 0, open = 0, close = 0, depth = 0;
	bool is_quoted = false;

	if (!rest->size)
		return false;
	for (; at < rest->size && (is_quoted || depth || rest->data[at] != ','); at++) {
		uint8_t c = rest->data[at];

		if (c == '"')
			is_quoted = !is_quoted;
		else if (is_quoted)
			at += c == '\\' && at + 1 < rest->size;
		else if ((c == '{' || c == '[') && !depth++)
			open = close = at + 1;
		else if ((c == '}' || c == ']') && depth && !--depth)
			close = at;
	}
	*ret_piece = (struct stored_piece){bytes_of(rest->data, at),
					   bytes_of(rest->data + open, close - open), 0, open > 0};
	*rest = after(*rest, at);
	slice_skip(rest, ",");
	return true;
}

bool stored_walk_proto(struct bytes *rest, struct stored_piece *ret_piece)
{
	struct reader reader = reader_of(*rest);
	struct field field;

	if (!reader_next(&reader, &field))
		return false;
	*ret_piece = (struct stored_piece){bytes_of(rest->data, (size_t)(reader.at - rest->data)),
					   field.type == FIELD_BYTES ? field.bytes
								     : bytes_of(rest->data, 0),
					   field.number, field.type == FIELD_BYTES};
	*rest = after(*rest, ret_piece->whole.size);
	return true;
}

struct stored_piece stored_walk_member(struct bytes members, struct bytes name)
{
	struct stored_piece piece = {.whole.data = members.data};

	while (stored_walk_json(&members, &piece))
		if (piece.whole.size > name.size &&
		    key_starts_with(after(piece.whole, name.size + 1), "\":") &&
		    bytes_equal(bytes_of(piece.whole.data + 1, name.size), name))
			return piece;
	return (struct stored_piece){.whole = after(piece.whole, piece.whole.size)};
}

struct stored_piece stored_walk_field(struct bytes message, uint32_t number)
{
	struct stored_piece found = {.whole.data = message.data}, piece;

	while (stored_walk_proto(&message, &piece)) {
		if (piece.number == number) {
			piece.whole =
				bytes_of(found.whole.data, found.whole.size + piece.whole.size);
			piece.has_content |= found.whole.size > 0;
			found = piece;
		} else if (piece.number < number && !found.whole.size) {
			found.whole.data = message.data;
		} else {
			break;
		}
	}
	return found;
}

struct bytes stored_walk_envelope(struct bytes value)
{
	if (value.size < ENVELOPE_MAGIC.size ||
	    !bytes_equal(bytes_of(value.data, ENVELOPE_MAGIC.size), ENVELOPE_MAGIC))
		return BYTES_LITERAL("");
	return after(value, ENVELOPE_MAGIC.size);
}

struct bytes stored_walk_replace(struct workspace *work, struct bytes all, struct bytes part,
				 struct bytes with)
{
	size_t before = all.size ? (size_t)(part.data - all.data) : 0;

	return WORKSPACE_JOIN(work, bytes_of(all.data, before), with,
			      after(all, before + part.size));
}
