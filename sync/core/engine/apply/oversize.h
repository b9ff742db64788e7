/* SPDX-License-Identifier: Apache-2.0 */
/* oversize.h - objects that exceed the request limit of the hub's etcd.
 *
 * Only etcd knows its limit.  When it refuses a job as too large, the job runs once more with
 * job.was_too_large set.  A job for one key then merges the key and holds it (gate.h) instead of
 * writing the object, so replication of all other keys continues.  The key stays held until the
 * site writes a version that fits, a client of the hub writes the key, or an operator raises the
 * limit and approves the key. */
#ifndef SYNC_ENGINE_OVERSIZE_H
#define SYNC_ENGINE_OVERSIZE_H

#include "shim/base/slice.h"
#include "sync/core/ledger/held_record.h"

/* Held records store this prefix and are recognized by it, so it must never change. */
#define OVERSIZE_MARK "too large for etcd"
#define OVERSIZE_WHY                                                                               \
	BYTES_LITERAL(OVERSIZE_MARK ": make the object smaller at the site, or raise"              \
				    " --max-request-bytes of the hub's etcd and approve the key")

static inline bool oversize_is_held(const struct held_record *held)
{
	struct bytes why = held->why;

	return slice_skip(&why, OVERSIZE_MARK);
}

#endif
