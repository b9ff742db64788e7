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
};

#endif
