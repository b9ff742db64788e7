/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_upgrade.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/control/control_stability.h"
#include "sync/kube/upgrade_definition.h"

#define STOPPED "never"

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

static int64_t window_hash(const char *window)
{
	return window ? (int64_t)crc32c(0, bytes_of_string(window)) : -1;
}

static struct kv read_twin(struct fleet_controller *controller, struct workspace *work,
			   const struct site_slot *slot, const char *name)
{
	struct bytes key = site_twin_key(work, slot->site->name, bytes_of_string(name));
	const struct kv *kv = control_get(controller, work, &key, 1, 0);

	return kv && kv->mod_revision ? *kv : (struct kv){.key = key};
}

void control_examine_upgrade(struct fleet_controller *controller, struct site_slot *slot)
{
	struct slot_upgrade *upgrade = &slot->upgrade;
	json_t *object, *values;
	struct workspace work;

	*upgrade = (struct slot_upgrade){.next_record_ms = upgrade->next_record_ms};
	if (!has_upgrade(controller, slot->placement, receipt_latest(&slot->receipt)))
		return;
	workspace_init(&work);
	object = stored_json(read_twin(controller, &work, slot, UPGRADE_KEY).value);
	values = stored_json(read_twin(controller, &work, slot, UPGRADE_VALUES_KEY).value);
	if (!control_excuse_size(controller) && object)
		upgrade->delivery = slot->receipt.delivered_generation;
	upgrade->awaits_window =
		!object_health_is_stale(object, json_object_get(object, "status")) &&
		object_json_is(object_json_condition(object, "Ready"), "reason",
			       UPGRADE_WAITS_FOR_WINDOW);
	upgrade->window =
		window_hash(json_string_value(object_json_at(values, "data." UPGRADE_WINDOW_KEY)));
	json_decref(object);
	json_decref(values);
	workspace_fini(&work);
}

/* If the Upgrade has moved to another Placement, only the later release counts. */
static bool owns_upgrade(const struct site_slot *slot)
{
	if (!slot->upgrade.delivery || slot->upgrade.delivery != slot->receipt.delivered_generation)
		return false;
	for (const struct site_slot *other = slot->site->slots; other; other = other->next)
		if (other->upgrade.delivery && other->receipt.sequence > slot->receipt.sequence)
			return false;
	return true;
}

/* --- the window ------------------------------------------------------------------------------- */

/* The urgency ends with success, so that it does not cover a machine that is replaced later. */
const char *control_upgrade_window(const struct site_slot *slot, const char *revision)
{
	const struct site_window *window = &slot->site->window;
	bool has_hours =
		window->verdict.state == WINDOW_OPEN || window->verdict.state == WINDOW_CLOSED;
	bool is_done = control_was_ready(slot) && !strcmp(revision, slot->receipt.revision);

	if (has_hours && !is_done && !strcmp(revision, slot->placement->rollout.urgent))
		return NULL;
	return json_string_value(window->text);
}

/* Whether the rollout would no longer give the site the revision that it has. */
static bool must_stop(const struct site_slot *slot)
{
	const struct tracked_placement *placement = slot->placement;
	const struct rollout_verdict *verdict = &placement->verdict;
	const struct rollout_stage *stage;

	if (slot->stage == PLACEMENT_NO_STAGE)
		return true;
	if (control_health_of(slot) == OBJECT_READY)
		return false;
	if (placement->spec.is_paused || placement->situation.is_withdrawn)
		return true;
	stage = &placement->rollout.stages[slot->stage];
	if (strcmp(slot->receipt.revision, placement->rollout.current) != 0)
		return stage->is_open || strcmp(slot->receipt.revision, stage->passed) != 0;
	/* A site that is a cause of the halt must be able to end it, as after a slow download. */
	return !stage->is_open && verdict->phases[verdict->stage] == STAGE_HALTED &&
	       !slot->has_failed;
}

static const char *wanted_window(const struct site_slot *slot)
{
	return must_stop(slot) ? STOPPED : control_upgrade_window(slot, slot->receipt.revision);
}

