/* SPDX-License-Identifier: Apache-2.0 */
/* timeout_extender.h - keeps systemd from killing a start or a stop that makes progress.
 *
 * It extends the unit's timeout and also notifies the watchdog, which stays armed while a member of
 * a pair restarts itself.  While the server serves, watchdog.h does that instead.
 *
 * Ownership: zeroed memory.  Start and stop may be repeated, and do nothing without systemd.
 * Threads: the main thread; the extender has one of its own. */
#ifndef SHIM_APP_RUNTIME_TIMEOUT_EXTENDER_H
#define SHIM_APP_RUNTIME_TIMEOUT_EXTENDER_H

#include "shim/app/runtime/systemd.h"
#include "shim/base/ticker.h"

struct timeout_extender {
	struct ticker ticker;
	struct systemd systemd; /* with its own socket, because it outlives the server's */
	int64_t blocks;		/* that the process had read and written at the latest check */
};

void timeout_extender_start(struct timeout_extender *extender, const struct systemd *systemd);
void timeout_extender_stop(struct timeout_extender *extender);

#endif
