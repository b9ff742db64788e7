/* SPDX-License-Identifier: Apache-2.0 */
/* ask.c - a comparison of states that this site asks a peer for.
 *
 *   pin both sides -> compare ranges -> stage what differs, page by page -> reveal it
 *
 * Keys that other merges write meanwhile are fetched too, at the peer's pinned moment, before the
 * reveal: else a key that the peer had deleted could have come in unseen.  One comparison at a
 * time; one that breaks off leaves nothing to undo, and the next finds only what is left.
 *
 * Both sides scan their pinned revisions at the same time.  This side must pin after the peer.
 * Otherwise, it could miss a key that it created and that the peer deleted in between. */
#include "sync/core/engine/recovery/lost_writes.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/mismatch.h"

#include <stdlib.h>

#define FETCH_EARLY_AFTER_MS 1000
#define PATIENCE_MS 30000 /* without progress at the peer, a resync starts again */
#define PATIENCE_DOUBLINGS_MAX 7 /* about an hour */

/* --- opening ---------------------------------------------------------------------------------- */

static void say_open(struct asking *asking)
{
	struct message message = {.kind = MESSAGE_SESSION_OPEN};

	message.as.session_open = (struct session_open){
		.session = asking->session,
		.group = asking->group,
		.nonce = asking->nonce,
		.range = {bytes_of("\0", 1), bytes_of(NULL, 0)},
		.takes_progress = true,
	};
	engine_send(asking->peer, &message);
}

static void start(struct engine_peer *peer, enum group group)
{
	struct engine *engine = peer->engine;
	struct asking *asking = calloc(1, sizeof(*asking));

	if (!asking) {
		engine_die(engine, fault(ERR_NOMEM, "a comparison"));
		return;
	}
	*asking = (struct asking){
		.engine = engine,
		.peer = peer,
		.group = group,
		.stage = {engine, peer->actor.site, group},
		.session = (engine_random(engine) & ~UINT64_C(1)) | 2,
		.nonce = engine_random(engine),
		.next_compare = BUFFER_INIT(2 * MIB),
		.moved_ms = engine_now(engine),
		.early.is_possible = early_merge_is_possible(peer, group),
	};
	pace_init(&asking->fetch_pace, engine->config.page_keys, engine->config.page_keys);
	pace_note_round_trip(&asking->fetch_pace, peer->transfers.pace.round_trip_ms);
	arena_init(&asking->arena, RECONCILE_KEYS_MAX * (size_t)16);
	engine->asking = asking;
	peer->status.sessions++;
	say_open(asking);
}

/* A peer may be scanning without reporting progress.  A new request can make it start again, so the
 * wait for its first answer doubles each time.  The peer remembers a request that it cannot answer
 * yet, so a long wait delays nothing. */
static int64_t patience_ms(const struct asking *asking)
{
	return asking->answer ? PATIENCE_MS : (int64_t)PATIENCE_MS << asking->peer->resync_timeouts;
}

/* It takes two ticks, because the answer may be waiting for this thread at the first one. */
void ask_tick(struct engine *engine)
{
	struct asking *asking = engine->asking;
	bool was_overdue, waits_for_peer;

	if (!asking)
		return;
	/* The pinned revision must not keep the store full.  The next resync uses the stage. */
	if (asking->mine && !asking->is_ending &&
	    store_waits_for_pin(engine->store, asking->mine->revision, !asking->peer)) {
		ask_end(engine);
		return;
	}
	was_overdue = asking->is_overdue;
	waits_for_peer = asking->peer && !asking->is_ending && asking->done == asking->came;
	asking->is_overdue = waits_for_peer &&
			     engine_waited_ms(asking->peer, asking->moved_ms) > patience_ms(asking);
	if (!was_overdue || !asking->is_overdue)
		return;
	if (!asking->answer && asking->peer->resync_timeouts < PATIENCE_DOUBLINGS_MAX)
		asking->peer->resync_timeouts++;
	ask_end(engine);
}

