/* SPDX-License-Identifier: Apache-2.0 */
/* index_recent.h - keys that were written lately, by a hash of their bytes: most writes go to keys
 * that are written again and again, and one look finds them here where the tree takes a dozen.
 *
 * Inner to the index.  A key has one place, which the next with that hash takes from it.
 * Ownership: the keys are the index's, and are forgotten here before they are freed.
 * Threads: the one that changes the index.  Errors: none; without memory the tree finds all.
 * Limits: RECENT_BYTES, from the first time that INDEX_FIND_MAX keys are looked for together. */
#ifndef SHIM_INDEX_INDEX_RECENT_H
#define SHIM_INDEX_INDEX_RECENT_H

#include "shim/index/index_tree.h"

#define RECENT_PLACES 65536
#define RECENT_BYTES (RECENT_PLACES * sizeof(struct index_key *))

/* Zeroed memory is an empty one. */
struct recent {
	struct index_key **places;
};

/* As tree_find_many(). */
void recent_find_many(struct recent *recent, const struct tree *tree, const struct bytes *keys,
		      size_t count, struct index_key **ret_keys);
void recent_forget(struct recent *recent, const struct index_key *key);
void recent_fini(struct recent *recent);

#endif
