/* SPDX-License-Identifier: Apache-2.0 */
/* ask_pages.c - the second half of a comparison: pages of keys, and the vector at the end. */
#include "sync/engine/apply/merge_job.h"
#include "sync/engine/resync/asking.h"
#include "sync/engine/resync/cover.h"
#include "sync/engine/resync/readmit.h"
#include "sync/engine/resync/rollback.h"

/* --- pages ------------------------------------------------------------------------------------ */

static enum err prepare_page(struct job *base)
{
	struct merge_job *job = container_of(base, struct merge_job, job);
	struct peer_record *record = &job->record;
	const struct asking *asking = base->engine->asking;

	if (!ask_has(base->engine, job->merge.session) || !base->peer)
		return ERR_BUSY;
	/* Should the comparison break off, this tells a peer that was set back since. */
	*record = *peer_record_of(base->engine, &record->site);
	if (asking->chain.revision)
		peer_record_point(record, asking->chain);
	job->merged = rollback_part(asking, job->entries, job->entry_count);
	return merge_job_prepare(job);
}

static void page_done(struct job *base, enum err e)
{
	struct merge_job *job = container_of(base, struct merge_job, job);
	const struct merge *merge = &job->merge;
	struct engine *engine = base->engine;
	struct asking *asking;

	e = merge_job_finish(job, e);
	if (!e && base->peer && merge->first <= merge->last)
		base->peer->connection.pages_merged++;
	/* Without memory it is told again, which only costs time. */
	if (!e && base->peer && merge->first <= merge->last && job->merged == job->entry_count &&
	    !merge->counts.overflows)
		(void)revset_add(&base->peer->brought[merge->group], merge->first, merge->last);
	if (!ask_has(engine, merge->session))
		return;
	asking = engine->asking;
	asking->moved_ms = engine_now(engine);
	asking->done += job->entry_count;
	asking->is_doubted &= !asking->late; /* those need not have differed */
	if (!e && merge->counts.private < job->entry_count)
		asking_judge(asking, false);
	if (e)
		asking_abort(engine, e);
	else
		asking_go_on(asking);
}

/* What is no page is dropped, as any message that does not fit: the comparison starts over when
 * nothing comes any more.  The peer makes the page anew for each piece; if that was not the same
 * each time (other rules show a node otherwise), pieces of two pages must not pass for one. */
static struct inbound *take_whole(struct asking *asking, uint64_t digest)
{
	struct engine_peer *peer = asking->peer;
	struct bytes whole = buffer_bytes(&asking->pieces);
	struct inbound *inbound = value_digest(whole) == digest ? inbound_new(peer, whole) : NULL;

	buffer_fini(&asking->pieces);
	asking->pieces = BUFFER_INIT(PAGE_BYTES_MAX);
	if (!inbound || (inbound->message.kind == MESSAGE_SESSION_PAGE &&
			 !inbound->message.as.session_page.whole_bytes))
		return inbound;
	inbound_free(inbound);
	return NULL;
}

/* A piece of the page of one key that no message can hold; the page, when it is whole, as if it had
 * come in one message: the caller's to free.  Each is asked for when the one before has come: so
 * neither a queue nor a slow uplink is ever full of them, and whatever is urgent goes in
 * between. */
static struct inbound *take_piece(struct asking *asking, const struct session_page *page)
{
	if (page->piece_from != asking->pieces.size)
		return NULL; /* it came before */
	asking->moved_ms = engine_now(asking->engine);
	/* All at once: a buffer that grows takes up to twice as much. */
	if (!buffer_reserve(&asking->pieces, page->whole_bytes - page->piece_from) ||
	    !buffer_append(&asking->pieces, page->piece))
		engine_die(asking->engine, fault(ERR_NOMEM, "a page of %llu bytes",
						 (unsigned long long)page->whole_bytes));
	else if (asking->pieces.size < page->whole_bytes)
		asking_say_fetch(asking, asking->came, 1, asking->pieces.size);
	else
		return take_whole(asking, page->whole_digest);
	return NULL;
}

/* The page must be what was asked for next.  What did not fit into it is asked for again. */
static bool fits(const struct asking *asking, const struct session_page *page)
{
	if (!page->entry_count || page->entry_count > asking->asked - asking->came)
		return false;
	for (size_t i = 0; i < page->entry_count; i++)
		if (!bytes_equal(asking->keys[asking->came + i], page->entries[i].key))
			return false;
	return true;
}

static bool add_page(const struct asking *asking, struct inbound *inbound, size_t from,
		     size_t count)
{
	const struct session_page *page = &inbound->message.as.session_page;
	struct merge_job *job =
		merge_job_new(asking->peer, inbound, asking->group, &asking->theirs);

	if (!job)
		return false;
	job->entries = page->entries + from;
	job->entry_count = count;
	job->merge.claims = page->claims;
	job->merge.claim_count = page->claim_count;
	job->merge.session = asking->session;
	job->job.steps.prepare = prepare_page;
	job->job.steps.done = page_done;
	job_add(&job->job);
	return true;
}

