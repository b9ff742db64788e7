/* SPDX-License-Identifier: Apache-2.0 */
/* stall.h - detects a connected peer with which replication makes no progress.
 *
 * Each direction and each group of keys is timed separately, so that Events that still replicate
 * cannot hide objects that do not.  Time does not count while the network is busy with a large
 * message, because a slow link is not a stall, unless the same changes are sent again and again.
 *
 * Ownership: zeroed memory is a connection that has just opened.  Pure. */
#ifndef SYNC_HOST_STALL_H
#define SYNC_HOST_STALL_H

#include "sync/core/engine/peer/progress.h"

#define STALL_MS 60000

enum stall_cause {
	STALL_NONE,
	STALL_HANDSHAKE,
	STALL_STORE_FULL,
	STALL_HUB_RESERVE, /* sync/core/engine/peer/reserve.h; reported without delay */
	STALL_STORE_DENIES,
	STALL_STORE_REFUSES,
	STALL_STORE_WAITS,
	STALL_KEY_TOO_LARGE,
	STALL_NOT_RECEIVED,
	STALL_NOT_ACKNOWLEDGED,
	STALL_RECONNECTING, /* flapping.h */
	STALL_CAUSES
};

struct stall {
	enum stall_cause cause;
	int64_t ms; /* without progress; 0 unless there is a cause */

	int64_t looked_ms;
	int64_t waited_ms[DIRECTIONS][GROUPS];
	unsigned attempts[DIRECTIONS][GROUPS]; /* since the last progress */
	uint64_t partial_bytes_max[DIRECTIONS][GROUPS];
	int64_t resync_ms[DIRECTIONS]; /* age of the resync that is under way */
	struct direction_progress before[DIRECTIONS];
};

/* Call about once a second.  progress: NULL while both sides are in sync. */
void stall_update(struct stall *stall, const struct peer_progress *progress, bool is_network_busy,
		  int64_t now_ms);

/* Why a connection makes no progress in one direction. */
enum stall_cause stall_cause_of(const struct peer_progress *progress, bool is_inbound);
/* The inverse of stall_cause_name().  Returns STALL_NONE for NULL or an unknown name. */
enum stall_cause stall_cause_named(const char *name);
/* Returns a stable, machine-readable name, such as "store-full". */
const char *stall_cause_name(enum stall_cause cause);
/* The cause and its remedy, in sentences. */
const char *stall_cause_text(enum stall_cause cause);

#endif
