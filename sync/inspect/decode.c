/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/decode.h"

#include "shim/base/base64.h"
#include "shim/base/limits.h"
#include "shim/base/slice.h"
#include "shim/base/utf8.h"
#include "shim/output/out.h"
#include "sync/core/codec/cbor.h"
#include "sync/core/limits.h"
#include "sync/core/object/object_display.h"
#include "sync/core/object/object_json.h"

#include <stdlib.h>
#include <string.h>

#define BASE64_SHOWN_BYTES 48 /* of bytes that nothing reads, unless all are wanted */
#define CRD_VERSIONS_MAX 16   /* Converting a definition repeats its schema for each version. */

/* --- texts and bytes -------------------------------------------------------------------------- */

static bool decode_is_text(struct bytes bytes)
{
	if (!utf8_is_valid(bytes))
		return false;
	for (size_t i = 0; i < bytes.size; i++)
		if (bytes.data[i] < ' ' && bytes.data[i] != '\n' && bytes.data[i] != '\t')
			return false;
	return true;
}

static json_t *base64(struct bytes bytes, bool full)
{
	size_t shown = full || bytes.size <= BASE64_SHOWN_BYTES ? bytes.size : BASE64_SHOWN_BYTES;
	char *text = malloc(BASE64_BYTES(shown));
	json_t *value = NULL;

	if (!text)
		return NULL;
	base64_encode(text, bytes_of(bytes.data, shown), BASE64_STANDARD);
	value = shown == bytes.size ? json_sprintf("base64:%s", text)
				    : json_sprintf("base64:%s... (%zu bytes)", text, bytes.size);
	free(text);
	return value;
}

json_t *decode_text(struct bytes text, bool full)
{
	size_t size;

	if (!text.size)
		return json_string("");
	if (!decode_is_text(text))
		return base64(text, full);
	if (full || text.size <= INSPECT_TEXT_BYTES_MAX)
		return out_json_text(text);
	size = utf8_fit(text, INSPECT_TEXT_BYTES_MAX);
	return json_sprintf("%.*s... (%zu bytes)", (int)size, (const char *)text.data, text.size);
}

static json_t *whole_string(struct bytes bytes)
{
	return decode_text(bytes, true);
}

/* Shortens only binary data, because cut_texts() shortens the texts of all encodings. */
static json_t *short_string(struct bytes bytes)
{
	return decode_text(bytes, decode_is_text(bytes));
}

/* --- trees ------------------------------------------------------------------------------------ */

/* A tree cannot be printed if it is too deep, or if a name contains a NUL. */
static bool is_printable(json_t *tree, unsigned depth)
{
	if (depth == DECODE_DEPTH_MAX)
		return false;
	for (void *at = json_object_iter(tree); at; at = json_object_iter_next(tree, at))
		if (strlen(json_object_iter_key(at)) != json_object_iter_key_len(at) ||
		    !is_printable(json_object_iter_value(at), depth + 1))
			return false;
	for (size_t i = 0; i < json_array_size(tree); i++)
		if (!is_printable(json_array_get(tree, i), depth + 1))
			return false;
	return true;
}

static json_t *cut_texts(json_t *tree)
{
	const char *name;
	json_t *value;
	size_t i;

	if (json_is_string(tree) && json_string_length(tree) > INSPECT_TEXT_BYTES_MAX) {
		value = decode_text(bytes_of(json_string_value(tree), json_string_length(tree)),
				    false);
		json_decref(tree);
		return value;
	}
	json_object_foreach(tree, name, value)
	{
		json_object_set_new(tree, name, cut_texts(json_incref(value)));
	}
	json_array_foreach(tree, i, value)
	{
		json_array_set_new(tree, i, cut_texts(json_incref(value)));
	}
	return tree;
}

static json_t *take_out(json_t *tree, json_t *member)
{
	json_incref(member);
	json_decref(tree);
	return member;
}

/* --- columns ---------------------------------------------------------------------------------- */

static bool is_map(const struct column_id *id)
{
	return slice_is(id->sub, "labels") || slice_is(id->sub, "annotations") ||
	       (!id->sub.size &&
		(slice_is(id->field, "data") || slice_is(id->field, "binaryData") ||
		 slice_is(id->field, "stringData")));
}

static json_t *only_member(const json_t *object)
{
	return json_object_size(object) == 1
		       ? json_object_iter_value(json_object_iter((json_t *)object))
		       : NULL;
}

