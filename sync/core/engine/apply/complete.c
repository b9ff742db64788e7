/* SPDX-License-Identifier: Apache-2.0 */
/* complete.c - deletions that no apiserver completes.
 *
 * An apiserver removes an object in the update that takes its last finalizer.  Where two sites took
 * one each, no update took the last: the merged object is free to go and nobody lets it. */
#include "shim/base/grow.h"
#include "sync/core/engine/apply/merge.h"

/* --- on the writer ---------------------------------------------------------------------------- */

bool complete_is_ours(const struct engine *engine)
{
	return engine->config.ledger.is_hub || !engine->stamper->scope->site_count;
}

enum err complete_note(struct space_apply *apply, const struct due *due, struct arena *arena)
{
	const struct bytes parts[] = {bytes_of(&due->revision, sizeof(due->revision)), due->key};
	struct bytes value;

	if (!join_in_arena(arena, parts, 2, &value))
		return fault(ERR_NOMEM, "the record of a key whose deletion is due");
	return space_set_state(apply, record_of_key(RECORD_DUE, due->key), value);
}

enum err complete_note_shown(struct engine *engine, struct open_key *open)
{
	const struct due due = {.key = open->key, .revision = space_revision(open->apply)};

	if (!complete_is_ours(engine))
		return ERR_OK;
	atomic_store(&engine->stamper->has_due, true);
	return complete_note(open->apply, &due, &open->arena);
}

/* --- the record, when it is done -------------------------------------------------------------- */

struct forget_job {
	struct job job;
	struct bytes key;
};

static enum err run_forget(struct job *base, struct space_apply *apply)
{
	return space_delete_state(
		apply, record_of_key(RECORD_DUE, container_of(base, struct forget_job, job)->key));
}

static void forget(struct engine *engine, struct bytes key)
{
	static const struct job_steps steps = {.run = run_forget, .is_due = true};
	struct forget_job *job = job_new(engine, &steps, sizeof(*job));

	if (!job)
		return;
	if (arena_copy(&job->job.arena, key, &job->key))
		job_add(&job->job);
	else
		job_fail(&job->job, fault(ERR_NOMEM, "the name of a record"));
}

/* --- completing ------------------------------------------------------------------------------- */

struct complete_job {
	struct job job;
	struct bytes key; /* the site's */
	struct compare compare;
	struct request request;
};

static struct job *complete_new(struct engine *engine, const struct due *due);

/* A full disk: later again, for no other merge finds the object due. */
static void complete_done(struct job *base, enum err e)
{
	const struct complete_job *job = container_of(base, struct complete_job, job);
	const struct due due = {.key = job->key, .revision = job->compare.number};
	struct job *next = e ? complete_new(base->engine, &due) : NULL;

	if (next)
		job_later(next);
	if (e)
		return;
	if (base->op.out.txn.succeeded)
		engine_notice(base->engine, NOTICE_COMPLETED, NULL, job->key, "");
	forget(base->engine, job->key);
}

static struct job *complete_new(struct engine *engine, const struct due *due)
{
	static const struct job_steps steps = {.done = complete_done};
	struct complete_job *job = job_new(engine, &steps, sizeof(*job));
	struct bytes key = {0};

	if (!job)
		return NULL;
	if (!arena_copy(&job->job.arena, due->key, &job->key) ||
	    space_outside(&engine->stamper->space, job->key, &job->job.arena, &key)) {
		job_fail(&job->job, fault(ERR_NOMEM, "a key"));
		return NULL;
	}
	job->compare = (struct compare){
		.result = COMPARE_EQUAL,
		.target = COMPARE_MOD,
		.key = key,
		.number = due->revision,
	};
	job->request = (struct request){.kind = REQUEST_DELETE, .as.delete_range.key = key};
	job->job.op.kind = OP_TXN;
	job->job.op.in.txn = (struct txn_op){
		.compares = &job->compare,
		.compare_count = 1,
		.success = &job->request,
		.success_count = 1,
	};
	return &job->job;
}

void complete_due(struct engine *engine, const struct merge *merge)
{
	for (size_t i = 0; i < merge->due_count; i++) {
		struct job *job = complete_new(engine, &merge->due[i]);

		if (job)
			job_add(job);
	}
}

static bool take_noted(void *context, struct bytes name, struct bytes value)
{
	struct engine *engine = context;
	struct due due;
	struct job *job;

	(void)name;
	if (value.size <= sizeof(due.revision))
		return true;
	memcpy(&due.revision, value.data, sizeof(due.revision));
	due.key = bytes_of(value.data + sizeof(due.revision), value.size - sizeof(due.revision));
	job = complete_new(engine, &due);
	if (job)
		job_later(job);
	return job != NULL;
}

void complete_noted(struct engine *engine)
{
	enum err e = records_scan(&engine->reader, RECORD_DUE, take_noted, engine);

	if (e)
		engine_die(engine, e);
}

/* The note can be read when its job is done. */
void complete_tick(struct engine *engine)
{
	if (!engine->running && atomic_exchange(&engine->stamper->has_due, false))
		complete_noted(engine);
}
