/* SPDX-License-Identifier: Apache-2.0 */
/* site_links.c - the connections of a site to its peers, from link up to link down. */
#include "shim/base/log.h"
#include "sync/host/dates.h"
#include "sync/host/peer_history.h"
#include "sync/host/site.h"
#include "sync/twin/access/channel.h"

#include <stdlib.h>

/* An old link is closed if it receives nothing for this long after its site has reconnected. */
#define SUPERSEDED_MS 2000

struct sync_conn *sync_site_conn(struct sync_site *site, const struct engine_peer *peer)
{
	list_for_each (node, &site->conns) {
		struct sync_conn *conn = container_of(node, struct sync_conn, node);

		if (conn->peer == peer)
			return conn;
	}
	return site->connecting;
}

void sync_site_stir(struct sync_site *site)
{
	if (site->is_still && !list_is_empty(&site->conns) && !sync_site_has_mismatch(site))
		site->counters.even_ms = daemon_wall_ms();
	site->is_still = false;
}

enum err sync_site_up(struct sync_site *site, struct link *link)
{
	struct sync_conn *conn = calloc(1, sizeof(*conn));
	enum err e;

	if (!conn)
		return fault(ERR_NOMEM, "a link");
	conn->site = site;
	conn->link = link;
	conn->since_ms = daemon_wall_ms();
	conn->up_ms = conn->heard_ms = daemon_now_ms();
	link_set_context(link, conn);
	site->connecting = conn;
	peer_history_attach(conn);
	e = engine_connected(site->engine, &conn->peer);
	site->connecting = NULL;
	if (e) {
		peer_history_detach(conn);
		link_set_context(link, NULL);
		free(conn);
		return e;
	}
	engine_set_metered(conn->peer, link_is_metered(link));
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
	if (conn->access)
		access_channel_fini(conn->access);
	free(conn->access);
	sync_site_stir(conn->site);
	peer_history_detach(conn);
	/* The engine still needs the peer's name. */
	engine_disconnected(conn->site->engine, conn->peer);
	list_remove(&conn->node);
	conn->site->away_from_ms = daemon_now_ms();
	conn->site->is_overlaid = false;
	free(conn->known_addresses);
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

bool sync_site_is_catching_up(const struct sync_site *site)
{
	list_for_each (node, &site->conns) {
		struct peer_status status;

		engine_peer_status(container_of(node, struct sync_conn, node)->peer, &status);
		if (!status.is_even)
			return true;
	}
	return false;
}

void sync_site_close_links(struct sync_site *site, const char *why)
{
	peer_history_excuse(site);
	list_for_each (node, &site->conns)
		link_close(container_of(node, struct sync_conn, node)->link, why);
}

static bool has_reconnected(const struct sync_conn *conn, const struct sync_conn *newer)
{
	return newer->up_ms > conn->up_ms && !newer->is_kept_out &&
	       !strcmp(link_peer(conn->link)->name, link_peer(newer->link)->name);
}

/* A site that has reconnected has abandoned its older link, which may look alive here for a long
 * time.  A clone of the site has not: the engine probes the older link, and the clone answers. */
void conn_close_superseded(const struct sync_conn *conn)
{
	int64_t now_ms = daemon_now_ms();

	list_for_each (node, &conn->site->conns) {
		const struct sync_conn *newer = container_of(node, struct sync_conn, node);

		if (now_ms - newer->up_ms >= SUPERSEDED_MS && conn->heard_ms < newer->up_ms &&
		    has_reconnected(conn, newer)) {
			link_close(conn->link, "the site has opened a newer connection");
			return;
		}
	}
}
