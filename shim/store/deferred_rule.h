/* SPDX-License-Identifier: Apache-2.0 */
/* deferred_rule.h - decides which puts `light-writes` may acknowledge before they are durable
 * (deferred.h).  A module above the store supplies the rule, because it decodes values. */
#ifndef SHIM_STORE_DEFERRED_RULE_H
#define SHIM_STORE_DEFERRED_RULE_H

#include "shim/base/bytes.h"

enum deferred_answer {
	DEFERRED_NO,
	DEFERRED_YES,
	/* The put may be deferred only if it keeps the lease of the old value. */
	DEFERRED_ASKS_OLD,
	/* The put is an endpoint heartbeat.  It may be deferred if it has a lease, and so may the
	 * expiry of that lease once no key is attached to it. */
	DEFERRED_YES_WITH_LEASE,
};

/* old: the previous value, or empty if the key is new.  It is NULL in the first call; the store
 * calls again with the value if the answer is DEFERRED_ASKS_OLD. */
typedef enum deferred_answer deferred_judge_fn(struct bytes key, struct bytes value,
					       const struct bytes *old);

#endif
