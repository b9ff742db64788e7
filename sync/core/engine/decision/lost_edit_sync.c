/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/decision/lost_edit_sync.h"

#include "sync/core/engine/internal.h"
#include "sync/core/engine/review/conflict_review.h"
#include "sync/core/ledger/lost_table.h"

#include <sys/param.h>

#define PAUSE_MS 2000 /* After a change, counting reads a record for each conflict. */

struct table_job {
	struct job job;
	struct bytes table;
	decided_fn *fn; /* NULL once called */
	void *context;
};

static enum err run_merge(struct job *base, struct space_apply *apply)
{
	struct lost_update update;
	struct lost_table more = {0};
	enum err e = lost_update_begin(&update, base->engine->stamper, apply);

	if (!e)
		e = lost_table_decode(container_of(base, struct table_job, job)->table,
				      &update.arena, &more);
	update.table.floor = MAX(update.table.floor, more.floor);
	for (size_t i = 0; i < more.count; i++)
		lost_table_add(&update.table, &more.entries[i]);
	return lost_update_end(&update, e);
}

static void merge_done(struct job *base, enum err e)
{
	struct table_job *job = container_of(base, struct table_job, job);
	decided_fn *fn = job->fn;

	job->fn = NULL;
	base->engine->lost_edits_due_ms = 0;
	if (fn)
		fn(job->context, e);
}

static void merge_fini(struct job *base)
{
	merge_done(base, ERR_STOPPED);
}

enum err lost_edit_sync_merge(struct engine *engine, struct bytes table, decided_fn *fn,
			      void *context)
{
	const struct job_steps steps = {
		.run = run_merge, .done = merge_done, .fini = merge_fini, .is_due = !fn};
	struct table_job *job;

	if (!engine_is_ready(engine))
		return engine_is_over(engine) ? ERR_STOPPED : ERR_BUSY;
	job = job_new(engine, &steps, sizeof(*job));
	if (!job)
		return ERR_NOMEM;
	if (!arena_copy(&job->job.arena, table, &job->table)) {
		job_free(&job->job);
		return fault(ERR_NOMEM, "the table of lost edits");
	}
	job->fn = fn;
	job->context = context;
	job_add(&job->job);
	return ERR_OK;
}

enum err lost_edit_sync_write_hello(struct engine *engine, struct arena *arena, struct hello *hello)
{
	struct bytes table;
	enum err e = lost_table_read_bytes(&engine->reader, arena, &table);

	if (!e)
		hello->lost_edits_digest = lost_table_digest(table);
	return e;
}

void lost_edit_sync_receive(struct engine_peer *peer, struct bytes table)
{
	struct buffer *received = &peer->lost_edits.received;

	buffer_fini(received);
	*received = BUFFER_INIT(LOST_TABLE_BYTES_MAX);
	peer->engine->lost_edits_due_ms = 0;
	if (peer->is_known && buffer_append(received, table))
		peer->lost_edits.digest = lost_table_digest(table);
}

static enum err send_table(struct engine_peer *peer)
{
	struct message message = {.kind = MESSAGE_LOST_EDITS};
	struct arena arena;
	enum err e;

	arena_init(&arena, LOST_ARENA_BYTES);
	e = lost_table_read_bytes(&peer->engine->reader, &arena, &message.as.lost_edits);
	if (!e) {
		peer->lost_edits.digest = lost_table_digest(message.as.lost_edits);
		engine_send(peer, &message);
	}
	arena_fini(&arena);
	return e;
}

static bool takes_tables(const struct engine_peer *peer)
{
	return peer->is_ready && peer->is_answered && peer->lost_edits.digest;
}

/* A received table is merged first, which usually makes the answer needless. */
static enum err exchange(struct engine_peer *peer, uint64_t digest)
{
	struct buffer *received = &peer->lost_edits.received;
	enum err e;

	if (!takes_tables(peer))
		return ERR_OK;
	if (!received->size)
		return peer->lost_edits.digest == digest ? ERR_OK : send_table(peer);
	e = lost_edit_sync_merge(peer->engine, buffer_bytes(received), NULL, NULL);
	if (!e)
		buffer_fini(received);
	return e;
}

void lost_edit_sync_tick(struct engine *engine)
{
	struct conflict_counts counts;
	enum err e;

	/* While the disk is full, jobs wait in `later`, and no further ones may pile up. */
	if (engine_now(engine) < engine->lost_edits_due_ms || !engine_is_ready(engine) ||
	    engine_has_jobs(engine) || !list_is_empty(&engine->later))
		return;
	engine->lost_edits_due_ms = engine_now(engine) + PAUSE_MS;
	e = engine_conflicts(engine, &counts);
	list_for_each (node, &engine->peers)
		if (!e)
			e = exchange(container_of(node, struct engine_peer, node),
				     counts.lost_digest);
	if (!e && counts.unreviewed)
		conflict_review_start(engine);
	if (err_is_fault(e))
		engine_die(engine, e);
}

bool lost_edit_sync_is_busy(const struct engine *engine)
{
	bool is_counted = engine_has_current_counts(engine);

	list_for_each (node, &engine->peers) {
		const struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (takes_tables(peer) && (!is_counted || peer->lost_edits.received.size ||
					   peer->lost_edits.digest != engine->counts.lost_digest))
			return true;
	}
	return false;
}
