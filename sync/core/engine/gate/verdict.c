/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/verdict.h"

#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/ledger/mismatch_record.h"

#include <assert.h>

struct verdict_job {
	struct job job;
	enum verdict verdict;
	struct bytes *keys;
	enum err *results;
	size_t count;
	int64_t seen;	/* the newest revision when it was given */
	int64_t first;	/* that the op writes */
	verdict_fn *fn; /* NULL once called */
	void *context;
};

/* --- on the writer ---------------------------------------------------------------------------- */

/* This site once had the version, so only what is certain speaks against it. */
static enum err take_version(struct engine *engine, struct open_key *open, struct shown version)
{
	struct bytes why = {0};
	enum err e = ERR_OK;

	if (version.present) {
		reads_overrule(engine, version.value);
		e = reads_check_decision(engine, open, version.value, false, &why);
	}
	if (e || why.size)
		return e ? e : ERR_MALFORMED;
	return decide_value(engine, open, version);
}

enum err verdict_apply(struct engine *engine, enum verdict verdict, struct open_key *open)
{
	struct decision no = {.key = open->key, .closes = {.all = true}};
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	/* A person's word, whoever wrote what it is about. */
	if (!e)
		e = space_note(open->apply, open->key);
	if (e)
		return e;
	if (verdict == VERDICT_APPROVE && mismatch_of(&held))
		return take_version(engine, open, mismatch_peer_version(&held));
	return verdict == VERDICT_APPROVE ? show_key(engine, open, true)
					  : decide_anew(engine, open->apply, &no);
}

static enum err judge(struct verdict_job *job, struct open_key *open)
{
	struct held_record held;
	enum err e;

	/* Nobody has judged what came since the word was given, but by this very op. */
	if (open->row.newest_revision > job->seen && open->row.newest_revision < job->first)
		return ERR_AGAIN;
	e = held_record_get(open->stamper, open->apply, open->key, &held);
	if (e || !held.why.size)
		return e;
	return verdict_apply(job->job.engine, job->verdict, open);
}

static enum err run_verdict(struct job *base, struct space_apply *apply)
{
	struct verdict_job *job = container_of(base, struct verdict_job, job);
	enum err e = ERR_OK;

	job->first = space_revision(apply);
	for (size_t i = 0; !e && i < job->count; i++) {
		struct open_key open;

		e = key_open(base->engine->stamper, apply, job->keys[i], &open);
		if (!e)
			e = judge(job, &open);
		key_close(&open);
		job->results[i] = e;
		if (e == ERR_MALFORMED || e == ERR_AGAIN)
			e = ERR_OK;
	}
	return e;
}

/* --- on the engine's thread ------------------------------------------------------------------- */

static void answer(struct verdict_job *job, enum err e)
{
	verdict_fn *fn = job->fn;

	job->fn = NULL;
	if (fn)
		fn(job->context, e, e ? NULL : job->results);
}

static void verdict_done(struct job *base, enum err e)
{
	struct verdict_job *job = container_of(base, struct verdict_job, job);

	for (size_t i = 0; !e && i < job->count; i++)
		if (!job->results[i])
			engine_notice(base->engine, NOTICE_DECIDED, NULL, job->keys[i],
				      job->verdict == VERDICT_APPROVE
					      ? "the pending change was approved"
					      : "the pending change was rejected");
	answer(job, e);
}

static void verdict_fini(struct job *base)
{
	answer(container_of(base, struct verdict_job, job), ERR_STOPPED);
}

enum err engine_give_verdict(struct engine *engine, enum verdict verdict, const struct bytes *keys,
			     size_t count, verdict_fn *fn, void *context)
{
	static const struct job_steps steps = {.prepare = held_index_prepare,
					       .run = run_verdict,
					       .done = verdict_done,
					       .fini = verdict_fini};
	struct verdict_job *job;
	bool fits;

	assert(count <= PAGE_KEYS_MAX);
	if (engine_is_over(engine))
		return ERR_STOPPED;
	if (!engine_is_ready(engine))
		return ERR_BUSY;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return ERR_NOMEM;
	job->keys = arena_calloc(&job->job.arena, count + 1, sizeof(*job->keys));
	job->results = arena_calloc(&job->job.arena, count + 1, sizeof(*job->results));
	fits = job->keys && job->results;
	for (; fits && job->count < count; job->count++)
		fits = arena_copy(&job->job.arena, keys[job->count], &job->keys[job->count]);
	if (!fits) {
		job_free(&job->job);
		return fault(ERR_NOMEM, "a verdict on %zu keys", count);
	}
	job->verdict = verdict;
	job->seen = store_settled(engine->store);
	job->fn = fn;
	job->context = context;
	job_add(&job->job);
	return ERR_OK;
}
