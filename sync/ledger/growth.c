/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/ledger/growth.h"

#include "shim/base/limits.h"
#include "sync/wire.h"

#include <assert.h>
#include <sys/param.h>

/* The warnings about a filling database or etcd come before this share is reached. */
#define RESERVE_SHARE 8
/* A small hub keeps a larger share, because objects do not become smaller with the quota. */
#define SMALL_RESERVE_SHARE 4
#define SMALL_RESERVE_BYTES_MAX (16 * (int64_t)MIB)
#define GROWTH_SHARE 4 /* of the free space */
#define PEAK_SHARE 2   /* of the free space, for staging and for changes that shrink a twin */
/* Even a full hub admits so much with a site's deletions, because a site never stops writing. */
#define PEAK_FLOOR_BYTES_MAX ((int64_t)MIB)
#define PEAK_FLOOR_SHARE 8		    /* of the reserve */
#define CREDIT_SHARE (2 * RESERVE_SHARE) /* so that all credits stay below half of the reserve */
#define NUMBER_MAX ((uint64_t)INT64_MAX / 4) /* so that sums cannot overflow */

static int64_t reserve_bytes(const struct headroom *room)
{
	int64_t capacity_bytes = MAX(headroom_capacity_bytes(room), 0);

	return MAX(capacity_bytes / RESERVE_SHARE,
		   MIN(capacity_bytes / SMALL_RESERVE_SHARE, SMALL_RESERVE_BYTES_MAX));
}

bool growth_is_limited(const struct headroom *room)
{
	return room->free_bytes <= reserve_bytes(room);
}

int64_t growth_bytes(const struct growth *growth)
{
	return growth->live_bytes + growth->history[0].bytes + growth->history[1].bytes;
}

/* A revision above the head is from before a restore, or from another store. */
static bool has_older_history(const struct growth *growth, const struct headroom *room)
{
	return growth->history[0].bytes && room->compacted <= growth->history[0].revision &&
	       growth->history[0].revision <= room->head;
}

static struct growth current(struct growth growth, const struct headroom *room)
{
	if (!growth_is_limited(room))
		return (struct growth){0};
	for (int i = 0; i < 2 && !has_older_history(&growth, room); i++) {
		growth.history[0] = growth.history[1];
		growth.history[1].bytes = 0;
	}
	return growth;
}

/* The margin keeps a site from rewriting an object for free by making it a byte smaller. */
static bool shrinks(struct growth_change change)
{
	return change.replaced_bytes >= change.written_bytes + change.written_bytes / 4;
}

bool growth_admits(const struct growth *growth, const struct headroom *room,
		   const struct growth_request *request)
{
	struct headroom unstaged = *room;
	int64_t floor_bytes = MIN(reserve_bytes(room) / PEAK_FLOOR_SHARE, PEAK_FLOOR_BYTES_MAX);
	struct growth now;

	assert(request->peak_bytes >= request->change.written_bytes);
	assert(request->peak_bytes >= request->staged_bytes);
	unstaged.used_bytes -= request->staged_bytes;
	unstaged.free_bytes += request->staged_bytes;
	if (unstaged.free_bytes - request->peak_bytes > reserve_bytes(room))
		return true;
	if (shrinks(request->change))
		return request->peak_bytes <= MAX(unstaged.free_bytes / PEAK_SHARE, floor_bytes);
	now = current(*growth, &unstaged);
	return growth_bytes(&now) + request->change.written_bytes <=
	       unstaged.free_bytes / GROWTH_SHARE;
}

static void credit(struct growth *growth, int64_t bytes)
{
	for (int i = 0; i < 2; i++) {
		int64_t part_bytes = MIN(bytes, growth->history[i].bytes);

		growth->history[i].bytes -= part_bytes;
		bytes -= part_bytes;
	}
}

/* A deletion frees nothing before the next compaction, so it only turns live bytes into history.
 * That compaction may be hours away, and a site that has shrunk must continue now.  It gets a small
 * credit for deleting what it had stored before the hub reached its reserve. */
void growth_add(struct growth *growth, const struct headroom *room, struct growth_change change)
{
	int64_t freed_bytes;

	*growth = current(*growth, room);
	if (room->free_bytes - change.written_bytes > reserve_bytes(room))
		return;
	growth->live_bytes += change.written_bytes;
	freed_bytes = MIN(growth->live_bytes, change.replaced_bytes);
	growth->live_bytes -= freed_bytes;
	growth->history[1].bytes += freed_bytes;
	if (freed_bytes)
		growth->history[1].revision = room->head;
	credit(growth, (change.replaced_bytes - freed_bytes) / CREDIT_SHARE);
}

/* A record has the fields of the struct as varints.  Later releases may append more. */
bool growth_encode(const struct growth *growth, struct buffer *buffer)
{
	bool fits = wire_put_number(buffer, (uint64_t)growth->live_bytes);

	for (int i = 0; fits && i < 2; i++)
		fits = wire_put_number(buffer, (uint64_t)growth->history[i].bytes) &&
		       wire_put_number(buffer, (uint64_t)growth->history[i].revision);
	return fits;
}

static bool take(struct wire *wire, int64_t *ret_number)
{
	uint64_t number;

	if (!wire_take_number(wire, NUMBER_MAX, &number))
		return false;
	*ret_number = (int64_t)number;
	return true;
}

struct growth growth_decode(struct bytes record)
{
	struct wire wire = wire_of(record);
	struct growth growth;
	bool is_valid = take(&wire, &growth.live_bytes);

	for (int i = 0; is_valid && i < 2; i++)
		is_valid = take(&wire, &growth.history[i].bytes) &&
			   take(&wire, &growth.history[i].revision);
	return is_valid ? growth : (struct growth){0};
}
