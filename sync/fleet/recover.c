/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/recover.h"

#include "sync/fleet/control/control_hooks.h"
#include "sync/fleet/control/control_lost_values.h"
#include "sync/fleet/control/control_rebase.h"
#include "sync/fleet/objects/object_kind.h"

#define NOT_WRITTEN "the store did not accept the write. Try again"
#define ATTEMPTS_MAX 5 /* against concurrent writes of the running controller */

struct recovery {
	struct fleet_controller *controller;
	struct tracked_placement *placement;
	struct recovery_decision decision;
	json_t *groups; /* of sites with the same changes */
	bool changes_objects;
};

static bool has_lost_release(const struct site_slot *slot)
{
	return slot->recovery.is_ahead &&
	       lineage_is_ahead(&slot->placement->rollout.lineage, &slot->receipt);
}

/* The operator has not seen the hooks that are due at a late site with an earlier release. */
static int64_t earliest_lost_release(const struct tracked_placement *placement, int64_t limit)
{
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (has_lost_release(slot) && lineage_reach_of(&slot->receipt) < limit)
			limit = lineage_reach_of(&slot->receipt);
	}
	return limit;
}

/* A command that is only repeated must not start a soak time again. */
static bool repeats_decision(const struct tracked_placement *placement)
{
	const struct rollout *rollout = &placement->rollout;

	return !rollout->lineage.held && rollout->lineage.decision.sequence == rollout->sequence &&
	       earliest_lost_release(placement, INT64_MAX) == INT64_MAX;
}

static struct recovery_decision decision_for(const struct tracked_placement *placement,
					     int64_t time_ms, unsigned flags)
{
	struct recovery_decision decision = {time_ms, .sequence = placement->rollout.sequence};

	TEXT_SET(decision.revision, placement->rollout.current);
	memcpy(decision.releases, placement->rollout.lineage.releases, sizeof(decision.releases));
	decision.has_restarted =
		placement->rollout.lineage.decision.has_restarted && repeats_decision(placement);
	if (flags & RECOVER_SKIPS_HOOKS)
		decision.skips_from = earliest_lost_release(placement, time_ms);
	return decision;
}

/* Reads the site again.  NULL: it no longer has a slot, or the read failed. */
static struct site_slot *read_slot(struct fleet_controller *controller, struct workspace *work,
				   const struct tracked_placement *placement,
				   struct site_view *view)
{
	return control_read_sites(controller, work, view, 1, placement)
		       ? control_find_slot(view->site, placement)
		       : NULL;
}

/* --- what would change ------------------------------------------------------------------------ */

static void add_change(json_t *changes, const char *action, struct bytes key)
{
	json_array_append_new(changes,
			      json_pack("{ss ss%}", "action", action, "key", key.data, key.size));
}

static json_t *list_changes(struct recovery *recovery, const struct rebase *rebase)
{
	struct fleet_revision unsorted = rebase_base(rebase);
	const struct fleet_revision *base = control_cache_revision(recovery->placement, &unsorted);
	json_t *changes = json_array();

	if (rebase_was_rejected(rebase))
		return changes;
	recovery->controller->has_failed |= !base || rebase->work->failed;
	for (size_t i = 0; base && i < rebase->onto->count; i++) {
		const struct revision_object *new = &rebase->onto->objects[i];
		const struct revision_object *old = revision_find(base, new->key);

		if (new->facts.is_hook_run || (old && old->hash == new->hash))
			continue;
		if (object_kind_has(new->key, KIND_RUNS_ONCE))
			add_change(changes, "run", new->key);
		else
			add_change(changes, rebase->twins[i].mod_revision ? "update" : "create",
				   new->key);
	}
	for (size_t i = 0; base && i < base->count; i++) {
		const struct revision_object *old = &base->objects[i];

		if (!old->facts.is_hook && !revision_find(rebase->onto, old->key) &&
		    !object_kind_has(old->key, KIND_NEVER_DELETED))
			add_change(changes, "delete", old->key);
	}
	recovery->changes_objects |= json_array_size(changes) > 0;
	for (size_t i = 0; i < rebase->run_count; i++)
		add_change(changes, rebase->runs[i].is_due ? "run" : "skip",
			   rebase->runs[i].hook->key);
	return changes;
}

static void insert_name(json_t *names, const char *name)
{
	size_t at = json_array_size(names);

	while (at && strcmp(json_string_value(json_array_get(names, at - 1)), name) > 0)
		at--;
	json_array_insert_new(names, at, json_string(name));
}

