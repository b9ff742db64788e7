/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/pair/sync_position.h"

#include "sync/ledger/clock.h"
#include "sync/ledger/identity.h"
#include "sync/limits.h"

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

enum err sync_position_read(struct store_reader *reader, struct arena *arena,
			    struct bytes *ret_position)
{
	struct buffer encoded = BUFFER_INIT(VECTOR_BYTES_MAX);
	struct node_clock clock = {0};
	struct vector *known = &clock.groups[GROUP_CORE].now;
	enum err e = load(reader, &clock);

	remove_site(known, &clock.self.site);
	*ret_position = bytes_of(NULL, 0);
	if (!e && known->count &&
	    (!vector_encode(known, &encoded) ||
	     !arena_copy(arena, buffer_bytes(&encoded), ret_position)))
		e = fault(ERR_NOMEM, "a version vector");
	buffer_fini(&encoded);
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
