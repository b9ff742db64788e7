/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/suspend.h"

#include "sync/core/engine/resync/asking.h"

struct suspension suspension_of(const struct engine_peer *peer)
{
	return (struct suspension){peer->engine->clock.self, peer->actor, peer->nonce,
				   engine_now(peer->engine)};
}

bool suspension_begin(const struct engine_peer *peer, int64_t opened_ms,
		      struct suspension *ret_suspension)
{
	const struct engine *engine = peer->engine;

	if (!engine_is_ready(engine) || !peer->is_ready || peer->status.is_outdated ||
	    peer->has_copy || engine_now(engine) - opened_ms < SUSPEND_AFTER_MS)
		return false;
	*ret_suspension = suspension_of(peer);
	return true;
}

bool suspension_is_for(const struct suspension *suspension, const struct engine_peer *peer)
{
	return peer->is_ready && engine_is_ready(peer->engine) &&
	       peer->nonce == suspension->nonce &&
	       !actor_compare(&peer->actor, &suspension->peer) &&
	       !actor_compare(&peer->engine->clock.self, &suspension->self);
}

bool suspension_has_expired(const struct suspension *suspension, const struct engine *engine)
{
	return engine_now(engine) - suspension->since_ms > SUSPEND_MS_MAX;
}

void ask_suspend(struct engine_peer *peer)
{
	struct asking *asking = peer->engine->asking;

	if (!ask_is_for(peer->engine, peer))
		return;
	asking->peer = NULL;
	if (!asking->mine || asking->is_ending || peer->pulls[asking->group].on ||
	    !suspension_begin(peer, asking->opened_ms, &asking->suspension)) {
		ask_end(peer->engine);
		return;
	}
	asking->is_doubted = false;
	asking->asked = asking->came;
	if (asking->compared.size) /* That round was not answered, and the buffer still has it. */
		asking->next_compare.size = asking->compared.size;
	asking->compared.size = 0;
}

static void continue_with(struct asking *asking, struct engine_peer *peer)
{
	asking->peer = peer;
	asking->moved_ms = asking->resumed_ms = engine_now(peer->engine);
	asking_repeat(asking);
}

void ask_resume(struct engine *engine)
{
	struct asking *asking = engine->asking;
	bool ends = suspension_has_expired(&asking->suspension, engine);
	bool yields = asking->moved_ms == asking->resumed_ms ||
		      engine_now(engine) - asking->suspension.since_ms > SUSPEND_YIELD_MS;

	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (!peer->is_ready || !peer->is_answered)
			continue;
		if (suspension_is_for(&asking->suspension, peer) &&
		    !peer->pulls[asking->group].on) {
			continue_with(asking, peer);
			return;
		}
		/* A disconnected peer keeps others waiting only briefly. */
		ends |= !memcmp(&peer->actor.site, &asking->suspension.peer.site, SITE_BYTES);
		for (int group = 0; group < GROUPS; group++)
			ends |= yields && peer->pulls[group].wanted;
	}
	if (ends)
		ask_end(engine);
}
