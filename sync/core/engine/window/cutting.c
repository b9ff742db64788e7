/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/window/cutting.h"

#include "shim/store/client_wait.h"
#include "shim/store/merge_span.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/rollback.h"
#include "sync/core/engine/window/heartbeat_delay.h"
#include "sync/core/ledger/key.h"
#include "sync/core/ledger/unseen.h"

#include <assert.h>

#define SHORTENINGS_MAX 8 /* each one can uncover earlier versions of keys */
/* Of the touched keys, and again of the entries.  A window spans a whole merge, and a full resync
 * is one merge of any size. */
#define MEMORY_BYTES_MAX (32 * MIB)

void cutting_init(struct cutting *cutting, struct engine_peer *peer, enum group group)
{
	*cutting = (struct cutting){
		.peer = peer,
		.engine = peer->engine,
		.group = group,
		.from = peer->pushes[group].sent,
		.scanned = peer->pushes[group].scanned,
		.to_max = INT64_MAX,
		.no_deltas = peer->pushes[group].no_deltas,
	};
	arena_init(&cutting->arena, 2 * KEY_ARENA_BYTES);
	touched_keys_init(&cutting->touched);
}

void cutting_fini(struct cutting *cutting)
{
	struct message message = {.kind = MESSAGE_WINDOW, .as.window = cutting->window};

	message_fini(&message);
	touched_keys_fini(&cutting->touched);
	arena_fini(&cutting->arena);
}

int64_t cut_head(const struct engine *engine)
{
	if (!engine_is_ready(engine) || claims_hold_back(engine) || cover_is_mute(engine) ||
	    client_wait_has(engine->store, CLIENT_WAIT_RECOVERY))
		return 0;
	return engine->running ? engine->cut_max : store_client_settled(engine->store);
}

/* --- reading the log -------------------------------------------------------------------------- */

static enum err visit_row(void *context, const struct log_row *row)
{
	struct cutting *cutting = context;
	const struct stamper *stamper = cutting->engine->stamper;
	struct dot own = {identity_actor_at(stamper->identity, row->revision), row->revision};
	struct row_meta meta;
	enum group group;
	enum err e;

	if (!scope_tells(stamper->scope, row->key, row->meta, &group) || group != cutting->group)
		return ERR_OK;
	if (cutting->touched.arena.used_bytes + cutting->arena.used_bytes > MEMORY_BYTES_MAX)
		return ERR_REQUEST_TOO_LARGE;
	e = row_meta_decode(row->meta, &cutting->arena, &meta);
	/* Told to every peer, but for the one that it came from. */
	if (!e && meta.wildcard &&
	    revset_contains(&cutting->peer->brought[cutting->group], row->revision)) {
		meta.wildcard = false;
		cutting->peer->pushes[cutting->group].has_passed = true;
	}
	return e ? e : touched_keys_add(&cutting->touched, row, &meta, &own);
}

static enum err read_log(struct cutting *cutting, int64_t from, int64_t to, int64_t *ret_to)
{
	struct engine *engine = cutting->engine;
	struct log_op op = {
		.from = from,
		.to = to,
		.rows_max = WINDOW_KEYS_MAX,
		.bytes_max = engine->config.window_bytes,
		.no_values = true,
	};
	int reads = engine->config.heartbeat_s ? HEARTBEAT_DELAY_READS : 1;
	enum err e;

	do {
		e = space_log(&engine->reader, &op, visit_row, cutting, ret_to);
		op.from = *ret_to;
	} while (!e && --reads && op.from < to &&
		 cutting->touched.count < HEARTBEAT_DELAY_KEYS_MAX);
	return e;
}

/* A window must not end inside a merge, whether of this engine or after a split brain. */
static enum err find_end(struct cutting *cutting, int64_t revision, int64_t *ret_end)
{
	struct engine *engine = cutting->engine;
	int64_t head = cut_head(engine);
	enum err e = revision < head ? merge_span_end(engine->reader.store, revision, &revision)
				     : ERR_OK;

