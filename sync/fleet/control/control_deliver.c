/* SPDX-License-Identifier: Apache-2.0 */
/* control_deliver.c - chooses the sites whose turn it is, and writes to their twins. */
#include "sync/fleet/control/control.h"

#include "shim/base/log.h"
#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_hooks.h"
#include "sync/fleet/control/control_jobs.h"
#include "sync/fleet/control/control_rebase.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/control/control_room.h"
#include "sync/fleet/control/control_step.h"
#include "sync/fleet/control/control_upgrade.h"
#include "sync/fleet/control/control_window.h"
#include "sync/fleet/mistakes.h"

#include <assert.h>

#define BATCH_BYTES_MAX (16 * 1024 * 1024) /* of memory for the plans of one batch */
#define WAIT_MS 2000			   /* for a site that is deleting an object */

struct delivery_batch {
	struct fleet_controller *controller;
	struct tracked_placement *placement;
	struct stage_room room;
	struct site_view views[CONTROL_BATCH];
	size_t view_count;
	struct workspace works[CONTROL_BATCH]; /* one each, so that no site exhausts another's */
	struct fleet_commit commits[CONTROL_BATCH];
	struct site_slot *slots[CONTROL_BATCH];
	struct receipt receipts[CONTROL_BATCH];
	size_t count;
};

/* --- choosing --------------------------------------------------------------------------------- */

static bool take_room(struct stage_room *room, const struct site_slot *slot,
		      const struct delivery_step *step)
{
	int64_t *places = step->action == STEP_ASK ? room->asks : room->writes;

	if (!step->takes_turn || slot->stage == PLACEMENT_NO_STAGE)
		return true;
	if (places[slot->stage] <= 0)
		return false;
	places[slot->stage]--;
	return true;
}

/* An answer shows only that the site was connected at that moment.  If no write can follow it now,
 * the site is asked again later, because a delivery to a disconnected site ends as a failure. */
static void discard_unused_answer(const struct fleet_controller *controller, struct site_slot *slot)
{
	if (receipt_is_answered(&slot->receipt) && control_is_due(controller, slot->retry_ms))
		slot->early_answer = slot->receipt.generation;
}

/* Sites that have answered go first, so that their answers do not become old. */
static void choose_sites(struct delivery_batch *batch)
{
	const struct tracked_placement *placement = batch->placement;
	struct tracked_site *chosen[STEP_RECORD + 1][CONTROL_BATCH];
	size_t counts[STEP_RECORD + 1] = {0};
	struct stage_room room = batch->room;

	for (size_t i = 0; i < placement->slot_count; i++) {
		struct site_slot *slot = placement->slots[i];
		const struct delivery_step step = control_step_of(batch->controller, slot);

		if (!step.action)
			discard_unused_answer(batch->controller, slot);
		else if (counts[step.action] < CONTROL_BATCH && take_room(&room, slot, &step))
			chosen[step.action][counts[step.action]++] = slot->site;
	}
	for (enum step_action action = STEP_RECORD; action != STEP_NONE; action--)
		for (size_t i = 0; i < counts[action] && batch->view_count < CONTROL_BATCH; i++)
			batch->views[batch->view_count++] =
				(struct site_view){.site = chosen[action][i]};
}

/* --- planning --------------------------------------------------------------------------------- */

static bool plan_question(struct fleet_controller *controller, struct workspace *work,
			  const struct site_delivery *delivery, struct site_plan *plan)
{
	struct bytes key =
		site_twin_key(work, delivery->site, BYTES_LITERAL("namespaces/" RECEIPT_NAMESPACE));
	const struct kv *namespace = control_get(controller, work, &key, 1, 0);
	struct bytes seed =
		workspace_format(work, "%s/%lld", delivery->site, (long long)delivery->now_ms);

	*plan = (struct site_plan){.txn = {.work = work}, .receipt = delivery->receipt};
	if (!namespace)
		return false;
	if (!namespace->mod_revision) {
		txn_draft_require(&plan->txn, key, 0);
		txn_draft_put(&plan->txn, key,
			      stored_build_namespace(work, BYTES_LITERAL(RECEIPT_NAMESPACE),
						     stored_new_uid(work, seed), delivery->now_ms));
	}
	receipt_ask(&plan->receipt, delivery->now_ms);
	site_plan_put_receipt(&plan->txn, delivery, &plan->receipt);
	return true;
}

static bool is_live(const struct fleet_controller *controller, const struct site_slot *slot,
		    struct bytes key)
{
	const struct live_object *object = control_find_object(controller, key);

	return object && !object->member.is_terminating &&
	       !strcmp(object->member.placement, slot->placement->name);
}

/* A revision that has passed is withdrawn too, if the fleet has an object again that it deletes, or
 * no longer has a delete hook that it starts. */
