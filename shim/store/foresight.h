/* SPDX-License-Identifier: Apache-2.0 */
/* foresight.h - the memory that ops will need is asked for while those before them run.
 *
 * An op, its key and its value were written by another core, and its place in the index is seldom
 * in a cache.  One after the other, each of these would be waited for.
 *
 * Ownership: none; the ops stay in their order until they have run.  Threads: the writer's. */
#ifndef SHIM_STORE_FORESIGHT_H
#define SHIM_STORE_FORESIGHT_H

#include "shim/base/inbox.h"
#include "shim/index/index.h"

struct store;

struct foresight {
	struct store *store;
	const struct inbox_node *unseen;	 /* the first op that was not looked at */
	struct bytes keys[INDEX_FIND_MAX];	 /* of the ops that come after ... */
	struct index_key *found[INDEX_FIND_MAX]; /* ... these */
	size_t key_count;
	size_t place; /* of the next op in `found` */
};

void foresight_init(struct foresight *sight, struct store *store, const struct inbox_node *ops);
/* Once before each op: the key that it looks at first.  NULL: it has none, or that was not in the
 * index a few ops ago.  One that was is there still: an undo takes only what its op brought. */
struct index_key *foresight_next(struct foresight *sight);

#endif