/* Takes over the changes. */
static void add_to_group(json_t *groups, const char *site, json_t *changes)
{
	size_t at = 0;

	while (at < json_array_size(groups) &&
	       !json_equal(json_object_get(json_array_get(groups, at), "changes"), changes))
		at++;
	if (at == json_array_size(groups))
		json_array_append_new(groups, json_pack("{s[] sO}", "sites", "changes", changes));
	insert_name(json_object_get(json_array_get(groups, at), "sites"), site);
	json_decref(changes);
}

static void preview_site(struct recovery *recovery, struct tracked_site *site)
{
	struct site_view view = {.site = site};
	const struct site_slot *slot;
	struct workspace work;

	workspace_init(&work);
	slot = read_slot(recovery->controller, &work, recovery->placement, &view);
	if (slot) {
		struct rebase rebase = control_begin_rebase(
			&work, slot, control_receipt_in(&view, recovery->placement->name).value);
		bool needs_rebase = has_lost_release(slot) ||
				    control_lacks_revision(recovery->controller, slot);
		json_t *changes = NULL;

		if (needs_rebase &&
		    control_find_rebase(recovery->controller, slot, &recovery->decision, &rebase))
			changes = list_changes(recovery, &rebase);
		if (slot->has_lost_values) {
			changes = changes ? changes : json_array();
			add_change(changes, "update", BYTES_LITERAL("configmaps/*/site"));
		}
		if (changes)
			add_to_group(recovery->groups, site->name, changes);
	}
	workspace_fini(&work);
}

/* Why no decision can be made now, or "". */
static const char *find_obstacle(const struct recovery *recovery)
{
	struct tracked_placement *placement = recovery->placement;

	if (strcmp(placement->live, placement->rollout.current) != 0)
		return "its objects have not been released yet. Wait for that, or do what kedge "
		       "fleet status asks for";
	/* Before its hook has passed, an upgrade consists of the old workloads. */
	if (recovery->changes_objects && control_has_running_hook(recovery->controller, placement))
		return "a Helm hook has not passed yet. Wait for Helm. If it has ended, run helm "
		       "rollback without hooks, and repeat the upgrade";
	return "";
}

static json_t *preview(struct fleet_controller *controller, struct tracked_placement *placement,
		       unsigned flags)
{
	struct recovery recovery = {controller, placement,
				    decision_for(placement, INT64_MAX, flags),
				    .groups = json_array()};
	json_t *away = json_array();

	for (size_t i = placement->slot_count; i-- && !controller->has_failed;) {
		const struct site_slot *slot = placement->slots[i];

		if (slot->stage == PLACEMENT_NO_STAGE)
			continue;
		if (slot->recovery.is_ahead || control_lacks_revision(controller, slot))
			preview_site(&recovery, slot->site);
		else if (slot->site->is_disconnected)
			insert_name(away, slot->site->name);
	}
	return json_pack("{ss ss ss so so}", "name", placement->name, "revision",
			 placement->rollout.current, "obstacle", find_obstacle(&recovery), "groups",
			 recovery.groups, "away", away);
}

/* --- the decision ----------------------------------------------------------------------------- */

/* A decision that reached into the future would also cover the next restore.  A receipt from a hub
 * with a wrong date is therefore moved to the time of the decision. */
static bool redate(struct fleet_controller *controller, struct tracked_placement *placement,
		   struct tracked_site *site)
{
	struct site_view view = {.site = site};
	struct workspace work;
	struct txn_draft draft = {.work = &work};
	const struct site_slot *slot;
	bool is_done = true;

	workspace_init(&work);
	slot = read_slot(controller, &work, placement, &view);
	if (slot && has_lost_release(slot)) {
		struct site_delivery delivery = control_delivery(controller, slot, &view);
		struct receipt *receipt = &delivery.receipt;

		receipt->sequence = controller->now_ms;
		receipt->hook_sequence = receipt->notes.finishing = receipt->recovering = 0;
		site_plan_put_receipt(&draft, &delivery, receipt);
		control_fence(&draft, placement);
		is_done = control_commit_one(controller, &draft) != 0;
	}
	workspace_fini(&work);
	return is_done;
}

