/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/etcd_usage.h"

#include "shim/base/limits.h"

#include <sys/param.h>

/* etcd compacts 1,000 rows in one transaction by default.  A page of its database holds up to four
 * large rows, and is copied if one of them is deleted. */
#define COPIED_ROWS_MAX 750
#define ROWS_PER_VALUE 2 /* the value, and its copy in the sync state (key_layout.h) */
/* This much of the free space stays usable, so that large values never stop all sites. */
#define USABLE_SHARE_MIN 8
#define FREE_PAGES_SHARE 2	  /* of the space that the file may still grow by */
#define FREE_PAGES_QUOTA_SHARE 16 /* half of a hub's reserve (growth.h) */
/* A small etcd needs enough space to replace one large value by a smaller one.  Free pages may
 * therefore count for half of this size, even if a compaction needs the rest of the quota. */
#define STEP_BYTES (8 * (int64_t)MIB)

void etcd_usage_tick(struct etcd_usage *usage, const struct etcd_health *health, int64_t compacted)
{
	usage->health = *health;
	usage->compacted = compacted;
	for (int i = 0; i + 1 < ETCD_USAGE_SAMPLES; i++)
		usage->projected_bytes[i] = usage->projected_bytes[i + 1];
	usage->projected_bytes[ETCD_USAGE_SAMPLES - 1] = health->database_bytes;
}

void etcd_usage_add(struct etcd_usage *usage, int64_t bytes)
{
	for (int i = 0; i < ETCD_USAGE_SAMPLES; i++)
		usage->projected_bytes[i] += bytes;
}

void etcd_usage_note_values(struct etcd_usage *usage, const struct value_sizes *sizes)
{
	int64_t bytes =
		ROWS_PER_VALUE * value_sizes_of_largest(sizes, COPIED_ROWS_MAX / ROWS_PER_VALUE);

	if (bytes < usage->copied_bytes && usage->compacted <= usage->copied_revision)
		return;
	usage->copied_bytes = bytes;
	usage->copied_revision = usage->health.revision;
}

int64_t etcd_usage_peak_bytes(const struct etcd_usage *usage)
{
	return usage->health.database_bytes + usage->copied_bytes;
}

/* Not positive: there is no quota, or it is not known. */
static int64_t quota_of(const struct etcd_health *health, int64_t assumed_bytes)
{
	if (health->quota_bytes)
		return health->quota_bytes;
	return health->database_bytes > assumed_bytes && !health->is_full ? 0 : assumed_bytes;
}

/* Only a small share of the free pages counts, so the file stays within the quota even if etcd
 * reuses none.  That share can take a hub out of its reserve once a site has shrunk. */
static int64_t free_bytes_of(const struct etcd_usage *usage, int64_t quota_bytes,
			     int64_t file_bytes)
{
	int64_t page_bytes = MAX(usage->health.database_bytes - usage->health.in_use_bytes, 0);
	int64_t left_bytes = quota_bytes - file_bytes, usable_bytes, backed_bytes;

	if (left_bytes <= 0)
		return left_bytes;
	usable_bytes = MAX(left_bytes - usage->copied_bytes, left_bytes / USABLE_SHARE_MIN);
	backed_bytes = MAX(usable_bytes, MIN(left_bytes, STEP_BYTES)) / FREE_PAGES_SHARE;
	return usable_bytes +
	       MIN(page_bytes, MIN(backed_bytes, quota_bytes / FREE_PAGES_QUOTA_SHARE));
}

bool etcd_usage_headroom(const struct etcd_usage *usage, int64_t assumed_quota_bytes,
			 int64_t disk_free_bytes, struct headroom *ret_room)
{
	int64_t quota_bytes = quota_of(&usage->health, assumed_quota_bytes);
	struct headroom room = {
		.free_bytes = disk_free_bytes,
		.head = usage->health.revision,
		.compacted = usage->compacted,
	};

	if (!usage->health.in_use_bytes)
		return false;
	for (int i = 0; i < ETCD_USAGE_SAMPLES; i++)
		room.used_bytes = MAX(room.used_bytes, usage->projected_bytes[i]);
	if (quota_bytes > 0) {
		room.peak_bytes = room.used_bytes + usage->copied_bytes;
		room.used_bytes = quota_bytes - free_bytes_of(usage, quota_bytes, room.used_bytes);
		room.spare_bytes =
			MAX(room.used_bytes - usage->health.in_use_bytes - usage->copied_bytes, 0);
		room.free_bytes = MIN(room.free_bytes, quota_bytes - room.used_bytes);
	}
	*ret_room = room;
	return true;
}
