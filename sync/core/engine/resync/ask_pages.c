/* SPDX-License-Identifier: Apache-2.0 */
/* ask_pages.c - receives the pages of a full resync, and stages their keys. */
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/reveal.h"

#include <sys/param.h>

/* --- staging ---------------------------------------------------------------------------------- */

struct stage_job { /* for one page, or for a part of it */
	struct job job;
	struct stage stage;
	uint64_t session;
	struct inbound *inbound;
	size_t first;
	size_t count;
	struct bytes *values; /* of the records; empty for a key that the peer keeps private */
	size_t bytes;
	size_t live_bytes; /* without deletions, which can free room */
	size_t record_bytes;
	struct peer_record record;
};

static void stage_entries(struct asking *asking, struct inbound *inbound, size_t first,
			  size_t count_max);

static const struct session_page *page_of(const struct stage_job *job)
{
	return &job->inbound->message.as.session_page;
}

/* A malformed entry must be refused now, because a reveal cannot stop halfway. */
static enum err encode_entry(struct stage_job *job, size_t index, struct arena *scratch)
{
	struct engine *engine = job->job.engine;
	struct staged_key staged = {.entry = page_of(job)->entries[job->first + index],
				    .fetched_ms = ledger_wall_ms(&engine->config.ledger)};
	struct state state;
	enum err e;

	if (staged.entry.is_private)
		return staged.entry.is_deferred ? ERR_MALFORMED : ERR_OK;
	job->bytes += entry_bytes(&staged.entry);
	job->live_bytes += entry_live_bytes(&staged.entry);
	job->record_bytes += reserve_staged_bytes(engine, &staged.entry);
	arena_reset(scratch);
	e = stage_state(&staged.entry, scratch, &state);
	if (!e)
		e = asking_overlap(engine->asking, staged.entry.key, scratch, &staged.overlap);
	return e ? e : stage_encode(&staged, &job->job.arena, &job->values[index]);
}

/* A page that replaces larger records needs no room.  It must pass, because the deletions that make
 * the stage fit may come after it. */
static enum err check_room(const struct stage_job *job, const struct asking *asking)
{
	enum err e;

	if (asking->done < asking->outdated && job->record_bytes <= asking->outdated_bytes)
		return ERR_OK;
	e = reserve_check_page(&job->stage, job->job.peer, asking->record_bytes, job->record_bytes);
	return e ? e
		 : stage_check_room(&job->stage, job->job.peer, asking->staged_bytes + job->bytes);
}

static enum err prepare_page(struct job *base)
{
	struct stage_job *job = container_of(base, struct stage_job, job);
	const struct asking *asking = base->engine->asking;
	struct arena scratch;
	enum err e = ERR_OK;

	if (!ask_has(base->engine, job->session))
		return ERR_BUSY;
	/* Should the comparison break off, this tells a peer that was set back since. */
	job->record = *peer_record_of(base->engine, &job->stage.peer);
	if (asking->chain.revision)
		peer_record_point(&job->record, asking->chain);
	job->bytes = job->live_bytes = job->record_bytes = 0;
	arena_reset(&base->arena);
	job->values = arena_calloc(&base->arena, job->count, sizeof(*job->values));
	if (!job->values)
		return fault(ERR_NOMEM, "a page of %zu keys", job->count);
	arena_init(&scratch, 2 * KEY_ARENA_BYTES);
	for (size_t i = 0; !e && i < job->count; i++)
		e = encode_entry(job, i, &scratch);
	arena_fini(&scratch);
	return e ? e : check_room(job, asking);
}

static enum err write_page(struct job *base, struct space_apply *apply)
{
	const struct stage_job *job = container_of(base, struct stage_job, job);
	enum err e = peer_record_put(apply, &job->record);

	for (size_t i = 0; !e && i < job->count; i++) {
		struct bytes key = page_of(job)->entries[job->first + i].key;
		struct record_name name = stage_record(&job->stage, key);

		e = job->values[i].size ? space_set_state(apply, name, job->values[i])
					: space_delete_state(apply, name);
	}
	return e;
}

static void page_done(struct job *base, enum err e)
{
	struct stage_job *job = container_of(base, struct stage_job, job);
	struct engine *engine = base->engine;
	struct asking *asking = engine->asking;

	if (!e)
		peer_record_take(peer_record_of(engine, &job->stage.peer), &job->record);
	if (!e && base->peer && job->bytes)
		base->peer->connection.pages_merged++;
	if (!ask_has(engine, job->session))
		return;
	if (e == ERR_REQUEST_TOO_LARGE && job->count > 1) { /* The hub's etcd has low limits. */
		stage_entries(asking, job->inbound, job->first, job->count / 2);
		return;
	}
	if (e) {
		early_merge_begin_or_abort(asking, e);
		return;
	}
	asking->moved_ms = engine_now(engine);
	asking->done += job->count;
	asking->staged_bytes += job->live_bytes;
	asking->record_bytes += job->record_bytes;
	asking->outdated_bytes -= MIN(job->record_bytes, asking->outdated_bytes);
	reserve_note_stored(engine, (int64_t)job->record_bytes);
	if (job->first + job->count < page_of(job)->entry_count)
		stage_entries(asking, job->inbound, job->first + job->count, job->count);
	else
		asking_go_on(asking);
}

static void page_fini(struct job *base)
{
	inbound_free(container_of(base, struct stage_job, job)->inbound);
}

static void stage_entries(struct asking *asking, struct inbound *inbound, size_t first,
			  size_t count_max)
{
	static const struct job_steps steps = {.prepare = prepare_page,
					       .run = write_page,
					       .done = page_done,
					       .fini = page_fini,
					       .changes_stage = true};
	struct stage_job *job = job_new(asking->engine, &steps, sizeof(*job));
	size_t left = inbound->message.as.session_page.entry_count - first;

	if (!job)
		return;
	job->job.peer = asking->peer;
	job->stage = asking->stage;
	job->session = asking->session;
	job->inbound = inbound;
	inbound->owners++;
	job->first = first;
	job->count = left < count_max ? left : count_max;
	job_add(&job->job);
}

/* --- pages ------------------------------------------------------------------------------------ */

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

void ask_page(struct engine_peer *peer, struct inbound *inbound)
{
	struct engine *engine = peer->engine;
	struct asking *asking = engine->asking;
	const struct session_page *page = &inbound->message.as.session_page;

	if (!ask_is_for(engine, peer) || asking->session != page->session || !fits(asking, page))
		return;
	asking_note_page(asking, page);
	if (asking->early.phase)
		early_merge_page(asking, inbound);
	else
		stage_entries(asking, inbound, 0, stage_records_max(engine));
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
	else if (asking->early.phase)
		early_merge_end_phase(asking);
	else
		reveal_begin(asking);
}
