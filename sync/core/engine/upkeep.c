/* SPDX-License-Identifier: Apache-2.0 */
/* upkeep.c - what the engine keeps within bounds: steps of the clock, rows held back from the
 * sweep, the journal of closed siblings. */
#include "sync/core/engine/peer/edit_merging.h"
#include "sync/core/engine/peer/site_rules.h"
#include "sync/core/engine/resync/readmit.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/ledger/journal_trim.h"

#include <stdio.h>

/* --- steps ------------------------------------------------------------------------------------ */

struct fold_job {
	struct job job;
	int64_t revisions[GROUPS]; /* 0: nothing to fold */
};

static enum err run_fold(struct job *base, struct space_apply *apply)
{
	struct fold_job *job = container_of(base, struct fold_job, job);
	enum err e = ERR_OK;

	for (int group = 0; !e && group < GROUPS; group++)
		if (job->revisions[group])
			e = clock_put_base(apply, &base->engine->clock, group,
					   job->revisions[group], NULL);
	return e;
}

static void fold_done(struct job *base, enum err e)
{
	struct fold_job *job = container_of(base, struct fold_job, job);

	for (int group = 0; !e && group < GROUPS; group++)
		if (job->revisions[group])
			e = clock_fold(&base->engine->clock, group, job->revisions[group]);
	if (e && err_is_fault(e))
		engine_die(base->engine, e);
}

/* Nobody starts below what is swept, so nobody needs the steps there; and more than the bound are
 * folded whoever needs them: a window then reaches further. */
static int64_t fold_to(const struct engine *engine, enum group number)
{
	const struct group_clock *group = &engine->clock.groups[number];
	int64_t swept = store_swept(engine->store);

	if (group->count > CLOCK_STEPS_MAX / 2)
		return group->steps[group->count / 2].last;
	if (group->count > CLOCK_STEPS_MAX / 16 && group->steps[0].last <= swept)
		return swept;
	return 0;
}

static void fold(struct engine *engine)
{
	static const struct job_steps steps = {.run = run_fold, .done = fold_done};
	struct fold_job *job;
	bool any = false;
	int64_t revisions[GROUPS];

	for (int group = 0; group < GROUPS; group++) {
		revisions[group] = fold_to(engine, group);
		any |= revisions[group] > 0;
	}
	job = any ? job_new(engine, &steps, sizeof(*job)) : NULL;
	if (!job)
		return;
	memcpy(job->revisions, revisions, sizeof(revisions));
	job_add(&job->job);
}

/* --- rows that peers still need --------------------------------------------------------------- */

static int64_t needed_by(const struct peer_record *record)
{
	int64_t needed = INT64_MAX;

	for (int group = 0; group < GROUPS; group++)
		if (record->acked[group] && record->acked[group] < needed)
			needed = record->acked[group];
	return needed;
}

/* Whoever is away must not cost the site its own room: the alarm of a full database stops every
 * client's write, and a comparison of states costs little.  Nor may held rows keep a hub in its
 * reserve, which a small disk can reach before half of the quota is in use. */
bool engine_may_hold_log(struct store *store)
{
	struct headroom room = store_headroom(store);
	struct store_stats stats;

	store_stats(store, &stats);
	return !growth_is_limited(&room) && !store_is_short_of_quota(store) &&
	       (stats.quota_bytes <= 0 || stats.in_use_bytes < stats.quota_bytes / LOG_HOLD_SHARE);
}

static void hold(struct engine *engine)
{
	int64_t head = store_settled(engine->store);
	int64_t lowest = INT64_MAX;
	size_t count = engine_may_hold_log(engine->store) ? engine->record_count : 0;

	for (size_t i = 0; i < count; i++) {
		int64_t needed = needed_by(&engine->records[i]);

		if (needed < lowest && head - needed <= engine->config.hold_revisions)
			lowest = needed;
	}
	store_hold_prefer(engine->hold, lowest);
}

/* --- the journal ------------------------------------------------------------------------------ */