/* A column of JSON is a value, or a name and a value as they appear in an object. */
static json_t *json_value(struct object_part part)
{
	struct buffer buffer = BUFFER_INIT(CALL_ARENA_BYTES_MAX);
	json_t *tree = object_json_decode_part(&part);

	if (!tree && buffer_append(&buffer, BYTES_LITERAL("{")) &&
	    buffer_append(&buffer, part.bytes) && buffer_append(&buffer, BYTES_LITERAL("}"))) {
		part.bytes = buffer_bytes(&buffer);
		tree = object_json_decode_part(&part);
		tree = take_out(tree, json_object_iter_value(json_object_iter(tree)));
	}
	buffer_fini(&buffer);
	return tree;
}

/* A column of CBOR is a value, or a name followed by a value. */
static json_t *cbor_value(struct object_part part)
{
	struct wire wire = wire_of(part.bytes);
	struct cbor_head head;

	if (cbor_take_head(&wire, &head) &&
	    (head.major == MAJOR_BYTES || head.major == MAJOR_TEXT) &&
	    head.number < wire_left(&wire)) {
		size_t size = wire_left(&wire) - (size_t)head.number;

		part.bytes = bytes_of(part.bytes.data + part.bytes.size - size, size);
	}
	part.encoding = OBJECT_PART_CBOR;
	return object_json_decode_part(&part);
}

/* A column of protobuf includes the tag of its own field. */
static json_t *proto_value(struct object_part part, const struct column *column)
{
	bool entry = column->id.part == PART_ENTRY;
	json_t *tree, *inner = NULL;

	part.encoding = OBJECT_PART_PROTO;
	if (column->id.sub.size || column->id.part == PART_REST)
		part.field = column->id.field;
	tree = object_json_decode_part(&part);
	if (column->id.part == PART_REST || !only_member(tree))
		return tree;
	tree = take_out(tree, only_member(tree));
	if (entry && is_map(&column->id)) /* a message of key and value where nobody knew better */
		inner = json_object_get(tree, "2") ? json_object_get(tree, "2") : only_member(tree);
	else if (entry && json_array_size(tree) == 1)
		inner = json_array_get(tree, 0);
	return inner ? take_out(tree, inner) : tree;
}

/* A CustomResourceDefinition is stored as v1beta1, whose spec differs from that in manifests. */
static bool convert_definition(json_t *spec, const struct object_type *type)
{
	static const char stored[] = "apiextensions.k8s.io/v1beta1";
	size_t versions = json_array_size(json_object_get(spec, "versions"));
	json_t *object;
	bool ok;

	if (!slice_is(type->api_version, stored) || !versions || versions > CRD_VERSIONS_MAX)
		return true;
	object = json_pack("{sssO}", "apiVersion", stored, "spec", spec);
	ok = object && object_display_as_served(object);
	json_decref(object);
	return ok;
}

static json_t *decode_value(const struct column *column, const struct object_type *type, bool full)
{
	const struct object_part part = {
		.encoding = OBJECT_PART_JSON,
		.bytes = column->bytes,
		.api_version = type->api_version,
		.kind = type->kind,
		.values_max = DECODE_VALUES_MAX,
		.string = full ? whole_string : short_string,
	};
	json_t *tree = type->format == OBJECT_PROTO  ? proto_value(part, column)
		       : type->format == OBJECT_CBOR ? cbor_value(part)
						     : json_value(part);

	if (tree && is_printable(tree, 0)) {
		tree = full ? tree : cut_texts(tree);
		if (convert_definition(tree, type))
			return tree;
	}
	json_decref(tree);
	return decode_text(column->bytes, full);
}

/* Names as anybody may have written them: not always text. */
static json_t *decode_type(const struct object_type *type, bool full)
{
	struct buffer name = BUFFER_INIT(type->api_version.size + 1 + type->kind.size);
	json_t *text = NULL;

	if (buffer_append(&name, type->api_version) && buffer_append(&name, BYTES_LITERAL(" ")) &&
	    buffer_append(&name, type->kind))
		text = decode_text(buffer_bytes(&name), full);
	buffer_fini(&name);
	return text;
}

json_t *decode_column(const struct column *column, const struct object_type *type, bool full)
{
	struct object_type said;

	if (column->id.part == PART_TYPE && object_type_read(column->bytes, &said))
		return decode_type(&said, full);
	if (column->id.part == PART_ORDER || column->id.part == PART_VALUE ||
	    type->format == OBJECT_OPAQUE)
		return decode_text(column->bytes, full);
	return decode_value(column, type, full);
}

