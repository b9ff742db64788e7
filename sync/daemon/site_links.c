/* SPDX-License-Identifier: Apache-2.0 */
/* site_links.c - a site's peers, each from the moment its link is up until it is down. */
#include "shim/base/log.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/site.h"

#include <stdlib.h>

#define GIVEN_UP_MS 2000 /* a link on which nothing came since its site came again */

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
	list_for_each (node, &site->conns) {
		struct peer_status status;

		engine_peer_status(container_of(node, struct sync_conn, node)->peer, &status);
		if (status.turn && status.run == number)
			return true;
	}
	return false;
}

void sync_site_close_links(struct sync_site *site, const char *why)
{
	list_for_each (node, &site->conns)
		link_close(container_of(node, struct sync_conn, node)->link, why);
}

static bool has_come_again(const struct sync_conn *conn, const struct sync_conn *newer)
{
	return newer->up_ms > conn->up_ms && !newer->is_kept_out &&
	       !strcmp(link_peer(conn->link)->name, link_peer(newer->link)->name);
}

/* A site that has come again has given up its older link, which may look alive here for long.  A
 * copy of it has not: the engine asks there, and the copy answers. */
void conn_close_given_up(const struct sync_conn *conn)
{
	int64_t now_ms = daemon_now_ms();

	list_for_each (node, &conn->site->conns) {
		const struct sync_conn *newer = container_of(node, struct sync_conn, node);

		if (now_ms - newer->up_ms >= GIVEN_UP_MS && conn->heard_ms < newer->up_ms &&
		    has_come_again(conn, newer)) {
			link_close(conn->link, "the site has opened a newer connection");
			return;
		}
	}
}
