/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/growth.h"

#include "shim/base/limits.h"
#include "sync/core/wire.h"

#include <assert.h>
#include <sys/param.h>

/* The warnings about a filling database or etcd come before this share is reached. */
#define RESERVE_SHARE 8
/* A small hub keeps a larger share, because objects do not become smaller with the quota. */
#define SMALL_RESERVE_SHARE 4
#define SMALL_RESERVE_BYTES_MAX (16 * (int64_t)MIB)
#define GROWTH_SHARE 4 /* of the free space */
#define PEAK_SHARE 2   /* of the free space, for staging and for changes that shrink a twin */
#define FULL_BYTES (64 * (int64_t)KIB) /* A hub with less free space counts as full. */
#define FULL_PEAK_BYTES_MAX ((int64_t)MIB)
#define FULL_PEAK_SHARE 8		    /* of the reserve */
#define CREDIT_SHARE (2 * RESERVE_SHARE) /* so that all credits stay below half of the reserve */
#define NUMBER_MAX ((uint64_t)INT64_MAX / 8) /* so that sums cannot overflow */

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

static int64_t bytes_of_parts(const struct uncompacted *writes)
{
	return writes->parts[0].bytes + writes->parts[1].bytes;
}

bool growth_is_empty(const struct growth *growth)
{
	return !growth->live_bytes && !bytes_of_parts(&growth->history) &&
	       !bytes_of_parts(&growth->shrinking);
}

/* A revision above the head is from before a restore, or from another store. */
static bool has_older_part(const struct uncompacted *writes, const struct headroom *room)
{
	return writes->parts[0].bytes && room->compacted <= writes->parts[0].revision &&
	       writes->parts[0].revision <= room->head;
}

static void drop_compacted(struct uncompacted *writes, const struct headroom *room)
{
	for (int i = 0; i < 2 && !has_older_part(writes, room); i++) {
		writes->parts[0] = writes->parts[1];
		writes->parts[1].bytes = 0;
	}
}

static void add_uncompacted(struct uncompacted *writes, const struct headroom *room, int64_t bytes)
{
	writes->parts[1].bytes += bytes;
	if (bytes)
		writes->parts[1].revision = room->head;
}

static struct growth current(struct growth growth, const struct headroom *room)
{
	if (!growth_is_limited(room))
		return (struct growth){0};
	drop_compacted(&growth.history, room);
	drop_compacted(&growth.shrinking, room);
	if (room->spare_bytes)
		growth.live_bytes =
			MIN(growth.live_bytes, MAX(room->peak_bytes - growth.peak_bytes, 0));
	return growth;
}

/* The margin keeps a site from rewriting an object for free by making it a byte smaller. */
bool growth_shrinks(struct growth_change change)
{
	return change.replaced_bytes >= change.written_bytes + change.written_bytes / 4;
}

/* A hub that is full already must still admit the changes that free space. */
static int64_t peak_bytes_max(const struct headroom *room)
{
	if (room->free_bytes >= FULL_BYTES)
		return room->free_bytes / PEAK_SHARE;
	return MIN(reserve_bytes(room) / FULL_PEAK_SHARE, FULL_PEAK_BYTES_MAX);
}

bool growth_admits(const struct growth *growth, const struct headroom *room,
		   const struct growth_request *request)
{
	struct headroom unstaged = *room;
	struct growth now;

	assert(request->peak_bytes >= growth_stored_bytes(request->change));
	assert(request->peak_bytes >= request->staged_bytes);
	unstaged.used_bytes -= request->staged_bytes;
	unstaged.free_bytes += request->staged_bytes;
	if (unstaged.free_bytes - request->peak_bytes > reserve_bytes(room))
		return true;
	now = current(*growth, &unstaged);
	if (growth_shrinks(request->change))
		return bytes_of_parts(&now.shrinking) + request->peak_bytes <=
		       peak_bytes_max(&unstaged);
	if (request->change.written_bytes <= request->change.replaced_bytes)
		now.live_bytes = 0;
	return now.live_bytes + bytes_of_parts(&now.history) +
		       growth_stored_bytes(request->change) <=
	       unstaged.free_bytes / GROWTH_SHARE;
}

