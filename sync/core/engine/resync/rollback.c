/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/rollback.h"

#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/window/parts.h"
#include "sync/core/ledger/held_record.h"

#define ANSWER_PATIENCE_MS 10000 /* for a peer that may wait for this site's answer, too */

/* --- the record ------------------------------------------------------------------------------- */

/* It holds the revision that was restored; negative: a release up to 0.5.0 began its undoing. */

enum err rollback_load(struct engine *engine)
{
	int64_t done = 0;
	enum err e;

	if (!store_rolls_back(engine->store) || !engine->stamper->has_identity)
		return ERR_OK;
	e = record_get_number(&engine->reader, record_named("rollback"), &done);
	if (done != store_restored(engine->store))
		engine->rollback = done < 0 ? ROLLBACK_BEGUN : ROLLBACK_DUE;
	return e;
}

enum err rollback_put_done(const struct engine *engine, struct space_apply *apply)
{
	if (!store_rolls_back(engine->store))
		return ERR_OK;
	return record_put_number(apply, record_named("rollback"), store_restored(engine->store));
}

void rollback_end(struct engine *engine)
{
	engine->rollback = ROLLBACK_NONE;
	list_for_each (node, &engine->peers)
		container_of(node, struct engine_peer, node)->owes_introduction = true;
}

void rollback_cancel(struct engine *engine)
{
	engine->rollback = ROLLBACK_NONE;
}

bool rollback_is_due(const struct engine *engine, enum group group)
{
	return engine->rollback != ROLLBACK_NONE && group == GROUP_CORE;
}

bool rollback_is_mute(const struct engine *engine)
{
	return engine->rollback == ROLLBACK_BEGUN;
}

bool rollback_holds_answers(const struct engine *engine)
{
	const struct asking *asking = engine->asking;
	bool is_stuck = asking && !asking->answer &&
			engine_now(engine) - asking->moved_ms > ANSWER_PATIENCE_MS;

	return rollback_is_mute(engine) && !is_stuck;
}

/* --- keys ------------------------------------------------------------------------------------- */

enum err rollback_rewrites(struct engine *engine, struct bytes key, bool from_hub,
			   bool *ret_rewrites)
{
	struct held_record held;
	struct arena arena;
	enum err e;

	*ret_rewrites = false;
	if (!scope_comes(engine->stamper->scope, key, NULL, engine->config.ledger.is_hub, from_hub))
		return ERR_OK;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = held_record_read(&engine->reader, key, &arena, &held);
	/* A newer receipt would claim the deliveries that this rollback undoes. */
	*ret_rewrites = !e && (held.cause == HELD_UNFIT || parts_is_receipt(key));
	arena_fini(&arena);
	return e;
}

/* The claims are what the peer knows of the key beyond its vector: without them that would come
 * back. */
enum err rollback_write(struct merge *merge, const struct entry *entry)
{
	uint64_t claims[CLAIMS_MAX];
	struct decision decision = {
		.key = entry->key,
		.closes = {.all = true, .birth = true},
		.claims = claims,
	};

	for (size_t i = 0; i < entry->claim_count && decision.claim_count < CLAIMS_MAX; i++)
		if (claims_find(merge->known, entry->claims[i]))
			claims[decision.claim_count++] = entry->claims[i];
	return decide_anew(merge->engine, merge->apply, &decision);
}
