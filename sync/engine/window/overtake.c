/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/engine/window/overtake.h"

#include "sync/engine/window/cutting.h"
#include "sync/rules/dependency.h"

#include <assert.h>

#define OVERTAKE_AFTER_MS 2000 /* a transfer on a good link ends before, so the order is kept */
#define SEARCH_EVERY_MS 1000
#define SEARCH_READS_MAX 64  /* each reads as much of the log as one window */
#define WAITING_KEYS_MAX 128 /* the search ends here, because it compares each key with all */

struct missing_key { /* a key with changes that the peer lacks */
	struct touched_key *touched;
	struct rules_key name;
	int64_t first; /* no such change is older than this revision */
	bool is_ordered;
	bool overtakes;
};

struct overtaking {
	struct cutting cutting;
	struct push *push;
	struct revset free_puts; /* revisions that consist of one put by a client */
	struct revset shared;	 /* revisions with several rows */
	int64_t last_revision;
	struct missing_key *keys;
	size_t count;
};

static size_t count_missing(const struct cutting *cutting)
{
	size_t count = 0;

	for (size_t i = 0; i < cutting->touched.count; i++)
		count += !cutting_is_known(cutting, cutting->touched.keys[i]);
	return count;
}

static enum err note_row(void *context, const struct log_row *row)
{
	struct overtaking *search = context;
	bool is_shared = row->revision == search->last_revision;

	search->last_revision = row->revision;
	if (is_shared && !mistake(&search->cutting.engine->config.ledger, MISTAKE_SPLIT_TXN))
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
		if (cutting->to >= cut_head(cutting->engine) ||
		    count_missing(cutting) > WAITING_KEYS_MAX)
			break;
	}
	if (e || cutting->to <= search->push->sent)
		return e;
	return space_log_all(&cutting->engine->reader, search->push->sent, cutting->to, note_row,
			     search, NULL);
}

static struct missing_key describe(const struct overtaking *search, struct touched_key *touched)
{
	const struct engine *engine = search->cutting.engine;
	struct missing_key key = {
		.touched = touched,
		.name = scope_key(engine->stamper->scope, touched->key),
		.first = touched->wildcard ? 0 : touched->revision,
		.is_ordered = touched->wildcard,
	};

	for (size_t i = 0; i < touched->count; i++) {
		const struct dot *dot = &touched->touches[i];
		int64_t at = actor_compare(&dot->actor, &engine->clock.self) ? 0 : dot->revision;

		if (vector_has(&search->push->has, dot))
			continue;
		key.first = at < key.first ? at : key.first;
		key.is_ordered |= !revset_contains(&search->free_puts, at) ||
				  revset_contains(&search->shared, at);
	}
	return key;
}

static bool must_wait(const struct overtaking *search, const struct missing_key *key,
		      struct bytes value)
{
	for (size_t i = 0; i < search->count; i++) {
		const struct missing_key *other = &search->keys[i];

		if (other != key && !other->overtakes && other->first < key->touched->revision &&
		    dependency_may_exist(&key->name, value, &other->name))
			return true;
	}
	return false;
}

/* Adds the key's size to `bytes` if the key overtakes. */
static enum err decide(struct overtaking *search, struct missing_key *key, size_t *bytes)
{
	struct cutting *cutting = &search->cutting;
	struct engine *engine = cutting->engine;
	struct apply_row row;
	struct entry entry;
	enum err e;

	if (key->is_ordered || transfer_is_needed(cutting->peer, key->touched->bytes))
		return ERR_OK;
	e = space_key_at(&engine->reader, key->touched->key, key->touched->revision,
			 &cutting->arena, &row);
	row.kv.key = key->touched->key;
	if (!e)
		e = entry_make(engine, &engine->claims, &row, &cutting->arena, &entry);
	if (e || !entry.live || entry.claim_count ||
	    transfer_is_needed(cutting->peer, entry_bytes(&entry)) ||
	    must_wait(search, key, entry.value))
		return e;
	key->overtakes = true;
	*bytes += entry_bytes(&entry);
	return ERR_OK;
}

/* Leaves only the keys that overtake in `touched`. */
static enum err select_keys(struct overtaking *search)
{
	struct cutting *cutting = &search->cutting;
	struct touched_keys *touched = &cutting->touched;
	size_t bytes = 0, bytes_max = cutting->peer->transfers.pace.size;
	enum err e = ERR_OK;

	search->keys = arena_calloc(&cutting->arena, touched->count + 1, sizeof(*search->keys));
	if (!search->keys)
		return fault(ERR_NOMEM, "%zu keys behind a large object", touched->count);
	touched_keys_sort(touched);
	for (size_t i = 0; i < touched->count; i++)
		if (!cutting_is_known(cutting, touched->keys[i]))
			search->keys[search->count++] = describe(search, touched->keys[i]);
	touched->count = 0;
	for (size_t i = 0; !e && i < search->count && bytes < bytes_max; i++) {
		e = decide(search, &search->keys[i], &bytes);
		if (search->keys[i].overtakes)
			touched->keys[touched->count++] = search->keys[i].touched;
	}
	return e;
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
	if (e)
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
		e = select_keys(&search);
	if (!e && search.cutting.touched.count)
		e = send_selected(&search);
	if (e && e != ERR_COMPACTED)
		engine_die(peer->engine, e);
	revset_fini(&search.free_puts);
	revset_fini(&search.shared);
	cutting_fini(&search.cutting);
}
