/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/client_wait.h"
#include "shim/store/replica.h"
#include "sync/core/engine/apply/overlay.h"
#include "sync/core/engine/attach.h"
#include "sync/core/engine/decision/held_reporter.h"
#include "sync/core/engine/decision/lost_edit_sync.h"
#include "sync/core/engine/decision/site_holds.h"
#include "sync/core/engine/gate/after_cut.h"
#include "sync/core/engine/gate/reads.h"
#include "sync/core/engine/gate/release.h"
#include "sync/core/engine/recovery/recovery.h"
#include "sync/core/engine/resync/answer.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/core/engine/resync/cover.h"
#include "sync/core/engine/resync/readmit.h"
#include "sync/core/engine/resync/reveal.h"
#include "sync/core/engine/resync/rollback.h"

#include <stdlib.h>

#define RETRY_PATIENCE_MS 5000 /* until a window that was asked for is asked for again */
#define BATCH_BYTES_FIRST (8 * KIB) /* one second at 64 kbit/s */

/* --- what goes on ----------------------------------------------------------------------------- */

static bool is_half_merged(const struct engine *engine)
{
	return engine->reveal || client_wait_has(engine->store, CLIENT_WAIT_SPLIT_BRAIN);
}

static void engine_pump(struct engine *engine)
{
	if (engine->reveal)
		jobs_pump(engine);
	if (!engine_is_up(engine))
		return;
	if (engine->reveal) /* During a reveal, this sends only the introductions. */
		list_for_each (node, &engine->peers)
			hello_pump(container_of(node, struct engine_peer, node));
	if (is_half_merged(engine))
		return;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		hello_pump(peer);
		answer_pump(peer);
		reveal_recall(peer);
		for (int group = 0; peer->is_ready && peer->is_answered && group < GROUPS; group++)
			push_pump(peer, group);
		site_holds_pump(peer);
	}
	held_reporter_pump(engine);
	combiner_pump(engine);
	trials_pump(engine);
	ask_pump(engine);
}

void engine_receive(struct engine *engine, struct engine_peer *peer, struct bytes bytes)
{
	struct inbound *inbound;

	if (engine_is_over(engine) || peer->status.is_outdated || peer->status.is_displaced)
		return;
	peer->status.bytes_received += bytes.size;
	inbound = inbound_new(peer, bytes);
	if (inbound)
		receive_message(peer, inbound);
	inbound_free(inbound);
	engine_pump(engine);
}

void engine_done(struct engine *engine, struct op *op)
{
	job_returned(engine, op);
	detach_go_on(engine);
	engine_pump(engine);
}

void engine_api_answered(struct engine *engine, unsigned status, struct bytes body)
{
	if (engine_is_over(engine))
		return;
	if (engine->trials.batch)
		trials_answered(engine, status, body);
	else
		combiner_answered(engine, status, body);
	engine_pump(engine);
}

void engine_head_moved(struct engine *engine)
{
	engine_pump(engine);
}

static void continue_scans(struct engine *engine)
{
	jobs_continue(engine);
	if (!engine_is_up(engine))
		return;
	answers_continue(engine);
	ask_continue(engine);
}

void engine_continue(struct engine *engine)
{
	continue_scans(engine);
	engine_pump(engine);
}

static void tell_closed(struct engine *engine)
{
	uint64_t closed = atomic_load(&engine->stamper->closed_siblings);

	if (closed != engine->closed_told)
		engine_notice(engine, NOTICE_CLOSED, NULL, bytes_of(NULL, 0), "");
	engine->closed_told = closed;
}

static void want_periodic(struct engine_peer *peer, enum group group)
{
	struct pull *pull = &peer->pulls[group];

	if (!pull->wanted)
		pull->wanted = pull->is_periodic = true;
	peer->compared_ms = engine_now(peer->engine);
}

/* Else what is on its way would be found missing, and fetched besides. */
static bool is_quiet(struct engine_peer *peer)
{
	return engine_waited_ms(peer, engine_now(peer->engine) - 1) > 0;
}

static void tick_peer(struct engine_peer *peer, int64_t now_ms)
{
	struct engine *engine = peer->engine;
	int64_t every_ms = engine->config.compare_every_ms;

	transfers_tick(peer);
	if (peer->has_mismatches)
		want_periodic(peer, GROUP_CORE);
	for (int group = 0; group < GROUPS; group++) {
		struct pull *pull = &peer->pulls[group];

		if (pull->on && pull->retrying && !pull->pending &&
		    engine_waited_ms(peer, pull->retried_ms) > RETRY_PATIENCE_MS)
			pull_retry(peer, group, RETRY_OUT_OF_ORDER);
		if (peer->is_ready && every_ms && !pull->wanted && is_quiet(peer) &&
		    now_ms - peer->compared_ms >= every_ms)
			want_periodic(peer, group);
	}
}

