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
#include "sync/fleet/control/control_stability.h"
#include "sync/fleet/control/control_upgrade.h"
#include "sync/fleet/control/control_window.h"
#include "sync/fleet/mistakes.h"

#include <assert.h>

#define BATCH_BYTES_MAX (16 * 1024 * 1024) /* of memory for the plans of one batch */
#define WAIT_MS 2000			   /* for a site that is deleting an object */

enum slot_action { ACTION_NONE, ACTION_ASK, ACTION_WRITE, ACTION_RECORD };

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

static bool is_skipped(const struct site_slot *slot, const char *revision)
{
	return revision[0] && !strcmp(slot->skipped.name, revision) &&
	       !strcmp(slot->skipped.live, slot->placement->live);
}

bool control_find_target(const struct site_slot *slot, struct rollout_target *ret_target)
{
	const struct tracked_placement *placement = slot->placement;
	const struct receipt *receipt = &slot->receipt;
	bool is_removal = receipt->request == REQUEST_REMOVE;

	*ret_target =
		(struct rollout_target){is_removal ? "" : receipt->applying, receipt->sequence};
	if (control_needs_recovery(slot))
		return false;
	if (receipt->applying[0])
		return true;
	if (slot->stage == PLACEMENT_NO_STAGE)
		return is_removal || (fleet_mistake(PRUNE_UNSELECTED) && receipt->revision[0]);
	if (placement->spec.is_paused || !placement->rollout.current[0])
		return false;
	if (control_must_roll_back(slot)) {
		ret_target->revision = slot->rollback.revision;
		return true;
	}
	if (hook_log_is_awaited(&placement->rollout.hooks, receipt) &&
	    receipt->request != REQUEST_RESET)
		return false;
	*ret_target = rollout_target_of(&placement->rollout, (size_t)slot->stage, receipt);
	if (is_skipped(slot, ret_target->revision) ||
	    (control_has_rejected(slot) && placement->situation.is_withdrawn))
		*ret_target = (struct rollout_target){receipt->revision, receipt->sequence};
	if (control_recovery_withholds(slot, *ret_target))
		return false;
	if (strcmp(ret_target->revision, receipt->revision) != 0 ||
	    control_may_deliver_fields(slot) ||
	    hook_log_is_ahead(&placement->rollout.hooks, receipt, ret_target->sequence))
		return true;
	/* New values would restart the deadline of a failed site, and so end a halt. */
	return control_needs_refresh(slot) &&
	       (slot->state != DELIVERY_FAILED || receipt->request == REQUEST_RESET);
}

static bool needs_delivery(const struct fleet_controller *controller, const struct site_slot *slot)
{
	struct rollout_target target;

	return control_find_target(slot, &target) &&
	       control_window_for(slot, target, controller->now_ms) == WINDOW_OPEN &&
	       (control_must_roll_back(slot) || !control_awaits_images(slot, target.revision));
}

/* Whether a site that waits for its window has yet to begin the download of images. */
static bool needs_early_download(const struct fleet_controller *controller,
				 const struct site_slot *slot)
{
	struct rollout_target target;

	return slot->placement->spec.images.helper && slot->site->window.text &&
	       control_find_target(slot, &target) &&
	       control_window_for(slot, target, controller->now_ms) == WINDOW_CLOSED &&
	       slot->downloaded != target.sequence + slot->fields &&
	       strcmp(slot->receipt.images.download, target.revision) != 0;
}

static bool needs_holders(const struct fleet_controller *controller, const struct site_slot *slot)
{
	return (slot->images.needs_write || needs_early_download(controller, slot)) &&
	       slot->stage != PLACEMENT_NO_STAGE && !slot->placement->spec.is_paused;
}

/* Returns whether the notes differ from those in the slot's receipt, and must be stored. */
static bool take_notes(const struct fleet_controller *controller, const struct site_slot *slot,
		       struct receipt_notes *ret_notes)
{
	bool has_news;

	*ret_notes = slot->receipt.notes;
	if (slot->stage == PLACEMENT_NO_STAGE || slot->site->is_disconnected ||
	    (slot->all_marks & MARK_STALE))
		return false;
	has_news = control_note_stability(slot, ret_notes);
	has_news |= control_note_arrival(slot, controller->now_ms, ret_notes);
	if (slot->placement->spec.rolls_back && !control_is_soaking(slot, controller->now_ms))
		has_news |= control_note_good(slot, controller->now_ms, ret_notes);
	return has_news;
}

static bool take_room(int64_t *room, const struct site_slot *slot)
{
	if (slot->stage == PLACEMENT_NO_STAGE)
		return true;
	if (room[slot->stage] <= 0)
		return false;
	room[slot->stage]--;
	return true;
}

/* A request for removal ends when the site is selected again.  Otherwise a later change of a
 * selector would uninstall.  A question carries the cancellation. */
static bool cancels_removal(const struct site_slot *slot)
{
	return slot->receipt.request == REQUEST_REMOVE && !slot->receipt.applying[0] &&
	       slot->stage != PLACEMENT_NO_STAGE;
}

