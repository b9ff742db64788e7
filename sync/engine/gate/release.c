/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/gate/release.h"

#include "shim/base/grow.h"
#include "sync/engine/gate/dependent.h"
#include "sync/engine/gate/gate.h"
#include "sync/engine/gate/verdict.h"
#include "sync/engine/key_report.h"

#define COMMIT_BYTES (8 * MIB)	    /* A commit ends with the group that reaches this size. */
#define COMMIT_BYTES_MAX (32 * MIB) /* The writer's memory is limited, so this splits a group. */
#define RECORDS_PER_MS 4	    /* This rate keeps the scans to a small part of the time. */

struct release_job {
	struct job job;
	struct arena plan;
	struct arena scratch;
	struct ordered_change *changes;
	size_t count;
	size_t capacity;
	size_t selected;	 /* The commit applies the first changes. */
	struct bytes unreadable; /* a key that the previous run could not apply */
	struct bytes rejected[PAGE_KEYS_MAX];
	size_t rejected_count;
	size_t rejected_bytes;
	enum err e;
	released_fn *fn;
	void *context;
};

/* --- planning --------------------------------------------------------------------------------- */

static enum err can_be_met(struct release_job *job, const struct prerequisite *prerequisite,
			   bool *ret_can)
{
	struct engine *engine = job->job.engine;
	struct held_record held;
	struct apply_row row;
	enum err e;

	arena_reset(&job->scratch);
	if (held_index_has(engine->held_index, prerequisite->key, prerequisite->effect)) {
		e = held_record_read(&engine->reader, prerequisite->key, &job->scratch, &held);
		*ret_can = dependent_is_held(&held);
		return e;
	}
	e = gate_read_row(engine, prerequisite->key, &job->scratch, &row);
	return e ? e
		 : effect_is_visible(prerequisite->effect, key_shown(&row), &job->scratch, ret_can);
}

static enum err add_change(struct release_job *job, struct bytes key,
			   const struct held_record *held)
{
	struct ordered_change change = {0};
	struct prerequisite prerequisite;
	struct bytes list = held->with;
	struct shown values[2];
	bool is_destructive = false;
	enum err e = ERR_OK;

	while (!e && !is_destructive && dependent_take(&list, &prerequisite)) {
		bool can = true;

		e = can_be_met(job, &prerequisite, &can);
		change.is_blocked |= !can;
		is_destructive = !can && (prerequisite.effect & EFFECT_STRICT) &&
				 !held_index_has(job->job.engine->held_index, prerequisite.key,
						 prerequisite.effect);
	}
	if (!e)
		e = held_values_read(job->job.engine, key, &job->scratch, values);
	if (!e)
		e = effects_of_change(values[0], values[1], &job->scratch, &change.effects);
	if (!e)
		e = effects_keep(&change.effects, &job->plan);
	if (e)
		return e;
	change.bytes = key.size + held->with.size + values[0].value.size + values[1].value.size;
	if (!arena_copy(&job->plan, key, &change.key) ||
	    (job->count == job->capacity &&
	     !grow_in_arena(&job->plan, &job->changes, &job->capacity, 64, sizeof(change))))
		return fault(ERR_NOMEM, "%zu dependent changes", job->count);
	job->changes[job->count++] = change;
	if (is_destructive && values[0].present && job->rejected_count < PAGE_KEYS_MAX &&
	    job->rejected_bytes < COMMIT_BYTES) {
		job->rejected[job->rejected_count++] = change.key;
		job->rejected_bytes += change.bytes;
	}
	return ERR_OK;
}

static bool visit_record(void *context, struct bytes key, struct bytes record)
{
	struct release_job *job = context;
	struct held_record held;

	if (held_record_decode(record, &held) && dependent_is_held(&held))
		job->e = add_change(job, key, &held);
	return !job->e;
}

static void select_changes(struct release_job *job)
{
	size_t bytes = 0, group = 0;

	for (size_t i = 0; i < job->count; i++) {
		const struct ordered_change change = job->changes[i];

		if (bytes >= (change.group == group ? COMMIT_BYTES_MAX : COMMIT_BYTES))
			return;
		if (change.is_blocked)
			continue;
		job->changes[job->selected++] = change;
		bytes += change.bytes;
		group = change.group;
	}
}

/* AGAIN: there is nothing to apply, and the job ends without a commit. */
static enum err prepare_release(struct job *base)
{
	struct release_job *job = container_of(base, struct release_job, job);
	struct engine *engine = base->engine;
	int64_t readable = engine_revision(engine);
	enum err e;

