/* SPDX-License-Identifier: Apache-2.0 */
/* time_zones.h - the offsets of the time zones in /usr/share/zoneinfo, or in $TZDIR.
 *
 * The C library converts only in the zone that TZ names, which a threaded process cannot change,
 * and it treats an unknown zone as UTC.  This module therefore reads the files itself.
 *
 * Only names with an area, such as Europe/Berlin, are known: "EST" has no daylight saving time, and
 * "localtime" is the zone of the hub.  New files count at once, and changed ones in a minute.
 *
 * Threads: any.  The cache belongs to the process, and needs no clean-up. */
#ifndef SYNC_FLEET_SERVICE_TIME_ZONES_H
#define SYNC_FLEET_SERVICE_TIME_ZONES_H

#include "sync/fleet/records/window.h"

struct time_zones time_zones_of_system(void);

#endif
