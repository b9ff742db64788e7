/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/resync/early_merge.h"

#include "shim/base/grow.h"
#include "sync/engine/apply/merge_job.h"
#include "sync/engine/resync/asking.h"
#include "sync/engine/resync/rollback.h"

#include <stdlib.h>

#define RECORD "merged-early"

/* --- the decision ----------------------------------------------------------------------------- */

/* Controllers could act on a deletion that arrives without the changes before it.  A recovery, a
 * readmission and a rollback decide on their keys in the reveal. */
bool early_merge_is_possible(const struct engine_peer *peer, enum group group)
{
	const struct engine *engine = peer->engine;

	return peer->reserve_waits[group].pause_ms && !engine_has_controllers(engine) &&
	       !engine->recovery.groups && !engine->cover.is_stale[group] &&
	       !rollback_is_due(engine, group);
}

/* The deletion frees a local row only if the site has seen it. */
static enum err count_freed(struct asking *asking, struct bytes key, struct arena *scratch)
{
	struct apply_row row;
	uint64_t overlap = 0;
	enum err e = snapshot_key(asking->mine, key, scratch, &row);

	if (!e)
		e = stage_overlap(asking->engine, &row, &asking->theirs, scratch, &overlap);
	asking->early.freed_bytes +=
		(int64_t)(reserve_staged_bytes(asking->engine, &(struct entry){.key = key}) +
			  (overlap ? row_bytes(key, &row) : 0));
	return e;
}

enum err early_merge_add(struct asking *asking, struct bytes key)
{
	struct early_merge *early = &asking->early;
	struct arena scratch;
	enum err e;

	if (!early->is_possible)
		return ERR_OK;
	if ((early->count == early->capacity &&
	     !grow_on_heap(&early->keys, &early->capacity, 256, sizeof(*early->keys))) ||
	    !arena_copy(&asking->mine->arena, key, &early->keys[early->count]))
		return fault(ERR_NOMEM, "%zu deleted keys", early->count + 1);
	early->count++;
	arena_init(&scratch, 2 * KEY_ARENA_BYTES);
	e = count_freed(asking, key, &scratch);
	arena_fini(&scratch);
	return e;
}

void early_merge_begin_or_abort(struct asking *asking, enum err e)
{
	struct early_merge *early = &asking->early;

	if (e != ERR_NO_SPACE || !early->count || !asking->peer || !asking->is_compared ||
	    !reserve_is_worth_merging_early(asking->peer, asking->group, early->freed_bytes)) {
		asking_abort(asking->engine, e);
		return;
	}
	free(asking->keys);
	asking->keys = early->keys;
	asking->count = early->count;
	asking->capacity = early->capacity;
	asking->asked = asking->came = asking->done = asking->outdated = 0;
	asking->is_ending = false;
	*early = (struct early_merge){.has_begun = true};
	asking_go_on(asking);
}

/* --- the merge -------------------------------------------------------------------------------- */

struct early_job {
	struct merge_job batch;
	struct stage stage;
	size_t first, end; /* its part of the page */
};

static struct early_job *early_job_of(struct job *job)
{
	return container_of(job, struct early_job, batch.job);
}

static const struct session_page *page_of(const struct early_job *job)
{
	return &job->batch.inbound->message.as.session_page;
}

static bool is_plain_deletion(const struct entry *entry)
{
	return !entry->meta.size && !entry->live && !entry->is_delta && !entry->is_private &&
	       !entry->is_mismatch && !entry->claim_count && !entry->touch_count;
}

/* Takes as many deletions as the reserve admits.  Returns NO_SPACE if that is none. */
static enum err choose_entries(struct early_job *job)
{
	const struct session_page *page = page_of(job);
	struct merge_job *batch = &job->batch;
	size_t count_max = job->stage.engine->config.one_change ? 1 : page->entry_count;
	size_t bytes;
	enum err e;

