/* SPDX-License-Identifier: Apache-2.0 */
/* site_access.h - finds the people in a RoleBinding or ClusterRoleBinding, and removes them.
 *
 * A person is a User or Group that is not one of Kubernetes' own programs, or whose name is a site
 * field.  The group system:authenticated does not count in the binding of a chart.
 * Ownership: results point into the arguments and the workspace.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_SITE_ACCESS_H
#define SYNC_FLEET_OBJECTS_SITE_ACCESS_H

#include "sync/fleet/workspace.h"

/* The object without the people that `granted` does not bind to the same role.  `granted` is
 * another version of the object, or empty.  Returns `value` itself if nobody is removed, as for all
 * other kinds, and `granted` if the binding cannot be decoded.  The result is empty if `granted` is
 * empty and the last subject was removed.  SITE_ACCESS_ANNOTATION is the caller's concern. */
struct bytes site_access_limit(struct workspace *work, struct bytes key, struct bytes value,
			       struct bytes granted);

#endif
