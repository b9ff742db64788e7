/* SPDX-License-Identifier: Apache-2.0 */
/* stuck_pod.h - finds the Pod that keeps a StatefulSet from taking up its template.
 *
 * The StatefulSet controller waits until all Pods are ready before it replaces one, so a Pod with a
 * broken template outlasts the correction of that template.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_STUCK_POD_H
#define SYNC_FLEET_OBJECTS_STUCK_POD_H

#include <jansson.h>

/* Returns a Pod that is not ready and would get another template if it were deleted, or NULL.
 * `pods` is an array, which may include Pods of other owners. */
const json_t *stuck_pod_find(const json_t *set, const json_t *pods);

#endif
