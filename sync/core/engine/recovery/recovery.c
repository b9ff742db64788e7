/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/recovery.h"

#include "shim/base/slice.h"
#include "shim/store/client_wait.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/recovery/encrypted_guard.h"
#include "sync/core/engine/recovery/lost_owner.h"
#include "sync/core/engine/recovery/lost_writes.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/stage.h"
#include "sync/core/merge/behind.h"

#include <sys/param.h>

#define DEADLOCK_MS 20000 /* less than the time after which a resync starts again */

enum err recovery_load(struct engine *engine)
{
	struct cover *cover = &engine->cover;
	struct bytes value;
	struct arena arena;
	enum err e;

	engine->wait_began_ms = engine_now(engine);
	for (size_t i = 0; i < engine->record_count; i++)
		engine->acked_at_start =
			MAX(engine->acked_at_start, engine->records[i].acked[GROUP_CORE]);
	arena_init(&arena, 2 * RECOVERY_RECORD_BYTES_MAX);
	e = record_get(&engine->reader, record_named(RECOVERY_RECORD), &arena, &value);
	if (!e)
		e = recovery_record_decode(value, &engine->recovery);
	arena_fini(&arena);
	if (e || !engine->recovery.groups)
		return e;
	if (!cover_is_mute(engine) && !cover_is_changing(engine))
		memcpy(cover->before, cover->now, sizeof(cover->before));
	for (int group = 0; group < GROUPS; group++)
		cover->is_stale[group] |= recovery_is_due(engine, group);
	if (engine->recovery.may_lack_holds)
		engine->show = SHOW_DUE;
	return ERR_OK;
}

/* --- the resync ------------------------------------------------------------------------------- */

/* A row reflects everything that this server had applied when it wrote the row. */
static enum err add_earlier(const struct merge *merge, int64_t revision, struct vector *proven)
{
	const struct engine *engine = merge->engine;
	const struct vector *own = &engine->recovery.own;
	struct vector earlier = {0};
	enum err e = ERR_OK;

	if (revision >= engine->clock.groups[merge->group].base_revision)
		e = clock_at(&engine->clock, merge->group, revision, &earlier);
	if (!e)
		e = vector_merge(&earlier, own);
	for (size_t i = 0; i < own->count; i++)
		vector_cut(&earlier, &own->entries[i].actor, revision);
	if (!e)
		e = vector_merge(proven, &earlier);
	vector_fini(&earlier);
	return e;
}

/* The writes since the repair are intact.  The peer can have some of them if this database is a
 * copy that was taken during the recovery. */
static enum err add_later(const struct merge *merge, struct vector *proven)
{
	const struct engine *engine = merge->engine;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < merge->local.count; i++) {
		const struct vector_entry *entry = &merge->local.entries[i];
		const struct interval *newest =
			&entry->revisions.intervals[entry->revisions.count - 1];

		if (!memcmp(&entry->actor.site, &engine->clock.self.site, SITE_BYTES) &&
		    newest->last > engine->recovery.revision)
			e = vector_add(proven, &entry->actor,
				       MAX(newest->first, engine->recovery.revision + 1),
				       newest->last);
	}
	return e;
}

enum err recovery_context(struct merge *merge, struct bytes key, struct vector *proven,
			  bool *ret_is_affected)
{
	struct intact_key intact = {0};
	struct bytes value;
	bool found = false;
	enum err e;

	*ret_is_affected = false;
	if (!recovery_is_due(merge->engine, merge->group))
		return ERR_OK;
	e = space_get_state(merge->apply, record_of_key(RECORD_INTACT, key), &found, &value);
	*ret_is_affected = found || merge->engine->recovery.affects_all;
	if (!e && found)
		e = intact_key_decode(value, &intact);
	if (!e && found)
		*proven = intact.seen;
	if (!e && found && intact.revision)
		e = add_earlier(merge, intact.revision, proven);
	return e || !*ret_is_affected ? e : add_later(merge, proven);
}

/* A deletion leaves no dot, so it is known to be old only if the peer has nothing new at all. */
enum err recovery_decide(struct merge *merge, const struct passing *passing,
			 struct held_record *ret_held)
{
	struct vector dots = {0};
	bool has_passed;
	enum err e = held_record_get(merge->engine->stamper, merge->apply, passing->entry->key,
				     ret_held);

	if (!e)
		e = state_add_dots(passing->merged, &dots);
	has_passed = !e && !ret_held->why.size && !merge->engine->recovery.may_lack_holds &&
		     vector_covers(&merge->local, dots.count ? &dots : merge->sender);
	vector_fini(&dots);
	return e || has_passed ? e : gate_decide(merge, passing, ret_held);
}

static void note_compared(struct recovery_record *record, enum group group,
			  const struct vector *theirs)
{
	bool is_first = group == GROUP_CORE && record->groups >> group & 1;

	for (size_t i = 0; is_first && i < record->own.count; i++) {
		int64_t last = vector_last(theirs, &record->own.entries[i].actor);

		record->received = MAX(record->received, last);
	}
	record->may_lack_owners |= is_first && record->has_served;
	record->groups &= ~(1u << group);
	record->may_lack_holds &= group != GROUP_CORE;
}

enum err recovery_put_compared(const struct engine *engine, struct space_apply *apply,
			       enum group group, const struct vector *theirs)
{
	struct buffer buffer = BUFFER_INIT(RECOVERY_RECORD_BYTES_MAX);
	struct recovery_record after = engine->recovery;
	bool is_corrected;
	enum err e;

