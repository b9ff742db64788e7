/* SPDX-License-Identifier: Apache-2.0 */
/* zone_file.h - reads a file of the time zone database (TZif, version 2 or later).  Pure. */
#ifndef SYNC_FLEET_SERVICE_ZONE_FILE_H
#define SYNC_FLEET_SERVICE_ZONE_FILE_H

#include "shim/base/bytes.h"

#include <stdbool.h>
#include <stdint.h>

/* A yearly change of the clocks, such as "M3.5.0/2": in March, on the last Sunday, at 02:00. */
struct zone_change {
	int month, week, weekday, seconds;
};

struct zone_file {
	size_t count; /* of the listed transitions */
	const uint8_t *times, *type_indexes, *types;
	/* The rule applies after the last transition.  Equal offsets mean no changes. */
	bool has_rule;
	int standard_offset, daylight_offset;
	struct zone_change daylight_start, daylight_end;
};

/* The result points into `contents`.  false: the file is damaged, counts leap seconds, or has a
 * rule that names a day of the year instead of a weekday. */
bool zone_file_parse(struct bytes contents, struct zone_file *ret_file);
/* Returns the seconds east of UTC. */
int zone_file_offset(const struct zone_file *file, int64_t time_seconds);

#endif
