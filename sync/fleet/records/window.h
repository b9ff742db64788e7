/* SPDX-License-Identifier: Apache-2.0 */
/* window.h - a site's maintenance window, such as "Mon-Fri 02:00-04:00 Europe/Berlin".  Pure. */
#ifndef SYNC_FLEET_RECORDS_WINDOW_H
#define SYNC_FLEET_RECORDS_WINDOW_H

#include "sync/fleet/layout.h"

#include <stdbool.h>
#include <stdint.h>

#define WINDOW_ANNOTATION "kedge.dev/window" /* on a Site */
#define TIME_ZONE_NAME_BYTES 64 /* twice the longest name in tzdata */

struct time_zones {
	void *context;
	/* Sets the zone's offset east of UTC at that time.  false: the zone is not known. */
	bool (*offset)(void *context, const char *zone, int64_t time_ms, int *ret_seconds);
};

enum window_state { WINDOW_OPEN, WINDOW_CLOSED, WINDOW_FROZEN, WINDOW_INVALID };

struct window_verdict {
	enum window_state state;
	int64_t until_ms;    /* when an open window closes, or a closed one opens; otherwise 0 */
	const char *problem; /* a constant phrase that says why the window is invalid */
};

/* `text` is the value of the annotation.  If `zones->offset` is NULL, only UTC is known.  A window
 * that never closes is reported as open for about 15 days. */
struct window_verdict window_judge(const char *text, const struct time_zones *zones,
				   int64_t now_ms);
/* How many whole windows lie between the two times, counted up to `limit`. */
int window_count_between(const char *text, const struct time_zones *zones, int64_t from_ms,
			 int64_t to_ms, int limit);

#endif
