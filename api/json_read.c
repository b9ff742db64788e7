/* SPDX-License-Identifier: Apache-2.0 */
/* json_read.c - converts a JSON value that json_scan() has validated to a protobuf message.
 *
 * The length of a nested message precedes it, but is known only at its end.  The converter
 * therefore reserves a fixed-size slot for each length.  A final pass replaces the slots with
 * varints and closes the gaps. */
#include "api/json.h"

#include "api/json_text.h"
#include "api/writer.h"

#include <assert.h>
#include <ctype.h>

struct slot {
	uint32_t next; /* the offset of the next slot in the output */
	uint32_t size; /* the final size of the nested message */
};

struct input {
	struct json_text text;
	struct buffer *out;
	size_t first, last; /* offsets of slots; 0 means none, because a tag precedes each */
	size_t spare;	    /* the bytes that the final pass will remove from closed slots */
	size_t depth;	    /* of messages */
};

/* --- protobuf output -------------------------------------------------------------------------- */

static bool append_varint(struct buffer *out, uint64_t value)
{
	uint8_t bytes[PB_VARINT_BYTES_MAX];

	return buffer_append(out, bytes_of(bytes, (size_t)(pb_put_varint(bytes, value) - bytes)));
}

static bool append_tag(struct buffer *out, const ProtobufCFieldDescriptor *field,
		       enum field_type type)
{
	return append_varint(out, pb_tag(field->id, type));
}

static struct slot slot_at(const struct buffer *out, size_t at)
{
	struct slot slot;

	memcpy(&slot, out->data + BUFFER_HEADROOM + at, sizeof(slot));
	return slot;
}

static void set_slot(struct buffer *out, size_t at, struct slot slot)
{
	memcpy(out->data + BUFFER_HEADROOM + at, &slot, sizeof(slot));
}

/* The state at the opening of a slot, which is needed to close it. */
struct opened {
	size_t at;
	size_t spare;
};

static bool open_slot(struct input *in, struct opened *ret_opened)
{
	const struct slot empty = {0};
	struct slot before;

	*ret_opened = (struct opened){in->out->size, in->spare};
	if (!buffer_append(in->out, bytes_of(&empty, sizeof(empty))))
		return false;
	if (in->last) {
		before = slot_at(in->out, in->last);
		before.next = (uint32_t)ret_opened->at;
		set_slot(in->out, in->last, before);
	} else {
		in->first = ret_opened->at;
	}
	in->last = ret_opened->at;
	return true;
}

static void close_slot(struct input *in, const struct opened *opened)
{
	struct slot slot = slot_at(in->out, opened->at);
	size_t written = in->out->size - opened->at - sizeof(slot);

	slot.size = (uint32_t)(written - (in->spare - opened->spare));
	set_slot(in->out, opened->at, slot);
	in->spare += sizeof(slot) - pb_varint_size(slot.size);
}

/* There must be a slot. */
static void close_gaps(struct input *in)
{
	uint8_t *data = in->out->data + BUFFER_HEADROOM;
	size_t from, to = in->first;

	for (size_t at = in->first; at;) {
		struct slot slot = slot_at(in->out, at);
		size_t end = slot.next ? slot.next : in->out->size;

		to = (size_t)(pb_put_varint(data + to, slot.size) - data);
		from = at + sizeof(slot);
		memmove(data + to, data + from, end - from);
		to += end - from;
		at = slot.next;
	}
	in->out->size = to;
}

/* --- values ----------------------------------------------------------------------------------- */

static const char *kind_name(const ProtobufCFieldDescriptor *field)
{
	switch ((int)field->type) {
	case PROTOBUF_C_TYPE_BOOL:
		return "bool";
	case PROTOBUF_C_TYPE_INT32:
		return "int32";
	case PROTOBUF_C_TYPE_UINT32:
		return "uint32";
	case PROTOBUF_C_TYPE_INT64:
		return "int64";
	case PROTOBUF_C_TYPE_UINT64:
		return "uint64";
	case PROTOBUF_C_TYPE_BYTES:
		return "bytes";
	case PROTOBUF_C_TYPE_STRING:
		return "string";
	default:
		assert(field->type == PROTOBUF_C_TYPE_ENUM);
		return "enum";
	}
}

/* Returns the next letter of a field's name in lowerCamelCase, or 0 at the end. */
static char camel_next(const char **name)
{
	bool is_begin = false;

	for (; **name == '_'; (*name)++)
		is_begin = true;
	if (!**name)
		return 0;
	return is_begin ? (char)toupper((unsigned char)*(*name)++) : *(*name)++;
}

static bool is_named(const ProtobufCFieldDescriptor *field, struct bytes name)
{
	const char *letter = field->name;
	size_t i = 0;

	if (bytes_equal(bytes_of_string(field->name), name))
		return true;
	while (i < name.size && name.data[i] && (char)name.data[i] == camel_next(&letter))
		i++;
	return i == name.size && !camel_next(&letter);
}

