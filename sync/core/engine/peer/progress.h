/* SPDX-License-Identifier: Apache-2.0 */
/* progress.h - what replication with a peer is waiting for, and how far it has come.
 *
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_PROGRESS_H
#define SYNC_ENGINE_PROGRESS_H

#include "sync/core/engine/engine.h"

enum direction { DIRECTION_IN, DIRECTION_OUT, DIRECTIONS };

struct direction_progress {
	bool is_pending[GROUPS]; /* changes are waiting to be replicated */
	/* The position in the sender's log up to which the receiver has stored the changes. */
	int64_t position[GROUPS];
	uint32_t attempt[GROUPS]; /* changes whenever the sender starts again from that position */
	uint64_t resync;	  /* identifies the full resync that is under way; 0: none */
	uint64_t resync_position; /* changes while that resync advances */
	/* Begins at 0 on each connection, and grows when the receiver stores a page of a resync. */
	uint64_t pages;
	/* How much the receiver has of an incomplete message.  Only a new maximum is progress,
	 * because a message that the store refuses is sent again and again. */
	uint64_t partial_bytes[GROUPS];
};

struct peer_progress {
	struct direction_progress directions[DIRECTIONS];
	bool is_ready;	   /* the handshake is complete */
	bool is_writing;   /* the engine is waiting for its store */
	bool has_huge_key; /* peer_status.too_large */
	enum err refusal;  /* why the store refused the peer's latest changes; ERR_OK: it did not */
};

void engine_peer_progress(const struct engine_peer *peer, struct peer_progress *ret_progress);

#endif
