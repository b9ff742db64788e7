/* SPDX-License-Identifier: Apache-2.0 */
/* recover.h - `kedge fleet recover`: the decision about sites that are ahead of a restored hub.
 *
 * It works like the functions of commands.h, but the controller's `only_site` is NULL. */
#ifndef SYNC_FLEET_RECOVER_H
#define SYNC_FLEET_RECOVER_H

#include "sync/fleet/controller.h"
#include "sync/fleet/workspace.h"

#include <jansson.h>

enum recover_flag { RECOVER_DECIDES = 1, RECOVER_SKIPS_HOOKS = 2 };

/* Reports what a decision changes at the sites of one Placement, or of all if `name` is NULL.
 * docs/reference/placement.md has the fields.  If a Placement is not ready for the decision,
 * the others are decided, and the result is NULL. */
json_t *fleet_recover(struct fleet_controller *controller, const char *name, unsigned flags,
		      char ret_message[FLEET_MESSAGE_BYTES]);
/* Keeps the present and earlier releases from all sites until a decision.  On success, the message
 * says so. */
bool fleet_hold(struct fleet_controller *controller, const char *name,
		char ret_message[FLEET_MESSAGE_BYTES]);

#endif
