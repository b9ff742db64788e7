/* SPDX-License-Identifier: Apache-2.0 */
/* transfer_send.c - the sending side of transfer.h. */
#include "sync/core/engine/internal.h"

#include <assert.h>
#include <stdlib.h>

#define SEGMENTS_AHEAD_MAX 4 /* sent and not acknowledged */
#define LONG_BATCHES 8

bool transfer_is_needed(const struct engine_peer *peer, size_t bytes)
{
	return bytes > 2 * peer->transfers.pace.size;
}

bool transfer_is_long(const struct engine_peer *peer, size_t bytes)
{
	return bytes > LONG_BATCHES * peer->engine->config.batch_bytes_first &&
	       transfer_is_needed(peer, bytes);
}

bool transfer_is_sending(const struct engine_peer *peer, unsigned lane)
{
	return peer->transfers.out[lane].message.size > 0;
}

static void free_buffers(struct transfer_out *out)
{
	buffer_fini(&out->message);
	buffer_fini(&out->kept);
	out->message = BUFFER_INIT(0);
	out->kept = BUFFER_INIT((size_t)CHUNKS_MAX * CHUNK_DIGEST_BYTES);
}

void transfer_cancel(struct engine_peer *peer, unsigned lane)
{
	free_buffers(&peer->transfers.out[lane]);
	peer->transfers.out[lane] = (struct transfer_out){0};
}

/* --- timing ----------------------------------------------------------------------------------- */

/* Each lane times one batch at a time. */
static void time_batch(struct engine_peer *peer, unsigned lane, size_t bytes, uint64_t digest,
		       uint64_t mark)
{
	struct transfer_out *out = &peer->transfers.out[lane];

	if (out->timed.size)
		return;
	out->timed = (struct timed_batch){bytes, engine_now(peer->engine)};
	out->is_timed_alone = lane != LANE_PAGES && peer->pushes[lane].ahead == 1;
	out->timed_digest = digest;
	out->timed_mark = mark;
}

static void note_answer(struct engine_peer *peer, unsigned lane, uint64_t digest, uint64_t mark)
{
	struct transfer_out *out = &peer->transfers.out[lane];
	int64_t took_ms = engine_now(peer->engine) - out->timed.sent_ms;

	if (!out->timed.size || out->timed_digest != digest || mark < out->timed_mark)
		return;
	if (out->is_timed_alone || took_ms < out->round_trip_ms)
		out->round_trip_ms = took_ms;
	out->is_clear = took_ms <= out->round_trip_ms + out->round_trip_ms / 4;
	peer->connection.answered_bytes += out->timed.size;
	pace_answered(&peer->transfers.pace, &out->timed, engine_now(peer->engine));
}

void transfer_answered(struct engine_peer *peer, unsigned lane, uint64_t mark)
{
	note_answer(peer, lane, 0, mark);
}

/* --- segments --------------------------------------------------------------------------------- */

static int compare_digests(const void *a, const void *b)
{
	return memcmp(a, b, CHUNK_DIGEST_BYTES);
}

static bool is_kept(const struct transfer_out *out, struct bytes chunk, uint8_t *digest)
{
	if (!out->kept.size)
		return false;
	chunk_digest(chunk, digest);
	return bsearch(digest, buffer_bytes(&out->kept).data, out->kept.size / CHUNK_DIGEST_BYTES,
		       CHUNK_DIGEST_BYTES, compare_digests);
}

/* Passes over the chunks that the receiver has, and then over new chunks.  Returns the size of the
 * new ones. */
static size_t take_chunks(struct transfer_out *out, size_t bytes_max, struct buffer *reused)
{
	struct bytes whole = buffer_bytes(&out->message);
	uint8_t digest[CHUNK_DIGEST_BYTES];
	size_t size = 0;

	while (out->sent < whole.size) {
		struct bytes rest = bytes_of(whole.data + out->sent, whole.size - out->sent);
		struct bytes chunk = chunk_first(rest, whole.size);
		bool kept = is_kept(out, chunk, digest);

		if (size && (kept || size + chunk.size > bytes_max))
			break;
		if (!kept || !buffer_append(reused, bytes_of(digest, sizeof(digest))))
			size += chunk.size;
		out->sent += chunk.size;
	}
	return size;
}

static void send_segment(struct engine_peer *peer, unsigned lane, size_t bytes_max)
{
	struct transfer_out *out = &peer->transfers.out[lane];
	struct buffer reused = BUFFER_INIT((size_t)CHUNKS_MAX * CHUNK_DIGEST_BYTES);
	size_t offset = out->sent, size = take_chunks(out, bytes_max, &reused);
	struct bytes data = bytes_of(buffer_bytes(&out->message).data + out->sent - size, size);
	struct message message = {.kind = MESSAGE_SEGMENT};
	struct bytes delta;
	struct arena arena;
	enum err e;

	assert(out->acked <= offset && offset < out->sent && out->sent <= out->message.size);
	assert(out->unacked < SEGMENTS_AHEAD_MAX);
	arena_init(&arena, MESSAGE_BYTES_MAX);
	e = delta_make(peer->engine->deltas, transfer_context(&out->message, out->sent - size),
		       data, &arena, &delta);
	message.as.segment = (struct segment){
		.lane = lane,
		.whole_digest = out->digest,
		.whole_bytes = out->message.size,
		.offset = offset,
		.reused = buffer_bytes(&reused),
		.data = delta.size ? delta : data,
		.is_delta = delta.size > 0,
	};
	out->unacked++;
	if (offset)
		time_batch(peer, lane, size, out->digest, out->sent);
	if (e)
		engine_die(peer->engine, e);
	else
		engine_send(peer, &message);
	arena_fini(&arena);
	buffer_fini(&reused);
	if (e || out->sent == out->message.size)
		free_buffers(out);
}

void transfer_send(struct engine_peer *peer, unsigned lane, struct buffer *message, uint64_t mark)
{
	struct transfer_out *out = &peer->transfers.out[lane];

	assert(lane == LANE_PAGES || !transfer_is_sending(peer, lane));
	free_buffers(out);
	out->message = *message;
	*message = BUFFER_INIT(0);
	if (!transfer_is_needed(peer, out->message.size)) {
		time_batch(peer, lane, out->message.size, 0, mark);
		engine_send_encoded(peer, buffer_bytes(&out->message));
		free_buffers(out);
		return;
	}
	out->digest = value_digest(buffer_bytes(&out->message));
	out->sent = out->acked = out->unacked = 0;
	out->begun_ms = engine_now(peer->engine);
	send_segment(peer, lane, 1);
}

void transfer_receive_ack(struct engine_peer *peer, const struct segment_ack *ack)
{
	struct transfer_out *out = &peer->transfers.out[ack->lane];

	note_answer(peer, ack->lane, ack->whole_digest, ack->received);
	if (ack->lane != LANE_PAGES)
		peer->pushes[ack->lane].moved_ms = engine_now(peer->engine);
	if (ack->whole_digest != out->digest || ack->received <= out->acked ||
	    ack->received > out->sent || !out->unacked)
		return;
	if (!out->acked && ack->kept.size && buffer_append(&out->kept, ack->kept))
		qsort(out->kept.data + BUFFER_HEADROOM, out->kept.size / CHUNK_DIGEST_BYTES,
		      CHUNK_DIGEST_BYTES, compare_digests);
	out->acked = ack->received;
	out->unacked--;
	while (transfer_is_sending(peer, ack->lane) && out->unacked < SEGMENTS_AHEAD_MAX)
		send_segment(peer, ack->lane, peer->transfers.pace.size);
}
