/* SPDX-License-Identifier: Apache-2.0 */
/* read_deadline.h - limits the time for which a scan reads ahead.
 *
 * A batch of rows can take many seconds on a slow disk.  With this limit, the caller of a scan gets
 * its thread back after about one read. */
#ifndef SHIM_STORE_READ_READ_DEADLINE_H
#define SHIM_STORE_READ_READ_DEADLINE_H

#include "shim/base/clock.h"

#include <stdbool.h>

#define READ_AHEAD_NS (2 * NS_PER_MS)

struct read_deadline {
	const struct clock *clock;
	int64_t end_ns;
};

static inline struct read_deadline read_deadline_begin(const struct clock *clock)
{
	return (struct read_deadline){clock, clock_now_ns(clock) + READ_AHEAD_NS};
}

static inline bool read_deadline_has_passed(const struct read_deadline *deadline)
{
	return clock_now_ns(deadline->clock) >= deadline->end_ns;
}

#endif
