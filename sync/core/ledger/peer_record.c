/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/ledger/peer_record.h"

#include "shim/base/crc32c.h"
#include "sync/core/ledger/identity.h"
#include "sync/core/ledger/records.h"
#include "sync/core/wire.h"

#define POINTS_DENSE (POINTS_MAX / 2)

void peer_record_read(struct peer_record *record, enum group group, uint32_t incarnation,
		      int64_t cursor)
{
	for (int other = 0; incarnation != record->incarnation && other < GROUPS; other++)
		record->is_former[other] = true;
	record->incarnation = incarnation;
	record->cursors[group] = cursor;
	record->is_former[group] = false;
}

int64_t peer_record_cursor(const struct peer_record *record, enum group group)
{
	return record->is_former[group] ? 0 : record->cursors[group];
}

/* Every second of the older half stays, the oldest too. */
static void thin_out(struct peer_record *record)
{
	size_t kept = POINTS_DENSE;

	for (size_t i = POINTS_DENSE + 1; i < POINTS_MAX; i += 2)
		record->points[kept++] = record->points[i];
	record->point_count = kept;
}

void peer_record_point(struct peer_record *record, struct chain_point point)
{
	size_t at = 0;

	if (record->point_count == POINTS_MAX)
		thin_out(record);
	while (at < record->point_count && record->points[at].revision > point.revision)
		at++;
	if (at == record->point_count || record->points[at].revision < point.revision) {
		memmove(record->points + at + 1, record->points + at,
			(record->point_count - at) * sizeof(*record->points));
		record->point_count++;
	} else if (point.hash == CHAIN_OF_NO_ROW &&
		   point.incarnation == record->points[at].incarnation) {
		return; /* The row's tag proves more, if the peer is restored to that row again. */
	}
	record->points[at] = point;
}

/* What was told stands as a last point without a hash, which 0.1.0 takes for one that proves
 * nothing.  It is sealed with the rest: 0.1.0 meets peers without a word of it, and what it wrote
 * since makes the seal another.  The upper bits of a real incarnation are never 0. */
static uint32_t seal(struct bytes rest)
{
	return crc32c(0, rest) & ((UINT32_C(1) << INCARNATION_CHANCE_BITS) - 1);
}

static bool put_point(struct buffer *buffer, const struct chain_point *point)
{
	return wire_put_number(buffer, (uint64_t)point->revision) &&
	       wire_put_number(buffer, point->incarnation) &&
	       buffer_append(buffer, bytes_of(&point->hash, CHAIN_BYTES));
}

bool peer_record_encode(const struct peer_record *record, struct buffer *buffer)
{
	bool is_full = record->horizon != HORIZON_OPEN && record->point_count == POINTS_MAX;
	size_t begin = buffer_bytes(buffer).size, count = record->point_count - is_full;
	struct chain_point last = {.revision = record->horizon};
	struct bytes all;
	bool fits = actor_put(buffer, &(struct actor){record->site, record->incarnation});

	for (int group = 0; fits && group < GROUPS; group++)
		fits = wire_put_number(buffer, (uint64_t)peer_record_cursor(record, group)) &&
		       wire_put_number(buffer, (uint64_t)record->acked[group]);
	for (size_t i = 0; fits && i < count; i++)
		fits = put_point(buffer, &record->points[i]);
	all = buffer_bytes(buffer);
	last.incarnation = seal(bytes_of(all.data + begin, all.size - begin));
	return fits && (record->horizon == HORIZON_OPEN || put_point(buffer, &last));
}

enum err peer_record_put(struct space_apply *apply, const struct peer_record *record)
{
	struct buffer buffer = BUFFER_INIT(64 * KIB);
	bool fits = peer_record_encode(record, &buffer);

	return record_put(apply, record_peer(&record->site), &buffer, fits);
}

bool peer_record_decode(struct bytes bytes, struct peer_record *ret_record)
{
	struct wire wire = wire_of(bytes);
	struct peer_record record = {.horizon = HORIZON_OPEN};
	struct actor peer;
	struct bytes hash;
	uint64_t incarnation;

	if (!actor_take(&wire, &peer))
		return false;
	record.site = peer.site;
	record.incarnation = peer.incarnation;
	for (int group = 0; group < GROUPS; group++)
		if (!revision_take(&wire, &record.cursors[group]) ||
		    !revision_take(&wire, &record.acked[group]))
			return false;
	while (wire_left(&wire)) {
		struct chain_point *point = &record.points[record.point_count];
		struct bytes before = bytes_of(bytes.data, bytes.size - wire_left(&wire));

		if (record.point_count == POINTS_MAX || !revision_take(&wire, &point->revision) ||
		    !wire_take_number(&wire, UINT32_MAX, &incarnation) ||
		    !wire_take_fixed(&wire, CHAIN_BYTES, &hash))
			return false;
		point->incarnation = (uint32_t)incarnation;
		memcpy(&point->hash, hash.data, CHAIN_BYTES);
		record.point_count += point->hash != 0;
		if (!point->hash && !wire_left(&wire) && point->incarnation == seal(before))
			record.horizon = point->revision;
	}
	*ret_record = record;
	return true;
}
