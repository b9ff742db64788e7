/* SPDX-License-Identifier: Apache-2.0 */
/* status.c - what an engine knows, for its host. */
#include "sync/core/engine/peer/peer_lag.h"
#include "sync/core/engine/resync/asking.h"

#define TICK_GRACE_MS 2000 /* a heartbeat that is due is sent with the next tick */

struct actor engine_self(const struct engine *engine)
{
	return engine->clock.self;
}

enum err engine_vector(const struct engine *engine, enum group group, struct vector *ret_vector)
{
	return clock_at(&engine->clock, group, store_settled(engine->store), ret_vector);
}

bool engine_has(const struct engine *engine, enum group group, const struct vector *token)
{
	struct vector now = {0};
	bool has = !engine_vector(engine, group, &now) && vector_covers(&now, token);

	vector_fini(&now);
	return has;
}

/* A periodic comparison is only a check: it runs when this server has all of the peer's writes. */
static bool needs_resync(const struct pull *pull)
{
	return pull->wanted && !(pull->is_periodic && pull->on);
}

/* A peer does not say why it compares.  The check of a site also finds differences while its
 * heartbeats wait for their turn.  Only a hub fetches keys although it has acknowledged all
 * changes, as it does for a new list of namespaces. */
static bool answers_resync(const struct engine_peer *peer)
{
	return peer->answering && peer->open.session == peer->transfers.differing_answer &&
	       (peer->is_hub || engine_peer_is_behind(peer, peer->open.group));
}

static bool is_resyncing(const struct engine_peer *peer)
{
	const struct engine *engine = peer->engine;

	return engine->reveal || answers_resync(peer) ||
	       (ask_is_for(engine, peer) && needs_resync(&peer->pulls[engine->asking->group]));
}

static bool has_segments(const struct engine_peer *peer, enum group group)
{
	return transfer_is_receiving(peer, group) || transfer_is_sending(peer, group) ||
	       (peer->transfers.out[group].unacked && engine_peer_is_behind(peer, group));
}

/* Nothing is to come from the peer that it has told of. */
static bool is_heard(const struct engine_peer *peer, enum group group)
{
	const struct pull *pull = &peer->pulls[group];

	return peer->is_ready && !pull->pending && !needs_resync(pull) && peer->pushes[group].on;
}

/* Where only others wrote since, there is nothing either: push.c passes over it when it looks. */
static bool is_read(const struct engine_peer *peer, const struct push *push)
{
	return push->scanned >= store_settled(peer->engine->store) ||
	       push->scanned >= atomic_load(&peer->engine->stamper->newest);
}

static bool group_rests(const struct engine_peer *peer, enum group group)
{
	const struct push *push = &peer->pushes[group];

	return is_heard(peer, group) && !peer->pulls[group].wanted &&
	       !peer->pulls[group].retrying && push->acked >= push->sent && is_read(peer, push);
}

static bool is_at_rest(const struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++)
		if (!group_rests(peer, group))
			return false;
	return true;
}

bool engine_is_silent(const struct engine *engine)
{
	if (engine_has_jobs(engine) || engine->asking || engine->show != SHOW_DONE ||
	    !engine_is_ready(engine) || atomic_load(&engine->stamper->has_due) ||
	    !list_is_empty(&engine->later) || engine->background)
		return false;
	if ((engine->stamper->staged || engine->recovery.revision) &&
	    !list_is_empty(&engine->peers))
		return false;
	list_for_each (node, &engine->peers)
		if (!is_at_rest(container_of(node, struct engine_peer, node)))
			return false;
	return true;
}

bool engine_is_awaited(const struct engine *engine)
{
	return engine->waiter_count > 0;
}

/* The revisions after it belong to other sites, or to keys that never replicate. */
static int64_t newest_replicated(const struct engine *engine)
{
	int64_t head = store_settled(engine->store);
	int64_t newest = atomic_load(&engine->stamper->newest);

	return newest < head ? newest : head;
}

/* Heartbeats that wait for their turn (coalesce-seconds) are not lag. */
static bool waits_by_rule(const struct engine *engine, const struct push *push)
{
	return push->waits_until_ms && engine_now(engine) < push->waits_until_ms + TICK_GRACE_MS &&
	       newest_replicated(engine) <= push->waits_to;
}

bool engine_peer_is_behind(const struct engine_peer *peer, enum group group)
{
	const struct push *push = &peer->pushes[group];

	return !push->on || push->acked < push->sent ||
	       !(is_read(peer, push) || waits_by_rule(peer->engine, push));
}

/* As is_at_rest(), for people. */
static bool lacks_nothing(const struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++)
		if (!is_heard(peer, group) || engine_peer_is_behind(peer, group))
			return false;
	return true;
}

void engine_peer_status(const struct engine_peer *peer, struct peer_status *ret_status)
{
	bool rests = lacks_nothing(peer);

	*ret_status = peer->status;
	ret_status->actor = peer->actor;
	ret_status->ready = peer->is_ready;
	ret_status->is_transferring = ret_status->is_comparing = is_resyncing(peer);
	for (int group = 0; group < GROUPS; group++) {
		ret_status->is_transferring |= has_segments(peer, group);
		ret_status->has_more |= transfer_is_receiving(peer, group) ||
					!engine_has(peer->engine, group, &peer->pushes[group].has);
	}
	ret_status->is_even = rests && !ret_status->has_more && !ret_status->is_transferring &&
			      !peer->engine->combiner.has_holds;
	for (int group = 0; !rests && group < GROUPS; group++) {
		int64_t lag = newest_replicated(peer->engine) - peer->pushes[group].acked;

		if (lag > ret_status->lag_revisions && engine_peer_is_behind(peer, group))
			ret_status->lag_revisions = lag;
	}
}

void engine_tell_health(struct engine_peer *peer, const struct health *health)
{
	struct message message = {.kind = MESSAGE_HEALTH, .as.health = *health};

	if (peer->is_ready && !engine_is_over(peer->engine))
		engine_send(peer, &message);
}
