/* SPDX-License-Identifier: Apache-2.0 */
/* windows.h - the state of the windows that go to a peer (push.c) and come from it (pull.c).
 *
 * Threads: the engine's thread. */
#ifndef SYNC_ENGINE_WINDOWS_H
#define SYNC_ENGINE_WINDOWS_H

#include "sync/core/engine/engine.h"

struct inbound;

struct pull {	       /* what we take from the peer's log */
	bool on;       /* windows fit: the cursor is valid and `told` known */
	bool retrying; /* asked for another window */
	int64_t retried_ms;
	bool wanted;	    /* states must be compared */
	bool is_periodic;   /* ... because it is time, and for no other reason */
	int64_t barrier;    /* cursors below it are no good, the peer says */
	unsigned pending;   /* windows whose jobs wait */
	int64_t next;	    /* where the newest window that waits ends */
	struct vector told; /* the peer's vector at `next` */
	bool is_told;	    /* `told` is known, from the stream's window of that number */
	uint32_t stream, number;
	struct vector ours; /* what we told it of our own */
	int64_t acked_ms;   /* when we did */

	int64_t resync_pause_ms; /* after the latest resync, if that has failed */
	int64_t resync_due_ms;	 /* the end of that pause */
};

struct push { /* what the peer takes from ours */
	bool on;
	bool is_whole; /* the next window carries the whole vector, and begins a stream */
	uint32_t stream;
	uint32_t number; /* of the next window */
	bool is_asked;	 /* for a window, even if there is nothing to tell */
	bool no_deltas;	 /* until the next acknowledgement */
	int64_t sent;
	int64_t scanned; /* up to here the log has nothing beyond `sent` to tell */
	int64_t acked;
	unsigned ahead;		   /* windows sent and not acknowledged */
	int64_t large_to;	   /* the end of the last window above SMALL_WINDOW_BYTES_MAX */
	uint64_t version;	   /* of the clock, as last told */
	int64_t own;		   /* clock_own(), as last told */
	int64_t moved_ms;	   /* the last window or acknowledgement */
	int64_t told_ms;	   /* the last window */
	int64_t waits_until_ms;	   /* with rows that need not travel yet ... */
	int64_t waits_to;	   /* ... up to here: what comes above it is looked at ... */
	uint64_t waits_scope;	   /* ... as all is by another scope (stamper.h) */
	bool is_expected;	   /* heartbeat_delay_end() was called since the last window */
	struct chain_point newest; /* of the rows read */
	struct vector told;
	struct vector has; /* the peer's vector, as far as we know */
	bool has_passed;   /* rows that the peer brought: its cursor is to pass them, too */
	/* overtake.h: a dot of the last overtaking window, and the last search for keys. */
	struct dot overtook;
	int64_t searched_ms;
	int64_t searched_to;
};

void push_start(struct engine_peer *peer, enum group group, int64_t cursor);
void push_pump(struct engine_peer *peer, enum group group);
void push_ack(struct engine_peer *peer, const struct ack *ack);
void push_retry(struct engine_peer *peer, const struct retry *retry);
/* Stops windows to a peer that a new barrier stands before. */
void push_check(struct engine_peer *peer, enum group group);
void push_barrier(struct engine_peer *peer, enum group group);

void pull_window(struct engine_peer *peer, struct inbound *inbound);
/* The peer's log from the durable cursor on is to be sent again. */
void pull_retry(struct engine_peer *peer, enum group group, enum retry_reason reason);
void pull_ack(struct engine_peer *peer, enum group group);

#endif
