/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_step.h"

#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/control/control_stability.h"
#include "sync/fleet/control/control_upgrade.h"
#include "sync/fleet/control/control_window.h"

bool control_take_notes(const struct fleet_controller *controller, const struct site_slot *slot,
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

static bool needs_record(const struct fleet_controller *controller, const struct site_slot *slot)
{
	struct receipt_notes notes;

	return slot->jobs.has_success || control_upgrade_needs_record(controller, slot) ||
	       control_take_notes(controller, slot, &notes);
}

struct delivery_step control_step_of(const struct fleet_controller *controller,
				     const struct site_slot *slot)
{
	const struct tracked_placement *placement = slot->placement;
	bool is_skipping = slot->skipped.name[0] && !strcmp(slot->skipped.live, placement->live);
	bool only_installs = slot->window.only_installs &&
			     slot->window.delivery == slot->receipt.delivered_generation;

	return delivery_step_of(&(struct step_facts){
		.now_ms = controller->now_ms,
		.spec = &placement->spec,
		.rollout = &placement->rollout,
		.is_withdrawn = placement->situation.is_withdrawn,
		.is_superseded = control_is_superseded(placement),
		.has_upgrade = placement->has_upgrade,
		.has_helm_given_up = placement->has_helm_given_up,
		.receipt = &slot->receipt,
		.stage = slot->stage,
		.is_disconnected = slot->site->is_disconnected,
		.has_partial_twin = slot->site->has_partial_twin,
		.is_blocked = slot->blocked != NULL,
		.backs_off = !control_is_due(controller, slot->retry_ms),
		.is_failed = slot->state == DELIVERY_FAILED,
		.has_failed = slot->has_failed,
		.needs_refresh = control_needs_refresh(slot),
		.needs_record = needs_record(controller, slot),
		.skipped = is_skipping ? slot->skipped.name : NULL,
		.has_new_fields = control_has_new_fields(slot),
		.must_offer_fields = control_must_offer_fields(slot),
		.may_deliver_fields = control_may_deliver_fields(slot),
		.rollback = control_must_roll_back(slot) ? slot->rollback.revision : NULL,
		.has_rejected = control_has_rejected(slot),
		.is_ahead = slot->recovery.is_ahead,
		.can_rebase = slot->recovery.can_rebase,
		.may_continue = slot->may_continue,
		.has_old_answer = slot->receipt.generation == slot->found_answer,
		.has_early_answer = slot->receipt.generation == slot->early_answer,
		.has_window = slot->site->window.text != NULL,
		.window = slot->site->window.verdict.state,
		.starts_upgrade = slot->window.starts_upgrade,
		.installed_release = only_installs ? slot->window.sequence : 0,
		.is_downloading = control_awaits_images(slot),
		.needs_holders = slot->images.needs_write,
		.downloaded_release = slot->downloaded - slot->fields,
	});
}
