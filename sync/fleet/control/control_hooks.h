/* SPDX-License-Identifier: Apache-2.0 */
/* control_hooks.h - decides which Helm hooks a site runs, and when.  Internal to sync/fleet.
 *
 * A site that has missed a hook first gets an intermediate revision with that hook (hook_steps.h).
 * A delivery creates a hook's Job or Pod only if the receipt awaits it. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_HOOKS_H
#define SYNC_FLEET_CONTROL_CONTROL_HOOKS_H

#include "sync/fleet/control/control.h"

/* Whether the current revision has a hook that has not passed all stages. */
bool control_has_running_hook(struct fleet_controller *controller,
			      struct tracked_placement *placement);
/* Adds the hooks of a complete rollout to the record.  This must be stored before Helm learns
 * of their success, because Helm then deletes them.  false: it was not stored. */
bool control_log_hooks(struct fleet_controller *controller, struct tracked_placement *placement);

/* For a delivery that begins: may replace its target, and notes the hooks in its receipt.
 * false: the site is blocked, or a read failed.  With an empty message, the site must wait. */
bool control_route_hooks(struct fleet_controller *controller, struct workspace *work,
			 struct tracked_placement *placement, struct site_delivery *delivery,
			 char ret_message[FLEET_MESSAGE_BYTES]);
/* Removes the creation of the hooks that the site does not run from the changes that were read. */
void control_omit_hooks(struct site_delivery *delivery);
/* Stores an intermediate revision, and adds what else the hooks need to the transaction. */
bool control_plan_hooks(struct fleet_controller *controller, struct tracked_placement *placement,
			const struct site_delivery *delivery, struct site_plan *plan);

/* Deletes what the hub remembers of sites that are gone.  Returns whether nothing remains. */
bool control_clean_site_keys(struct fleet_controller *controller, struct workspace *work,
			     const struct tracked_placement *placement, const char *prefix);

#endif
