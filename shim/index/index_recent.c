/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/index/index_recent.h"

#include "shim/base/crc32c.h"
#include "shim/base/prefetch.h"

#include <assert.h>
#include <stdlib.h>

#define MIX 0x9e3779b97f4a7c15ULL /* spreads the similar checksums of similar keys */

static struct index_key **place_of(const struct recent *recent, struct bytes key)
{
	return &recent->places[(crc32c(0, key) * MIX >> 32) % RECENT_PLACES];
}

/* Looks up the cache misses in the tree, and caches them. */
static void find_rest(struct recent *recent, const struct tree *tree, const struct bytes *keys,
		      size_t count, struct index_key **found)
{
	struct index_key *rest_found[INDEX_FIND_MAX];
	struct bytes rest[INDEX_FIND_MAX];
	size_t rest_count = 0;

	for (size_t i = 0; i < count; i++)
		if (!found[i])
			rest[rest_count++] = keys[i];
	if (!rest_count)
		return;
	tree_find_many(tree, rest, rest_count, rest_found);
	for (size_t i = 0, next = 0; i < count; i++) {
		if (found[i])
			continue;
		found[i] = rest_found[next++];
		if (found[i])
			*place_of(recent, keys[i]) = found[i];
	}
}

void recent_find_many(struct recent *recent, const struct tree *tree, const struct bytes *keys,
		      size_t count, struct index_key **ret_keys)
{
	struct index_key **places[INDEX_FIND_MAX];

	assert(count <= INDEX_FIND_MAX);
	if (!recent->places && count == INDEX_FIND_MAX)
		recent->places = calloc(1, RECENT_BYTES);
	if (!recent->places) {
		tree_find_many(tree, keys, count, ret_keys);
		return;
	}
	/* Each step runs for all keys, so that their memory loads overlap. */
	for (size_t i = 0; i < count; i++) {
		places[i] = place_of(recent, keys[i]);
		__builtin_prefetch(places[i]);
	}
	for (size_t i = 0; i < count; i++) {
		ret_keys[i] = *places[i];
		if (ret_keys[i])
			prefetch_bytes(ret_keys[i], offsetof(struct index_key, key) + keys[i].size);
	}
	for (size_t i = 0; i < count; i++)
		if (ret_keys[i] && !bytes_equal(index_key_bytes(ret_keys[i]), keys[i]))
			ret_keys[i] = NULL;
	find_rest(recent, tree, keys, count, ret_keys);
}

void recent_forget(struct recent *recent, const struct index_key *key)
{
	struct index_key **place = recent->places ? place_of(recent, index_key_bytes(key)) : NULL;

	if (place && *place == key)
		*place = NULL;
}

void recent_fini(struct recent *recent)
{
	free(recent->places);
	recent->places = NULL;
}
