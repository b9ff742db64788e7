/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/decide.h"

#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/held_record.h"
#include "sync/core/ledger/lost_edits.h"

#include <stdio.h>

struct decide_job {
	struct job job;
	struct decision decision; /* in the job's arena */
	decided_fn *fn;		  /* NULL once called */
	void *context;
	char why[DECISION_WHY_BYTES];
};

/* --- on the writer ---------------------------------------------------------------------------- */

/* One row; deleted: a deletion, whatever the value is. */
static enum err decide_write(struct engine *engine, struct space_apply *apply,
			     const struct decision *decision, const struct apply_row *row,
			     bool deleted)
{
	struct stamp_row stamped = {
		.key = decision->key,
		.old_meta = row->is_lost ? bytes_of(NULL, 0) : row->meta,
		.old_value = row->kv.value,
		.old_present = row->live && !row->is_lost,
		.rule = rules_find(engine->stamper->scope->view.rules, decision->key),
		.tombstone = deleted,
		.value = deleted ? bytes_of(NULL, 0) : decision->value,
		.revision = space_revision(apply),
	};
	struct space_row made = {
		.kv = {.key = decision->key, .value = decision->value, .lease = row->kv.lease},
		.is_deleted = deleted,
		.is_visible = row->live,
		.is_own = true};
	const struct write_closes *closes = decision->is_automatic ? NULL : &decision->closes;
	enum group group;
	/* A value that does not replicate is never stamped, because it would be sent.  The deletion
	 * of a state that peers have is stamped, whatever the rules say. */
	bool is_stamped = scope_tells(engine->stamper->scope, decision->key,
				      deleted ? row->meta : bytes_of(NULL, 0), &group);
	enum err e = is_stamped
			     ? stamper_decide(engine->stamper, apply, &stamped, closes, &made.meta)
			     : held_record_drop(engine->stamper, apply, decision->key);

	if (!e && deleted && !is_stamped && stamped.old_present)
		e = deleted_note(engine->stamper, apply, decision->key, row->kv.value, true);
	return e ? e : space_write(apply, &made);
}

static enum err put(struct engine *engine, struct space_apply *apply,
		    const struct decision *decision, struct apply_row *row, struct arena *arena)
{
	bool is_other;
	enum err e = key_has_other_object(row, decision->value, arena, &is_other);

	if (!e && is_other) {
		e = decide_write(engine, apply, decision, row, true);
		if (!e)
			e = space_next_revision(apply);
		if (!e)
			e = space_get(apply, decision->key, row);
	}
	return e ? e : decide_write(engine, apply, decision, row, false);
}

static enum err acknowledge(struct engine *engine, struct space_apply *apply,
			    const struct decision *decision)
{
	const struct lost_key key = {engine->stamper, apply, decision->key};

	return decision->is_automatic ? ERR_OK : lost_edits_note_decision(&key);
}

enum err decide_anew(struct engine *engine, struct space_apply *apply, struct decision *decision)
{
	struct apply_row row;
	enum err e = space_next_revision(apply);

	if (!e)
		e = space_get(apply, decision->key, &row);
	if (e || row.is_lost)
		return e ? e : ERR_MALFORMED;
	decision->value = row.kv.value;
	e = decide_write(engine, apply, decision, &row, !row.live);
	return e ? e : acknowledge(engine, apply, decision);
}

enum err decide_value(struct engine *engine, struct open_key *open, struct shown value)
{
	const struct decision decision = {
		.key = open->key, .value = value.value, .closes = {.all = true, .birth = true}};
	enum err e = space_next_revision(open->apply);

	if (e)
		return e;
	return value.present ? put(engine, open->apply, &decision, &open->row, &open->arena)
			     : decide_write(engine, open->apply, &decision, &open->row, true);
}

enum err decide_delete(struct engine *engine, struct space_apply *apply, struct bytes key)
{
	const struct decision decision = {.key = key, .is_automatic = true};
	struct apply_row row;
	enum err e = space_next_revision(apply);

