/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/reveal.h"

#include "shim/store/client_wait.h"
#include "sync/core/engine/apply/merge_end.h"
#include "sync/core/engine/resync/revealing.h"
#include "sync/core/engine/resync/rollback.h"

#define ARENA_BYTES (4 * (size_t)KEY_ARENA_BYTES) /* for the entries and what the gates read */
#define RESUMED_SESSION 1			  /* No resync has this number. */

static struct revealing *revealing_of(struct job *job)
{
	return container_of(job, struct revealing, batch.job);
}

static struct asking *asking_of(const struct revealing *reveal)
{
	struct engine *engine = reveal->stage.engine;

	return ask_has(engine, reveal->batch.merge.session) ? engine->asking : NULL;
}

/* --- preparing a commit ----------------------------------------------------------------------- */

/* No other job runs from here to the last commit, so the stage is final. */
static enum err prepare_first(struct revealing *reveal)
{
	struct asking *asking = asking_of(reveal);

	if (!asking || memcmp(&asking->peer->actor.site, &reveal->stage.peer, SITE_BYTES) != 0)
		return ERR_BUSY;
	reveal->is_late = asking->asked < asking->count;
	if (reveal->is_late)
		return ERR_BUSY;
	reveal->source = suspension_of(asking->peer);
	return revealing_describe(reveal, asking);
}

static enum err accept_order(struct revealing *reveal)
{
	struct revealed_rows *rows = &reveal->stage.engine->revealed[reveal->stage.group];
	struct engine_peer *peer = reveal->batch.job.peer;
	enum err e;

	if (reveal->is_resumed || !reveal->order.staged_bytes)
		return ERR_OK;
	e = reserve_check_reveal(&reveal->stage, peer, reveal->order.change);
	if (!e)
		e = stage_check_room(&reveal->stage, peer, reveal->order.staged_bytes);
	if (e)
		return e;
	revset_fini(&rows->revisions);
	rows->source = reveal->source;
	return ERR_OK;
}

/* Chooses the keys of the next commit, and returns how many of them need a merge. */
static size_t choose_keys(struct revealing *reveal)
{
	const struct engine *engine = reveal->stage.engine;
	const struct ordered_change *keys = reveal->order.keys;
	bool is_twin = !engine_has_controllers(engine);
	size_t bytes_max = is_twin ? REVEAL_TWIN_BYTES_MAX : REVEAL_BYTES_MAX;
	size_t count_max = is_twin ? engine->config.page_keys : engine->config.reveal_keys;
	size_t count = 0, bytes = 0;

	if (engine->config.one_change)
		count_max = 1;
	for (reveal->end = reveal->begin; !revealing_is_last(reveal); reveal->end++) {
		bool is_grouped = !is_twin && count && count / 2 < REVEAL_KEYS_MAX &&
				  bytes < 2 * bytes_max &&
				  keys[reveal->end].group == keys[reveal->end - 1].group;

		bytes += keys[reveal->end].bytes;
		if (keys[reveal->end].rank == RANK_LOCAL_ONLY) {
			if (reveal->end - reveal->begin == stage_records_max(engine))
				break;
		} else if (!is_grouped && (count >= count_max || (count && bytes > bytes_max))) {
			break;
		} else {
			count++;
		}
	}
	return count;
}

/* The entries that a rollback rewrites come after those that are merged. */
static enum err load_entry(struct revealing *reveal, struct bytes key, size_t *rewritten)
{
	struct merge_job *batch = &reveal->batch;
	struct staged_key staged;
	bool rewrites = false;
	enum err e = stage_get(&reveal->stage, key, &batch->job.arena, &staged);

	if (e)
		return e;
	if (!e && reveal->record.rolls_back)
		e = rollback_rewrites(batch->job.engine, key, reveal->record.from_hub, &rewrites);
	batch->entries[rewrites ? batch->entry_count - ++*rewritten : batch->merged++] =
		staged.entry;
	return e;
}

static enum err load_entries(struct revealing *reveal)
{
	struct merge_job *batch = &reveal->batch;
	size_t count = choose_keys(reveal), rewritten = 0;
	enum err e = ERR_OK;

	arena_fini(&batch->job.arena);
	arena_init(&batch->job.arena, ARENA_BYTES);
	batch->entry_count = count;
	batch->merged = 0;
	batch->entries = arena_calloc(&batch->job.arena, count + 1, sizeof(*batch->entries));
	if (!batch->entries)
		return fault(ERR_NOMEM, "%zu keys of a full resync", count);
	for (size_t i = reveal->end - count; !e && i < reveal->end; i++)
		e = load_entry(reveal, reveal->order.keys[i].key, &rewritten);
	return e;
}

