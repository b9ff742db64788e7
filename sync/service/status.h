/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - how it goes with sync, for `kedge status`, `kedge peers` and the metrics page.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_SERVICE_STATUS_H
#define SYNC_SERVICE_STATUS_H

#include "shim/output/out.h"
#include "sync/host/daemon.h"
#include "sync/host/site_status.h"

/* Which part this side has in sync: hub or site, and how it goes with the hub. */
void status_put_role(struct sync_daemon *daemon, struct out *out);
/* The same, and one row per peer. */
void status_put(struct sync_daemon *daemon, struct out *out);
/* All that is known of each peer. */
void status_put_peers(struct sync_daemon *daemon, struct out *out);
/* Conflicts and held keys, `max` of them with their explanation, and how many there are. */
void status_put_conflicts(struct sync_daemon *daemon, struct out *out, size_t max);

/* --- status_text.c ---------------------------------------------------------------------------- */

#define STATUS_LINES_MAX 100 /* a few screens */
/* Cuts a longer list of sites to that many, those that need attention first. */
void status_shorten(struct out *out);
/* Rewrite the answers of status_put() and status_put_peers() for the text form. */
void status_to_text(struct out *out);
void status_peers_to_text(struct out *out);

#endif