	if (!recovery_is_due(engine, group))
		return ERR_OK;
	e = lost_writes_put(engine, apply, group, theirs, &is_corrected);
	if (e)
		return e;
	note_compared(&after, group, theirs);
	return record_put(apply, record_named(RECOVERY_RECORD), &buffer,
			  recovery_record_encode(&after, &buffer));
}

/* The garbage collector remembers the owners that it has missed.  A client may also have created
 * one of them again, and then only one of the two UIDs remains. */
static bool needs_second_wait(const struct engine *engine, enum group group)
{
	return group == GROUP_CORE && recovery_is_due(engine, group) && engine->recovery.has_served;
}

enum err recovery_put_wait(const struct engine *engine, struct space_apply *apply, enum group group)
{
	return needs_second_wait(engine, group)
		       ? client_wait_begin(apply->store, CLIENT_WAIT_RECOVERY)
		       : ERR_OK;
}

void recovery_note_compared(struct engine *engine, enum group group, const struct vector *theirs)
{
	enum err e = recovery_is_due(engine, group)
			     ? clock_reload(&engine->clock, group, &engine->reader)
			     : ERR_OK;

	if (e)
		engine_die(engine, e);
	if (needs_second_wait(engine, group)) {
		engine->wait_began_ms = engine_now(engine);
		engine_notice(engine, NOTICE_OWNERS_BACK, NULL, bytes_of(NULL, 0), "");
	}
	note_compared(&engine->recovery, group, theirs);
	engine->reconnects.unanswered_ms = 0;
}

bool recovery_is_deadlocked(const struct engine_peer *peer)
{
	return peer->is_hub && peer->engine->recovery.groups &&
	       reconnects_unanswered_ms(peer) > DEADLOCK_MS;
}

/* --- the end ---------------------------------------------------------------------------------- */

struct hold_search {
	struct engine *engine;
	struct arena arena;
	bool found;
};

/* A gate may hide an object that clients had, or keep one that they had seen deleted. */
static bool check_hold(void *context, struct bytes key, struct bytes record)
{
	struct hold_search *search = context;
	struct held_record held;
	struct apply_row row;
	bool is_new;

	if (!held_record_decode(record, &held) || held.cause == HELD_UNFIT)
		return true;
	is_new = held.revision > search->engine->recovery.revision;
	arena_reset(&search->arena);
	search->found = gate_read_row(search->engine, key, &search->arena, &row) ||
			(row.live ? is_new && held.deletes : is_new || held.view.size);
	return !search->found;
}

static bool has_holds(struct engine *engine)
{
	struct hold_search search = {.engine = engine};
	enum err e;

	arena_init(&search.arena, KEY_ARENA_BYTES);
	e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), check_hold, &search);
	arena_fini(&search.arena);
	return e || search.found;
}

static bool may_have_old_controllers(struct engine *engine)
{
	const struct bytes parts[] = {rules_registry(engine->config.ledger.rules),
				      BYTES_LITERAL(RECOVERY_CONTROLLER_KEY)};
	struct apply_row row;
	struct arena arena;
	struct bytes key;
	bool may_have;

	if (engine_now(engine) - engine->wait_began_ms >=
	    RECOVERY_CONTROLLER_EXIT_S * INT64_C(1000))
		return false;
	arena_init(&arena, KEY_ARENA_BYTES);
	may_have = !slice_join(&arena, parts, 2, &key) ||
		   gate_read_row(engine, key, &arena, &row) || row.live;
	arena_fini(&arena);
	return may_have;
}

struct recovery_end {
	struct job job;
	bool has_keys;
};

static bool note_key(void *context, struct bytes name, struct bytes value)
{
	(void)name;
	(void)value;
	*(bool *)context = true;
	return false;
}

static enum err prepare_end(struct job *job)
{
	return records_scan(&job->engine->reader, RECORD_INTACT, note_key,
			    &container_of(job, struct recovery_end, job)->has_keys);
}

static enum err write_end(struct job *job, struct space_apply *apply)
{
	struct record_name from, end;
	enum err e;

	record_range(RECORD_INTACT, &from, &end);
	if (container_of(job, struct recovery_end, job)->has_keys)
		return space_delete_states(apply, from, end,
					   (int64_t)stage_records_max(job->engine));
	e = space_delete_state(apply, record_named(RECOVERY_RECORD));
	if (!e)
		e = encrypted_guard_settle(apply->store, job->engine->recovery.received);
	return e ? e : client_wait_end(apply->store, CLIENT_WAIT_RECOVERY);
}

static void end_done(struct job *job, enum err e)
{
	if (e)
		return;
	if (!container_of(job, struct recovery_end, job)->has_keys)
		job->engine->recovery.revision = 0;
	recovery_conclude(job->engine);
}

void recovery_conclude(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = prepare_end, .run = write_end, .done = end_done};
	const struct recovery_record *record = &engine->recovery;
	struct job *job;

	if (!record->revision || (record->blocks_clients && record->groups))
		return;
	if ((record->blocks_clients || record->may_lack_owners) && may_have_old_controllers(engine))
		return;
	if (record->blocks_clients && has_holds(engine))
		return;
	if (record->may_lack_owners) {
		/* A gate may still hide an owner that the hub has received. */
		if (has_holds(engine))
			engine->recovery.received = 0;
		lost_owners_protect(engine);
		return;
	}
	if (record->groups)
		return;
	job = job_new(engine, &steps, sizeof(struct recovery_end));
	if (job)
		job_add(job);
}
