/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/early_merge.h"

#include "shim/base/grow.h"
#include "sync/core/engine/apply/merge_job.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/rollback.h"

#include <assert.h>
#include <sys/param.h>

#define RECORD "merged-early"
#define THEIR_BYTES_MAX ((uint64_t)INT64_MAX / 8) /* so that sums cannot overflow */

/* --- the decision ----------------------------------------------------------------------------- */

/* Controllers could act on a deletion that arrives without the changes before it.  A recovery, a
 * readmission and a rollback decide on their keys in the reveal. */
bool early_merge_is_possible(const struct engine_peer *peer, enum group group)
{
	const struct engine *engine = peer->engine;

	return peer->reserve_waits[group].pause_ms && !engine_has_controllers(engine) &&
	       !engine->recovery.groups && !engine->cover.is_stale[group] &&
	       !rollback_is_due(engine, group);
}

/* The deletion frees a local row only if the site has seen it. */
static enum err count_freed(struct asking *asking, struct bytes key, struct arena *scratch)
{
	struct apply_row row;
	uint64_t overlap = 0;
	enum err e = snapshot_key(asking->mine, key, scratch, &row);

	if (!e)
		e = stage_overlap(asking->engine, &row, &asking->theirs, scratch, &overlap);
	asking->early.freed_bytes +=
		(int64_t)(reserve_staged_bytes(asking->engine, &(struct entry){.key = key}) +
			  (overlap ? row_bytes(key, &row) : 0));
	return e;
}

enum err early_merge_add(struct asking *asking, struct bytes key)
{
	struct early_merge *early = &asking->early;
	struct arena scratch;
	enum err e;

	if (!early->is_possible)
		return ERR_OK;
	if ((early->count == early->capacity &&
	     !grow_on_heap(&early->deleted, &early->capacity, 256, sizeof(*early->deleted))) ||
	    !arena_copy(&asking->mine->arena, key, &early->deleted[early->count]))
		return fault(ERR_NOMEM, "%zu deleted keys", early->count + 1);
	early->count++;
	arena_init(&scratch, 2 * KEY_ARENA_BYTES);
	e = count_freed(asking, key, &scratch);
	arena_fini(&scratch);
	return e;
}

/* Only the core group ignores windows after an early merge.  A window would bring old versions of a
 * key, and omit the newer one whose dot the hub has already. */
static enum err check_net_change(const struct asking *asking)
{
	int64_t their_bytes = (int64_t)MIN(asking->early.their_bytes, THEIR_BYTES_MAX);

	if (asking->group != GROUP_CORE || !their_bytes)
		return ERR_NO_SPACE;
	return reserve_check_net_change(&asking->stage,
					their_bytes - (int64_t)asking->mine->live_bytes,
					asking->record_bytes);
}

/* Lists the keys to survey.  Returns NO_SPACE if an early merge would not help. */
static enum err want_keys(struct asking *asking)
{
	struct early_merge *early = &asking->early;
	enum err e = check_net_change(asking);

	early->survey.has_all_keys = !e;
	if (e != ERR_NO_SPACE)
		return e ? e : asking_want_staged(asking);
	if (!early->count ||
	    !reserve_is_worth_deleting_early(asking->peer, asking->group, early->freed_bytes))
		return e;
	asking->count = 0;
	e = ERR_OK;
	for (size_t i = 0; !e && i < early->count; i++)
		e = asking_want(asking, early->deleted[i]);
	return e;
}

static void begin_phase(struct asking *asking, enum early_phase phase)
{
	assert(phase == asking->early.phase + 1 && asking->came == asking->asked);
	asking->early.phase = phase;
	asking->asked = asking->came = asking->done = asking->outdated = 0;
	asking->is_ending = false;
	asking_go_on(asking);
}

void early_merge_begin_or_abort(struct asking *asking, enum err e)
{
	if (e == ERR_NO_SPACE && asking->early.is_possible && asking->peer && asking->is_compared &&
	    reserve_is_pausing(asking->peer, asking->group))
		e = want_keys(asking);
	if (e)
		asking_abort(asking->engine, e);
	else
		begin_phase(asking, EARLY_SURVEYING);
}

void early_merge_end_phase(struct asking *asking)
{
	if (asking->early.phase == EARLY_MERGING) {
		ask_end(asking->engine);
		return;
	}
	early_survey_select(asking);
	begin_phase(asking, EARLY_MERGING);
}

/* --- the merge -------------------------------------------------------------------------------- */

struct early_job {
	struct merge_job batch;
	struct stage stage;
	size_t first, count; /* its part of the page */
};

static void merge_entries(struct asking *asking, struct inbound *inbound, size_t first,
			  size_t count_max);

static struct early_job *early_job_of(struct job *job)
{
	return container_of(job, struct early_job, batch.job);
}

static size_t count_intervals(const struct vector *vector)
{
	size_t count = 0;

	for (size_t i = 0; i < vector->count; i++)
		count += vector->entries[i].revisions.count;
	return count;
}

/* A change of the site's rules may have made a key private since the survey.  Each adopted dot can
 * split the vector, which must keep intervals free for other merges. */
static enum err choose_entries(struct early_job *job)
{
	struct merge_job *batch = &job->batch;
	struct engine *engine = job->stage.engine;
	const struct entry *entries = batch->inbound->message.as.session_page.entries + job->first;
	const struct vector *now = &engine->clock.groups[job->stage.group].now;
	struct vector *delta = &batch->step.delta;
	struct arena scratch;
	enum err e = ERR_OK;

