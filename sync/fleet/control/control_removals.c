/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_removals.h"

#include "sync/fleet/objects/object_kind.h"

#include <errno.h>

/* A missing or damaged record approves nothing.  NULL: the read failed. */
static json_t *read_record(struct fleet_controller *controller, struct workspace *work,
			   const struct tracked_placement *placement, struct kv *ret_stored)
{
	struct bytes key = workspace_format(work, FLEET_REMOVALS "%s", placement->name);
	const struct kv *kv = control_get(controller, work, &key, 1, 0);
	json_t *record;

	if (!kv)
		return NULL;
	*ret_stored = *kv;
	errno = 0; /* Jansson can report a failed allocation as a syntax error. */
	record = stored_json_parse(kv->value);
	if (!record && errno == ENOMEM) {
		controller->has_failed = true;
		return NULL;
	}
	if (!json_is_object(record)) {
		json_decref(record);
		record = json_object();
		if (kv->mod_revision && !removals_note_loss(record, placement->rollout.sequence)) {
			json_decref(record);
			record = NULL;
		}
	}
	work->failed |= !record;
	return record;
}

static void write_record(struct txn_draft *draft, const struct kv *stored, json_t *record)
{
	struct bytes value = stored_json_print(draft->work, record);

	txn_draft_require(draft, stored->key, stored->mod_revision);
	if (json_object_size(record) && !bytes_equal(value, stored->value))
		txn_draft_put(draft, stored->key, value);
	json_decref(record);
}

void control_record_orphaning(struct fleet_controller *controller, const struct live_object *object,
			      struct txn_draft *draft)
{
	const struct tracked_placement *placement =
		control_find_placement(controller, bytes_of_string(object->member.placement));
	struct kv stored;
	json_t *record;

	if (!placement || !(record = read_record(controller, draft->work, placement, &stored)))
		return;
	draft->work->failed |= !removals_note_orphaning(record, object->key);
	write_record(draft, &stored, record);
}

void control_record_removals(struct fleet_controller *controller,
			     const struct tracked_placement *placement,
			     const struct removals *removals, bool is_approved,
			     struct txn_draft *draft)
{
	struct kv stored;
	json_t *record = read_record(controller, draft->work, placement, &stored);

	if (!record)
		return;
	draft->work->failed |= !removals_note_release(record, removals, is_approved);
	write_record(draft, &stored, record);
}

void control_permit_changes(struct fleet_controller *controller, struct workspace *work,
			    struct tracked_placement *placement, struct site_delivery *delivery)
{
	const struct receipt *receipt = &delivery->receipt;
	int64_t from = receipt->applying[0] ? receipt->previous_sequence : receipt->sequence;
	struct kv stored;

	/* A site that is ahead of a restored hub goes back across earlier approvals. */
	if (receipt->request == REQUEST_RESET)
		from = 0;
	/* Only a release changes the terms.  Another controller may have begun a newer delivery. */
	if (placement->removals_sequence != placement->rollout.sequence ||
	    placement->removals_sequence < delivery->sequence) {
		json_decref(placement->removals);
		placement->removals = read_record(controller, work, placement, &stored);
		placement->removals_sequence =
			placement->removals ? placement->rollout.sequence : 0;
	}
	for (size_t i = 0; i < delivery->read_end && delivery->revision[0]; i++) {
		struct site_change *change = &delivery->changes.list[i];
		struct removal_terms terms =
			removals_terms(placement->removals, change->key, from, delivery->sequence);

		if (!change->old)
			continue;
		change->orphans = terms.orphans;
		change->may_recreate =
			terms.is_approved || (change->old->facts.is_hook &&
					      object_kind_has(change->key, KIND_RUNS_ONCE));
	}
}
