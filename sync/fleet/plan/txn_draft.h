/* SPDX-License-Identifier: Apache-2.0 */
/* txn_draft.h - collects the conditions and writes of one transaction in a workspace. */
#ifndef SYNC_FLEET_PLAN_TXN_DRAFT_H
#define SYNC_FLEET_PLAN_TXN_DRAFT_H

#include "sync/fleet/store.h"
#include "sync/fleet/workspace.h"

struct txn_draft {
	struct workspace *work;
	struct etcd_condition *conditions;
	struct kv *puts;
	struct bytes *deletes;
	size_t condition_count, put_count, delete_count;
	size_t condition_capacity, put_capacity, delete_capacity;
	size_t bytes; /* of the keys and values that are put */
};

/* A revision of 0 requires that the key does not exist. */
void txn_draft_require(struct txn_draft *draft, struct bytes key, int64_t mod_revision);
void txn_draft_put(struct txn_draft *draft, struct bytes key, struct bytes value);
void txn_draft_delete(struct txn_draft *draft, struct bytes key);
struct fleet_commit txn_draft_finish(const struct txn_draft *draft);

#endif
