/* SPDX-License-Identifier: Apache-2.0 */
/* control_upgrade.h - what an Upgrade needs beyond its delivery.  Internal to sync/fleet.
 *
 * A site installs a version long after the Upgrade has arrived, and tests its window again then.
 * The controller therefore keeps that window current in the ConfigMap `site`, closes it while the
 * rollout is stopped, and suspends the progress deadline while the site waits for it. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_UPGRADE_H
#define SYNC_FLEET_CONTROL_CONTROL_UPGRADE_H

#include "sync/fleet/control/control.h"

/* Sets `has_upgrade`, and the default deadline that follows from it. */
void control_find_upgrade(struct fleet_controller *controller, struct tracked_placement *placement);
/* Updates `slot->upgrade` from the twin. */
void control_examine_upgrade(struct fleet_controller *controller, struct site_slot *slot);
/* The window in which the site may install the revision's version, or NULL for any time. */
const char *control_upgrade_window(const struct site_slot *slot, const char *revision);
/* Whether the site has an Upgrade that cannot continue before its window opens. */
bool control_upgrade_waits(const struct site_slot *slot);
/* Whether it waits, or the end of the wait has yet to be recorded. */
bool control_upgrade_suspends_deadline(const struct site_slot *slot);
bool control_upgrade_needs_record(const struct fleet_controller *controller,
				  const struct site_slot *slot);
bool control_plan_upgrade_record(struct fleet_controller *controller, struct workspace *work,
				 struct site_slot *slot, const struct site_delivery *delivery,
				 struct site_plan *plan);

#endif