	if (job->unreadable.size)
		return ERR_OK;
	job->count = job->selected = job->rejected_count = job->rejected_bytes = 0;
	e = held_index_build(engine);
	if (!e)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), visit_record,
				   job);
	if (!e)
		e = job->e ? job->e : change_order_sort(job->changes, job->count);
	if (e)
		return e;
	select_changes(job);
	if (job->rejected_count)
		return ERR_OK;
	/* A client's write that was not readable yet may have changed a record. */
	engine->held_index->is_settled =
		!job->selected && atomic_load(&engine->stamper->written[GROUP_CORE]) <= readable;
	return job->selected ? ERR_OK : ERR_AGAIN;
}

/* --- on the writer ---------------------------------------------------------------------------- */

/* If the key cannot be applied, the commit is undone, because other changes may need the key. */
static enum err release_key(struct release_job *job, struct space_apply *apply, struct bytes key)
{
	struct engine *engine = job->job.engine;
	struct held_record held;
	struct open_key open;
	enum err e = held_record_get(engine->stamper, apply, key, &held);

	if (e || !dependent_is_held(&held))
		return e ? e : ERR_AGAIN;
	if (job->unreadable.size) {
		held.why = BYTES_LITERAL("the local apiserver cannot read the object");
		held.with = bytes_of(NULL, 0);
		return held_record_put(engine->stamper, apply, key, &held);
	}
	e = key_open(engine->stamper, apply, key, &open);
	if (!e)
		e = space_note(apply, key);
	if (!e)
		e = show_dependent(engine, &open);
	key_close(&open);
	if (e != ERR_MALFORMED)
		return e;
	job->unreadable = key;
	return ERR_OVERTAKEN;
}

static enum err reject_key(struct engine *engine, struct space_apply *apply, struct bytes key)
{
	struct held_record held;
	struct open_key open;
	enum err e = held_record_get(engine->stamper, apply, key, &held);

	if (e || !dependent_is_held(&held))
		return e ? e : ERR_AGAIN;
	e = key_open(engine->stamper, apply, key, &open);
	if (!e)
		e = verdict_apply(engine, VERDICT_REJECT, &open);
	key_close(&open);
	return e;
}

static enum err run_release(struct job *base, struct space_apply *apply)
{
	struct release_job *job = container_of(base, struct release_job, job);
	enum err e = ERR_OK;

	if (job->unreadable.size)
		return release_key(job, apply, job->unreadable);
	for (size_t i = 0; !e && i < job->selected; i++)
		e = release_key(job, apply, job->changes[i].key);
	for (size_t i = 0; !e && i < job->rejected_count; i++)
		e = reject_key(base->engine, apply, job->rejected[i]);
	return e;
}

/* --- the job ---------------------------------------------------------------------------------- */

static void release_done(struct job *base, enum err e)
{
	struct release_job *job = container_of(base, struct release_job, job);
	released_fn *fn = job->fn;

	job->fn = NULL;
	for (size_t i = 0; !e && !job->unreadable.size && i < job->rejected_count; i++)
		engine_notice(base->engine, NOTICE_DECIDED, NULL, job->rejected[i],
			      "the pending change was rejected, because a change that it needs "
			      "was rejected or replaced");
	if (!e)
		release_dependents(base->engine, fn, job->context);
	else if (fn)
		fn(job->context, e == ERR_AGAIN ? ERR_OK : e, job->count);
}

static void release_fini(struct job *base)
{
	struct release_job *job = container_of(base, struct release_job, job);

	if (job->fn)
		job->fn(job->context, ERR_STOPPED, 0);
	arena_fini(&job->plan);
	arena_fini(&job->scratch);
}

void release_dependents(struct engine *engine, released_fn *fn, void *context)
{
	static const struct job_steps steps = {.prepare = prepare_release,
					       .run = run_release,
					       .done = release_done,
					       .fini = release_fini};
	struct release_job *job = NULL;

	if (held_index_applies(engine) && !engine_is_over(engine))
		job = job_new(engine, &steps, sizeof(*job));
	if (!job) {
		if (fn)
			fn(context, engine_is_over(engine) ? ERR_STOPPED : ERR_OK, 0);
		return;
	}
	arena_init(&job->plan, HELD_INDEX_BYTES_MAX);
	arena_init(&job->scratch, KEY_ARENA_BYTES);
	job->fn = fn;
	job->context = context;
	job_add(&job->job);
}

static bool is_due(const struct engine *engine, const struct held_index *index)
{
	if (index->is_settled &&
	    index->notes_changed == atomic_load(&engine->stamper->notes_changed))
		return false;
	return engine_now(engine) - index->built_ms >=
	       (int64_t)(index->record_count / RECORDS_PER_MS);
}

void release_tick(struct engine *engine)
{
	if (engine_is_ready(engine) && !engine_has_jobs(engine) && engine->stamper->has_held &&
	    (!engine->held_index || is_due(engine, engine->held_index)))
		release_dependents(engine, NULL, NULL);
}
