/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/etcd_usage.h"

#include <sys/param.h>

void etcd_usage_tick(struct etcd_usage *usage, const struct etcd_health *health, int64_t compacted)
{
	usage->health = *health;
	usage->compacted = compacted;
	for (int i = 0; i + 1 < ETCD_USAGE_SAMPLES; i++)
		usage->projected_bytes[i] = usage->projected_bytes[i + 1];
	usage->projected_bytes[ETCD_USAGE_SAMPLES - 1] = health->in_use_bytes;
}

void etcd_usage_add(struct etcd_usage *usage, int64_t bytes)
{
	for (int i = 0; i < ETCD_USAGE_SAMPLES; i++)
		usage->projected_bytes[i] += bytes;
}

/* Not positive: there is no quota, or it is not known. */
static int64_t quota_of(const struct etcd_health *health, int64_t assumed_bytes)
{
	if (health->quota_bytes)
		return health->quota_bytes;
	return health->database_bytes > assumed_bytes && !health->is_full ? 0 : assumed_bytes;
}

/* etcd compares its file size with the quota, but reuses free pages before the file grows. */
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
	if (quota_bytes > 0)
		room.free_bytes = MIN(room.free_bytes, quota_bytes - room.used_bytes);
	*ret_room = room;
	return true;
}
