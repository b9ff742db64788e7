/* SPDX-License-Identifier: Apache-2.0 */
/* index_recent.h - a direct-mapped cache of recently written keys, internal to the index.
 *
 * Most writes go to keys that are written repeatedly.  The cache finds such a key with one memory
 * access, where the tree needs about a dozen.  A key replaces any other that hashes to its slot.
 *
 * Ownership: the index owns the keys, and calls recent_forget() before it frees one.
 * Threads: the thread that changes the index.
 * Errors: none.  Without memory for the cache, lookups use the tree.
 * Limits: RECENT_BYTES, allocated at the first lookup of INDEX_FIND_MAX keys at once. */
#ifndef SHIM_INDEX_INDEX_RECENT_H
#define SHIM_INDEX_INDEX_RECENT_H

#include "shim/index/index_tree.h"

#define RECENT_PLACES 65536
#define RECENT_BYTES (RECENT_PLACES * sizeof(struct index_key *))

/* Zeroed memory is an empty cache. */
struct recent {
	struct index_key **places;
};

/* As tree_find_many(). */
void recent_find_many(struct recent *recent, const struct tree *tree, const struct bytes *keys,
		      size_t count, struct index_key **ret_keys);
void recent_forget(struct recent *recent, const struct index_key *key);
void recent_fini(struct recent *recent);

#endif
