/* SPDX-License-Identifier: Apache-2.0 */
/* hub_compaction.h - decides when a hub compacts its own history.
 *
 * Sites write to their hub all day, and a hub may have no kube-apiserver that compacts it.  Time is
 * divided into periods.  At the end of each, the history from before that period is compacted.  A
 * period ends after an hour, or when the database has grown by an eighth of its quota.  Any
 * compaction by a client starts the count again, so the hub stays out of that client's way.
 *
 * Ownership: zeroed memory.  Pure. */
#ifndef SHIM_APP_RUNTIME_HUB_COMPACTION_H
#define SHIM_APP_RUNTIME_HUB_COMPACTION_H

#include <stdbool.h>
#include <stdint.h>

#define HUB_COMPACTION_SAMPLE_MS 1000

struct store_sample {
	int64_t now_ms; /* monotonic */
	int64_t head, compacted;
	int64_t in_use_bytes, quota_bytes;
	int64_t capacity_bytes; /* replaces the quota if the disk is smaller; 0: not known */
};

struct hub_compaction {
	struct store_sample period; /* the sample with which the current period began */
	int64_t last_in_use_bytes;
	int64_t grown_bytes; /* in the current period */
	int64_t compacted;   /* the newest compaction that is accounted for */
	bool follows_client; /* the current period began with a compaction by a client */
};

/* Returns the revision to compact now, or 0. */
int64_t hub_compaction_next(struct hub_compaction *compaction, const struct store_sample *sample);

#endif
