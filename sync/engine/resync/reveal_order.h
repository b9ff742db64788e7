/* SPDX-License-Identifier: Apache-2.0 */
/* reveal_order.h - lists the keys of a stage in the order in which they are merged.
 *
 * Clients do not depend on this order, but gates do.  A merge of several commits must decide on a
 * key before it reaches the keys that are held with it.
 *
 * Ownership: zeroed memory .. reveal_order_fini().  Threads: the engine's thread. */
#ifndef SYNC_ENGINE_RESYNC_REVEAL_ORDER_H
#define SYNC_ENGINE_RESYNC_REVEAL_ORDER_H

#include "sync/engine/resync/stage.h"
#include "sync/ledger/reveal_record.h"

enum reveal_rank {
	RANK_LOCAL_ONLY, /* The peer has never seen the key, so there is nothing to merge. */
	RANK_CONTAINER,	 /* namespaces and definitions */
	RANK_CLUSTER_SCOPED,
	RANK_OTHER,
};

struct reveal_key {
	struct bytes key;
	size_t bytes; /* of the staged state or of the local row, whichever is larger */
	enum reveal_rank rank;
};

struct reveal_order {
	struct reveal_key *keys;
	size_t count;
	size_t capacity;
	size_t staged_bytes; /* of the keys that need a merge */
	struct arena arena;
};

enum err reveal_order_load(struct reveal_order *order, const struct stage *stage,
			   const struct reveal_record *record);
void reveal_order_fini(struct reveal_order *order);

#endif
