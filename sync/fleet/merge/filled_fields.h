/* SPDX-License-Identifier: Apache-2.0 */
/* filled_fields.h - fields inside a column that a site's controllers fill in, such as a caBundle.
 *
 * They are hidden while the twin is compared or merged, and restored afterwards.
 * Ownership: results point into the values and the workspace.  Internal to sync/fleet.  Pure. */
#ifndef SYNC_FLEET_MERGE_FILLED_FIELDS_H
#define SYNC_FLEET_MERGE_FILLED_FIELDS_H

#include "sync/fleet/edit/stored.h"

/* The twin's value, with the delivered state of each field that the site has filled in. */
struct bytes filled_fields_hide(struct workspace *work, const struct stored_object *delivered,
				const struct stored_object *twin);
/* `merged` with the fields that were hidden, except for those that the merge has changed. */
struct bytes filled_fields_restore(struct workspace *work, struct bytes merged, struct bytes hidden,
				   const struct stored_object *twin);

#endif
