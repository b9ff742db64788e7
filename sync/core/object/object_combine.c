/* SPDX-License-Identifier: Apache-2.0 */
/* The format of a shape is that of FieldsV1: "f:NAME" is a member of a map, "k:KEY" an element of
 * a list with keys, and "v:VALUE" an element of a set.  Decoders bound the depth of the values, and
 * so the recursion. */
#include "sync/core/object/object_combine.h"

#include "sync/core/object/object_json.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_FLAGS (JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY)

struct combining {
	bool omits_empty;
	bool has_failed;
	struct combine_collision *collision;
};

struct combine_node {
	const struct combine_node *parent;
	const char *name; /* of the member, or the key of the element */
	bool is_element;
	json_t *versions[COMBINE_SIDES]; /* NULL: absent */
	json_t *shape;
};

static json_t *combine(struct combining *combining, const struct combine_node *node);

/* --- failures --------------------------------------------------------------------------------- */

static void put_path(const struct combine_node *node, char path[COMBINE_PATH_BYTES])
{
	const char *dot;
	size_t used;

	if (!node->parent)
		return;
	put_path(node->parent, path);
	used = strlen(path);
	dot = node->parent->parent ? "." : "";
	snprintf(path + used, COMBINE_PATH_BYTES - used, "%s%s%s", node->is_element ? "[" : dot,
		 node->name[0] ? node->name : "\"\"", node->is_element ? "]" : "");
}

static json_t *collide(struct combining *combining, const struct combine_node *node,
		       bool lacks_shape)
{
	assert(node->parent); /* All versions are objects, whose members merge. */
	if (!combining->has_failed) {
		put_path(node, combining->collision->path);
		combining->collision->lacks_shape = lacks_shape;
	}
	combining->has_failed = true;
	return NULL;
}

/* Takes ownership of the value.  NULL stands for a lack of memory. */
static void set_member(struct combining *combining, json_t *map, const char *name, json_t *value)
{
	combining->has_failed |= json_object_set_new_nocheck(map, name, value) != 0;
}

/* --- maps ------------------------------------------------------------------------------------- */

static bool has_prefixed(json_t *shape, const char *prefix)
{
	for (void *at = json_object_iter(shape); at; at = json_object_iter_next(shape, at))
		if (!strncmp(json_object_iter_key(at), prefix, strlen(prefix)))
			return true;
	return false;
}

static bool has_only_strings(json_t *map)
{
	for (void *at = json_object_iter(map); at; at = json_object_iter_next(map, at))
		if (!json_is_string(json_object_iter_value(at)))
			return false;
	return true;
}

/* A member of the base that both sides lack is gone, so only their members are visited. */
static void combine_members(struct combining *combining, const struct combine_node *node,
			    enum combine_side side, json_t *result)
{
	const char *name;
	json_t *value;

	json_object_foreach(node->versions[side], name, value)
	{
		struct combine_node member = {.parent = node, .name = name};
		json_t *label;

		for (int i = 0; i < COMBINE_SIDES; i++)
			member.versions[i] = json_object_get(node->versions[i], name);
		if (combining->has_failed ||
		    (side == COMBINE_THEIRS && member.versions[COMBINE_OURS]))
			continue;
		label = json_sprintf("f:%s", name);
		member.shape = json_object_get(node->shape, json_string_value(label));
		json_decref(label);
		value = combine(combining, &member);
		if (value)
			set_member(combining, result, name, value);
	}
}

/* If one side has removed a struct, the other side's new member must not bring it back. */
static json_t *combine_maps(struct combining *combining, const struct combine_node *node)
{
	bool is_removed = !node->versions[COMBINE_OURS] || !node->versions[COMBINE_THEIRS];
	json_t *result;

	for (int i = 0; is_removed && i < COMBINE_SIDES; i++)
		if (!combining->omits_empty || !has_only_strings(node->versions[i]))
			return collide(combining, node, false);
	if (node->parent && !has_prefixed(node->shape, "f:"))
		return collide(combining, node, true);
	result = json_object();
	combining->has_failed |= !result;
	combine_members(combining, node, COMBINE_OURS, result);
	combine_members(combining, node, COMBINE_THEIRS, result);
	if (!is_removed || json_object_size(result))
		return result;
	json_decref(result);
	return NULL;
}

/* --- lists ------------------------------------------------------------------------------------ */

/* Jansson's maps keep the order of insertion, so each map of elements is also their list. */
struct keyed_lists {
	json_t *names;	/* of the key fields; none for a set */
	json_t *shapes; /* of the elements, by key */
	json_t *elements[COMBINE_SIDES];
};

