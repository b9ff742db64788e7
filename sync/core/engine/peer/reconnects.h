/* SPDX-License-Identifier: Apache-2.0 */
/* reconnects.h - what an engine learns from a connection that ended without progress.
 *
 * - If not even the first batch was answered, the next connection starts with smaller batches.
 * - A window that the peer has requested without deltas is resumed without deltas.
 * - If this site needs a full resync, the peer does not first send the same windows again.
 * - The time for which a request for a resync has waited adds up (recovery_is_deadlocked()).
 *
 * An engine remembers this for one peer, which is all that a site or a twin has.
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_RECONNECTS_H
#define SYNC_ENGINE_RECONNECTS_H

#include "sync/core/engine/engine.h"

struct reconnects {	   /* of an engine */
	unsigned halvings; /* of the first batch */
	int64_t no_deltas_from[GROUPS];
	uint64_t nonce;	       /* of the peer's process */
	int64_t unanswered_ms; /* for which requests for a resync have waited in a row */
	int64_t cursors[GROUPS];
	bool needs_resync[GROUPS];
};

struct connection_facts { /* of a peer */
	int64_t opened_ms;
	uint64_t answered_bytes; /* of the batches that were timed */
	uint64_t pages_merged;	 /* by this site */
	uint64_t pages_stored;	 /* by the peer */
	bool has_no_chunks;	 /* the cache has nothing of the peer */
};

void reconnects_begin(struct engine_peer *peer);
void reconnects_end(struct engine_peer *peer);
/* For how long the peer has not answered the request for a resync, on any connection. */
int64_t reconnects_unanswered_ms(const struct engine_peer *peer);
/* Returns the cursor from which the peer is to send windows, or 0 for a full resync. */
int64_t reconnects_cursor(const struct engine_peer *peer, enum group group);

#endif