static bool refuse_value(struct input *in, const ProtobufCFieldDescriptor *field,
			 struct bytes token)
{
	char name[64];
	const char *letter = field->name;
	size_t size = 0;

	while (size < sizeof(name) - 1 && (name[size] = camel_next(&letter)))
		size++;
	name[size] = 0;
	return json_text_refuse(&in->text, token.data, "",
				"invalid value for %s field %s: ", kind_name(field), name) &&
	       json_text_quote(&in->text, token);
}

/* Returns whether the enum has a value with this name. */
static bool read_enum(const ProtobufCFieldDescriptor *field, struct bytes name, uint64_t *ret_value)
{
	const ProtobufCEnumDescriptor *type = field->descriptor;

	for (unsigned i = 0; i < type->n_values; i++) {
		if (!bytes_equal(bytes_of_string(type->values[i].name), name))
			continue;
		*ret_value = (uint64_t)(int64_t)type->values[i].value;
		return true;
	}
	return false;
}

static bool in_range(const ProtobufCFieldDescriptor *field, bool is_negative, uint64_t size)
{
	switch ((int)field->type) {
	case PROTOBUF_C_TYPE_UINT64:
		return !is_negative || !size;
	case PROTOBUF_C_TYPE_UINT32:
		return (!is_negative || !size) && size <= UINT32_MAX;
	case PROTOBUF_C_TYPE_INT64:
		return size <= (uint64_t)INT64_MAX + is_negative;
	default:
		return size <= (uint64_t)INT32_MAX + is_negative;
	}
}

/* Accepts a number, and also a quoted number unless the field is an enum. */
static bool read_integer(const ProtobufCFieldDescriptor *field, struct bytes token,
			 struct bytes text, uint64_t *ret_value)
{
	bool is_negative;
	uint64_t size;

	if (!json_text_integer(*token.data == '"' ? text : token, &is_negative, &size) ||
	    !in_range(field, is_negative, size))
		return false;
	*ret_value = is_negative ? 0 - size : size;
	return true;
}

/* Reads a field that is a varint in protobuf.  ret_is_none: the value is an unknown enum name. */
static bool read_number(struct input *in, const ProtobufCFieldDescriptor *field,
			uint64_t *ret_value, bool *ret_is_none)
{
	struct bytes token, text;
	bool ok;

	*ret_is_none = false;
	*ret_value = 0;
	if (!json_text_token(&in->text, in->out, &token, &text))
		return false;
	if (field->type == PROTOBUF_C_TYPE_BOOL) {
		*ret_value = *token.data == 't';
		ok = *token.data == 't' || *token.data == 'f';
	} else if (field->type == PROTOBUF_C_TYPE_ENUM && *token.data == '"') {
		*ret_is_none = !read_enum(field, text, ret_value);
		ok = true;
	} else {
		ok = read_integer(field, token, text, ret_value);
	}
	if (!ok)
		refuse_value(in, field, token);
	return ok;
}

/* The decoded string is in the output's unused capacity, with space for a tag and a length before
 * it. */
static bool read_bytes(struct input *in, const ProtobufCFieldDescriptor *field)
{
	bool is_in_oneof = field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF;
	struct bytes token, text;
	size_t size;

	if (!json_text_token(&in->text, in->out, &token, &text))
		return false;
	size = text.size;
	if (*token.data != '"' || (field->type == PROTOBUF_C_TYPE_BYTES &&
				   !json_text_base64((uint8_t *)(uintptr_t)text.data, &size))) {
		refuse_value(in, field, token);
		return false;
	}
	if (!size && !is_in_oneof && field->label != PROTOBUF_C_LABEL_REPEATED)
		return true;
	if (!append_tag(in->out, field, FIELD_BYTES) || !append_varint(in->out, size))
		return false;
	/* json_text_token() has reserved this memory. */
	memmove(buffer_end(in->out), text.data, size);
	in->out->size += size;
	return true;
}

/* --- messages --------------------------------------------------------------------------------- */

static bool read_message(struct input *in, const ProtobufCMessageDescriptor *type);

static bool is_number(const ProtobufCFieldDescriptor *field)
{
	return field->type != PROTOBUF_C_TYPE_MESSAGE && field->type != PROTOBUF_C_TYPE_BYTES &&
	       field->type != PROTOBUF_C_TYPE_STRING;
}

static bool read_inner(struct input *in, const ProtobufCFieldDescriptor *field)
{
	struct opened opened;

	if (!append_tag(in->out, field, FIELD_BYTES) || !open_slot(in, &opened) ||
	    !read_message(in, field->descriptor))
		return false;
	close_slot(in, &opened);
	return true;
}

