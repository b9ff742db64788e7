/* SPDX-License-Identifier: Apache-2.0 */
/* pull.c - windows of a peer's log on their way into this site.
 *
 * A window becomes one job: its entries, what the vector gains, and the cursor are one
 * transaction; or several, as parts.h says.  What arrives out of order is asked for again; what
 * was merged already changes nothing. */
#include "sync/core/engine/apply/merge_job.h"
#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/engine/window/parts.h"

#define PROGRESS_MS 1000

static const struct window *window_of(const struct merge_job *job)
{
	return &job->inbound->message.as.window;
}

/* --- back on the engine ----------------------------------------------------------------------- */

void pull_retry(struct engine_peer *peer, enum group group, enum retry_reason reason)
{
	const struct peer_record *record = peer_record_of(peer->engine, &peer->actor.site);
	struct message message = {.kind = MESSAGE_RETRY};
	struct pull *pull = &peer->pulls[group];

	message.as.retry = (struct retry){group, reason, record ? record->cursors[group] : 0};
	pull->retrying = true;
	pull->retried_ms = engine_now(peer->engine);
	pull->next = message.as.retry.cursor;
	pull->is_told = false;
	vector_fini(&pull->told);
	engine_send(peer, &message);
}

/* No window goes on from here: states are to be compared. */
static void compare_instead(struct pull *pull)
{
	pull->on = false;
	pull->wanted = true;
	pull->is_periodic = false;
}

static void window_failed(struct merge_job *job, enum err e)
{
	struct engine *engine = job->job.engine;
	struct engine_peer *peer = job->job.peer;
	enum group group = window_of(job)->group;

	if (job->merge.tally.refused.peak_bytes && peer) {
		if (!reserve_refuse_window(peer, group, &job->merge.tally))
			compare_instead(&peer->pulls[group]);
	} else if (e == ERR_AGAIN && peer) {
		engine_notice(engine, NOTICE_BASE_UNKNOWN, peer, bytes_of(NULL, 0), "");
		pull_retry(peer, group, RETRY_BASE_UNKNOWN);
	} else if (e == ERR_MALFORMED && peer) {
		engine_refuse(peer, REFUSED_PROTOCOL,
			      "a batch of changes contains an invalid entry");
	} else if (e == ERR_REQUEST_TOO_LARGE && peer && engine->config.one_change &&
		   job->entry_count > 1) {
		compare_instead(&peer->pulls[group]); /* which brings them one by one */
	} else if (err_is_fault(e) || e == ERR_STOPPED) {
		engine_die(engine, e);
	} else if (peer && !job->is_late) { /* a full disk, a busy store: later again */
		peer->pulls[group].retrying = true;
		peer->pulls[group].retried_ms = engine_now(engine);
	}
}

/* A window of many parts takes long: the peer would send it again. */
static void tell_progress(struct engine_peer *peer, enum group group)
{
	struct pull *pull = &peer->pulls[group];
	int64_t now_ms = engine_now(peer->engine);

	if (now_ms - pull->acked_ms >= PROGRESS_MS)
		pull_ack(peer, group);
}

static void window_done(struct job *base, enum err e)
{
	struct merge_job *job = container_of(base, struct merge_job, job);
	const struct window *window = window_of(job);
	struct engine *engine = base->engine;
	struct engine_peer *peer = base->peer;

	if (peer)
		peer->pulls[window->group].pending--;
	e = merge_job_finish(job, e);
	if (e) {
		job->inbound->is_broken = true;
		if (!window->overtakes) /* a regular window brings those keys again */
			window_failed(job, e);
		return;
	}
	engine->clock_versions[window->group]++;
	waiters_look(engine);
	if (!job->is_part)
		proofs_store(engine, &job->record.site, window->proofs);
	if (peer && window->overtakes)
		pull_ack(peer, window->group);
	else if (peer && job->is_part)
		tell_progress(peer, window->group);
	else if (peer) {
		peer->status.cursor[window->group] = window->to;
		peer->status.windows_received++;
		reserve_note_window(peer, window->group);
		pull_ack(peer, window->group);
	}
}

/* --- what a message means --------------------------------------------------------------------- */

static struct chain_point point_of(const struct window *window)
{
	return (struct chain_point){
		.revision = window->chain_revision,
		.hash = window->chain,
		.incarnation =
			window->chain_incarnation ? window->chain_incarnation : window->incarnation,
	};
}

/* The vector grows by what the part names alone. */
static enum err gain_of(const struct merge_job *job, size_t begin, size_t end,
			struct vector *ret_gain)
{
	const struct ledger_config *config = &job->job.engine->config.ledger;
	struct vector dots = {.count = 0};
	enum err e = ERR_OK;

	if (mistake(config, MISTAKE_ALL_FIRST))
		e = vector_copy(&job->sender, &dots);
	else if (!mistake(config, MISTAKE_ALL_LAST))
		e = parts_dots(job->entries + begin, end - begin, &dots);
	if (!e)
		e = engine_gain(job->job.engine, window_of(job)->group, &dots, ret_gain);
	vector_fini(&dots);
	return e;
}

