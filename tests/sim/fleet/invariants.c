/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/invariants.h"

#include "sync/fleet/records/revision.h"
#include "sync/kube/site_card.h"
#include "tests/sim/fleet/kubelets.h"
#include "tests/sim/fleet/local_changes.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/servers.h"

#include <stdio.h>
#include <stdlib.h>

#define REVISIONS_MAX 256
#define NO_STAGE (-1)

struct known_revision {
	char name[REVISION_NAME_BYTES];
	struct sim_object objects[OBJECTS];
};

struct site_history {
	int64_t answered_ms[PLACEMENTS];
	int64_t confirmed[PLACEMENTS]; /* the generation of the last delivery that was answered */
	bool holds[PLACEMENTS];	       /* The site has held changes ever since that answer. */
	int release[PLACEMENTS];       /* the number of the release that was last delivered */
	bool may_reset[PLACEMENTS];
	bool may_remove[PLACEMENTS];
	bool was_removal_requested[PLACEMENTS];
	bool is_taken_over[OBJECTS];
	bool may_delete[OBJECTS]; /* an approval has covered it since the site was last current */
	bool was_restored;
	bool has_lost_receipt; /* or the revision that it names; objects may be left over */
	int64_t checked_heads;
};

/* One transaction that writes to a twin. */
struct delivery {
	const struct sim_controller *controller;
	const struct etcd_txn *txn;
	const struct sim_site *site;
	int placement;
	struct receipt before, after;
	const char *name; /* of the target; "" for a removal */
	const struct known_revision *base, *target;
};

static const struct known_revision empty_revision;
static struct known_revision revisions[REVISIONS_MAX];
static size_t revision_count;
static struct site_history histories[SITES_MAX];
static bool was_released_by[OBJECTS][PLACEMENTS];
static bool was_ever_approved[OBJECTS];
static bool has_object_moved;

/* --- what the simulator knows ----------------------------------------------------------------- */

static const struct known_revision *revision_named(const char *name)
{
	if (!name[strspn(name, "0")])
		return &empty_revision;
	for (size_t i = 0; i < revision_count; i++)
		if (!strcmp(revisions[i].name, name))
			return &revisions[i];
	world_fail("F4", "revision %s was never stored", name);
}

static void learn_revision(struct bytes encoded)
{
	struct fleet_revision *stored = revision_decode(encoded);
	struct known_revision *known = &revisions[revision_count++];

	if (!stored || revision_count == REVISIONS_MAX)
		world_fail("host", "a revision is not readable, or there are too many");
	TEXT_SET(known->name, stored->name);
	for (size_t i = 0; i < stored->count; i++) {
		int index = object_index(stored->objects[i].key);

		if (index < 0)
			world_fail("F1", "a revision contains %.*s",
				   BYTES_ARGS(stored->objects[i].key));
		known->objects[index] = object_decode(index, stored->objects[i].value);
	}
	free(stored);
}

/* The Placement that the fleet's object belongs to, or -1. */
static int owner_of(int index, const struct sim_object *object)
{
	if (!object->exists || object->is_terminating)
		return -1;
	return object->is_moved ? !catalog[index].placement : catalog[index].placement;
}

static bool is_live(int placement, const struct known_revision *revision)
{
	for (int i = 0; i < OBJECTS; i++) {
		const struct sim_object live = fleet_object(i), *object = &revision->objects[i];

		if (object->exists != (owner_of(i, &live) == placement) ||
		    (object->exists && (!object_has_same_fields(object, &live) ||
					strcmp(object->uid, live.uid) != 0)))
			return false;
	}
	return true;
}

static bool is_in_current(int placement, int index)
{
	return world.model.placements[placement].exists &&
	       revision_named(hub_rollout(placement).current)->objects[index].exists;
}

static bool is_contested(int index)
{
	return was_released_by[index][0] && was_released_by[index][1];
}

static int stage_of(const struct sim_site *site, int placement)
{
	const struct placement_model *model = &world.model.placements[placement];
	const struct site_model *labels = &world.model.sites[site->index];

	if (!model->exists || model->is_invalid || model->selector == SELECT_NOTHING ||
	    (model->selector == SELECT_SHOPS && !labels->is_shop))
		return NO_STAGE;
	return model->has_stages && !labels->is_canary;
}

/* Stages keep their records by name. */
static int stage_slot(int placement, int stage)
{
	return world.model.placements[placement].has_stages ? stage : 2;
}

