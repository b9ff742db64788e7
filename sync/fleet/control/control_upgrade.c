/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_upgrade.h"

#include "sync/kube/upgrade_definition.h"

static bool has_upgrade(struct fleet_controller *controller, struct tracked_placement *placement,
			const char *name)
{
	const struct fleet_revision *revision = control_revision(controller, placement, name);

	return revision && revision_find(revision, BYTES_LITERAL(UPGRADE_KEY));
}

void control_find_upgrade(struct fleet_controller *controller, struct tracked_placement *placement)
{
	placement->has_upgrade = placement->slot_count &&
				 has_upgrade(controller, placement, placement->rollout.current);
	placement_default_deadline(&placement->spec, placement->has_upgrade);
}

/* --- the window ------------------------------------------------------------------------------- */

const char *control_upgrade_window(const struct site_slot *slot, const char *revision)
{
	const struct site_window *window = &slot->site->window;
	bool has_hours =
		window->verdict.state == WINDOW_OPEN || window->verdict.state == WINDOW_CLOSED;

	if (has_hours && !strcmp(revision, slot->placement->rollout.urgent))
		return NULL;
	return json_string_value(window->text);
}

static struct kv read_twin(struct fleet_controller *controller, struct workspace *work,
			   const struct site_slot *slot, const char *name)
{
	struct bytes key = site_twin_key(work, slot->site->name, bytes_of_string(name));
	const struct kv *kv = control_get(controller, work, &key, 1, 0);

	control_excuse_size(controller);
	return kv && kv->mod_revision ? *kv : (struct kv){0};
}

/* A ConfigMap that the site has edited or deleted is left to the next delivery, which saves it. */
static void draft_window(struct fleet_controller *controller, const struct site_slot *slot,
			 struct txn_draft *txn)
{
	const struct kv twin = read_twin(controller, txn->work, slot, UPGRADE_VALUES_KEY);
	const struct site_values values = {
		.upgrade_window = control_upgrade_window(slot, slot->receipt.revision)};
	const struct merge_request request = {.site = slot->site->name,
					      .key = BYTES_LITERAL(UPGRADE_VALUES_KEY),
					      .twin = twin.value,
					      .now_ms = controller->now_ms};
	struct merge_outcome outcome;

	if (!twin.mod_revision)
		return;
	outcome = site_values_merge(txn->work, &values, &request);
	if (outcome.action != MERGE_PUT || outcome.replaces_local)
		return;
	txn_draft_require(txn, twin.key, twin.mod_revision);
	txn_draft_put(txn, twin.key, outcome.value);
}

void control_examine_upgrade(struct fleet_controller *controller, struct site_slot *slot)
{
	struct workspace work;
	struct txn_draft txn = {.work = &work};
	json_t *object;

	slot->upgrade = (struct slot_upgrade){0};
	/* Only one Placement has the Upgrade in its current revision, so only one writes. */
	if ((slot->all_marks & MARK_STALE) ||
	    !has_upgrade(controller, slot->placement, slot->receipt.revision) ||
	    !has_upgrade(controller, slot->placement, slot->placement->rollout.current))
		return;
	workspace_init(&work);
	object = stored_json(read_twin(controller, &work, slot, UPGRADE_KEY).value);
	draft_window(controller, slot, &txn);
	slot->upgrade = (struct slot_upgrade){
		.is_delivered = true,
		.awaits_window =
			!object_health_is_stale(object, json_object_get(object, "status")) &&
			object_json_is(object_json_condition(object, "Ready"), "reason",
				       UPGRADE_WAITS_FOR_WINDOW),
		.has_old_window = txn.put_count > 0,
	};
	json_decref(object);
	workspace_fini(&work);
}

/* --- the deadline ----------------------------------------------------------------------------- */

static bool is_examined(const struct site_slot *slot)
{
	return slot->upgrade.is_delivered && slot->stage != PLACEMENT_NO_STAGE &&
	       !(slot->all_marks & MARK_STALE);
}

/* The hub's clock must agree, so that a site with a wrong clock cannot hold up its stage. */
bool control_upgrade_waits(const struct site_slot *slot)
{
	if (!is_examined(slot) || !slot->upgrade.awaits_window ||
	    control_health_of(slot) != OBJECT_PROGRESSING)
		return false;
	if (slot->site->is_disconnected && slot->receipt.notes.due_ms)
		return true;
	return slot->site->window.verdict.state != WINDOW_OPEN &&
	       control_upgrade_window(slot, slot->receipt.revision);
}

/* At a site that needs another revision, `due_ms` describes the wait for that delivery. */
static bool has_resumed(const struct site_slot *slot)
{
	return is_examined(slot) && slot->receipt.notes.due_ms && !slot->site->is_disconnected &&
	       !strcmp(slot->receipt.revision, slot->placement->rollout.current) &&
	       control_health_of(slot) == OBJECT_PROGRESSING && !control_upgrade_waits(slot);
}

bool control_upgrade_suspends_deadline(const struct site_slot *slot)
{
	return control_upgrade_waits(slot) || has_resumed(slot);
}

bool control_upgrade_needs_record(const struct site_slot *slot)
{
	return is_examined(slot) && !slot->site->is_disconnected && !slot->is_excluded &&
	       (slot->upgrade.has_old_window || has_resumed(slot) ||
		(control_upgrade_waits(slot) && !slot->receipt.notes.due_ms));
}

bool control_plan_upgrade_record(struct fleet_controller *controller, struct workspace *work,
				 const struct site_slot *slot, const struct site_delivery *delivery,
				 struct site_plan *plan)
{
	struct receipt *receipt = &plan->receipt;

	*plan = (struct site_plan){.txn = {.work = work}, .receipt = delivery->receipt};
	if (has_resumed(slot)) {
		receipt->delivered_ms = controller->now_ms;
		receipt->notes.due_ms = 0;
	} else if (control_upgrade_waits(slot) && !receipt->notes.due_ms) {
		receipt->notes.due_ms = controller->now_ms;
	}
	draft_window(controller, slot, &plan->txn);
	control_fence(&plan->txn, slot->placement);
	site_plan_put_receipt(&plan->txn, delivery, receipt);
	return !controller->has_failed;
}
