/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/quota.h"

#include "shim/store/db/room.h"
#include "shim/store/internal.h"

#include <stdlib.h>

static void alarm_done(struct op *op)
{
	free(op);
}

static void submit_alarm(struct store *store, enum alarm alarm)
{
	struct op *op = calloc(1, sizeof(*op));

	if (!op)
		return; /* it holds until a restart, which will find the cause again */
	op->kind = OP_ALARM_SET;
	op->in.alarm = alarm;
	op->on_done = alarm_done;
	if (store_submit(store, op))
		free(op);
}

void store_raise_alarm(struct store *store, enum alarm alarm)
{
	if (atomic_fetch_or(&store->alarms, 1u << alarm) & 1u << alarm)
		return; /* whoever raised it first makes it durable */
	obstacle_tell(store);
	submit_alarm(store, alarm);
}

/* The op changes nothing.  It wakes the writer, which then watches for free space. */
static void raise_disk_alarm(struct store *store)
{
	if (obstacle_note_full_disk(store))
		submit_alarm(store, ALARM_NONE);
}

/* Asked anew before anybody is refused: the room was measured with the last write. */
static bool disk_has_room(const struct store *store, int64_t cost_bytes)
{
	return cost_bytes < atomic_load_explicit(&store->room_bytes, memory_order_relaxed) ||
	       cost_bytes < room_bytes(store, ROOM_FOR_CLIENTS);
}

bool store_has_room(const struct store *store)
{
	return room_bytes(store, ROOM_FOR_CLIENTS) > 0;
}

enum err store_room_check(struct store *store)
{
	if (room_bytes(store, ROOM_FOR_SITES) > 0)
		return ERR_OK;
	raise_disk_alarm(store);
	return ERR_NO_SPACE;
}

enum err store_quota_check(struct store *store, int64_t cost_bytes)
{
	int64_t file_bytes = atomic_load_explicit(&store->file_bytes, memory_order_relaxed);

	if (cost_bytes <= 0)
		return ERR_OK;
	if (store->quota_bytes >= 0 && cost_bytes >= store->quota_bytes - file_bytes)
		store_raise_alarm(store, ALARM_NOSPACE);
	else if (!disk_has_room(store, cost_bytes))
		raise_disk_alarm(store);
	else
		return ERR_OK;
	return ERR_NO_SPACE;
}