static void plan_window(struct fleet_controller *controller, const struct site_slot *slot,
			const struct site_delivery *delivery, struct site_plan *plan)
{
	struct workspace *work = plan->txn.work;
	const struct site_values values = {.upgrade_window = wanted_window(slot)};
	const struct site_change change = {
		.key = BYTES_LITERAL(UPGRADE_VALUES_KEY),
		.twin = read_twin(controller, work, slot, UPGRADE_VALUES_KEY)};
	const struct merge_request request = {
		.site = delivery->site,
		.key = change.key,
		.twin = change.twin.value,
		.is_reset = true,
		.uid_seed = workspace_format(work, "%s/%lld", delivery->site,
					     (long long)delivery->now_ms),
		.now_ms = delivery->now_ms,
	};
	const struct merge_outcome outcome = site_values_merge(work, &values, &request);

	if (outcome.action != MERGE_PUT)
		return;
	if (outcome.replaces_local)
		site_plan_save_replaced(delivery, &change, plan);
	txn_draft_require(&plan->txn, change.twin.key, change.twin.mod_revision);
	txn_draft_put(&plan->txn, change.twin.key, outcome.value);
}

/* --- the deadline ----------------------------------------------------------------------------- */

static bool is_upgrading(const struct site_slot *slot)
{
	return owns_upgrade(slot) && !(slot->all_marks & MARK_STALE) &&
	       control_health_of(slot) == OBJECT_PROGRESSING;
}

/* The hub's clock must agree, so that a site with a wrong clock cannot hold up its stage. */
bool control_upgrade_waits(const struct site_slot *slot)
{
	if (!is_upgrading(slot) || !slot->upgrade.awaits_window)
		return false;
	if (slot->upgrade.window == window_hash(STOPPED) ||
	    (slot->site->is_disconnected && slot->receipt.notes.due_ms))
		return true;
	return slot->site->window.verdict.state != WINDOW_OPEN &&
	       slot->upgrade.window != window_hash(NULL);
}

/* At a site that needs another revision, `due_ms` describes the wait for that delivery. */
static bool has_resumed(const struct site_slot *slot)
{
	return is_upgrading(slot) && slot->receipt.notes.due_ms && !slot->site->is_disconnected &&
	       !strcmp(slot->receipt.revision, slot->placement->rollout.current) &&
	       !control_upgrade_waits(slot);
}

bool control_upgrade_suspends_deadline(const struct site_slot *slot)
{
	return control_upgrade_waits(slot) || has_resumed(slot);
}

/* --- the record ------------------------------------------------------------------------------- */

bool control_upgrade_needs_record(const struct fleet_controller *controller,
				  const struct site_slot *slot)
{
	if (!owns_upgrade(slot) || slot->site->is_disconnected || slot->is_excluded ||
	    !control_is_due(controller, slot->upgrade.next_record_ms))
		return false;
	return slot->upgrade.window != window_hash(wanted_window(slot)) || has_resumed(slot) ||
	       (control_upgrade_waits(slot) && !slot->receipt.notes.due_ms);
}

bool control_plan_upgrade_record(struct fleet_controller *controller, struct workspace *work,
				 struct site_slot *slot, const struct site_delivery *delivery,
				 struct site_plan *plan)
{
	struct receipt *receipt = &plan->receipt;

	*plan = (struct site_plan){
		.txn = {.work = work}, .saves = {.work = work}, .receipt = delivery->receipt};
	slot->upgrade.next_record_ms = controller->now_ms + CONTROL_RETRY_MS;
	if (has_resumed(slot)) {
		receipt->delivered_ms = controller->now_ms;
		receipt->notes.due_ms = 0;
	} else if (!receipt->notes.due_ms &&
		   (control_upgrade_waits(slot) || slot->stage == PLACEMENT_NO_STAGE)) {
		receipt->notes.due_ms = controller->now_ms;
	}
	plan_window(controller, slot, delivery, plan);
	control_fence(&plan->txn, slot->placement);
	site_plan_put_receipt(&plan->txn, delivery, receipt);
	return !controller->has_failed &&
	       (!plan->saves.put_count || control_commit_one(controller, &plan->saves));
}
