/* SPDX-License-Identifier: Apache-2.0 */
/* headroom.h - how much more a store can hold before it refuses the writes of its clients.
 *
 * Threads: any. */
#ifndef SHIM_STORE_HEADROOM_H
#define SHIM_STORE_HEADROOM_H

#include <stdint.h>

struct store;

struct headroom {
	int64_t used_bytes;  /* live data and history */
	int64_t free_bytes;  /* below the quota or on the disk, whichever is less; may be < 0 */
	int64_t spare_bytes; /* the part of used_bytes that is free, but may prove unusable */
	int64_t peak_bytes;  /* with spare space: the size that the file may reach */
	int64_t head;
	int64_t compacted; /* the history up to this revision no longer takes space */
};

struct headroom store_headroom(const struct store *store);
/* The same for the disk alone. */
int64_t store_disk_headroom_bytes(const struct store *store);

static inline int64_t headroom_capacity_bytes(const struct headroom *room)
{
	return room->used_bytes + room->free_bytes;
}

#endif
