/* SPDX-License-Identifier: Apache-2.0 */
/* peer_history.h - the lag of a peer and whether it is stalled, across its connections.
 *
 * It is part of struct sync_site, starts as zeroed memory, and is not stored on disk.
 * Threads: the loop's. */
#ifndef SYNC_HOST_PEER_HISTORY_H
#define SYNC_HOST_PEER_HISTORY_H

#include "sync/host/backlog_age.h"
#include "sync/host/flapping.h"
#include "sync/host/stall.h"

struct sync_conn;
struct sync_site;

struct peer_history {
	/* The results, as of the last tick. */
	enum stall_cause cause;
	int64_t stalled_ms;
	int64_t lag_ms;
	int64_t lag_revisions;

	/* Of several connections only the oldest counts, because the engine uses no other. */
	struct sync_conn *conn;
	unsigned conn_count;
	int64_t disconnected_ms;
	struct stall stall; /* of `conn` */
	int64_t refused_ms; /* since when the hub's reserve refuses the changes on `conn`; or 0 */
	struct flapping flapping;
	struct backlog_age outbound;
	int64_t head;		  /* of the store at the last tick; 0 before the first */
	int64_t inbound_since_ms; /* when the peer announced what is still missing; or 0 */
};

/* Call once a second, after updating the status of the connections.  Logs each change of cause. */
void peer_history_tick(struct sync_site *site);
/* Connections that kedge ends on purpose, as for a pause, are not a stall. */
void peer_history_excuse(struct sync_site *site);
/* Returns the history if the peer is stalled, whether it is connected or not; or NULL. */
const struct peer_history *peer_history_stalled(const struct sync_site *site);

/* Sets conn->history. */
void peer_history_attach(struct sync_conn *conn);
/* Call while the engine still has conn->peer. */
void peer_history_detach(struct sync_conn *conn);

#endif