static bool begins_undone_deletion(const struct fleet_controller *controller,
				   const struct site_slot *slot,
				   const struct site_delivery *delivery)
{
	if (delivery->receipt.applying[0] || !delivery->revision[0])
		return false;
	for (size_t i = 0; i < delivery->changes.count; i++) {
		const struct site_change *change = &delivery->changes.list[i];

		if (change->kind != CHANGE_OBJECT || change->is_foreign)
			continue;
		if (change->after.size && change->new->facts.is_delete_hook &&
		    !delivery->is_intermediate && !is_live(controller, slot, change->key))
			return true;
		if (!change->after.size && change->twin.mod_revision &&
		    !change->old->facts.is_hook && is_live(controller, slot, change->key))
			return true;
	}
	return false;
}

static void assert_may_begin(const struct site_slot *slot, const char *revision, int64_t now_ms)
{
	const struct rollout *rollout = &slot->placement->rollout;
	const struct receipt *receipt = &slot->receipt;
	const struct rollout_stage *stage;

	/* Invariant 2: the site has just answered. */
	fleet_assert(receipt_is_answered(receipt) && receipt_is_fresh(receipt, now_ms));
	if (slot->stage == PLACEMENT_NO_STAGE) {
		/* Invariant 7: only a request removes the objects of an unselected site. */
		fleet_assert(receipt->request == REQUEST_REMOVE && !revision[0]);
		return;
	}
	/* Invariants 3 and 7: the stage allows the revision, and the site steps back only
	 * in a rollback. */
	stage = &rollout->stages[slot->stage];
	fleet_assert(!slot->placement->spec.is_paused);
	if (control_has_rejected(slot) && receipt->request == REQUEST_RESET)
		return;
	if (strcmp(revision, receipt->revision) != 0 && !control_must_roll_back(slot)) {
		fleet_assert(!strcmp(revision, stage->is_open ? rollout->current : stage->passed));
		fleet_assert(stage->is_open || receipt->sequence < stage->passed_sequence);
	}
}

/* The plan is empty, and has the workspace. */
static bool plan_objects(struct fleet_controller *controller, struct site_slot *slot,
			 const struct delivery_step *step, struct site_delivery *delivery,
			 struct site_plan *plan)
{
	bool is_early = step->downloads_early, is_rollback = control_must_roll_back(slot);
	const struct rollout_target target = step->target;
	struct workspace *work = plan->txn.work;
	enum image_gate gate;

	if (slot->recovery.can_rebase)
		return control_plan_rebase(controller, work, slot, delivery, plan);
	/* Invariant 12: a site that is ahead gets no objects. */
	fleet_assert(!slot->recovery.is_ahead);
	if (!step->delivers && !is_early)
		return control_plan_images(controller, slot, *delivery, plan);
	assert(!slot->blocked);
	if (!slot->receipt.applying[0])
		assert_may_begin(slot, target.revision, controller->now_ms);
	if (!control_prepare(controller, work, slot, target, delivery))
		return false;
	if (begins_undone_deletion(controller, slot, delivery)) {
		TEXT_SET(slot->skipped.name, target.revision);
		TEXT_SET(slot->skipped.live, slot->placement->live);
		return false;
	}
	/* The site still holds the images of its good revision, and is broken while it waits. */
	gate = is_rollback ? GATE_OPEN
			   : control_gate_images(controller, slot, target.revision, delivery, plan);
	if (is_early && gate == GATE_OPEN)
		slot->downloaded = target.sequence + slot->fields;
	if (gate != GATE_OPEN || is_early)
		return gate == GATE_WRITE;
	if (!slot->receipt.applying[0] && slot->stage != PLACEMENT_NO_STAGE) {
		control_begin_undoable(controller, work, slot, delivery);
		control_begin_in_window(slot, target, delivery);
	}
	delivery->is_intermediate |= is_rollback; /* Its revision must be stored too. */
	site_plan_make(work, delivery, plan);
	if (plan->kind == PLAN_BLOCKED)
		control_block(slot, plan->message);
	return plan->kind == PLAN_WRITE &&
	       control_plan_hooks(controller, slot->placement, delivery, plan) &&
	       (!plan->saves.put_count || control_commit_one(controller, &plan->saves));
}

/* A record does not raise the receipt's generation, so the site does not answer it. */
static bool plan_record(struct fleet_controller *controller, struct workspace *work,
			struct site_slot *slot, const struct site_delivery *delivery,
			struct site_plan *plan)
{
	if (slot->jobs.has_success)
		return control_plan_results(controller, work, slot, delivery, plan);
	if (control_upgrade_needs_record(controller, slot))
		return control_plan_upgrade_record(controller, work, slot, delivery, plan);
	*plan = (struct site_plan){.txn = {.work = work}, .receipt = delivery->receipt};
	control_take_notes(controller, slot, &plan->receipt.notes);
	site_plan_put_receipt(&plan->txn, delivery, &plan->receipt);
	return true;
}

