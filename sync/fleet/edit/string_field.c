/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/string_field.h"

#include "sync/core/object/schema.h"
#include "sync/fleet/edit/stored_walk.h"

#include <stdio.h>
#include <stdlib.h>

#define NOT_FOUND BYTES_LITERAL("")
#define ESCAPE_BYTES 7 /* "\u003c", and a NUL */

enum { ENTRY_KEY = 1, ENTRY_VALUE = 2 };

struct string_change {
	struct workspace *work;
	const char *pointer; /* the part that has not been followed yet */
	struct bytes text;
};

/* Removes the first token of the pointer, and returns it with a NUL after it. */
static bool take_token(struct string_change *change, struct bytes *ret_token)
{
	const char *at = change->pointer;
	char *token = workspace_array(change->work, strlen(at) + 1, 1);
	size_t size = 0;

	if (!token || *at != '/')
		return false;
	for (at++; *at && *at != '/'; at++) {
		if (*at != '~')
			token[size++] = *at;
		else if (at[1] == '0' || at[1] == '1')
			token[size++] = *++at == '0' ? '~' : '/';
		else
			return false;
	}
	change->pointer = at;
	*ret_token = bytes_of(token, size);
	return true;
}

static bool is_index(struct bytes token, size_t index)
{
	char text[24];

	snprintf(text, sizeof(text), "%zu", index);
	return slice_is(token, text);
}

/* --- JSON ------------------------------------------------------------------------------------- */

struct bytes string_field_escape(struct workspace *work, struct bytes text)
{
	static const char special[] = "\"\\\b\f\n\r\t", letters[] = "\"\\bfnrt";
	char *out = workspace_array(work, text.size + 1, ESCAPE_BYTES);
	size_t size = 0;

	for (size_t i = 0; out && i < text.size; i++) {
		struct bytes rest = bytes_of(text.data + i, text.size - i);
		unsigned code = text.data[i];
		const char *found = code ? strchr(special, (int)code) : NULL;

		if (key_starts_with(rest, "\u2028") || key_starts_with(rest, "\u2029")) {
			code = 0x2028 + (rest.data[2] & 1U);
			i += 2;
		}
		if (found) {
			out[size++] = '\\';
			out[size++] = letters[found - special];
		} else if (code < ' ' || code > 0xff || strchr("<>&", (int)code)) {
			size += (size_t)snprintf(out + size, ESCAPE_BYTES, "\\u%04x", code);
		} else {
			out[size++] = (char)code;
		}
	}
	return bytes_of(out, size);
}

static struct bytes find_json_child(struct workspace *work, struct bytes value, struct bytes token)
{
	struct bytes name = string_field_escape(work, token);
	struct stored_piece parent, child;

	if (!stored_walk_json(&value, &parent))
		return NOT_FOUND;
	if (key_starts_with(parent.whole, "{")) {
		struct bytes member = stored_walk_member(parent.content, name).whole;
		size_t head = name.size + strlen("\"\":");

		return member.size ? bytes_of(member.data + head, member.size - head) : NOT_FOUND;
	}
	for (size_t i = 0; stored_walk_json(&parent.content, &child); i++)
		if (key_starts_with(parent.whole, "[") && is_index(token, i))
			return child.whole;
	return NOT_FOUND;
}

static struct bytes replace_in_json(struct string_change change, struct bytes value)
{
	struct bytes part = value, token, quote = BYTES_LITERAL("\"");
	struct bytes text = string_field_escape(change.work, change.text);

	while (take_token(&change, &token))
		part = find_json_child(change.work, part, token);
	if (*change.pointer || !key_starts_with(part, "\""))
		return NOT_FOUND;
	return stored_walk_replace(change.work, value, part,
				   WORKSPACE_JOIN(change.work, quote, text, quote));
}

/* --- protobuf --------------------------------------------------------------------------------- */

static struct bytes replace_in_message(struct string_change change,
				       const struct schema_message *schema, struct bytes message);

/* Returns the new field with its tag. */
static struct bytes replace_in_content(struct string_change change,
				       const struct schema_field *field, uint32_t number,
				       struct bytes content)
{
	if (field->names.scalar == 's' && !*change.pointer)
		return workspace_field(change.work, number, change.text);
	content = replace_in_message(change, field->message, content);
	return content.size ? workspace_field(change.work, number, content) : NOT_FOUND;
}

/* The same for one occurrence of a field, if the pointer leads through that occurrence. */
static struct bytes replace_in_field(struct string_change change, const struct schema_field *field,
				     size_t index, struct bytes content)
{
	const struct field_names *names = &field->names;
	struct bytes token = {0};

	if (names->json_name.size &&
	    !(take_token(&change, &token) && bytes_equal(token, names->json_name)))
		return NOT_FOUND;
	/* Protobuf stores an empty string for a field that kubectl does not show. */
	if (names->mark == FIELD_ONE && !content.size && !names->json_keeps_zero)
		return NOT_FOUND;
	if (names->mark == FIELD_LIST && !(take_token(&change, &token) && is_index(token, index)))
		return NOT_FOUND;
	if (names->mark != FIELD_MAP)
		return replace_in_content(change, field, names->number, content);
	if (!take_token(&change, &token) ||
	    !bytes_equal(token, stored_proto_field(content, ENTRY_KEY)))
		return NOT_FOUND;
	content = replace_in_content(change, field, ENTRY_VALUE,
				     stored_proto_field(content, ENTRY_VALUE));
	if (!content.size)
		return NOT_FOUND;
	token = workspace_field(change.work, ENTRY_KEY, token);
	return workspace_field(change.work, names->number,
			       WORKSPACE_JOIN(change.work, token, content));
}

static struct bytes replace_in_message(struct string_change change,
				       const struct schema_message *schema, struct bytes message)
{
	struct bytes rest = message;
	uint32_t previous = 0;
	size_t index = 0;

	if (!schema || schema->form != SCHEMA_OBJECT)
		return NOT_FOUND;
	for (struct stored_piece field; stored_walk_proto(&rest, &field);) {
		const struct schema_field *known = schema_field(schema, field.number);
		struct bytes result = NOT_FOUND;

		/* The elements of a list are adjacent. */
		index = field.number == previous ? index + 1 : 0;
		previous = field.number;
		if (known && field.has_content)
			result = replace_in_field(change, known, index, field.content);
		if (result.size)
			return stored_walk_replace(change.work, message, field.whole, result);
	}
	return NOT_FOUND;
}

static struct bytes replace_in_envelope(struct string_change change,
					const struct stored_object *object)
{
	struct schema_field fields[] = {
		[ENVELOPE_OBJECT] = {
			.names.number = ENVELOPE_OBJECT,
			.message = schema_of_kind(object->type.api_version, object->type.kind)}};
	const struct schema_message schema = {.fields = fields, .field_count = ENVELOPE_OBJECT + 1};
	struct bytes envelope = stored_walk_envelope(object->value);
	struct bytes result = replace_in_message(change, &schema, envelope);

	return result.size ? stored_walk_replace(change.work, object->value, envelope, result)
			   : NOT_FOUND;
}

struct bytes string_field_replace(struct workspace *work, const struct stored_object *object,
				  const char *pointer, struct bytes text)
{
	const struct string_change change = {work, pointer, text};

	work->failed |= !schema_load();
	if (work->failed || strlen(pointer) > STRING_FIELD_POINTER_BYTES_MAX)
		return NOT_FOUND;
	return object->type.format == OBJECT_PROTO ? replace_in_envelope(change, object)
						   : replace_in_json(change, object->value);
}
