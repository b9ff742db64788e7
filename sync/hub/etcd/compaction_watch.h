/* SPDX-License-Identifier: Apache-2.0 */
/* compaction_watch.h - notices that nothing compacts the hubs' etcd.  It only reads.
 *
 * Ownership: zeroed memory.  Threads: one at a time.  Errors: as in sync/etcd/client.h. */
#ifndef SYNC_HUB_ETCD_COMPACTION_WATCH_H
#define SYNC_HUB_ETCD_COMPACTION_WATCH_H

#include "sync/etcd/health.h"

struct compaction_watch {
	/* The oldest readable revision or 0, and the state of etcd when that was first found. */
	int64_t oldest;
	int64_t since_ms, since_revision, since_bytes;
	bool is_overdue;
};

/* Costs one small read, or about 30 after a compaction. */
enum status compaction_watch_check(struct compaction_watch *watch, struct etcd_client *client,
				   const struct etcd_health *health,
				   char problem[STORE_PROBLEM_BYTES]);

#endif
