/* SPDX-License-Identifier: Apache-2.0 */
/* attach.c - an engine begins and ends its work on a store that may run already, for other engines
 * and for clients of its own space.
 *
 * The stamper comes into the hook that several share on the writer, between two writes.  What
 * clients wrote before has no meta: each such row is one write of this site at its revision, and
 * the vector counts it from here on.  For a first incarnation the op is the one that makes the
 * identity, without which nothing can be stamped (heal.c). */
#include "sync/core/engine/attach.h"

#include "sync/core/engine/incarnation/horizon.h"
#include "sync/core/engine/resync/readmit.h"
#include "sync/core/engine/succession.h"

/* What the watermark has reserved goes on, unless a former one knows better. */
static enum err run_attach(struct job *base, struct space_apply *apply)
{
	struct stamper *stamper = base->engine->stamper;
	struct actor self = identity_self(stamper->identity);
	struct watermark watermark;

	if (watermark_decode(base->engine->config.watermark, &watermark) &&
	    !actor_compare(&watermark.self, &self)) {
		stamper->reserved_from = watermark.from;
		stamper->reserved_end = watermark.end;
	}
	return stampers_attach(base->engine->config.stampers, stamper, space_revision(apply));
}

static void attach_done(struct job *base, enum err e)
{
	if (e)
		engine_die(base->engine, e);
	else
		heal_start(base->engine);
}

enum err attach_begin(struct engine *engine)
{
	static const struct job_steps steps = {.run = run_attach, .done = attach_done};
	struct job *job;

	horizon_close(engine);
	readmit_begin(engine);
	if (engine->config.stampers && engine->stamper->has_identity) {
		job = job_new(engine, &steps, sizeof(*job));
		if (!job)
			return ERR_NOMEM;
		job_add(job);
	} else {
		heal_start(engine);
	}
	return engine_is_over(engine) ? ERR_STORAGE : ERR_OK;
}

/* --- the end ---------------------------------------------------------------------------------- */

static enum err run_detach(struct job *base, struct space_apply *apply)
{
	struct engine *engine = base->engine;

	(void)apply;
	if (engine->stamper->is_attached)
		stampers_remove(engine->config.stampers, engine->stamper);
	engine->stamper->is_attached = false;
	return ERR_OK;
}

/* A full disk or a full queue refuses it: the next tick tries again.  If the store has stopped,
 * the hook keeps the stamper, which must therefore live until stampers_free(). */
static void detach_done(struct job *base, enum err e)
{
	struct engine *engine = base->engine;

	(void)e;
	if (!engine->stamper->is_attached)
		engine_enter(engine, PHASE_STOPPED);
}

void detach_go_on(struct engine *engine)
{
	static const struct job_steps steps = {
		.run = run_detach, .done = detach_done, .is_last = true};
	struct job *job;

	if (engine->phase != PHASE_STOPPING || engine->running)
		return;
	job = job_new(engine, &steps, sizeof(*job));
	if (job)
		job_add(job);
}

static void end_work(struct engine *engine, enum engine_phase phase)
{
	peers_end(engine);
	jobs_drop(engine);
	engine_enter(engine, phase);
}

void engine_stop(struct engine *engine)
{
	if (engine->phase > PHASE_DEAD)
		return;
	end_work(engine, PHASE_STOPPING);
	detach_go_on(engine);
}

/* --- a successor ------------------------------------------------------------------------------ */

bool engine_leave(struct engine *engine)
{
	if (engine->phase <= PHASE_DEAD) {
		engine->stamper->is_left = true;
		store_hold_move(engine->hold, INT64_MAX); /* there may be no successor for long */
		end_work(engine, PHASE_LEFT);
	}
	return !engine->running;
}

bool engine_is_succeeded(const struct engine *engine)
{
	return engine->stamper->is_left && !engine->running &&
	       !atomic_load(&engine->stamper->is_attached);
}
