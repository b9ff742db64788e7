/* SPDX-License-Identifier: Apache-2.0 */
/* dates.h - the daemon's clocks, and how moments that people are shown follow the date.
 *
 * What happened while a box believed to be in 1970 happened a minute ago.  Moments are noted by the
 * date; when it is set, those that are kept in memory move along. */
#ifndef SYNC_HOST_DATES_H
#define SYNC_HOST_DATES_H

#include "shim/base/clock.h"

#include <stdbool.h>
#include <stdint.h>

struct sync_daemon;

static inline int64_t daemon_now_ms(void) /* not the wall's */
{
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

static inline int64_t daemon_wall_ms(void)
{
	return clock_system.wall_ms(clock_system.context);
}

static inline int64_t daemon_wall_s(void)
{
	return daemon_wall_ms() / MS_PER_SECOND;
}

/* 0 is no moment, and stays; so does one that was noted by the new date already. */
static inline void date_move(int64_t *moment_ms, int64_t by_ms)
{
	int64_t latest_ms = daemon_wall_ms() + MS_PER_SECOND;
	bool is_old = by_ms > 0 ? *moment_ms + by_ms <= latest_ms : *moment_ms > latest_ms;

	if (*moment_ms && is_old)
		*moment_ms += by_ms;
}

/* Before the first moment is noted. */
void dates_begin(struct sync_daemon *daemon);
/* Returns by how many milliseconds the date was set since the last call. */
int64_t dates_tick(struct sync_daemon *daemon);

#endif
