/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/readmit.h"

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
		if (!e && !found)
			e = space_set_state(apply, record_cluster(group), cluster_of(engine));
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

bool readmit_takes_back(const struct engine *engine, enum group group, const struct state *ours,
			const struct state *theirs)
{
	if (!engine->cover.is_readmitted[group])
		return false;
	for (size_t i = 0; i < theirs->count; i++)
		if (state_has_uid(ours, theirs->births[i].uid))
			return false;
	return theirs->count > 0;
}
