/* SPDX-License-Identifier: Apache-2.0 */
/* control_state.c - the state of each site, and the counts of each stage. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_fields.h"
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

static enum object_health_state health_of(const struct site_slot *slot)
{
	if ((slot->all_marks & MARK_FAILED) || slot->jobs.worst > JOB_RUNNING)
		return OBJECT_FAILED;
	return (slot->all_marks & (MARK_PROGRESSING | MARK_STALE)) || slot->jobs.worst
		       ? OBJECT_PROGRESSING
		       : OBJECT_READY;
}

static enum delivery_state state_of(const struct fleet_controller *controller,
				    const struct site_slot *slot)
{
	const struct delivery_facts facts = {
		.receipt = &slot->receipt,
		.revision = slot->placement->rollout.current,
		.deadline_ms = slot->placement->spec.deadline_ms,
		.now_ms = controller->now_ms,
		.is_disconnected = slot->site->is_disconnected,
		.has_partial_twin = slot->site->has_partial_twin,
		.has_held_changes = slot->site->has_held_changes,
		.is_blocked = slot->blocked != NULL,
		.is_excluded = slot->is_excluded,
		.needs_refresh = control_needs_refresh(slot) || control_has_new_fields(slot) ||
				 slot->images.is_pending,
		.download = control_download_state(slot, controller->now_ms),
		.is_catching_up =
			hook_log_is_awaited(&slot->placement->rollout.hooks, &slot->receipt),
		.health = health_of(slot) == OBJECT_READY &&
					  control_is_settling(slot, controller->now_ms)
				  ? OBJECT_PROGRESSING
				  : health_of(slot),
		.is_modified = slot->all_marks & MARK_MODIFIED,
	};

	return delivery_state_of(&facts);
}

static void set_label(struct site_slot *slot, const char *label)
{
	slot->site->needs_labels |= slot->label != label;
	slot->label = label;
}

void control_count(struct fleet_controller *controller, struct tracked_placement *placement)
{
	memset(placement->situation.counts, 0, sizeof(placement->situation.counts));
	for (size_t i = 0; i < placement->slot_count; i++) {
		struct site_slot *slot = placement->slots[i];
		struct stage_counts *counts;

		if (slot->stage == PLACEMENT_NO_STAGE) {
			set_label(slot, placement->spec.problem[0] ? NULL : "Unselected");
			continue;
		}
		assert((size_t)slot->stage < placement->spec.stage_count);
		slot->state = state_of(controller, slot);
		set_label(slot, delivery_state_names[slot->state]);
		counts = &placement->situation.counts[slot->stage];
		counts->selected++;
		counts->states[slot->state]++;
		counts->bad_values += slot->state == DELIVERY_BLOCKED && slot->has_bad_value;
		if (slot->state != DELIVERY_READY &&
		    (slot->state != DELIVERY_MODIFIED || slot->receipt.kept))
			continue;
		/* Invariant 8: the receipt and the present status show that the site is ready. */
		fleet_assert(receipt_confirms(&slot->receipt, placement->rollout.current));
		fleet_assert(receipt_is_checked(&slot->receipt) && !slot->receipt.has_held);
		fleet_assert(health_of(slot) == OBJECT_READY);
		counts->ready++;
		counts->ready_disconnected += slot->site->is_disconnected;
	}
}
