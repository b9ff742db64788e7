/* SPDX-License-Identifier: Apache-2.0 */
/* quota.h - checks whether the quota and the disk have room for a write.
 *
 * As in etcd, the size of the file counts against the quota, and the NOSPACE alarm stays until a
 * client disarms it.  A store that Kubernetes or sync uses is *managed* instead: only its pages in
 * use count, and it makes room and clears the alarm by itself (write/reclaim.h).
 *
 * Threads: any.  The caller must not hold the lock of the index. */
#ifndef SHIM_STORE_QUOTA_H
#define SHIM_STORE_QUOTA_H

#include "shim/base/err.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct store;

struct quota_policy {
	bool is_synced;	    /* the store belongs to a site or a hub */
	bool keeps_history; /* the operator has chosen a retention, so the store never compacts */
};

/* etcd's check before Put, Txn and LeaseGrant: if the used bytes and the cost reach the quota, it
 * raises the alarm and answers NO_SPACE.  So does a disk of which only the reserve is left
 * (room.h), whatever the quota.  While a managed store has room for ordinary writes, it refuses
 * only the write that does not fit, and requests room for it instead of raising the alarm.
 * cost_bytes: 256 + key + value for a put, 64 for a grant, the dearer branch of a transaction. */
enum err store_quota_check(struct store *store, int64_t cost_bytes);
/* Checks the disk for changes from other sites, which may take half of the reserve. */
enum err store_room_check(struct store *store);
/* Whether the disk has more than its reserve left. */
bool store_has_room(const struct store *store);

/* Asks a managed store to compact until `bytes` and a quarter of its quota are free, while clients
 * continue to write.  The request expires, so the caller repeats it for as long as it waits. */
void store_request_room(struct store *store, int64_t bytes);
/* Whether a managed store has less free than a quarter of its quota and the requested room.  A
 * compaction for the quota continues until this is false, and nobody should hold compacted rows for
 * a peer meanwhile. */
bool store_is_short_of_quota(const struct store *store);
/* Whether a pin at this revision keeps a compaction from freeing space for the NOSPACE alarm, or,
 * with `or_request`, for store_request_room(). */
bool store_waits_for_pin(const struct store *store, int64_t revision, bool or_request);

/* --- for the store ---------------------------------------------------------------------------- */

struct quota {
	atomic_bool has_kubernetes;  /* stays set until the store is closed */
	atomic_bool is_alarm_manual; /* a client raised the alarm, so only a client clears it */
	/* The largest current request for room.  If two threads race, a repetition corrects it. */
	_Atomic int64_t requested_bytes;
	_Atomic int64_t request_until_ns;
};

bool quota_is_managed(const struct store *store);
/* The bytes that count against the quota. */
int64_t quota_used_bytes(const struct store *store);
/* Whether a managed store has so much room that the alarm would not return with the next writes. */
bool quota_has_margin(const struct store *store);
/* Whether a quarter of the quota is free. */
bool quota_has_goal(const struct store *store);
/* Whether a current request for room is not met yet. */
bool quota_has_request(const struct store *store);
/* Whether a managed store has an alarm that it will clear once it has room. */
bool quota_is_reclaiming(const struct store *store);

#endif
