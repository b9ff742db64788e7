/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_lost_values.h"

#include <stdlib.h>

static struct bytes key_of(struct workspace *work, const struct site_slot *slot)
{
	return site_values_key(work, slot->placement->name, slot->site->name);
}

static bool covers(struct workspace *work, const struct kv *kv, const struct site_slot *slot)
{
	return strtoll((const char *)WORKSPACE_JOIN(work, kv->value).data, NULL, 10) >=
	       slot->receipt.values_ms;
}

bool control_accept_values(struct fleet_controller *controller, const struct site_slot *slot)
{
	struct workspace work;
	struct txn_draft draft = {.work = &work};
	const struct kv *kv;
	struct bytes key;
	bool is_known;

	workspace_init(&work);
	key = key_of(&work, slot);
	kv = control_get(controller, &work, &key, 1, 0);
	is_known = kv && covers(&work, kv, slot);
	if (kv && !is_known) {
		txn_draft_require(&draft, key, kv->mod_revision);
		txn_draft_put(&draft, key,
			      workspace_format(&work, "%lld", (long long)slot->receipt.values_ms));
		is_known = control_commit_one(controller, &draft) != 0;
	}
	workspace_fini(&work);
	return is_known;
}

void control_examine_values(struct fleet_controller *controller, struct site_slot *slot)
{
	bool are_equal = !strcmp(slot->receipt.values, slot->site->values);
	struct workspace work;
	const struct kv *kv;
	struct bytes key;

	/* Somebody has repeated the change, so the next one is an ordinary one. */
	if (are_equal && slot->has_lost_values)
		control_accept_values(controller, slot);
	slot->has_lost_values = false;
	if (are_equal ||
	    slot->receipt.values_ms <= slot->placement->rollout.lineage.decision.time_ms)
		return;
	workspace_init(&work);
	key = key_of(&work, slot);
	kv = control_get(controller, &work, &key, 1, 0);
	slot->has_lost_values = kv && !covers(&work, kv, slot);
	workspace_fini(&work);
}
