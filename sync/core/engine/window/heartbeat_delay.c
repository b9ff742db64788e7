/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/window/heartbeat_delay.h"

#include "sync/core/engine/window/cutting.h"

#define ECHO_MS 60000 /* far less than the history that a compaction usually leaves */

static bool is_heartbeat(const struct rule *rule)
{
	return rule->coalesce_s && rule->flow == FLOW_UP && rule->home == HOME_NODE;
}

/* A mirror has no log after a takeover, so a cursor that lags would cause a full resync.  Other
 * keys are echoed at once, because the next window encodes its deltas against the last one. */
bool heartbeat_delay_skips_echo(const struct cutting *cutting)
{
	const struct push *push = &cutting->peer->pushes[cutting->group];
	const struct engine *engine = cutting->engine;
	const struct touched_keys *touched = &cutting->touched;

	if (engine->config.one_change || push->is_whole || push->is_asked || push->has_passed ||
	    engine_now(engine) - push->told_ms >= ECHO_MS)
		return false;
	for (size_t i = 0; i < touched->count; i++)
		if (!is_heartbeat(
			    rules_find(engine->stamper->scope->view.rules, touched->keys[i]->key)))
			return false;
	return touched->count > 0;
}

unsigned heartbeat_delay_s(const struct engine_peer *peer, const struct rule *rule)
{
	unsigned longer_s = peer->engine->config.heartbeat_s;

	if (!is_heartbeat(rule) || longer_s < rule->coalesce_s)
		return rule->coalesce_s;
	/* At the kubelet's own period, each exchange could disclose the next heartbeat again. */
	return peer->pushes[rule->group].is_expected ? rule->coalesce_s * 3 / 2 : longer_s;
}

void heartbeat_delay_end(struct engine *engine)
{
	if (!engine->config.heartbeat_s)
		return;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		for (int group = 0; group < GROUPS; group++) {
			struct push *push = &peer->pushes[group];

			if (push->scanned >= atomic_load(&engine->stamper->newest))
				continue;
			push->is_expected = true;
			if (push->waits_until_ms > engine_now(engine))
				push->waits_until_ms = engine_now(engine);
		}
	}
}
