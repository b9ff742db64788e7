/* SPDX-License-Identifier: Apache-2.0 */
/* object_proto.c - the protobuf of a built-in kind as JSON, by the rules of its Go types. */
#include "sync/core/object/object_formats.h"

#include "api/reader.h"
#include "shim/base/slice.h"
#include "shim/base/time_text.h"
#include "shim/base/utf8.h"
#include "sync/core/object/schema.h"

#include <stdio.h>

#define SMALL_FIELDS_MAX 3 /* of the messages that read_small() reads */
#define GUESS_DEPTH_MAX 24 /* Below this depth, an unknown field is not tried as a message. */

enum { ENVELOPE_TYPE = 1, ENVELOPE_RAW };
enum { TYPE_API_VERSION = 1, TYPE_KIND };
enum { ENTRY_KEY = 1, ENTRY_VALUE };
enum { TIME_SECONDS = 1, TIME_NANOS };
enum { CHOICE_IS_STRING = 1, CHOICE_INTEGER, CHOICE_STRING };

static const struct schema_message unknown_message = {.form = SCHEMA_OBJECT};

static bool add_fields(struct object_decoder *decoder, json_t *parent,
		       const struct schema_message *message, struct bytes bytes);

/* Reads the first fields of a message by number.  An absent field is zero and empty. */
static bool read_small(struct bytes bytes, struct field fields[SMALL_FIELDS_MAX + 1])
{
	struct reader reader = reader_of(bytes);
	struct field field = {0};

	memset(fields, 0, (SMALL_FIELDS_MAX + 1) * sizeof(*fields));
	for (; reader_next(&reader, &field); field = (struct field){0})
		if (field.number <= SMALL_FIELDS_MAX)
			fields[field.number] = field;
	return !reader.malformed;
}

static json_t *time_value(const struct field *fields, bool has_microseconds)
{
	const int microseconds = has_microseconds ? (int)(fields[TIME_NANOS].value / 1000 % 1000000)
						  : TIME_NO_FRACTION;
	char text[TIME_TEXT_BYTES];

	if (!time_format((int64_t)fields[TIME_SECONDS].value, microseconds, text))
		return NULL;
	return json_string_nocheck(text);
}

/* Decodes a message that is a single value in JSON. */
static json_t *small_value(struct object_decoder *decoder, enum schema_form form,
			   struct bytes bytes)
{
	struct field fields[SMALL_FIELDS_MAX + 1];

	if (!read_small(bytes, fields))
		return NULL;
	switch (form) {
	case SCHEMA_TIME:
	case SCHEMA_MICRO_TIME:
		return bytes.size ? time_value(fields, form == SCHEMA_MICRO_TIME) : json_null();
	case SCHEMA_QUANTITY:
		return object_string(fields[1].bytes.size ? fields[1].bytes : BYTES_LITERAL("0"));
	case SCHEMA_INT_OR_STRING:
		return fields[CHOICE_IS_STRING].value
			       ? object_string(fields[CHOICE_STRING].bytes)
			       : json_integer((int32_t)fields[CHOICE_INTEGER].value);
	case SCHEMA_EMBEDDED:
		return fields[1].bytes.size ? object_from_document(decoder, fields[1].bytes)
					    : json_null();
	case SCHEMA_OBJECT:
	case SCHEMA_LIST:
		break;
	}
	return NULL;
}

static json_t *message_value(struct object_decoder *decoder, const struct schema_message *message,
			     struct bytes bytes)
{
	json_t *value;

	if (message->form != SCHEMA_OBJECT && message->form != SCHEMA_LIST)
		return small_value(decoder, message->form, bytes);
	value = message->form == SCHEMA_LIST ? json_array() : json_object();
	if (value && add_fields(decoder, value, message, bytes))
		return value;
	json_decref(value);
	return NULL;
}

static bool is_varint(const struct schema_field *known)
{
	return known->names.scalar == 'i' || known->names.scalar == 't';
}

static json_t *field_value(struct object_decoder *decoder, const struct schema_field *known,
			   const struct field *field)
{
	/* An absent value of a map entry has the number 0, and fits every type. */
	if (field->number && field->type != (is_varint(known) ? FIELD_VARINT : FIELD_BYTES))
		return NULL;
	switch (known->names.scalar) {
	case 's':
		return object_text(decoder, field->bytes);
	case 'b':
		return object_binary(decoder, field->bytes);
	case 't':
		return json_boolean(field->value);
	case 'i':
		return json_integer((json_int_t)field->value);
	default: /* Kubernetes' API conventions rule out floats. */
		return known->message ? message_value(decoder, known->message, field->bytes) : NULL;
	}
}

/* Takes ownership of `value`, which may be NULL after a failure. */
static bool set_member(json_t *parent, struct bytes name, json_t *value)
{
	return !json_object_setn_new_nocheck(parent, (const char *)name.data, name.size, value);
}

/* The array or object that collects the occurrences of a repeated field. */
static json_t *collection_of(json_t *parent, const struct field_names *names)
{
	json_t *collection;

	if (json_is_array(parent))
		return parent;
	collection = json_object_getn(parent, (const char *)names->json_name.data,
				      names->json_name.size);
	if (collection)
		return collection;
	collection = names->mark == FIELD_MAP ? json_object() : json_array();
	return set_member(parent, names->json_name, collection) ? collection : NULL;
}

static bool add_entry(struct object_decoder *decoder, json_t *map, const struct schema_field *known,
		      const struct field *field)
{
	struct field entry[SMALL_FIELDS_MAX + 1];
	struct bytes key;

	if (field->type != FIELD_BYTES || !read_small(field->bytes, entry))
		return false;
	key = entry[ENTRY_KEY].bytes;
	return !json_object_setn_new(map, key.size ? (const char *)key.data : "", key.size,
				     field_value(decoder, known, &entry[ENTRY_VALUE]));
}