/* Each key has claims of its own, so it means something without the others. */
void ask_page(struct engine_peer *peer, struct inbound *inbound)
{
	struct engine *engine = peer->engine;
	struct asking *asking = engine->asking;
	const struct session_page *page = &inbound->message.as.session_page;
	size_t each = engine->config.one_change ? 1 : page->entry_count;
	struct inbound *whole;
	size_t large_before;
	enum err e;

	if (!ask_is_for(engine, peer) || asking->session != page->session || !fits(asking, page))
		return;
	if (page->whole_bytes) {
		whole = take_piece(asking, page);
		if (whole)
			ask_page(peer, whole);
		inbound_free(whole);
		return;
	}
	large_before = asking->large_count;
	e = asking_note_page(asking, page);
	if (e) {
		asking_abort(engine, e);
		return;
	}
	if (asking->large_count - large_before == page->entry_count) { /* nothing to merge */
		asking->moved_ms = engine_now(engine);
		asking->done += page->entry_count;
		asking_go_on(asking);
		return;
	}
	/* A job that fails at once, as on a full disk, ends the whole comparison. */
	for (size_t i = 0; i < page->entry_count && ask_has(engine, page->session); i += each)
		if (!add_page(asking, inbound, i, each))
			return;
}

/* --- the end ---------------------------------------------------------------------------------- */

struct end_job {
	struct job job;
	uint64_t session;
	enum group group;
	struct clock_step step;
	struct claims known;
	struct peer_record record;
	int64_t barrier; /* 0: none */
	bool prunes;	 /* claims go, and with them steps of the clock */
	bool is_late;	 /* keys came while it waited */
	bool rolls_back; /* it ends a rollback */
};

static enum err put_end(struct end_job *job, struct space_apply *apply)
{
	enum err e = peer_record_put(apply, &job->record);

	if (!e && job->barrier)
		e = record_put_number(apply, record_barrier(job->group), job->barrier);
	if (!e && job->rolls_back)
		e = rollback_put(job->job.engine, apply, ROLLBACK_NONE);
	if (!e)
		e = cover_put_compared(job->job.engine, apply, job->group);
	if (!e)
		e = readmit_put_compared(job->job.engine, apply, job->group);
	return e ? e : claims_put(apply, &job->known);
}

static enum err run_end(struct job *base, struct space_apply *apply)
{
	struct end_job *job = container_of(base, struct end_job, job);
	/* Of a key in nobody's scope. */
	const struct space_row nothing = {.kv.key = bytes_of("\0", 1), .is_deleted = true};
	enum err e = ERR_OK;

	/* A revision of its own, which nobody can have read: a cursor at the head is void, too. */
	if (job->barrier)
		e = space_write(apply, &nothing);
	if (e)
		return e;
	job->step.last = space_revision(apply) - !job->barrier;
	job->step.first = job->step.last + 1;
	if (job->barrier)
		job->barrier = job->step.last;
	e = job->prunes ? clock_put_base(apply, &base->engine->clock, job->group, job->step.last,
					 &job->step.delta)
			: clock_put_step(apply, job->group, &job->step);
	return e ? e : put_end(job, apply);
}

/* Whether the gain holds dots that no row here tells of, of keys that this site never had.  A third
 * site that heard of them here would skip the window in which somebody else tells of them, and keep
 * a deleted key for ever.  So cursors from before are void, and those peers compare once.  Where
 * several sites all talk to each other under steady writes, one barrier calls for the next; that
 * ends with the writes.
 *
 * In a star the dots of the compared site itself need none: all hear of them through one hub.  But
 * a hub that was set back may have told others what it has forgotten itself, and what one of two
 * copies wrote may concern keys that the other has.  tests/sim/models/log.pml has the proof. */
static bool needs_barrier(const struct asking *asking, const struct vector *gain)
{
	const struct engine *engine = asking->engine;
	bool was_set_back = engine->config.ledger.is_hub && engine->stamper->identity->count > 1;

	if (mistake(&engine->config.ledger, MISTAKE_NO_BARRIER))
		return false;
	if (engine->cover.is_stale[asking->group])
		return true;
	for (size_t i = 0; i < gain->count; i++)
		if (!engine->config.star || was_set_back || asking->peer->has_copy ||
		    memcmp(&gain->entries[i].actor.site, &asking->peer->actor.site, SITE_BYTES) !=
			    0)
			return true;
	return false;
}

static enum err prepare_end(struct job *base)
{
	struct end_job *job = container_of(base, struct end_job, job);
	struct engine *engine = base->engine;
	struct asking *asking = engine->asking;
	struct vector now = {0};
	enum err e;

