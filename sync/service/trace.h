/* SPDX-License-Identifier: Apache-2.0 */
/* trace.h - `kedge trace`: what sync does here, told as it happens and in the simulator's words.
 *
 *   03:41:29.104 berlin says window (3, 5], group 0, 1 keys
 *   03:41:29.107 hub:9 /sites/berlin/registry/configmaps/shop/a merged, holds berlin:5
 *
 * The first is a message; sent ones say to whom. The second is a row of the log, of the store that
 * has the site's keys: this one, or the site's own (hosted.h).  It tells the revision, the key,
 * whether a client wrote it or a merge, and whose writes live in the key now.
 * Values are never told.  While nobody looks on, it costs nothing.
 *
 * Ownership: trace_start .. trace_stop, both before the daemon stops.  Threads: the daemon's loop.
 * Limits: one at a time; of more than TRACE_ROWS_MAX rows in a tenth of a second the rest is told
 * later. */
#ifndef SYNC_DAEMON_TRACE_H
#define SYNC_DAEMON_TRACE_H

#include "shim/base/bytes.h"
#include "sync/daemon/daemon.h"

#define TRACE_ROWS_MAX 200

struct trace;

/* A line with its end. */
typedef void trace_line_fn(void *context, struct bytes line);

enum err trace_start(struct sync_daemon *daemon, trace_line_fn *fn, void *context,
		     struct trace **ret_trace, char problem[SYNC_PROBLEM_BYTES]);
void trace_stop(struct trace *trace);

#endif
