/* SPDX-License-Identifier: Apache-2.0 */
/* health_pace.h - selects the health reports that are sent over a metered link.
 *
 * A report is sent every METERED_HEALTH_MS, and earlier if it can start or end an alert.
 *
 * Ownership: zeroed memory is a connection that has just opened.  Pure. */
#ifndef SYNC_HOST_HEALTH_PACE_H
#define SYNC_HOST_HEALTH_PACE_H

#include "shim/base/health.h"

struct health_pace {
	int64_t due_ms;
	uint32_t digest; /* of the urgent parts of the last report */
};

/* If this returns true, the report counts as sent. */
bool health_pace_allows(struct health_pace *pace, const struct health *health, int64_t now_ms);

#endif
