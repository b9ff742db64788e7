/* SPDX-License-Identifier: Apache-2.0 */
/* watchdog.h - proves that writes would be answered: to systemd, and to who asks for /health.
 *
 * A timer of the loop gives the writer an op that changes nothing.  When its answer is back on the
 * loop, both threads that every write needs have done their part, and WATCHDOG=1 goes out.  The op
 * costs no byte of flash: it waits behind the commits of clients, and it is those that show whether
 * the disk answers.  A writer that hangs answers nothing: one line in the log says so, nothing is
 * sent, and systemd restarts the service after WatchdogSec=.
 * A writer that is slow, but keeps completing disk accesses (pulse.h), counts as alive.
 *
 * A defragmentation keeps the writer for as long as the disk takes to write the database anew.
 * That is no hang: meanwhile the loop alone feeds the watchdog, for no longer than
 * watchdog_defragment_max_ns() says.
 *
 * Ownership: zeroed memory that lives until the loop was freed and the store was stopped.
 * Threads: start and stop on the loop (or before it runs). */
#ifndef SHIM_APP_RUNTIME_WATCHDOG_H
#define SHIM_APP_RUNTIME_WATCHDOG_H

#include "shim/app/runtime/systemd.h"
#include "shim/base/buffer.h"
#include "shim/base/list.h"
#include "shim/net/loop.h"
#include "shim/store/store.h"

#include <stdatomic.h>

#define WATCHDOG_PERIOD_MAX_MS 10000 /* between probes, so that STATUS= is not old */
#define WATCHDOG_STATUS_BYTES_MAX 256

struct watchdog {
	/* The caller's, set before the start: more words for `systemctl status` than those on
	 * the store; NULL: none. */
	void (*describe)(void *context, struct buffer *out);
	/* Whether the writer waits for another server's word, and not for the disk; NULL: never. */
	bool (*is_held)(void *context);
	void *context;
	int64_t request_timeout_ms; /* for watchdog_ask(); 0: REQUEST_TIMEOUT_MS */

	struct loop *loop;
	struct store *store;
	struct systemd *systemd; /* it is shown how the service is */
	struct loop_timer timer;
	struct list waiting; /* who asked, the first first */
	struct loop_timer patience;
	struct loop_task answered;
	struct op probe;
	bool is_asked;		/* the writer has the probe */
	atomic_bool has_warned; /* that no answer comes; any thread may read it */
	int64_t asked_ns;
	char status[WATCHDOG_STATUS_BYTES_MAX]; /* sent last */
};

/* Who wants to know; the watchdog's until fn is called, on the loop. */
struct watchdog_wait {
	struct list node;
	int64_t asked_ns;
	void (*fn)(struct watchdog_wait *wait, enum err e);
};

void watchdog_start(struct watchdog *watchdog, struct loop *loop, struct store *store,
		    struct systemd *systemd);
void watchdog_stop(struct watchdog *watchdog); /* who waits is told ERR_STOPPED */

/* Whether there is nothing to ask: no write waits, a defragmentation is under way, or the server
 * stops. */
bool watchdog_is_content(const struct watchdog *watchdog);
/* ERR_OK once the writer got through what it had, ERR_TIMEOUT after the time of a request. */
void watchdog_ask(struct watchdog *watchdog, struct watchdog_wait *wait);

/* How long a defragmentation of so many bytes may take on the slowest disk that is supported. */
int64_t watchdog_defragment_max_ns(int64_t file_bytes);

#endif