void engine_tick(struct engine *engine)
{
	int64_t now_ms = engine_now(engine);

	detach_go_on(engine);
	waiters_look(engine); /* also of an engine that is dead: they have their deadlines */
	continue_scans(engine);
	if (!engine_is_up(engine))
		return;
	tell_closed(engine);
	jobs_tick(engine);
	if (is_half_merged(engine)) { /* All other work would read a half-merged state. */
		engine_pump(engine);
		return;
	}
	if (!engine_has_jobs(engine))
		recovery_conclude(engine);
	upkeep_tick(engine);
	answer_tick(engine);
	ask_tick(engine);
	cover_tick(engine);
	if (!engine->recovery.may_lack_holds)
		release_tick(engine);
	after_cut_tick(engine);
	combiner_tick(engine);
	show_tick(engine);
	overlay_tick(engine);
	reads_tick(engine);
	if (!engine->recovery.groups) /* It would take a lost key for a deleted one. */
		review_tick(engine);
	complete_tick(engine);
	site_holds_tick(engine);
	lost_edit_sync_tick(engine);
	admitted_tick(engine);
	list_for_each (node, &engine->peers)
		tick_peer(container_of(node, struct engine_peer, node), now_ms);
	engine_pump(engine);
}

void engine_compare(struct engine *engine, struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++)
		peer->pulls[group].wanted = true;
	engine_pump(engine);
}

void engine_check(struct engine *engine, struct engine_peer *peer)
{
	if (peer->is_ready)
		want_periodic(peer, GROUP_CORE);
	engine_pump(engine);
}

/* --- hubs and rules --------------------------------------------------------------------------- */

void engine_exchange_rules(struct engine *engine, const struct rules *rules,
			   const struct gates *gates)
{
	engine->config.ledger.rules = rules;
	engine->config.ledger.gates = engine->stamper->config.gates = gates;
}

enum err engine_set_rules(struct engine *engine, const struct rules *rules)
{
	engine->config.ledger.rules = rules;
	return show_all(engine);
}

void engine_take_turn(struct engine *engine, uint64_t turn)
{
	engine->config.turn = turn;
}

/* --- links ------------------------------------------------------------------------------------ */

enum err engine_connected(struct engine *engine, struct engine_peer **ret_peer)
{
	struct engine_peer *peer = calloc(1, sizeof(*peer));

	if (!peer)
		return fault(ERR_NOMEM, "a peer");
	peer->engine = engine;
	list_init(&peer->questions);
	reconnects_begin(peer);
	peer->compared_ms = engine_now(engine);
	list_append(&engine->peers, &peer->node);
	*ret_peer = peer;
	if (engine_is_up(engine))
		hello_introduce(peer);
	return ERR_OK;
}

void engine_set_metered(struct engine_peer *peer, bool is_metered)
{
	peer->is_metered = is_metered;
}

void engine_disconnected(struct engine *engine, struct engine_peer *peer)
{
	peer_end(peer);
	engine_pump(engine);
}

enum err engine_start(struct engine *engine)
{
	enum err e = engine_is_over(engine) ? ERR_OK : attach_begin(engine);

	engine_pump(engine);
	return e;
}

/* --- what the store has of an engine, at its start -------------------------------------------- */

struct loading {
	struct engine *engine;
	bool is_damaged;
};

static bool load_peer(void *context, struct bytes name, struct bytes value)
{
	struct loading *loading = context;
	struct engine *engine = loading->engine;
	struct peer_record *grown;

	if (record_is_of_resync(name) || bytes_equal(name, BYTES_LITERAL(RECOVERY_RECORD)))
		return true;
	grown = reallocarray(engine->records, engine->record_count + 1, sizeof(*grown));
	if (grown)
		engine->records = grown;
	loading->is_damaged = !grown || !peer_record_decode(value, &grown[engine->record_count]);
	engine->record_count += !loading->is_damaged;
	return !loading->is_damaged;
}

static enum err load_peers(struct engine *engine)
{
	struct loading loading = {.engine = engine};
	enum err e = records_scan(&engine->reader, RECORD_PEERS, load_peer, &loading);

	if (!e && loading.is_damaged)
		e = fault(ERR_DAMAGED, "cannot decode the record of a peer");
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

static enum err load(struct engine *engine)
{
	struct space_reader *reader = &engine->reader;
	int64_t ceiling_ms = 0;
	enum err e = load_identity(engine);