/* ... and the cursor stays. */
static enum err prepare_part(struct merge_job *job)
{
	size_t begin = job->part_count ? job->parts[job->part_count - 1].end : 0;
	enum err e = gain_of(job, begin, job->entry_count, &job->step.delta);

	return e ? e : merge_job_prepare(job);
}

static enum err prepare_parts(struct merge_job *job)
{
	enum err e = ERR_OK;

	for (size_t i = 0, begin = 0; !e && i < job->part_count; i++) {
		e = gain_of(job, begin, job->parts[i].end, &job->parts[i].step.delta);
		begin = job->parts[i].end;
	}
	return e;
}

/* Runs just before the job goes to the writer, when all before it is done. */
static enum err prepare(struct job *base)
{
	struct merge_job *job = container_of(base, struct merge_job, job);
	const struct window *window = window_of(job);
	struct peer_record *record = &job->record;
	int64_t cursor;
	enum err e;

	*record = *peer_record_of(base->engine, &record->site);
	cursor = record->cursors[window->group];
	/* The peer may be another by now than when it sent this. */
	job->is_late = !base->peer || window->from > cursor || job->inbound->is_broken;
	if (job->is_late)
		return ERR_BUSY;
	if (window->overtakes && window->chain_revision)
		peer_record_point(record, point_of(window));
	e = prepare_parts(job);
	if (e || job->is_part)
		return e ? e : prepare_part(job);
	peer_record_read(record, window->group, window->incarnation,
			 window->to > cursor ? window->to : cursor);
	if (window->chain_revision)
		peer_record_point(record, point_of(window));
	e = engine_gain(base->engine, window->group, &job->sender, &job->step.delta);
	return e ? e : merge_job_prepare(job);
}

/* Makes `told` the peer's vector at the end of the window. */
static enum err follow(struct engine_peer *peer, const struct window *window)
{
	struct pull *pull = &peer->pulls[window->group];
	enum err e;

	if (window->delta_is_whole)
		vector_fini(&pull->told);
	pull->is_told = true;
	pull->stream = window->stream;
	pull->number = window->number;
	pull->next = window->to;
	e = vector_merge(&pull->told, &window->delta);
	return e ? e : vector_merge(&peer->pushes[window->group].has, &window->delta);
}

static struct merge_job *new_job(struct engine_peer *peer, struct inbound *inbound, size_t begin,
				 size_t end)
{
	const struct window *window = &inbound->message.as.window;
	struct pull *pull = &peer->pulls[window->group];
	struct merge_job *job = merge_job_new(peer, inbound, window->group,
					      window->overtakes ? &window->delta : &pull->told);

	if (!job)
		return NULL;
	job->entries = begin ? window->entries + begin : window->entries; /* which may be NULL */
	job->entry_count = job->merged = end - begin;
	job->is_part = window->overtakes || end < window->entry_count;
	job->is_first = !begin && !window->overtakes;
	for (size_t i = end; job->is_first && i < window->entry_count; i++)
		reserve_count_entry(&job->later, &window->entries[i]);
	job->job.steps.prepare = prepare;
	job->job.steps.done = window_done;
	return job;
}

static bool add_job(struct engine_peer *peer, const struct window *window, struct merge_job *job)
{
	if (!job)
		return false;
	peer->pulls[window->group].pending++;
	job_add(&job->job);
	return true;
}

/* All parts but the last, which is what is left of the job. */
static void name_parts(struct merge_job *job, const size_t *ends, size_t count)
{
	job->parts = arena_calloc(&job->job.arena, count, sizeof(*job->parts));
	for (size_t i = 0; job->parts && i + 1 < count; i++)
		job->parts[job->part_count++].end = ends[i];
}

static void add_parts(struct engine_peer *peer, struct inbound *inbound)
{
	const struct window *window = &inbound->message.as.window;
	struct pull *pull = &peer->pulls[window->group];
	struct window_parts parts;
	size_t others = 0, added = 0;
	enum err e = parts_split(window->entries, window->entry_count, &inbound->arena, &parts);

	if (!e)
		e = parts_defer_receipts(window->entries, &parts, &inbound->arena, &others);
	if (e) {
		engine_die(peer->engine, e);
		return;
	}
	if (mistake(&peer->engine->config.ledger, MISTAKE_APART))
		for (parts.count = 0; parts.count < window->entry_count; parts.count++)
			parts.ends[parts.count] = parts.count + 1;
	if (!parts.fits) { /* a comparison brings them one by one */
		compare_instead(pull);
		return;
	}
	while (added < parts.count) {
		size_t count = !added && others > PARTS_ALONE_MAX ? others : 1;
		struct merge_job *job = new_job(peer, inbound, added ? parts.ends[added - 1] : 0,
						parts.ends[added + count - 1]);

		if (job && count > 1)
			name_parts(job, parts.ends, count);
		if (!add_job(peer, window, job))
			return;
		added += count;
	}
}