	for (;; count_max = batch->entry_count / 2) {
		batch->entry_count = bytes = 0;
		for (job->end = job->first;
		     job->end < page->entry_count && batch->entry_count < count_max; job->end++) {
			const struct entry *entry = &page->entries[job->end];

			if (!is_plain_deletion(entry))
				continue;
			batch->entries[batch->entry_count++] = *entry;
			bytes += tombstone_bytes(entry->key);
		}
		e = reserve_check_deletions(&job->stage,
					    batch->entry_count > 1 ? NULL : batch->job.peer, bytes);
		if (e != ERR_NO_SPACE || batch->entry_count <= 1)
			return e;
	}
}

static enum err prepare(struct job *base)
{
	struct early_job *job = early_job_of(base);
	struct merge_job *batch = &job->batch;
	const struct asking *asking = base->engine->asking;
	enum err e;

	if (!base->peer || !ask_has(base->engine, batch->merge.session))
		return ERR_BUSY;
	/* The point tells a site that is restored afterwards that it has lost writes. */
	batch->record = *peer_record_of(base->engine, &job->stage.peer);
	if (asking->chain.revision)
		peer_record_point(&batch->record, asking->chain);
	batch->entries =
		arena_calloc(&base->arena, page_of(job)->entry_count, sizeof(*batch->entries));
	if (!batch->entries)
		return fault(ERR_NOMEM, "a page of %zu keys", page_of(job)->entry_count);
	e = choose_entries(job);
	batch->merged = batch->entry_count;
	return e ? e : merge_job_prepare(batch);
}

static enum err run(struct job *base, struct space_apply *apply)
{
	struct early_job *job = early_job_of(base);
	enum err e = ERR_OK;

	if (job->stage.group == GROUP_CORE && !base->engine->has_merged_early)
		e = record_put_number(apply, record_named(RECORD), 1);
	for (size_t i = 0; !e && i < job->batch.entry_count; i++)
		e = space_delete_state(apply, stage_record(&job->stage, job->batch.entries[i].key));
	return e ? e : merge_job_run(base, apply);
}

static void done(struct job *base, enum err e)
{
	struct early_job *job = early_job_of(base);
	struct engine *engine = base->engine;
	struct asking *asking = engine->asking;

	e = merge_job_finish(&job->batch, e);
	if (err_is_fault(e)) {
		engine_die(engine, e);
		return;
	}
	if (!e) {
		engine->has_merged_early |= job->stage.group == GROUP_CORE;
		engine->clock_versions[job->stage.group]++;
	}
	if (!ask_has(engine, job->batch.merge.session))
		return;
	if (e) {
		asking_abort(engine, e);
		return;
	}
	if (base->peer && job->batch.merge.written_count)
		reserve_restart_pauses(base->peer, job->stage.group);
	asking->moved_ms = engine_now(engine);
	asking->done += job->end - job->first;
	if (job->end < page_of(job)->entry_count)
		early_merge_page(asking, job->batch.inbound, job->end);
	else
		asking_go_on(asking);
}

void early_merge_page(struct asking *asking, struct inbound *inbound, size_t first)
{
	static const struct job_steps steps = {.prepare = prepare,
					       .overtaken = merge_job_reset,
					       .run = run,
					       .done = done,
					       .fini = merge_job_fini,
					       .changes_stage = true};
	struct early_job *job = job_new(asking->engine, &steps, sizeof(*job));
	struct merge_job *batch;
	enum err e;

	if (!job)
		return;
	job->stage = asking->stage;
	job->first = first;
	batch = &job->batch;
	batch->job.peer = asking->peer;
	batch->inbound = inbound;
	inbound->owners++;
	batch->is_part = true;
	merge_job_init(batch, asking->group, &batch->sender);
	batch->merge.session = asking->session;
	batch->merge.takes_own_dots = true;
	e = vector_copy(&asking->theirs, &batch->sender);
	if (e)
		job_fail(&batch->job, e);
	else
		job_add(&batch->job);
}

/* --- the record ------------------------------------------------------------------------------- */

enum err early_merge_load(struct engine *engine)
{
	int64_t has = 0;
	enum err e = record_get_number(&engine->reader, record_named(RECORD), &has);

	engine->has_merged_early = has;
	return e;
}

enum err early_merge_put_done(const struct engine *engine, struct space_apply *apply,
			      enum group group)
{
	return engine->has_merged_early && group == GROUP_CORE
		       ? space_delete_state(apply, record_named(RECORD))
		       : ERR_OK;
}