static const char *passed_revision(const struct rollout *rollout, int placement, int stage)
{
	static const char *const names[] = {"canary", "rest", "all"};

	for (size_t i = 0; i < rollout->stage_count; i++)
		if (!strcmp(rollout->stages[i].name, names[stage_slot(placement, stage)]))
			return rollout->stages[i].passed;
	return "";
}

struct stage_truth {
	int selected, ready, progressing, failed;
};

static enum sim_health health_in_twin(const struct sim_site *site, const char *revision)
{
	enum sim_health health = HEALTH_READY;

	for (int i = 0; i < OBJECTS && health != HEALTH_FAILED; i++)
		if (revision_named(revision)->objects[i].exists &&
		    end_object(&site->twin, i).health != HEALTH_READY)
			health = end_object(&site->twin, i).health;
	return health;
}

static bool may_hold_delivery(const struct sim_site *site, int placement,
			      const struct receipt *receipt)
{
	const struct site_history *history = &histories[site->index];

	return history->holds[placement] && site_held_changes(site) &&
	       history->confirmed[placement] == receipt->delivered_generation;
}

static struct stage_truth count_stage(const struct sim_controller *controller, int placement,
				      int stage, const char *revision)
{
	struct stage_truth truth = {0};

	EACH_SITE (site) {
		enum sim_health health = HEALTH_PROGRESSING;
		struct receipt receipt;

		if (stage_of(site, placement) != stage)
			continue;
		truth.selected++;
		receipt = end_receipt(&site->twin, placement);
		if (strcmp(receipt.applying[0] ? receipt.applying : receipt.revision, revision) !=
		    0)
			continue;
		if (!receipt.applying[0] && receipt.observed >= receipt.delivered_generation)
			health = health_in_twin(site, revision);
		if (health == HEALTH_READY)
			truth.ready += !world.model.sites[site->index].held &&
				       !may_hold_delivery(site, placement, &receipt);
		else if (world.now_ms + controller->skew_ms - receipt.delivered_ms >
			 (health == HEALTH_FAILED ? RECEIPT_GRACE_MS : DEADLINE_MS))
			truth.failed++;
		else
			truth.progressing += !receipt.applying[0];
	}
	return truth;
}

static void check_stage_has_passed(const struct sim_controller *controller, int placement,
				   int stage, const char *revision)
{
	const struct placement_model *model = &world.model.placements[placement];
	struct stage_truth truth = count_stage(controller, placement, stage, revision);

	if (truth.ready * 100 < truth.selected * model->min_ready_percent ||
	    truth.failed > model->max_failed || truth.progressing ||
	    (model->has_stages && !stage && !truth.selected))
		world_fail(
			"F8",
			"stage %d of %s counts as passed for %s, but of its %d sites %d are ready, "
			"%d progressing and %d failed",
			stage, placement_names[placement], revision, truth.selected, truth.ready,
			truth.progressing, truth.failed);
}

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
	world.model.approved_removals[placement][0] = 0;
	world.model.is_stage_approved[placement] = false;
	world.model.released_ms[placement] = world.now_ms;
	world.model.release[placement]++;
}

static void check_rollout(const struct sim_controller *controller, int placement,
			  struct bytes value)
{
	const struct placement_model *model = &world.model.placements[placement];
	struct rollout old = hub_rollout(placement), new;

