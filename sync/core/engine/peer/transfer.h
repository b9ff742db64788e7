/* SPDX-License-Identifier: Apache-2.0 */
/* transfer.h - sends a window or page that is large for its connection as resumable segments.
 *
 *   sender                                      receiver
 *     | -- segment: the first chunk -----------> |
 *     | <-- ack: digests of the chunks it has -- |  from interrupted transfers (chunks.h)
 *     | -- segments: digests, then new data ---> |  a few at a time, sized by pace.h
 *     | <-- acks ------------------------------- |  handles the message when it is complete
 *
 * The windows of each group and the pages have a lane each, so that they do not wait for each
 * other.  An ack only controls the flow, and promises nothing about durability.  If a segment does
 * not fit, the receiver ignores it, and the timeouts of push.c and ask.c start the exchange again.
 *
 * Threads: the engine's thread.  Errors: a lack of memory ends the engine. */
#ifndef SYNC_ENGINE_TRANSFER_H
#define SYNC_ENGINE_TRANSFER_H

#include "sync/core/engine/engine.h"
#include "sync/core/engine/peer/pace.h"

#define TRANSFER_CONTEXT_BYTES (64 * KIB) /* before a segment, against which it is compressed */

struct inbound;

struct transfer_out {
	struct buffer message; /* empty once the last segment is sent */
	struct buffer kept;    /* the receiver's digests, sorted */
	uint64_t digest;
	size_t sent;
	size_t acked;
	unsigned unacked; /* segments */
	int64_t begun_ms;
	struct timed_batch timed;
	uint64_t
		timed_mark; /* where that batch ends: a revision, or an offset in the message ... */
	uint64_t timed_digest; /* ... that has this digest; 0: the batch is a whole message */
	bool is_timed_alone;   /* That batch followed no unacknowledged window. */
	/* The time of a batch without a queue.  Unlike that of the pace, it can grow again. */
	int64_t round_trip_ms;
	bool is_clear; /* The latest batch took at most a quarter longer. */
};

struct transfer_in {
	struct buffer received; /* bytes_max is the size of the whole message */
	uint64_t digest;
	/* A sender does not announce that it cancels a transfer.  A later window shows it, or
	 * silence. */
	bool is_abandoned;
	int64_t segment_ms;
};

struct transfers {	  /* of one connection */
	struct pace pace; /* in bytes before compression */
	struct transfer_out out[LANES];
	struct transfer_in in[LANES];
	/* The latest session that the peer has opened and in which the two states differed. */
	uint64_t differing_answer;
};

static inline struct bytes transfer_context(const struct buffer *message, size_t offset)
{
	size_t size = offset < TRANSFER_CONTEXT_BYTES ? offset : TRANSFER_CONTEXT_BYTES;

	return bytes_of(buffer_bytes(message).data + offset - size, size);
}

/* --- transfer_send.c -------------------------------------------------------------------------- */

/* Whether a message of this size goes in segments. */
bool transfer_is_needed(const struct engine_peer *peer, size_t bytes);
/* Whether this many bytes would keep small objects waiting for long. */
bool transfer_is_long(const struct engine_peer *peer, size_t bytes);
/* Sends an encoded message, whole or in segments, and empties the buffer.  transfer_answered() with
 * this mark or a higher one reports that the peer has handled the message. */
void transfer_send(struct engine_peer *peer, unsigned lane, struct buffer *message, uint64_t mark);
void transfer_answered(struct engine_peer *peer, unsigned lane, uint64_t mark);
/* While this is true, the lane takes no further message. */
bool transfer_is_sending(const struct engine_peer *peer, unsigned lane);
void transfer_cancel(struct engine_peer *peer, unsigned lane);
void transfer_receive_ack(struct engine_peer *peer, const struct segment_ack *ack);

/* --- transfer_receive.c ----------------------------------------------------------------------- */

/* Returns the message that the segment completes, or NULL.  The caller frees it. */
struct inbound *transfer_receive(struct engine_peer *peer, const struct segment *segment);
bool transfer_is_receiving(const struct engine_peer *peer, unsigned lane);
/* Drops the peer's chunks once nothing is missing. */
void transfers_tick(struct engine_peer *peer);
/* The connection has ended. */
void transfers_end(struct engine_peer *peer);

#endif
