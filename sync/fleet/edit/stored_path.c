/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/edit/stored_path.h"

#include "sync/core/object/fields.h"
#include "sync/fleet/edit/stored_walk.h"

#define ELEMENTS_MAX 1024 /* that are rewritten in one list, because matching them is quadratic */

enum { TYPE_VERSION = 1, TYPE_KIND = 2 };

struct path_walk {
	struct workspace *work;
	const struct path_rewrite *rewrite;
	bool is_json;
};

static bool take_piece(const struct path_walk *walk, struct bytes *rest,
		       struct stored_piece *ret_piece)
{
	return walk->is_json ? stored_walk_json(rest, ret_piece)
			     : stored_walk_proto(rest, ret_piece);
}

static struct stored_piece find_field(const struct path_walk *walk, struct bytes parent,
				      const struct field_names *names)
{
	return walk->is_json ? stored_walk_member(parent, names->json_name)
			     : stored_walk_field(parent, names->number);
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
	return bytes_equal(part, new) ? all : stored_walk_replace(work, all, part, new);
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

static struct bytes with_content(const struct path_walk *walk, const struct stored_piece *piece,
				 struct bytes content)
{
	if (walk->is_json || bytes_equal(content, piece->content))
		return replace_part(walk->work, piece->whole, piece->content, content);
	return workspace_field(walk->work, piece->number, content);
}

static bool is_container(const struct path_walk *walk, const struct stored_piece *piece,
			 char bracket)
{
	return piece->has_content &&
	       (!walk->is_json || piece->content.data[-1] == (uint8_t)bracket);
}

static struct bytes rewrite_fields(const struct path_walk *walk, struct message_names message,
				   struct bytes path, const struct bytes parents[PATH_SIDES]);

static struct bytes rewrite_inside(const struct path_walk *walk, struct message_names message,
				   struct bytes path, const struct stored_piece pieces[PATH_SIDES])
{
	struct bytes contents[PATH_SIDES];

	if (!is_container(walk, pieces, '{'))
		return pieces->whole;
	for (size_t i = 0; i < PATH_SIDES; i++)
		contents[i] = pieces[i].content;
	return with_content(walk, pieces, rewrite_fields(walk, message, path, contents));
}

static struct bytes elements_of(const struct path_walk *walk, const struct stored_piece *list)
{
	return walk->is_json ? list->content : list->whole;
}

static struct stored_piece find_element(const struct path_walk *walk, struct bytes elements,
					const struct field_names *key, struct bytes like)
{
	struct bytes name = find_field(walk, like, key).whole;
	struct stored_piece element;

	while (take_piece(walk, &elements, &element))
		if (bytes_equal(find_field(walk, element.content, key).whole, name))
			return element;
	return (struct stored_piece){0};
}

static struct bytes rewrite_list(const struct path_walk *walk, struct message_names message,
				 struct bytes path, const struct stored_piece lists[PATH_SIDES])
{
	struct bytes rest = elements_of(walk, lists), parts[2 * ELEMENTS_MAX + 1], joined;
	struct stored_piece pieces[PATH_SIDES];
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
		parts[count + 1].data = pieces->whole.data + pieces->whole.size;
		parts[count + 1].size = (size_t)(rest.data - parts[count + 1].data);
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
	struct stored_piece pieces[PATH_SIDES];
	struct field_names names;

	if (!look_up(walk, message, name, &names))
		return parents[PATH_TARGET];
	for (size_t i = 0; i < PATH_SIDES; i++) {
		pieces[i] = find_field(walk, parents[i], &names);
		fields[i] = pieces[i].whole;
	}
	path = bytes_of(path.data + name.size, path.size - name.size);
	if (slice_skip(&path, ".*."))
		new = rewrite_list(walk, names.message, path, pieces);
	else if (slice_skip(&path, "."))
		new = rewrite_inside(walk, names.message, path, pieces);
	else
		new = walk->rewrite->choose(fields, walk->rewrite->context);
	return replace_field(walk, parents[PATH_TARGET], fields[PATH_TARGET], new);
}

struct bytes stored_path_rewrite(struct workspace *work, const struct path_rewrite *rewrite)
{
	const struct bytes target = rewrite->values[PATH_TARGET];
	const struct bytes type = stored_proto_field(stored_walk_envelope(target), ENVELOPE_TYPE);
	const struct path_walk walk = {work, rewrite, key_starts_with(target, "{")};
	struct stored_piece roots[PATH_SIDES] = {0};
	struct message_names kind = {0};

	for (size_t i = 0; i < PATH_SIDES; i++) {
		struct bytes value = rewrite->values[i];

		if (walk.is_json && key_starts_with(value, "{"))
			stored_walk_json(&value, &roots[i]);
		else if (!walk.is_json && stored_walk_envelope(value).size)
			roots[i] = stored_walk_field(stored_walk_envelope(value), ENVELOPE_OBJECT);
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