void ask_pump(struct engine *engine)
{
	if (engine->asking && !engine->asking->peer)
		ask_resume(engine);
	if (engine->asking || !engine_is_ready(engine) || cover_is_changing(engine))
		return;
	/* The new resync reads the stage, so an earlier one must have finished writing it. */
	if (engine->stage_jobs || recovery_lacks_holds(engine))
		return;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		for (int group = 0; peer->is_ready && group < GROUPS; group++) {
			if (peer->pulls[group].wanted && !peer->pulls[group].pending &&
			    !stage_waits_for_room(peer, group) &&
			    !reserve_is_pausing(peer, group) &&
			    engine_now(engine) >= peer->pulls[group].resync_due_ms) {
				start(peer, group);
				return;
			}
		}
	}
}

/* --- what differs ----------------------------------------------------------------------------- */

static void on_difference(void *context, struct bytes key, enum difference difference)
{
	struct asking *asking = context;
	enum err e = asking_want(asking, key);

	if (!e && difference == DIFFERENCE_HERE_ONLY)
		e = early_merge_add(asking, key);
	if (e)
		engine_die(asking->engine, e);
}

static struct reconcile compare_as_asker(struct asking *asking)
{
	return (struct reconcile){
		.sequence = &asking->mine->sequence,
		.low = bytes_of("\0", 1),
		.nonce = asking->nonce,
		.bytes_max = compare_bytes_max(asking->peer),
		.asks = true,
		.on_difference = on_difference,
		.context = asking,
	};
}

/* On a slow link, the list of all differences may take longer than a connection lasts.  An
 * early merge needs the whole list. */
static bool fetches_early(const struct asking *asking)
{
	return !asking->early.is_possible &&
	       engine_now(asking->engine) - asking->opened_ms >= FETCH_EARLY_AFTER_MS;
}

static void compared(struct asking *asking)
{
	asking->is_compared = true;
	asking_go_on(asking);
}

void ask_compare(struct engine_peer *peer, const struct session_compare *compare)
{
	struct asking *asking = peer->engine->asking;
	struct reconcile reconcile;
	bool done = false;
	enum err e;

	if (!ask_is_for(peer->engine, peer) || asking->session != compare->session ||
	    !asking->has_begun || asking->is_compared || asking->next_compare.size)
		return;
	asking->moved_ms = engine_now(peer->engine);
	pace_answered(&peer->transfers.pace, &asking->compared, asking->moved_ms);
	reconcile = compare_as_asker(asking);
	e = reconcile_step(&reconcile, compare->body, &asking->next_compare, &done);
	if (!e && done && asking->lacks_room)
		e = asking_put_outdated_first(asking);
	if (e)
		asking_abort(peer->engine, e);
	else if (done)
		compared(asking);
	else if (!asking->lacks_room && fetches_early(asking))
		asking_go_on(asking);
	else
		asking_say_compare(asking);
}

/* --- scanning --------------------------------------------------------------------------------- */

static enum err pin(struct asking *asking)
{
	struct engine *engine = asking->engine;
	enum err e =
		snapshot_new(engine, asking->group, asking->peer, &asking->theirs, &asking->mine);

	if (e)
		return e;
	/* A stale group still lacks keys (cover.h).  A running job may have written rows that the
	 * vector does not cover yet. */
	asking->has_equal_vectors = asking->group == GROUP_CORE && !engine->running &&
				    !engine->cover.is_stale[asking->group] &&
				    vector_equal(&asking->mine->vector, &asking->theirs);
	asking->is_doubted = asking->has_equal_vectors;
	return ERR_OK;
}

static enum err scan(struct asking *asking)
{
	struct scan_slice slice = scan_slice_begin(asking->engine);
	enum err e = snapshot_scan(asking->mine, &slice);

	if (!e && asking->mine->is_complete) {
		sequence_root(&asking->mine->sequence, asking->root);
		e = asking_reuse(asking, &slice);
	}
	asking->moved_ms = engine_now(asking->engine);
	return e;
}

/* A fetch without keys shows the peer that its resync is not stalled, and makes it keep its pinned
 * revision after a reconnect.  A periodic check needs neither. */
static void report_scan(struct asking *asking)
{
	struct message message = {.kind = MESSAGE_SESSION_FETCH};

	if (asking->peer->pulls[asking->group].on)
		return;
	message.as.session_fetch.session = asking->answer;
	asking->reported_ms = engine_now(asking->engine);
	engine_send(asking->peer, &message);
}

