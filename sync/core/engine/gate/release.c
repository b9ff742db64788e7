/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/release.h"

#include "shim/base/grow.h"
#include "sync/core/engine/gate/ancestors.h"
#include "sync/core/engine/gate/dependent.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/engine/gate/withdrawals.h"
#include "sync/core/engine/key_report.h"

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
	struct bytes container;	 /* a namespace or definition to reject with its contents */
	struct bytes *rejected;
	size_t rejected_capacity;
	size_t rejected_count;
	size_t rejected_bytes;
	struct release_counts counts; /* includes the earlier jobs of this release */
	bool awaits_owner;	      /* An owner can return without a change to any record. */
	enum err e;
	released_fn *fn;
	void *context;
};

/* --- planning --------------------------------------------------------------------------------- */

/* An object that the peer has deleted too needs no protection. */
static enum err is_met(struct release_job *job, const struct prerequisite *prerequisite,
		       bool is_protection, bool *ret_is)
{
	struct lifecycle merged;
	struct shown values[2];
	enum err e = held_values_read(job->job.engine, prerequisite->key, &job->scratch, values);

	if (!e)
		e = effect_is_visible(prerequisite->effect, values[0], &job->scratch, ret_is);
	if (e || *ret_is || !is_protection)
		return e;
	e = lifecycle_read(values[1].value, &job->scratch, &merged);
	*ret_is = !e && (!values[1].present || (merged.is_terminating && !merged.claim.uid.size));
	return e;
}

/* The sort finds out whether a prerequisite that is a dependent change itself can be applied. */
static enum err check_prerequisites(struct release_job *job, struct bytes list, bool deletes,
				    struct ordered_change *change, bool *ret_is_destructive)
{
	struct engine *engine = job->job.engine;
	struct prerequisite prerequisite;
	struct effects awaited = {0};
	size_t capacity = 0;
	enum err e = ERR_OK;

	while (!e && !*ret_is_destructive && dependent_take(&list, &prerequisite)) {
		const struct held_effect *other =
			held_index_find(engine->held_index, prerequisite.key, prerequisite.effect);
		bool is_strict = prerequisite.effect & EFFECT_STRICT, can_be_met = false;
		struct held_record held;

		arena_reset(&job->scratch);
		if (prerequisite.effect && bytes_equal(prerequisite.key, change->key))
			continue;
		if (other && other->is_withdrawn)
			other = NULL;
		if (!other) {
			e = is_met(job, &prerequisite, is_strict && deletes, &can_be_met);
			*ret_is_destructive = is_strict && !can_be_met;
		} else if (!other->has_lost) {
			e = held_record_read(&engine->reader, other->key, &job->scratch, &held);
			can_be_met = !e && dependent_is_held(&held);
		}
		change->is_blocked |= !can_be_met;
		if (!other || !can_be_met)
			continue;
		if (awaited.count == capacity &&
		    !grow_in_arena(&job->plan, &awaited.list, &capacity, 1, sizeof(uint64_t)))
			return fault(ERR_NOMEM, "%zu prerequisites", awaited.count);
		awaited.list[awaited.count++] = prerequisite.effect;
	}
	return e ? e : effects_append(&change->effects.needs, awaited, &job->plan);
}

static enum err add_rejection(struct release_job *job, struct bytes key, size_t bytes)
{
	if (job->rejected_bytes >= COMMIT_BYTES)
		return ERR_OK;
	if ((job->rejected_count == job->rejected_capacity &&
	     !grow_in_arena(&job->plan, &job->rejected, &job->rejected_capacity, 64,
			    sizeof(key))) ||
	    !arena_copy(&job->plan, key, &job->rejected[job->rejected_count]))
		return fault(ERR_NOMEM, "%zu rejections", job->rejected_count);
	job->rejected_count++;
	job->rejected_bytes += bytes;
	return ERR_OK;
}

static enum err add_change(struct release_job *job, struct bytes key,
			   const struct held_record *held)
{
	struct ordered_change change = {.key = key};
	struct shown values[2];
	bool is_destructive = false;
	enum err e;

	arena_reset(&job->scratch);
	e = held_values_read(job->job.engine, key, &job->scratch, values);
	if (!e)
		e = effects_of_change(values[0], values[1], &job->scratch, &change.effects);
	if (!e)
		e = effects_keep(&change.effects, &job->plan);
	if (!e && dependent_lists(held->prerequisites, key))
		e = ancestors_is_garbage(job->job.engine, values[1], &job->scratch,
					 &change.is_blocked);
	job->awaits_owner |= change.is_blocked;
	if (!e)
		e = check_prerequisites(job, held->prerequisites, held->deletes, &change,
					&is_destructive);
	if (e)
		return e;
	change.bytes =
		key.size + held->prerequisites.size + values[0].value.size + values[1].value.size;
	if (!arena_copy(&job->plan, key, &change.key) ||
	    (job->count == job->capacity &&
	     !grow_in_arena(&job->plan, &job->changes, &job->capacity, 64, sizeof(change))))
		return fault(ERR_NOMEM, "%zu dependent changes", job->count);
	if (dependent_is_held(held))
		job->changes[job->count++] = change;
	if (!is_destructive || !values[0].present)
		return ERR_OK;
	if (held->cause != HELD_GUARDED || held->with.size)
		return add_rejection(job, key, change.bytes);
	job->container = change.key;
	return ERR_OK;
}

