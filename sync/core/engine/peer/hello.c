/* SPDX-License-Identifier: Apache-2.0 */
/* hello.c - who is there, and whether the other side's memory of this log fits it.
 *
 *   A                                         B
 *   | -- introduction: who I am ------------> |
 *   | <------------ introduction ------------ |
 *   | -- answer: how far I am in your log, -> |  B looks whether it is still that log:
 *   |    points of it, my vector              |  goes on from the cursor, or says that states must
 *   | <--------------- answer --------------- |  be compared, or heals itself
 */
#include "shim/base/version.h"
#include "sync/core/engine/decision/lost_edit_sync.h"
#include "sync/core/engine/decision/site_holds.h"
#include "sync/core/engine/gate/after_cut.h"
#include "sync/core/engine/gate/gated.h"
#include "sync/core/engine/incarnation/horizon.h"
#include "sync/core/engine/incarnation/memory.h"
#include "sync/core/engine/incarnation/proofs.h"
#include "sync/core/engine/peer/edit_merging.h"
#include "sync/core/engine/peer/host_fields.h"
#include "sync/core/engine/peer/known_hubs.h"
#include "sync/core/engine/peer/site_rules.h"
#include "sync/core/engine/peer/twin_state.h"
#include "sync/core/engine/recovery/lost_writes.h"
#include "sync/core/engine/resync/rollback.h"

#include <stdio.h>
#include <stdlib.h>

/* --- saying ----------------------------------------------------------------------------------- */

static void say_log(const struct engine *engine, const struct engine_peer *peer,
		    struct hello *hello)
{
	const struct peer_record *record = peer_record_of(engine, &peer->actor.site);

	hello->is_answer = true;
	if (!record)
		return;
	hello->cursor_incarnation = record->incarnation;
	for (int group = 0; group < GROUPS; group++)
		hello->cursors[group] = reconnects_cursor(peer, (enum group)group);
	hello->points = (struct chain_point *)record->points;
	hello->point_count = record->point_count;
}

static enum err say_vectors(struct engine *engine, struct engine_peer *peer, struct hello *hello)
{
	enum err e = ERR_OK;

	for (int group = 0; !e && group < GROUPS; group++) {
		vector_fini(&peer->pulls[group].ours);
		e = lost_writes_tell(engine, group, &peer->pulls[group].ours,
				     &hello->vectors[group]);
	}
	return e;
}

static void say_hello(struct engine_peer *peer, bool is_answer)
{
	struct engine *engine = peer->engine;
	struct message message = {.kind = MESSAGE_HELLO};
	struct hello *hello = &message.as.hello;
	struct buffer revocations = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct arena arena;
	enum err e;

	*hello = (struct hello){
		.protocol = SYNC_PROTOCOL,
		.protocol_oldest = SYNC_PROTOCOL_OLDEST,
		.release = BYTES_LITERAL(KEDGE_VERSION),
		.layout = CODEC_LAYOUT,
		.cluster = engine->config.cluster,
		.self = engine->clock.self,
		.nonce = engine->nonce,
		.head = store_settled(engine->store),
		.wall_ms = ledger_wall_ms(&engine->config.ledger),
		.is_hub = engine->config.ledger.is_hub,
		.namespaces = engine->config.ledger.namespaces,
		.clouds = engine->hubs,
		.versions = (struct storage_versions *)engine->config.ledger.readable.versions,
		.version_count = engine->config.ledger.readable.version_count,
		.key_ids = (struct bytes *)engine->config.ledger.readable.key_ids,
		.key_id_count = engine->config.ledger.readable.key_id_count,
		.cloud_count = engine->hub_count,
		.takes_health = engine->config.host.health != NULL,
		.tells_gated = true,
		.takes_segments = true,
		.supports_access = engine->config.host.access != NULL,
		.checks_receipts = !engine->config.ledger.is_hub,
		.run = engine->config.run,
		.run_before = engine->config.run_before,
		.turn = engine->config.turn,
		.proofs_from = memory_confirmed(engine) + 1,
		.rolls_back = rollback_is_due(engine, GROUP_CORE),
	};
	rules_hash(engine->config.ledger.rules, hello->rules_hash);
	if (is_answer)
		say_log(engine, peer, hello);
	host_fields_write(peer, &revocations, hello);
	site_holds_write_hello(engine, hello);
	peer->is_answered |= is_answer;
	arena_init(&arena, KEY_ARENA_BYTES);
	site_rules_write_hello(engine, &arena, hello);
	e = is_answer ? proofs_load(peer, &arena, &hello->proofs) : ERR_OK;
	if (!e)
		e = edit_merging_write_hello(engine, hello);
	if (!e)
		e = lost_edit_sync_write_hello(engine, &arena, hello);
	if (!e)
		e = admitted_write_hello(engine, &arena, hello);
	if (!e)
		e = say_vectors(engine, peer, hello);
	if (e)
		engine_die(engine, e);
	else
		engine_send(peer, &message);
	buffer_fini(&revocations);
	arena_fini(&arena);
}

