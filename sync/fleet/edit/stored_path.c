/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/stored_path.h"

#include "api/reader.h"
#include "shim/base/slice.h"
#include "sync/object/fields.h"

#define MAGIC BYTES_LITERAL("k8s\0")
#define ELEMENTS_MAX 1024 /* that are rewritten in one list, because matching them is quadratic */

enum { ENVELOPE_TYPE = 1, ENVELOPE_OBJECT = 2, TYPE_VERSION = 1, TYPE_KIND = 2 };

struct path_walk {
	struct workspace *work;
	const struct path_rewrite *rewrite;
	bool is_json;
};

/* A field or an element.  If a field is absent, `whole` is empty and marks the place for it. */
struct path_piece {
	struct bytes whole;
	struct bytes content; /* without the tag, or without the name and the brackets */
	uint32_t number;
};

static struct bytes between(const uint8_t *start, const uint8_t *end)
{
	return bytes_of(start, (size_t)(end - start));
}

static const uint8_t *end_of(struct bytes text)
{
	return text.data + text.size;
}

/* Apiservers write JSON without white space. */
static struct path_piece first_of_json(struct bytes text)
{
	size_t at = 0, open = 0, close = 0, depth = 0;
	bool is_quoted = false;

	for (; at < text.size && (is_quoted || depth || text.data[at] != ','); at++) {
		uint8_t c = text.data[at];

		if (c == '"')
			is_quoted = !is_quoted;
		else if (is_quoted)
			at += c == '\\' && at + 1 < text.size;
		else if ((c == '{' || c == '[') && !depth++)
			open = close = at + 1;
		else if ((c == '}' || c == ']') && depth && !--depth)
			close = at;
	}
	return (struct path_piece){.whole = bytes_of(text.data, at),
				   .content = bytes_of(text.data + open, close - open)};
}

static bool take_piece(const struct path_walk *walk, struct bytes *rest,
		       struct path_piece *ret_piece)
{
	struct reader reader = reader_of(*rest);
	struct field field;

	if (walk->is_json && rest->size) {
		*ret_piece = first_of_json(*rest);
		*rest = between(end_of(ret_piece->whole), reader.end);
		slice_skip(rest, ",");
		return true;
	}
	if (!reader_next(&reader, &field))
		return false;
	*ret_piece = (struct path_piece){
		between(rest->data, reader.at),
		field.type == FIELD_BYTES ? field.bytes : bytes_of(rest->data, 0), field.number};
	*rest = between(reader.at, reader.end);
	return true;
}

static bool has_json_name(struct bytes member, struct bytes name)
{
	return member.size > name.size + 2 && member.data[name.size + 1] == '"' &&
	       member.data[name.size + 2] == ':' &&
	       bytes_equal(bytes_of(member.data + 1, name.size), name);
}

/* Apiservers write protobuf fields in the order of their numbers. */
static struct path_piece find_field(const struct path_walk *walk, struct bytes parent,
				    const struct field_names *names)
{
	struct path_piece found = {bytes_of(parent.data, 0), bytes_of(parent.data, 0), 0}, piece;

	while (take_piece(walk, &parent, &piece)) {
		if (walk->is_json && has_json_name(piece.whole, names->json_name))
			return piece;
		if (walk->is_json || (piece.number < names->number && !found.whole.size))
			found.whole.data = end_of(piece.whole);
		else if (piece.number == names->number)
			found = (struct path_piece){between(found.whole.data, end_of(piece.whole)),
						    piece.content, piece.number};
		else
			break;
	}
	return found;
}

static bool look_up(const struct path_walk *walk, struct message_names message, struct bytes name,
		    struct field_names *ret_names)
{
	struct field_names names = {0};

	if (walk->is_json)
		names.json_name = name;
	while (!bytes_equal(names.json_name, name))
		if (!message.line.size || !fields_next(message, &names))
			return false;
	*ret_names = names;
	return true;
}

static struct bytes replace_part(struct workspace *work, struct bytes all, struct bytes part,
				 struct bytes new)
{
	if (bytes_equal(part, new))
		return all;
	return WORKSPACE_JOIN(work, between(all.data, part.data), new,
			      between(end_of(part), end_of(all)));
}

static struct bytes replace_field(const struct path_walk *walk, struct bytes parent,
				  struct bytes old, struct bytes new)
{
	bool has_comma = walk->is_json && parent.size > old.size;

	if (has_comma && !old.size && new.size)
		new = WORKSPACE_JOIN(walk->work, BYTES_LITERAL(","), new);
	else if (has_comma && old.size && !new.size)
		old = bytes_of(old.data - (old.data > parent.data), old.size + 1);
	return replace_part(walk->work, parent, old, new);
}

static struct bytes with_content(const struct path_walk *walk, const struct path_piece *piece,
				 struct bytes content)
{
	if (walk->is_json || bytes_equal(content, piece->content))
		return replace_part(walk->work, piece->whole, piece->content, content);
	return workspace_field(walk->work, piece->number, content);
}

static bool is_container(const struct path_walk *walk, const struct path_piece *piece, char bracket)
{
	return piece->content.data > piece->whole.data &&
	       (!walk->is_json || piece->content.data[-1] == (uint8_t)bracket);
}

static struct bytes rewrite_fields(const struct path_walk *walk, struct message_names message,
				   struct bytes path, const struct bytes parents[PATH_SIDES]);

static struct bytes rewrite_inside(const struct path_walk *walk, struct message_names message,
				   struct bytes path, const struct path_piece pieces[PATH_SIDES])
{
	struct bytes contents[PATH_SIDES];