/* Returns the memory that the plan holds. */
static size_t plan_site(struct delivery_batch *batch, const struct site_view *view)
{
	struct fleet_controller *controller = batch->controller;
	struct site_slot *slot = control_find_slot(view->site, batch->placement);
	const struct delivery_step step =
		slot ? control_step_of(controller, slot) : (struct delivery_step){0};
	struct workspace *work = &batch->works[batch->count];
	struct site_plan plan = {.txn = {.work = work}};
	struct site_delivery delivery;
	bool is_planned;

	if (!step.action || !take_room(&batch->room, slot, &step))
		return 0;
	assert(batch->count < batch->view_count);
	workspace_init(work);
	delivery = control_delivery(controller, slot, view);
	if (step.cancels_removal)
		delivery.receipt.request = REQUEST_NONE;
	if (step.action == STEP_ASK && control_must_offer_fields(slot))
		control_offer_fields(slot, &delivery.receipt);
	if (step.action == STEP_RECORD)
		is_planned = plan_record(controller, work, slot, &delivery, &plan);
	else if (step.action == STEP_ASK)
		is_planned = plan_question(controller, work, &delivery, &plan);
	else
		is_planned = plan_objects(controller, slot, &step, &delivery, &plan);
	/* The site's stage holds only while its inputs are unchanged. */
	if (is_planned && (step.action == STEP_WRITE || step.cancels_removal) &&
	    !slot->receipt.applying[0] && !fleet_mistake(NO_FENCE)) {
		control_fence(&plan.txn, batch->placement);
		txn_draft_require(&plan.txn, view->object.key, view->object.mod_revision);
	}
	if (!is_planned || work->failed) {
		slot->retry_ms = controller->now_ms + WAIT_MS;
		workspace_fini(work);
		return 0;
	}
	batch->slots[batch->count] = slot;
	batch->receipts[batch->count] = plan.receipt;
	batch->commits[batch->count++] = txn_draft_finish(&plan.txn);
	return work->arena.used_bytes;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void log_notes(const struct site_slot *slot, const struct receipt_notes *notes)
{
	if (notes->rejected && !slot->receipt.notes.rejected)
		log_warn("fleet: rolling a failed site back",
			 LOG_STRING("placement", slot->placement->name),
			 LOG_STRING("site", slot->site->name), LOG_STRING("revision", notes->good));
	if (notes->late_ms > slot->receipt.notes.late_ms)
		log_warn("fleet: a delivery arrived after the end of its window",
			 LOG_STRING("placement", slot->placement->name),
			 LOG_STRING("site", slot->site->name));
}

static void take_result(struct delivery_batch *batch, size_t index)
{
	struct fleet_controller *controller = batch->controller;
	const struct fleet_commit *commit = &batch->commits[index];
	const struct receipt *receipt = &batch->receipts[index];
	struct site_slot *slot = batch->slots[index];

	if (commit->result == FLEET_CONFLICT)
		control_doubt(controller, batch->placement);
	if (commit->result == FLEET_FAILED)
		slot->retry_ms = controller->now_ms + CONTROL_RETRY_MS;
	if (commit->result != FLEET_COMMITTED)
		return;
	for (size_t i = 0; i < commit->txn.put_count; i++) {
		struct bytes key = commit->txn.puts[i].key;

		if (key_starts_with(key, FLEET_REPLACED))
			log_warn("fleet: replaced a local change, and saved it",
				 LOG_STRING("site", slot->site->name), LOG_BYTES("copy", key));
		else
			fleet_controller_notify(controller, key);
	}
	if (receipt->fields != slot->receipt.fields)
		slot->fields = receipt->fields;
	slot->may_continue |= receipt->delivered_generation > slot->receipt.delivered_generation;
	log_notes(slot, &receipt->notes);
	if (receipt->delivered_generation != slot->receipt.delivered_generation)
		slot->all_marks = MARK_STALE;
	slot->receipt = *receipt;
}

bool control_deliver(struct fleet_controller *controller, struct tracked_placement *placement)
{
	struct delivery_batch batch = {.controller = controller,
				       .placement = placement,
				       .room = control_find_room(controller, placement)};
	struct workspace work;
	size_t bytes = 0;

	choose_sites(&batch);
	if (!batch.view_count)
		return false;
	workspace_init(&work);
	if (control_read_sites(controller, &work, batch.views, batch.view_count, placement))
		for (size_t i = 0; i < batch.view_count && bytes < BATCH_BYTES_MAX; i++)
			bytes += plan_site(&batch, &batch.views[i]);
	control_commit(controller, &work, batch.commits, batch.count);
	for (size_t i = 0; i < batch.count; i++) {
		take_result(&batch, i);
		workspace_fini(&batch.works[i]);
	}
	for (size_t i = 0; i < batch.view_count; i++)
		control_queue_site(controller, batch.views[i].site);
	workspace_fini(&work);
	return batch.count > 0;
}
