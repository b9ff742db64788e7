/* SPDX-License-Identifier: Apache-2.0 */
/* site_links.c - a site's peers, each from the moment its link is up until it is down. */
#include "shim/base/log.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/site_internal.h"

#include <stdlib.h>

enum err sync_site_up(struct sync_site *site, struct link *link)
{
	struct sync_conn *conn = calloc(1, sizeof(*conn));
	enum err e;

	if (!conn)
		return fault(ERR_NOMEM, "a link");
	conn->site = site;
	conn->link = link;
	conn->since_ms = daemon_wall_ms();
	conn->up_ms = conn->heard_ms = conn->uneven_from_ms = daemon_now_ms();
	link_set_context(link, conn);
	site->connecting = conn;
	e = engine_connected(site->engine, &conn->peer);
	site->connecting = NULL;
	if (e) {
		link_set_context(link, NULL);
		free(conn);
		return e;
	}
	list_append(&site->conns, &conn->node);
	sync_site_stir(site);
	return ERR_OK;
}

void sync_site_message(struct link *link, struct bytes message)
{
	struct sync_conn *conn = link_context(link);

	if (!conn)
		return;
	sync_site_stir(conn->site);
	conn->site->counters.last_message_ms = daemon_wall_ms();
	conn->heard_ms = daemon_now_ms();
	engine_receive(conn->site->engine, conn->peer, message);
}

void sync_site_down(struct link *link)
{
	struct sync_conn *conn = link_context(link);

	if (!conn)
		return;
	link_set_context(link, NULL);
	sync_site_stir(conn->site);
	engine_disconnected(conn->site->engine, conn->peer); /* which asks for its name */
	list_remove(&conn->node);
	conn->site->away_from_ms = daemon_now_ms();
	conn->site->is_overlaid = false;
	free(conn);
}

bool sync_site_has_pair(const struct sync_site *site, uint64_t number)
{
	list_for_each (node, (struct list *)&site->conns) {
		struct peer_status status;

		engine_peer_status(container_of(node, struct sync_conn, node)->peer, &status);
		if (status.turn && status.run == number)
			return true;
	}
	return false;
}
