/* SPDX-License-Identifier: Apache-2.0 */
/* object_merge.h - decides what happens to one object at one site when a revision changes it.
 *
 * The three inputs are the object in the applied revision, in the new revision, and in the twin.
 * docs/internals/fleet.md has the table of cases.
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_MERGE_OBJECT_MERGE_H
#define SYNC_FLEET_MERGE_OBJECT_MERGE_H

#include "sync/fleet/records/revision.h"

struct merge_request {
	const struct rules *rules;
	const char *site;
	struct bytes key;
	struct bytes before; /* each of the three values is empty if there is no such object */
	struct bytes after;
	struct bytes twin;
	struct bytes definition; /* of a custom resource, as it is stored; may be empty */
	bool is_reset;		 /* discard local changes */
	bool replaces_existing;	 /* replace an object that the site already has */
	bool is_recovery;	 /* likewise, but keep its data: a lost release has delivered it */
	bool may_recreate;	 /* an approval covers the deletion of the object */
	bool orphans;		 /* a deletion keeps the dependents */
	struct bytes uid_seed;	 /* differs for each transaction and site */
	int64_t now_ms;
};

enum merge_action { MERGE_KEEP, MERGE_PUT, MERGE_DELETE, MERGE_BLOCK };

struct merge_outcome {
	enum merge_action action;
	struct bytes value;  /* of MERGE_PUT */
	const char *reason;  /* of MERGE_BLOCK: a text that follows the object's key */
	bool replaces_local; /* the twin's value must be saved, because a local change is lost */
	bool keeps_local;    /* the site's value won over the revision's */
	bool must_wait;	     /* merge again after the site has finished deleting the object */
};

struct merge_outcome object_merge(struct workspace *work, const struct merge_request *request);

/* Whether the two values are equal, apart from their metadata and status. */
bool object_has_content(struct workspace *work, struct bytes delivered, struct bytes twin);

/* Whether the twin's value has a local change, compared with the delivered one.  If `ret_fields`
 * is not NULL, the names of the changed fields are appended to that array. */
bool object_is_modified(struct workspace *work, struct bytes key, struct bytes delivered,
			struct bytes twin, json_t *ret_fields);

#endif