	if (!e)
		*ret_end = clock_cut(&engine->clock, cutting->group,
				     revision < head ? revision : head);
	return e;
}

/* Reads on to where a window may end.  Behind the newest row of this space only others wrote: a hub
 * has thousands of spaces in one log. */
enum err cutting_read(struct cutting *cutting)
{
	int64_t head = cut_head(cutting->engine); /* first: all rows up to it have been noted */
	int64_t newest = atomic_load(&cutting->engine->stamper->newest);
	int64_t end = newest < head ? newest : head;
	enum err e = ERR_OK;

	cutting->to = cutting->scanned;
	if (cutting->scanned == head)
		return ERR_OK;
	if (cutting->scanned < end)
		e = read_log(cutting, cutting->scanned,
			     end < cutting->to_max ? end : cutting->to_max, &cutting->to);
	if (!e && cutting->to >= end)
		cutting->to = head;
	while (!e) {
		e = find_end(cutting, cutting->to, &end);
		if (e || mistake(&cutting->engine->config.ledger, MISTAKE_CUT_INSIDE) ||
		    end <= cutting->to)
			return e;
		e = read_log(cutting, cutting->to, end, &cutting->to);
	}
	return e;
}

/* --- entries ---------------------------------------------------------------------------------- */

bool cutting_is_known(const struct cutting *cutting, const struct touched_key *touched)
{
	const struct vector *has = &cutting->peer->pushes[cutting->group].has;

	if (!rules_covers(cutting->engine->config.ledger.rules,
			  bytes_of_string(cutting->peer->namespaces), touched->key))
		return true; /* the peer does not take it */
	if (touched->wildcard)
		return false;
	for (size_t i = 0; i < touched->count; i++)
		if (!vector_has(has, &touched->touches[i]))
			return false;
	return true;
}

/* If a change has overtaken this window, the peer no longer has the version from before it. */
static bool was_overtaken(const struct cutting *cutting, const struct touched_key *touched)
{
	for (size_t i = 0; i < touched->count; i++)
		if (!actor_compare(&touched->touches[i].actor, &cutting->engine->clock.self) &&
		    vector_has(&cutting->peer->pushes[cutting->group].has, &touched->touches[i]))
			return true;
	return false;
}

/* Against what the peer shows if it showed what this site did. */
static enum err make_delta(struct cutting *cutting, struct entry *entry)
{
	struct engine *engine = cutting->engine;
	struct apply_row before;
	struct bytes delta;
	enum err e;

	if (!entry->live || cutting->no_deltas || cutting->from < store_swept(engine->store))
		return ERR_OK;
	e = space_key_at(&engine->reader, entry->key, cutting->from, &cutting->arena, &before);
	if (e || !before.live || before.is_lost)
		return e == ERR_COMPACTED ? ERR_OK : e;
	e = overlaid_lift_row(engine->stamper, entry->key, &before, &cutting->arena);
	if (e)
		return e;
	e = delta_make(engine->deltas, before.kv.value, entry->value, &cutting->arena, &delta);
	if (e || !delta.size)
		return e;
	entry->is_delta = true;
	entry->base_digest = value_digest(before.kv.value);
	entry->value = delta;
	return ERR_OK;
}

static enum err add_entry(struct cutting *cutting, const struct touched_key *touched)
{
	struct entry *entry = &cutting->window.entries[cutting->window.entry_count];
	struct apply_row key;
	/* Clients may have written it since without that it travels. */
	enum err e = space_key_at(&cutting->engine->reader, touched->key, touched->revision,
				  &cutting->arena, &key);

	key.kv.key = touched->key;
	if (!e)
		e = entry_make(cutting->engine, &key, &cutting->arena, entry);
	if (!e && !was_overtaken(cutting, touched))
		e = make_delta(cutting, entry);
	if (e)
		return e;
	entry->wildcard = touched->wildcard;
	entry->touches = touched->touches;
	entry->touch_count = touched->count;
	entry->revision = touched->revision;
	assert(entry == cutting->window.entries || entry[-1].revision <= entry->revision);
	cutting->window.entry_count++;
	return ERR_OK;
}

