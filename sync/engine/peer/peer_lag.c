/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/peer/peer_lag.h"

#include "sync/engine/internal.h"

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

/* --- the log ---------------------------------------------------------------------------------- */

struct telling {
	const struct engine *engine;
	const struct peer_lag *lag;
	untold_fn *fn;
	void *context;
	struct arena arena;
	bool is_over;
};

/* What came from the peer itself it knows. */
static bool is_news(const struct telling *telling, const struct row_meta *meta)
{
	for (size_t i = 0; i < meta->touch_count; i++)
		if (memcmp(&meta->touches[i].actor.site, &telling->lag->site, SITE_BYTES) != 0)
			return true;
	return false;
}

static enum err visit(void *context, const struct log_row *row)
{
	struct telling *telling = context;
	const struct scope *scope = telling->engine->stamper->scope;
	struct row_meta meta;
	enum group group;
	enum err e;

	if (telling->is_over || !scope_tells(scope, row->key, row->meta, &group) ||
	    group != GROUP_CORE)
		return ERR_OK;
	arena_reset(&telling->arena);
	e = row_meta_decode(row->meta, &telling->arena, &meta);
	if (!e && (!row->merged || is_news(telling, &meta)))
		telling->is_over = !telling->fn(telling->context, row->key);
	return e;
}

enum err engine_untold(const struct engine *engine, struct space_reader *reader,
		       const struct peer_lag *lag, untold_fn *fn, void *context)
{
	struct telling telling = {.engine = engine, .lag = lag, .fn = fn, .context = context};
	enum err e;

	arena_init(&telling.arena, KEY_ARENA_BYTES);
	e = space_log_all(reader, lag->revision, store_settled(engine->store), visit, &telling,
			  &telling.is_over);
	arena_fini(&telling.arena);
	return e;
}
