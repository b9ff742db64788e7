/* SPDX-License-Identifier: Apache-2.0 */
/* stall_watch.h - notices when a member of a pair is stuck on its disk.
 *
 * It watches the pulses of the three threads that a write needs: the writer, the network loop and
 * the pair's loop.  The pair's loop reports the first two to the peer.  If it is stuck itself, the
 * peer misses its heartbeats.
 *
 * Ownership: zeroed memory, which reports no stall, and outlives those threads. */
#ifndef SHIM_APP_RUNTIME_STALL_WATCH_H
#define SHIM_APP_RUNTIME_STALL_WATCH_H

#include "shim/base/pulse.h"
#include "shim/net/loop.h"
#include "shim/store/store.h"

struct stall_watch {
	struct store *store;
	struct loop_timer timer;
	struct pulse network_loop, pair_loop;
	int64_t checked_ns, awake_since_ns; /* belong to the pair's loop */
};

/* Call it before any loop runs.  `loop` is the network loop. */
void stall_watch_start(struct stall_watch *watch, struct loop *loop, struct store *store);
void stall_watch_stop(struct stall_watch *watch); /* on the network loop */
/* Implements pair_hooks.stalled_ms, on the pair's loop. */
int64_t stall_watch_check(struct stall_watch *watch);
/* For how long one of the threads has been stuck.  Any thread may call it. */
int64_t stall_watch_ms(const struct stall_watch *watch);

#endif
