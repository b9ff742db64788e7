/* SPDX-License-Identifier: Apache-2.0 */
/* control_image_warning.h - warns about a Placement whose Pods need a registry after a failover.
 *
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_IMAGE_WARNING_H
#define SYNC_FLEET_CONTROL_CONTROL_IMAGE_WARNING_H

#include "sync/fleet/controller.h"

struct tracked_placement;

/* What was found in one revision. */
struct image_warning {
	char revision[REVISION_NAME_BYTES];
	bool has_pods;
	char always[FLEET_MESSAGE_BYTES]; /* about the first image that is always pulled */
};

/* NULL: there is no warning. */
const char *control_image_warning(struct fleet_controller *controller,
				  struct tracked_placement *placement);

#endif
