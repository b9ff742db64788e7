/* SPDX-License-Identifier: Apache-2.0 */
/* trace.h - `kedge trace`: prints what sync does on this server, in the simulator's notation.
 *
 *   03:41:29.104 berlin sent window (3, 5], group 0, 1 keys
 *   03:41:29.107 hub:9 /sites/berlin/registry/configmaps/shop/a merged, versions: berlin:5
 *
 * The first line is a message.  A message that this server sent also names its receiver.  The
 * second line is a row in the log of the store that has the site's keys, which is the server's
 * store or the site's mirror.  It gives the revision, the key, whether a client or a merge wrote
 * it, and the writes whose values the key now holds.  Values are never printed.  Tracing costs
 * nothing while it is off.
 *
 * Ownership: trace_start() .. trace_stop(), both before the daemon stops.
 * Threads: the daemon's loop.
 * Limits: one trace at a time.  Rows beyond TRACE_ROWS_MAX in 100 ms are printed later. */
#ifndef SYNC_SERVICE_TRACE_H
#define SYNC_SERVICE_TRACE_H

#include "shim/base/bytes.h"
#include "sync/host/daemon.h"

#define TRACE_ROWS_MAX 200

struct trace;

/* Receives one line, including its newline. */
typedef void trace_line_fn(void *context, struct bytes line);

enum err trace_start(struct sync_daemon *daemon, trace_line_fn *fn, void *context,
		     struct trace **ret_trace, char problem[SYNC_PROBLEM_BYTES]);
void trace_stop(struct trace *trace);

#endif