	if (!is_container(walk, pieces, '{'))
		return pieces->whole;
	for (size_t i = 0; i < PATH_SIDES; i++)
		contents[i] = pieces[i].content;
	return with_content(walk, pieces, rewrite_fields(walk, message, path, contents));
}

static struct bytes elements_of(const struct path_walk *walk, const struct path_piece *list)
{
	return walk->is_json ? list->content : list->whole;
}

static struct path_piece find_element(const struct path_walk *walk, struct bytes elements,
				      const struct field_names *key, struct bytes like)
{
	struct bytes name = find_field(walk, like, key).whole;
	struct path_piece element;

	while (take_piece(walk, &elements, &element))
		if (bytes_equal(find_field(walk, element.content, key).whole, name))
			return element;
	return (struct path_piece){0};
}

static struct bytes rewrite_list(const struct path_walk *walk, struct message_names message,
				 struct bytes path, const struct path_piece lists[PATH_SIDES])
{
	struct bytes rest = elements_of(walk, lists), parts[2 * ELEMENTS_MAX + 1], joined;
	struct path_piece pieces[PATH_SIDES];
	struct field_names key;
	bool changes = false;
	size_t count = 0;

	if (!is_container(walk, lists, '[') || !look_up(walk, message, BYTES_LITERAL("name"), &key))
		return lists->whole;
	for (; count / 2 < ELEMENTS_MAX && take_piece(walk, &rest, pieces); count += 2) {
		for (size_t i = PATH_BASE; i < PATH_SIDES; i++)
			pieces[i] = find_element(walk, elements_of(walk, &lists[i]), &key,
						 pieces->content);
		parts[count] = rewrite_inside(walk, message, path, pieces);
		parts[count + 1] = between(end_of(pieces->whole), rest.data);
		changes |= parts[count].data != pieces->whole.data;
	}
	if (!changes)
		return lists->whole;
	parts[count] = rest;
	joined = workspace_join(walk->work, parts, count + 1);
	return walk->is_json ? with_content(walk, lists, joined) : joined;
}

/* The length of the path bounds the recursion. */
static struct bytes rewrite_fields(const struct path_walk *walk, struct message_names message,
				   struct bytes path, const struct bytes parents[PATH_SIDES])
{
	struct bytes name = slice_until(path, '.'), fields[PATH_SIDES], new;
	struct path_piece pieces[PATH_SIDES];
	struct field_names names;

	if (!look_up(walk, message, name, &names))
		return parents[PATH_TARGET];
	for (size_t i = 0; i < PATH_SIDES; i++) {
		pieces[i] = find_field(walk, parents[i], &names);
		fields[i] = pieces[i].whole;
	}
	path = between(end_of(name), end_of(path));
	if (slice_skip(&path, ".*."))
		new = rewrite_list(walk, names.message, path, pieces);
	else if (slice_skip(&path, "."))
		new = rewrite_inside(walk, names.message, path, pieces);
	else
		new = walk->rewrite->choose(fields, walk->rewrite->context);
	return replace_field(walk, parents[PATH_TARGET], fields[PATH_TARGET], new);
}

/* Empty unless the value is protobuf. */
static struct bytes envelope_of(struct bytes value)
{
	if (value.size < MAGIC.size || !bytes_equal(bytes_of(value.data, MAGIC.size), MAGIC))
		return BYTES_LITERAL("");
	return between(value.data + MAGIC.size, end_of(value));
}

struct bytes stored_path_rewrite(struct workspace *work, const struct path_rewrite *rewrite)
{
	const struct bytes target = rewrite->values[PATH_TARGET];
	const struct bytes type = stored_proto_field(envelope_of(target), ENVELOPE_TYPE);
	const struct path_walk walk = {work, rewrite, key_starts_with(target, "{")};
	const struct field_names object = {.number = ENVELOPE_OBJECT};
	struct path_piece roots[PATH_SIDES] = {0};
	struct message_names kind = {0};

	for (size_t i = 0; i < PATH_SIDES; i++) {
		struct bytes value = rewrite->values[i];

		if (walk.is_json && key_starts_with(value, "{"))
			roots[i] = first_of_json(value);
		else if (!walk.is_json && envelope_of(value).size)
			roots[i] = find_field(&walk, envelope_of(value), &object);
		else if (value.size || i == PATH_TARGET)
			return target;
	}
	if (!walk.is_json)
		kind = fields_of_kind(stored_proto_field(type, TYPE_VERSION),
				      stored_proto_field(type, TYPE_KIND));
	return replace_part(work, target, roots->whole,
			    rewrite_inside(&walk, kind, bytes_of_string(rewrite->path), roots));
}

static struct bytes choose_given(const struct bytes fields[PATH_SIDES], const void *field)
{
	(void)fields;
	return *(const struct bytes *)field;
}

struct bytes stored_path_set(struct workspace *work, struct bytes value, const char *path,
			     struct bytes field)
{
	return stored_path_rewrite(work,
				   &(struct path_rewrite){path, {value}, choose_given, &field});
}

static struct bytes note_target(const struct bytes fields[PATH_SIDES], const void *context)
{
	struct bytes *const *found = context;

	**found = fields[PATH_TARGET];
	return fields[PATH_TARGET];
}

struct bytes stored_path_get(struct workspace *work, struct bytes value, const char *path)
{
	struct bytes field = BYTES_LITERAL(""), *found = &field;

	stored_path_rewrite(work, &(struct path_rewrite){path, {value}, note_target, &found});
	return field;
}
