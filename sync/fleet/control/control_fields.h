/* SPDX-License-Identifier: Apache-2.0 */
/* control_fields.h - delivers the fields of site_fields.h in stages.  Internal to sync/fleet.
 *
 * A new revision uses a site's present values.  A value that changes later is first offered: the
 * receipt notes it for the next round.  A round makes the stages of such sites pass again, and
 * each site gets the offered values while its stage is open. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_FIELDS_H
#define SYNC_FLEET_CONTROL_CONTROL_FIELDS_H

#include "sync/fleet/control/control.h"

/* Updates `slot->fields`. */
void control_examine_fields(struct fleet_controller *controller, struct site_slot *slot,
			    const struct site_values *values);
bool control_has_new_fields(const struct site_slot *slot);
bool control_must_offer_fields(const struct site_slot *slot);
void control_offer_fields(const struct site_slot *slot, struct receipt *receipt);
/* Begins a round if there are offers, and none has been added for the quiet period. */
void control_begin_round(struct fleet_controller *controller, struct workspace *work,
			 struct tracked_placement *placement);
bool control_may_deliver_fields(const struct site_slot *slot);

/* The object with the site's present values; empty if one of them is missing or unfit. */
struct bytes control_render_object(struct workspace *work, const struct revision_object *object,
				   const struct site_values *values);
/* Puts the site's values into the changes that were read.  false: the site is blocked, or, if the
 * message is empty, the result cannot be validated now. */
bool control_render_fields(struct fleet_controller *controller, struct workspace *work,
			   const struct site_slot *slot, struct site_delivery *delivery,
			   char ret_message[FLEET_MESSAGE_BYTES]);

#endif
