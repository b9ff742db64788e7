/* SPDX-License-Identifier: Apache-2.0 */
/* crash_loop.h - counts the short runs in a row that ended in a crash.
 *
 * A killed process records nothing, so each run counts itself as a crash when it starts, and takes
 * that back when it ends well.  The count is in the unit's runtime directory, or without systemd in
 * the data directory.  It is not synced, and errors are ignored.  Unlike restart_backoff.h, it
 * never delays a start: a server that the OOM killer ends still serves between the kills.
 *
 * Ownership: zeroed memory.  Threads: the main thread; any for crash_loop_count(). */
#ifndef SHIM_APP_RUNTIME_CRASH_LOOP_H
#define SHIM_APP_RUNTIME_CRASH_LOOP_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#define CRASH_LOOP_NAME "kedge.crashes"

struct crash_loop {
	unsigned crashes;  /* before this run */
	int64_t started_s; /* Unix time */
	char path[PATH_MAX];
};

/* Call it once the data directory is locked. */
void crash_loop_begin(struct crash_loop *loop, const char *data_dir, bool is_service,
		      int64_t now_s);
/* Call it unless the run has crashed.  A stop ends a loop.  A planned restart or a refusal to start
 * keeps the count. */
void crash_loop_end(const struct crash_loop *loop, bool keeps_count);
/* Returns the number of crashes if they are a loop that has not ended, and otherwise 0. */
unsigned crash_loop_count(const struct crash_loop *loop, int64_t now_s);

#endif
