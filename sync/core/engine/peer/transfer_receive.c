/* SPDX-License-Identifier: Apache-2.0 */
/* transfer_receive.c - the receiving side of transfer.h. */
#include "sync/core/engine/resync/asking.h"

#include <assert.h>

#define ABANDONED_MS 15000 /* A sender that still waits has started again by then. */

static struct chunk_owner owner_of(const struct engine_peer *peer)
{
	return (struct chunk_owner){peer->engine->clock.self.site, peer->actor.site};
}

static void forget(struct transfer_in *in)
{
	buffer_fini(&in->received);
	*in = (struct transfer_in){0};
}

static void interrupt(struct engine_peer *peer, unsigned lane)
{
	struct transfer_in *in = &peer->transfers.in[lane];
	struct chunk_owner owner = owner_of(peer);
	struct engine *engine = peer->engine;

	if (in->received.size && !mistake(&engine->config.ledger, MISTAKE_NO_RESUME))
		chunk_cache_keep(engine->config.chunks, &owner, buffer_bytes(&in->received),
				 in->received.bytes_max, engine_now(engine));
	peer->connection.has_no_chunks = false;
	forget(in);
}

/* After a silent drop, the peer's previous connection is still here, with what it has received. */
static void begin(struct engine_peer *peer, const struct segment *segment)
{
	list_for_each (node, &peer->engine->peers) {
		struct engine_peer *other = container_of(node, struct engine_peer, node);

		if (!memcmp(&other->actor.site, &peer->actor.site, SITE_BYTES))
			interrupt(other, segment->lane);
	}
	peer->transfers.in[segment->lane] = (struct transfer_in){
		.received = BUFFER_INIT(segment->whole_bytes),
		.digest = segment->whole_digest,
	};
}

static bool append(struct engine_peer *peer, const struct segment *segment, struct buffer *received)
{
	struct chunk_owner owner = owner_of(peer);
	struct bytes data = segment->data;
	struct arena arena;
	bool fits = true;

	for (size_t at = 0; fits && at < segment->reused.size; at += CHUNK_DIGEST_BYTES) {
		struct bytes chunk = chunk_cache_find(peer->engine->config.chunks, &owner,
						      segment->reused.data + at);

		fits = chunk.size && buffer_append(received, chunk);
	}
	arena_init(&arena, 2 * VALUE_BYTES_MAX);
	if (fits && segment->is_delta)
		fits = !delta_apply(peer->engine->deltas,
				    transfer_context(received, received->size), segment->data,
				    &arena, &data);
	fits = fits && buffer_append(received, data);
	arena_fini(&arena);
	return fits;
}

static void acknowledge(struct engine_peer *peer, const struct segment *segment)
{
	struct buffer kept = BUFFER_INIT((size_t)CHUNKS_MAX * CHUNK_DIGEST_BYTES);
	struct message message = {.kind = MESSAGE_SEGMENT_ACK};
	struct chunk_owner owner = owner_of(peer);

	if (!segment->offset)
		chunk_cache_list(peer->engine->config.chunks, &owner, &kept);
	message.as.segment_ack = (struct segment_ack){
		.lane = segment->lane,
		.whole_digest = segment->whole_digest,
		.received = peer->transfers.in[segment->lane].received.size,
		.kept = buffer_bytes(&kept),
	};
	engine_send(peer, &message);
	buffer_fini(&kept);
}

/* Nothing is requested again while it is arriving. */
static void postpone_timeout(struct engine_peer *peer, unsigned lane)
{
	struct engine *engine = peer->engine;

	if (lane != LANE_PAGES)
		peer->pulls[lane].retried_ms = engine_now(engine);
	else if (ask_is_for(engine, peer))
		engine->asking->moved_ms = engine_now(engine);
}

static struct inbound *complete(struct engine_peer *peer, unsigned lane)
{
	struct transfer_in *in = &peer->transfers.in[lane];
	struct bytes whole = buffer_bytes(&in->received);
	struct inbound *inbound =
		value_digest(whole) == in->digest ? inbound_new(peer, whole) : NULL;
	struct chunk_owner owner = owner_of(peer);

	assert(whole.size == in->received.bytes_max);
	chunk_cache_release(peer->engine->config.chunks, &owner, whole);
	forget(in);
	if (inbound && inbound->message.kind == MESSAGE_SEGMENT) { /* transfers do not nest */
		inbound_free(inbound);
		return NULL;
	}
	return inbound;
}

struct inbound *transfer_receive(struct engine_peer *peer, const struct segment *segment)
{
	struct transfer_in *in = &peer->transfers.in[segment->lane];

	if (!peer->is_known)
		return NULL;
	if (!segment->offset)
		begin(peer, segment);
	if (segment->whole_digest != in->digest || segment->offset != in->received.size)
		return NULL;
	if (!append(peer, segment, &in->received)) {
		interrupt(peer, segment->lane);
		return NULL;
	}
	in->is_abandoned = false;
	in->segment_ms = engine_now(peer->engine);
	postpone_timeout(peer, segment->lane);
	acknowledge(peer, segment);
	return in->received.size == in->received.bytes_max ? complete(peer, segment->lane) : NULL;
}

bool transfer_is_receiving(const struct engine_peer *peer, unsigned lane)
{
	return peer->transfers.in[lane].received.size && !peer->transfers.in[lane].is_abandoned;
}

void transfers_tick(struct engine_peer *peer)
{
	struct chunk_owner owner = owner_of(peer);

	for (int group = 0; group < GROUPS; group++)
		if (transfer_is_receiving(peer, group) &&
		    engine_waited_ms(peer, peer->transfers.in[group].segment_ms) > ABANDONED_MS)
			peer->transfers.in[group].is_abandoned = true;
	if (peer->connection.has_no_chunks || !peer->is_ready)
		return;
	for (int group = 0; group < GROUPS; group++)
		if (peer->transfers.in[group].received.size || peer->pulls[group].wanted ||
		    !engine_has(peer->engine, group, &peer->pushes[group].has))
			return;
	forget(&peer->transfers.in[LANE_PAGES]);
	chunk_cache_drop(peer->engine->config.chunks, &owner);
	peer->connection.has_no_chunks = true;
}

void transfers_end(struct engine_peer *peer)
{
	for (unsigned lane = 0; lane < LANES; lane++) {
		interrupt(peer, lane);
		transfer_cancel(peer, lane);
	}
}
