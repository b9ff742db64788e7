/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/incarnation/own_end.h"

#include "sync/core/engine/pass.h"

#include <sys/param.h>

int64_t own_end_recorded(const struct engine *engine)
{
	int64_t newest = engine->clock.begin;

	for (int group = 0; group < GROUPS; group++) {
		const struct group_clock *clock = &engine->clock.groups[group];

		newest = MAX(newest, clock->base_revision);
		if (clock->count)
			newest = MAX(newest, clock->steps[clock->count - 1].last);
		for (size_t i = 0; i < engine->record_count; i++)
			newest = MAX(newest, engine->records[i].acked[group]);
	}
	return newest;
}

/* The newest revision at which this engine provably had the store: in its records or its rows.
 * The index in memory has the answer. */
static enum err find_newest_own(struct engine *engine, int64_t *ret_revision)
{
	const struct keys_op op = {.key = PASS_ALL,
				   .end = PASS_ALL,
				   .meta_after = INT64_MAX,
				   .stamped = {own_end_recorded(engine), INT64_MAX}};
	struct store_keys *keys = NULL;
	struct keys_row row;
	bool found = true;
	int64_t head;
	enum err e = space_keys_open(&engine->reader, &op, &keys, &head);

	*ret_revision = op.stamped.from;
	while (!e && found) {
		e = space_keys_next(&engine->reader, keys, &row, &found);
		if (!e && found && scope_covers(engine->stamper->scope, row.key))
			*ret_revision = MAX(*ret_revision, row.newest_revision);
	}
	store_keys_close(keys);
	return e;
}

/* A twin that a restored hub has created later has nothing to do with that restore. */
static bool began_after(const struct engine *engine, int64_t restored)
{
	return engine->stamper->identity->count == 1 && !engine->recovery.groups &&
	       own_end_recorded(engine) > restored;
}

/* The old incarnation's vector must not include a revision that it may have used for another write,
 * or its peers would drop that write as superseded.  A restore records where its snapshot ended.
 * That record counts until an incarnation has stored its vector above it, or has begun at it.  A
 * recovery stores its vector much later.
 *
 * Without the record, the store's head proves nothing.  Another engine of a hub may have moved it,
 * a member of a pair may have jumped over the revisions of its peer, and clients may have written
 * to an outdated copy while sync was stopped. */
enum err own_end_find(struct engine *engine, int64_t *ret_end)
{
	int64_t restored = store_restored(engine->store);
	int64_t whole = engine->clock.groups[GROUP_CORE].base_revision;
	bool is_marked = restored > engine->clock.begin && restored >= whole &&
			 !began_after(engine, restored);
	int64_t newest;
	enum err e;

	*ret_end = is_marked ? restored : store_settled(engine->store);
	if (is_marked)
		return ERR_OK;
	e = find_newest_own(engine, &newest);
	if (!e && newest < *ret_end)
		*ret_end = newest;
	return e;
}
