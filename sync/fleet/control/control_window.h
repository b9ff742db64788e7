/* SPDX-License-Identifier: Apache-2.0 */
/* control_window.h - keeps the state of each site's maintenance window.
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_WINDOW_H
#define SYNC_FLEET_CONTROL_CONTROL_WINDOW_H

#include "sync/fleet/control/control.h"

/* Takes the Site's annotation, which may be NULL. */
void control_take_window(const struct fleet_controller *controller, struct tracked_site *site,
			 json_t *annotation);
/* Updates the site's verdict and `slot->window` for the present time. */
void control_judge_window(struct fleet_controller *controller, struct site_slot *slot);
/* Also true for a site whose window was removed while it waited. */
bool control_uses_window(const struct site_slot *slot);

/* Updates the receipt of a delivery that begins now. */
void control_begin_in_window(const struct site_slot *slot, struct rollout_target target,
			     struct site_delivery *delivery);
/* Updates a copy of the slot's receipt, and returns whether that must be stored. */
bool control_note_arrival(const struct site_slot *slot, int64_t now_ms,
			  struct receipt_notes *notes);

/* Whether the window is invalid or was missed repeatedly. */
bool control_cannot_use_window(const struct site_slot *slot);
/* Describes that problem, or a late arrival.  The text may be empty. */
void control_describe_window(const struct site_slot *slot, bool is_stranded,
			     char ret_message[FLEET_MESSAGE_BYTES]);

#endif