void engine_repeat_hello(struct engine *engine)
{
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (engine_is_up(engine) && !peer->is_doubted)
			say_hello(peer, false);
	}
}

/* Before it goes on as a site of its own a copy must know what it has forgotten, too.  Once its
 * identity is its own, it may be kept out: what it writes meanwhile is so as well. */
static void refuse_copy(struct engine_peer *peer)
{
	struct engine *engine = peer->engine;
	const struct engine_host *host = &engine->config.host;
	char why[ENGINE_WHY_BYTES];

	peer->is_copy = peer->is_doubted = false;
	if (host->keep_out && !peer_record_of(engine, &peer->actor.site)) {
		host->keep_out(host->context, peer, why);
		engine_refuse(peer, REFUSED_BOX, why);
		return;
	}
	say_hello(peer, true);
	engine_refuse_clone(peer, peer->nonce);
}

/* What a prepared job will write is not in the vector yet, and the peer may have forgotten it. */
void hello_pump(struct engine_peer *peer)
{
	if (peer->owes_introduction)
		hello_introduce(peer);
	if (peer->engine->running || peer->engine->is_job_prepared || peer->engine->reveal ||
	    !engine_is_ready(peer->engine))
		return;
	if (peer->is_copy)
		refuse_copy(peer);
	else if (peer->owes_answer)
		say_hello(peer, true);
	peer->owes_answer = false;
}

void hello_introduce(struct engine_peer *peer)
{
	peer->owes_introduction = false;
	if (!peer->is_known) {
		say_hello(peer, false);
		return;
	}
	/* The answer waits for the reveal, but a peer needs a hello before it accepts health. */
	if (peer->engine->reveal && !peer->status.bytes_sent)
		say_hello(peer, false);
	peer->owes_answer = true;
	hello_pump(peer);
}

/* --- who is there ----------------------------------------------------------------------------- */

/* Of one identity, or two boxes of one name. */
static bool are_twins(const struct engine_peer *a, const struct engine_peer *b)
{
	const struct engine_host *host = &a->engine->config.host;

	return !memcmp(&a->actor.site, &b->actor.site, SITE_BYTES) ||
	       (host->is_one_name && host->is_one_name(host->context, a, b));
}

/* Whoever was known before under the peer's identity or name, and is another process. */
static struct engine_peer *find_twin(struct engine_peer *peer)
{
	list_for_each (node, &peer->engine->peers) {
		struct engine_peer *other = container_of(node, struct engine_peer, node);

		if (other != peer && other->is_known && !other->status.is_displaced &&
		    other->nonce != peer->nonce && are_twins(other, peer))
			return other;
	}
	return NULL;
}

/* Two boxes of a pair: the one that leads has the higher turn, whatever the other still says. */
static bool is_settled_by_turn(struct engine_peer *peer, struct engine_peer *twin)
{
	const struct peer_status *a = &peer->status, *b = &twin->status;

	if (!a->turn || !b->turn || a->turn == b->turn || a->run != b->run)
		return false;
	peer->status.is_displaced = a->turn < b->turn;
	twin->status.is_displaced = a->turn > b->turn;
	if (twin->status.is_displaced)
		twin->is_ready = false;
	return true;
}

/* Two servers have one identity, or one was restarted before its old link was given up: the twin
 * must answer to be taken for alive. */
static void doubt(struct engine_peer *peer, struct engine_peer *twin)
{
	if (peer->is_doubted)
		return;
	peer->is_doubted = twin->is_asked = true;
	say_hello(twin, false);
}

static void heed_life(struct engine_peer *twin)
{
	struct engine *engine = twin->engine;

	if (!twin->is_asked)
		return;
	twin->is_asked = false;
	list_for_each (node, &engine->peers) {
		struct engine_peer *peer = container_of(node, struct engine_peer, node);

		if (!peer->is_doubted || !are_twins(peer, twin))
			continue;
		peer->is_copy = twin->has_copy = true;
	}
}

/* Of two that never met here: the host remembers who was the site before. */
static bool has_place(struct engine_peer *peer)
{
	const struct engine_host *host = &peer->engine->config.host;

	if (!host->has_place || host->has_place(host->context, peer))
		return true;
	peer->is_doubted = peer->is_copy = true;
	hello_pump(peer);
	return false;
}

