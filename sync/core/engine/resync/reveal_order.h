/* SPDX-License-Identifier: Apache-2.0 */
/* reveal_order.h - lists the keys of a stage in the order in which they are merged.
 *
 * Clients see all keys at once, but gates do not.  A merge of several commits must decide on a
 * key before it reaches the keys that are held with it.  The keys are sorted by rank, and then by
 * their dependencies.  At a site, the keys of one group belong in one commit.
 *
 * Ownership: zeroed memory .. reveal_order_fini().  Threads: the engine's thread. */
#ifndef SYNC_CORE_ENGINE_RESYNC_REVEAL_ORDER_H
#define SYNC_CORE_ENGINE_RESYNC_REVEAL_ORDER_H

#include "sync/core/engine/resync/stage.h"
#include "sync/core/ledger/reveal_record.h"
#include "sync/core/merge/change_order.h"

enum reveal_rank {
	RANK_LOCAL_ONLY, /* The peer has never seen the key, so there is nothing to merge. */
	RANK_CONTAINER_DELETION,
	RANK_CONTAINER,	 /* namespaces and definitions */
	RANK_PROTECTION, /* Any deletion may cascade to the object that such a change protects. */
	RANK_DELETION,	 /* The breaker must count a folder before the reveal adds objects to it. */
	RANK_CLUSTER_SCOPED,
	RANK_OTHER,
	RANK_RECEIPT, /* parts_is_receipt() */
};

struct reveal_order {
	/* `bytes` is the size of the staged state or of the local row, whichever is larger. */
	struct ordered_change *keys;
	size_t count;
	size_t capacity;
	size_t staged_bytes;	     /* of the keys that need a merge */
	struct growth_change change; /* that the merge of those keys makes */
	struct arena arena;
	struct stage_cursor cursor;
};

/* The rank of a change that protects nothing. */
enum reveal_rank reveal_rank_of(const struct engine *engine, struct bytes key, bool deletes);
/* Reads the next slice of the stage.  The order is complete when cursor.is_done is set. */
enum err reveal_order_load(struct reveal_order *order, const struct stage *stage,
			   const struct reveal_record *record);
void reveal_order_fini(struct reveal_order *order);

#endif
