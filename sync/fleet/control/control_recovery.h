/* SPDX-License-Identifier: Apache-2.0 */
/* control_recovery.h - holds the sites that are ahead of a restored hub (invariant 12).
 *
 * Such a site is blocked until it can be rebased.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_RECOVERY_H
#define SYNC_FLEET_CONTROL_CONTROL_RECOVERY_H

#include "sync/fleet/records/rollout.h"

struct fleet_controller;
struct site_slot;
struct tracked_placement;

struct slot_recovery {
	bool is_ahead;	   /* Its receipt names a release or values that the hub has lost. */
	bool can_rebase;   /* It is not blocked, and the next write is that of control_rebase.h. */
	bool has_moved_on; /* Its trail confirms that it has a later content than the hub. */
	bool has_proven;   /* It is blocked, but has been through the current release. */
};

/* Updates `slot->recovery` after the receipt was read, and may block the site. */
void control_examine_recovery(struct fleet_controller *controller, struct site_slot *slot,
			      struct bytes stored_receipt);
/* Whether the hub lacks a revision that the receipt names. */
bool control_lacks_revision(struct fleet_controller *controller, const struct site_slot *slot);
/* Whether the site's receipt is no base for a delivery. */
bool control_needs_recovery(const struct site_slot *slot);
/* Whether the current release had a successor, which may have withdrawn it. */
bool control_is_superseded(const struct tracked_placement *placement);

/* Adds the sites that are ahead to the counts of the stages. */
void control_count_recovery(const struct fleet_controller *controller,
			    struct tracked_placement *placement);
/* Whether the Placement's phase is NeedsRecovery.  Only then is the message set. */
bool control_awaits_recovery(const struct tracked_placement *placement,
			     char ret_message[FLEET_MESSAGE_BYTES]);

#endif
