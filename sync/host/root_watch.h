/* SPDX-License-Identifier: Apache-2.0 */
/* root_watch.h - whether both sides of a link have the same state root, as far as it is known.
 *
 * Comparing reads all keys, so it is done seldom: first when the link has been up and the sides
 * even for half a minute, then ever less often, down to once each --sync-compare-interval.  A
 * comparison says something only where both sides had taken in the same at its moment.
 *
 * Threads: the loop's. */
#ifndef SYNC_HOST_ROOT_WATCH_H
#define SYNC_HOST_ROOT_WATCH_H

#include "sync/host/site.h"

/* By the tick. */
void root_watch_look(struct root_watch *watch, struct sync_conn *conn,
		     const struct peer_status *status, int64_t every_ms);
/* Discards a result that is outdated, and compares again soon. */
void root_watch_forget(struct root_watch *watch);

#endif
