/* SPDX-License-Identifier: Apache-2.0 */
/* registry.c - what looks like an object of an apiserver, whatever its --etcd-prefix: one part, and
 * then what an apiserver would write, as in /k0s/configmaps/shop/app. */
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"

#define SMALL "abcdefghijklmnopqrstuvwxyz0123456789-"

static bool has_only(struct bytes text, const char *characters)
{
	for (size_t i = 0; i < text.size; i++)
		if (!text.data[i] || !strchr(characters, text.data[i]))
			return false;
	return text.size > 0;
}

/* GROUP/PLURAL, and then the object: in a namespace or not. */
static bool is_custom_object(struct bytes path)
{
	struct bytes parts[RULE_COMPONENTS_MAX];
	size_t count = components_of(path, parts);

	return (count == 3 || count == 4) && has_only(parts[0], SMALL ".") &&
	       memchr(parts[0].data, '.', parts[0].size) && has_only(parts[1], SMALL) &&
	       (count == 3 || has_only(parts[2], SMALL)) && has_only(parts[count - 1], SMALL ".");
}

/* What stands behind the name of a built-in kind. */
static bool is_object(const struct kind *kind, struct bytes rest)
{
	if (kind->is_namespaced && !has_only(slice_cut(&rest, '/'), SMALL))
		return false;
	return rest.size && !memchr(rest.data, '/', rest.size);
}

static bool is_object_path(struct bytes path)
{
	for (size_t i = 0; path.size && i < rules_kind_count; i++) {
		const struct kind *kind = &rules_kinds[i];
		struct bytes rest = path;

		if (kind->stored[0] == (char)path.data[0] && slice_skip(&rest, kind->stored) &&
		    slice_skip(&rest, "/"))
			return is_object(kind, rest);
	}
	return is_custom_object(path);
}

size_t rules_find_registry(struct bytes key)
{
	const uint8_t *slash;
	size_t size;

	if (key.size < 2 || key.data[0] != '/')
		return 0;
	slash = memchr(key.data + 1, '/', key.size - 1);
	size = slash ? (size_t)(slash + 1 - key.data) : 0;
	if (size < 3 || !is_object_path(bytes_of(key.data + size, key.size - size)))
		return 0;
	return size;
}
