/* SPDX-License-Identifier: Apache-2.0 */
/* classify.h - recognizes the type of a stored Kubernetes object, and the renewal of a Lease.
 *
 * The functions read protobuf, JSON and CBOR.  The predicates are false for a value that they
 * cannot read: an encrypted or malformed value, or one that needs more memory than the arena has.
 * Threads: any; the functions keep no state. */
#ifndef SYNC_CORE_CODEC_CLASSIFY_H
#define SYNC_CORE_CODEC_CLASSIFY_H

#include "shim/base/arena.h"

bool classify_has_type(struct bytes value, const char *api_version, const char *kind,
		       struct arena *arena);

/* True if both values are Leases with a holder, spec.renewTime differs, and all other bytes are
 * equal except for the time of at most one entry of metadata.managedFields. */
bool classify_is_lease_renewal(struct bytes old, struct bytes value, struct arena *arena);

/* The slices point into the value.  A missing field is empty or 0. */
struct lease_spec {
	struct bytes holder;
	struct bytes renew_time; /* still encoded */
	int32_t duration_seconds;
};

/* Returns false only for lack of memory.  The spec is empty if the value is no readable Lease. */
bool classify_read_lease(struct bytes value, struct arena *arena, struct lease_spec *ret_spec);

#endif
