/* SPDX-License-Identifier: Apache-2.0 */
/* job.c - one operation of the store at a time, in order. */
#include "shim/store/client_wait.h"
#include "sync/core/engine/gate/stored_forms.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_scan.h"
#include "sync/core/engine/scan_slice.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define REVEAL_PAUSE_STEP_MS 1000
#define REVEAL_PAUSE_MS_MAX 30000

void *job_new(struct engine *engine, const struct job_steps *steps, size_t size)
{
	struct job *job = calloc(1, size);

	if (!job) {
		engine_die(engine, fault(ERR_NOMEM, "a job of the engine"));
		return NULL;
	}
	job->engine = engine;
	job->steps = *steps;
	engine->stage_jobs += steps->changes_stage;
	job->op.kind = OP_APPLY;
	job->op.arena = &job->arena;
	arena_init(&job->arena, KEY_ARENA_BYTES);
	list_init(&job->node);
	list_init(&job->scans);
	return job;
}

void job_free(struct job *job)
{
	job->engine->stage_jobs -= job->steps.changes_stage;
	key_scans_drop(job);
	stored_forms_free(job);
	if (job->steps.fini)
		job->steps.fini(job);
	arena_fini(&job->arena);
	free(job);
}

void job_fail(struct job *job, enum err e)
{
	struct engine *engine = job->engine;

	job_free(job);
	engine_die(engine, e);
}

static enum err run(struct apply *store, void *context)
{
	struct job *job = context;
	struct space_apply apply = {&job->engine->stamper->space, store};
	const struct engine_host *host = &job->engine->config.host;
	const int64_t first = space_revision(&apply);
	enum err e;

	/* After a pair's jump, a record would make own_end() claim the other member's revisions. */
	if (!job->steps.is_last && host->are_writes_blocked && host->are_writes_blocked())
		return ERR_NOT_LEADER;
	definition_forget(&job->engine->stamper->definition);
	e = stored_forms_verify(job, &apply, first, job->steps.run(job, &apply));
	if (e && err_is_fault(e))
		engine_note_fault(job->engine);
	return e;
}

static void put_first(struct job *job)
{
	if (job != job->engine->reveal)
		list_append(job->engine->jobs.next, &job->node);
}

/* While the store refuses changes, scans only repeat, which is no progress. */
static void wait_for_slice(struct job *job)
{
	job->engine->is_job_scanning = true;
	put_first(job);
	list_for_each (node, &job->engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		peer->job_slices += !peer->status.refusal;
	}
}

/* Leaves needs_slice set if the job is not ready for the writer yet. */
static enum err prepare(struct job *job)
{
	struct engine *engine = job->engine;
	struct scan_slice slice = scan_slice_begin(engine);
	enum err e = key_scans_read(job, &slice);

	job->needs_slice = false;
	if (!e && list_is_empty(&job->scans) && !engine->is_job_prepared && job->steps.prepare) {
		e = job->steps.prepare(job);
		assert(!job->needs_slice || list_is_empty(&job->scans));
		engine->is_job_prepared = true;
		if (!e)
			e = key_scans_read(job, &slice);
	}
	if (e)
		key_scans_drop(job);
	engine->is_job_prepared &= !list_is_empty(&job->scans);
	job->needs_slice |= !list_is_empty(&job->scans);
	return e;
}

static enum err submit(struct job *job)
{
	struct engine *engine = job->engine;
	enum err e = prepare(job);

	if (e)
		return e;
	if (job->needs_slice) {
		wait_for_slice(job);
		return ERR_OK;
	}
	if (job->steps.run) {
		job->op.in.apply.fn = run;
		job->op.in.apply.context = job;
	}
	engine->running = job;
	engine->cut_max = store_client_settled(engine->store);
	job->notes_before = atomic_load(&engine->stamper->notes_changed);
	e = engine->config.host.submit(engine->config.host.context, &job->op);
	if (e)
		engine->running = NULL;
	return e;
}

/* Of an engine that is over nothing but the last. */
static bool may_run(const struct job *job)
{
	return !engine_is_over(job->engine) || job->steps.is_last;
}

/* Clients may be waiting, so the pause starts at zero and grows slowly.  It has to grow, because
 * each attempt can write many MiB to a disk that stays full for months. */
static void schedule_reveal(const struct job *job, enum err e)
{
	struct engine *engine = job->engine;

	engine->reveal_has_failed = e != ERR_OK;
	if (!e)
		return;
	if (may_run(job))
		engine_notice(engine, NOTICE_REVEAL_FAILED, job->peer, bytes_of(NULL, 0),
			      err_text(e));
	engine->reveal_due_ms = engine_now(engine) + engine->reveal_pause_ms;
	engine->reveal_pause_ms =
		MIN(engine->reveal_pause_ms + REVEAL_PAUSE_STEP_MS, REVEAL_PAUSE_MS_MAX);
}

