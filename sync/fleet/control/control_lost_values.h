/* SPDX-License-Identifier: Apache-2.0 */
/* control_lost_values.h - tells whether a restored hub has lost a change of a site's values.
 *
 * Such a change is no release.  Its delivery writes the same time into the receipt and into a key
 * of the hub, and a restore sets back only the key.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_LOST_VALUES_H
#define SYNC_FLEET_CONTROL_CONTROL_LOST_VALUES_H

#include "sync/fleet/control/control.h"

/* Updates `slot->has_lost_values`.  It reads only while the site's values differ from the hub's. */
void control_examine_values(struct fleet_controller *controller, struct site_slot *slot);
/* Records that the hub knows the site's values.  false: the write failed. */
bool control_accept_values(struct fleet_controller *controller, const struct site_slot *slot);

#endif
