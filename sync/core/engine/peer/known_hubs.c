/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/known_hubs.h"

enum err known_hubs_read_hello(struct engine *engine, const struct hello *hello)
{
	size_t count = mistake(&engine->config.ledger, MISTAKE_OWN_HUBS) ? 0 : hello->cloud_count;
	bool grew = false;
	enum err e = ERR_OK;

	if (hello->is_hub)
		e = hubs_add(engine, &hello->self.site, &grew);
	for (size_t i = 0; !e && i < count; i++)
		e = hubs_add(engine, &hello->clouds[i], &grew);
	if (e || !grew)
		return e;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (peer->is_known)
			hello_introduce(peer); /* it may not know the hub yet */
	}
	return show_all(engine);
}
