/* SPDX-License-Identifier: Apache-2.0 */
/* control_revisions.h - stores, loads and deletes revisions.  Internal to sync/fleet. */
#ifndef SYNC_FLEET_CONTROL_CONTROL_REVISIONS_H
#define SYNC_FLEET_CONTROL_CONTROL_REVISIONS_H

#include "sync/fleet/controller.h"
#include "sync/fleet/plan/site_plan.h"

struct tracked_placement;
struct tracked_site;

/* NULL: the revision is not stored completely, or the read failed. */
const struct fleet_revision *control_revision(struct fleet_controller *controller,
					      struct tracked_placement *placement,
					      const char *name);
struct bytes control_revision_key(struct workspace *work, const struct tracked_placement *placement,
				  const char *name);
/* The earlier version of the object whose content the twin has, from the revisions of the Placement
 * that its label or namespace names.  Empty if there is none, or the twin has the new one. */
struct bytes control_released_version(struct fleet_controller *controller,
				      const struct tracked_site *site,
				      const struct site_change *change);
/* Stores the live objects as they were at a revision of the store, unless they are stored. */
bool control_save_revision(struct fleet_controller *controller, struct tracked_placement *placement,
			   int64_t store_revision);
/* Returns the cached copy of a revision that need not be stored, or NULL. */
const struct fleet_revision *control_cache_revision(struct tracked_placement *placement,
						    const struct fleet_revision *revision);
/* Stores the revision unless it is stored, and adds the condition that it stays so. */
bool control_require_revision(struct fleet_controller *controller,
			      const struct tracked_placement *placement,
			      const struct fleet_revision *revision, struct txn_draft *draft);
void control_clean_revisions(struct fleet_controller *controller,
			     struct tracked_placement *placement);

#endif
