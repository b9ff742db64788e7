/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/config/retention.h"

#include "shim/app/config/config.h"
#include "shim/base/clock.h"

#include <stdlib.h>
#include <string.h>

#define REVISION_MODE_PERIOD_MS (5 * 60 * 1000)
#define HOUR_NS (3600 * NS_PER_SECOND)

bool retention_is_off(const char *text)
{
	return !text[0] || !strcmp(text, "0");
}

/* As in etcd, a number without a unit means hours in periodic mode. */
bool retention_parse(const char *mode, const char *text, struct retention *ret_retention)
{
	struct retention retention = {.is_periodic = !strcmp(mode, "periodic")};
	int64_t period_ns, retention_ns;
	char *end;
	long long number = strtoll(text, &end, 10);

	if (!retention.is_periodic) {
		retention.revisions = number;
		retention.period_ms = REVISION_MODE_PERIOD_MS;
		*ret_retention = retention;
		return !*end && number > 0;
	}
	if (!*end && number > 0 && number < 1000000)
		retention_ns = number * HOUR_NS;
	else if (!duration_parse(text, &retention_ns) || retention_ns <= 0)
		return false;
	/* As in etcd, the head is sampled ten times per retention, but at least ten times per
	 * hour. */
	period_ns = (retention_ns > HOUR_NS ? HOUR_NS : retention_ns) / SAMPLES_PER_RETENTION;
	retention.period_ms = (uint64_t)(period_ns / NS_PER_MS) + !(period_ns / NS_PER_MS);
	/* One extra sample makes the oldest one a full retention old. */
	retention.samples = (size_t)(retention_ns / period_ns) + 1;
	*ret_retention = retention;
	return retention.samples <= RETENTION_SAMPLES_MAX;
}
