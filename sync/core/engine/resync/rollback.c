/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/resync/rollback.h"

#include "sync/core/engine/apply/decide.h"
#include "sync/core/engine/window/parts.h"
#include "sync/core/ledger/held_record.h"

/* --- the record ------------------------------------------------------------------------------- */

/* It holds the restored revision of the last rollback that is complete. */

enum err rollback_load(struct engine *engine)
{
	int64_t done = 0;
	enum err e;

	if (!store_rolls_back(engine->store) || !engine->stamper->has_identity)
		return ERR_OK;
	e = record_get_number(&engine->reader, record_named("rollback"), &done);
	engine->rolls_back = done != store_restored(engine->store);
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
	engine->rolls_back = false;
	list_for_each (node, &engine->peers)
		container_of(node, struct engine_peer, node)->owes_introduction = true;
}

void rollback_cancel(struct engine *engine)
{
	engine->rolls_back = false;
}

bool rollback_is_due(const struct engine *engine, enum group group)
{
	return engine->rolls_back && group == GROUP_CORE;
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

enum err rollback_write(struct merge *merge, const struct entry *entry)
{
	struct decision decision = {
		.key = entry->key,
		.closes = {.all = true, .birth = true},
	};

	return decide_anew(merge->engine, merge->apply, &decision);
}