/* An unfit or staged change is left alone until it is approved, which makes it a dependent one. */
static bool follows_prerequisites(const struct held_record *held)
{
	return dependent_is_held(held) || (held->prerequisites.size && held->cause != HELD_UNFIT &&
					   held->cause != HELD_STAGED);
}

static bool visit_record(void *context, struct bytes key, struct bytes record)
{
	struct release_job *job = context;
	struct held_record held;

	if (!held_record_decode(record, &held))
		return true;
	if (held.cause == HELD_GUARDED)
		job->e = held_record_read_needs(&job->job.engine->reader, key, &job->plan, &held);
	if (!job->e && follows_prerequisites(&held))
		job->e = add_change(job, key, &held);
	return !job->e;
}

static bool visit_contents(void *context, struct bytes key, struct bytes record)
{
	struct release_job *job = context;
	struct held_record held;

	if (held_record_decode(record, &held) && held.cause == HELD_GUARDED &&
	    bytes_equal(held.with, job->container))
		job->e = add_rejection(job, key, key.size + record.size);
	return !job->e;
}

/* Other rejections wait for the next commit.  Contents that exceed this one stay pending. */
static enum err reject_container(struct release_job *job)
{
	enum err e;

	job->rejected_count = job->rejected_bytes = 0;
	e = add_rejection(job, job->container, 0);
	if (!e)
		e = engine_records(&job->job.engine->reader, RECORD_HELD, bytes_of(NULL, 0),
				   visit_contents, job);
	return e ? e : job->e;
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
	job->container = bytes_of(NULL, 0);
	e = held_index_build(engine);
	if (!e)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), visit_record,
				   job);
	if (!e)
		e = job->e ? job->e : change_order_sort(job->changes, job->count);
	if (!e && job->container.size)
		e = reject_container(job);
	if (e)
		return e;
	select_changes(job);
	if (job->rejected_count)
		return ERR_OK;
	/* A client's write that was not readable yet may have changed a record. */
	engine->held_index->is_settled =
		!job->selected && !job->awaits_owner &&
		atomic_load(&engine->stamper->written[GROUP_CORE]) <= readable;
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
		held.prerequisites = bytes_of(NULL, 0);
		e = held_record_put(engine->stamper, apply, key, &held);
	}
	if (e)
		return e;
	e = key_open(engine->stamper, apply, key, &open);
	if (!e)
		e = space_note(apply, key);
	if (!e)
		e = job->unreadable.size ? show_hold_unreadable(engine, &open, &(bool){false})
					 : show_dependent(engine, &open);
	key_close(&open);
	if (e != ERR_MALFORMED || job->unreadable.size)
		return e;
	job->unreadable = key;
	return ERR_OVERTAKEN;
}

static enum err reject_key(struct engine *engine, struct space_apply *apply, struct bytes key)
{
	struct held_record held;
	struct open_key open;
	enum err e = held_record_get(engine->stamper, apply, key, &held);

	if (e || (!follows_prerequisites(&held) && held.cause != HELD_GUARDED))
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

static void add_job(struct engine *engine, released_fn *fn, void *context,
		    struct release_counts counts);

static void release_done(struct job *base, enum err e)
{
	struct release_job *job = container_of(base, struct release_job, job);
	released_fn *fn = job->fn;

	job->fn = NULL;
	for (size_t i = 0; !e && !job->unreadable.size && i < job->rejected_count; i++) {
		job->counts.rejected++;
		engine_notice(base->engine, NOTICE_DECIDED, NULL, job->rejected[i],
			      "the pending change was rejected, because a change that it needs "
			      "was rejected or replaced");
	}
	job->counts.waiting = job->count;
	if (!e)
		add_job(base->engine, fn, job->context, job->counts);
	else if (fn)
		fn(job->context, e == ERR_AGAIN ? ERR_OK : e, job->counts);
}

static void release_fini(struct job *base)
{
	struct release_job *job = container_of(base, struct release_job, job);

	if (job->fn)
		job->fn(job->context, ERR_STOPPED, job->counts);
	arena_fini(&job->plan);
	arena_fini(&job->scratch);
}

static void add_job(struct engine *engine, released_fn *fn, void *context,
		    struct release_counts counts)
{
	static const struct job_steps steps = {.prepare = prepare_release,
					       .run = run_release,
					       .done = release_done,
					       .fini = release_fini};
	struct release_job *job = NULL;

	if (engine_has_controllers(engine) && !engine_is_over(engine))
		job = job_new(engine, &steps, sizeof(*job));
	if (!job) {
		if (fn)
			fn(context, engine_is_over(engine) ? ERR_STOPPED : ERR_OK, counts);
		return;
	}
	arena_init(&job->plan, HELD_INDEX_BYTES_MAX);
	arena_init(&job->scratch, KEY_ARENA_BYTES);
	job->fn = fn;
	job->context = context;
	job->counts = counts;
	job_add(&job->job);
}

void release_dependents(struct engine *engine, released_fn *fn, void *context)
{
	add_job(engine, fn, context, (struct release_counts){0});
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
	const struct held_index *index;

	if (!engine_is_ready(engine) || engine_has_jobs(engine))
		return;
	withdrawals_expire(engine);
	index = engine->held_index;
	if ((engine->stamper->has_held ||
	     (index && (index->protections || index->by_effect.count > index->effect_count))) &&
	    (!index || is_due(engine, index)))
		release_dependents(engine, NULL, NULL);
}
