/* SPDX-License-Identifier: Apache-2.0 */
/* index_read.c - lookups and scans of the index. */
#include "shim/index/index_internal.h"

#include <assert.h>

struct index_key *index_find(const struct index *index, struct bytes bytes)
{
	return tree_find(&index->tree, bytes);
}

void index_find_many(struct index *index, const struct bytes *keys, size_t count,
		     struct index_key **ret_keys)
{
	recent_find_many(&index->recent, &index->tree, keys, count, ret_keys);
	for (size_t i = 0; i < count; i++)
		if (ret_keys[i] && ret_keys[i]->older)
			__builtin_prefetch(ret_keys[i]->older);
	for (size_t i = 0; i < count; i++)
		if (ret_keys[i])
			older_prefetch(ret_keys[i]->older);
}

bool index_key_is(const struct index_key *key, struct bytes bytes)
{
	return bytes_equal(index_key_bytes(key), bytes);
}

const struct version *index_key_get(const struct index_key *key, int64_t revision,
				    struct version *room)
{
	const struct version *found = key ? key_visible(key, row_limit(revision), room) : NULL;

	if (!found)
		return NULL;
	if (found != room)
		*room = *found;
	return room;
}

const struct version *index_get(const struct index *index, struct bytes bytes, int64_t revision,
				struct version *room)
{
	return index_key_get(index_find(index, bytes), revision, room);
}

static struct index_pair key_pair(const struct index_key *key, int64_t limit)
{
	struct version room;
	const struct version *visible = key_visible(key, limit, &room);
	uint32_t upto = key_upto(key, limit);
	struct index_pair pair = {0};

	if (upto)
		pair.newest = key_version(key, upto - 1);
	if (visible)
		pair.visible = *visible;
	return pair;
}

struct index_pair index_key_pair(const struct index_key *key, int64_t revision)
{
	return key ? key_pair(key, row_limit(revision)) : (struct index_pair){0};
}

struct index_pair index_pair(const struct index *index, struct bytes bytes, int64_t revision)
{
	return index_key_pair(index_find(index, bytes), revision);
}

static const struct version *key_live_at(const struct index_key *key, int64_t limit,
					 struct version *room)
{
	const struct version *version = key_visible(key, limit, room);

	return version && !version->tombstone ? version : NULL;
}

/* The places where the range begins and ends; false when nothing can be in it. */
static bool range_places(const struct index *index, struct bytes key, struct bytes end,
			 struct tree_place *ret_from, struct tree_place *ret_to)
{
	if (!range_is_open(end) && bytes_compare(key, end) >= 0)
		return false;
	*ret_from = place_settle(tree_lower(&index->tree, key));
	*ret_to = range_is_open(end) ? tree_end(&index->tree)
				     : place_settle(tree_lower(&index->tree, end));
	return true;
}

void index_scan(const struct index *index, struct bytes key, struct bytes end, int64_t revision,
		index_visit_fn *fn, void *context)
{
	int64_t limit = row_limit(revision);
	struct version room;
	struct tree_place place;
	struct tree_place to;

	if (range_is_single(end)) {
		const struct version *version = index_get(index, key, revision, &room);

		if (version && !version->tombstone)
			fn(context, index_key_bytes(tree_find(&index->tree, key)), version);
		return;
	}
	if (!range_places(index, key, end, &place, &to))
		return;
	while (!place_is(place, to)) {
		const struct index_key *found = place.leaf->keys[place.slot];
		const struct version *version;

		scan_prefetch(place, place.leaf->node.count);
		version = key_live_at(found, limit, &room);
		if (version && !fn(context, index_key_bytes(found), version))
			return;
		place.slot++;
		place = place_settle(place);
	}
}

void index_scan_pairs(const struct index *index, struct bytes key, struct bytes end,
		      int64_t revision, index_pair_fn *fn, void *context)
{
	int64_t limit = row_limit(revision);
	struct index_pair pair;
	struct tree_place place;
	struct tree_place to;

	if (range_is_single(end)) {
		pair = index_pair(index, key, revision);
		if (pair.newest.row)
			fn(context, index_key_bytes(tree_find(&index->tree, key)), &pair);
		return;
	}
	if (!range_places(index, key, end, &place, &to))
		return;
	while (!place_is(place, to)) {
		const struct index_key *found = place.leaf->keys[place.slot];

		scan_prefetch(place, place.leaf->node.count);
		pair = key_pair(found, limit);
		if (pair.newest.row && !fn(context, index_key_bytes(found), &pair))
			return;
		place.slot++;
		place = place_settle(place);
	}
}

bool index_rows(const struct index *index, const struct index_rows *op, int64_t *rows,
		size_t *ret_count)
{
	int64_t above = row_limit(op->from), limit = row_limit(op->to);
	struct tree_place place, to;
	size_t count = 0, keys = 0;
	bool has_any = range_places(index, op->key, op->end, &place, &to);

	for (; has_any && !place_is(place, to); place.slot++, place = place_settle(place)) {
		const struct index_key *key = place.leaf->keys[place.slot];
		uint32_t at, upto;

		if (++keys > op->keys_max)
			return false;
		scan_prefetch(place, place.leaf->node.count);
		at = key_upto(key, above);
		upto = key_upto(key, limit);
		if (upto - at > op->rows_max - count)
			return false;
		while (at < upto)
			rows[count++] = key_version(key, at++).row;
	}
	*ret_count = count;
	return true;
}

static int count_in_leaf(struct tree_place place, unsigned stop, int64_t limit)
{
	struct version room;
	int count = 0;

	if (!place.slot && stop == place.leaf->node.count && place.leaf->changed_row <= limit)
		return place.leaf->live_keys;
	for (; place.slot < stop; place.slot++) {
		scan_prefetch(place, stop);
		count += key_live_at(place.leaf->keys[place.slot], limit, &room) != NULL;
	}
	return count;
}

int64_t index_count(const struct index *index, struct bytes key, struct bytes end, int64_t revision)
{
	int64_t limit = row_limit(revision);
	struct tree_place place;
	struct tree_place to;
	struct version room;
	int64_t count = 0;

	if (range_is_single(end)) {
		const struct version *version = index_get(index, key, revision, &room);

		return version && !version->tombstone;
	}
	if (!range_places(index, key, end, &place, &to))
		return 0;
	for (;;) {
		unsigned stop = place.leaf == to.leaf ? to.slot : place.leaf->node.count;

		count += count_in_leaf(place, stop, limit);
		if (place.leaf == to.leaf)
			return count;
		assert(place.leaf->next); /* the end is ahead */
		place = (struct tree_place){place.leaf->next, 0};
	}
}

bool index_keeps(const struct index *index, struct bytes key, int64_t row, int64_t revision)
{
	struct version room;
	const struct version *version = index_get(index, key, revision, &room);

	return version && !version->tombstone && version->row == row;
}
