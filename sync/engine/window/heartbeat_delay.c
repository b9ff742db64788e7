/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/window/heartbeat_delay.h"

#include "sync/engine/internal.h"

unsigned heartbeat_delay_s(const struct engine_peer *peer, const struct rule *rule)
{
	unsigned longer_s = peer->engine->config.heartbeat_s;
	bool is_heartbeat = rule->coalesce_s && rule->flow == FLOW_UP && rule->home == HOME_NODE;

	if (!is_heartbeat || longer_s < rule->coalesce_s)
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
