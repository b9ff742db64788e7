/* SPDX-License-Identifier: Apache-2.0 */
/* control_step.h - collects the facts of one site for delivery_step.h.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_STEP_H
#define SYNC_FLEET_CONTROL_CONTROL_STEP_H

#include "sync/fleet/control/control.h"
#include "sync/fleet/plan/delivery_step.h"

/* The step is valid until the slot or its Placement changes. */
struct delivery_step control_step_of(const struct fleet_controller *controller,
				     const struct site_slot *slot);
/* Returns whether the notes differ from those in the slot's receipt, and must be stored. */
bool control_take_notes(const struct fleet_controller *controller, const struct site_slot *slot,
			struct receipt_notes *ret_notes);

#endif
