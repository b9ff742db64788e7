/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/health_pace.h"

#include "shim/base/crc32c.h"
#include "shim/base/thresholds.h"
#include "sync/link/metered.h"

/* A stale value above a threshold would raise a false alert. */
static uint32_t digest_of(const struct health *health)
{
	const int64_t urgent[] = {
		health->nospace_alarm,
		health->corrupt_alarm,
		health->refuses_growth,
		health->conflicts,
		health->held,
		health->slowest_commit_milliseconds > THRESHOLD_COMMIT_MS,
		health->unsent_seconds > THRESHOLD_LAG_S,
		crc32c(0, health->service_ranges),
		crc32c(0, health->hub_manages),
	};

	return crc32c(crc32c(0, bytes_of(urgent, sizeof(urgent))), health->problems);
}

bool health_pace_allows(struct health_pace *pace, const struct health *health, int64_t now_ms)
{
	uint32_t digest = digest_of(health);

	if (now_ms < pace->due_ms && digest == pace->digest)
		return false;
	*pace = (struct health_pace){.due_ms = now_ms + METERED_HEALTH_MS, .digest = digest};
	return true;
}
