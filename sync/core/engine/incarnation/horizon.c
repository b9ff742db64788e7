/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/incarnation/horizon.h"

#include <sys/param.h>

#define RETRY_MS 1000 /* after a full disk */

struct close_job {
	struct job job;
	size_t count, size;
	struct peer_record records[];
};

static enum err prepare_close(struct job *base)
{
	struct close_job *job = container_of(base, struct close_job, job);
	const struct engine *engine = base->engine;

	job->count = 0;
	for (size_t i = 0; i < job->size; i++)
		if (engine->records[i].horizon != HORIZON_OPEN)
			job->records[job->count++] = engine->records[i];
	return ERR_OK;
}

static enum err write_close(struct job *base, struct space_apply *apply)
{
	struct close_job *job = container_of(base, struct close_job, job);
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < job->count; i++)
		e = peer_record_put(apply, &job->records[i]);
	return e;
}

void horizon_close(struct engine *engine)
{
	static const struct job_steps steps = {
		.prepare = prepare_close, .run = write_close, .is_due = true};
	struct close_job *job;
	bool was_open = false;

	for (size_t i = 0; i < engine->record_count; i++) {
		struct peer_record *record = &engine->records[i];

		if (record->horizon != HORIZON_OPEN)
			continue;
		record->horizon = store_settled(engine->store);
		was_open = true;
	}
	if (!was_open)
		return;
	job = job_new(engine, &steps, sizeof(*job) + engine->record_count * sizeof(*job->records));
	if (!job)
		return;
	job->size = engine->record_count;
	job_add(&job->job);
}

/* A new peer may be a copy of a known one, and know what that one was told.  It knows more only if
 * this server was rolled back to a time before they met.  The new twin of a site is one that the
 * hub has created again, so it knows nothing unless the site was rolled back. */
int64_t horizon_of_new_peer(const struct engine *engine)
{
	int64_t horizon = 0;

	for (size_t i = 0; engine->config.ledger.is_hub && i + 1 < engine->record_count; i++)
		horizon = MAX(horizon, engine->records[i].horizon);
	return horizon;
}

void horizon_agree(struct engine *engine, const struct site *peer, int64_t common)
{
	struct peer_record *record = peer_record_of(engine, peer);

	if (record->horizon < common)
		record->horizon = common;
}

struct open_job {
	struct job job;
	struct peer_record record;
};

/* As it is when the job runs: others write the record, too. */
static enum err prepare_open(struct job *base)
{
	struct peer_record *record = &container_of(base, struct open_job, job)->record;

	*record = *peer_record_of(base->engine, &record->site);
	record->horizon = HORIZON_OPEN;
	return ERR_OK;
}

static enum err write_open(struct job *base, struct space_apply *apply)
{
	return peer_record_put(apply, &container_of(base, struct open_job, job)->record);
}

static void open_done(struct job *base, enum err e)
{
	const struct open_job *job = container_of(base, struct open_job, job);

	if (!e)
		peer_record_of(base->engine, &job->record.site)->horizon = HORIZON_OPEN;
}

bool horizon_open(struct engine_peer *peer)
{
	static const struct job_steps steps = {
		.prepare = prepare_open, .run = write_open, .done = open_done};
	struct engine *engine = peer->engine;
	const struct peer_record *record = peer_record_of(engine, &peer->actor.site);
	int64_t now_ms = engine_now(engine);
	struct open_job *job;

	if (record->horizon == HORIZON_OPEN)
		return true;
	if (peer->opening_ms && now_ms - peer->opening_ms < RETRY_MS)
		return false;
	peer->opening_ms = now_ms;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return false;
	job->record.site = record->site;
	job_add(&job->job);
	return false;
}
