/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/invariants.h"

#include "sync/kube/site_card.h"
#include "tests/sim/fleet/deliveries.h"
#include "tests/sim/fleet/local_changes.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/readiness.h"
#include "tests/sim/fleet/rollbacks.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/stages.h"
#include "tests/sim/fleet/windows.h"

static bool has_object_moved;

/* --- rollout records and statuses ------------------------------------------------------------- */

static void note_approved_deletion(int index)
{
	was_ever_approved[index] = true;
	EACH_SITE (site)
		histories[site->index].may_delete[index] = true;
}

static void check_release(const struct sim_controller *controller, int placement, const char *from,
			  const char *to)
{
	const struct known_revision *old = revision_named(from), *new = revision_named(to);
	int deletable = 0, removed = 0;
	bool removes_workload = false;

	world_trace("    %s releases %s of %s", controller->name, to, placement_names[placement]);
	count_path(PATH_RELEASE);
	if (controller->is_informed && !is_live(placement, new))
		world_fail("F3", "revision %s does not have the fleet's objects", to);
	if (world.changed_ms < world.model.released_ms[placement] && is_live(placement, old))
		world_fail("F3", "%s replaces %s although nobody has changed an object", to, from);
	for (int i = 0; i < OBJECTS; i++) {
		bool is_deletable = old->objects[i].exists && catalog[i].kind != SIM_NAMESPACE;
		bool is_removed = is_deletable && !new->objects[i].exists;

		if (is_deletable &&
		    (is_removed || old->objects[i].selector != new->objects[i].selector) &&
		    !strcmp(world.model.approved_removals[placement], to))
			note_approved_deletion(i);
		deletable += is_deletable;
		removed += is_removed;
		removes_workload |= is_removed && catalog[i].kind == SIM_DEPLOYMENT;
		was_released_by[i][placement] |= new->objects[i].exists;
		if (new->objects[i].exists &&
		    controller->is_informed &&is_in_current(!placement, i))
			world_fail("F1", "both Placements have released %s", catalog[i].key);
	}
	if ((removes_workload || removed * 4 > deletable) &&
	    strcmp(world.model.approved_removals[placement], to) != 0)
		world_fail("F7", "revision %s removes %d objects without approval", to, removed);
}

static void note_release(int placement, const struct rollout *rollout)
{
	int number = ++world.model.release[placement];

	if (number == RELEASES_MAX)
		world_fail("host", "there are too many releases");
	TEXT_SET(world.model.releases[placement][number].name, rollout->current);
	world.model.releases[placement][number].sequence = rollout->sequence;
	revision_named(rollout->current)->releases++;
	windows_note_release(placement, world.model.releases[placement][number - 1].name,
			     rollout->current);
	memset(world.model.skips_away[placement], 0, sizeof(world.model.skips_away[placement]));
	world.model.approved_removals[placement][0] = 0;
	world.model.is_stage_approved[placement] = false;
	world.model.released_ms[placement] = world.now_ms;
	EACH_SITE (site) {
		struct receipt receipt = end_receipt(&site->twin, placement);

		world.model.answered_at_release[site->index][placement] =
			receipt.observed >= receipt.generation ? receipt : (struct receipt){0};
	}
}

static void check_soak(const struct sim_controller *controller, int placement, const char *revision)
{
	struct stage_truth truth = count_stage(controller, placement, 0, revision);

	if (world.model.skips_away[placement][0] &&
	    (truth.absent == truth.selected || !controller->is_informed))
		return;
	if (world.now_ms + CLOCK_SKEW_MS < world.model.released_ms[placement] + SOAK_MS)
		world_fail("F3", "the canary has passed %s without soaking", revision);
	if (controller->is_informed)
		readiness_check_soak(controller, placement);
}

static void check_rollout(const struct sim_controller *controller, int placement,
			  struct bytes value)
{
	const struct placement_model *model = &world.model.placements[placement];
	struct rollout old = hub_rollout(placement), new;