/* Bounds the time for which one job occupies the writer.  On etcd, these deletes take about 70
 * transactions.  If the journal is still too large, the next tick adds another job. */
#define PRUNE_ENTRIES_MAX 8192

struct prune_job {
	struct job job;
	uint64_t counted; /* also what ops wrote that were taken back */
	struct journal_excess excess;
};

static enum err prepare_prune(struct job *base)
{
	struct prune_job *job = container_of(base, struct prune_job, job);

	job->counted = atomic_load(&base->engine->stamper->journal_bytes);
	return journal_find_excess(&base->engine->reader, PRUNE_ENTRIES_MAX, &job->excess);
}

static enum err run_prune(struct job *base, struct space_apply *apply)
{
	return journal_trim(apply, &container_of(base, struct prune_job, job)->excess);
}

/* What came meanwhile stays counted. */
static void prune_done(struct job *base, enum err e)
{
	const struct prune_job *job = container_of(base, struct prune_job, job);
	char text[64];

	if (e)
		return;
	atomic_fetch_sub(&base->engine->stamper->journal_bytes, job->counted - job->excess.left);
	snprintf(text, sizeof(text), "values dropped: %zu", job->excess.count);
	if (job->excess.count)
		engine_notice(base->engine, NOTICE_JOURNAL_FULL, NULL, bytes_of(NULL, 0), text);
}

static void fini_prune(struct job *base)
{
	journal_excess_fini(&container_of(base, struct prune_job, job)->excess);
}

static void prune(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = prepare_prune, .run = run_prune, .done = prune_done, .fini = fini_prune};
	struct job *job;

	if (atomic_load(&engine->stamper->journal_bytes) <= (uint64_t)JOURNAL_BYTES_MAX)
		return;
	job = job_new(engine, &steps, sizeof(struct prune_job));
	if (job)
		job_add(job);
}

static bool load_held(void *context, struct bytes name, struct bytes value)
{
	struct engine *engine = context;
	struct stamper *stamper = engine->stamper;
	struct held_record held;

	(void)name;
	stamper->has_held = true;
	if (!held_record_decode(value, &held))
		return true;
	stamper->staged |= held.cause == HELD_STAGED;
	if (combination_is_held(&held))
		combiner_note_candidates(engine, true);
	trials_note_record(&engine->trials, held.why);
	if (held.cause == HELD_UNFIT)
		atomic_store(&stamper->has_unread, true);
	return true;
}

/* Their numbers go on where they were, so that no name is given twice. */
static bool load_entry(void *context, struct bytes name, struct bytes value)
{
	struct stamper *stamper = context;
	uint32_t number = 0;

	for (size_t i = 4; i > 0 && name.size >= 4; i--)
		number = number << 8 | name.data[name.size - i];
	if (number >= stamper->journal_number)
		stamper->journal_number = number + 1;
	atomic_fetch_add(&stamper->journal_bytes, name.size + value.size);
	return true;
}

enum err upkeep_load(struct engine *engine)
{
	enum err e;

	atomic_store(&engine->stamper->journal_bytes, 0);
	e = records_scan(&engine->reader, RECORD_JOURNAL, load_entry, engine->stamper);
	if (!e)
		e = records_scan(&engine->reader, RECORD_HELD, load_held, engine);
	combiner_note_candidates(engine, false);
	if (!e)
		e = review_load_status_conflicts(engine);
	if (!e)
		e = edit_merging_load(engine);
	if (!e)
		e = breaker_load(&engine->breaker, &engine->reader, engine_now(engine),
				 ledger_wall_ms(&engine->config.ledger));
	hold(engine);
	return e;
}

void upkeep_tick(struct engine *engine)
{
	hold(engine);
	readmit_tick(engine);
	reserve_tick(engine);
	site_rules_tick(engine);
	if (engine_has_jobs(engine))
		return;
	if (!engine->recovery.groups) /* recovery_context() needs the steps. */
		fold(engine);
	prune(engine);
}
