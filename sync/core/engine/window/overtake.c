/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/window/overtake.h"

#include "sync/core/codec/classify.h"
#include "sync/core/engine/window/cutting.h"

#include <assert.h>

#define OVERTAKE_AFTER_MS 2000 /* a transfer on a good link ends before, so the order is kept */
#define SEARCH_EVERY_MS 1000
#define SEARCH_READS_MAX 64 /* each reads as much of the log as one window */
#define LEASE_BYTES_MAX (16 * KIB) /* a kubelet's Lease has about 500 bytes */

struct overtaking {
	struct cutting cutting;
	struct push *push;
	struct revset free_puts; /* revisions that consist of one put by a client */
	struct revset shared;	 /* revisions with several rows */
	int64_t last_revision;
};

static bool may_be_heartbeat(const struct engine *engine, struct bytes key)
{
	const struct rule *rule = rules_find(engine->config.ledger.rules, key);

	return (rule->home == HOME_NODE && rule->flow == FLOW_UP) ||
	       mistake(&engine->config.ledger, MISTAKE_ANY_OVERTAKES);
}

static bool overtake_is_allowed(struct engine *engine, const struct entry *entry, int64_t revision)
{
	struct apply_row row;
	struct arena arena;
	bool is_renewal;

	if (!entry->live || entry->is_delta || entry_bytes(entry) > LEASE_BYTES_MAX ||
	    !may_be_heartbeat(engine, entry->key))
		return false;
	arena_init(&arena, KEY_ARENA_BYTES);
	is_renewal = !space_key_at(&engine->reader, entry->key, revision, &arena, &row) &&
		     row.live && row.kv.value.size <= LEASE_BYTES_MAX &&
		     classify_is_lease_renewal(row.kv.value, entry->value, &arena);
	arena_fini(&arena);
	return is_renewal || mistake(&engine->config.ledger, MISTAKE_ANY_OVERTAKES);
}

static enum err note_row(void *context, const struct log_row *row)
{
	struct overtaking *search = context;
	bool is_shared = row->revision == search->last_revision;

	search->last_revision = row->revision;
	if (is_shared)
		return revset_add(&search->shared, row->revision, row->revision);
	if (row->merged || row->tombstone)
		return ERR_OK;
	return revset_add(&search->free_puts, row->revision, row->revision);
}

static enum err read_ahead(struct overtaking *search)
{
	struct cutting *cutting = &search->cutting;
	enum err e = ERR_OK;

	cutting->from = cutting->scanned = search->push->acked;
	for (int i = 0; !e && i < SEARCH_READS_MAX; i++) {
		e = cutting_read(cutting);
		cutting->scanned = cutting->to;
		if (cutting->to >= cut_head(cutting->engine))
			break;
	}
	if (e || cutting->to <= search->push->sent)
		return e;
	return space_log_all(&cutting->engine->reader, search->push->sent, cutting->to, note_row,
			     search, NULL);
}

/* Whether each change that the peer lacks is a local put in a transaction of its own. */
static bool has_only_free_puts(const struct overtaking *search, const struct touched_key *touched)
{
	for (size_t i = 0; i < touched->count; i++) {
		const struct dot *dot = &touched->touches[i];

		if (vector_has(&search->push->has, dot))
			continue;
		if (actor_compare(&dot->actor, &search->cutting.engine->clock.self) ||
		    !revset_contains(&search->free_puts, dot->revision) ||
		    revset_contains(&search->shared, dot->revision))
			return false;
	}
	return !touched->wildcard;
}

static bool overtakes(const struct overtaking *search, const struct touched_key *touched)
{
	struct engine *engine = search->cutting.engine;
	struct apply_row row;
	struct entry entry;
	struct arena arena;
	bool is_allowed;
	enum err e;

	if (!may_be_heartbeat(engine, touched->key) ||
	    cutting_is_known(&search->cutting, touched) || !has_only_free_puts(search, touched))
		return false;
	arena_init(&arena, KEY_ARENA_BYTES);
	e = space_key_at(&engine->reader, touched->key, touched->revision, &arena, &row);
	row.kv.key = touched->key;
	is_allowed = !e && !entry_make(engine, &row, &arena, &entry) &&
		     overtake_is_allowed(engine, &entry, search->push->acked);
	arena_fini(&arena);
	return is_allowed;
}