	if (!e)
		e = clock_load(&engine->clock, reader);
	if (!e)
		e = claims_load(engine);
	if (!e)
		e = load_peers(engine);
	if (!e)
		e = record_get_number(reader, record_named("stamp"), &ceiling_ms);
	if (!e)
		e = record_get_number(reader, record_named("holds"), &engine->holds);
	for (int group = 0; !e && group < GROUPS; group++)
		e = record_get_number(reader, record_barrier(group), &engine->barriers[group]);
	hlc_init(&engine->stamper->hlc, ceiling_ms);
	engine->stamper->defers = store_defers(engine->store);
	if (!e)
		e = upkeep_load(engine);
	if (!e)
		e = rollback_load(engine);
	if (!e)
		e = cover_load(engine);
	if (!e)
		e = readmit_load(engine);
	if (!e)
		e = site_holds_load(engine);
	if (!e)
		e = reveal_load(engine);
	if (!e)
		e = shown_load(engine);
	return e ? e : recovery_load(engine);
}

/* --- life ------------------------------------------------------------------------------------- */

static void configure(struct engine *engine, const struct engine_config *config)
{
	engine->config = *config;
	if (!engine->config.window_bytes)
		engine->config.window_bytes = WINDOW_BYTES_DEFAULT;
	if (!engine->config.hold_revisions)
		engine->config.hold_revisions = LOG_HOLD_REVISIONS_MAX;
	if (!engine->config.page_keys || engine->config.page_keys > PAGE_KEYS_MAX)
		engine->config.page_keys = PAGE_KEYS_MAX;
	if (!engine->config.reveal_keys)
		engine->config.reveal_keys = REVEAL_KEYS_MAX;
	if (!engine->config.page_bytes || engine->config.page_bytes > MESSAGE_BYTES_MAX)
		engine->config.page_bytes = MESSAGE_BYTES_MAX;
	if (!engine->config.batch_bytes_first)
		engine->config.batch_bytes_first = BATCH_BYTES_FIRST;
	if (!engine->config.chunks)
		engine->config.chunks = &engine->own_chunks;
}

enum err engine_open(const struct engine_config *config, struct store *store,
		     struct stamper *stamper, struct engine **ret_engine)
{
	struct engine *engine = calloc(1, sizeof(*engine));
	enum err e = ERR_OK;

	if (!engine)
		return fault(ERR_NOMEM, "the engine");
	configure(engine, config);
	engine->store = store;
	engine->stamper = stamper;
	list_init(&engine->peers);
	list_init(&engine->jobs);
	list_init(&engine->later);
	list_init(&engine->waiters);
	engine->clock.written = stamper->written;
	for (int group = 0; group < GROUPS; group++)
		engine->clock_versions[group] = 1;
	engine->reader.space = &stamper->space;
	engine->reader.store = config->reader;
	engine->deltas = config->deltas;
	engine->writer_deltas = config->writer_deltas;
	if (!engine->reader.store)
		e = store_reader_new(store, &engine->reader.store);
	if (!e)
		e = store_hold_open(store, &engine->hold);
	if (!e && !engine->deltas)
		e = delta_context_new(&engine->deltas);
	if (e) {
		engine_close(engine);
		return e;
	}
	*ret_engine = engine;
	e = load(engine);
	if (e) {
		engine_die(engine, e);
		return ERR_OK;
	}
	stamper_note_all(stamper, store_settled(store));
	engine->nonce = engine_random(engine);
	stamper->tag = engine_random(engine);
	return ERR_OK;
}

void engine_close(struct engine *engine)
{
	if (!engine)
		return;
	engine_die(engine, ERR_STOPPED);
	waiters_end(engine);
	peers_end(engine);
	jobs_drop(engine);
	clock_fini(&engine->clock);
	claims_fini(&engine->claims);
	vector_fini(&engine->recovery.own);
	for (int group = 0; group < GROUPS; group++)
		revset_fini(&engine->revealed[group].revisions);
	breaker_fini(&engine->breaker);
	combiner_fini(&engine->combiner);
	trials_fini(&engine->trials);
	held_index_free(engine->held_index);
	chunk_cache_fini(&engine->own_chunks);
	review_twin_fini(&engine->review.twin);
	if (!engine->config.deltas)
		delta_context_free(engine->deltas);
	if (!engine->config.reader)
		store_reader_free(engine->reader.store);
	store_hold_close(engine->hold);
	site_holds_free(engine);
	free(engine->held_reporter);
	free(engine->records);
	free(engine->hubs);
	free(engine);
}
