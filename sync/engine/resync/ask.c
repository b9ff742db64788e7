/* SPDX-License-Identifier: Apache-2.0 */
/* ask.c - a comparison of states that this site asks a peer for.
 *
 *   pin both sides -> compare ranges -> stage what differs, page by page -> reveal it
 *
 * Keys that other merges write meanwhile are fetched too, at the peer's pinned moment, before the
 * reveal: else a key that the peer had deleted could have come in unseen.  One comparison at a
 * time; one that breaks off leaves nothing to undo, and the next finds only what is left. */
#include "sync/engine/recovery/recovery.h"
#include "sync/engine/resync/asking.h"
#include "sync/engine/resync/cover.h"
#include "sync/engine/resync/mismatch.h"

#include <stdlib.h>

#define FETCH_EARLY_AFTER_MS 1000

/* --- opening ---------------------------------------------------------------------------------- */

static void say_open(struct asking *asking)
{
	struct message message = {.kind = MESSAGE_SESSION_OPEN};

	message.as.session_open = (struct session_open){
		.session = asking->session,
		.group = asking->group,
		.nonce = asking->nonce,
		.range = {bytes_of("\0", 1), bytes_of(NULL, 0)},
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
		.pieces = BUFFER_INIT(PAGE_BYTES_MAX),
		.next_compare = BUFFER_INIT(2 * MIB),
		.moved_ms = engine_now(engine),
	};
	pace_init(&asking->fetch_pace,
		  reconnects_need_small_pages(peer, group) ? 1 : engine->config.page_keys,
		  engine->config.page_keys);
	pace_note_round_trip(&asking->fetch_pace, peer->transfers.pace.round_trip_ms);
	arena_init(&asking->arena, RECONCILE_KEYS_MAX * (size_t)16);
	engine->asking = asking;
	peer->status.sessions++;
	say_open(asking);
}

#define ASK_PATIENCE_MS 30000 /* without an answer a comparison starts over */

void ask_pump(struct engine *engine)
{
	if (engine->asking && !engine->asking->peer)
		ask_resume(engine);
	if (engine->asking && engine->asking->peer && !engine->asking->is_ending &&
	    engine_waited_ms(engine->asking->peer, engine->asking->moved_ms) > ASK_PATIENCE_MS)
		ask_end(engine);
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

	(void)difference;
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

/* On a slow link, the list of all differences may take longer than a connection lasts. */
static bool fetches_early(const struct asking *asking)
{
	return engine_now(asking->engine) - asking->opened_ms >= FETCH_EARLY_AFTER_MS;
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
	    !asking->mine || asking->is_compared || asking->next_compare.size)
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

/* Keys that differ may all be such as one side keeps to itself. */
static void note_root(struct asking *asking, const uint8_t root[STATE_HASH_BYTES], bool is_equal)
{
	if (asking->group != GROUP_CORE || !vector_equal(&asking->mine->vector, &asking->theirs))
		return;
	/* What is taken from now on is still to come: cover.h.  And rows of a job that is not done
	 * may be there already, which the vector does not name. */
	if (asking->engine->cover.is_stale[asking->group] || asking->engine->running)
		return;
	memcpy(asking->root, root, sizeof(asking->root));
	asking->is_doubted = true;
	if (is_equal)
		asking_judge(asking, true);
}

static enum err pin(struct asking *asking, const struct session_opened *opened)
{
	uint8_t root[STATE_HASH_BYTES];
	struct reconcile reconcile;
	enum err e = snapshot_new(asking->engine, asking->group, asking->peer, &asking->theirs,
				  &asking->mine);

	if (e)
		return e;
	sequence_root(&asking->mine->sequence, root);
	note_root(asking, root, !memcmp(root, opened->root, sizeof(root)));
	e = asking_reuse(asking);
	if (!e)
		e = mismatch_want_all(asking);
	if (e)
		return e;
	sequence_root(&asking->mine->sequence, root);
	if (!memcmp(root, opened->root, sizeof(root))) {
		compared(asking);
		return ERR_OK;
	}
	reconcile = compare_as_asker(asking);
	e = reconcile_start(&reconcile, &asking->next_compare);
	if (!e)
		asking_say_compare(asking);
	return e;
}

/* A comparison that nothing but the time called for waits while the log has more to tell.  At a
 * busy site that may be always, so one that the peer has requested does not wait (mismatch.h). */
static bool is_premature(struct asking *asking)
{
	return asking->peer->pulls[asking->group].is_periodic && !asking->peer->has_mismatches &&
	       !engine_has(asking->engine, asking->group, &asking->theirs);
}

void ask_opened(struct engine_peer *peer, const struct session_opened *opened)
{
	struct engine *engine = peer->engine;
	struct asking *asking = engine->asking;
	enum err e;

	if (!ask_is_for(engine, peer) || asking->session != opened->session || asking->answer) {
		/* Of one that is over, or once more: whatever is pinned for it is not needed. */
		if (!ask_is_for(engine, peer) || asking->answer != opened->answer)
			asking_close(peer, opened->answer);
		return;
	}
	asking->moved_ms = asking->opened_ms = engine_now(engine);
	asking->answer = opened->answer;
	asking->revision = opened->revision;
	asking->incarnation = opened->incarnation;
	asking->chain = opened->chain;
	e = vector_copy(&opened->vector, &asking->theirs);
	if (!e && is_premature(asking)) {
		peer->pulls[asking->group].wanted = false;
		ask_end(engine);
		return;
	}
	peer->has_mismatches &= asking->group != GROUP_CORE;
	if (!e)
		e = pin(asking, opened);
	if (e)
		asking_abort(engine, e);
}