	rollout_read(value, &new);
	if (strcmp(old.current, new.current) != 0)
		check_release(controller, placement, old.current, new.current);
	for (int stage = 0; stage <= model->has_stages && new.current[0]; stage++) {
		if (strcmp(passed_revision(&new, placement, stage), new.current) != 0)
			continue;
		world.model.passed_release[placement][stage_slot(placement, stage)] =
			world.model.release[placement];
		if (!strcmp(passed_revision(&old, placement, stage), new.current))
			continue;
		world_trace("    %s: stage %d of %s has passed %s", controller->name, stage,
			    placement_names[placement], new.current);
		if (controller->is_informed)
			check_stage_has_passed(controller, placement, stage, new.current);
		if (model->has_stages && !stage && model->soaks &&
		    world.now_ms + CLOCK_SKEW_MS < world.model.released_ms[placement] + SOAK_MS)
			world_fail("F3", "the canary has passed %s without soaking", new.current);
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

static bool is_labelled_ready(json_t *site, int placement)
{
	const char *state;
	char label[64];
	bool is;

	snprintf(label, sizeof(label), PLACEMENT_STATE_LABEL "%s", placement_names[placement]);
	state = json_string_value(json_object_get(object_json_at(site, "metadata.labels"), label));
	is = state && (!strcmp(state, "Ready") || !strcmp(state, "Modified"));
	json_decref(site);
	return is;
}

static void check_labels(const struct sim_controller *controller, struct kv write)
{
	EACH_SITE (site)
		for (int i = 0; i < PLACEMENTS && slice_is(write.key, site->name); i++) {
			struct receipt receipt = end_receipt(&site->twin, i);

			if (controller->is_informed && may_hold_delivery(site, i, &receipt) &&
			    is_labelled_ready(stored_json_parse(write.value), i) &&
			    !is_labelled_ready(hub_json(FLEET_OBJECTS SITE_CARDS, site->name), i))
				world_fail("F8", "%s becomes ready for %s while it holds changes",
					   site->name, placement_names[i]);
		}
}

/* The controller copies statuses to the fleet's objects, and finishes their deletions. */
static void check_fleet_object(const struct sim_controller *controller, int index,
			       struct bytes value)
{
	const struct sim_object old = fleet_object(index), new = object_decode(index, value);
	int placement = catalog[index].placement, first = index;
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
}

void invariants_check_idle(const struct sim_controller *controller)
{
	static int64_t checked_head;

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

/* --- the beginning of a delivery -------------------------------------------------------------- */

static void delivery_fail(const struct delivery *delivery, const char *invariant, const char *what,
			  const char *key) __attribute__((noreturn));

static void delivery_fail(const struct delivery *delivery, const char *invariant, const char *what,
			  const char *key)
{
	world_fail(invariant, "%s, delivering \"%s\" of %s over \"%s\" at %s, %s%s",
		   delivery->controller->name, delivery->name, placement_names[delivery->placement],
		   delivery->before.revision, delivery->site->name, what, key);
}

static void check_answer(const struct delivery *delivery)
{
	int64_t age_ms =
		world.now_ms - histories[delivery->site->index].answered_ms[delivery->placement];

	if (!delivery->before.generation || delivery->before.observed < delivery->before.generation)
		delivery_fail(delivery, "F2", "has no answer", "");
	if (age_ms > (RECEIPT_FRESH_MS << delivery->before.late_answers) + CLOCK_SKEW_MS)
		delivery_fail(delivery, "F2", "has only an old answer", "");
}

/* The delivery brings the current revision to a stage that has not passed it. */
static void check_turn(const struct delivery *delivery, const struct rollout *rollout, int stage)
{
	const struct placement_model *model = &world.model.placements[delivery->placement];
	struct stage_truth truth;

	if (stage && strcmp(passed_revision(rollout, delivery->placement, 0), delivery->name) != 0)
		delivery_fail(delivery, "F3", "does not wait for the canary", "");
	if (stage && model->is_manual && !world.model.is_stage_approved[delivery->placement])
		delivery_fail(delivery, "F3", "does not wait for approval", "");
	if (!delivery->controller->is_informed)
		return;
	if (!is_live(delivery->placement, delivery->target))
		delivery_fail(delivery, "F3", "begins a withdrawn revision", "");
	for (int i = 0; i <= stage; i++) {
		truth = count_stage(delivery->controller, delivery->placement, i, delivery->name);
		if (truth.failed > model->max_failed)
			delivery_fail(delivery, "F3", "ignores a halt", "");
		if (i == stage && model->max_concurrent &&
		    truth.progressing >= model->max_concurrent)
			delivery_fail(delivery, "F3", "exceeds maxConcurrent", "");
	}
}

static void check_stage(const struct delivery *delivery)
{
	struct site_history *history = &histories[delivery->site->index];
	int placement = delivery->placement, stage = stage_of(delivery->site, placement), release;
	struct rollout rollout = hub_rollout(placement);
	bool is_current = !strcmp(delivery->name, rollout.current);

	if (stage == NO_STAGE || world.model.placements[placement].is_paused)
		delivery_fail(delivery, "F3", "ignores the selector or the pause", "");
	if (!strcmp(delivery->name, delivery->before.revision))
		return;
	if (strcmp(delivery->name, passed_revision(&rollout, placement, stage)) != 0) {
		if (!is_current)
			delivery_fail(delivery, "F3", "begins a superseded revision", "");
		check_turn(delivery, &rollout, stage);
	}
	release = is_current ? world.model.release[placement]
			     : world.model.passed_release[placement][stage_slot(placement, stage)];
	if (delivery->before.revision[0] && release < history->release[placement])
		delivery_fail(delivery, "F7", "goes back to an earlier release", "");
	history->release[placement] = release;
	world.result->paths[PATH_EARLIER] += !is_current;
}

static bool is_reset(const struct delivery *delivery)
{
	return delivery->before.request == REQUEST_RESET;
}

static bool was_released(int index, const struct sim_object *twin)
{
	for (size_t i = 0; i < revision_count; i++)
		if (revisions[i].objects[index].exists &&
		    object_has_same_fields(twin, &revisions[i].objects[index]))
			return true;
	return false;
}

static bool is_in_the_way(const struct delivery *delivery, int index, const struct sim_object *twin)
{
	const struct sim_object *target = &delivery->target->objects[index];

	return twin->exists && target->exists && !delivery->base->objects[index].exists &&
	       !was_released(index, twin) && !is_reset(delivery) &&
	       !world.model.placements[delivery->placement].replaces_existing;
}

static void check_obstacles(const struct delivery *delivery)
{
	struct workspace work;

	for (int i = 0; i < OBJECTS; i++) {
		struct sim_object twin = end_object(&delivery->site->twin, i);

		if (!catalog[i].is_movable && is_in_the_way(delivery, i, &twin))
			delivery_fail(delivery, "blocked", "begins in spite of ", catalog[i].key);
	}
	workspace_init(&work);
	if (delivery->target != &empty_revision &&
	    bytes_equal(server_get(&work, &world.hub, delivery->site->twin.prefix, "minions/node")
				.value,
			object_node(&work, FLEET_MINOR - 1)))
		delivery_fail(delivery, "blocked", "ignores the site's version", "");
	workspace_fini(&work);
}

static bool has_image(const struct known_revision *revision, int image)
{
	for (int i = 0; i < OBJECTS; i++)
		if (catalog[i].kind == SIM_DEPLOYMENT && revision->objects[i].exists &&
		    revision->objects[i].fields[0] == image)
			return true;
	return false;
}

static void check_images(const struct delivery *delivery)
{
	for (int image = 0; image <= IMAGE_CUTS_LINK; image++) {
		if (!has_image(delivery->target, image) ||
		    has_image(revision_named(delivery->before.revision), image))
			continue;
		if (!kubelets_hold(&delivery->site->twin, delivery->placement, image))
			delivery_fail(delivery, "F11", "switches before the nodes have the images",
				      "");
		count_path(PATH_DOWNLOADED);
	}
}

static void check_beginning(const struct delivery *delivery)
{
	const struct site_history *history = &histories[delivery->site->index];

	if (!delivery->name[0] && (!history->may_remove[delivery->placement] ||
				   stage_of(delivery->site, delivery->placement) != NO_STAGE))
		delivery_fail(delivery, "F7", "uninstalls without a request", "");
	if (is_reset(delivery) && !history->may_reset[delivery->placement])
		delivery_fail(delivery, "local", "resets without a request", "");
	check_answer(delivery);
	if (delivery->name[0])
		check_stage(delivery);
	if (delivery->controller->is_informed)
		check_obstacles(delivery);
	if (delivery->controller->is_informed &&
	    world.model.placements[delivery->placement].has_images)
		check_images(delivery);
}

/* --- the objects of a delivery ---------------------------------------------------------------- */

static bool saves(const struct etcd_txn *txn, struct bytes value)
{
	for (size_t i = 0; i < txn->put_count; i++)
		if (key_starts_with(txn->puts[i].key, FLEET_REPLACED) &&
		    bytes_equal(txn->puts[i].value, value))
			return true;
	return false;
}

static void check_data_survives(const struct delivery *delivery, int index,
				const struct sim_object *twin)
{
	const struct site_history *history = &histories[delivery->site->index];
	const struct sim_object *base = &delivery->base->objects[index];
	const struct sim_object *target = &delivery->target->objects[index];

	bool may_replace = world.model.placements[delivery->placement].replaces_existing ||
			   !delivery->controller->is_informed;

	if (!delivery->name[0] || is_reset(delivery) || (!base->exists && may_replace))
		return;
	if (target->exists && twin->selector == target->selector)
		delivery_fail(delivery, "F9", "does not update in place ", catalog[index].key);
	if (catalog[index].kind == SIM_DEPLOYMENT && !history->may_delete[index] &&
	    !(history->was_restored && was_ever_approved[index]))
		delivery_fail(delivery, "F10", "has no approval to delete ", catalog[index].key);
}

static void check_deletion(const struct delivery *delivery, int index)
{
	const struct sim_object *base = &delivery->base->objects[index];
	const struct sim_object *target = &delivery->target->objects[index];
	const struct sim_object live = fleet_object(index);

	if (catalog[index].kind == SIM_NAMESPACE || (!base->exists && !target->exists) ||
	    (base->exists && target->exists && !strcmp(base->uid, target->uid) &&
	     !is_reset(delivery) &&
	     end_object(&delivery->site->twin, index).selector == target->selector))
		delivery_fail(delivery, "F7", "deletes ", catalog[index].key);
	if (!target->exists && delivery->controller->is_informed && delivery->name[0] &&
	    !delivery->before.applying[0] && owner_of(index, &live) == delivery->placement)
		delivery_fail(delivery, "F3", "begins the undone deletion of ", catalog[index].key);
	if (!target->exists && delivery->controller->is_informed &&
	    owner_of(index, &live) == !delivery->placement &&
	    !is_in_current(delivery->placement, index))
		delivery_fail(delivery, "F1", "prunes the other Placement's ", catalog[index].key);
	count_path(target->exists ? PATH_RECREATED : PATH_PRUNED);
}

static void check_object(const struct delivery *delivery, int index, struct bytes stored,
			 struct bytes value)
{
	const struct sim_object old = object_decode(index, stored),
				new = object_decode(index, value);
	const struct sim_object *base = &delivery->base->objects[index];
	const struct sim_object *target = &delivery->target->objects[index];
	bool is_deleted = old.exists && (strcmp(old.uid, new.uid) != 0 || new.is_terminating);
	const char *key = catalog[index].key;

	world_trace("      %s: %d,%d -> %d,%d%s", key, old.fields[0], old.fields[1], new.fields[0],
		    new.fields[1], is_deleted ? ", deleted" : "");
	if (delivery->controller->is_informed && catalog[index].kind != SIM_NAMESPACE &&
	    is_in_current(!delivery->placement, index) &&
	    !is_in_current(delivery->placement, index))
		delivery_fail(delivery, "F1", "writes the other Placement's ", key);
	if ((delivery->controller->is_informed || !delivery->before.applying[0]) &&
	    is_in_the_way(delivery, index, &old))
		delivery_fail(delivery, "blocked", "overwrites the site's own ", key);
	if (is_deleted) {
		check_deletion(delivery, index);
		check_data_survives(delivery, index, &old);
	} else if (old.exists && old.selector != new.selector) {
		delivery_fail(delivery, "F9", "changes the immutable selector of ", key);
	}
	for (int i = 0; i < FIELDS && old.exists; i++) {
		bool changes = is_deleted || old.fields[i] != new.fields[i];

		if (changes && !is_deleted && !is_reset(delivery) && base->exists &&
		    base->fields[i] == target->fields[i])
			delivery_fail(delivery, "F6", "changes an unchanged field of ", key);
		if (!changes || old.fields[i] < FIRST_LOCAL_VALUE)
			continue;
		if (!saves(delivery->txn, stored))
			delivery_fail(delivery, "local", "does not save the local change of ", key);
		if (old.is_site_owned && base->exists && !is_reset(delivery))
			delivery_fail(delivery, "local", "ignores owner=site on ", key);
		count_path(PATH_REPLACED);
	}
	if (catalog[index].kind == SIM_DEPLOYMENT && old.exists && !is_deleted &&
	    new.generation != old.generation + !object_has_same_fields(&old, &new))
		delivery_fail(delivery, "F5", "miscounts the generation of ", key);
}

/* The puts come first, and a deletion has an empty value. */
static struct kv write_at(const struct etcd_txn *txn, size_t i)
{
	return i < txn->put_count ? txn->puts[i]
				  : (struct kv){.key = txn->deletes[i - txn->put_count]};
}

static void check_twin_write(const struct delivery *delivery, struct kv write, bool is_question)
{
	const json_t *read = json_object_getn(delivery->controller->reads,
					      (const char *)write.key.data, write.key.size);
	struct bytes key = write.key;
	struct workspace work;
	const char *name;
	struct kv stored;

	if (!slice_skip(&key, delivery->site->twin.prefix))
		return;
	workspace_init(&work);
	name = (const char *)WORKSPACE_JOIN(&work, key).data;
	stored = server_get(&work, &world.hub, delivery->site->twin.prefix, name);
	if (stored.mod_revision != json_integer_value(read))
		delivery_fail(delivery, key_starts_with(key, RECEIPT_KEYS) ? "F5" : "F2",
			      "overwrites a value that it has not read: ", name);
	/* A download records the creation of the namespace that its holders need. */
	if (object_index(key) >= 0 && is_question &&
	    !(delivery->after.images.download[0] && key_starts_with(key, "namespaces/") &&
	      !stored.mod_revision))
		delivery_fail(delivery, "F4", "does not record its write of ", name);
	if (object_index(key) >= 0)
		check_object(delivery, object_index(key), stored.value, write.value);
	workspace_fini(&work);
}

/* Finds the receipt among the writes.  Every transaction for a twin has one. */
static void find_receipt(struct delivery *delivery)
{
	const struct etcd_txn *txn = delivery->txn;
	struct workspace work;

	workspace_init(&work);
	for (size_t i = 0; i < txn->put_count + txn->delete_count; i++)
		EACH_SITE (site)
			for (int placement = 0; placement < PLACEMENTS; placement++) {
				struct kv write = write_at(txn, i);

				if (!slice_skip(&write.key, site->twin.prefix) ||
				    !slice_skip(&write.key, RECEIPT_KEYS) ||
				    !slice_is(write.key, placement_names[placement]))
					continue;
				delivery->site = site;
				delivery->placement = placement;
				delivery->before = end_receipt(&site->twin, placement);
				receipt_read(&work, write.value, &delivery->after);
			}
	workspace_fini(&work);
	if (!delivery->site)
		world_fail("F4", "a transaction writes to a twin without a receipt");
}

/* After a restore of the hub, a reset begins without the revision that the site has. */
static const struct known_revision *base_of(const struct delivery *delivery)
{
	struct workspace work;
	bool is_stored;

	workspace_init(&work);
	is_stored = server_get(&work, &world.hub, FLEET_REVISIONS,
			       (const char *)workspace_format(&work, "%s/%s",
							      placement_names[delivery->placement],
							      delivery->before.revision)
				       .data)
			    .mod_revision;
	workspace_fini(&work);
	return is_stored || !is_reset(delivery) ? revision_named(delivery->before.revision)
						: &empty_revision;
}

static void check_delivery(const struct sim_controller *controller, const struct etcd_txn *txn)
{
	struct delivery delivery = {.controller = controller, .txn = txn};
	const struct receipt *before = &delivery.before, *after = &delivery.after;
	bool is_question, is_removal;

	find_receipt(&delivery);
	is_question = after->generation > after->delivered_generation;
	is_removal = !after->generation || (after->applying[0] && after->request == REQUEST_REMOVE);
	delivery.name = is_removal ? "" : after->applying[0] ? after->applying : after->revision;
	delivery.base = base_of(&delivery);
	delivery.target = revision_named(delivery.name);
	world_trace(
		"    %s %s %s: %s generation %lld, revision \"%s\", applying \"%s\", request %d",
		controller->name, is_question ? "asks" : "writes to", delivery.site->name,
		placement_names[delivery.placement], (long long)after->generation, after->revision,
		after->applying, after->request);
	if (after->generation && after->generation <= before->generation)
		delivery_fail(&delivery, "F5", "does not raise the receipt's generation", "");
	if (!is_question && !before->applying[0])
		check_beginning(&delivery);
	else if (!is_question && revision_named(before->applying) != delivery.target)
		delivery_fail(&delivery, "F4", "abandons the delivery of ", before->applying);
	for (size_t i = 0; i < txn->put_count + txn->delete_count; i++)
		check_twin_write(&delivery, write_at(txn, i), is_question);
	if (is_question)
		return;
	for (int i = 0; i < OBJECTS && !after->applying[0]; i++)
		if (catalog[i].placement == delivery.placement &&
		    after->sequence == hub_rollout(delivery.placement).sequence)
			histories[delivery.site->index].may_delete[i] = false;
	count_path(after->applying[0] ? PATH_CONTINUED : is_removal ? PATH_REMOVAL : PATH_DELIVERY);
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
		for (int j = 0; j < FIELDS; j++)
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
	history->holds[placement] = site_held_changes(site) > 0;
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
}

void invariants_note_restore(const struct sim_site *restored)
{
	local_changes_forget_site(restored);
	EACH_SITE (site) {
		struct site_history *history = &histories[site->index];

		if (restored && site != restored)
			continue;
		/* A receipt with an earlier release or an earlier request may come back. */
		history->was_restored = true;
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
