/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/hub_compaction.h"

#include "shim/base/limits.h"

#define PERIOD_MS (INT64_C(3600) * 1000)
/* Once half of the quota is in use, for example after many restarts or an upgrade. */
#define SHORT_PERIOD_MS (INT64_C(60) * 1000)
#define QUOTA_SHARE 8

static void begin_period(struct hub_compaction *compaction, const struct store_sample *sample,
			 bool follows_client)
{
	compaction->period = *sample;
	compaction->grown_bytes = 0;
	compaction->follows_client = follows_client;
}

static int64_t limit_bytes(const struct store_sample *sample)
{
	int64_t quota_bytes = sample->quota_bytes > 0 ? sample->quota_bytes : QUOTA_BYTES_DEFAULT;

	return sample->capacity_bytes > 0 && sample->capacity_bytes < quota_bytes
		       ? sample->capacity_bytes
		       : quota_bytes;
}

static bool is_period_over(const struct hub_compaction *compaction,
			   const struct store_sample *sample)
{
	int64_t quota_bytes = limit_bytes(sample);
	bool is_pressed = sample->in_use_bytes > quota_bytes / 2 && !compaction->follows_client;

	return compaction->grown_bytes >= quota_bytes / QUOTA_SHARE ||
	       sample->now_ms - compaction->period.now_ms >=
		       (is_pressed ? SHORT_PERIOD_MS : PERIOD_MS);
}

int64_t hub_compaction_next(struct hub_compaction *compaction, const struct store_sample *sample)
{
	bool is_first = !compaction->period.head;
	int64_t revision;

	if (sample->in_use_bytes > compaction->last_in_use_bytes)
		compaction->grown_bytes += sample->in_use_bytes - compaction->last_in_use_bytes;
	compaction->last_in_use_bytes = sample->in_use_bytes;
	if (is_first || sample->compacted > compaction->compacted) {
		compaction->compacted = sample->compacted;
		begin_period(compaction, sample, !is_first);
		return 0;
	}
	if (!is_period_over(compaction, sample))
		return 0;
	revision = compaction->compacted = compaction->period.head;
	begin_period(compaction, sample, false);
	return revision;
}
