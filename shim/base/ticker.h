/* SPDX-License-Identifier: Apache-2.0 */
/* ticker.h - a thread that calls a function at intervals.
 *
 * Ownership: ticker_start(), then ticker_stop(), which accepts zeroed memory.
 * Threads: start and stop from one thread; the other functions from any, in between. */
#ifndef SHIM_BASE_TICKER_H
#define SHIM_BASE_TICKER_H

#include "shim/base/err.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>

struct ticker {
	/* The caller sets these before the start. */
	const char *name; /* of the thread, at most 15 characters */
	void (*tick)(struct ticker *ticker);
	int64_t period_ms;  /* from the end of one call to the next; the first call is immediate */
	bool is_background; /* the thread has a low priority (background.h) */

	pthread_t thread;
	bool is_started;
	atomic_bool is_stopping; /* a long call should return when this is set */
	pthread_mutex_t lock;	 /* guards is_woken */
	pthread_cond_t changed;
	bool is_woken;
};

enum err ticker_start(struct ticker *ticker);
void ticker_wake(struct ticker *ticker); /* makes the next call come at once */
void ticker_stop(struct ticker *ticker); /* waits for a call that is in progress */

#endif
