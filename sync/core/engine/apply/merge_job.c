/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/apply/merge_job.h"

#include "sync/core/engine/apply/merge_end.h"
#include "sync/core/engine/gate/after_cut.h"
#include "sync/core/engine/gate/ignore.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/readmit.h"

#include <assert.h>

/* A store that commits the parts separately finds the end of each part by its clock step. */
static enum err run_part(struct merge_job *job, size_t begin, struct merge_part *part)
{
	struct merge *merge = &job->merge;
	enum err e = ERR_OK;

	assert(begin < part->end && part->end < job->merged);
	part->step.first = space_revision(merge->apply);
	merge->last = part->step.first - 1;
	for (size_t i = begin; !e && i < part->end; i++)
		e = merge_entry(merge, &job->entries[i]);
	part->step.last = merge->last;
	if (!e)
		e = clock_put_step(merge->apply, merge->group, &part->step);
	return e ? e : space_next_revision(merge->apply);
}

static enum err run_entries(struct merge_job *job)
{
	struct merge *merge = &job->merge;
	size_t begin = 0;
	enum err e = ERR_OK;

	for (size_t i = 0; !e && i < job->part_count; i++) {
		e = run_part(job, begin, &job->parts[i]);
		begin = job->parts[i].end;
	}
	job->step.first = space_revision(merge->apply);
	merge->last = job->step.first - 1;
	for (size_t i = begin; !e && i < job->merged; i++)
		e = merge_entry(merge, &job->entries[i]);
	job->step.last = merge->last;
	assert(job->step.first >= merge->first && job->step.last >= job->step.first - 1);
	return e ? e : gate_conclude(merge);
}

enum err merge_job_run(struct job *base, struct space_apply *apply)
{
	struct merge_job *job = container_of(base, struct merge_job, job);
	struct merge *merge = &job->merge;
	enum err e = merge_begin(merge, apply);

	if (!e)
		e = run_entries(job);
	if (!e && job->is_first)
		e = reserve_check_window(merge, job->later);
	if (!e)
		e = merge_end(merge, !job->is_part);
	if (!e)
		e = clock_put_step(apply, merge->group, &job->step);
	if (!e)
		e = peer_record_put(apply, &job->record);
	merge_fini(merge);
	return e;
}

static void forget(struct merge_job *job)
{
	for (size_t i = 0; i < job->part_count; i++)
		vector_fini(&job->parts[i].step.delta);
	vector_fini(&job->step.delta);
	vector_fini(&job->gating.backlog);
	vector_fini(&job->gating.greeting.vector);
}

void merge_job_reset(struct job *base)
{
	struct merge_job *job = container_of(base, struct merge_job, job);

	breaker_settle(&base->engine->breaker, false);
	forget(job);
	job->gating = (struct gating){.now_ms = 0};
	job->merge.notes = job->merge.last_note = NULL;
	job->merge.counts = (struct merge_counts){.wildcards = 0};
	job->merge.written_count = job->merge.due_count = 0;
}

void merge_job_fini(struct job *base)
{
	struct merge_job *job = container_of(base, struct merge_job, job);

	inbound_free(job->inbound);
	vector_fini(&job->sender);
	forget(job);
}

void merge_job_init(struct merge_job *job, enum group group, const struct vector *sender)
{
	job->merge = (struct merge){
		.engine = job->job.engine,
		.group = group,
		.sender = sender,
		.gating = &job->gating,
		.job_arena = &job->job.arena,
	};
}

struct merge_job *merge_job_new(struct engine_peer *peer, struct inbound *inbound, enum group group,
				const struct vector *sender)
{
	static const struct job_steps steps = {
		.run = merge_job_run, .overtaken = merge_job_reset, .fini = merge_job_fini};
	struct merge_job *job = job_new(peer->engine, &steps, sizeof(*job));
	enum err e;

	if (!job)
		return NULL;
	job->job.peer = peer;
	job->inbound = inbound;
	inbound->owners++;
	job->record.site = peer->actor.site;
	merge_job_init(job, group, &job->sender);
	e = vector_copy(sender, &job->sender);
	if (!e)
		return job;
	job_fail(&job->job, e);
	return NULL;
}

