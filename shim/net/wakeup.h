/* SPDX-License-Identifier: Apache-2.0 */
/* wakeup.h - wakes an event loop from another thread, without making the loop wait for that thread.
 *
 * This replaces uv_async_t.  In libuv 1.44, which Debian 12 has, the woken loop spins and calls
 * sched_yield() until the sender has returned from uv_async_send().  The loop often preempts the
 * sender, and then gives its core to any other runnable process for milliseconds.
 *
 * Ownership: the caller's memory, which must stay until the loop has run once after wakeup_close().
 * A wakeup does not keep its loop alive.
 * Threads: wakeup_send() from any thread; all else on the loop's.  Sends may be coalesced.
 * Errors: wakeup_open() returns a fault. */
#ifndef SHIM_NET_WAKEUP_H
#define SHIM_NET_WAKEUP_H

#include "shim/base/err.h"

#include <uv.h>

struct wakeup;
typedef void wakeup_fn(struct wakeup *wakeup);

struct wakeup {
	uv_poll_t poll;
	int fd;
	wakeup_fn *fn; /* NULL unless open */
};

enum err wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, wakeup_fn *fn);
void wakeup_send(const struct wakeup *wakeup);
void wakeup_close(struct wakeup *wakeup);

#endif
