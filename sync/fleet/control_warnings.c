/* SPDX-License-Identifier: Apache-2.0 */
/* control_warnings.c - names the objects of the fleet apiserver that no site gets. */
#include "sync/fleet/control.h"

void control_find_warning(const struct fleet_controller *controller,
			  struct tracked_placement *placement)
{
	const struct live_object *first = NULL;
	size_t count = 0;

	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		if (strcmp(object->member.excluded_from, placement->name) != 0)
			continue;
		count++;
		if (!first || bytes_compare(object->key, first->key) < 0)
			first = object;
	}
	placement->warning[0] = 0;
	if (first)
		message_set(
			placement->warning,
			"The sync rules exclude %zu object%s from delivery, such as %.*s. Create "
			"such objects at each site, and label them " PLACEMENT_LABEL "=none here",
			count, count == 1 ? "" : "s", BYTES_ARGS(first->key));
}
