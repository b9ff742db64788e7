/* SPDX-License-Identifier: Apache-2.0 */
/* apply_lease.h - leases, for the function of an OP_APPLY and for the stamping hook (sync.h).
 *
 * Threads: the writer's.  Errors: as in sync.h. */
#ifndef SHIM_STORE_APPLY_LEASE_H
#define SHIM_STORE_APPLY_LEASE_H

#include "shim/store/sync.h"

bool apply_has_lease(const struct apply *apply, int64_t id);

/* Revokes the lease, if it exists, as a client would.  The deletes go through the stamping hook,
 * which invalidates the slices that earlier reads returned.  Not for the hook. */
enum err apply_revoke(struct apply *apply, int64_t id);

struct lease_end {
	int64_t id;	 /* 0: no lease is ending */
	bool is_expired; /* else it is being revoked */
};

/* For the hook: the lease whose end causes the delete that is being stamped. */
struct lease_end apply_lease_end(const struct apply *apply);

#endif