#define TOO_OLD(who)                                                                               \
	"the " who " runs kedge 0.5.0 or older, which kedge " KEDGE_VERSION " does not support. " \
	"Install the new package on each machine of the " who ". Both keep serving their " \
	"clients, and sync then continues without a loss"

static bool is_welcome(struct engine_peer *peer, const struct hello *hello)
{
	const struct protocols ours = {SYNC_PROTOCOL, SYNC_PROTOCOL_OLDEST};
	const struct protocols theirs = {hello->protocol, hello->protocol_oldest};
	struct engine *engine = peer->engine;
	char why[512];

	peer->status.is_too_old = !hello->proofs_from;
	snprintf(peer->status.release, sizeof(peer->status.release), "%.*s",
		 (int)hello->release.size, hello->release.size ? (char *)hello->release.data : "");
	if (peer->status.is_too_old)
		engine_refuse(peer, REFUSED_PROTOCOL,
			      hello->is_hub ? TOO_OLD("hub") : TOO_OLD("site"));
	else if (!protocols_common(ours, theirs, why, sizeof(why)))
		engine_refuse(peer, REFUSED_PROTOCOL, why);
	else if (!rules_is_cover(hello->namespaces))
		engine_refuse(peer, REFUSED_PROTOCOL,
			      "cannot decode the list of namespaces in the handshake. Run the same "
			      "release of kedge at the hub and the site");
	else if (hello->layout != CODEC_LAYOUT)
		engine_refuse(peer, REFUSED_LAYOUT,
			      "the peers split objects into fields differently. Run the same "
			      "release of kedge at the hub and the site");
	else if (memcmp(&hello->cluster, &engine->config.cluster, SITE_BYTES) != 0)
		engine_refuse(peer, REFUSED_CLUSTER,
			      "the peers belong to different clusters. Check the hub's address");
	else if (!memcmp(&hello->self.site, &engine->clock.self.site, SITE_BYTES))
		engine_refuse_clone(peer, hello->nonce);
	else
		return true;
	return false;
}

static void hear_identity(struct engine_peer *peer, const struct hello *hello)
{
	peer->actor = peer->status.actor = hello->self;
	peer->nonce = hello->nonce;
	peer->status.run = hello->run;
	peer->status.run_before = hello->run_before;
	peer->status.turn = hello->turn;
	peer->proofs_from = hello->proofs_from;
}

static struct peer_record *record_for(struct engine *engine, const struct site *site)
{
	struct peer_record *record = peer_record_of(engine, site);
	struct peer_record *grown;

	if (record)
		return record;
	if (engine->record_count == PEERS_MAX)
		return NULL;
	grown = reallocarray(engine->records, engine->record_count + 1, sizeof(*grown));
	if (!grown)
		return NULL;
	engine->records = grown;
	record = &grown[engine->record_count++];
	*record = (struct peer_record){.site = *site, .horizon = horizon_of_new_peer(engine)};
	return record;
}

static void hear_namespaces(struct engine_peer *peer, struct bytes namespaces)
{
	if (namespaces.size)
		memcpy(peer->namespaces, namespaces.data, namespaces.size);
	peer->namespaces[namespaces.size] = 0;
}

static enum err hear_vectors(struct engine_peer *peer, const struct hello *hello)
{
	enum err e = ERR_OK;

	for (int group = 0; !e && group < GROUPS; group++) {
		vector_fini(&peer->pushes[group].has);
		e = vector_copy(&hello->vectors[group], &peer->pushes[group].has);
	}
	return e;
}

/* --- answers ---------------------------------------------------------------------------------- */

static void start_pulls(struct engine_peer *peer)
{
	for (int group = 0; group < GROUPS; group++) {
		struct pull *pull = &peer->pulls[group];

		/* Where another incarnation begins is the peer's to judge. */
		pull->next = reconnects_cursor(peer, (enum group)group);
		pull->on = pull->next > 0 && !rollback_is_due(peer->engine, group) &&
			   !peer->engine->cover.is_stale[group] &&
			   !memory_lacks_own_writes(peer->engine, group, &peer->pushes[group].has);
		pull->retrying = pull->is_told = false;
		pull->wanted = !pull->on;
		vector_fini(&pull->told);
	}
}

static void answer_came(struct engine_peer *peer, const struct hello *hello)
{
	struct engine *engine = peer->engine;
	struct memory memory = memory_compare(engine, hello);
	int64_t end = memory_cursor_end(engine, hello->cursor_incarnation);

	if (memory.is_lost && !mistake(&engine->config.ledger, MISTAKE_NO_BUMP)) {
		heal_begin_lost(peer, hello, &memory);
		return;
	}
	peer->is_ready = true;
	peer->backlog_end = store_settled(engine->store);
	pace_note_round_trip(&peer->transfers.pace,
			     engine_now(engine) - peer->connection.opened_ms);
	for (int group = 0; group < GROUPS; group++) {
		int64_t cursor = hello->cursors[group];

		if (cursor > end || twin_state_needs_resync(engine, group, &hello->vectors[group]))
			cursor = 0;
		push_start(peer, group, cursor);
	}
	engine_notice(engine, NOTICE_PEER_READY, peer, bytes_of(NULL, 0), "");
}

