/* SPDX-License-Identifier: Apache-2.0 */
/* control_checks.h - checks whether a site can take a revision.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_CHECKS_H
#define SYNC_FLEET_CONTROL_CONTROL_CHECKS_H

#include "sync/fleet/control/control.h"

/* false: a read failed, or the message says why the site is blocked.  An empty message means that
 * the delivery must wait. */
bool control_check_site(struct fleet_controller *controller, struct workspace *work,
			struct site_slot *slot, const struct site_delivery *delivery,
			char *message);

#endif
