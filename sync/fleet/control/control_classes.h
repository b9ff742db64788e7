/* SPDX-License-Identifier: Apache-2.0 */
/* control_classes.h - checks that a site has the classes that an object needs.
 *
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_CLASSES_H
#define SYNC_FLEET_CONTROL_CONTROL_CLASSES_H

#include "sync/fleet/control/control_lookup.h"

/* A class passes if the site's object already names it, or if the twin cannot show it. */
bool control_check_classes(struct site_lookup *lookup, const struct site_change *change,
			   char ret_message[FLEET_MESSAGE_BYTES]);

#endif
