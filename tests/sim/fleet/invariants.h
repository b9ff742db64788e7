/* SPDX-License-Identifier: Apache-2.0 */
/* invariants.h - judges every transaction of a controller, just before the hub applies it.
 *
 * F1  An object has at most one Placement.
 * F2  A twin is changed only by compare-and-swap, and a change begins only after a fresh answer
 *     that has arrived since the last release.
 * F3  A site gets only revisions that its stage allows at that moment.
 * F4  The receipt names the revision that the objects were merged with.
 * F5  Repeating a step changes nothing, and two controllers give the result of one.
 * F6  A column that the revision does not change is not changed.
 * F7  Only what the applied revision had is pruned, and never because of a selector or a missing
 *     Placement.  Large removals need approval.
 * F8  `Ready` is computed from receipts and present status, and never while the site holds changes
 *     that it has held since the delivery.
 * F9  The result does not depend on which revisions a site missed: an object is updated in place,
 *     unless its selector changes.
 * F10 A Deployment is deleted or created again only after an approval that covered it.
 * F11 With spec.images, a site gets a new image only if a holder runs it on each ready node.
 * F12 A site that is ahead of a restored hub stays as it is, until its release is repeated or the
 *     operator decides.  No site returns to an older chart or repeats a Job because of a restore.
 * F13 No ordinary delivery begins outside the site's window.
 * F14 A rollback returns a failed site to objects with which it was ready.  It deletes nothing and
 *     reopens no stage, and only a new release or a reset brings the rejected revision back.
 * F15 No rollback crosses a hook, a Job, a recreation or a change of the database.
 * relapse  One short relapse fails no site, and a canary that is seen to crash does not pass.
 * undo     A connected site that has failed and may roll back does so.
 * hooks    No site runs a version of the chart without the migrations since its installation.
 * local    A local change stays, or is saved.
 * blocked  An existing object or an old Kubernetes version leaves the site unchanged, and
 *          an invalid Placement is reported.
 *
 * The checks use sync/fleet only to parse receipts, rollout records and revisions.  A controller
 * cannot act on what its watch has not reported yet, so checks that depend on more than the
 * conditions of the transaction apply only to a controller that `is_informed`. */
#ifndef TESTS_SIM_FLEET_INVARIANTS_H
#define TESTS_SIM_FLEET_INVARIANTS_H

#include "tests/sim/fleet/world.h"

void invariants_check_transaction(const struct sim_controller *controller,
				  const struct etcd_txn *txn);
/* For an informed controller that has nothing left to do. */
void invariants_check_idle(const struct sim_controller *controller);
/* F4, for the site itself and for its twin. */
void invariants_check_receipts(const struct sim_site *site);

void invariants_note_answer(const struct sim_site *site, int placement);
/* The site holds no changes at this moment. */
void invariants_note_approval(const struct sim_site *site);
void invariants_note_request(const struct sim_site *site, int placement,
			     enum receipt_request request);
/* A person has created, deleted or claimed the object, so it may differ from all revisions. */
void invariants_note_takeover(const struct sim_site *site, int index);
/* An object with the label of the other Placement is not pruned, so it may be in the way later. */
void invariants_note_move(void);
void invariants_note_lost_receipt(const struct sim_site *site);
/* NULL stands for the hub. */
void invariants_note_restore(const struct sim_site *site);

/* Whether something has happened that can leave the site Blocked until it is reset. */
bool invariants_may_be_blocked(const struct sim_site *site);

#endif
