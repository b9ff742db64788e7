/* SPDX-License-Identifier: Apache-2.0 */
/* control_rollback.h - returns a failed site to its last good revision.
 *
 * A rollback is an ordinary delivery that keeps the receipt's sequence.  Its first transaction
 * records the rejected release.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_ROLLBACK_H
#define SYNC_FLEET_CONTROL_CONTROL_ROLLBACK_H

#include "sync/fleet/control/control.h"

/* Updates `slot->rollback`.  It needs `slot->has_failed`. */
void control_judge_rollback(struct fleet_controller *controller, struct site_slot *slot);
/* Whether the site's next delivery is a rollback, to `slot->rollback.revision`. */
bool control_must_roll_back(const struct site_slot *slot);
/* Whether the site has, or is getting, the revision of a rollback. */
bool control_is_rolled_back(const struct site_slot *slot);
/* The same, and the rejected release is the current one. */
bool control_has_rejected(const struct site_slot *slot);

/* Updates a copy of the slot's receipt, and returns whether the good revision has changed. */
bool control_note_good(const struct site_slot *slot, int64_t now_ms, struct receipt_notes *notes);
/* Updates the receipt of a prepared delivery that begins now, whether it is a rollback or not. */
void control_begin_undoable(struct fleet_controller *controller, struct workspace *work,
			    const struct site_slot *slot, struct site_delivery *delivery);
/* Says why a failed site is not rolled back, or what was rolled back.  The text may be empty.
 * `obstacle` is what keeps all deliveries from the site, or NULL. */
void control_describe_rollback(const struct site_slot *slot, const char *obstacle,
			       char ret_message[FLEET_MESSAGE_BYTES]);

#endif
