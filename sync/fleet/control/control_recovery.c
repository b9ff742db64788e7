/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_recovery.h"

#include "sync/fleet/control/control_lost_values.h"
#include "sync/fleet/control/control_rebase.h"

#define SIGNS_NEEDED 2 /* sequences or trails; one damaged number must not stop the others */
#define IS_AHEAD "The site has a release that the hub does not know, and keeps it. "
#define WAY_ON \
	"The hub may have been restored from a backup. Repeat the changes that it has lost, and " \
	"do not let Helm wait for them (--wait). Then run: kedge fleet recover"

bool control_lacks_revision(struct fleet_controller *controller, const struct site_slot *slot)
{
	return !control_revision(controller, slot->placement, slot->receipt.revision) ||
	       !control_revision(controller, slot->placement, slot->receipt.applying);
}

static void examine_release(struct fleet_controller *controller, struct site_slot *slot,
			    struct bytes stored_receipt)
{
	const struct rollout *rollout = &slot->placement->rollout;
	const struct recovery_decision *decision = &rollout->lineage.decision;
	struct slot_recovery *recovery = &slot->recovery;
	struct workspace work;
	struct rebase rebase;

	recovery->is_ahead = lineage_is_ahead(&rollout->lineage, &slot->receipt);
	/* An intermediate revision can be lost without its release. */
	if (!recovery->is_ahead && (slot->receipt.delivered_ms >= decision->time_ms ||
				    !control_lacks_revision(controller, slot)))
		return;
	workspace_init(&work);
	rebase = control_begin_rebase(&work, slot, stored_receipt);
	recovery->can_rebase = control_find_rebase(controller, slot, decision, &rebase);
	if (recovery->is_ahead && !recovery->can_rebase) {
		const struct trail_step *content = trail_content(&rebase.trail, rebase.trail.count);

		recovery->has_moved_on = content && content->sequence > rollout->sequence;
		recovery->has_proven = lineage_reach_of(&slot->receipt) < rollout->sequence &&
				       control_has_proven(controller, slot, &rebase);
		control_block(slot, IS_AHEAD WAY_ON);
	}
	workspace_fini(&work);
}

void control_examine_recovery(struct fleet_controller *controller, struct site_slot *slot,
			      struct bytes stored_receipt)
{
	/* A site that is no longer selected would otherwise get the rest of a lost delivery. */
	if (slot->stage == PLACEMENT_NO_STAGE && slot->receipt.applying[0] &&
	    slot->receipt.request != REQUEST_REMOVE &&
	    lineage_is_ahead(&slot->placement->rollout.lineage, &slot->receipt))
		control_block(slot, IS_AHEAD WAY_ON);
	if (slot->stage == PLACEMENT_NO_STAGE)
		return;
	examine_release(controller, slot, stored_receipt);
	control_examine_values(controller, slot);
	if (!slot->has_lost_values || control_needs_recovery(slot))
		return;
	slot->recovery.is_ahead = true;
	control_block(slot, "The site has newer values than the annotations of its Site, and keeps "
			    "them. " WAY_ON);
}

bool control_needs_recovery(const struct site_slot *slot)
{
	return slot->recovery.is_ahead || slot->recovery.can_rebase;
}

bool control_is_superseded(const struct tracked_placement *placement)
{
	return placement->signs_of_successor >= SIGNS_NEEDED;
}

void control_count_recovery(const struct fleet_controller *controller,
			    struct tracked_placement *placement)
{
	struct stage_counts *stages = placement->situation.counts;
	bool has_later_sites = false;

	placement->sites_ahead = placement->signs_of_successor = 0;
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];
		int64_t reach;
		bool is_plausible;

		if (!slot->recovery.is_ahead || slot->recovery.can_rebase)
			continue;
		reach = lineage_reach_of(&slot->receipt);
		is_plausible = reach <= controller->now_ms;
		placement->sites_ahead += is_plausible;
		if (is_plausible && reach > placement->rollout.sequence)
			placement->signs_of_successor += 1 + slot->recovery.has_moved_on;
		stages[slot->stage].ahead++;
		stages[slot->stage].needs_no_proof |= slot->recovery.has_proven;
	}
	for (size_t i = placement->spec.stage_count; i--;) {
		stages[i].needs_no_proof |= !has_later_sites && !placement->signs_of_successor;
		stages[i].needs_no_proof |= placement->rollout.stages[i].skips_away;
		has_later_sites |= stages[i].selected > stages[i].ahead;
	}
}

bool control_awaits_recovery(const struct tracked_placement *placement,
			     char ret_message[FLEET_MESSAGE_BYTES])
{
	enum stage_phase phase = placement->verdict.phases[placement->verdict.stage];
	char stage[FLEET_MESSAGE_BYTES] = "";
	long long ahead = 0, ready = 0;

	for (size_t i = 0; i < placement->spec.stage_count; i++) {
		ahead += placement->situation.counts[i].ahead;
		ready += placement->situation.counts[i].ready;
	}
	if (placement->rollout.lineage.held &&
	    placement->rollout.lineage.held == placement->rollout.sequence) {
		message_set(ret_message, "Deliveries are on hold. " WAY_ON);
		return true;
	}
	if (!ahead || (ready && !placement->sites_ahead) ||
	    (!control_is_superseded(placement) && phase != STAGE_PASSED &&
	     phase != STAGE_NEEDS_SITES))
		return false;
	if (phase == STAGE_NEEDS_SITES && !placement->signs_of_successor)
		message_set(stage,
			    "Stage %s has too few ready sites, unless you run kedge fleet approve "
			    "%s --skip-away. ",
			    placement->spec.stages[placement->verdict.stage].name, placement->name);
	message_set(ret_message,
		    "%lld %s a release or values that the hub does not know. %s" WAY_ON, ahead,
		    ahead == 1 ? "site has" : "sites have", stage);
	return true;
}