static void finish(struct job *job, enum err e)
{
	key_scans_drop(job);
	stored_forms_free(job);
	if (!e)
		job->engine->reveal_pause_ms = 0;
	else if (err_is_fault(e))
		engine_die(job->engine, e);
	if (job->peer && e != ERR_BUSY && e != ERR_AGAIN)
		job->peer->status.refusal = e;
	if (may_run(job) && job->steps.is_due && e && e != ERR_STOPPED) {
		job_later(job);
		return;
	}
	if (may_run(job) && job->steps.done)
		job->steps.done(job, e);
	if (job != job->engine->reveal) {
		job_free(job);
		return;
	}
	job->was_too_large = false;
	schedule_reveal(job, e);
}

/* A reveal that an earlier engine began waits until this one has established its identity. */
static struct job *next_job(struct engine *engine)
{
	if (engine->reveal && engine_is_up(engine))
		return engine->reveal_has_failed ? NULL : engine->reveal;
	return list_is_empty(&engine->jobs) ? NULL
					    : container_of(engine->jobs.next, struct job, node);
}

static void next(struct engine *engine)
{
	struct job *job;

	while (!engine->running && !engine->is_job_scanning && (job = next_job(engine))) {
		enum err e;

		if (!may_run(job))
			return;
		if (job != engine->reveal)
			list_remove(&job->node);
		e = submit(job);
		if (!e)
			return;
		finish(job, e);
	}
}

void jobs_pump(struct engine *engine)
{
	next(engine);
}

static void read_background(struct engine *engine)
{
	struct job *job = engine->background;
	struct scan_slice slice = scan_slice_begin(engine);
	enum err e = key_scans_read(job, &slice);

	if (!e && !list_is_empty(&job->scans))
		return;
	engine->background = NULL;
	job->is_background = false;
	if (e)
		job_fail(job, e);
	else
		job_add(job);
}

void jobs_continue(struct engine *engine)
{
	if (engine->background && !engine_is_over(engine))
		read_background(engine);
	if (!engine->is_job_scanning)
		return;
	engine->is_job_scanning = false;
	next(engine);
}

void jobs_add_first(struct engine *engine, struct list *jobs)
{
	while (!list_is_empty(jobs)) {
		struct list *last = jobs->prev;

		list_remove(last);
		list_append(engine->jobs.next, last);
	}
}

void job_add(struct job *job)
{
	if (job->is_background) {
		assert(!job->engine->background);
		job->engine->background = job;
		read_background(job->engine);
		return;
	}
	list_append(&job->engine->jobs, &job->node);
	if (!job->engine->reveal || !engine_is_up(job->engine)) /* The caller may be its `done`. */
		next(job->engine);
}

/* Nothing of it is there, and what overtook it is in the log by now. */
static void run_again(struct job *job)
{
	enum err e;

	if (job->steps.overtaken)
		job->steps.overtaken(job);
	e = stored_forms_prepare_rerun(job);
	if (e)
		finish(job, e);
	else
		put_first(job);
}

void job_returned(struct engine *engine, struct op *op)
{
	struct job *job = container_of(op, struct job, op);
	bool sets_aside = op->err == ERR_REQUEST_TOO_LARGE && engine->config.one_change &&
			  !job->was_too_large;

	engine->running = NULL;
	job->was_too_large |= sets_aside;
	if ((op->err == ERR_OVERTAKEN || sets_aside) && may_run(job)) {
		run_again(job);
		next(engine);
		return;
	}
	if (atomic_load(&engine->stamper->notes_changed) != job->notes_before)
		engine->has_counts = false; /* what it noted can be read only now */
	finish(job, op->err);
	next(engine);
}

/* --- work that was kept off ------------------------------------------------------------------- */

void job_later(struct job *job)
{
	list_append(&job->engine->later, &job->node);
}

void jobs_tick(struct engine *engine)
{
	struct list due;

	if (engine_now(engine) >= engine->reveal_due_ms)
		engine->reveal_has_failed = false;
	list_init(&due);
	list_for_each_safe (node, next, &engine->later) { /* what fails at once comes back */
		list_remove(node);
		list_append(&due, node);
	}
	list_for_each_safe (node, next, &due) {
		list_remove(node);
		job_add(container_of(node, struct job, node));
	}
}

/* --- letting go ------------------------------------------------------------------------------- */

void jobs_free(struct list *jobs)
{
	while (!list_is_empty(jobs)) {
		struct job *job = container_of(jobs->next, struct job, node);

		list_remove(&job->node);
		job_free(job);
	}
}

void jobs_drop(struct engine *engine)
{
	if (engine->reveal && engine->reveal != engine->running)
		job_free(engine->reveal);
	engine->reveal = NULL;
	engine->is_job_scanning = engine->is_job_prepared = false;
	if (engine->background)
		job_free(engine->background);
	engine->background = NULL;
	jobs_free(&engine->jobs);
	jobs_free(&engine->later);
}

static void forget_peer(struct list *jobs, const struct engine_peer *peer)
{
	list_for_each (node, jobs) {
		struct job *job = container_of(node, struct job, node);

		if (job->peer == peer)
			job->peer = NULL;
	}
}

void jobs_forget_peer(struct engine *engine, const struct engine_peer *peer)
{
	if (engine->running && engine->running->peer == peer)
		engine->running->peer = NULL;
	if (engine->reveal && engine->reveal->peer == peer)
		engine->reveal->peer = NULL;
	forget_peer(&engine->jobs, peer);
	forget_peer(&engine->later, peer);
}