static void read_keys(struct combining *combining, json_t *shape, struct keyed_lists *lists)
{
	const char *label;
	json_t *inner;

	json_object_foreach(shape, label, inner)
	{
		json_t *key = strncmp(label, "k:", 2) ? NULL : json_loads(label + 2, 0, NULL);
		char *text = json_is_object(key) ? json_dumps(key, KEY_FLAGS) : NULL;

		if (text) {
			combining->has_failed |= json_object_update(lists->names, key) != 0;
			set_member(combining, lists->shapes, text, json_incref(inner));
		}
		free(text);
		json_decref(key);
	}
}

static char *key_of(json_t *names, json_t *element)
{
	json_t *key = json_object_size(names) ? json_object() : json_incref(element), *value;
	const char *name;
	bool ok = true;
	char *text;

	json_object_foreach(names, name, value)
	{
		value = json_object_get(element, name);
		ok = ok && (!value || !json_object_set(key, name, value));
	}
	text = ok ? json_dumps(key, KEY_FLAGS) : NULL;
	json_decref(key);
	return text;
}

static void index_elements(struct combining *combining, const struct combine_node *node,
			   struct keyed_lists *lists, int side)
{
	json_t *element;
	size_t i;

	json_array_foreach(node->versions[side], i, element)
	{
		char *key = key_of(lists->names, element);

		set_member(combining, lists->elements[side], key, json_incref(element));
		free(key);
	}
	if (json_object_size(lists->elements[side]) != json_array_size(node->versions[side]))
		collide(combining, node, false); /* Two elements have the same key. */
}

static void *skip_to_common(const struct keyed_lists *lists, json_t *list, void *at)
{
	for (; at; at = json_object_iter_next(list, at)) {
		const char *key = json_object_iter_key(at);

		if (json_object_get(lists->elements[COMBINE_BASE], key) &&
		    json_object_get(lists->elements[COMBINE_OURS], key) &&
		    json_object_get(lists->elements[COMBINE_THEIRS], key))
			break;
	}
	return at;
}

/* Compares only the elements that all three versions have. */
static bool have_same_order(const struct keyed_lists *lists, int side, int other_side)
{
	json_t *a = lists->elements[side], *b = lists->elements[other_side];
	void *at_a = skip_to_common(lists, a, json_object_iter(a));
	void *at_b = skip_to_common(lists, b, json_object_iter(b));

	while (at_a && at_b && !strcmp(json_object_iter_key(at_a), json_object_iter_key(at_b))) {
		at_a = skip_to_common(lists, a, json_object_iter_next(a, at_a));
		at_b = skip_to_common(lists, b, json_object_iter_next(b, at_b));
	}
	return !at_a;
}

static void append_element(struct combining *combining, const struct combine_node *node,
			   const struct keyed_lists *lists, const char *key, json_t *result)
{
	struct combine_node element = {node, key, true, {0}, json_object_get(lists->shapes, key)};
	json_t *value;

	for (int i = 0; i < COMBINE_SIDES; i++)
		element.versions[i] = json_object_get(lists->elements[i], key);
	value = combining->has_failed ? NULL : combine(combining, &element);
	combining->has_failed |= value && json_array_append_new(result, value);
}

/* Returns the keys that only `second` has, as lists.  Each list is named by the next element that
 * `first` has too, or by the empty string at the end. */
static json_t *find_insertions(struct combining *combining, const json_t *first, json_t *second)
{
	json_t *insertions = json_object(), *run = json_array(), *element;
	const char *key;

	json_object_foreach(second, key, element)
	{
		if (!json_object_get(first, key)) {
			combining->has_failed |= json_array_append_new(run, json_string(key)) != 0;
		} else if (json_array_size(run)) {
			set_member(combining, insertions, key, run);
			run = json_array();
		}
	}
	set_member(combining, insertions, "", run);
	return insertions;
}

/* The side that has reordered the list sets the order.  The other side's new elements stay before
 * their successors, because a variable or an init container may be needed by a later one. */