static enum err prepare_merge(struct revealing *reveal)
{
	const struct reveal_record *record = &reveal->record;
	struct merge_job *batch = &reveal->batch;
	const struct peer_record *peer = peer_record_of(batch->job.engine, &record->peer.site);
	enum err e;

	if (!peer)
		return fault(ERR_DAMAGED, "the peer of an unfinished full resync has no record");
	batch->record = *peer;
	batch->step = (struct clock_step){.first = 1};
	batch->merge.peer = record->peer;
	batch->merge.readmission = (struct readmission){record->knows_deletes, record->acked};
	batch->merge.taken = bytes_of_string(record->namespaces);
	batch->merge.from_hub = record->from_hub;
	batch->gating.after_cut = record->after_cut[0] ? record->after_cut : NULL;
	e = vector_copy(&record->backlog, &batch->gating.backlog);
	return e ? e : merge_job_prepare_entries(batch);
}

static enum err prepare_order(struct revealing *reveal)
{
	struct engine *engine = reveal->stage.engine;
	struct asking *asking = asking_of(reveal);
	enum err e;

	/* A server that turns out to be a copy leaves the rollback to its original. */
	reveal->record.rolls_back &= rollback_is_due(engine, reveal->stage.group);
	e = reveal->is_resumed || reveal->is_order_slow ? ERR_OK : prepare_first(reveal);
	if (!e)
		e = reveal_order_load(&reveal->order, &reveal->stage, &reveal->record);
	if (!e && !reveal->order.cursor.is_done) {
		reveal->is_order_slow = reveal->batch.job.needs_slice = true;
		if (asking)
			asking->moved_ms = engine_now(engine);
		return ERR_OK;
	}
	if (!e)
		e = accept_order(reveal);
	reveal->has_order = !e;
	if (!e && reveal->record.rolls_back)
		engine_notice(engine, NOTICE_ROLLBACK, reveal->batch.job.peer, bytes_of(NULL, 0),
			      "the contents of the restored backup overwrite the peer's later "
			      "changes");
	return e;
}

/* A new incarnation ends the resync too, and nothing may be merged then. */
static bool is_abandoned(const struct revealing *reveal)
{
	return !reveal->is_committed && !asking_of(reveal) &&
	       !(reveal->is_order_slow && engine_is_ready(reveal->stage.engine));
}

static enum err prepare_commit(struct job *job)
{
	struct revealing *reveal = revealing_of(job);
	enum err e = reveal->has_order ? ERR_OK : prepare_order(reveal);

	if (!e && is_abandoned(reveal))
		e = ERR_BUSY;
	if (!e && job->needs_slice) {
		job->engine->reveal = job;
		return ERR_OK;
	}
	if (!e)
		e = load_entries(reveal);
	if (!e)
		e = prepare_merge(reveal);
	if (e)
		return e;
	if (revealing_is_last(reveal))
		return revealing_prepare_end(reveal);
	job->engine->reveal = job;
	return ERR_OK;
}

/* --- on the writer ---------------------------------------------------------------------------- */

static enum err mark_unfinished(struct revealing *reveal, struct space_apply *apply)
{
	enum err e = reveal_record_put(apply, &reveal->record);

	if (e || !engine_has_controllers(reveal->stage.engine) ||
	    mistake(&reveal->stage.engine->config.ledger, MISTAKE_SHOW_EARLY))
		return e;
	return client_wait_begin(apply->store, CLIENT_WAIT_RESYNC);
}

static enum err mark_finished(struct revealing *reveal, struct space_apply *apply)
{
	enum err e = space_delete_state(apply, record_reveal());

	if (e || !engine_has_controllers(reveal->stage.engine))
		return e;
	return client_wait_end(apply->store, CLIENT_WAIT_RESYNC);
}

static enum err merge_entries(struct merge_job *batch, struct space_apply *apply, bool is_last)
{
	struct merge *merge = &batch->merge;
	enum err e = merge_begin(merge, apply);

	for (size_t i = 0; !e && i < batch->entry_count; i++)
		e = i < batch->merged ? merge_entry(merge, &batch->entries[i])
				      : rollback_write(merge, &batch->entries[i]);
	if (!e)
		e = gate_conclude(merge);
	if (!e)
		e = merge_end(merge, is_last);
	merge_fini(merge);
	return e ? e : space_next_revision(apply);
}

/* A key's record is deleted in the commit that merges it.  A second merge of the key would undo
 * what a twin's clients have deleted since, because the vector does not cover the key yet. */
static enum err write_commit(struct job *job, struct space_apply *apply)
{
	struct revealing *reveal = revealing_of(job);
	enum err e = ERR_OK;

