/* SPDX-License-Identifier: Apache-2.0 */
/* removals.h - what a release deletes at the sites, and the record of approved deletions.
 *
 * A site may skip any number of releases.  The record lets its delivery find out whether one of
 * them was approved to delete an object, and whether that deletion kept the dependents.
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_RECORDS_REMOVALS_H
#define SYNC_FLEET_RECORDS_REMOVALS_H

#include "sync/fleet/records/revision.h"

struct removals {
	const struct fleet_revision *previous, *next;
	struct bytes *keys; /* of the objects that are deleted, or deleted and created again */
	size_t count;
	int64_t sequence;      /* of the release; the caller sets it */
	uint32_t uninstalling; /* the Helm release that runs a delete hook in `next`, or 0 */
	bool needs_approval;
	char message[FLEET_MESSAGE_BYTES]; /* what needs approval; it follows "Revision NAME" */
};

/* `uninstalling` is the Helm release whose uninstall has already been approved, or 0. */
struct removals removals_between(struct workspace *work, const struct fleet_revision *previous,
				 const struct fleet_revision *next, uint32_t uninstalling);

/* These three edit the record, which is a JSON object.  false: out of memory.
 * After a loss of the record, any release up to `sequence` may have orphaned any object. */
bool removals_note_loss(json_t *record, int64_t sequence);
bool removals_note_orphaning(json_t *record, struct bytes key);
bool removals_note_release(json_t *record, const struct removals *removals, bool is_approved);

struct removal_terms {
	bool is_approved;
	bool orphans;
};

/* How the releases after number `from` deleted the object, for a site that gets number `to`. */
struct removal_terms removals_terms(const json_t *record, struct bytes key, int64_t from,
				    int64_t to);

#endif