	rollout_read(value, &new);
	if (strcmp(old.current, new.current) != 0) {
		check_release(controller, placement, old.current, new.current);
		note_release(placement, &new);
	}
	if (new.lineage.decision.has_restarted &&
	    !old.lineage.decision.has_restarted &&new.sequence == new.lineage.decision.sequence)
		world.model.is_stage_approved[placement] = false;
	for (int stage = 0; stage <= model->has_stages && new.current[0]; stage++) {
		int slot = stage_slot(placement, stage);

		if (strcmp(passed_revision(&new, placement, stage), new.current) != 0)
			continue;
		if (strcmp(passed_revision(&old, placement, stage), new.current) != 0 ||
		    world.model.passed_release[placement][slot] != world.model.release[placement])
			world.model.passed_ms[placement][slot] = world.now_ms;
		world.model.passed_release[placement][slot] = world.model.release[placement];
		if (!strcmp(passed_revision(&old, placement, stage), new.current))
			continue;
		world_trace("    %s: stage %d of %s has passed %s", controller->name, stage,
			    placement_names[placement], new.current);
		if (controller->is_informed)
			check_stage_has_passed(controller, placement, stage, new.current);
		if (stage_soaks(placement, stage))
			check_soak(controller, placement, new.current);
	}
}

static void note_status(const struct sim_controller *controller, int placement, struct bytes value)
{
	json_t *object = stored_json_parse(value);
	const char *phase = object_json_text(object, "status.phase");

	world_trace("    %s: %s is %s: %s. %s %s", controller->name, placement_names[placement],
		    phase, object_json_text(object, "status.message"),
		    object_json_text(json_array_get(object_json_at(object, "status.problems"), 0),
				     "site"),
		    object_json_text(json_array_get(object_json_at(object, "status.problems"), 0),
				     "message"));
	if (world.model.placements[placement].is_invalid != !strcmp(phase, "Invalid"))
		world_fail("blocked", "the phase %s does not say whether the spec is valid", phase);
	world.result->paths[PATH_HALTED] += !strcmp(phase, "Halted");
	world.result->paths[PATH_CLAIMED] += !strcmp(phase, "Conflict");
	world.result->paths[PATH_BLOCKED] +=
		object_json_integer(object, "status.sites.blocked") > 0;
	json_decref(object);
}

static bool means_ready(const char *state)
{
	return !strcmp(state, "Ready") || !strcmp(state, "Modified");
}

static void check_state(const struct sim_controller *controller, const struct sim_site *site,
			int placement, const char *old, const char *new)
{
	if (!strcmp(old, new))
		return;
	world_trace("    %s: %s is %s for %s", controller->name, site->name, new,
		    placement_names[placement]);
	if (controller->is_informed && means_ready(new) && !means_ready(old) &&
	    may_hold_delivery(site, placement, &readiness_of(site, placement)->receipt))
		world_fail("F8", "%s becomes ready for %s while it holds changes", site->name,
			   placement_names[placement]);
	if (!strcmp(new, "Failed"))
		readiness_check_failure(controller, site, placement);
}

static void check_labels(const struct sim_controller *controller, struct kv write)
{
	EACH_SITE (site) {
		json_t *old, *new;

		if (!slice_is(write.key, site->name))
			continue;
		old = hub_json(FLEET_OBJECTS SITE_CARDS, site->name);
		new = stored_json_parse(write.value);
		for (int i = 0; i < PLACEMENTS; i++)
			check_state(controller, site, i, state_label(old, i), state_label(new, i));
		json_decref(old);
		json_decref(new);
	}
}

/* The controller copies statuses to the fleet's objects, and finishes their deletions. */
static void check_fleet_object(const struct sim_controller *controller, int index,
			       struct bytes value)
{
	const struct sim_object old = fleet_object(index), new = object_decode(index, value);
	int placement = catalog[index].placement, first = index, having = 0;
	struct rollout rollout = hub_rollout(placement);

