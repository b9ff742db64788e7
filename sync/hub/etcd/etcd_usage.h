/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_usage.h - estimates the headroom of a hub that stores its twins in etcd.
 *
 * etcd's figures are a second or two old, and a site can write much in that time.  The estimate
 * therefore adds what this hub has stored since an earlier sample.
 *
 * etcd compares the size of its file with the quota.  A value needs adjacent pages, so the file can
 * grow although it has many free ones.  A compaction can make it grow too: it copies the values
 * beside the rows that it deletes, and frees their old pages only afterwards.  The estimate
 * therefore counts most free pages, and the space for that copy, as used.
 *
 * Ownership: zeroed memory.  Pure. */
#ifndef SYNC_HUB_ETCD_ETCD_USAGE_H
#define SYNC_HUB_ETCD_ETCD_USAGE_H

#include "shim/store/headroom.h"
#include "sync/etcd/health.h"
#include "sync/mirror/value_sizes.h"

#define ETCD_USAGE_SAMPLES 3

struct etcd_usage {
	struct etcd_health health;
	int64_t compacted;
	/* The file's size at each of the last ticks, oldest first, plus the bytes stored since. */
	int64_t projected_bytes[ETCD_USAGE_SAMPLES];
	int64_t copied_bytes;	 /* the most that one batch of a compaction may copy */
	int64_t copied_revision; /* the last revision at which those values were live */
};

/* Call once a second. */
void etcd_usage_tick(struct etcd_usage *usage, const struct etcd_health *health, int64_t compacted);
void etcd_usage_add(struct etcd_usage *usage, int64_t bytes);
/* Call before etcd_usage_headroom().  Values that are gone count until the next compaction. */
void etcd_usage_note_values(struct etcd_usage *usage, const struct value_sizes *sizes);
/* Returns the size that etcd's file may reach in its next compaction. */
int64_t etcd_usage_peak_bytes(const struct etcd_usage *usage);
/* assumed_quota_bytes applies if etcd does not report its quota, unless etcd has outgrown it.
 * The disk is that of the mirrors.  Returns false if etcd does not report its size. */
bool etcd_usage_headroom(const struct etcd_usage *usage, int64_t assumed_quota_bytes,
			 int64_t disk_free_bytes, struct headroom *ret_room);

#endif