/* The forecast counts on the spare space.  That is safe, because each step must be admitted too. */
bool growth_admits_in_steps(const struct growth *growth, const struct headroom *room,
			    int64_t net_bytes)
{
	int64_t left_bytes = room->free_bytes + room->spare_bytes - net_bytes;
	int64_t taken_bytes = MIN(net_bytes, reserve_bytes(room) - left_bytes); /* of the reserve */

	return taken_bytes <= 0 ||
	       current(*growth, room).live_bytes + taken_bytes <= left_bytes / GROWTH_SHARE;
}

bool growth_awaits_compaction(const struct growth *growth, const struct headroom *room)
{
	struct growth now = current(*growth, room);

	return bytes_of_parts(&now.history) + bytes_of_parts(&now.shrinking) >
	       MAX(room->free_bytes, FULL_BYTES) / (2 * GROWTH_SHARE);
}

static void credit(struct uncompacted *history, int64_t bytes)
{
	for (int i = 0; i < 2; i++) {
		int64_t part_bytes = MIN(bytes, history->parts[i].bytes);

		history->parts[i].bytes -= part_bytes;
		bytes -= part_bytes;
	}
}

/* A deletion frees nothing before the next compaction, so it only turns live bytes into history.
 * That compaction may be hours away, and a site that has shrunk must continue now.  It gets a small
 * credit for deleting what it had stored before the hub reached its reserve. */
void growth_add(struct growth *growth, const struct headroom *room, struct growth_change change)
{
	int64_t freed_bytes;

	assert(change.written_bytes >= 0 && change.replaced_bytes >= 0);
	*growth = current(*growth, room);
	if (room->free_bytes - growth_stored_bytes(change) > reserve_bytes(room))
		return;
	add_uncompacted(&growth->shrinking, room,
			growth_shrinks(change) ? growth_stored_bytes(change)
					       : change.tombstone_bytes);
	if (!growth->live_bytes)
		growth->peak_bytes = room->peak_bytes;
	growth->live_bytes += change.written_bytes;
	freed_bytes = MIN(growth->live_bytes, change.replaced_bytes);
	growth->live_bytes -= freed_bytes;
	add_uncompacted(&growth->history, room, freed_bytes);
	credit(&growth->history, (change.replaced_bytes - freed_bytes) / CREDIT_SHARE);
	assert(growth->live_bytes >= 0 && bytes_of_parts(&growth->history) >= 0);
}

static bool put_parts(const struct uncompacted *writes, struct buffer *buffer)
{
	bool fits = true;

	for (int i = 0; fits && i < 2; i++)
		fits = wire_put_number(buffer, (uint64_t)writes->parts[i].bytes) &&
		       wire_put_number(buffer, (uint64_t)writes->parts[i].revision);
	return fits;
}

/* A record has the fields of the struct as varints.  Later releases may append more. */
bool growth_encode(const struct growth *growth, struct buffer *buffer)
{
	return wire_put_number(buffer, (uint64_t)growth->live_bytes) &&
	       put_parts(&growth->history, buffer) && put_parts(&growth->shrinking, buffer) &&
	       wire_put_number(buffer, (uint64_t)growth->peak_bytes);
}

static bool take(struct wire *wire, int64_t *ret_number)
{
	uint64_t number;

	if (!wire_take_number(wire, NUMBER_MAX, &number))
		return false;
	*ret_number = (int64_t)number;
	return true;
}

static bool take_parts(struct wire *wire, struct uncompacted *ret_writes)
{
	bool is_valid = true;

	for (int i = 0; is_valid && i < 2; i++)
		is_valid = take(wire, &ret_writes->parts[i].bytes) &&
			   take(wire, &ret_writes->parts[i].revision);
	return is_valid;
}

struct growth growth_decode(struct bytes record)
{
	struct wire wire = wire_of(record);
	struct growth growth;
	bool is_valid = take(&wire, &growth.live_bytes) && take_parts(&wire, &growth.history) &&
			take_parts(&wire, &growth.shrinking) && take(&wire, &growth.peak_bytes);

	return is_valid ? growth : (struct growth){0};
}
