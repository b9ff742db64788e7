/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/lost_fields.h"

#define NO_FIELD BYTES_LITERAL("")
#define DEPTH_MAX 64 /* bounds the stack; deeper fields count as kept */

static bool is_envelope(const char *name)
{
	return !strcmp(name, "apiVersion") || !strcmp(name, "kind") || !strcmp(name, "metadata");
}

static bool is_blank(const json_t *value)
{
	return !json_is_number(value) && !json_is_boolean(value) && !json_string_length(value) &&
	       !json_array_size(value) && !json_object_size(value);
}

static struct bytes member_path(struct workspace *work, int depth, const char *name,
				struct bytes rest)
{
	return workspace_format(work, "%s%s%.*s", depth ? "." : "", name, BYTES_ARGS(rest));
}

/* --- responses -------------------------------------------------------------------------------- */

static size_t first_difference(const json_t *a, const json_t *b)
{
	size_t at = 0;

	while (json_equal(json_array_get(a, at), json_array_get(b, at)))
		at++;
	return at;
}

static struct bytes find_missing(struct workspace *work, json_t *sent, const json_t *kept,
				 int depth)
{
	/* If admission has extended a list, its elements no longer correspond. */
	size_t count = json_array_size(sent) == json_array_size(kept) ? json_array_size(sent) : 0;
	struct bytes rest;

	if (!kept || depth > DEPTH_MAX)
		return NO_FIELD;
	if (json_array_size(kept) < json_array_size(sent))
		return workspace_format(work, "[%zu]", first_difference(sent, kept));
	for (size_t i = 0; i < count; i++) {
		rest = find_missing(work, json_array_get(sent, i), json_array_get(kept, i),
				    depth + 1);
		if (rest.size)
			return workspace_format(work, "[%zu]%.*s", i, BYTES_ARGS(rest));
	}
	for (void *at = json_object_iter(sent); at; at = json_object_iter_next(sent, at)) {
		const char *name = json_object_iter_key(at);
		json_t *value = json_object_iter_value(at);

		if (is_envelope(name) || !strcmp(name, "status") || is_blank(value))
			continue;
		rest = find_missing(work, value, json_object_get(kept, name), depth + 1);
		if (rest.size || !json_object_get(kept, name))
			return member_path(work, depth, name, rest);
	}
	return NO_FIELD;
}

struct bytes lost_field_in_response(struct workspace *work, json_t *request, const json_t *response)
{
	return find_missing(work, request, response, 0);
}

/* --- schemas ---------------------------------------------------------------------------------- */

static const json_t *member_schema(const json_t *schema, const char *name)
{
	const json_t *named = json_object_get(json_object_get(schema, "properties"), name);

	return named ? named : json_object_get(schema, "additionalProperties");
}

static bool preserves_unknown(const json_t *schema)
{
	return !json_is_object(schema) ||
	       json_is_true(json_object_get(schema, "x-kubernetes-preserve-unknown-fields"));
}

/* The members of a default get their own defaults.  `given` is the part of a parent's default. */
static bool is_default(json_t *value, const json_t *schema, const json_t *given, int depth)
{
	const json_t *expected = given ? given : json_object_get(schema, "default");

	if (!json_is_object(value) || !json_is_object(expected) || depth > DEPTH_MAX)
		return json_equal(value, expected);
	for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at)) {
		const char *name = json_object_iter_key(at);

		if (!is_default(json_object_iter_value(at), member_schema(schema, name),
				json_object_get(expected, name), depth + 1))
			return false;
	}
	return true;
}

static bool is_loss(const struct field_pruning *parent, const struct field_pruning *member)
{
	if (member->site_schema || preserves_unknown(parent->site_schema) ||
	    is_blank(member->value) || json_equal(member->value, member->previous))
		return false;
	return member->fleet_schema ? !is_default(member->value, member->fleet_schema, NULL, 0)
				    : preserves_unknown(parent->fleet_schema);
}

static struct bytes find_pruned(struct workspace *work, const struct field_pruning *part, int depth)
{
	bool is_resource =
		!depth ||
		json_is_true(json_object_get(part->site_schema, "x-kubernetes-embedded-resource"));
	json_t *value = part->value;
	struct bytes rest;

	if (!part->site_schema || depth > DEPTH_MAX ||
	    is_default(value, part->fleet_schema, NULL, depth))
		return NO_FIELD;
	for (size_t i = 0; i < json_array_size(value) && !preserves_unknown(part->site_schema);
	     i++) {
		const struct field_pruning item = {json_array_get(value, i),
						   json_array_get(part->previous, i),
						   json_object_get(part->site_schema, "items"),
						   json_object_get(part->fleet_schema, "items")};

		rest = find_pruned(work, &item, depth + 1);
		if (rest.size)
			return workspace_format(work, "[%zu]%.*s", i, BYTES_ARGS(rest));
	}
	for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at)) {
		const char *name = json_object_iter_key(at);
		const struct field_pruning member = {json_object_iter_value(at),
						     json_object_get(part->previous, name),
						     member_schema(part->site_schema, name),
						     member_schema(part->fleet_schema, name)};

		if ((is_resource && is_envelope(name)) || (!depth && !strcmp(name, "status")))
			continue;
		rest = find_pruned(work, &member, depth + 1);
		if (rest.size || is_loss(part, &member))
			return member_path(work, depth, name, rest);
	}
	return NO_FIELD;
}

struct bytes lost_field_in_schema(struct workspace *work, const struct field_pruning *resource)
{
	return find_pruned(work, resource, 0);
}