/* Leaves only the keys that overtake in `touched`. */
static void select_keys(struct overtaking *search)
{
	struct touched_keys *touched = &search->cutting.touched;
	size_t count = 0, bytes = 0, bytes_max = search->cutting.peer->transfers.pace.size;

	touched_keys_sort(touched);
	for (size_t i = 0; i < touched->count && bytes < bytes_max; i++) {
		if (!overtakes(search, touched->keys[i]))
			continue;
		bytes += touched->keys[i]->bytes;
		touched->keys[count++] = touched->keys[i];
	}
	touched->count = count;
}

/* The chain point lets this site notice a restore to a time before these changes. */
static enum err send_selected(struct overtaking *search)
{
	struct cutting *cutting = &search->cutting;
	struct engine *engine = cutting->engine;
	const struct touched_key *last = cutting->touched.keys[cutting->touched.count - 1];
	struct message message = {.kind = MESSAGE_WINDOW};
	struct window *window = &cutting->window;
	enum err e = cutting_add_entries(cutting);

	if (!e)
		e = clock_at(&engine->clock, cutting->group, cutting->to, &window->delta);
	if (e || cutting->is_overfull)
		return e;
	/* The peer gains only the dots that the entries name, so each entry must name them all. */
	assert(window->entry_count == cutting->touched.count);
	for (size_t i = 0; i < window->entry_count; i++)
		assert(!window->entries[i].wildcard && window->entries[i].touch_count);
	window->overtakes = window->delta_is_whole = true;
	window->group = cutting->group;
	window->incarnation = engine->clock.self.incarnation;
	window->from = cutting->from;
	window->to = cutting->to;
	window->chain = last->tag;
	window->chain_revision = last->revision;
	for (size_t i = 0; i < last->count; i++)
		if (!vector_has(&search->push->has, &last->touches[i]))
			search->push->overtook = last->touches[i];
	search->push->searched_to = 0;
	message.as.window = *window;
	*window = (struct window){0};
	engine_send(cutting->peer, &message);
	return ERR_OK;
}

static bool is_due(const struct engine_peer *peer, enum group group)
{
	const struct transfer_out *out = &peer->transfers.out[group];
	const struct push *push = &peer->pushes[group];
	const struct engine *engine = peer->engine;
	int64_t now_ms = engine_now(engine), newest = atomic_load(&engine->stamper->newest);

	if (engine->config.ledger.is_hub) /* Heartbeats replicate only towards a hub. */
		return false;
	/* One overtaking window is under way at a time, so the transfer keeps most of the link. */
	if (push->overtook.revision && !vector_has(&push->has, &push->overtook))
		return false;
	return transfer_is_long(peer, out->message.size) &&
	       now_ms - out->begun_ms >= OVERTAKE_AFTER_MS &&
	       now_ms - push->searched_ms >= SEARCH_EVERY_MS && cut_head(engine) > push->sent &&
	       newest > push->sent && newest > push->searched_to;
}

void overtake_pump(struct engine_peer *peer, enum group group)
{
	struct overtaking search = {.push = &peer->pushes[group]};
	enum err e;

	assert(search.push->on && transfer_is_sending(peer, group));
	if (!is_due(peer, group))
		return;
	search.push->searched_ms = engine_now(peer->engine);
	search.push->searched_to = cut_head(peer->engine);
	cutting_init(&search.cutting, peer, group);
	search.cutting.no_deltas = true; /* a missing base would restart the transfer */
	e = read_ahead(&search);
	if (!e)
		select_keys(&search);
	if (!e && search.cutting.touched.count)
		e = send_selected(&search);
	if (e && e != ERR_COMPACTED && e != ERR_REQUEST_TOO_LARGE)
		engine_die(peer->engine, e);
	revset_fini(&search.free_puts);
	revset_fini(&search.shared);
	cutting_fini(&search.cutting);
}
