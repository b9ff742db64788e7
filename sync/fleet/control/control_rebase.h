/* SPDX-License-Identifier: Apache-2.0 */
/* control_rebase.h - finds the release onto which a site can be rebased, and plans that write.
 *
 * Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_REBASE_H
#define SYNC_FLEET_CONTROL_CONTROL_REBASE_H

#include "sync/fleet/control/control.h"
#include "sync/fleet/plan/rebase.h"

/* The revision of this release, or of the next one that the hub still has; or NULL. */
const struct fleet_revision *control_revision_since(struct fleet_controller *controller,
						    struct tracked_placement *placement,
						    int64_t sequence);

struct rebase control_begin_rebase(struct workspace *work, const struct site_slot *slot,
				   struct bytes stored_receipt);
/* Chooses the first release that repeats what the site runs, or else that of a decision that covers
 * the site, and reads the twin.  false: there is no such release, or a read failed. */
bool control_find_rebase(struct fleet_controller *controller, const struct site_slot *slot,
			 const struct recovery_decision *decision, struct rebase *rebase);
/* Whether the site had the content of the current release in good health, and ran its hooks. */
bool control_has_proven(struct fleet_controller *controller, const struct site_slot *slot,
			struct rebase *rebase);
/* The plan writes only the receipt.  false: there is nothing to write. */
bool control_plan_rebase(struct fleet_controller *controller, struct workspace *work,
			 const struct site_slot *slot, struct site_delivery *delivery,
			 struct site_plan *ret_plan);

#endif
