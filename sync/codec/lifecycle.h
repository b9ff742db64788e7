/* SPDX-License-Identifier: Apache-2.0 */
/* lifecycle.h - reads the fields by which Kubernetes decides to delete an object or its data.
 *
 * A value that is encrypted, or is no object, has none of these fields.
 *
 * Ownership: results point into the value and the arena.  Pure.  Errors: NOMEM (a fault). */
#ifndef SYNC_CODEC_LIFECYCLE_H
#define SYNC_CODEC_LIFECYCLE_H

#include "sync/codec/object.h"

struct lifecycle {
	struct bytes uid;
	struct bytes namespace;
	struct bytes name;
	bool is_terminating;  /* The object has a deletionTimestamp. */
	struct bytes *owners; /* the UIDs in ownerReferences */
	size_t owner_count;
	bool is_claim;		 /* The object is a PersistentVolumeClaim. */
	struct bytes claim_uid;	 /* of a PersistentVolume: the UID in claimRef */
	bool is_retained;	 /* of a PersistentVolume: the reclaim policy is Retain */
	struct bytes *templates; /* of a StatefulSet: the names of its volumeClaimTemplates */
	size_t template_count;
};

enum err lifecycle_read(struct bytes value, struct arena *arena, struct lifecycle *ret_lifecycle);

#endif
