/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/combine/combination_hold.h"

#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/held_index.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/combination.h"
#include "sync/core/merge/ownership.h"

#define ENDS_PER_JOB 64 /* Clients wait for the job. */

struct hold_job {
	struct job job;
	bool ends_all;
	struct bytes keys[ENDS_PER_JOB];
	bool were_held[ENDS_PER_JOB];
	size_t count;
	size_t holds;
	struct arena scratch;
	enum err e;
};

/* The merge has left this to the combination, which would have made both sides' entries effective.
 * Clients do not see the row. */
static enum err merge_ownership(struct open_key *open)
{
	struct stamper *stamper = open->stamper;
	struct key_write row = {open->key,	    &open->state, key_shown(&open->row),
				open->row.kv.lease, false,	  &open->row};
	const struct birth *before;
	struct key_policy policy;
	struct sibling write;
	enum err e = key_read_state(open, NULL);

	if (e || open->state.count != 1 || open->row.is_lost)
		return e;
	before = open->state.births;
	scope_policy(stamper->scope, open->key, &policy);
	e = key_begin_own_write(stamper, open->apply, &write);
	if (!e)
		e = ownership_merge_effective(&open->state, &policy.policy, &write, &open->arena);
	if (e || open->state.births == before)
		return e;
	atomic_store(&stamper->written[policy.subject.rule->group], write.dot.revision);
	e = key_write(stamper, open->apply, &row,
		      &(struct row_meta){.merged = true, .touches = &write.dot, .touch_count = 1},
		      &open->arena);
	return e ? e : space_get(open->apply, open->key, &open->row);
}

/* If the key cannot be shown, it stays held for an operator. */
enum err combination_hold_end(struct engine *engine, struct open_key *open, bool *ret_was_held)
{
	struct held_record held;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	*ret_was_held = !e && combination_is_held(&held);
	if (!*ret_was_held)
		return e;
	e = merge_ownership(open);
	if (!e)
		e = show_reviewed(engine, open);
	if (!e || e == ERR_MALFORMED)
		e = held_record_get(open->stamper, open->apply, open->key, &held);
	if (e || !combination_is_held(&held))
		return e;
	held.why = BYTES_LITERAL("the local apiserver cannot read the object");
	return held_record_put(open->stamper, open->apply, open->key, &held);
}

static enum err is_combinable(struct engine *engine, struct bytes key, struct arena *arena,
			      bool *ret_is)
{
	struct combination combination;
	struct key_report report;
	struct spec_bases bases;
	enum err e = engine_report_key(engine, &engine->reader, engine->stamper->scope, key, arena,
				       &report);

	if (!e)
		e = spec_base_read(&engine->reader, key, arena, &bases);
	*ret_is = !e && report.live && spec_base_is_of_kind(&report.policy.subject) &&
		  combination_find(&report.state, &bases, &combination);
	return e;
}

/* While a round is under way, it will come to each hold anyway. */
static bool visit_hold(void *context, struct bytes key, struct bytes record)
{
	struct hold_job *job = context;
	struct engine *engine = job->job.engine;
	bool stays = !job->ends_all;
	struct held_record held;

	if (!held_record_decode(record, &held) || !combination_is_held(&held))
		return true;
	job->holds++;
	if (stays && (engine->combiner.is_in_round || engine->combiner.is_due))
		return false;
	arena_reset(&job->scratch);
	if (stays)
		job->e = is_combinable(engine, key, &job->scratch, &stays);
	if (!job->e && !stays && !arena_copy(&job->job.arena, key, &job->keys[job->count++]))
		job->e = fault(ERR_NOMEM, "a key");
	return !job->e && job->count < ENDS_PER_JOB;
}

/* AGAIN: no hold has to end, and the job ends without a commit. */
static enum err prepare_holds(struct job *base)
{
	struct hold_job *job = container_of(base, struct hold_job, job);
	struct engine *engine = base->engine;
	enum err e;

	job->count = job->holds = 0;
	job->ends_all = combiner_is_overdue(engine);
	arena_init(&job->scratch, KEY_ARENA_BYTES);
	e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), visit_hold, job);
	arena_fini(&job->scratch);
	if (e || job->e)
		return e ? e : job->e;
	engine->combiner.has_holds = job->holds > 0;
	return job->count ? held_index_load(engine) : ERR_AGAIN;
}

static enum err run_holds(struct job *base, struct space_apply *apply)
{
	struct hold_job *job = container_of(base, struct hold_job, job);
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < job->count; i++) {
		struct open_key open;

		e = key_open(base->engine->stamper, apply, job->keys[i], &open);
		if (!e)
			e = combination_hold_end(base->engine, &open, &job->were_held[i]);
		key_close(&open);
	}
	return e;
}

static void holds_done(struct job *base, enum err e)
{
	const struct hold_job *job = container_of(base, struct hold_job, job);
	struct engine *engine = base->engine;

	engine->combiner.is_reviewing = false;
	if (e)
		return;
	engine->combiner.has_given_up |= job->ends_all;
	for (size_t i = 0; i < job->count; i++)
		if (job->were_held[i])
			engine_notice(engine, NOTICE_SIBLINGS, NULL, job->keys[i], "");
	combination_holds_review(engine);
}

void combination_holds_review(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = prepare_holds, .run = run_holds, .done = holds_done};
	struct hold_job *job;

	if (!engine->combiner.has_holds || engine->combiner.is_reviewing)
		return;
	job = job_new(engine, &steps, sizeof(*job));
	engine->combiner.is_reviewing = job;
	if (job)
		job_add(&job->job);
}
