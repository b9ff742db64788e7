/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/headroom.h"

#include "shim/store/db/room.h"
#include "shim/store/sync.h"

#include <sys/param.h>

int64_t store_disk_headroom_bytes(const struct store *store)
{
	return room_bytes(store, ROOM_FOR_CLIENTS);
}

struct headroom store_headroom(const struct store *store)
{
	struct headroom room = {
		.used_bytes = atomic_load(&store->in_use_bytes),
		.free_bytes = store_disk_headroom_bytes(store),
		.head = store_head(store),
		.compacted = store_swept(store),
	};

	if (store->quota_bytes > 0)
		room.free_bytes = MIN(room.free_bytes, store->quota_bytes - room.used_bytes);
	return room;
}