	if (!reveal->is_committed) {
		reveal->first_revision = space_revision(apply);
		if (reveal->batch.entry_count && !revealing_is_last(reveal))
			e = mark_unfinished(reveal, apply);
	}
	if (!e && revealing_is_last(reveal))
		e = revealing_write_wait(reveal, apply);
	for (size_t i = reveal->begin; !e && i < reveal->end; i++)
		e = space_delete_state(apply,
				       stage_record(&reveal->stage, reveal->order.keys[i].key));
	if (!e)
		e = merge_entries(&reveal->batch, apply, revealing_is_last(reveal));
	if (e || !revealing_is_last(reveal))
		return e;
	e = revealing_write_end(reveal, apply);
	return e || !reveal->is_committed ? e : mark_finished(reveal, apply);
}

/* --- after a commit --------------------------------------------------------------------------- */

/* Without memory, the peer receives its own states again, which only costs time. */
static void note_rows(const struct revealing *reveal)
{
	const struct merge *merge = &reveal->batch.merge;
	struct engine_peer *peer = reveal->batch.job.peer;

	if (merge->first > merge->last || merge->counts.overflows || merge->counts.own_writes ||
	    reveal->is_resumed)
		return;
	(void)revset_add(&merge->engine->revealed[merge->group].revisions, merge->first,
			 merge->last);
	if (peer)
		(void)revset_add(&peer->brought[merge->group], merge->first, merge->last);
}

void reveal_recall(struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++) {
		const struct revealed_rows *rows = &peer->engine->revealed[group];

		if (!peer->brought[group].count && suspension_is_for(&rows->source, peer))
			(void)revset_merge(&peer->brought[group], &rows->revisions);
	}
}

static void note_progress(struct revealing *reveal, struct asking *asking)
{
	const struct merge_job *batch = &reveal->batch;

	note_rows(reveal);
	reveal->begin = reveal->end;
	reveal->is_committed |= batch->entry_count > 0;
	if (!asking)
		return;
	asking->moved_ms = engine_now(asking->engine);
	asking->peer->connection.pages_merged += batch->entry_count > 0;
	if (batch->merge.counts.private < batch->entry_count)
		asking_judge(asking, false);
}

static void commit_done(struct job *job, enum err e)
{
	struct revealing *reveal = revealing_of(job);
	struct engine *engine = job->engine;
	struct asking *asking;

	e = merge_job_finish(&reveal->batch, e);
	asking = asking_of(reveal);
	if (!e)
		note_progress(reveal, asking);
	else if (err_is_fault(e))
		engine_die(engine, e);
	if (e ? reveal->is_committed : !revealing_is_last(reveal)) {
		merge_job_reset(job);
		return;
	}
	engine->reveal = NULL;
	if (reveal->is_late && asking) {
		asking->is_ending = false;
		asking_go_on(asking);
	} else if (e && asking) {
		early_merge_begin_or_abort(asking, e);
	} else if (!e && (e = revealing_ended(reveal, asking))) {
		engine_die(engine, e);
	}
}

/* --- the job ---------------------------------------------------------------------------------- */

static void revealing_fini(struct job *job)
{
	struct revealing *reveal = revealing_of(job);

	merge_job_fini(job);
	reveal_record_fini(&reveal->record);
	reveal_order_fini(&reveal->order);
}

static struct revealing *revealing_new(const struct stage *stage, uint64_t session)
{
	static const struct job_steps steps = {.prepare = prepare_commit,
					       .overtaken = merge_job_reset,
					       .run = write_commit,
					       .done = commit_done,
					       .fini = revealing_fini,
					       .changes_stage = true};
	struct revealing *reveal = job_new(stage->engine, &steps, sizeof(*reveal));

	if (!reveal)
		return NULL;
	reveal->stage = *stage;
	merge_job_init(&reveal->batch, stage->group, &reveal->record.vector);
	reveal->batch.merge.session = session;
	return reveal;
}

void reveal_begin(struct asking *asking)
{
	struct revealing *reveal = revealing_new(&asking->stage, asking->session);

	if (!reveal)
		return;
	reveal->batch.job.peer = asking->peer;
	asking->is_ending = true;
	job_add(&reveal->batch.job);
}

enum err reveal_load(struct engine *engine)
{
	struct reveal_record record = {0};
	struct revealing *reveal = NULL;
	bool found = false;
	enum err e = early_merge_load(engine);

	if (!e)
		e = reveal_record_load(&record, &engine->reader, &found);
	if (!e && found)
		reveal = revealing_new(&(struct stage){engine, record.peer.site, record.group},
				       RESUMED_SESSION);
	if (!reveal) {
		reveal_record_fini(&record);
		return e || !found ? e : ERR_NOMEM;
	}
	reveal->record = record;
	reveal->is_committed = reveal->is_resumed = true;
	engine->reveal = &reveal->batch.job;
	return ERR_OK;
}
