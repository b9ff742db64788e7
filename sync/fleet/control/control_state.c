/* SPDX-License-Identifier: Apache-2.0 */
/* control_state.c - the state of each site, and the counts of each stage. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/control/control_stability.h"
#include "sync/fleet/control/control_step.h"
#include "sync/fleet/control/control_upgrade.h"
#include "sync/fleet/control/control_window.h"
#include "sync/fleet/mistakes.h"

#include <assert.h>

bool control_needs_refresh(const struct site_slot *slot)
{
	const struct rollout *rollout = &slot->placement->rollout;

	return slot->receipt.revision[0] &&
	       ((!strcmp(slot->receipt.revision, rollout->current) &&
		 hook_log_is_ahead(&rollout->hooks, &slot->receipt, rollout->sequence)) ||
		slot->receipt.request == REQUEST_RESET ||
		strcmp(slot->receipt.values, slot->site->values) != 0);
}

enum object_health_state control_health_of(const struct site_slot *slot)
{
	if ((slot->all_marks & MARK_FAILED) || slot->jobs.worst > JOB_RUNNING)
		return OBJECT_FAILED;
	return (slot->all_marks & (MARK_PROGRESSING | MARK_STALE)) || slot->jobs.worst
		       ? OBJECT_PROGRESSING
		       : OBJECT_READY;
}

static struct delivery_facts facts_of(const struct fleet_controller *controller,
				      const struct site_slot *slot)
{
	bool was_ready = control_was_ready(slot);

	return (struct delivery_facts){
		.receipt = &slot->receipt,
		.revision = slot->placement->rollout.current,
		.deadline_ms = control_upgrade_suspends_deadline(slot)
				       ? INT64_MAX
				       : slot->placement->spec.deadline_ms,
		.now_ms = controller->now_ms,
		.unready_ms = was_ready ? slot->stability.unready_ms : 0,
		.keeps_failing = was_ready &&
				 stability_keeps_failing(&slot->stability, control_soak_ms(slot),
							 controller->now_ms),
		.is_disconnected = slot->site->is_disconnected,
		.has_partial_twin = slot->site->has_partial_twin,
		.has_held_changes = slot->site->has_held_changes,
		.is_blocked = slot->blocked != NULL,
		.is_excluded = slot->is_excluded || control_needs_recovery(slot),
		.needs_refresh = control_needs_refresh(slot) || control_has_new_fields(slot) ||
				 slot->images.is_pending,
		.download = control_download_state(slot, controller->now_ms),
		.is_catching_up =
			hook_log_is_awaited(&slot->placement->rollout.hooks, &slot->receipt),
		.health = control_health_of(slot) == OBJECT_READY &&
					  control_is_settling(slot, controller->now_ms)
				  ? OBJECT_PROGRESSING
				  : control_health_of(slot),
		.is_modified = slot->all_marks & MARK_MODIFIED,
	};
}

static bool has_failed_with_own(struct delivery_facts facts)
{
	facts.revision = receipt_latest(facts.receipt);
	facts.is_excluded = facts.is_blocked = false;
	return delivery_state_of(&facts) == DELIVERY_FAILED;
}

/* Also updates the findings of the slot that depend on the time. */
static enum delivery_state judge_site(struct fleet_controller *controller, struct site_slot *slot)
{
	const struct rollout *rollout = &slot->placement->rollout;
	struct delivery_facts facts = facts_of(controller, slot);
	bool is_unknown = (slot->all_marks & MARK_STALE) &&
			  receipt_confirms(&slot->receipt, slot->receipt.revision);
	bool was_due = slot->rollback.is_due;
	struct delivery_step step = {.window = WINDOW_OPEN};