static bool decide(struct fleet_controller *controller, struct tracked_placement *placement,
		   unsigned flags)
{
	struct rollout rollout = placement->rollout;
	struct workspace work;
	bool is_done;

	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (slot->receipt.values_ms > controller->now_ms &&
		    !control_accept_values(controller, slot))
			return false;
	}
	rollout.lineage.held = 0;
	rollout.lineage.decision = decision_for(placement, controller->now_ms, flags);
	workspace_init(&work);
	is_done = control_save_rollout(controller, placement, &rollout,
				       &(struct txn_draft){.work = &work});
	workspace_fini(&work);
	for (size_t i = placement->slot_count; is_done && i--;)
		if (lineage_reach_of(&placement->slots[i]->receipt) > controller->now_ms)
			is_done = redate(controller, placement, placement->slots[i]->site);
	return is_done;
}

static bool is_meant(const struct tracked_placement *placement, const char *name)
{
	return placement->spec.stage_count && placement->rollout.current[0] &&
	       (!name || !strcmp(name, placement->name));
}

static json_t *preview_all(struct fleet_controller *controller, const char *name, unsigned flags,
			   char *message)
{
	json_t *list = json_array();

	fleet_controller_reload(controller);
	do
		control_catch_up(controller);
	while (controller->queue_first && !controller->has_failed);
	for (struct tracked_placement *one = controller->placements; one; one = one->next) {
		json_t *report;

		if (!is_meant(one, name))
			continue;
		control_survey(controller, one);
		report = preview(controller, one, flags);
		controller->has_failed |= json_array_append_new(list, report) != 0;
	}
	if (!json_array_size(list) && !controller->has_failed)
		message_set(message,
			    "there is no %sPlacement with a release. Apply the Placement and its "
			    "objects first",
			    name ? "such " : "");
	if (!message[0] && !controller->has_failed)
		return list;
	json_decref(list);
	return NULL;
}

/* Sets the message if a Placement is not ready.  false: a write failed. */
static bool decide_all(struct fleet_controller *controller, const json_t *list, unsigned flags,
		       char *message)
{
	size_t decided = 0;
	const json_t *refused = NULL;

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *report = json_array_get(list, i);
		struct bytes name = bytes_of_string(object_json_text(report, "name"));

		if (object_json_text(report, "obstacle")[0])
			refused = report;
		else if (decide(controller, control_find_placement(controller, name), flags))
			decided++;
		else
			return false;
	}
	if (refused)
		message_set(message,
			    "%s is not ready, because %s. Then run this command again. It has "
			    "decided for %zu of %zu Placements",
			    object_json_text(refused, "name"),
			    object_json_text(refused, "obstacle"), decided, json_array_size(list));
	return true;
}

json_t *fleet_recover(struct fleet_controller *controller, const char *name, unsigned flags,
		      char ret_message[FLEET_MESSAGE_BYTES])
{
	bool decides = flags & RECOVER_DECIDES;

	ret_message[0] = 0;
	for (int i = 0; i < ATTEMPTS_MAX && !ret_message[0]; i++) {
		json_t *list = preview_all(controller, name, flags, ret_message);

		if (!list)
			return NULL;
		if (!decides ||
		    (decide_all(controller, list, flags, ret_message) && !ret_message[0]))
			return json_pack("{sb so}", "decided", decides, "placements", list);
		json_decref(list);
	}
	if (!ret_message[0])
		message_set(ret_message, NOT_WRITTEN);
	return NULL;
}

bool fleet_hold(struct fleet_controller *controller, const char *name,
		char ret_message[FLEET_MESSAGE_BYTES])
{
	bool is_done = true, is_found = !name;
	struct workspace work;

	fleet_controller_reload(controller);
	control_catch_up(controller);
	workspace_init(&work);
	for (struct tracked_placement *one = controller->placements; one; one = one->next) {
		struct rollout rollout = one->rollout;

		if (!is_meant(one, name))
			continue;
		is_found = true;
		rollout_hold(&rollout);
		is_done &= control_save_rollout(controller, one, &rollout,
						&(struct txn_draft){.work = &work});
	}
	workspace_fini(&work);
	is_done &= !controller->has_failed;
	if (!is_done)
		message_set(ret_message, NOT_WRITTEN);
	else if (!is_found)
		message_set(ret_message, "there is no such Placement with a release");
	else
		message_set(
			ret_message,
			"Only new releases are delivered until you run kedge fleet recover --yes");
	return is_done && is_found;
}