/* --- names ------------------------------------------------------------------------------------ */

/* Names may be somebody else's bytes. */
static bool put_text(struct buffer *buffer, struct bytes text)
{
	bool ok = true;

	if (decode_is_text(text))
		return buffer_append(buffer, text);
	for (size_t i = 0; ok && i < text.size; i++)
		ok = text.data[i] < ' ' || text.data[i] > '~'
			     ? buffer_append_format(buffer, "\\x%02x", text.data[i])
			     : buffer_append(buffer, bytes_of(&text.data[i], 1));
	return ok;
}

/* An entry's key may be several texts, each ended by a NUL. */
static bool put_entry(struct buffer *buffer, struct bytes entry)
{
	bool ok = true;

	while (entry.size && !entry.data[entry.size - 1])
		entry.size--;
	while (ok && entry.size) {
		ok = put_text(buffer, slice_cut(&entry, 0));
		ok = ok && (!entry.size || buffer_append(buffer, BYTES_LITERAL(",")));
	}
	return ok;
}

bool decode_put_name(const struct column_id *id, struct buffer *buffer)
{
	bool ok = true;

	if (id->part == PART_TYPE)
		return buffer_append(buffer, BYTES_LITERAL("apiVersion and kind"));
	if (id->part == PART_VALUE)
		return buffer_append(buffer, BYTES_LITERAL("the whole value"));
	ok = put_text(buffer, id->field);
	if (id->sub.size)
		ok = ok && buffer_append(buffer, BYTES_LITERAL(".")) && put_text(buffer, id->sub);
	if (id->part == PART_ENTRY || id->entry.size)
		ok = ok && buffer_append(buffer, BYTES_LITERAL("[")) &&
		     put_entry(buffer, id->entry) && buffer_append(buffer, BYTES_LITERAL("]"));
	if (id->part == PART_ORDER)
		ok = ok && buffer_append(buffer, BYTES_LITERAL(" (order)"));
	return ok;
}

/* --- paths ------------------------------------------------------------------------------------ */

struct walking {
	json_t *paths;
	struct buffer path;
	bool ok;
};

static const char *name_of(const json_t *element)
{
	const json_t *name = json_object_get(element, "name");

	/* The first field of most messages that lists are made of. */
	return json_string_value(name ? name : json_object_get(element, "1"));
}

static bool have_names(const json_t *list)
{
	const json_t *element;
	size_t i;

	json_array_foreach(list, i, element)
	{
		const char *name = name_of(element);

		if (!name)
			return false;
		for (size_t j = 0; j < i; j++)
			if (!strcmp(name, name_of(json_array_get(list, j))))
				return false;
	}
	return true;
}

static void walk(struct walking *walking, json_t *tree);

static void walk_list(struct walking *walking, json_t *list)
{
	bool named = json_array_size(list) <= INSPECT_DIFFERENCES_MAX && have_names(list);
	size_t size = walking->path.size, i;
	json_t *element;

	json_array_foreach(list, i, element)
	{
		walking->ok =
			walking->ok &&
			(named ? buffer_append_format(&walking->path, "[%s]", name_of(element))
			       : buffer_append_format(&walking->path, "[%zu]", i));
		walk(walking, element);
		walking->path.size = size;
	}
}

static void walk_object(struct walking *walking, json_t *object)
{
	size_t size = walking->path.size;
	const char *name;
	json_t *value;

	json_object_foreach(object, name, value)
	{
		walking->ok = walking->ok &&
			      buffer_append_format(&walking->path, "%s%s", size ? "." : "", name);
		walk(walking, value);
		walking->path.size = size;
	}
}

static void walk(struct walking *walking, json_t *tree)
{
	struct bytes path = buffer_bytes(&walking->path);

	if (json_is_object(tree) && json_object_size(tree))
		walk_object(walking, tree);
	else if (json_is_array(tree) && json_array_size(tree))
		walk_list(walking, tree);
	else
		walking->ok =
			walking->ok &&
			!json_object_setn(walking->paths, (const char *)path.data, path.size, tree);
}

json_t *decode_paths(const json_t *tree)
{
	struct walking walking = {.paths = json_object(), .path = BUFFER_INIT(MIB), .ok = true};

	if (walking.paths)
		walk(&walking, (json_t *)tree);
	buffer_fini(&walking.path);
	if (walking.ok)
		return walking.paths;
	json_decref(walking.paths);
	return NULL;
}
