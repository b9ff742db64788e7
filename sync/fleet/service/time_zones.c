/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/time_zones.h"

#include "shim/base/clock.h"
#include "shim/base/crc32c.h"
#include "shim/base/small_file.h"
#include "sync/fleet/service/zone_file.h"

#include <ctype.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ZONE_FILE_BYTES_MAX 8192 /* twice the largest file of tzdata */
#define CACHED_ZONES_MAX 256 /* zones that share a slot replace each other, which costs one read */
#define CACHED_NS (60 * NS_PER_SECOND)

struct cached_zone {
	char name[TIME_ZONE_NAME_BYTES];
	int64_t expires_ns;
	struct zone_file file; /* points into `contents` */
	uint8_t contents[ZONE_FILE_BYTES_MAX];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct cached_zone *cache[CACHED_ZONES_MAX]; /* guarded by `lock` */

/* A name has no dots, so it cannot lead out of the directory.  EST and MST exist, but would
 * surprise their users, because they have no daylight saving time. */
static bool is_zone_name(const char *name)
{
	for (const char *at = name; *at; at++)
		if (!isalnum((unsigned char)*at) && !strchr("/_+-", *at))
			return false;
	return isupper((unsigned char)*name) && strcmp(name, "EST") != 0 &&
	       strcmp(name, "MST") != 0 && strcmp(name, "Factory") != 0 &&
	       strlen(name) < TIME_ZONE_NAME_BYTES;
}

static struct cached_zone *read_zone(const char *name, int64_t now_ns)
{
	const char *directory = getenv("TZDIR");
	struct cached_zone *zone = malloc(sizeof(*zone));
	char path[PATH_MAX];
	ssize_t size;

	if (!zone)
		return NULL;
	snprintf(path, sizeof(path), "%s/%s",
		 directory && *directory ? directory : "/usr/share/zoneinfo", name);
	size = small_file_read(path, zone->contents, sizeof(zone->contents));
	if (size < 0 || !zone_file_parse(bytes_of(zone->contents, (size_t)size), &zone->file)) {
		free(zone);
		return NULL;
	}
	snprintf(zone->name, sizeof(zone->name), "%s", name);
	zone->expires_ns = now_ns + CACHED_NS;
	return zone;
}

static const struct cached_zone *find_zone(const char *name)
{
	struct cached_zone **slot = &cache[crc32c(0, bytes_of_string(name)) % CACHED_ZONES_MAX],
			   *zone;
	int64_t now_ns = clock_now_ns(&clock_system);

	if (*slot && !strcmp((*slot)->name, name) && now_ns < (*slot)->expires_ns)
		return *slot;
	zone = is_zone_name(name) ? read_zone(name, now_ns) : NULL;
	if (zone) {
		free(*slot);
		*slot = zone;
	}
	return zone;
}

static bool system_offset(void *context, const char *name, int64_t time_ms, int *ret_seconds)
{
	const struct cached_zone *zone;

	(void)context;
	pthread_mutex_lock(&lock);
	zone = find_zone(name);
	if (zone)
		*ret_seconds = zone_file_offset(&zone->file, time_ms / MS_PER_SECOND);
	pthread_mutex_unlock(&lock);
	return zone != NULL;
}

struct time_zones time_zones_of_system(void)
{
	return (struct time_zones){.offset = system_offset};
}
