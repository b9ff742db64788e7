/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/turn.h"

#include "sync/enrol/box.h"
#include "sync/enrol/rotation.h"
#include "sync/host/dates.h"
#include "sync/host/peer_history.h"

#define NEW_MS 10000 /* some ticks */
#define HUB_CERTIFICATE_S (ENROL_HUB_DAYS * INT64_C(86400))

/* The successor of a CA takes over when all have come with a certificate by it. */
static void note_certificates(struct sync_daemon *daemon)
{
	int64_t now_ms = daemon_now_ms();

	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);

		list_for_each (at, &site->site->conns) {
			const struct sync_conn *conn = container_of(at, struct sync_conn, node);
			const struct link_peer *peer = link_peer(conn->link);

			if (!conn->is_kept_out && now_ms - conn->up_ms < NEW_MS)
				box_note_serial(daemon->data_dir, peer->name, peer->serial);
		}
	}
}

static void close_outdated_links(struct sync_site *site, const char *serial)
{
	list_for_each (node, &site->conns) {
		struct link *link = container_of(node, struct sync_conn, node)->link;

		if (!strcmp(link_peer(link)->own_serial, serial))
			continue;
		peer_history_excuse(site);
		link_close(link, "the hub's certificate changed");
	}
}

/* Every tick checks the links, because a slow handshake can end after the certificate changed. */
void turn_tick(struct sync_daemon *daemon)
{
	char serial[2 * ENROL_SERIAL_BYTES + 1];

	if (!daemon->hub)
		return;
	if (enrol_hub_is_turning(daemon->hub))
		note_certificates(daemon);
	enrol_hub_serial(daemon->hub, serial);
	if (!serial[0])
		return;
	list_for_each (node, &daemon->sites)
		close_outdated_links(container_of(node, struct daemon_site, node)->site, serial);
}

/* Its serial number; NULL: there is no link. */
static const char *hub_certificate(struct sync_daemon *daemon)
{
	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);
		const struct list *conns = &site->site->conns;

		if (!list_is_empty(conns))
			return link_peer(container_of(conns->next, struct sync_conn, node)->link)
				->serial;
	}
	return NULL;
}

/* The first certificate that is seen is the one to compare with, unless it is newer than the site's
 * own.  In that case, a rotation may have begun between the join and the first connection. */
void turn_is_linked(struct sync_daemon *daemon, const struct link *link)
{
	const struct link_peer *hub = link_peer(link);
	int64_t issued_s = hub->expires_s - HUB_CERTIFICATE_S;

	daemon->hub_state[0] = 0;
	enrol_self_knows_hub(daemon->self,
			     issued_s > daemon->identity.issued_s ? "unknown" : hub->serial);
}

bool turn_is_due(struct sync_daemon *daemon)
{
	const char *serial = hub_certificate(daemon);

	return serial && !enrol_self_knows_hub(daemon->self, serial);
}

void turn_is_taken(struct sync_daemon *daemon)
{
	if (!turn_is_due(daemon))
		return;
	enrol_self_note_hub(daemon->self, hub_certificate(daemon));
	daemon_close_links(daemon, "the site's certificate changed");
}