	while (catalog[first].kind != SIM_NAMESPACE)
		first--;
	if (new.exists ? !object_has_same_fields(&old, &new) : !fleet_object(first).is_terminating)
		world_fail("F5", "%s changes the fleet's %s", controller->name, catalog[index].key);
	if (!new.exists || !controller->is_informed || new.health != HEALTH_READY ||
	    old.health == HEALTH_READY)
		return;
	if (!is_live(placement, revision_named(rollout.current)))
		world_fail("F8", "the fleet's %s is ready before its release", catalog[index].key);
	for (int stage = 0; stage <= world.model.placements[placement].has_stages; stage++)
		check_stage_has_passed(controller, placement, stage, rollout.current);
	EACH_SITE (site)
		having += !strcmp(end_receipt(&site->twin, placement).revision, rollout.current);
	if (!having)
		world_fail("F8", "the fleet's %s is ready, but no site has its release",
			   catalog[index].key);
}

void invariants_check_idle(const struct sim_controller *controller)
{
	static int64_t checked_head;

	readiness_note_idle(controller);
	rollbacks_note_idle(controller);
	if (checked_head == store_head(world.hub.store))
		return;
	checked_head = store_head(world.hub.store);
	for (int i = 0; i < PLACEMENTS; i++) {
		json_t *object = hub_json(FLEET_OBJECTS PLACEMENT_KEYS, placement_names[i]);
		const char *revision = object_json_text(object, "status.revision");

		if (object_json_is(object, "status.phase", "Complete")) {
			for (int stage = 0; stage <= world.model.placements[i].has_stages; stage++)
				check_stage_has_passed(controller, i, stage, revision);
			if (!is_live(i, revision_named(revision)))
				world_fail("F8", "%s is Complete, but its objects have changed",
					   placement_names[i]);
		}
		json_decref(object);
		/* A request for removal ends when the site is selected again. */
		EACH_SITE (site)
			if (stage_of(site, i) != NO_STAGE && !histories[site->index].was_restored &&
			    world.now_ms > world.last_fault_ms + 2 * RETRY_MS)
				histories[site->index].may_remove[i] = false;
	}
}

void invariants_check_transaction(const struct sim_controller *controller,
				  const struct etcd_txn *txn)
{
	for (size_t i = 0; i < txn->put_count + txn->delete_count; i++) {
		struct kv write = write_at(txn, i);

		if (key_starts_with(write.key, FLEET_TWINS)) {
			check_delivery(controller, txn);
			return;
		}
		if (slice_skip(&write.key, FLEET_ROLLOUTS) && write.value.size)
			check_rollout(controller, slice_is(write.key, placement_names[1]),
				      write.value);
		else if (slice_skip(&write.key, FLEET_OBJECTS PLACEMENT_KEYS))
			note_status(controller, slice_is(write.key, placement_names[1]),
				    write.value);
		else if (slice_skip(&write.key, FLEET_OBJECTS SITE_CARDS))
			check_labels(controller, write);
		else if (slice_skip(&write.key, FLEET_OBJECTS) && object_index(write.key) >= 0)
			check_fleet_object(controller, object_index(write.key), write.value);
		else if (slice_skip(&write.key, FLEET_REVISIONS) && write.value.size > 1)
			learn_revision(write.value); /* The header has one digit. */
	}
}

/* --- receipts --------------------------------------------------------------------------------- */

static bool must_be_pruned(const struct site_history *history, int placement, int index)
{
	const struct catalog_entry *entry = &catalog[index];

	return entry->placement == placement && entry->kind != SIM_NAMESPACE &&
	       !entry->is_movable && !history->has_lost_receipt;
}

