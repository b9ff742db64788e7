/* SPDX-License-Identifier: Apache-2.0 */
#include "api/json.h"

#include "api/reader.h"
#include "shim/base/base64.h"

#include <assert.h>
#include <inttypes.h>

static bool write_escaped(uint8_t c, struct buffer *out)
{
	static const char letters[] = "btn\0fr"; /* the escapes of bytes 8 to 13 */

	if (c == '"' || c == '\\')
		return buffer_append_format(out, "\\%c", c);
	if (c >= 8 && c <= 13 && letters[c - 8])
		return buffer_append_format(out, "\\%c", letters[c - 8]);
	return buffer_append_format(out, "\\u%04x", c);
}

bool json_write_string(struct bytes text, struct buffer *out)
{
	size_t begin = 0;
	bool ok = buffer_append(out, BYTES_LITERAL("\""));

	for (size_t i = 0; ok && i < text.size; i++) {
		uint8_t c = text.data[i];

		if (c >= 0x20 && c != '"' && c != '\\')
			continue;
		ok = buffer_append(out, bytes_of(text.data + begin, i - begin)) &&
		     write_escaped(c, out);
		begin = i + 1;
	}
	return ok && buffer_append(out, bytes_of(text.data + begin, text.size - begin)) &&
	       buffer_append(out, BYTES_LITERAL("\""));
}

static bool write_base64(struct bytes bytes, struct buffer *out)
{
	if (!buffer_append(out, BYTES_LITERAL("\"")) ||
	    !buffer_reserve(out, BASE64_BYTES(bytes.size)))
		return false;
	out->size += base64_encode((char *)buffer_end(out), bytes, BASE64_STANDARD);
	return buffer_append(out, BYTES_LITERAL("\""));
}

static bool write_enum(const ProtobufCEnumDescriptor *type, int32_t number, struct buffer *out)
{
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(type, number);

	return value ? buffer_append_format(out, "\"%s\"", value->name)
		     : buffer_append_format(out, "%" PRId32, number);
}

static bool write_number(const ProtobufCFieldDescriptor *field, uint64_t value, struct buffer *out)
{
	switch ((int)field->type) {
	case PROTOBUF_C_TYPE_BOOL:
		return buffer_append_format(out, "%s", value ? "true" : "false");
	case PROTOBUF_C_TYPE_INT32:
		return buffer_append_format(out, "%" PRId32, (int32_t)value);
	case PROTOBUF_C_TYPE_UINT32:
		return buffer_append_format(out, "%" PRIu32, (uint32_t)value);
	case PROTOBUF_C_TYPE_INT64:
		return buffer_append_format(out, "\"%" PRId64 "\"", (int64_t)value);
	case PROTOBUF_C_TYPE_UINT64:
		return buffer_append_format(out, "\"%" PRIu64 "\"", value);
	default:
		assert(field->type == PROTOBUF_C_TYPE_ENUM);
		return write_enum(field->descriptor, (int32_t)value, out);
	}
}

static bool is_number(const ProtobufCFieldDescriptor *field)
{
	return field->type != PROTOBUF_C_TYPE_MESSAGE && field->type != PROTOBUF_C_TYPE_BYTES &&
	       field->type != PROTOBUF_C_TYPE_STRING;
}

static bool write_value(const ProtobufCFieldDescriptor *field, const struct field *value,
			struct buffer *out)
{
	if (is_number(field))
		return write_number(field, value->value, out);
	if (field->type == PROTOBUF_C_TYPE_MESSAGE)
		return json_write(field->descriptor, value->bytes, out);
	return field->type == PROTOBUF_C_TYPE_BYTES ? write_base64(value->bytes, out)
						    : json_write_string(value->bytes, out);
}

/* Finds the next occurrence of the field that has the right wire type or is a packed list. */
static bool next_of(const ProtobufCFieldDescriptor *field, struct reader *reader,
		    struct field *ret_value)
{
	bool may_be_packed = field->label == PROTOBUF_C_LABEL_REPEATED;

	while (reader_next(reader, ret_value))
		if (ret_value->number == field->id &&
		    (is_number(field) ? ret_value->type == FIELD_VARINT ||
						(may_be_packed && ret_value->type == FIELD_BYTES)
				      : ret_value->type == FIELD_BYTES))
			return true;
	return false;
}

static bool write_name(const ProtobufCFieldDescriptor *field, bool *is_first, struct buffer *out)
{
	const char *comma = *is_first ? "" : ",";

	*is_first = false;
	return buffer_append_format(out, "%s\"%s\":", comma, field->name);
}

static bool write_packed(const ProtobufCFieldDescriptor *field, struct bytes numbers,
			 bool *is_first, struct buffer *out)
{
	uint64_t value = 0;
	unsigned shift = 0;

	for (size_t i = 0; i < numbers.size; i++) {
		value |= shift < 64 ? (uint64_t)(numbers.data[i] & 0x7f) << shift : 0;
		shift += 7;
		if (numbers.data[i] & 0x80)
			continue;
		if ((!*is_first && !buffer_append(out, BYTES_LITERAL(","))) ||
		    !write_number(field, value, out))
			return false;
		*is_first = false;
		value = shift = 0;
	}
	return true;
}

static bool write_list(const ProtobufCFieldDescriptor *field, struct bytes message, bool *is_first,
		       struct buffer *out)
{
	struct reader reader = reader_of(message);
	bool is_begin = true;
	struct field value;

	if (!next_of(field, &reader, &value))
		return true;
	if (!write_name(field, is_first, out) || !buffer_append(out, BYTES_LITERAL("[")))
		return false;
	do {
		if (is_number(field) && value.type == FIELD_BYTES) {
			if (!write_packed(field, value.bytes, &is_begin, out))
				return false;
			continue;
		}
		if ((!is_begin && !buffer_append(out, BYTES_LITERAL(","))) ||
		    !write_value(field, &value, out))
			return false;
		is_begin = false;
	} while (next_of(field, &reader, &value));
	return buffer_append(out, BYTES_LITERAL("]"));
}

static bool write_field(const ProtobufCFieldDescriptor *field, struct bytes message, bool *is_first,
			struct buffer *out)
{
	struct reader reader = reader_of(message);
	struct field value, last = {0};
	bool is_default;

	while (next_of(field, &reader, &value))
		last = value;
	is_default = is_number(field) ? !last.value : !last.bytes.size;
	/* A message or a member of a oneof is written even if it has its default value. */
	if (!last.number || (is_default && field->type != PROTOBUF_C_TYPE_MESSAGE &&
			     !(field->flags & PROTOBUF_C_FIELD_FLAG_ONEOF)))
		return true;
	return write_name(field, is_first, out) && write_value(field, &last, out);
}

bool json_write(const ProtobufCMessageDescriptor *type, struct bytes message, struct buffer *out)
{
	bool is_first = true;
	bool ok = buffer_append(out, BYTES_LITERAL("{"));

	for (unsigned i = 0; ok && i < type->n_fields; i++) {
		const ProtobufCFieldDescriptor *field = &type->fields[i];

		ok = field->label == PROTOBUF_C_LABEL_REPEATED
			     ? write_list(field, message, &is_first, out)
			     : write_field(field, message, &is_first, out);
	}
	return ok && buffer_append(out, BYTES_LITERAL("}"));
}
