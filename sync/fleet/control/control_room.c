/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_room.h"

#include <stdlib.h>

#define TRANSFERS_MAX 256 /* deliveries of one Placement that are on their way */
#define TRANSFER_MS 60000 /* After this time, a site with a slow link no longer takes a place. */

/* The controller writes faster than a hub sends.  With thousands of deliveries in its queues, the
 * hub would be late with all of them, and they would miss their deadlines. */
static bool is_hub_busy(const struct fleet_controller *controller,
			const struct tracked_placement *placement)
{
	size_t transfers = 0;

	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct receipt *receipt = &placement->slots[i]->receipt;

		transfers += receipt->observed < receipt->delivered_generation &&
			     llabs(controller->now_ms - receipt->delivered_ms) < TRANSFER_MS;
	}
	return transfers >= TRANSFERS_MAX;
}

/* A site that must be asked again takes no place, because it would wait for its own. */
static bool has_open_question(const struct site_slot *slot, int64_t now_ms)
{
	const struct receipt *receipt = &slot->receipt;

	return receipt_is_asked(receipt) && receipt_is_fresh(receipt, now_ms) &&
	       receipt->generation != slot->early_answer &&
	       receipt->generation != slot->found_answer;
}

struct stage_room control_find_room(const struct fleet_controller *controller,
				    const struct tracked_placement *placement)
{
	struct stage_room room = {0};

	if (is_hub_busy(controller, placement))
		return room;
	for (size_t i = 0; i < placement->spec.stage_count; i++) {
		int64_t limit = placement->spec.stages[i].max_concurrent;

		room.writes[i] = (limit ? limit : INT64_MAX) -
				 placement->situation.counts[i].states[DELIVERY_PROGRESSING];
		room.asks[i] = room.writes[i];
	}
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (slot->stage != PLACEMENT_NO_STAGE && slot->state == DELIVERY_WAITING &&
		    has_open_question(slot, controller->now_ms))
			room.asks[slot->stage]--;
		/* Its rebase may show that the site is in the middle of this release. */
		if (slot->recovery.can_rebase && slot->state == DELIVERY_WAITING)
			room.writes[slot->stage]--;
	}
	return room;
}
