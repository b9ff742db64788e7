/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/recovery/lost_writes.h"

#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/resync/snapshot.h"
#include "sync/core/ledger/loss_record.h"

static enum err correct_base(struct space_apply *apply, enum group group,
			     const struct loss_record *record, const struct vector *theirs)
{
	struct vector vector = {0};
	int64_t revision = 0;
	struct bytes value = {0};
	bool found = false;
	enum err e = space_get_state(apply, record_base(group), &found, &value);

	if (!e)
		e = clock_decode_base(value, &revision, &vector);
	if (!e)
		e = loss_record_apply(record, theirs, &vector);
	if (!e)
		e = clock_replace_base(apply, group, revision, &vector);
	vector_fini(&vector);
	return e;
}

static enum err put_applied(struct space_apply *apply, enum group group, struct loss_record *record)
{
	struct buffer buffer = BUFFER_INIT(LOSS_RECORD_BYTES_MAX);

	record->groups &= ~(1U << group);
	return record->groups ? record_put(apply, record_named(LOSS_RECORD), &buffer,
					   loss_record_encode(record, &buffer))
			      : space_delete_state(apply, record_named(LOSS_RECORD));
}

enum err lost_writes_put(const struct engine *engine, struct space_apply *apply, enum group group,
			 const struct vector *theirs, bool *ret_is_corrected)
{
	static const struct vector none;
	struct loss_record record = {0};
	struct bytes value = {0};
	bool found = false;
	enum err e = space_get_state(apply, record_named(LOSS_RECORD), &found, &value);

	if (!e && found)
		e = loss_record_decode(value, &record);
	found = record.groups >> group & 1 && (theirs || !record.needs_peer) &&
		!mistake(&engine->config.ledger, MISTAKE_CLAIMS_LOST);
	if (!e && found)
		e = correct_base(apply, group, &record, theirs ? theirs : &none);
	if (!e && found)
		e = put_applied(apply, group, &record);
	if (!e)
		*ret_is_corrected = found;
	loss_record_fini(&record);
	return e;
}

enum err lost_writes_tell(struct engine *engine, enum group group, struct vector *told,
			  struct vector *ret_news)
{
	struct loss_record record = {0};
	struct arena arena;
	struct bytes value;
	enum err e =
		clock_tell(&engine->clock, group, store_settled(engine->store), told, ret_news);

	if (e || !recovery_is_due(engine, group))
		return e;
	arena_init(&arena, 2 * LOSS_RECORD_BYTES_MAX);
	e = record_get(&engine->reader, record_named(LOSS_RECORD), &arena, &value);
	if (!e)
		e = loss_record_decode(value, &record);
	if (!e)
		e = vector_subtract(told, &record.lost);
	if (!e)
		e = vector_subtract(ret_news, &record.lost);
	loss_record_fini(&record);
	arena_fini(&arena);
	return e;
}

/* --- lost values that no repair has recorded -------------------------------------------------- */

struct doubt_job {
	struct job job;
	enum group group;
	struct clock_step step;
};

static enum err put_doubts(struct job *base, struct space_apply *apply)
{
	struct doubt_job *job = container_of(base, struct doubt_job, job);

	job->step.first = space_revision(apply);
	job->step.last = job->step.first - 1;
	return clock_put_step(apply, job->group, &job->step);
}

/* After a failure, the next resync tries again. */
static void doubts_done(struct job *base, enum err e)
{
	struct doubt_job *job = container_of(base, struct doubt_job, job);

	if (e)
		return;
	e = clock_step(&base->engine->clock, job->group, &job->step);
	base->engine->clock_versions[job->group]++;
	if (e)
		engine_die(base->engine, e);
	else if (base->peer && !base->peer->answering)
		base->peer->has_open = true;
}

static void doubts_fini(struct job *base)
{
	vector_fini(&container_of(base, struct doubt_job, job)->step.delta);
}

void lost_writes_doubt(const struct snapshot *snapshot, struct engine_peer *asker)
{
	static const struct job_steps steps = {
		.run = put_doubts, .done = doubts_done, .fini = doubts_fini};
	struct doubt_job *job = job_new(snapshot->engine, &steps, sizeof(*job));
	enum err e;

	if (!job)
		return;
	job->job.peer = asker;
	job->group = snapshot->group;
	e = loss_record_mark_doubted(&snapshot->unreceived, &snapshot->engine->clock.self.site,
				     &job->step.delta);
	if (e)
		job_fail(&job->job, e);
	else
		job_add(&job->job);
}
