/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/txn_draft.h"

void txn_draft_require(struct txn_draft *draft, struct bytes key, int64_t mod_revision)
{
	if (workspace_grow(draft->work, &draft->conditions, draft->condition_count,
			   &draft->condition_capacity, sizeof(*draft->conditions)))
		draft->conditions[draft->condition_count++] =
			(struct etcd_condition){.key = key, .mod_revision = mod_revision};
}

void txn_draft_put(struct txn_draft *draft, struct bytes key, struct bytes value)
{
	if (workspace_grow(draft->work, &draft->puts, draft->put_count, &draft->put_capacity,
			   sizeof(*draft->puts)))
		draft->puts[draft->put_count++] = (struct kv){.key = key, .value = value};
	draft->bytes += key.size + value.size;
}

void txn_draft_delete(struct txn_draft *draft, struct bytes key)
{
	if (workspace_grow(draft->work, &draft->deletes, draft->delete_count,
			   &draft->delete_capacity, sizeof(*draft->deletes)))
		draft->deletes[draft->delete_count++] = key;
}

struct fleet_commit txn_draft_finish(const struct txn_draft *draft)
{
	return (struct fleet_commit){
		.txn = {draft->conditions, draft->condition_count, draft->puts, draft->put_count,
			draft->deletes, draft->delete_count},
		.result = FLEET_FAILED,
	};
}
