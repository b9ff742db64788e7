/* SPDX-License-Identifier: Apache-2.0 */
/* pod_defaults.h - what the admission plugins ServiceAccount and Priority add to a new Pod.
 *
 * Each function returns the stored Pod, which is unchanged unless it is protobuf.  Pure. */
#ifndef SYNC_FLEET_OBJECTS_POD_DEFAULTS_H
#define SYNC_FLEET_OBJECTS_POD_DEFAULTS_H

#include "sync/fleet/edit/stored.h"

/* Adds the name, the token and the image pull secrets of a ServiceAccount.  `account` is NULL for
 * the ServiceAccount `default` of a new namespace. */
struct bytes pod_defaults_account(struct workspace *work, struct bytes pod, const json_t *account);
/* Adds the name, the value and the preemption policy of a PriorityClass, unless that is NULL. */
struct bytes pod_defaults_priority(struct workspace *work, struct bytes pod, const json_t *class);

#endif
