/* SPDX-License-Identifier: Apache-2.0 */
/* control_compatibility.h - checks whether a site would keep the objects as they are delivered.
 *
 * What the twin does not show passes.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_COMPATIBILITY_H
#define SYNC_FLEET_CONTROL_CONTROL_COMPATIBILITY_H

#include "sync/fleet/control/control.h"

#define SKIP_CHECKS_ANNOTATION "kedge.dev/skip-site-checks" /* on an object; the value is "true" */

/* Checks the site's version, definitions, classes and Service ranges.  If one of them blocks the
 * site, it sets the message and `is_incompatible`.  false with an empty message means that the
 * delivery must wait for an answer. */
bool control_check_compatibility(struct fleet_controller *controller, struct workspace *work,
				 struct site_slot *slot, const struct site_delivery *delivery,
				 char *message);

#endif
