/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/sync_position.h"

#include "sync/core/ledger/clock.h"
#include "sync/core/ledger/identity.h"
#include "sync/core/ledger/peer_record.h"
#include "sync/core/ledger/records.h"
#include "sync/core/limits.h"

#include <sys/param.h>

static const struct space whole_store;

static enum err load(struct store_reader *store, struct node_clock *clock)
{
	struct space_reader reader = {.space = &whole_store, .store = store};
	struct identity identity;
	struct healing healing;
	bool found = false;
	enum err e = identity_get(&reader, &identity, &found, &healing);

	if (e || !found)
		return e;
	clock->self = identity_self(&identity);
	return clock_load(clock, &reader);
}

/* The merge itself carries the site's own writes. */
static void remove_site(struct vector *vector, const struct site *site)
{
	for (size_t i = vector->count; i-- > 0;) {
		struct actor actor = vector->entries[i].actor;

		if (!memcmp(&actor.site, site, sizeof(*site)))
			vector_cut(vector, &actor, 0);
	}
}

static enum err encode(const struct vector *vector, struct arena *arena, struct bytes *ret_bytes)
{
	struct buffer encoded = BUFFER_INIT(VECTOR_BYTES_MAX);
	enum err e = ERR_OK;

	*ret_bytes = bytes_of(NULL, 0);
	if (vector->count && (!vector_encode(vector, &encoded) ||
			      !arena_copy(arena, buffer_bytes(&encoded), ret_bytes)))
		e = fault(ERR_NOMEM, "a version vector");
	buffer_fini(&encoded);
	return e;
}

enum err sync_position_read(struct store_reader *reader, struct arena *arena,
			    struct bytes *ret_position)
{
	struct node_clock clock = {0};
	struct vector *known = &clock.groups[GROUP_CORE].now;
	enum err e = load(reader, &clock);

	remove_site(known, &clock.self.site);
	if (!e)
		e = encode(known, arena, ret_position);
	clock_fini(&clock);
	return e;
}

enum err sync_position_is_reached(struct store_reader *reader, struct bytes position,
				  bool *ret_is_reached)
{
	struct wire wire = wire_of(position);
	struct node_clock clock = {0};
	struct vector wanted = {0};
	enum err e = load(reader, &clock);

	if (!e)
		e = vector_decode(&wire, &wanted);
	remove_site(&wanted, &clock.self.site);
	if (!e)
		*ret_is_reached = vector_covers(&clock.groups[GROUP_CORE].now, &wanted);
	vector_fini(&wanted);
	clock_fini(&clock);
	return e;
}

/* Each incarnation counts only until the next begins, because a restore may have lost the rest. */
enum err sync_writes_read(struct store_reader *reader, int64_t after, int64_t last,
			  struct arena *arena, struct bytes *ret_writes)
{
	struct space_reader records = {.space = &whole_store, .store = reader};
	struct vector writes = {0};
	struct identity identity;
	struct healing healing;
	bool found = false;
	enum err e = identity_get(&records, &identity, &found, &healing);

	for (size_t i = !e && found ? identity.count : 0; !e && i > 0; i--) {
		const struct incarnation *own = &identity.incarnations[i - 1];
		const struct actor actor = {own->site, own->number};
		int64_t begin = MAX(own->begin, after);

		if (begin < last)
			e = vector_add(&writes, &actor, begin + 1, last);
		last = MIN(last, begin);
	}
	if (!e)
		e = encode(&writes, arena, ret_writes);
	vector_fini(&writes);
	return e;
}

static bool note_acknowledged(void *context, struct bytes name, struct bytes value)
{
	int64_t *revision = context;
	struct peer_record peer;

	(void)name;
	if (peer_record_decode(value, &peer))
		*revision = MAX(*revision, peer.acked[GROUP_CORE]);
	return true;
}

enum err sync_acknowledged_read(struct store_reader *reader, int64_t *ret_revision)
{
	struct space_reader records = {.space = &whole_store, .store = reader};

	*ret_revision = 0;
	return records_scan(&records, RECORD_PEERS, note_acknowledged, ret_revision);
}
