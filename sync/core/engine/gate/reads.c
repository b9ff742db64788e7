/* SPDX-License-Identifier: Apache-2.0 */
/* reads.c - what this site's apiserver could not read is looked at again when it may read it. */
#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/engine/pass.h"

#include <stdio.h>

struct unread {
	struct pass pass;
	bool all; /* also what the host may have said other things of since the last start */
};

static enum err look_again(struct pass *pass, struct open_key *open)
{
	struct held_record held;
	enum err e = show_key(pass->engine, open, false);

	if (!e)
		e = held_record_get(open->stamper, open->apply, open->key, &held);
	if (!e && held.cause == HELD_UNFIT && held.with.size)
		atomic_store(&open->stamper->has_unread, true);
	return e;
}

/* A full disk: later again. */
static void looked(struct pass *pass, enum err e)
{
	if (!e)
		return;
	pass->engine->definitions_end = 0;
	atomic_store(&pass->engine->stamper->has_unread, true);
}

static bool take_unread(void *context, struct bytes key, struct bytes value)
{
	struct unread *unread = context;
	struct held_record held;

	return !held_record_decode(value, &held) || held.cause != HELD_UNFIT ||
	       reads_is_reason(held.why) || (!held.with.size && !unread->all) ||
	       pass_add(&unread->pass, key);
}

static enum err newest_definition(struct engine *engine, int64_t *ret_newest)
{
	struct bytes registry = rules_registry(engine->config.ledger.rules);
	char from[RULES_TEXT_BYTES_MAX + sizeof(CRD_FOLDER)], end[sizeof(from)];
	size_t size = (size_t)snprintf(from, sizeof(from), "%.*s" CRD_FOLDER, (int)registry.size,
				       (const char *)registry.data);
	struct keys_op op = {
		.key = bytes_of(from, size), .end = bytes_of(end, size), .meta_after = INT64_MAX};
	struct store_keys *keys = NULL;
	struct keys_row row;
	bool found = true;
	int64_t revision;
	enum err e;

	memcpy(end, from, sizeof(end));
	end[size - 1]++;
	*ret_newest = 0;
	e = space_keys_open(&engine->reader, &op, &keys, &revision);
	while (!e && found) {
		e = space_keys_next(&engine->reader, keys, &row, &found);
		if (!e && found && row.visible_revision > *ret_newest)
			*ret_newest = row.visible_revision;
	}
	store_keys_close(keys);
	return e;
}

void reads_tick(struct engine *engine)
{
	static const struct pass_steps steps = {.key = look_again, .done = looked};
	struct unread *unread;
	int64_t newest = 0;
	enum err e;

	if (!atomic_load(&engine->stamper->has_unread) || engine_has_jobs(engine))
		return;
	e = newest_definition(engine, &newest);
	if (!e && newest + 1 == engine->definitions_end)
		return;
	unread = pass_new(engine, &steps, sizeof(*unread));
	if (!unread)
		return;
	unread->all = !engine->definitions_end;
	engine->definitions_end = newest + 1;
	/* Whoever holds more from here on, and what stays, says so again. */
	atomic_store(&engine->stamper->has_unread, false);
	if (!e)
		e = engine_records(&engine->reader, RECORD_HELD, bytes_of(NULL, 0), take_unread,
				   unread);
	pass_end(&unread->pass, e);
}
