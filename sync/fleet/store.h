/* SPDX-License-Identifier: Apache-2.0 */
/* store.h - everything that the fleet controller needs from outside: reads, transactions and time.
 *
 * The program implements it with an etcd client, and tests implement it in memory.  Changed keys
 * arrive separately, through fleet_controller_notify().
 * Threads: the controller's.  Errors: the implementation reports its own. */
#ifndef SYNC_FLEET_STORE_H
#define SYNC_FLEET_STORE_H

#include "shim/base/arena.h"
#include "shim/base/clock.h"
#include "sync/etcd/txn.h"
#include "sync/fleet/layout.h"

enum fleet_commit_result {
	FLEET_COMMITTED,
	FLEET_CONFLICT, /* a condition was false */
	FLEET_FAILED,	/* refused, or the outcome is not known */
};

struct fleet_commit {
	struct etcd_txn txn;
	enum fleet_commit_result result;
	int64_t revision; /* of the writes, if committed */
};

enum fleet_validity {
	FLEET_VALID,
	FLEET_INVALID,
	FLEET_VALIDITY_UNKNOWN, /* there is no answer yet; ask again later */
};

struct fleet_store {
	void *context;
	/* Only the date is used, because receipts and rollouts store times. */
	const struct clock *clock;
	/* Reads up to FLEET_READ_RANGES_MAX ranges in one transaction.  Of a range, `key`, `end`,
	 * `limit`, `revision` and `keys_only` are used.  The results are allocated in the arena. */
	bool (*read)(void *context, const struct range_op *ranges, size_t count,
		     struct arena *arena, struct range_result *ret_results);
	/* Whether the last read failed because of the size of its answer.  May be NULL. */
	bool (*was_too_large)(void *context);
	/* Runs independent transactions in any order, and sets the result of each. */
	void (*commit)(void *context, struct fleet_commit *commits, size_t count);
	/* Whether an apiserver would accept this stored value under the object key.  Unless the
	 * value is valid, the message is a phrase that follows the key.  May be NULL. */
	enum fleet_validity (*validate)(void *context, struct bytes key, struct bytes value,
					char ret_message[FLEET_MESSAGE_BYTES]);
	/* Whether the fleet apiserver's Kubernetes version keeps all of this built-in object.  If
	 * not, the message is a phrase such as "disables the field spec.x".  May be NULL. */
	enum fleet_validity (*supports)(void *context, struct bytes key, struct bytes value,
					char ret_message[FLEET_MESSAGE_BYTES]);
};

#endif
