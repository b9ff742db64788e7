/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_stability.h"

#include "sync/fleet/objects/object_kind.h"

#include <stdlib.h>

int64_t control_soak_ms(const struct site_slot *slot)
{
	return slot->placement->spec.stages[slot->stage].soak_ms;
}

bool control_was_ready(const struct site_slot *slot)
{
	return slot->stability.delivery &&
	       slot->stability.delivery == slot->receipt.delivered_generation;
}

bool control_is_soaking(const struct site_slot *slot, int64_t now_ms)
{
	const struct tracked_placement *placement = slot->placement;
	int64_t soak_ms = control_soak_ms(slot);
	bool is_recent = soak_ms && llabs(now_ms - slot->receipt.delivered_ms) <
					    placement->spec.deadline_ms + soak_ms;

	if (stability_is_unsettled(&slot->stability, soak_ms, now_ms))
		return true;
	if (is_recent && llabs(now_ms - slot->stability.ready_ms) < soak_ms)
		return true;
	if (rollout_has_passed(&placement->rollout, (size_t)slot->stage) ||
	    strcmp(slot->receipt.revision, placement->rollout.current) != 0)
		return false;
	/* The news of a relapse during the soak time can arrive after its end. */
	return is_recent ||
	       llabs(now_ms - placement->rollout.stages[slot->stage].soak_since_ms) < soak_ms;
}

static int64_t sum_generations(struct fleet_controller *controller, const struct site_slot *slot)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < slot->marked->count; i++) {
		struct bytes key = slot->marked->objects[i].key;
		struct stored_object object;
		struct workspace work;
		const struct kv *kv;

		if (!object_may_own_data(key))
			continue;
		workspace_init(&work);
		key = site_twin_key(&work, slot->site->name, key);
		kv = control_get(controller, &work, &key, 1, 0);
		if (kv && kv->mod_revision && stored_open(&work, kv->value, &object))
			sum += (uint32_t)stored_generation(&object);
		workspace_fini(&work);
	}
	return sum;
}

/* Another controller's record may describe changes that the watch has not reported here yet. */
static void adopt_record(struct site_slot *slot)
{
	const struct stability *stored = &slot->receipt.notes.stability;

	if (stored->delivery && !stability_equal(stored, &slot->stored_stability) &&
	    !stability_equal(stored, &slot->stability)) {
		slot->stability = *stored;
		for (size_t i = 0; slot->marked && i < slot->marked->count; i++)
			slot->marks[i] |= MARK_STALE;
	}
	slot->stored_stability = *stored;
	if (!control_was_ready(slot))
		slot->stability = (struct stability){0};
}

void control_examine_stability(struct fleet_controller *controller, struct site_slot *slot)
{
	struct stability *stability = &slot->stability;
	int64_t now_ms = controller->now_ms, specs;
	bool is_ready;

	adopt_record(slot);
	control_examine(controller, slot);
	slot->was_settling = control_is_settling(slot, now_ms);
	if ((slot->all_marks & MARK_STALE) || slot->was_settling || slot->site->has_partial_twin ||
	    !receipt_is_checked(&slot->receipt) || slot->receipt.hold == HOLD_OWN)
		return;
	is_ready = control_health_of(slot) == OBJECT_READY;
	if (is_ready == (stability->delivery && !stability->unready_ms))
		return;
	/* To save these reads, a stage without a soak time takes the first relapse for scaling. */
	specs = control_soak_ms(slot) || stability->delivery ? sum_generations(controller, slot)
							     : 0;
	if (controller->has_failed)
		return;
	stability->delivery = slot->receipt.delivered_generation;
	if (is_ready)
		stability_note_recovery(stability, specs, now_ms);
	else
		stability_note_relapse(stability, specs,
				       control_is_soaking(slot, now_ms) ? control_soak_ms(slot) : 0,
				       now_ms);
}

bool control_note_stability(const struct site_slot *slot, struct receipt_notes *notes)
{
	bool is_needed = notes->stability.delivery || slot->stability.unready_ms ||
			 slot->placement->spec.rolls_back ||
			 (control_soak_ms(slot) &&
			  !rollout_has_passed(&slot->placement->rollout, (size_t)slot->stage));

	if (!is_needed || !control_was_ready(slot) ||
	    stability_equal(&notes->stability, &slot->stability) ||
	    !stability_equal(&notes->stability, &slot->stored_stability))
		return false;
	notes->stability = slot->stability;
	return true;
}
