/* SPDX-License-Identifier: Apache-2.0 */
/* member.h - decides to which Placement an object of the fleet apiserver belongs.  Pure. */
#ifndef SYNC_FLEET_MEMBER_H
#define SYNC_FLEET_MEMBER_H

#include "sync/fleet/stored.h"
#include "sync/rules/rules.h"

/* What the controller remembers about one object of the fleet apiserver. */
struct fleet_member {
	char placement[FLEET_NAME_BYTES];     /* "": the object is not delivered */
	char excluded_from[FLEET_NAME_BYTES]; /* the Placement, if the sync rules exclude it */
	uint64_t hash; /* of the key and of what the revision's name covers */
	int64_t generation;
	bool is_terminating;
	bool is_orphaning;	   /* it is being deleted with --cascade=orphan */
	bool has_custom_finalizer; /* one that is not Kubernetes' own */
	const char *refusal;	   /* why no revision may contain it, or NULL; a static text */
};

void revision_classify(struct workspace *work, const struct rules *rules, struct bytes key,
		       struct bytes value, struct fleet_member *ret_member);
uint64_t member_hash(struct workspace *work, struct bytes key, const struct stored_object *object);

#endif
