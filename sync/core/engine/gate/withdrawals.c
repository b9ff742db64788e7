/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/gate/withdrawals.h"

#include "sync/core/engine/gate/gated.h"
#include "sync/core/engine/gate/release.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"

#define ASK_AGAIN_MS 10000 /* while the peer holds a write */

struct withdrawal_expiry {
	struct pass pass;
	int64_t seen; /* the newest revision of this site that the peer has seen */
	struct site peer;
	size_t skipped;
	bool awaits_answer;
	enum err e;
};

static bool has_expired(const struct withdrawal_expiry *expiry, struct bytes value)
{
	struct wire record = wire_of(value);
	int64_t revision;

	return revision_take(&record, &revision) && revision <= expiry->seen;
}

/* The peer is asked about one key at a time. */
static bool select_key(void *context, struct bytes key, struct bytes value)
{
	struct withdrawal_expiry *expiry = context;
	struct engine *engine = expiry->pass.engine;
	enum gated_state state;
	struct bytes why = {0};
	struct arena arena;

	if (!has_expired(expiry, value) || expiry->skipped++ < engine->withdrawals_kept)
		return true;
	arena_init(&arena, KEY_ARENA_BYTES);
	expiry->e = gated_look(engine, &expiry->peer, key, &arena, &state, &why);
	arena_fini(&arena);
	expiry->awaits_answer = state == GATED_ASKED;
	if (expiry->e || expiry->awaits_answer)
		return false;
	engine->withdrawals_kept += why.size > 0;
	return why.size || pass_add(&expiry->pass, key);
}

static enum err expire_key(struct pass *pass, struct open_key *open)
{
	struct record_name name = record_of_key(RECORD_WITHDRAWN, open->key);
	struct bytes value;
	bool found;
	enum err e = space_get_state(open->apply, name, &found, &value);

	if (e || !found || !has_expired(container_of(pass, struct withdrawal_expiry, pass), value))
		return e;
	return space_delete_state(open->apply, name);
}

/* A release builds the index again. */
static void expiry_done(struct pass *pass, enum err e)
{
	if (!e)
		release_dependents(pass->engine, NULL, NULL);
}

/* A busy peer is always ahead, and an idle one sends no window, so there are two proofs. */
static int64_t seen_by(const struct engine_peer *peer)
{
	const struct vector *announced = &peer->pushes[GROUP_CORE].has;
	struct vector missing = {0};
	bool has_all =
		!engine_gain(peer->engine, GROUP_CORE, announced, &missing) && !missing.count;

	vector_fini(&missing);
	return vector_last(has_all ? announced : &peer->pulls[GROUP_CORE].told,
			   &peer->engine->clock.self);
}

static void expire_seen(struct engine_peer *peer)
{
	static const struct pass_steps steps = {.key = expire_key, .done = expiry_done};
	struct engine *engine = peer->engine;
	struct withdrawal_expiry *expiry;
	int64_t seen = seen_by(peer);
	enum err e;

	if (seen < engine->held_index->oldest_withdrawal)
		return;
	expiry = pass_new(engine, &steps, sizeof(*expiry));
	if (!expiry)
		return;
	expiry->seen = seen;
	expiry->peer = peer->actor.site;
	e = engine_records(&engine->reader, RECORD_WITHDRAWN, bytes_of(NULL, 0), select_key,
			   expiry);
	if (!expiry->awaits_answer && engine->withdrawals_kept) {
		engine->withdrawals_due_ms = engine_now(engine) + ASK_AGAIN_MS;
		engine->withdrawals_kept = 0;
	}
	pass_end(&expiry->pass, e ? e : expiry->e);
}

void withdrawals_expire(struct engine *engine)
{
	if (engine->config.ledger.is_hub || (!engine->held_index && held_index_load(engine)))
		return;
	if (!engine->held_index->oldest_withdrawal ||
	    engine_now(engine) < engine->withdrawals_due_ms)
		return;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (peer->is_ready) {
			expire_seen(peer);
			return;
		}
	}
}