static enum slot_action wanted_action(const struct fleet_controller *controller,
				      const struct site_slot *slot)
{
	const struct receipt *receipt = &slot->receipt;
	struct receipt_notes notes;

	if (!control_is_due(controller, slot->retry_ms) || slot->site->has_partial_twin)
		return ACTION_NONE;
	if (cancels_removal(slot) || control_must_offer_fields(slot))
		return ACTION_ASK;
	if (!receipt->applying[0] && !control_needs_recovery(slot) &&
	    (slot->jobs.has_success || control_upgrade_needs_record(controller, slot) ||
	     take_notes(controller, slot, &notes)))
		return ACTION_RECORD;
	if (slot->blocked || (!needs_delivery(controller, slot) &&
			      !needs_holders(controller, slot) && !slot->recovery.can_rebase))
		return ACTION_NONE;
	/* The site may have a receipt that a restored hub lacks. */
	if (!receipt->generation && slot->site->is_disconnected)
		return ACTION_NONE;
	if (receipt->applying[0] && slot->may_continue && !slot->recovery.can_rebase)
		return ACTION_WRITE;
	if (!receipt_is_asked(receipt) ||
	    (receipt->generation == slot->found_answer && !fleet_mistake(FOUND_ANSWER)))
		return ACTION_ASK;
	if (!receipt_is_answered(receipt))
		return fleet_mistake(NO_ANSWER) ? ACTION_WRITE : ACTION_NONE;
	if (fleet_mistake(OLD_ANSWER))
		return ACTION_WRITE;
	if (!receipt_is_fresh(receipt, controller->now_ms))
		return ACTION_ASK;
	return slot->site->is_disconnected ? ACTION_NONE : ACTION_WRITE;
}

static bool has_room(const struct fleet_controller *controller, struct stage_room *room,
		     const struct site_slot *slot, enum slot_action action)
{
	if (action == ACTION_RECORD ||
	    (action != ACTION_NONE &&
	     (!needs_delivery(controller, slot) || control_must_roll_back(slot))))
		return true;
	if (action == ACTION_ASK)
		return slot->site->is_disconnected || cancels_removal(slot) ||
		       slot->receipt.applying[0] || control_must_offer_fields(slot) ||
		       take_room(room->asks, slot);
	return action == ACTION_WRITE &&
	       (slot->receipt.applying[0] || take_room(room->writes, slot));
}

/* Sites that have answered go first, so that their answers do not become old. */
static void choose_sites(struct delivery_batch *batch)
{
	const struct tracked_placement *placement = batch->placement;
	struct stage_room room = batch->room;

	for (enum slot_action action = ACTION_RECORD; action != ACTION_NONE; action--)
		for (size_t i = 0; i < placement->slot_count && batch->view_count < CONTROL_BATCH;
		     i++) {
			const struct site_slot *slot = placement->slots[i];

			if (wanted_action(batch->controller, slot) == action &&
			    has_room(batch->controller, &room, slot, action))
				batch->views[batch->view_count++] =
					(struct site_view){.site = slot->site};
		}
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

static bool plan_objects(struct fleet_controller *controller, struct workspace *work,
			 struct site_slot *slot, struct site_delivery *delivery,
			 struct site_plan *plan)
{
	bool is_early = needs_early_download(controller, slot);
	bool is_rollback = control_must_roll_back(slot);
	struct rollout_target target;
	enum image_gate gate;

	*plan = (struct site_plan){.txn = {.work = work}};
	if (slot->recovery.can_rebase)
		return control_plan_rebase(controller, work, slot, delivery, plan);
	/* Invariant 12: a site that is ahead gets no objects. */
	fleet_assert(!slot->recovery.is_ahead);
	if (!needs_delivery(controller, slot) && !is_early)
		return control_plan_images(controller, slot, *delivery, plan);
	control_find_target(slot, &target);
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
	take_notes(controller, slot, &plan->receipt.notes);
	site_plan_put_receipt(&plan->txn, delivery, &plan->receipt);
	return true;
}

/* Returns the memory that the plan holds. */
static size_t plan_site(struct delivery_batch *batch, const struct site_view *view)
{
	struct fleet_controller *controller = batch->controller;
	struct site_slot *slot = control_find_slot(view->site, batch->placement);
	enum slot_action action = slot ? wanted_action(controller, slot) : ACTION_NONE;
	struct workspace *work = &batch->works[batch->count];
	struct site_delivery delivery;
	struct site_plan plan;
	bool is_planned;

	if (!slot || !has_room(batch->controller, &batch->room, slot, action))
		return 0;
	assert(batch->count < batch->view_count && action != ACTION_NONE);
	workspace_init(work);
	delivery = control_delivery(controller, slot, view);
	if (cancels_removal(slot))
		delivery.receipt.request = REQUEST_NONE;
	if (action == ACTION_ASK && control_must_offer_fields(slot))
		control_offer_fields(slot, &delivery.receipt);
	if (action == ACTION_RECORD)
		is_planned = plan_record(controller, work, slot, &delivery, &plan);
	else if (action == ACTION_ASK)
		is_planned = plan_question(controller, work, &delivery, &plan);
	else
		is_planned = plan_objects(controller, work, slot, &delivery, &plan);
	/* The site's stage holds only while its inputs are unchanged. */
	if (is_planned && (action == ACTION_WRITE || cancels_removal(slot)) &&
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
