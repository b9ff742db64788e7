/* SPDX-License-Identifier: Apache-2.0 */
/* conn_stall.c - applies the stall detector (stall.h) to a connection. */
#include "sync/daemon/site.h"

#include "shim/base/log.h"

void conn_check_stall(struct sync_conn *conn, int64_t now_ms)
{
	/* A duplicate server and a failed engine are reported as what they are. */
	bool is_idle = conn->status.is_even || conn->is_kept_out || conn->site->is_dead;
	const char *peer = link_peer(conn->link)->name;
	struct peer_progress progress;

	if (!is_idle)
		engine_peer_progress(conn->peer, &progress);
	if (!stall_update(&conn->stall, is_idle ? NULL : &progress, !link_quiet_ms(conn->link),
			  now_ms))
		return;
	if (conn->stall.cause)
		log_warn("sync: replication is stalled", LOG_STRING("site", conn->site->name),
			 LOG_STRING("peer", peer),
			 LOG_STRING("cause", stall_cause_name(conn->stall.cause)),
			 LOG_STRING("why", stall_cause_text(conn->stall.cause)));
	else
		log_info("sync: replication is no longer stalled",
			 LOG_STRING("site", conn->site->name), LOG_STRING("peer", peer));
}
