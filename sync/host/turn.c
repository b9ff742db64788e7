/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/turn.h"

#include "shim/base/log.h"
#include "sync/enrol/box.h"
#include "sync/enrol/rotation.h"
#include "sync/host/dates.h"

#define NEW_MS 10000 /* some ticks */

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

void turn_tick(struct sync_daemon *daemon)
{
	if (!daemon->hub)
		return;
	if (enrol_hub_is_turning(daemon->hub))
		note_certificates(daemon);
	if (!enrol_hub_has_turned(daemon->hub))
		return;
	log_info("sync: the hub's certificates changed; its sites will reconnect");
	daemon_close_links(daemon, "the hub's certificate changed");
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

/* The first certificate that is seen is the one to compare with. */
void turn_is_linked(struct sync_daemon *daemon, const struct link *link)
{
	daemon->hub_state[0] = 0;
	enrol_self_knows_hub(daemon->self, link_peer(link)->serial);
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
