/* SPDX-License-Identifier: Apache-2.0 */
/* revoked.c - applies changes of the certificate revocation list to established connections.  The
 * TLS handshake checks new ones. */
#include "shim/net/conn_internal.h"

#include "shim/base/log.h"
#include "shim/net/tls.h"

#define CHECK_MS 2000

static void on_check(struct loop_timer *timer)
{
	struct conn_host *host = container_of(timer, struct conn_host, revocations);

	if (!tls_context_look(host->tls))
		return;
	list_for_each_safe (node, after, &host->conns) {
		struct conn *conn = container_of(node, struct conn, node);

		if (!conn->tls || !tls_is_revoked(host->tls, conn->tls))
			continue;
		log_warn("closed a connection whose certificate was revoked",
			 LOG_STRING("remote-addr", conn->address),
			 LOG_STRING("common-name", tls_common_name(conn->tls)));
		conn_drop(conn);
	}
}

void conn_watch_revocations(struct conn_host *host)
{
	host->revocations.fn = on_check;
	loop_timer_start(host->loop, &host->revocations, CHECK_MS, CHECK_MS);
}