static bool is_zero(const struct field *field)
{
	return field->type == FIELD_BYTES ? !field->bytes.size : !field->value;
}

static bool add_field(struct object_decoder *decoder, json_t *parent,
		      const struct schema_field *known, const struct field *field)
{
	const struct field_names *names = &known->names;
	json_t *value;

	if (names->mark == FIELD_MAP)
		return add_entry(decoder, collection_of(parent, names), known, field);
	if (names->mark == FIELD_LIST)
		return !json_array_append_new(collection_of(parent, names),
					      field_value(decoder, known, field));
	if (!names->json_name.size)
		return known->message && field->type == FIELD_BYTES &&
		       add_fields(decoder, parent, known->message, field->bytes);
	if (names->scalar && !names->json_keeps_zero && is_zero(field) && !decoder->part) {
		/* As in Go, the last occurrence of a field counts. */
		json_object_deln(parent, (const char *)names->json_name.data,
				 names->json_name.size);
		return true;
	}
	value = field_value(decoder, known, field);
	return json_is_null(value) || set_member(parent, names->json_name, value);
}

static bool looks_like_text(struct bytes bytes)
{
	/* A line feed at the start is more likely the tag of a message's first field. */
	for (size_t i = 0; i < bytes.size; i++)
		if (bytes.data[i] < ' ' && (!i || (bytes.data[i] != '\n' && bytes.data[i] != '\t')))
			return false;
	return utf8_is_valid(bytes);
}

static json_t *guess_value(struct object_decoder *decoder, const struct field *field)
{
	json_t *message = NULL;

	if (field->type == FIELD_GROUP || field->type == FIELD_GROUP_END)
		return NULL;
	if (field->type != FIELD_BYTES)
		return json_integer((json_int_t)field->value);
	if (decoder->depth < GUESS_DEPTH_MAX && !looks_like_text(field->bytes))
		message = message_value(decoder, &unknown_message, field->bytes);
	return message ? message : object_binary(decoder, field->bytes);
}

/* An unknown field is named by its number, and becomes a list if it occurs again. */
static bool add_unknown(struct object_decoder *decoder, json_t *parent, const struct field *field)
{
	json_t *value = guess_value(decoder, field), *earlier;
	char name[16];

	snprintf(name, sizeof(name), "%u", field->number);
	earlier = json_object_get(parent, name);
	if (json_is_array(earlier))
		return !json_array_append_new(earlier, value);
	return value && !json_object_set_new(parent, name,
					     earlier ? json_pack("[Oo]", earlier, value) : value);
}

static bool add_fields(struct object_decoder *decoder, json_t *parent,
		       const struct schema_message *message, struct bytes bytes)
{
	struct reader reader = reader_of(bytes);
	bool ok = decoder->depth < OBJECT_JSON_DEPTH_MAX;
	struct field field = {0};

	decoder->depth++;
	for (; ok && reader_next(&reader, &field); field = (struct field){0}) {
		const struct schema_field *known = schema_field(message, field.number);

		if (!field.number || !decoder->values_left) {
			ok = false;
		} else if (!known && decoder->part) {
			decoder->values_left--;
			ok = add_unknown(decoder, parent, &field);
		} else if (!known) {
			decoder->has_unknown_fields |= !is_zero(&field);
		} else if (!known->is_managed_fields || !decoder->skip_managed_fields) {
			decoder->values_left--;
			ok = add_field(decoder, parent, known, &field);
		}
	}
	decoder->depth--;
	return ok && !reader.malformed;
}

json_t *object_from_proto(struct object_decoder *decoder, struct bytes envelope)
{
	struct field parts[SMALL_FIELDS_MAX + 1], type[SMALL_FIELDS_MAX + 1];
	const struct schema_message *message;
	json_t *object;

	if (!schema_load() || !read_small(envelope, parts) || !parts[ENVELOPE_RAW].number ||
	    !read_small(parts[ENVELOPE_TYPE].bytes, type) || !type[TYPE_KIND].bytes.size)
		return NULL;
	message = schema_of_kind(type[TYPE_API_VERSION].bytes, type[TYPE_KIND].bytes);
	decoder->is_unknown_kind = !message;
	if (!message || message->form != SCHEMA_OBJECT)
		return NULL;
	object = json_object();
	if (set_member(object, BYTES_LITERAL("apiVersion"),
		       object_string(type[TYPE_API_VERSION].bytes)) &&
	    set_member(object, BYTES_LITERAL("kind"), object_string(type[TYPE_KIND].bytes)) &&
	    add_fields(decoder, object, message, parts[ENVELOPE_RAW].bytes))
		return object;
	json_decref(object);
	return NULL;
}

static const struct schema_message *message_of_part(const struct object_part *part)
{
	const struct schema_message *kind;
	struct field_names field;

	if (slice_is(part->field, "metadata"))
		return schema_of_kind(BYTES_LITERAL("meta/v1"), BYTES_LITERAL("ObjectMeta"));
	kind = schema_of_kind(part->api_version, part->kind);
	if (!kind || !part->field.size)
		return kind;
	return fields_by_name(kind->names, part->field, &field) ? kind->fields[field.number].message
								: NULL;
}

json_t *object_from_proto_part(struct object_decoder *decoder)
{
	const struct schema_message *message;

	if (!schema_load())
		return NULL;
	message = message_of_part(decoder->part);
	return message_value(decoder, message ? message : &unknown_message, decoder->part->bytes);
}
