/* SPDX-License-Identifier: Apache-2.0 */
/* control_admission.h - the defaults of a site's apiserver that a direct write skips.
 *
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_ADMISSION_H
#define SYNC_FLEET_CONTROL_CONTROL_ADMISSION_H

#include "sync/fleet/control/control.h"

/* Handles the changes whose twins have been read:
 * - An Ingress gets the site's default class, and a Pod the defaults of pod_defaults.h.  Both sides
 *   of a change get them, so the merge sees no local change.
 * - A new claim gets the target's default StorageClass.  If there is none, the site's volume
 *   controller assigns the site's default afterwards.
 * - A deletion that no approval named sets `orphans` if the object owns a claim.
 * Returns false if a read failed. */
bool control_admit(struct fleet_controller *controller, struct workspace *work,
		   const struct fleet_revision *target, struct site_delivery *delivery);

#endif
