/* SPDX-License-Identifier: Apache-2.0 */
/* control_removals.h - stores and applies the record of removals.h.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_REMOVALS_H
#define SYNC_FLEET_CONTROL_CONTROL_REMOVALS_H

#include "sync/fleet/control/control.h"
#include "sync/fleet/records/removals.h"

/* These two add the write of the record to a draft. */
void control_record_orphaning(struct fleet_controller *controller, const struct live_object *object,
			      struct txn_draft *draft);
void control_record_removals(struct fleet_controller *controller,
			     const struct tracked_placement *placement,
			     const struct removals *removals, bool is_approved,
			     struct txn_draft *draft);

/* Says for each change that was read whether it may delete the object, and how. */
void control_permit_changes(struct fleet_controller *controller, struct workspace *work,
			    struct tracked_placement *placement, struct site_delivery *delivery);

#endif
