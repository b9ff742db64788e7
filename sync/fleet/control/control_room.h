/* SPDX-License-Identifier: Apache-2.0 */
/* control_room.h - limits the deliveries that run at once.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_ROOM_H
#define SYNC_FLEET_CONTROL_CONTROL_ROOM_H

#include "sync/fleet/control/control.h"

/* How many more sites of each stage may be asked, and may begin a delivery. */
struct stage_room {
	int64_t asks[PLACEMENT_STAGES_MAX];
	int64_t writes[PLACEMENT_STAGES_MAX];
};

struct stage_room control_find_room(const struct fleet_controller *controller,
				    const struct tracked_placement *placement);

#endif