	if (!e)
		e = space_get(apply, key, &row);
	return e ? e : decide_write(engine, apply, &decision, &row, true);
}

/* --- the job ---------------------------------------------------------------------------------- */

static enum err check_readable(struct decide_job *job, struct open_key *open)
{
	const struct decision *decision = &job->decision;
	struct bytes why;
	enum err e;

	if (decision->is_forced)
		reads_overrule(job->job.engine, decision->value);
	e = reads_check_decision(job->job.engine, open, decision->value, decision->is_foreign,
				 &why);
	if (e || !why.size)
		return e;
	snprintf(job->why, sizeof(job->why), "%.*s", (int)why.size, (const char *)why.data);
	return ERR_MALFORMED;
}

static enum err run_decide(struct job *base, struct space_apply *apply)
{
	struct decide_job *job = container_of(base, struct decide_job, job);
	const struct decision *decision = &job->decision;
	struct open_key open;
	enum err e = key_open(base->engine->stamper, apply, decision->key, &open);

	if (!e && open.row.newest_revision != decision->seen)
		e = ERR_AGAIN;
	if (!e && decision->kind == DECISION_PUT)
		e = check_readable(job, &open);
	if (!e)
		e = decision->kind == DECISION_PUT
			    ? put(base->engine, apply, decision, &open.row, &open.arena)
			    : decide_write(base->engine, apply, decision, &open.row, true);
	key_close(&open);
	return e ? e : acknowledge(base->engine, apply, decision);
}

static void answer(struct decide_job *job, enum err e)
{
	decided_fn *fn = job->fn;

	job->fn = NULL;
	if (fn && job->decision.ret_why)
		memcpy(*job->decision.ret_why, job->why, sizeof(job->why));
	if (fn)
		fn(job->context, e);
}

static void decide_done(struct job *base, enum err e)
{
	static const char *const texts[] = {
		[DECISION_PUT] = "wrote a new version",
		[DECISION_DELETE] = "deleted the object",
	};
	struct decide_job *job = container_of(base, struct decide_job, job);

	if (!e && !job->decision.is_automatic)
		engine_notice(base->engine, NOTICE_DECIDED, NULL, job->decision.key,
			      texts[job->decision.kind]);
	answer(job, e);
}

static void decide_fini(struct job *base)
{
	answer(container_of(base, struct decide_job, job), ERR_STOPPED);
}

static bool copy_id(struct arena *arena, const struct column_id *id,
		    const struct column_id **ret_id)
{
	struct column_id *copy = arena_new(arena, struct column_id);

	if (!copy)
		return false;
	*copy = *id;
	*ret_id = copy;
	return arena_copy(arena, id->field, &copy->field) &&
	       arena_copy(arena, id->sub, &copy->sub) && arena_copy(arena, id->entry, &copy->entry);
}

static bool copy_decision(struct arena *arena, const struct decision *from, struct decision *into)
{
	const struct column_id **columns =
		arena_calloc(arena, from->closes.count + 1, sizeof(const struct column_id *));

	*into = *from;
	into->closes.columns = columns;
	if (!columns || !arena_copy(arena, from->key, &into->key) ||
	    !arena_copy(arena, from->value, &into->value))
		return false;
	for (size_t i = 0; i < from->closes.count; i++)
		if (!copy_id(arena, from->closes.columns[i], &columns[i]))
			return false;
	return true;
}

enum err engine_decide(struct engine *engine, const struct decision *decision, decided_fn *fn,
		       void *context)
{
	static const struct job_steps steps = {
		.run = run_decide, .done = decide_done, .fini = decide_fini};
	struct decide_job *job;

	if (engine_is_over(engine))
		return ERR_STOPPED;
	if (!engine_is_ready(engine))
		return ERR_BUSY;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return ERR_NOMEM;
	if (!copy_decision(&job->job.arena, decision, &job->decision)) {
		job_free(&job->job);
		return fault(ERR_NOMEM, "a decision of %zu bytes", decision->value.size);
	}
	job->fn = fn;
	job->context = context;
	job_add(&job->job);
	return ERR_OK;
}
