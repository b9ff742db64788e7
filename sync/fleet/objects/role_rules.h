/* SPDX-License-Identifier: Apache-2.0 */
/* role_rules.h - computes the rules of an aggregated ClusterRole at the fleet API server.
 *
 * The bindings of delivered charts also apply at the fleet, so whoever can act as a chart's
 * ServiceAccount may control all sites.  The result therefore differs from that of Kubernetes: it
 * has no rule that leads to other rights, and charts add rights only to their own API groups.
 * Ownership: the caller releases the result.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_ROLE_RULES_H
#define SYNC_FLEET_OBJECTS_ROLE_RULES_H

#include <jansson.h>

/* `roles` is the array of all ClusterRoles.  Returns an array, or NULL if there is no memory. */
json_t *role_rules_aggregate(const json_t *roles, const json_t *role);

#endif
