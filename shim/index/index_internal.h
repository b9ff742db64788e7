/* SPDX-License-Identifier: Apache-2.0 */
/* index_internal.h - what the files of the index share; nobody else includes it. */
#ifndef SHIM_INDEX_INDEX_INTERNAL_H
#define SHIM_INDEX_INDEX_INTERNAL_H

#include "shim/base/limits.h"
#include "shim/index/index_older.h"
#include "shim/index/index_pool.h"
#include "shim/index/index_recent.h"
#include "shim/index/index_tree.h"

#define SCAN_AHEAD 8 /* keys asked for before a scan reaches them: hides the cache miss */

struct index {
	struct tree tree;
	struct pool pool; /* of struct index_key */
	struct recent recent;
	size_t older_bytes;	/* of the older versions */
	int64_t live_key_count; /* keys whose newest visible version is not a tombstone */
};

/* The highest row number that a reader at the revision may see. */
static inline int64_t row_limit(int64_t revision)
{
	if (revision < 0)
		return -1;
	if (revision >= REV_MAIN_MAX)
		return INT64_MAX;
	return revision << REV_SUB_BITS | REV_SUB_MAX;
}

/* The versions of a key have places: first the older ones, then the newest. */
static inline uint32_t key_version_count(const struct index_key *key)
{
	return older_count(key->older) + 1;
}

static inline struct version key_version(const struct index_key *key, uint32_t place)
{
	return place == older_count(key->older) ? key->newest : older_at(key->older, place);
}

/* How many versions have a row at or below the limit. */
static inline uint32_t key_upto(const struct index_key *key, int64_t limit)
{
	return key->newest.row <= limit ? key_version_count(key) : older_upto(key->older, limit);
}

/* The place behind the newest visible version before `place`, 0: there is none. */
static inline uint32_t key_visible_before(const struct index_key *key, uint32_t place)
{
	if (place == key_version_count(key)) {
		if (!key->newest.invisible)
			return place;
		place--;
	}
	return older_visible(key->older, place);
}

/* The newest visible version at or below the limit; an older one is put into `room`. */
static inline const struct version *key_visible(const struct index_key *key, int64_t limit,
						struct version *room)
{
	uint32_t place;

	/* Reads at the head are the rule. */
	if (key->newest.row <= limit && !key->newest.invisible)
		return &key->newest;
	place = key_visible_before(key, key_upto(key, limit));
	if (!place)
		return NULL;
	*room = older_at(key->older, place - 1);
	return room;
}

static inline int key_is_live(const struct index_key *key)
{
	struct version room;
	const struct version *newest = key_visible(key, INT64_MAX, &room);

	return newest && !newest->tombstone;
}

/* --- places in the tree ----------------------------------------------------------------------- */

static inline bool place_is(struct tree_place a, struct tree_place b)
{
	return a.leaf == b.leaf && a.slot == b.slot;
}

/* A place behind the last slot of a leaf is the first one of the next leaf. */
static inline struct tree_place place_settle(struct tree_place place)
{
	while (place.slot >= place.leaf->node.count && place.leaf->next)
		place = (struct tree_place){place.leaf->next, 0};
	return place;
}

static inline void scan_prefetch(struct tree_place place, unsigned to)
{
	if (place.slot + SCAN_AHEAD < to) {
		const struct index_key *ahead = place.leaf->keys[place.slot + SCAN_AHEAD];

		/* A key's head may lie across two lines. */
		__builtin_prefetch(&ahead->newest);
		__builtin_prefetch(&ahead->key_bytes);
	}
}

#endif