static bool read_single(struct input *in, const ProtobufCFieldDescriptor *field)
{
	bool is_none;
	uint64_t value;

	if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		return read_inner(in, field);
	if (!is_number(field))
		return read_bytes(in, field);
	if (!read_number(in, field, &value, &is_none))
		return false;
	if (is_none || (!value && !(field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)))
		return true;
	return append_tag(in->out, field, FIELD_VARINT) && append_varint(in->out, value);
}

static bool read_packed(struct input *in, const ProtobufCFieldDescriptor *field)
{
	struct opened opened;

	if (!append_tag(in->out, field, FIELD_BYTES) || !open_slot(in, &opened))
		return false;
	while (!json_text_take(&in->text, ']')) {
		uint64_t value;
		bool is_none;

		if (!read_number(in, field, &value, &is_none) ||
		    (!is_none && !append_varint(in->out, value)))
			return false;
	}
	close_slot(in, &opened);
	return true;
}

static bool read_list(struct input *in, const ProtobufCFieldDescriptor *field)
{
	if (!json_text_open(&in->text, in->out, '['))
		return false;
	if (json_text_take(&in->text, ']'))
		return true;
	if (is_number(field))
		return read_packed(in, field);
	while (!json_text_take(&in->text, ']'))
		if (!read_single(in, field))
			return false;
	return true;
}

/* The fields of a message that have occurred. */
struct fields_present {
	uint64_t fields;
	uint64_t oneofs; /* one bit for each oneof, at the index of its first field */
};

static unsigned first_of_oneof(const ProtobufCMessageDescriptor *type, unsigned at)
{
	unsigned first = 0;

	while (!(type->fields[first].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) ||
	       type->fields[first].quantifier_offset != type->fields[at].quantifier_offset)
		first++;
	return first;
}

/* Returns the name of the message's oneof, which the descriptors lack. */
static const char *oneof_name(const ProtobufCMessageDescriptor *type)
{
	if (!strcmp(type->short_name, "Compare"))
		return "target_union";
	if (!strcmp(type->short_name, "WatchRequest"))
		return "request_union";
	return strcmp(type->short_name, "ResponseOp") ? "request" : "response";
}

/* token: the field's name as written. */
static bool read_field(struct input *in, const ProtobufCMessageDescriptor *type, unsigned at,
		       struct bytes token, struct fields_present *seen)
{
	const ProtobufCFieldDescriptor *field = &type->fields[at];
	uint64_t oneof;

	assert(at < 64);
	if (seen->fields >> at & 1) {
		json_text_refuse(&in->text, token.data, "", "duplicate field ");
		json_text_quote(&in->text, token);
		return false;
	}
	seen->fields |= UINT64_C(1) << at;
	if (json_text_take_null(&in->text))
		return true;
	if (field->label == PROTOBUF_C_LABEL_REPEATED)
		return read_list(in, field);
	if (!(field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
		return read_single(in, field);
	oneof = UINT64_C(1) << first_of_oneof(type, at);
	if (seen->oneofs & oneof) {
		json_text_refuse(&in->text, token.data, "", "error parsing ");
		json_text_quote(&in->text, token);
		buffer_append_format(in->text.problem, ", oneof %s.%s is already set", type->name,
				     oneof_name(type));
		return false;
	}
	seen->oneofs |= oneof;
	return read_single(in, field);
}

static bool read_message(struct input *in, const ProtobufCMessageDescriptor *type)
{
	struct fields_present seen = {0};

	if (in->depth == JSON_MESSAGES_MAX)
		return json_text_skip(&in->text, in->out);
	if (!json_text_open(&in->text, in->out, '{'))
		return false;
	in->depth++;
	while (!json_text_take(&in->text, '}')) {
		struct bytes token, name;
		unsigned at = 0;

		if (!json_text_token(&in->text, in->out, &token, &name))
			return false;
		while (at < type->n_fields && !is_named(&type->fields[at], name))
			at++;
		if (!(at < type->n_fields ? read_field(in, type, at, token, &seen)
					  : json_text_skip(&in->text, in->out)))
			return false;
	}
	in->depth--;
	return true;
}

enum err json_read(const ProtobufCMessageDescriptor *type, struct bytes value, struct buffer *out,
		   struct buffer *problem)
{
	struct buffer message = BUFFER_INIT(out->bytes_max);
	struct input in = {
		.text = {.all = value, .at = value.data, .problem = problem},
		.out = &message,
	};
	bool ok = !value.size || read_message(&in, type);

	if (ok) {
		if (in.first)
			close_gaps(&in);
		ok = buffer_append(out, buffer_bytes(&message));
	}
	buffer_fini(&message);
	if (ok)
		return ERR_OK;
	return problem->size ? ERR_MALFORMED : ERR_NOMEM;
}