	batch->entry_count = 0;
	arena_init(&scratch, 2 * KEY_ARENA_BYTES);
	for (size_t i = 0; !e && i < job->count; i++) {
		if (!early_survey_is_plain(&entries[i]))
			continue;
		batch->entries[batch->entry_count++] = entries[i];
		arena_reset(&scratch);
		e = early_survey_add_new_dots(engine->asking, &entries[i], &scratch, delta);
	}
	arena_fini(&scratch);
	if (!e && delta->count &&
	    count_intervals(now) + count_intervals(delta) > VECTOR_INTERVALS_MAX / 2)
		return ERR_NO_SPACE;
	return e;
}

static enum err prepare(struct job *base)
{
	struct early_job *job = early_job_of(base);
	struct merge_job *batch = &job->batch;
	const struct asking *asking = base->engine->asking;
	enum err e;

	if (!base->peer || !ask_has(base->engine, batch->merge.session))
		return ERR_BUSY;
	/* The point tells a site that is restored afterwards that it has lost writes. */
	batch->record = *peer_record_of(base->engine, &job->stage.peer);
	if (asking->chain.revision)
		peer_record_point(&batch->record, asking->chain);
	batch->entries = arena_calloc(&base->arena, job->count, sizeof(*batch->entries));
	if (!batch->entries)
		return fault(ERR_NOMEM, "a page of %zu keys", job->count);
	e = choose_entries(job);
	batch->merged = batch->entry_count;
	return e ? e : merge_job_prepare(batch);
}

static enum err run(struct job *base, struct space_apply *apply)
{
	struct early_job *job = early_job_of(base);
	enum err e = ERR_OK;

	if (job->stage.group == GROUP_CORE && !base->engine->has_merged_early)
		e = record_put_number(apply, record_named(RECORD), 1);
	for (size_t i = 0; !e && i < job->batch.entry_count; i++)
		e = space_delete_state(apply, stage_record(&job->stage, job->batch.entries[i].key));
	return e ? e : merge_job_run(base, apply);
}

static void handle_failure(struct early_job *job, struct asking *asking, enum err e)
{
	const struct reserve_tally *tally = &job->batch.merge.tally;

	if (tally->refused.peak_bytes && job->count > 1) {
		merge_entries(asking, job->batch.inbound, job->first, job->count / 2);
		return;
	}
	if (tally->refused.peak_bytes && asking->peer)
		reserve_refuse_step(asking->peer, asking->group, tally);
	asking_abort(asking->engine, e);
}

static void done(struct job *base, enum err e)
{
	struct early_job *job = early_job_of(base);
	struct inbound *inbound = job->batch.inbound;
	struct engine *engine = base->engine;
	struct asking *asking = engine->asking;

	e = merge_job_finish(&job->batch, e);
	if (err_is_fault(e)) {
		engine_die(engine, e);
		return;
	}
	if (!e) {
		engine->has_merged_early |= job->stage.group == GROUP_CORE;
		engine->clock_versions[job->stage.group]++;
	}
	if (!ask_has(engine, job->batch.merge.session))
		return;
	if (e) {
		handle_failure(job, asking, e);
		return;
	}
	if (base->peer && job->batch.merge.written_count)
		reserve_restart_pauses(base->peer, job->stage.group);
	asking->moved_ms = engine_now(engine);
	asking->done += job->count;
	if (job->first + job->count < inbound->message.as.session_page.entry_count)
		merge_entries(asking, inbound, job->first + job->count, job->count);
	else
		asking_go_on(asking);
}

static void merge_entries(struct asking *asking, struct inbound *inbound, size_t first,
			  size_t count_max)
{
	static const struct job_steps steps = {.prepare = prepare,
					       .overtaken = merge_job_reset,
					       .run = run,
					       .done = done,
					       .fini = merge_job_fini,
					       .changes_stage = true};
	struct early_job *job = job_new(asking->engine, &steps, sizeof(*job));
	struct merge_job *batch;
	enum err e;

	if (!job)
		return;
	job->stage = asking->stage;
	job->first = first;
	job->count = MIN(inbound->message.as.session_page.entry_count - first, count_max);
	batch = &job->batch;
	batch->job.peer = asking->peer;
	batch->inbound = inbound;
	inbound->owners++;
	batch->is_part = batch->is_first = true;
	merge_job_init(batch, asking->group, &batch->sender);
	batch->merge.session = asking->session;
	batch->merge.takes_own_dots = true;
	e = vector_copy(&asking->theirs, &batch->sender);
	if (e)
		job_fail(&batch->job, e);
	else
		job_add(&batch->job);
}

void early_merge_page(struct asking *asking, struct inbound *inbound)
{
	const struct session_page *page = &inbound->message.as.session_page;
	struct engine *engine = asking->engine;
	enum err e;

	if (asking->early.phase == EARLY_MERGING) {
		merge_entries(asking, inbound, 0,
			      engine->config.one_change ? 1 : page->entry_count);
		return;
	}
	e = early_survey_add_page(asking, page);
	asking->moved_ms = engine_now(engine);
	asking->done += page->entry_count;
	if (e)
		asking_abort(engine, e);
	else
		asking_go_on(asking);
}

/* --- the record ------------------------------------------------------------------------------- */

enum err early_merge_load(struct engine *engine)
{
	int64_t has = 0;
	enum err e = record_get_number(&engine->reader, record_named(RECORD), &has);

	engine->has_merged_early = has;
	return e;
}

enum err early_merge_put_done(const struct engine *engine, struct space_apply *apply,
			      enum group group)
{
	return engine->has_merged_early && group == GROUP_CORE
		       ? space_delete_state(apply, record_named(RECORD))
		       : ERR_OK;
}
