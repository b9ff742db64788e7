/* SPDX-License-Identifier: Apache-2.0 */
/* answer.c - answers the comparisons and fetches of a peer's full resync. */
#include "sync/core/engine/resync/answer.h"

#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/mismatch.h"

#include <stdlib.h>

#define PAGE_READ_MS 500 /* On a slow disk, a page has fewer keys, so that it is not late. */

static void answering_free(struct answering *answering)
{
	if (!answering)
		return;
	snapshot_free(answering->snapshot);
	unseen_index_fini(&answering->unseen);
	free(answering);
}

void answer_close(struct engine_peer *peer)
{
	transfer_cancel(peer, LANE_PAGES);
	answering_free(peer->answering);
	peer->answering = NULL;
	peer->has_open = false;
}

void answer_drop_suspended(struct engine *engine)
{
	answering_free(engine->suspended_answer);
	engine->suspended_answer = NULL;
}

void answer_suspend(struct engine_peer *peer)
{
	struct answering *answering = peer->answering;

	if (answering &&
	    suspension_begin(peer, answering->origin.since_ms, &answering->suspension)) {
		answer_drop_suspended(peer->engine);
		transfer_cancel(peer, LANE_PAGES);
		answering->has_sent_keys = false;
		answering->compared.size = 0;
		peer->engine->suspended_answer = answering;
		peer->answering = NULL;
	}
	answer_close(peer);
}

/* A pinned revision must not keep the store full.  The peer starts again, and keeps its stage. */
void answer_tick(struct engine *engine)
{
	const struct answering *suspended = engine->suspended_answer;

	if (suspended && (suspension_has_expired(&suspended->suspension, engine) ||
			  store_waits_for_pin(engine->store, suspended->snapshot->revision, true)))
		answer_drop_suspended(engine);
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);
		bool is_awaited;

		if (!peer->answering ||
		    !store_waits_for_pin(engine->store, peer->answering->snapshot->revision, false))
			continue;
		is_awaited = !peer->answering->is_reported;
		answer_close(peer);
		peer->has_open = is_awaited;
		if (!is_awaited) /* The peer may be waiting for a page. */
			engine_refuse(peer, REFUSED_SESSION, "the database needs to be compacted");
	}
}

/* Returns the peer's resync, and continues a suspended one that has this number.  After a silent
 * drop, the peer's previous connection may still have it. */
static struct answering *find_answering(struct engine_peer *peer, uint64_t number)
{
	struct engine *engine = peer->engine;
	struct answering *suspended;

	if (peer->answering || peer->has_open)
		return peer->answering;
	list_for_each (node, &engine->peers) {
		struct engine_peer *other = container_of(node, struct engine_peer, node);

		if (other->nonce == peer->nonce && other->answering &&
		    other->answering->number == number)
			answer_suspend(other);
	}
	suspended = engine->suspended_answer;
	if (!suspended || suspended->number != number ||
	    !suspension_is_for(&suspended->suspension, peer))
		return NULL;
	engine->suspended_answer = NULL;
	peer->open.session = suspended->session;
	peer->open.group = suspended->snapshot->group;
	peer->answering = suspended;
	return suspended;
}

void answer_closed(struct engine_peer *peer, const struct session_close *closed)
{
	if (!peer->answering || peer->answering->number != closed->session)
		return;
	peer->has_mismatches |= closed->has_mismatches;
	if (!peer->answering->is_stuck)
		peer->status.too_large[0] = 0;
	answer_close(peer);
}

/* Returns NULL after refusing the request. */
static struct answering *use_answering(struct engine_peer *peer, uint64_t number)
{
	struct answering *answering = find_answering(peer, number);

	if (!answering || answering->number != number || !answering_is_scanned(answering)) {
		engine_refuse(peer, REFUSED_SESSION,
			      "the requested full resync is not in progress here");
		return NULL;
	}
	answering->is_used = answering->is_reported = true;
	return answering;
}

void answer_compare(struct engine_peer *peer, const struct session_compare *compare)
{
	struct answering *answering = use_answering(peer, compare->session);
	struct message message = {.kind = MESSAGE_SESSION_COMPARE};
	struct buffer body = BUFFER_INIT(2 * MIB);
	struct reconcile reconcile;
	bool done = false;
	enum err e;

	if (!answering)
		return;
	pace_answered(&peer->transfers.pace, &answering->compared, engine_now(peer->engine));
	reconcile = (struct reconcile){
		.sequence = &answering->snapshot->sequence,
		.low = bytes_of("\0", 1),
		.nonce = answering->nonce,
		.bytes_max = compare_bytes_max(peer),
	};
	e = reconcile_step(&reconcile, compare->body, &body, &done);
	answering->compared = (struct timed_batch){body.size, engine_now(peer->engine)};
	message.as.session_compare =
		(struct session_compare){answering->session, buffer_bytes(&body)};
	if (e == ERR_MALFORMED)
		engine_refuse(peer, REFUSED_PROTOCOL, "the full resync message is malformed");
	else if (e)
		engine_die(peer->engine, e);
	else
		engine_send(peer, &message);
	buffer_fini(&body);
}

