/* SPDX-License-Identifier: Apache-2.0 */
/* control_stability.h - follows the readiness of each site after its delivery.
 *
 * The receipt gets the record only after a relapse, or if a soak time or a rollback depends on it.
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_STABILITY_H
#define SYNC_FLEET_CONTROL_CONTROL_STABILITY_H

#include "sync/fleet/control/control.h"

/* Examines the site's objects, and updates `slot->stability`. */
void control_examine_stability(struct fleet_controller *controller, struct site_slot *slot);
/* The soak time of the stage of a selected site. */
int64_t control_soak_ms(const struct site_slot *slot);
/* A site has its own soak time, even if it comes after its stage has passed.  A stage that waits
 * for other sites does not extend that time without end. */
bool control_is_soaking(const struct site_slot *slot, int64_t now_ms);
/* Whether the site has been ready since its last delivery. */
bool control_was_ready(const struct site_slot *slot);
/* Updates a copy of the slot's receipt, and returns whether that must be stored. */
bool control_note_stability(const struct site_slot *slot, struct receipt_notes *notes);

#endif
