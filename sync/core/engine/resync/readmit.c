/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/readmit.h"

#include "sync/core/engine/resync/cover.h"
#include "sync/core/ledger/unacked.h"

static bool is_twin_at_hub(const struct engine *engine)
{
	return engine->config.ledger.is_hub && engine->config.ledger.space.size;
}

static struct bytes cluster_of(const struct engine *engine)
{
	return bytes_of(engine->config.cluster.bytes, SITE_BYTES);
}

enum err readmit_load(struct engine *engine)
{
	struct arena arena;
	enum err e = ERR_OK;

	if (!is_twin_at_hub(engine) || mistake(&engine->config.ledger, MISTAKE_OLD_DELETES))
		return ERR_OK;
	/* An earlier change of namespaces is complete, so the vector is good for all of them. */
	if (!cover_is_mute(engine) && !cover_is_changing(engine))
		memcpy(engine->cover.before, engine->cover.now, sizeof(engine->cover.before));
	arena_init(&arena, KIB);
	for (int group = 0; !e && group < GROUPS; group++) {
		struct bytes recorded;

		e = record_get(&engine->reader, record_cluster(group), &arena, &recorded);
		if (!e && recorded.size && !bytes_equal(recorded, cluster_of(engine)))
			engine->cover.is_readmitted[group] = engine->cover.is_stale[group] = true;
	}
	arena_fini(&arena);
	return e;
}

enum err readmit_put_missing(const struct engine *engine, struct space_apply *apply)
{
	enum err e = ERR_OK;

	for (int group = 0; !e && is_twin_at_hub(engine) && group < GROUPS; group++) {
		struct bytes recorded;
		bool found;

		e = space_get_state(apply, record_cluster(group), &found, &recorded);
		if (e || found)
			continue;
		e = space_set_state(apply, record_cluster(group), cluster_of(engine));
		/* The earlier release kept no records of its deletes. */
		if (!e && group == GROUP_CORE && engine->stamper->has_identity)
			e = unacked_put_all(apply, atomic_load(&engine->stamper->written[group]));
	}
	return e;
}

static enum err run_put_missing(struct job *job, struct space_apply *apply)
{
	return readmit_put_missing(job->engine, apply);
}

void readmit_begin(struct engine *engine)
{
	static const struct job_steps steps = {.run = run_put_missing, .is_due = true};
	struct bytes recorded;
	struct arena arena;
	struct job *job = NULL;

	if (!is_twin_at_hub(engine) || !engine->stamper->has_identity)
		return;
	arena_init(&arena, KIB);
	if (!record_get(&engine->reader, record_cluster(GROUP_CORE), &arena, &recorded) &&
	    !recorded.size)
		job = job_new(engine, &steps, sizeof(*job));
	arena_fini(&arena);
	if (job)
		job_add(job);
}

enum err readmit_put_compared(const struct engine *engine, struct space_apply *apply,
			      enum group group)
{
	if (!engine->cover.is_readmitted[group])
		return ERR_OK;
	return space_set_state(apply, record_cluster(group), cluster_of(engine));
}

/* --- deletes that the site has acknowledged --------------------------------------------------- */

static int64_t newest_acked(const struct engine *engine)
{
	int64_t newest = 0;

	for (size_t i = 0; i < engine->record_count; i++)
		if (engine->records[i].acked[GROUP_CORE] > newest)
			newest = engine->records[i].acked[GROUP_CORE];
	return newest;
}

struct acked_job {
	struct job job;
	struct unacked_batch batch;
};

static enum err run_drop(struct job *base, struct space_apply *apply)
{
	return unacked_drop(apply, &container_of(base, struct acked_job, job)->batch);
}

/* After a failure or a full batch, the next tick looks again. */
static void drop_done(struct job *base, enum err e)
{
	if (e || container_of(base, struct acked_job, job)->batch.count == UNACKED_BATCH_MAX)
		base->engine->deletes_acked = 0;
}

void readmit_tick(struct engine *engine)
{
	static const struct job_steps steps = {.run = run_drop, .done = drop_done};
	int64_t acked = is_twin_at_hub(engine) ? newest_acked(engine) : 0;
	struct acked_job *job;
	enum err e;

	if (acked <= engine->deletes_acked ||
	    atomic_load(&engine->stamper->written[GROUP_CORE]) <= engine->deletes_acked)
		return;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return;
	job->batch.acked = engine->deletes_acked = acked;
	e = unacked_find_obsolete(&engine->reader, &job->batch);
	if (e)
		job_fail(&job->job, e);
	else if (job->batch.count)
		job_add(&job->job);
	else
		job_free(&job->job);
}

/* --- the comparison --------------------------------------------------------------------------- */

static bool has_only_other_objects(const struct state *ours, const struct state *theirs)
{
	for (size_t i = 0; i < theirs->count; i++)
		if (state_has_uid(ours, theirs->births[i].uid))
			return false;
	return theirs->count > 0;
}

enum err readmit_takes_back(const struct merge *merge, struct bytes key, const struct state *ours,
			    const struct state *theirs, bool *ret_takes)
{
	const struct engine *engine = merge->engine;
	const struct readmission *readmission = &merge->readmission;

	*ret_takes =
		engine->cover.is_readmitted[merge->group] && has_only_other_objects(ours, theirs);
	if (!*ret_takes || !readmission->knows_deletes)
		return ERR_OK;
	return unacked_has(merge->apply, key, readmission->acked, ret_takes);
}

/* A server that has not read what another one acknowledged may have objects of a clean-up. */
struct readmission readmit_prepare(const struct engine_peer *peer, enum group group)
{
	const struct engine *engine = peer->engine;
	int64_t acked;

	if (group != GROUP_CORE || !engine->cover.is_readmitted[group])
		return (struct readmission){.knows_deletes = false};
	acked = peer_record_of(engine, &peer->actor.site)->acked[group];
	return (struct readmission){.knows_deletes = acked == newest_acked(engine), .acked = acked};
}
