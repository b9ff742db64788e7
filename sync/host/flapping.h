/* SPDX-License-Identifier: Apache-2.0 */
/* flapping.h - detects a peer whose connections keep ending before they make progress.
 *
 * As in stall.h, each direction is judged separately, and Events cannot hide objects that do not
 * replicate.  Events may wait while objects advance, and everything while a full resync does.
 *
 * Ownership: zeroed memory is a peer that has never connected.  Pure. */
#ifndef SYNC_HOST_FLAPPING_H
#define SYNC_HOST_FLAPPING_H

#include "sync/host/stall.h"

/* A stall takes this many consecutive connections without progress, over at least STALL_MS. */
#define FLAPPING_CONNECTIONS_MIN 3

struct flapping {
	struct flapping_streak {
		int64_t position;
		uint64_t partial_bytes_max;
		int64_t since_ms;     /* when the first of the connections opened */
		unsigned connections; /* that ended without progress */
		enum stall_cause cause;
		bool has_advanced; /* on the current connection, or nothing was waiting */
	} streaks[DIRECTIONS][GROUPS];
	uint64_t pages[DIRECTIONS]; /* of the current connection */
};

/* Call about once a second while the peer is connected. */
void flapping_update(struct flapping *flapping, const struct peer_progress *progress);
/* Call when a connection ends, with its final progress. */
void flapping_end(struct flapping *flapping, const struct peer_progress *progress,
		  int64_t opened_ms, int64_t now_ms);
/* Returns a streak that is a stall, or NULL. */
const struct flapping_streak *flapping_stall(const struct flapping *flapping);

#endif
