/* SPDX-License-Identifier: Apache-2.0 */
/* reclaim.h - makes room in a managed store (quota.h) whose quota refuses writes or keeps a request
 * for room waiting, and clears the alarm.
 *
 * An API server cannot do that, because it writes compact_rev_key before it compacts.  The
 * reclaimer compacts the oldest quarter of the history, waits for the sweep, and repeats that until
 * a quarter of the quota and the requested room are free.  If the history does not yield that much,
 * a margin suffices to clear the alarm.  The last few seconds of history stay, for watchers and
 * connected peers.
 *
 * The reclaimer works only while the store leads, and through ordinary ops, so a pair replicates
 * its steps.  It stores nothing: after a restart or a failover, the alarm or the next request
 * starts it again.
 *
 * Threads: the writer's. */
#ifndef SHIM_STORE_WRITE_RECLAIM_H
#define SHIM_STORE_WRITE_RECLAIM_H

#include "shim/store/write/compact.h"

/* The reclaimer compacts only revisions that are at least this old. */
#define RECLAIM_AGE_NS (5 * NS_PER_SECOND)
/* The same after all history has proved too little.  Deletes and sync still write then, and each
 * compaction that overtakes a peer costs a full resync. */
#define RECLAIM_EXHAUSTED_AGE_NS (20 * NS_PER_SECOND)
/* The same if only a request waits.  That can last for days, while clients work as usual. */
#define RECLAIM_REQUEST_AGE_NS (60 * NS_PER_SECOND)

enum reclaim_cause { RECLAIM_IDLE, RECLAIM_FOR_REQUEST, RECLAIM_FOR_ALARM };

struct reclaimer {
	struct store *store;
	const struct sweeper *sweeper;
	struct op op;
	bool is_op_pending;
	enum reclaim_cause cause;
	int64_t retry_ns;      /* the time of the next look, after a failure or without a step */
	int64_t cause_head;    /* the head when the reclaimer found the cause */
	bool is_exhausted;     /* the history up to cause_head is gone, and the cause has stayed */
	int64_t aged_revision; /* the newest revision that is known to be old enough */
	int64_t sample_revision, sample_ns; /* the next aged_revision, and when it was the head */
};

void reclaimer_init(struct reclaimer *reclaimer, struct store *store,
		    const struct sweeper *sweeper);
/* Submits the next op if one is due.  Call it between commits. */
void reclaimer_turn(struct reclaimer *reclaimer);
/* When the writer must call reclaimer_turn() even if nothing else happens; INT64_MAX: never. */
int64_t reclaimer_due_ns(const struct reclaimer *reclaimer);

#endif
