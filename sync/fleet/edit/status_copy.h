/* SPDX-License-Identifier: Apache-2.0 */
/* status_copy.h - gives an object of the fleet the status that it has at one site, so that
 * kubectl, Helm and GitOps tools see the result of a rollout.
 *
 * All functions return the new stored value, or empty bytes if nothing is to be written.  Pure. */
#ifndef SYNC_FLEET_EDIT_STATUS_COPY_H
#define SYNC_FLEET_EDIT_STATUS_COPY_H

#include "sync/fleet/edit/stored.h"

/* observedGeneration becomes the generation of the fleet's object, or a lower one if it is behind
 * at the site.  If a built-in workload is ready at the site, its counts of replicas become the
 * fleet's spec.replicas. */
struct bytes status_copy(struct workspace *work, struct bytes fleet, struct bytes twin);
/* Marks a Deployment as failed, the way that `kubectl rollout status` recognizes. */
struct bytes status_copy_halt(struct workspace *work, struct bytes deployment, const char *message);
/* Empties the status of a Deployment, so that clients see it as in progress. */
struct bytes status_copy_withdraw(struct workspace *work, struct bytes deployment);
/* Marks a Job as complete or a Pod as succeeded, for use when no site has the object any more. */
struct bytes status_copy_succeeded(struct workspace *work, struct bytes fleet);

#endif