static void add_window(struct engine_peer *peer, struct inbound *inbound)
{
	const struct window *window = &inbound->message.as.window;
	enum err e = follow(peer, window);

	if (e)
		engine_die(peer->engine, e);
	else if (peer->engine->config.one_change && window->entry_count > 1)
		add_parts(peer, inbound);
	else
		add_job(peer, window, new_job(peer, inbound, 0, window->entry_count));
}

/* No two entries of an overtaking window share a write, so each can be a part. */
static void add_overtaking(struct engine_peer *peer, struct inbound *inbound)
{
	struct window *window = &inbound->message.as.window;
	size_t each = peer->engine->config.one_change ? 1 : window->entry_count;

	for (size_t i = 0; i < window->entry_count; i += each)
		if (!add_job(peer, window, new_job(peer, inbound, i, i + each)))
			return;
}

/* A whole vector is taken even where its entries came before: what follows builds on it, and at one
 * revision it may have grown. */
static bool came_before(const struct pull *pull, const struct window *window)
{
	return window->to < pull->next ||
	       (pull->is_told && window->stream == pull->stream && window->number <= pull->number);
}

static bool follows(const struct pull *pull, const struct window *window)
{
	return pull->is_told && window->stream == pull->stream &&
	       window->number == pull->number + 1 && window->from == pull->next;
}

/* A comparison from the previous link may be committed after this link has begun.  If the peer was
 * restored, that commit moves the stored cursor back, and the peer continues from there. */
static void follow_stored_cursor(struct engine_peer *peer, const struct window *window)
{
	const struct peer_record *record = peer_record_of(peer->engine, &peer->actor.site);
	struct pull *pull = &peer->pulls[window->group];
	int64_t cursor = record ? peer_record_cursor(record, window->group) : 0;

	if (cursor && cursor < pull->next && !pull->is_told && !pull->pending &&
	    record->incarnation == window->incarnation)
		pull->next = cursor;
}

void pull_window(struct engine_peer *peer, struct inbound *inbound)
{
	const struct window *window = &inbound->message.as.window;
	struct pull *pull = &peer->pulls[window->group];

	if (window->incarnation != peer->actor.incarnation)
		return;
	peer->transfers.in[window->group].is_abandoned |= !window->overtakes;
	/* A cursor is no good.  Told once, maybe before the peer's answer came: what it is about
	 * stands all the same. */
	if (window->barrier > window->to) {
		pull->barrier = window->barrier;
		compare_instead(pull);
		return;
	}
	if (window->group == GROUP_CORE && peer->engine->has_merged_early)
		compare_instead(pull); /* Only a full resync makes the twin whole again. */
	if (!peer->is_ready || !pull->on || (pull->wanted && !pull->is_periodic))
		return; /* a comparison brings it */
	if (peer->engine->reveal && pull->pending > SMALL_WINDOWS_AHEAD_MAX)
		return; /* Windows that the peer repeats would pile up. */
	if (window->overtakes) {
		add_overtaking(peer, inbound);
		return;
	}
	follow_stored_cursor(peer, window);
	if (came_before(pull, window) || (pull->retrying && !window->delta_is_whole))
		return;
	if (window->delta_is_whole ? window->from > pull->next : !follows(pull, window)) {
		if (!pull->retrying)
			pull_retry(peer, window->group, RETRY_OUT_OF_ORDER);
		return;
	}
	pull->retrying = false;
	add_window(peer, inbound);
}

/* The peer counts a write as lag from the moment that an acknowledgment announces it.  Heartbeats
 * that wait for their turn are therefore left out, and a write that is announced does not wait. */
static void omit_waiting_writes(struct engine_peer *peer, struct ack *ack)
{
	const struct actor *self = &peer->engine->clock.self;
	struct push *push = &peer->pushes[ack->group];
	int64_t announced = vector_last(&ack->delta, self);
	int64_t told = vector_last(&push->told, self);

	if (!push->on || announced <= push->sent)
		return;
	if (push->waits_until_ms && announced <= push->waits_to) {
		vector_cut(&ack->delta, self, told);
		vector_cut(&peer->pulls[ack->group].ours, self, told);
	} else {
		push->is_asked = true;
	}
}

void pull_ack(struct engine_peer *peer, enum group group)
{
	struct engine *engine = peer->engine;
	struct pull *pull = &peer->pulls[group];
	const struct peer_record *record = peer_record_of(engine, &peer->actor.site);
	struct message message = {.kind = MESSAGE_ACK};
	enum err e;

	message.as.ack = (struct ack){
		.group = group,
		.incarnation = peer->actor.incarnation,
		.cursor = record ? record->cursors[group] : 0,
	};
	e = clock_tell(&engine->clock, group, store_settled(engine->store), &pull->ours,
		       &message.as.ack.delta);
	if (e) {
		engine_die(engine, e);
		return;
	}
	omit_waiting_writes(peer, &message.as.ack);
	pull->acked_ms = engine_now(engine);
	engine_send(peer, &message);
}
