/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/peer/peer_lag.h"

#include "sync/core/engine/internal.h"

struct engine_peer *peer_of_site(const struct engine *engine, const struct site *site)
{
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (peer->is_ready && !memcmp(&peer->actor.site, site, sizeof(*site)))
			return peer;
	}
	return NULL;
}

bool engine_peer_lag(const struct engine *engine, struct peer_lag *ret_lag)
{
	struct peer_lag best = {.revision = -1};

	for (size_t i = 0; i < engine->record_count; i++) {
		const struct peer_record *record = &engine->records[i];
		struct peer_lag lag = {.site = record->site, .revision = record->acked[GROUP_CORE]};
		const struct engine_peer *peer;

		peer = peer_of_site(engine, &record->site);
		lag.is_linked = peer != NULL;
		if (peer)
			lag.revision = peer->pushes[GROUP_CORE].acked;
		if (lag.is_linked > best.is_linked ||
		    (lag.is_linked == best.is_linked && lag.revision > best.revision))
			best = lag;
	}
	*ret_lag = best;
	return best.revision >= 0;
}

bool peer_lag_takes(const struct engine *engine, const struct peer_lag *lag, struct bytes key)
{
	const struct engine_peer *peer = peer_of_site(engine, &lag->site);

	return !peer ||
	       rules_covers(engine->config.ledger.rules, bytes_of_string(peer->namespaces), key);
}

/* --- what the peer lacks ---------------------------------------------------------------------- */

/* The peer knows what came from itself. */
static bool is_news(const struct peer_lag *lag, const struct row_meta *meta)
{
	for (size_t i = 0; i < meta->touch_count; i++)
		if (memcmp(&meta->touches[i].actor.site, &lag->site, SITE_BYTES) != 0)
			return true;
	return false;
}

enum err engine_is_untold(const struct engine *engine, struct space_reader *reader,
			  const struct peer_lag *lag, struct bytes key, bool *ret_is)
{
	int64_t revision = store_settled(engine->store);
	enum err e = lag->revision < store_swept(engine->store) ? ERR_COMPACTED : ERR_OK;
	struct arena arena;

	*ret_is = false;
	arena_init(&arena, KEY_ARENA_BYTES);
	while (!e && !*ret_is && revision > lag->revision) {
		struct apply_row row;
		struct row_meta meta;
		enum group group;

		arena_reset(&arena);
		e = space_key_at(reader, key, revision, &arena, &row);
		if (e || !row.found || row.newest_revision <= lag->revision)
			break;
		e = row_meta_decode(row.meta, &arena, &meta);
		*ret_is = !e && scope_tells(engine->stamper->scope, key, row.meta, &group) &&
			  group == GROUP_CORE && (!row.merged || is_news(lag, &meta));
		revision = row.newest_revision - 1;
	}
	arena_fini(&arena);
	return e;
}
