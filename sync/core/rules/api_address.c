/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/api_address.h"

#include "shim/base/slice.h"

#include <ctype.h>
#include <stdio.h>

struct api_resource api_resource_of(const struct rules_key *key)
{
	struct api_resource resource = {kind_of_path(key->resource), .plural = key->resource};

	if (resource.kind)
		resource.plural = kind_plural(key->resource);
	else
		resource.group = slice_cut(&resource.plural, '/');
	if (!resource.kind || resource.kind->is_namespaced)
		resource.namespace = key->namespace;
	return resource;
}

bool api_resource_has_group(const struct api_resource *resource, struct bytes group)
{
	if (resource->kind)
		return kind_has_group(resource->kind, group.size ? group : BYTES_LITERAL("core"));
	return group.size && bytes_equal(resource->group, group);
}

static bool is_plain(uint8_t character)
{
	return isalnum(character) || (character && strchr("-._:", character));
}

/* Other characters would need escaping, and could make the path name something else. */
static bool is_segment(struct bytes text)
{
	for (size_t i = 0; i < text.size; i++)
		if (!is_plain(text.data[i]))
			return false;
	return text.size && text.data[0] != '.';
}

/* Some kinds, such as Roles, allow every name that passes this check of Kubernetes. */
static bool is_name(struct bytes name)
{
	return name.size && !slice_is(name, ".") && !slice_is(name, "..") &&
	       slice_find_any(name, "/%") == name.size;
}

static bool escape(struct bytes name, struct arena *arena, struct bytes *ret_escaped)
{
	char *text = arena_alloc(arena, 3 * name.size + 1);
	size_t size = 0;

	for (size_t i = 0; text && i < name.size; i++)
		size += (size_t)snprintf(text + size, sizeof("%00"),
					 is_plain(name.data[i]) ? "%c" : "%%%02X", name.data[i]);
	*ret_escaped = bytes_of(text, size);
	return text;
}

bool api_address_of(const struct rules_key *key, struct bytes api_version, struct arena *arena,
		    struct api_address *ret_address)
{
	const struct api_resource resource = api_resource_of(key);
	bool is_core = slice_find_any(api_version, "/") == api_version.size;
	struct bytes version = api_version;
	const struct bytes group = is_core ? bytes_of(NULL, 0) : slice_cut(&version, '/');
	struct bytes parts[] = {
		bytes_of_string(is_core ? "/api/" : "/apis/"),
		api_version,
		bytes_of_string(resource.namespace.size ? "/namespaces/" : ""),
		resource.namespace,
		BYTES_LITERAL("/"),
		resource.plural,
		BYTES_LITERAL("/"),
		key->name,
	};
	const size_t count = sizeof(parts) / sizeof(*parts);

	*ret_address = (struct api_address){0};
	if (!api_resource_has_group(&resource, group) || (!is_core && !is_segment(group)) ||
	    !is_segment(version) || !is_segment(resource.plural) || !is_name(key->name) ||
	    (resource.namespace.size && !is_segment(resource.namespace)))
		return true;
	return escape(key->name, arena, &parts[count - 1]) &&
	       slice_join(arena, parts, count - 2, &ret_address->collection) &&
	       slice_join(arena, parts, count, &ret_address->object);
}