/* Nothing is harmed by it, but the two show different things. */
static void compare_rules(struct engine_peer *peer, const struct hello *hello)
{
	uint8_t own[RULES_HASH_BYTES];

	rules_hash(peer->engine->config.ledger.rules, own);
	if (memcmp(own, hello->rules_hash, sizeof(own)) != 0)
		engine_notice(peer->engine, NOTICE_RULES_DIFFER, peer, bytes_of(NULL, 0),
			      "this server and its peer have different rules, so their effective "
			      "values may differ. Give both the same rule file");
}

void hello_receive(struct engine_peer *peer, const struct hello *hello)
{
	struct engine *engine = peer->engine;
	bool is_new = !peer->is_known || hello->self.incarnation != peer->actor.incarnation ||
		      hello->nonce != peer->nonce;
	struct peer_record *record = peer_record_of(engine, &hello->self.site);
	uint32_t known = record ? record->incarnation : 0;
	struct engine_peer *twin;
	enum err e;

	heed_life(peer);
	if (!is_welcome(peer, hello) || !host_fields_admit(peer, hello))
		return;
	hear_identity(peer, hello);
	while ((twin = find_twin(peer)) && is_settled_by_turn(peer, twin))
		if (peer->status.is_displaced)
			return;
	if (twin)
		doubt(peer, twin);
	if (twin || (is_new && !has_place(peer)))
		return;
	record = record_for(engine, &hello->self.site);
	if (!record) {
		engine_refuse(peer, REFUSED_BUSY, "the server has reached its limit of peers");
		return;
	}
	peer->is_hub = hello->is_hub;
	hear_namespaces(peer, hello->namespaces);
	site_holds_read_hello(peer, hello);
	site_rules_read_hello(peer, hello);
	peer->lost_edits.digest = hello->lost_edits_digest;
	admitted_read_hello(peer, hello);
	host_fields_read(peer, hello);
	peer->is_known = true;
	peer->is_doubted = peer->is_copy = false;
	e = hear_vectors(peer, hello);
	if (!e)
		e = edit_merging_read_hello(peer, hello);
	if (!e)
		e = is_new ? after_cut_begin(peer, hello, known) : after_cut_update(peer, hello);
	if (!e)
		e = known_hubs_read_hello(engine, hello);
	if (e) {
		engine_die(engine, e);
		return;
	}
	if (is_new) {
		compare_rules(peer, hello);
		peer->is_ready = peer->is_answered = false;
		start_pulls(peer);
	}
	if (hello->is_answer)
		answer_came(peer, hello);
	if (is_new || !hello->is_answer)
		peer->owes_answer = true;
	hello_pump(peer);
}

/* --- a link is gone, and with it all that was under way on it --------------------------------- */

static void end_doubts(const struct engine_peer *peer)
{
	list_for_each (node, &peer->engine->peers) {
		struct engine_peer *other = container_of(node, struct engine_peer, node);

		if (!other->is_doubted || !peer->is_known || !are_twins(other, peer))
			continue;
		other->is_doubted = other->is_copy = false;
		hello_introduce(other);
	}
}

void peer_end(struct engine_peer *peer)
{
	struct engine *engine = peer->engine;

	list_remove(&peer->node);
	reconnects_end(peer);
	transfers_end(peer);
	end_doubts(peer);
	jobs_forget_peer(engine, peer);
	answer_suspend(peer);
	ask_suspend(peer);
	for (int group = 0; group < GROUPS; group++) {
		vector_fini(&peer->pulls[group].told);
		vector_fini(&peer->pulls[group].ours);
		vector_fini(&peer->pushes[group].told);
		vector_fini(&peer->pushes[group].has);
		revset_fini(&peer->brought[group]);
	}
	after_cut_end(peer);
	gated_end(peer);
	vector_fini(&peer->greeting.vector);
	buffer_fini(&peer->local_rules.text);
	buffer_fini(&peer->lost_edits.received);
	buffer_fini(&peer->admitted.received);
	free(peer);
}

void peers_end(struct engine *engine)
{
	while (!list_is_empty(&engine->peers))
		peer_end(container_of(engine->peers.next, struct engine_peer, node));
	ask_end(engine);
	answer_drop_suspended(engine);
}
