/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/definition.h"

#include "shim/base/grow.h"
#include "shim/base/slice.h"
#include "sync/core/limits.h"

enum err definition_key(const struct rules *rules, const struct rules_key *key, struct arena *arena,
			struct bytes *ret_key)
{
	struct bytes resource = key->resource;
	const uint8_t *slash = resource.size ? memchr(resource.data, '/', resource.size) : NULL;
	size_t group = slash ? (size_t)(slash - resource.data) : 0;

	*ret_key = bytes_of(NULL, 0);
	if (group &&
	    !join_in_arena(arena,
			   (struct bytes[]){rules_registry(rules), BYTES_LITERAL(CRD_FOLDER),
					    bytes_of(slash + 1, resource.size - group - 1),
					    BYTES_LITERAL("."), bytes_of(resource.data, group)},
			   5, ret_key))
		return fault(ERR_NOMEM, "the key of a definition");
	return ERR_OK;
}

enum err definition_objects(const struct rules *rules, struct bytes key, struct arena *arena,
			    struct bytes *ret_prefix)
{
	const struct bytes registry = rules_registry(rules), slash = BYTES_LITERAL("/");
	struct bytes plural;

	*ret_prefix = bytes_of(NULL, 0);
	if (key.size < registry.size || !bytes_equal(bytes_of(key.data, registry.size), registry))
		return ERR_OK;
	key = bytes_of(key.data + registry.size, key.size - registry.size);
	if (!slice_skip(&key, CRD_FOLDER))
		return ERR_OK;
	plural = slice_cut(&key, '.');
	return join_in_arena(arena, (struct bytes[]){registry, key, slash, plural, slash}, 5,
			     ret_prefix)
		       ? ERR_OK
		       : fault(ERR_NOMEM, "a key prefix");
}

enum err definition_read(struct definition *definition, struct space_apply *apply, struct bytes key)
{
	struct apply_row row;
	enum err e;

	if (definition->key.size && bytes_equal(definition->key, key))
		return ERR_OK;
	definition_forget(definition);
	arena_init(&definition->arena, KEY_ARENA_BYTES);
	e = space_get(apply, key, &row);
	if (!e && row.live) /* its names live as long as the op */
		e = definition_versions(row.kv.value, &definition->arena, &definition->versions);
	definition->is_there = !e && row.live;
	if (!e && !arena_copy(&definition->arena, key, &definition->key))
		e = fault(ERR_NOMEM, "the key of a definition");
	return e;
}

bool definition_has(const struct versions *versions, struct bytes version)
{
	for (size_t i = 0; i < versions->count; i++)
		if (bytes_equal(versions->names[i], version))
			return true;
	return false;
}

bool definition_lacks(const struct versions *versions, struct bytes api_version)
{
	const uint8_t *slash =
		api_version.size ? memchr(api_version.data, '/', api_version.size) : NULL;
	size_t group = slash ? (size_t)(slash + 1 - api_version.data) : 0;
	struct bytes version = bytes_of(api_version.data + group, api_version.size - group);

	return group && versions->count && !definition_has(versions, version);
}

void definition_forget(struct definition *definition)
{
	arena_fini(&definition->arena);
	*definition = (struct definition){0};
}
