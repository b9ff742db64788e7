/* SPDX-License-Identifier: Apache-2.0 */
/* load.c - what the store has of an engine, at its start. */
#include "sync/engine/cover.h"
#include "sync/engine/rollback.h"

#include <stdlib.h>

struct loading {
	struct engine *engine;
	bool is_damaged;
};

static bool load_peer(void *context, struct bytes name, struct bytes value)
{
	struct loading *loading = context;
	struct engine *engine = loading->engine;
	struct peer_record *grown;

	(void)name;
	grown = reallocarray(engine->records, engine->record_count + 1, sizeof(*grown));
	if (!grown || !peer_record_decode(value, &grown[engine->record_count])) {
		engine->records = grown ? grown : engine->records;
		loading->is_damaged = true;
		return false;
	}
	engine->records = grown;
	engine->record_count++;
	return true;
}

static enum err load_peers(struct engine *engine)
{
	struct loading loading = {.engine = engine};
	enum err e = records_scan(&engine->reader, RECORD_PEERS, load_peer, &loading);

	if (!e && loading.is_damaged)
		e = fault(ERR_DAMAGED, "the record of a peer cannot be read");
	return e;
}

static enum err load_identity(struct engine *engine)
{
	struct stamper *stamper = engine->stamper;
	enum err e = identity_get(&engine->reader, stamper->identity, &stamper->has_identity,
				  &engine->heal);

	if (e || !stamper->has_identity)
		return e;
	engine->clock.self = identity_self(stamper->identity);
	engine->clock.begin = identity_begin(stamper->identity);
	return ERR_OK;
}

enum err engine_load(struct engine *engine)
{
	struct space_reader *reader = &engine->reader;
	int64_t ceiling_ms = 0;
	enum err e = load_identity(engine);

	if (!e)
		e = clock_load(&engine->clock, reader);
	if (!e)
		e = claims_load(&engine->claims, reader);
	if (!e)
		e = load_peers(engine);
	if (!e)
		e = record_get_number(reader, record_named("stamp"), &ceiling_ms);
	if (!e)
		e = record_get_number(reader, record_named("holds"), &engine->holds);
	for (int group = 0; !e && group < GROUPS; group++)
		e = record_get_number(reader, record_barrier(group), &engine->barriers[group]);
	hlc_init(&engine->stamper->hlc, ceiling_ms);
	if (!e)
		e = upkeep_load(engine);
	if (!e)
		e = rollback_load(engine);
	if (!e)
		e = cover_load(engine);
	return e ? e : shown_load(engine);
}
