/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/fleet/deliveries.h"

#include "tests/sim/fleet/kubelets.h"
#include "tests/sim/fleet/operator.h"
#include "tests/sim/fleet/recovery.h"
#include "tests/sim/fleet/rollbacks.h"
#include "tests/sim/fleet/servers.h"
#include "tests/sim/fleet/stages.h"
#include "tests/sim/fleet/windows.h"

/* --- the beginning of a delivery -------------------------------------------------------------- */

void delivery_fail(const struct delivery *delivery, const char *invariant, const char *what,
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

/* A site that was disconnected before a release must not get it, and then count as failed. */
static void check_answer_follows_release(const struct delivery *delivery)
{
	const struct receipt *answered =
		&world.model.answered_at_release[delivery->site->index][delivery->placement];

	if (delivery->before.generation == answered->generation &&
	    delivery->before.asked_ms == answered->asked_ms)
		delivery_fail(delivery, "F2", "has only an answer from before the release", "");
}

/* The delivery brings the current revision to a stage that has not passed it. */
static void check_turn(const struct delivery *delivery, const struct rollout *rollout, int stage)
{
	const struct placement_model *model = &world.model.placements[delivery->placement];
	struct stage_truth truth;

	if (stage &&
	    strcmp(passed_revision(rollout, delivery->placement, 0), delivery->goal.name) != 0)
		delivery_fail(delivery, "F3", "does not wait for the canary", "");
	if (stage && model->is_manual && !world.model.is_stage_approved[delivery->placement])
		delivery_fail(delivery, "F3", "does not wait for approval", "");
	if (!delivery->controller->is_informed)
		return;
	if (!is_live(delivery->placement, revision_named(delivery->goal.name)))
		delivery_fail(delivery, "F3", "begins a withdrawn revision", "");
	for (int i = 0; i <= stage; i++) {
		truth = count_stage(delivery->controller, delivery->placement, i,
				    delivery->goal.name);
		if (truth.failed > model->max_failed)
			delivery_fail(delivery, "F3", "ignores a halt", "");
		if (truth.failed + truth.rolled_back > model->max_failed)
			delivery_fail(delivery, "F14", "goes on after a rollback", "");
		if (i == stage && model->max_concurrent &&
		    truth.progressing + truth.recovering >= model->max_concurrent)
			delivery_fail(delivery, "F3", "exceeds maxConcurrent", "");
	}
}

static void check_stage(const struct delivery *delivery)
{
	struct site_history *history = &histories[delivery->site->index];
	int placement = delivery->placement, stage = stage_of(delivery->site, placement), release;
	struct rollout rollout = hub_rollout(placement);
	bool is_current = !strcmp(delivery->goal.name, rollout.current);

	if (stage == NO_STAGE || world.model.placements[placement].is_paused)
		delivery_fail(delivery, "F3", "ignores the selector or the pause", "");
	if (!strcmp(delivery->goal.name, delivery->before.revision) || delivery->is_rollback)
		return;
	/* The site's own rollback has closed its stage. */
	if (is_current && is_reset(delivery) && delivery->before.notes.rejected == rollout.sequence)
		return;
	if (strcmp(delivery->goal.name, passed_revision(&rollout, placement, stage)) != 0) {
		if (!is_current)
			delivery_fail(delivery, "F3", "begins a superseded revision", "");
		check_turn(delivery, &rollout, stage);
	} else if (delivery->before.recovering &&
		   delivery->before.recovering <= rollout.lineage.decision.sequence &&
		   world.model.passed_ms[placement][stage_slot(placement, stage)] <
			   world.model.first_decided_ms[placement]) {
		delivery_fail(delivery, "F3", "skips the stages after a recovery", "");
	}
	release = is_current ? world.model.release[placement]
			     : world.model.passed_release[placement][stage_slot(placement, stage)];
	if (delivery->before.revision[0] && release < history->release[placement])
		delivery_fail(delivery, "F7", "goes back to an earlier release", "");
	if (!strcmp(delivery->goal.name, delivery->name))
		history->release[placement] = release;
	world.result->paths[PATH_EARLIER] += !is_current;
}

bool is_reset(const struct delivery *delivery)
{
	return delivery->before.request == REQUEST_RESET;
}

static bool is_in_the_way(const struct delivery *delivery, int index, const struct sim_object *twin)
{
	const struct sim_object *target = &delivery->target->objects[index];

	return twin->exists && target->exists && !delivery->base->objects[index].exists &&
	       !was_released(index, twin) && !delivery->before.recovering && !is_reset(delivery) &&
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
	for (int image = 0; image <= IMAGE_CRASHES; image++) {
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
	struct site_history *history = &histories[delivery->site->index];

	if (!delivery->name[0] && (!history->may_remove[delivery->placement] ||
				   stage_of(delivery->site, delivery->placement) != NO_STAGE))
		delivery_fail(delivery, "F7", "uninstalls without a request", "");
	if (is_reset(delivery) && !history->may_reset[delivery->placement])
		delivery_fail(delivery, "local", "resets without a request", "");
	check_answer(delivery);
	check_answer_follows_release(delivery);
	rollbacks_check_beginning(delivery);
	if (delivery->name[0]) {
		check_stage(delivery);
		windows_check_beginning(delivery);
	}
	if (delivery->is_rollback && !delivery->placement)
		history->was_rolled_back_to[chart_version(delivery->target)] = true;
	if (delivery->controller->is_informed)
		check_obstacles(delivery);
	if (delivery->controller->is_informed && !delivery->is_rollback &&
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
	bool has_base =
		base->exists &&
		!(target->exists && awaits_deletion(&delivery->before, delivery->placement, index));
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
	if (is_deleted && delivery->is_rollback)
		delivery_fail(delivery, "F14", "deletes in a rollback ", key);
	if (is_deleted) {
		check_deletion(delivery, index);
		check_data_survives(delivery, index, &old);
	} else if (old.exists && old.selector != new.selector) {
		delivery_fail(delivery, "F9", "changes the immutable selector of ", key);
	}
	for (int i = 0; i < FIELDS && old.exists; i++) {
		bool changes = is_deleted || old.fields[i] != new.fields[i];

		if (changes && !is_deleted && !is_reset(delivery) && has_base &&
		    base->fields[i] == target->fields[i])
			delivery_fail(delivery, "F6", "changes an unchanged field of ", key);
		if (!changes || old.fields[i] < FIRST_LOCAL_VALUE)
			continue;
		if (!saves(delivery->txn, stored))
			delivery_fail(delivery, "local", "does not save the local change of ", key);
		if (old.is_site_owned && has_base && !is_reset(delivery))
			delivery_fail(delivery, "local", "ignores owner=site on ", key);
		count_path(PATH_REPLACED);
	}
	if (catalog[index].kind == SIM_DEPLOYMENT && old.exists && !is_deleted &&
	    new.generation != old.generation + !object_has_same_fields(&old, &new))
		delivery_fail(delivery, "F5", "miscounts the generation of ", key);
}

struct kv write_at(const struct etcd_txn *txn, size_t i)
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

static void find_goal(struct delivery *delivery)
{
	int64_t finishing = delivery->after.notes.finishing;

	TEXT_SET(delivery->goal.name, delivery->name);
	delivery->goal.sequence = delivery->after.sequence;
	delivery->is_rollback = delivery->after.notes.rejected && delivery->name[0] &&
				strcmp(delivery->name, delivery->before.revision) != 0;
	if (world.has_helm && finishing)
		delivery->goal =
			world.model.releases[delivery->placement]
					    [release_number(delivery->placement, finishing)];
}

/* A note about health or about a Job needs no answer, so it must deliver and ask nothing. */
static bool is_note(const struct receipt *before, const struct receipt *after)
{
	return after->generation && after->generation == before->generation &&
	       after->delivered_generation == before->delivered_generation &&
	       after->delivered_ms == before->delivered_ms && after->asked_ms == before->asked_ms &&
	       after->sequence == before->sequence && after->request == before->request &&
	       !strcmp(after->revision, before->revision) &&
	       !strcmp(after->applying, before->applying);
}

void check_delivery(const struct sim_controller *controller, const struct etcd_txn *txn)
{
	struct delivery delivery = {.controller = controller, .txn = txn};
	const struct receipt *before = &delivery.before, *after = &delivery.after;
	bool keeps_generation, is_question, is_removal;

	find_receipt(&delivery);
	keeps_generation = after->generation && after->generation == before->generation;
	is_question = after->generation > after->delivered_generation || keeps_generation;
	is_removal = !after->generation || (after->applying[0] && after->request == REQUEST_REMOVE);
	delivery.name = is_removal ? "" : after->applying[0] ? after->applying : after->revision;
	delivery.base = base_of(&delivery);
	delivery.target = revision_named(delivery.name);
	find_goal(&delivery);
	world_trace(
		"    %s %s %s: %s generation %lld, revision \"%s\", applying \"%s\", request %d, "
		"good \"%s\"",
		controller->name,
		is_note(before, after) ? "notes at"
		: keeps_generation     ? "rebases"
		: is_question	       ? "asks"
		: delivery.is_rollback ? "rolls back"
				       : "writes to",
		delivery.site->name, placement_names[delivery.placement],
		(long long)after->generation, after->revision, after->applying, after->request,
		after->notes.good);
	if (after->generation && after->generation < before->generation)
		delivery_fail(&delivery, "F5", "lowers the receipt's generation", "");
	if (keeps_generation && !is_note(before, after)) {
		recovery_check_rebase(&delivery);
		check_answer(&delivery);
	}
	if (!is_question)
		recovery_check_delivery(&delivery);
	if (!is_question && !before->applying[0])
		check_beginning(&delivery);
	else if (!is_question && revision_named(before->applying) != delivery.target)
		delivery_fail(&delivery, "F4", "abandons the delivery of ", before->applying);
	for (size_t i = 0; i < txn->put_count + txn->delete_count; i++)
		check_twin_write(&delivery, write_at(txn, i), is_question);
	if (is_question)
		return;
	/* After a removal, a site may get an older revision, and then the approved one again. */
	for (int i = 0; i < OBJECTS && !after->applying[0]; i++)
		if (catalog[i].placement == delivery.placement &&
		    (is_removal || after->sequence == hub_rollout(delivery.placement).sequence))
			histories[delivery.site->index].may_delete[i] =
				is_removal && was_ever_approved[i];
	world.result->paths[PATH_REPLAY] += strcmp(delivery.goal.name, delivery.name) != 0;
	count_path(after->applying[0] ? PATH_CONTINUED : is_removal ? PATH_REMOVAL : PATH_DELIVERY);
}
