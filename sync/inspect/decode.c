/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/inspect/decode.h"

#include "shim/base/limits.h"
#include "sync/codec/peek.h"
#include "sync/inspect/out.h"
#include "sync/slice.h"

#include <string.h>

/* --- JSON ------------------------------------------------------------------------------------- */

static bool is_too_deep(const json_t *tree, unsigned depth)
{
	const char *name;
	json_t *value;
	size_t i;

	if (depth == DECODE_DEPTH_MAX)
		return true;
	if (json_is_object(tree))
		json_object_foreach((json_t *)tree, name, value)
		{
			if (is_too_deep(value, depth + 1))
				return true;
		}
	json_array_foreach(tree, i, value)
	{
		if (is_too_deep(value, depth + 1))
			return true;
	}
	return false;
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

static json_t *load(struct bytes bytes)
{
	return json_loadb((const char *)bytes.data, bytes.size, JSON_DECODE_ANY | JSON_ALLOW_NUL,
			  NULL);
}

/* A value, or a name and a value as they stand in an object. */
static json_t *decode_json(struct bytes bytes, bool full)
{
	struct buffer buffer = BUFFER_INIT(CALL_ARENA_BYTES_MAX);
	json_t *tree = load(bytes);

	if (!tree && buffer_append(&buffer, BYTES_LITERAL("{")) && buffer_append(&buffer, bytes) &&
	    buffer_append(&buffer, BYTES_LITERAL("}"))) {
		tree = load(buffer_bytes(&buffer));
		tree = take_out(tree, json_object_iter_value(json_object_iter(tree)));
	}
	buffer_fini(&buffer);
	if (tree && is_too_deep(tree, 0)) {
		json_decref(tree);
		tree = NULL;
	}
	if (!tree)
		return decode_text(bytes, full);
	return full ? tree : cut_texts(tree);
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

/* The message in which the column's fields stand. */
static struct message_names container_of_column(const struct column_id *id,
						const struct object_type *type)
{
	struct message_names kind = fields_of_kind(type->api_version, type->kind);
	struct field_names field = {0};

	if (slice_is(id->field, "metadata"))
		return fields_of_message("meta.v1.ObjectMeta");
	if (!id->sub.size && id->part != PART_REST)
		return kind;
	fields_by_name(kind, id->field, &field);
	return field.message;
}

/* Behind the tag of the field itself. */
static json_t *decode_field(const struct column *column, const struct object_type *type, bool full)
{
	bool entry = column->id.part == PART_ENTRY;
	json_t *tree = decode_proto(column->bytes, container_of_column(&column->id, type), full);
	json_t *inner = NULL;

	if (column->id.part == PART_REST || !only_member(tree))
		return tree;
	tree = take_out(tree, only_member(tree));
	if (entry && is_map(&column->id)) /* a message of key and value where nobody knew better */
		inner = json_object_get(tree, "2") ? json_object_get(tree, "2") : only_member(tree);
	else if (entry && json_array_size(tree) == 1)
		inner = json_array_get(tree, 0);
	return inner ? take_out(tree, inner) : tree;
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
	if (column->id.part == PART_ORDER || column->id.part == PART_VALUE)
		return decode_text(column->bytes, full);
	switch (type->format) {
	case OBJECT_JSON:
		return decode_json(column->bytes, full);
	case OBJECT_CBOR:
		return decode_cbor(column->bytes, full);
	case OBJECT_PROTO:
		return decode_field(column, type, full);
	case OBJECT_OPAQUE:
		break;
	}
	return decode_text(column->bytes, full);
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
	if (id->part == PART_ENTRY)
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