/* A merge notes its journal entries before it knows the revision of its row, so they may have the
 * revision before that row, or the one after the window if the merge wrote no row. */
static enum err add_unseen(struct cutting *cutting)
{
	struct window *window = &cutting->window;
	struct unseen_index index = {0};
	enum err e =
		unseen_index_load(&index, &cutting->engine->reader, cutting->from, cutting->to + 1);

	if (!e)
		e = unseen_index_fill(&index, window->entries, window->entry_count,
				      &cutting->arena);
	unseen_index_fini(&index);
	return e;
}

static enum err add_missing_keys(struct cutting *cutting)
{
	const struct touched_keys *keys = &cutting->touched;
	const struct window *window = &cutting->window;
	size_t bytes = 0, used_before = cutting->arena.used_bytes;

	for (size_t i = 0; i < keys->count; i++) {
		enum err e;

		if (cutting_is_known(cutting, keys->keys[i]))
			continue;
		cutting->is_overfull = bytes > MESSAGE_BYTES_MAX ||
				       window->entry_count == MESSAGE_ENTRIES_MAX ||
				       cutting->arena.used_bytes - used_before > MEMORY_BYTES_MAX;
		if (cutting->is_overfull)
			break;
		e = add_entry(cutting, keys->keys[i]);
		if (e)
			return e;
		bytes += entry_bytes(&window->entries[window->entry_count - 1]);
	}
	return ERR_OK;
}

enum err cutting_add_entries(struct cutting *cutting)
{
	struct touched_keys *keys = &cutting->touched;
	size_t count = keys->count < MESSAGE_ENTRIES_MAX ? keys->count : MESSAGE_ENTRIES_MAX;
	enum err e;

	assert(!cutting->window.entry_count);
	cutting->window.entries = arena_calloc(&cutting->arena, count + 1, sizeof(struct entry));
	if (!cutting->window.entries)
		return fault(ERR_NOMEM, "%zu entries of a window", keys->count);
	touched_keys_sort(keys);
	e = add_missing_keys(cutting);
	if (e || cutting->is_overfull)
		return e;
	if (cutting->window.entry_count)
		e = add_unseen(cutting);
	return e;
}

/* --- the size of a window --------------------------------------------------------------------- */

/* Returns the revision at which the window should end.  A large object gets a window of its own.
 * The margin keeps the full windows of a fast connection from being cut twice. */
static int64_t fitting_end(const struct cutting *cutting)
{
	const struct window *window = &cutting->window;
	size_t bytes = 0, bytes_max = cutting->peer->transfers.pace.size * 3 / 2;

	for (size_t i = 0; i < window->entry_count; i++) {
		int64_t revision = window->entries[i].revision;

		bytes += entry_bytes(&window->entries[i]);
		if (bytes <= bytes_max && !(cutting->is_overfull && i + 1 == window->entry_count))
			continue;
		if (!cutting->is_overfull &&
		    window->entries[0].revision ==
			    window->entries[window->entry_count - 1].revision)
			break;
		return revision > window->entries[0].revision ? revision - 1 : revision;
	}
	return cutting->to;
}

enum err cutting_shorten(struct cutting *cutting)
{
	enum err e = ERR_OK;

	for (int i = 0; !e && i < SHORTENINGS_MAX; i++) {
		int64_t end = fitting_end(cutting), whole_end = end;

		if (end != cutting->to)
			e = find_end(cutting, end, &whole_end);
		if (e || whole_end >= cutting->to)
			break;
		cutting_fini(cutting);
		cutting_init(cutting, cutting->peer, cutting->group);
		cutting->to_max = end;
		e = cutting_read(cutting);
		if (!e)
			e = cutting_add_entries(cutting);
	}
	return !e && cutting->is_overfull ? ERR_REQUEST_TOO_LARGE : e;
}