	if (!ask_has(engine, job->session))
		return ERR_BUSY;
	if (asking->asked < asking->count) {
		job->is_late = true;
		return ERR_BUSY;
	}
	job->record = *peer_record_of(engine, &asking->peer->actor.site);
	/* Where windows come, they go on from where they are. */
	if (!asking->peer->pulls[asking->group].on)
		peer_record_read(&job->record, asking->group, asking->incarnation,
				 asking->revision);
	if (asking->chain.revision)
		peer_record_point(&job->record, asking->chain);
	e = engine_gain(engine, asking->group, &asking->theirs, &job->step.delta);
	job->barrier = !e && needs_barrier(asking, &job->step.delta);
	if (!e)
		e = claims_copy(&engine->claims, &job->known);
	if (!e)
		e = engine_vector(engine, asking->group, &now);
	if (!e)
		e = vector_merge(&now, &job->step.delta);
	if (!e)
		job->prunes = claims_prune(&job->known, asking->group, &now);
	/* What was written anew is told beside the whole of the vector. */
	job->rolls_back = asking->is_rolling;
	job->prunes |= job->rolls_back;
	vector_fini(&now);
	return e;
}

/* The comparison may have broken off since, and another may be under way. */
static enum err end_now(struct end_job *job)
{
	struct engine *engine = job->job.engine;
	bool is_current = ask_has(engine, job->session);
	const struct asking *asking = is_current ? engine->asking : NULL;
	struct peer_record *record = peer_record_of(engine, &job->record.site);
	struct engine_peer *peer = asking ? asking->peer : NULL;
	struct pull *pull;
	enum err e = clock_step(&engine->clock, job->group, &job->step);

	if (!e && job->prunes)
		e = clock_fold(&engine->clock, job->group, job->step.last);
	engine->clock_versions[job->group]++;
	/* One that began meanwhile would go on, and undo what others write from now on. */
	if (job->rolls_back && !is_current)
		rollback_cancel(engine);
	else if (job->rolls_back)
		engine->rollback = ROLLBACK_NONE;
	engine->cover.is_stale[job->group] = false;
	if (peer && peer->nonce == engine->reconnects.nonce)
		engine->reconnects.needs_resync[job->group] = false;
	engine->cover.is_readmitted[job->group] = false;
	if (record)
		peer_record_take(record, &job->record);
	claims_move(&job->known, &engine->claims);
	if (job->barrier) {
		engine->barriers[job->group] = job->barrier;
		engine_notice(engine, NOTICE_BARRIER, peer, bytes_of(NULL, 0), "");
	}
	if (e || !peer)
		return e;
	pull = &peer->pulls[job->group];
	pull->is_periodic = false;
	pull->wanted = !pull->on && asking->revision < pull->barrier;
	peer->compared_ms = engine_now(engine);
	if (pull->on || pull->wanted)
		return ERR_OK;
	pull->on = true;
	pull->retrying = pull->is_told = false;
	pull->next = asking->revision;
	peer->status.cursor[job->group] = asking->revision;
	vector_fini(&pull->told);
	return ERR_OK;
}

static void end_done(struct job *base, enum err e)
{
	struct end_job *job = container_of(base, struct end_job, job);
	struct engine *engine = base->engine;
	struct engine_peer *peer = engine->asking ? engine->asking->peer : NULL;

	if (!engine->asking || engine->asking->session != job->session) {
		if (!e)
			e = end_now(job);
		if (e && err_is_fault(e))
			engine_die(engine, e);
		return;
	}
	engine->asking->is_ending = false;
	if (job->is_late) {
		asking_go_on(engine->asking);
		return;
	}
	if (!e)
		e = end_now(job);
	engine->asking->is_over = !e;
	if (!e)
		asking_judge(engine->asking, true);
	asking_abort(engine, e);
	if (e || !peer)
		return;
	engine_notice(engine, NOTICE_SESSION_DONE, peer, bytes_of(NULL, 0), "");
	pull_ack(peer, job->group);
	list_for_each (node, &engine->peers)
		push_check(container_of(node, struct engine_peer, node), job->group);
}

static void end_fini(struct job *base)
{
	struct end_job *job = container_of(base, struct end_job, job);

	vector_fini(&job->step.delta);
	claims_fini(&job->known);
}

static void end(struct asking *asking)
{
	static const struct job_steps steps = {
		.prepare = prepare_end, .run = run_end, .done = end_done, .fini = end_fini};
	struct end_job *job = job_new(asking->engine, &steps, sizeof(*job));

	if (!job)
		return;
	job->session = asking->session;
	job->group = asking->group;
	asking->is_ending = true;
	job_add(&job->job);
}

void asking_go_on(struct asking *asking)
{
	if (!asking->peer)
		return;
	if ((!asking->is_compared && !asking->next_compare.size) || asking->is_ending ||
	    asking->done < asking->asked)
		return;
	if (asking->asked < asking->count)
		asking_fetch(asking);
	else if (!asking->is_compared)
		asking_say_compare(asking);
	else if (asking->large_count)
		asking_fetch_large(asking);
	else
		end(asking);
}
