/* SPDX-License-Identifier: Apache-2.0 */
/* op_prefetch.h - prefetches the memory of upcoming ops while earlier ops run.
 *
 * Another core wrote each op with its key and value, and the key's index entry is seldom in the CPU
 * cache.  Without prefetching, the writer would wait for each of these cache misses in turn.
 *
 * Ownership: none.  The list of ops must keep its order until they have run.  Threads: the
 * writer. */
#ifndef SHIM_STORE_WRITE_OP_PREFETCH_H
#define SHIM_STORE_WRITE_OP_PREFETCH_H

#include "shim/base/inbox.h"
#include "shim/index/index.h"

struct store;

struct op_prefetch {
	struct store *store;
	const struct inbox_node *unseen;	 /* the first op that is not prefetched yet */
	struct bytes keys[INDEX_FIND_MAX];	 /* of the next run of ops */
	struct index_key *found[INDEX_FIND_MAX]; /* of the current run of ops */
	size_t key_count;
	size_t place; /* the index of the next op in `found` */
};

void op_prefetch_init(struct op_prefetch *prefetch, struct store *store,
		      const struct inbox_node *ops);
/* Call once before each op.  Returns the index entry of the op's first key, or NULL if the op has
 * no key or the key was not in the index a few ops ago.  A returned entry is still valid, because
 * an undo removes only the keys that its own op added. */
struct index_key *op_prefetch_next(struct op_prefetch *prefetch);

#endif