static enum err begin_comparing(struct asking *asking)
{
	uint8_t root[STATE_HASH_BYTES];
	struct reconcile reconcile;
	enum err e = mismatch_want_all(asking);

	if (e)
		return e;
	if (asking->mine->has_lost_write) /* This resync may replace the placeholder. */
		lost_writes_doubt(asking->mine, NULL);
	asking->has_begun = true;
	asking->moved_ms = engine_now(asking->engine);
	/* Different roots prove nothing yet, because one side may keep those keys to itself. */
	if (asking->has_equal_vectors && !memcmp(asking->root, asking->their_root, sizeof(root))) {
		asking->is_doubted = true;
		asking_judge(asking, true);
	}
	sequence_root(&asking->mine->sequence, root);
	if (!memcmp(root, asking->their_root, sizeof(root))) {
		compared(asking);
		return ERR_OK;
	}
	reconcile = compare_as_asker(asking);
	e = reconcile_start(&reconcile, &asking->next_compare);
	if (!e)
		asking_say_compare(asking);
	return e;
}

void ask_continue(struct engine *engine)
{
	struct asking *asking = engine->asking;
	enum err e;

	if (!asking || !asking->mine || asking->has_begun)
		return;
	e = asking->reuse.cursor.is_done ? ERR_OK : scan(asking);
	if (!e && asking->peer && asking->has_their_root) {
		if (asking->reuse.cursor.is_done)
			e = begin_comparing(asking);
		else if (asking->moved_ms - asking->reported_ms >= SCAN_REPORT_MS)
			report_scan(asking);
	}
	if (e)
		asking_abort(engine, e);
}

void asking_repeat(struct asking *asking)
{
	if (asking->has_begun) {
		asking_go_on(asking);
	} else if (!asking->has_their_root) {
		say_open(asking);
	} else {
		report_scan(asking);
		ask_continue(asking->engine);
	}
}

/* A comparison that nothing but the time called for waits while the log has more to tell.  At a
 * busy site that may be always, so one that the peer has requested does not wait (mismatch.h). */
static bool is_premature(struct asking *asking)
{
	return asking->peer->pulls[asking->group].is_periodic && !asking->peer->has_mismatches &&
	       !engine_has(asking->engine, asking->group, &asking->theirs);
}

/* Returns false if the resync has ended. */
static bool take_first_answer(struct asking *asking, const struct session_opened *opened)
{
	struct engine_peer *peer = asking->peer;
	struct engine *engine = asking->engine;
	enum err e = vector_copy(&opened->vector, &asking->theirs);

	asking->opened_ms = asking->reported_ms = engine_now(engine);
	if (asking->opened_ms - asking->moved_ms <= PATIENCE_MS)
		peer->resync_timeouts = 0;
	asking->answer = opened->answer;
	asking->revision = opened->revision;
	asking->incarnation = opened->incarnation;
	if (!e && is_premature(asking)) {
		peer->pulls[asking->group].wanted = false;
		ask_end(engine);
		return false;
	}
	peer->has_mismatches &= asking->group != GROUP_CORE;
	if (!e)
		e = pin(asking);
	if (e)
		asking_abort(engine, e);
	return !e;
}

void ask_opened(struct engine_peer *peer, const struct session_opened *opened)
{
	struct engine *engine = peer->engine;
	struct asking *asking = engine->asking;

	if (!ask_is_for(engine, peer) || asking->session != opened->session ||
	    asking->has_their_root) {
		/* The answer is late or repeated, so the peer need not keep what it has pinned. */
		if (!ask_is_for(engine, peer) || asking->answer != opened->answer)
			asking_close(peer, opened->answer);
		return;
	}
	/* The peer has pinned again, after this side.  The next resync takes over its scan. */
	if (asking->mine && asking->answer != opened->answer) {
		ask_end(engine);
		return;
	}
	if (!asking->mine && !take_first_answer(asking, opened))
		return;
	asking->moved_ms = engine_now(engine);
	if (!opened->is_scanning) {
		asking->has_their_root = true;
		asking->chain = opened->chain;
		asking->early.their_bytes = opened->live_bytes;
		memcpy(asking->their_root, opened->root, sizeof(asking->their_root));
	}
	ask_continue(engine);
}