	slot->has_failed = !is_unknown && has_failed_with_own(facts);
	control_judge_rollback(controller, slot);
	if (slot->rollback.is_due != was_due)
		control_queue_site(controller, slot->site); /* The rehearsal has another target. */
	if (slot->was_settling && !control_is_settling(slot, controller->now_ms))
		control_queue_site(controller, slot->site);
	control_judge_window(controller, slot);
	if (control_uses_window(slot))
		step = control_step_of(controller, slot);
	slot->is_behind = slot->site->window.text && step.has_target;
	if (control_has_rejected(slot))
		return control_was_ready(slot) && !slot->has_failed ? DELIVERY_ROLLED_BACK
								    : DELIVERY_FAILED;
	facts.window = step.window;
	if (facts.window == WINDOW_CLOSED && !slot->is_behind)
		facts.window = WINDOW_OPEN; /* The site waits for its stage first. */
	if (control_upgrade_waits(slot) && !strcmp(slot->receipt.revision, rollout->current)) {
		facts.awaits_window = true;
		facts.window = slot->site->window.verdict.state;
	}
	/* A hook that the site has missed may be what its workloads need. */
	if (strcmp(slot->receipt.revision, rollout->current) != 0 &&
	    slot->jobs.worst <= JOB_RUNNING)
		facts.health = OBJECT_PROGRESSING;
	return delivery_state_of(&facts);
}

static void set_label(struct site_slot *slot, const char *label)
{
	slot->site->needs_labels |= slot->label != label;
	slot->label = label;
}

/* An invalid window is a mistake in the annotations of one Site, as a bad value is. */
static void count_blocked(const struct site_slot *slot, struct stage_counts *counts)
{
	if (slot->recovery.is_ahead)
		counts->blocked_ahead++;
	else if (slot->has_bad_value || slot->site->window.verdict.state == WINDOW_INVALID)
		counts->bad_values++;
	else if (slot->is_incompatible && slot->placement->spec.passes_incompatible)
		counts->incompatible++;
}

static void count_skipped(struct tracked_placement *placement)
{
	for (size_t i = 0; i < placement->spec.stage_count; i++) {
		const struct rollout_stage *stage = &placement->rollout.stages[i];
		struct stage_counts *counts = &placement->situation.counts[i];

		if (stage->skips_away && !strcmp(stage->name, placement->spec.stages[i].name))
			counts->skipped = counts->skippable;
	}
}

void control_count(struct fleet_controller *controller, struct tracked_placement *placement)
{
	control_find_upgrade(controller, placement);
	memset(placement->situation.counts, 0, sizeof(placement->situation.counts));
	for (size_t i = 0; i < placement->slot_count; i++) {
		struct site_slot *slot = placement->slots[i];
		struct stage_counts *counts;

		if (slot->stage == PLACEMENT_NO_STAGE) {
			set_label(slot, placement->spec.problem[0] ? NULL : "Unselected");
			continue;
		}
		assert((size_t)slot->stage < placement->spec.stage_count);
		slot->state = judge_site(controller, slot);
		set_label(slot, delivery_state_names[slot->state]);
		counts = &placement->situation.counts[slot->stage];
		counts->selected++;
		counts->states[slot->state]++;
		if (slot->state == DELIVERY_BLOCKED)
			count_blocked(slot, counts);
		/* A site that is ahead of the hub lowers minReady already. */
		counts->skippable += slot->state == DELIVERY_AWAY && !slot->is_incompatible &&
				     (!slot->recovery.is_ahead || slot->recovery.can_rebase);
		counts->recovering += slot->state == DELIVERY_PROGRESSING &&
				      control_was_ready(slot) && slot->stability.unready_ms &&
				      !strcmp(slot->receipt.revision, placement->rollout.current);
		if (slot->state != DELIVERY_READY &&
		    (slot->state != DELIVERY_MODIFIED || slot->receipt.kept))
			continue;
		/* Invariant 8: the receipt and the present status show that the site is ready. */
		fleet_assert(receipt_confirms(&slot->receipt, placement->rollout.current));
		fleet_assert(receipt_is_checked(&slot->receipt) && !slot->receipt.hold);
		fleet_assert(control_health_of(slot) == OBJECT_READY);
		counts->ready++;
		counts->ready_disconnected += slot->site->is_disconnected;
		counts->unsettled += stability_is_unsettled(&slot->stability, control_soak_ms(slot),
							    controller->now_ms);
	}
	count_skipped(placement);
	control_count_recovery(controller, placement);
}
