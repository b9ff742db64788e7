/* SPDX-License-Identifier: Apache-2.0 */
/* rollback.h - the revision that undoes a failed one, and the reasons not to deliver it.
 *
 * Ownership: results are in the workspace and point into their inputs.  Pure. */
#ifndef SYNC_FLEET_PLAN_ROLLBACK_H
#define SYNC_FLEET_PLAN_ROLLBACK_H

#include "sync/fleet/records/revision.h"

/* What the step from `good` to `failed` did that may have migrated data, as a phrase such as
 * "ran jobs/shop/migrate".  Empty if it did no such thing. */
struct bytes rollback_find_migration(struct workspace *work, const struct fleet_revision *good,
				     const struct fleet_revision *failed);
/* Whether both revisions have the same objects of the Helm release, apart from its hooks. */
bool rollback_has_same_release(const struct fleet_revision *a, const struct fleet_revision *b,
			       uint32_t release);
/* The first Job or Pod that `next` starts and that may prepare an upgrade, or NULL. */
const struct revision_object *rollback_find_preparation(const struct fleet_revision *base,
							const struct fleet_revision *next);
/* Whether both revisions have the same workloads, apart from those that run once. */
bool rollback_has_same_workloads(const struct fleet_revision *a, const struct fleet_revision *b);
/* `good`, and the objects that only `failed` has, so that nothing is deleted.  It brings back no
 * Job or Pod, because those would run again, and no person whom `failed` has removed from a
 * binding.  The result is fit only for revision_encode(). */
struct fleet_revision rollback_revision(struct workspace *work, const struct fleet_revision *good,
					const struct fleet_revision *failed);

#endif