static void check_receipt(const struct link_end *end, int placement)
{
	const struct site_history *history = &histories[end->site->index];
	struct receipt receipt = end_receipt(end, placement);
	const struct known_revision *revision = revision_named(receipt.revision);

	/* A reset may abandon a delivery whose revision the hub has lost. */
	if (receipt.applying[0] || receipt.request == REQUEST_RESET)
		return;
	for (int i = 0; i < OBJECTS; i++) {
		const struct sim_object *wanted = &revision->objects[i];
		struct sim_object found;
		bool differs;

		if (history->is_taken_over[i] || is_contested(i))
			continue;
		found = end_object(end, i);
		if (!wanted->exists) {
			if (found.exists && !found.is_terminating &&
			    must_be_pruned(history, placement, i))
				world_fail("F4",
					   "the receipt of %s names \"%s\", which does not have %s",
					   end->site->name, receipt.revision, catalog[i].key);
			continue;
		}
		if (found.exists && found.selector != wanted->selector)
			world_fail("F9", "%s at %s has the selector of a revision other than %s",
				   catalog[i].key, end->site->name, receipt.revision);
		differs = !found.exists || found.is_terminating;
		for (int j = 0; j < FIELDS && !awaits_deletion(&receipt, placement, i); j++)
			differs |= found.fields[j] != wanted->fields[j] &&
				   found.fields[j] < FIRST_LOCAL_VALUE;
		if (differs)
			world_fail("F4",
				   "the receipt %s %s names %s, where %s is %d,%d and not %d,%d",
				   end->server == &world.hub ? "in the twin of" : "at",
				   end->site->name, receipt.revision, catalog[i].key,
				   wanted->fields[0], wanted->fields[1], found.fields[0],
				   found.fields[1]);
	}
}

void invariants_check_receipts(const struct sim_site *site)
{
	int64_t heads = store_head(world.hub.store) + store_head(site->server.store);

	if (!site_held_changes(site))
		invariants_note_approval(site);
	if (histories[site->index].checked_heads == heads)
		return;
	histories[site->index].checked_heads = heads;
	for (int i = 0; i < PLACEMENTS; i++) {
		check_receipt(&site->twin, i);
		if (!site_held_changes(site))
			check_receipt(&site->edge, i);
	}
}

/* --- events that the checks depend on --------------------------------------------------------- */

void invariants_note_answer(const struct sim_site *site, int placement)
{
	struct site_history *history = &histories[site->index];
	int64_t delivered = end_receipt(&site->edge, placement).delivered_generation;

	history->answered_ms[placement] = world.now_ms;
	if (history->confirmed[placement] == delivered)
		return;
	history->confirmed[placement] = delivered;
	history->holds[placement] = site_holds_for(site, placement);
	world.result->paths[PATH_HELD_DELIVERY] += history->holds[placement];
}

void invariants_note_approval(const struct sim_site *site)
{
	memset(histories[site->index].holds, 0, sizeof(histories[site->index].holds));
}

void invariants_note_request(const struct sim_site *site, int placement,
			     enum receipt_request request)
{
	struct site_history *history = &histories[site->index];

	history->may_reset[placement] |= request == REQUEST_RESET;
	history->may_remove[placement] |= request == REQUEST_REMOVE;
	history->was_removal_requested[placement] |= request == REQUEST_REMOVE;
}

void invariants_note_takeover(const struct sim_site *site, int index)
{
	histories[site->index].is_taken_over[index] = true;
}

void invariants_note_move(void)
{
	has_object_moved = true;
}

void invariants_note_lost_receipt(const struct sim_site *site)
{
	histories[site->index].has_lost_receipt = true;
	rollbacks_forget(site);
}

void invariants_note_restore(const struct sim_site *restored)
{
	local_changes_forget_site(restored);
	if (!restored)
		readiness_note_hub_restore();
	EACH_SITE (site) {
		struct site_history *history = &histories[site->index];

		if (restored && site != restored)
			continue;
		/* A receipt with an earlier release or an earlier request may come back. */
		history->was_restored = true;
		rollbacks_forget(site);
		invariants_note_approval(site); /* So may an earlier check for held changes. */
		history->has_lost_receipt |= !restored;
		memset(history->release, 0, sizeof(history->release));
		memcpy(history->may_remove, history->was_removal_requested,
		       sizeof(history->may_remove));
	}
}

bool invariants_may_be_blocked(const struct sim_site *site)
{
	bool may = histories[site->index].was_restored || histories[site->index].has_lost_receipt;

	for (int i = 0; i < OBJECTS; i++)
		may |= histories[site->index].is_taken_over[i];
	return may || has_object_moved;
}