static void append_elements(struct combining *combining, const struct combine_node *node,
			    const struct keyed_lists *lists, json_t *result)
{
	bool is_reordered_by_them = !have_same_order(lists, COMBINE_BASE, COMBINE_THEIRS);
	bool is_theirs_first =
		is_reordered_by_them && have_same_order(lists, COMBINE_BASE, COMBINE_OURS);
	json_t *first = lists->elements[is_theirs_first ? COMBINE_THEIRS : COMBINE_OURS];
	json_t *second = lists->elements[is_theirs_first ? COMBINE_OURS : COMBINE_THEIRS];
	json_t *insertions = find_insertions(combining, first, second);

	if (is_reordered_by_them && !is_theirs_first &&
	    !have_same_order(lists, COMBINE_OURS, COMBINE_THEIRS))
		collide(combining, node, false);
	for (void *at = json_object_iter(first);; at = json_object_iter_next(first, at)) {
		const char *key = at ? json_object_iter_key(at) : "";
		const json_t *run = json_object_get(insertions, key);

		for (size_t i = 0; i < json_array_size(run); i++)
			append_element(combining, node, lists,
				       json_string_value(json_array_get(run, i)), result);
		if (!at)
			break;
		append_element(combining, node, lists, key, result);
	}
	json_decref(insertions);
}

static json_t *combine_lists(struct combining *combining, const struct combine_node *node)
{
	struct keyed_lists lists = {json_object(), json_object(), {0}};
	json_t *result = json_array();

	combining->has_failed |= !result;
	read_keys(combining, node->shape, &lists);
	if (!combining->omits_empty &&
	    (!node->versions[COMBINE_OURS] || !node->versions[COMBINE_THEIRS]))
		collide(combining, node, false);
	if (!json_object_size(lists.names) && !has_prefixed(node->shape, "v:"))
		collide(combining, node, true);
	for (int i = 0; !combining->has_failed && i < COMBINE_SIDES; i++) {
		lists.elements[i] = json_object();
		index_elements(combining, node, &lists, i);
	}
	if (!combining->has_failed)
		append_elements(combining, node, &lists, result);
	for (int i = 0; i < COMBINE_SIDES; i++)
		json_decref(lists.elements[i]);
	json_decref(lists.names);
	json_decref(lists.shapes);
	if (json_array_size(result) || !combining->omits_empty)
		return result;
	json_decref(result);
	return NULL;
}

/* --- any value -------------------------------------------------------------------------------- */

static bool is_same(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

static bool are_all(const struct combine_node *node, json_type type)
{
	for (int i = 0; i < COMBINE_SIDES; i++)
		if (node->versions[i] && json_typeof(node->versions[i]) != type)
			return false;
	return true;
}

/* Returns NULL if the value is absent. */
static json_t *combine(struct combining *combining, const struct combine_node *node)
{
	json_t *base = node->versions[COMBINE_BASE];
	json_t *ours = node->versions[COMBINE_OURS], *theirs = node->versions[COMBINE_THEIRS];

	if (is_same(theirs, base) || is_same(theirs, ours))
		return json_incref(ours);
	if (is_same(ours, base))
		return json_incref(theirs);
	if (node->is_element && (!ours || !theirs))
		return collide(combining, node, false);
	if (are_all(node, JSON_OBJECT))
		return combine_maps(combining, node);
	return are_all(node, JSON_ARRAY) ? combine_lists(combining, node)
					 : collide(combining, node, false);
}

/* The entries of another API version describe other fields. */
static bool add_shapes(json_t *shape, const json_t *object)
{
	const json_t *entries = object_json_at(object, "metadata.managedFields");
	bool ok = true;
	json_t *entry;
	size_t i;

	json_array_foreach(entries, i, entry)
	{
		const json_t *fields = json_object_get(entry, "fieldsV1");

		if (ok && json_is_object(fields) &&
		    object_json_is(entry, "apiVersion", object_json_text(object, "apiVersion"))) {
			json_t *copy = json_deep_copy(fields);

			ok = !json_object_update_recursive(shape, copy);
			json_decref(copy);
		}
	}
	return ok;
}

json_t *object_combine(const struct combine_input *input, struct combine_collision *ret_collision)
{
	struct combining combining = {input->omits_empty, .collision = ret_collision};
	json_t *shape = json_object(), *result = NULL;
	struct combine_node root = {.shape = shape};

	*ret_collision = (struct combine_collision){0};
	for (int i = 0; i < COMBINE_SIDES; i++) {
		assert(json_is_object(input->versions[i]));
		root.versions[i] = input->versions[i];
	}
	if (shape && add_shapes(shape, input->versions[COMBINE_OURS]) &&
	    add_shapes(shape, input->described))
		result = combine(&combining, &root);
	json_decref(shape);
	if (!combining.has_failed)
		return result;
	json_decref(result);
	return NULL;
}
