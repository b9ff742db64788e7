/* SPDX-License-Identifier: Apache-2.0 */
/* control_claims.h - expands delivered claims.  Internal to sync/fleet.
 *
 * The size is the only part of an existing claim that a delivery changes.  As in Kubernetes, the
 * claim must be bound, and its StorageClass must allow expansion. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_CLAIMS_H
#define SYNC_FLEET_CONTROL_CONTROL_CLAIMS_H

#include "sync/fleet/control/control.h"

/* Sets `expanded` in the changes that were read.  false: the site is blocked, or a read failed. */
bool control_expand_claims(struct fleet_controller *controller, struct workspace *work,
			   struct site_delivery *delivery, char ret_message[FLEET_MESSAGE_BYTES]);

#endif
