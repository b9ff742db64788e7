/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/twin_state.h"

#include "sync/core/engine/internal.h"
#include "sync/core/engine/peer/peer_lag.h"

/* Earlier machines and incarnations do not count, because the rest of their writes is lost.  After
 * a restore, one of them may have the highest number, so a connected site is believed instead. */
static bool is_current(const struct engine *engine, const struct peer_record *record,
		       const struct actor *actor)
{
	const struct engine_peer *peer = peer_of_site(engine, &record->site);

	if (memcmp(&actor->site, &record->site, SITE_BYTES) != 0)
		return false;
	if (actor->incarnation == record->incarnation)
		return true;
	return peer ? actor->incarnation == peer->actor.incarnation
		    : actor->incarnation > record->incarnation;
}

static bool has_writes_after(const struct engine *engine, const struct vector *vector,
			     const struct peer_record *record, int64_t revision)
{
	for (size_t i = 0; i < vector->count; i++) {
		const struct actor *actor = &vector->entries[i].actor;

		if (is_current(engine, record, actor) && vector_last(vector, actor) > revision)
			return true;
	}
	return false;
}

static bool has_unfinished_resync(const struct engine *engine, const struct peer_record *record)
{
	const struct vector *claimed = &engine->claims.joined[GROUP_CORE];

	return has_writes_after(engine, claimed, record, record->cursors[GROUP_CORE]) &&
	       !engine_has(engine, GROUP_CORE, claimed);
}

/* Each part adds its dots to the vector, and only the last one moves the cursor.  Parts that are
 * still being written do not count, because the state of a busy twin would flap. */
static bool has_interrupted_window(const struct engine *engine, const struct peer_record *record)
{
	const struct engine_peer *peer = peer_of_site(engine, &record->site);
	int64_t whole_to = peer_record_cursor(record, GROUP_CORE);

	if (peer && peer->pulls[GROUP_CORE].pending)
		return false;
	/* If the other group has reached a new incarnation first, the cursor is lost, and nothing
	 * proves that this group's window did not stop between its parts. */
	if (!whole_to)
		return engine->config.one_change && record->incarnation;
	/* Heartbeats that overtake also leave the cursor behind, but they add a point.  On etcd,
	 * parts may have followed them.  Elsewhere, only an imported twin can have parts. */
	if (!engine->config.one_change && record->point_count &&
	    record->points[0].revision > whole_to)
		whole_to = record->points[0].revision;
	return has_writes_after(engine, &engine->clock.groups[GROUP_CORE].now, record, whole_to);
}

/* A machine can send the first part of a window before it has acknowledged anything.  It is then
 * newer than the machine with the newest acknowledgment. */
static bool has_later_parts(const struct engine *engine, const struct peer_lag *newest)
{
	const struct group_clock *clock = &engine->clock.groups[GROUP_CORE];

	for (size_t i = 0; !newest->is_linked && i < engine->record_count; i++) {
		const struct peer_record *record = &engine->records[i];

		if (!has_interrupted_window(engine, record))
			continue;
		for (size_t j = 0; j < clock->count; j++)
			if (clock->steps[j].last > newest->revision &&
			    has_writes_after(engine, &clock->steps[j].delta, record,
					     peer_record_cursor(record, GROUP_CORE)))
				return true;
	}
	return false;
}

enum twin_state twin_state_of(const struct engine *engine)
{
	const struct peer_record *record;
	struct peer_lag newest;

	if (!engine->config.ledger.is_hub || !engine->config.ledger.space.size)
		return TWIN_WHOLE;
	if (engine->reveal || engine->has_merged_early || engine->recovery.groups)
		return TWIN_PARTIAL;
	if (!engine_peer_lag(engine, &newest))
		return TWIN_NEVER_SYNCED;
	record = peer_record_of(engine, &newest.site);
	if (has_unfinished_resync(engine, record) || has_interrupted_window(engine, record) ||
	    has_later_parts(engine, &newest))
		return TWIN_PARTIAL;
	for (size_t i = 0; i < engine->record_count; i++)
		if (engine->records[i].incarnation)
			return TWIN_WHOLE;
	return TWIN_NEVER_SYNCED;
}

bool twin_state_needs_resync(const struct engine *engine, enum group group,
			     const struct vector *theirs)
{
	const struct vector *ours = &engine->clock.groups[group].now;

	if (!engine->config.one_change || engine->record_count < 2)
		return false;
	for (size_t i = 0; i < ours->count; i++) {
		const struct actor *actor = &ours->entries[i].actor;

		if (actor_compare(actor, &engine->clock.self) &&
		    vector_last(ours, actor) > vector_last(theirs, actor))
			return true;
	}
	return false;
}
