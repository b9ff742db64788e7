/* SPDX-License-Identifier: Apache-2.0 */
/* restart_backoff.h - delays the start of a server that keeps failing.
 *
 * Each start recovers the WAL, reads all keys and fetches the changes of a peer or hub.  systemd's
 * own backoff (RestartSteps=) needs version 254, and would also delay the planned restarts of a
 * pair.  The count of failures is not kept on the disk that causes them, but in the unit's runtime
 * directory, or in the environment of a process that restarts itself.
 *
 * Ownership: zeroed memory.  Threads: the main thread, which has blocked SIGTERM and SIGINT. */
#ifndef SHIM_APP_RUNTIME_RESTART_BACKOFF_H
#define SHIM_APP_RUNTIME_RESTART_BACKOFF_H

#include "shim/app/runtime/systemd.h"

struct restart_backoff {
	unsigned failures; /* short runs in a row that have failed */
	int64_t started_ns;
	bool is_service;
	char variable[48];
};

/* Call it before the start.  False: a signal to stop has ended the wait. */
bool restart_backoff_wait(struct restart_backoff *backoff, struct systemd *systemd);
void restart_backoff_record(struct restart_backoff *backoff, bool has_failed);
/* Puts the count into a NULL-terminated environment that has one spare slot. */
void restart_backoff_export(struct restart_backoff *backoff, char **variables);

#endif
