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
 * (room.h), whatever the quota.  A managed store refuses a write of more than an eighth of its
 * quota without the alarm, as long as smaller writes have room.
 * cost_bytes: 256 + key + value for a put, 64 for a grant, the dearer branch of a transaction. */
enum err store_quota_check(struct store *store, int64_t cost_bytes);
/* Checks the disk for changes from other sites, which may take half of the reserve. */
enum err store_room_check(struct store *store);
/* Whether the disk has more than its reserve left. */
bool store_has_room(const struct store *store);

/* Whether a managed store has less than a quarter of its quota free.  A compaction for the quota
 * continues until this is false, and nobody should hold compacted rows for a peer meanwhile. */
bool store_is_short_of_quota(const struct store *store);

/* --- for the store ---------------------------------------------------------------------------- */

struct quota {
	atomic_bool has_kubernetes;    /* stays set until the store is closed */
	atomic_bool is_alarm_manual;   /* a client raised the alarm, so only a client clears it */
	_Atomic int64_t refused_bytes; /* the cost of the write that raised the alarm */
};

bool quota_is_managed(const struct store *store);
/* The bytes that count against the quota. */
int64_t quota_used_bytes(const struct store *store);
/* Whether a managed store has room for the refused write and a margin, so that the alarm would not
 * return with the next few writes. */
bool quota_has_margin(const struct store *store);
/* Whether a managed store has an alarm that it will clear once it has room. */
bool quota_is_reclaiming(const struct store *store);

#endif