enum err merge_job_prepare_entries(struct merge_job *job)
{
	struct arena *arena = &job->job.arena;
	struct merge *merge = &job->merge;
	size_t count = job->entry_count;
	enum err e = ERR_OK;

	assert(!merge->engine->running); /* The vector covers all earlier jobs. */
	if (count && job->job.peer) {
		job->gating.greeting.was_shown = job->job.peer->greeting.was_shown;
		e = vector_copy(&job->job.peer->greeting.vector, &job->gating.greeting.vector);
	}
	if (e)
		return e;
	reserve_prepare(merge->engine, &merge->tally);
	job->gating.is_oversized = job->job.was_too_large && count == 1;
	job->gating.from_hub = merge->from_hub;
	job->gating.may_hold_for_combination = count && combiner_may_hold(merge->engine);
	merge->grew = job->step.delta.count;
	merge->written = arena_calloc(arena, count + 1, sizeof(*merge->written));
	merge->due = arena_calloc(arena, count + 1, sizeof(*merge->due));
	if (!merge->written || !merge->due)
		return fault(ERR_NOMEM, "a message of %zu entries", count);
	return gate_prepare(&job->gating, &job->job, job->entries, job->merged);
}

enum err merge_job_prepare(struct merge_job *job)
{
	struct engine_peer *peer = job->job.peer;
	struct merge *merge = &job->merge;
	enum err e = job->entry_count ? store_room_check(peer->engine->store) : ERR_OK;

	if (e)
		return e;
	merge->peer = peer->actor;
	merge->readmission = readmit_prepare(peer, merge->group);
	merge->from_hub = peer->is_hub;
	if (!arena_copy(&job->job.arena, bytes_of_string(peer->namespaces), &merge->taken))
		return fault(ERR_NOMEM, "a list of namespaces");
	job->gating.after_cut = peer->after_cut;
	e = after_cut_left(peer, merge->group, &job->gating.backlog);
	return e ? e : merge_job_prepare_entries(job);
}

static void tell_note(struct engine *engine, struct engine_peer *peer,
		      const struct merge_note *note)
{
	if (note->kind != NOTICE_HELD || !ignore_is_reason(bytes_of_string(note->text)))
		engine_notice(engine, note->kind, peer, note->key, note->text);
	else if (!ignore_is_transient(rules_find(engine->config.ledger.rules, note->key)))
		engine_notice(engine, NOTICE_IGNORED, peer, note->key, note->text);
}

/* Reports the notices of the merge, once the merge is durable. */
static void report_notices(struct engine *engine, struct engine_peer *peer,
			   const struct merge *merge)
{
	for (const struct merge_note *note = merge->notes; note; note = note->next)
		tell_note(engine, peer, note);
	if (merge->counts.wildcards)
		engine_notice(engine, NOTICE_WILDCARD_RELAYED, peer, bytes_of(NULL, 0), "");
	if (merge->counts.clocks_ahead)
		engine_notice(engine, NOTICE_CLOCK_AHEAD, peer, bytes_of(NULL, 0), "");
}

enum err merge_job_finish(struct merge_job *job, enum err e)
{
	struct engine *engine = job->job.engine;
	struct merge *merge = &job->merge;
	struct peer_record *record;

	breaker_settle(&engine->breaker, !e);
	for (size_t i = 0; !e && i < job->part_count; i++)
		e = clock_step(&engine->clock, merge->group, &job->parts[i].step);
	if (!e)
		e = clock_step(&engine->clock, merge->group, &job->step);
	if (e)
		return e;
	record = peer_record_of(engine, &job->record.site);
	assert(record);
	peer_record_take(record, &job->record);
	if (merge->peer_has)
		atomic_store(&engine->stamper->peer_has, merge->peer_has);
	if (merge->counts.combinations)
		combiner_note_candidates(engine, merge->counts.combination_holds);
	reserve_note_merged(merge);
	report_notices(engine, job->job.peer, merge);
	if (job->job.peer && merge->session && merge->counts.mismatches)
		job->job.peer->owes_mismatches = true;
	if (merge->session) /* A reveal completes deletions after its last commit. */
		return ERR_OK;
	for (size_t i = 0; i < merge->written_count; i++)
		ask_late(engine, merge->group, merge->written[i]);
	complete_due(engine, merge);
	return ERR_OK;
}