/* The absence of a key that does not replicate proves no deletion.  Clients may have deleted it
 * since it last replicated, and a hub on etcd does not load it at all. */
static bool is_private(const struct engine *engine, const struct apply_row *key)
{
	enum group group;

	return key->is_lost ||
	       (!key->meta.size && !scope_has(engine->stamper->scope, key->kv.key, &group));
}

/* Of the keys asked for the first `count` at most. */
static enum err make_page(struct engine_peer *peer, const struct session_fetch *fetch, size_t count,
			  struct arena *arena, struct session_page *page)
{
	struct answering *answering = peer->answering;
	struct engine *engine = peer->engine;
	struct apply_row key;
	size_t bytes = 0, bytes_read = 0;
	int64_t until_ms = engine_now(engine) + PAGE_READ_MS;
	enum err e = ERR_OK;

	page->session = answering->session;
	page->entries = arena_calloc(arena, fetch->key_count + 1, sizeof(*page->entries));
	if (!page->entries)
		return fault(ERR_NOMEM, "a page of %zu keys", fetch->key_count);
	/* What does not fit is asked for again. */
	while (!e && page->entry_count < count && bytes < engine->config.window_bytes &&
	       bytes < peer->transfers.pace.size && bytes_read < PAGE_BYTES_MAX) {
		struct entry *entry = &page->entries[page->entry_count];

		e = snapshot_key(answering->snapshot, fetch->keys[page->entry_count], arena, &key);
		if (!e && is_private(engine, &key))
			*entry = (struct entry){.key = key.kv.key, .is_private = true};
		else if (!e)
			e = entry_make(engine, &key, arena, entry);
		if (!e && !entry->is_private)
			e = mismatch_mark(engine, fetch, arena, entry);
		bytes_read += entry_bytes(entry);
		if (!e && fetch->defers_large && transfer_is_long(peer, entry_bytes(entry)))
			*entry = (struct entry){
				.key = key.kv.key, .is_private = true, .is_deferred = true};
		bytes += entry_bytes(entry);
		answering->has_sent_keys |= !entry->is_private;
		page->entry_count++;
		if (engine_now(engine) >= until_ms)
			break;
	}
	if (!e)
		e = admitted_mark(engine, page->entries, page->entry_count);
	if (!e)
		e = unseen_index_fill(&answering->unseen, page->entries, page->entry_count, arena);
	return e;
}

/* The message; count: how many keys it has.  REQUEST_TOO_LARGE: with fewer it may fit, and of one
 * key not even pieces can bring it. */
static enum err encode_page(struct engine_peer *peer, const struct session_fetch *fetch,
			    size_t *count, struct buffer *page)
{
	struct message message = {.kind = MESSAGE_SESSION_PAGE};
	struct arena arena;
	enum err e;

	arena_init(&arena, 4 * KEY_ARENA_BYTES);
	e = make_page(peer, fetch, *count, &arena, &message.as.session_page);
	*count = message.as.session_page.entry_count;
	page->bytes_max = *count > 1 ? peer->engine->config.page_bytes : PAGE_BYTES_MAX;
	if (!e)
		e = message_encode(&message, page);
	message_fini(&message);
	arena_fini(&arena);
	return e;
}

/* --- one key that no message can hold --------------------------------------------------------- */

/* All that came after the key waits with it, for a vector that passed over it would say that it is
 * known.  Each try to compare ends here; it is said once. */
static void say_too_large(struct engine_peer *peer, struct bytes key, const char *why)
{
	char *noted = peer->status.too_large;
	size_t size = key.size < STATUS_KEY_BYTES ? key.size : STATUS_KEY_BYTES - 1;

	peer->answering->is_stuck = true;
	if (strlen(noted) == size && !memcmp(noted, key.data, size))
		return;
	memcpy(noted, key.data, size);
	noted[size] = 0;
	engine_notice(peer->engine, NOTICE_TOO_LARGE, peer, key, why);
}

void answer_fetch(struct engine_peer *peer, const struct session_fetch *fetch)
{
	struct answering *answering = use_answering(peer, fetch->session);
	struct buffer page = BUFFER_INIT(0);
	size_t count = fetch->key_count;
	enum err e;

	if (!answering)
		return;
	pace_answered(&peer->transfers.pace, &answering->compared, engine_now(peer->engine));
	transfer_answered(peer, LANE_PAGES, 0);
	peer->connection.pages_stored += answering->has_sent_keys;
	answering->has_sent_keys = false;
	/* The last one may be big. */
	while ((e = encode_page(peer, fetch, &count, &page)) == ERR_REQUEST_TOO_LARGE && count > 1)
		count--;
	if (!e)
		transfer_send(peer, LANE_PAGES, &page, 0);
	else if (e == ERR_REQUEST_TOO_LARGE)
		say_too_large(peer, fetch->keys[0],
			      "sync transfers at most 24 MiB per key, and later changes wait "
			      "behind this key. Make the object smaller");
	else
		engine_die(peer->engine, e);
	buffer_fini(&page);
}
