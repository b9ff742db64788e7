/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/resync/rollback.h"

#include "sync/engine/apply/decide.h"
#include "sync/ledger/held_record.h"

#include <stdlib.h>

#define ANSWER_PATIENCE_MS 10000 /* for a peer that may wait for this site's answer, too */

/* --- the record ------------------------------------------------------------------------------- */

/* It holds the revision that was restored; negative: its undoing began. */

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

enum err rollback_put(const struct engine *engine, struct space_apply *apply, enum rollback now)
{
	int64_t restored = store_restored(engine->store);
	int64_t value = now == ROLLBACK_BEGUN ? -restored : restored;

	if (!store_rolls_back(engine->store))
		return ERR_OK;
	return record_put_number(apply, record_named("rollback"), value);
}

void rollback_cancel(struct engine *engine)
{
	engine->rollback = ROLLBACK_NONE;
	if (engine->asking && engine->asking->is_rolling)
		ask_end(engine);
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

struct undone {
	struct bytes key; /* in the comparison's arena */
	bool is_written;
};

static int compare_keys(const void *a, const void *b)
{
	return bytes_compare(((const struct undone *)a)->key, ((const struct undone *)b)->key);
}

/* What the rules let travel from here to the peer. */
static bool is_ours(const struct asking *asking, struct bytes key)
{
	const struct engine *engine = asking->engine;

	return scope_comes(engine->stamper->scope, key, NULL, engine->config.ledger.is_hub,
			   asking->peer->is_hub);
}

static enum err is_waiting(struct engine *engine, struct bytes key, bool *ret_is)
{
	struct held_record held;
	struct arena arena;
	enum err e;

	arena_init(&arena, KEY_ARENA_BYTES);
	e = held_record_read(&engine->reader, key, &arena, &held);
	*ret_is = held.cause != HELD_UNFIT;
	arena_fini(&arena);
	return e;
}

enum err rollback_take(struct asking *asking)
{
	struct engine *engine = asking->engine;
	enum err e = ERR_OK;

	asking->undone = calloc(asking->count + 1, sizeof(*asking->undone));
	if (!asking->undone)
		return fault(ERR_NOMEM, "%zu keys to rewrite", asking->count);
	for (size_t i = 0; !e && i < asking->count; i++) {
		bool waits = false;

		if (!is_ours(asking, asking->keys[i]))
			continue;
		e = is_waiting(engine, asking->keys[i], &waits);
		if (!waits)
			asking->undone[asking->undone_count++].key = asking->keys[i];
	}
	if (e)
		return e;
	qsort(asking->undone, asking->undone_count, sizeof(*asking->undone), compare_keys);
	asking->is_rolling = true;
	engine->rollback = ROLLBACK_BEGUN;
	engine_notice(engine, NOTICE_ROLLBACK, asking->peer, bytes_of(NULL, 0),
		      "the contents of the restored backup overwrite the peer's later changes");
	return ERR_OK;
}

/* A key that somebody else's window writes afterwards comes once more, and is merged. */
static bool take_undone(const struct asking *asking, struct bytes key)
{
	struct undone wanted = {.key = key};
	struct undone *found = !asking->undone_count
				       ? NULL
				       : bsearch(&wanted, asking->undone, asking->undone_count,
						 sizeof(wanted), compare_keys);

	if (!found || found->is_written)
		return false;
	found->is_written = true;
	return true;
}

size_t rollback_part(const struct asking *asking, struct entry *entries, size_t count)
{
	size_t merged = 0;

	for (size_t i = 0; i < count; i++) {
		struct entry entry = entries[i];

		if (take_undone(asking, entry.key))
			continue;
		memmove(entries + merged + 1, entries + merged, (i - merged) * sizeof(*entries));
		entries[merged++] = entry;
	}
	return merged;
}

/* The claims are what the peer knows of the key beyond its vector: without them that would come
 * back. */
static enum err write_anew(struct merge *merge, const struct entry *entry)
{
	uint64_t claims[CLAIMS_MAX + 1] = {merge->session};
	struct decision decision = {
		.key = entry->key,
		.closes = {.all = true, .birth = true},
		.claims = claims,
		.claim_count = 1,
	};

	for (size_t i = 0; i < entry->claim_count && decision.claim_count <= CLAIMS_MAX; i++)
		if (claims_find(merge->known, entry->claims[i]))
			claims[decision.claim_count++] = entry->claims[i];
	return decide_anew(merge->engine, merge->apply, &decision);
}

enum err rollback_write(struct merge *merge, const struct entry *entries, size_t count)
{
	enum err e = rollback_put(merge->engine, merge->apply, ROLLBACK_BEGUN);

	for (size_t i = 0; !e && i < count; i++)
		e = write_anew(merge, &entries[i]);
	return e;
}
