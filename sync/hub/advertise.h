/* SPDX-License-Identifier: Apache-2.0 */
/* advertise.h - a hub sends its addresses to its sites, and records which sites know them.
 *
 * The addresses are those of sync-advertise.  Without that option, a pair or a hub on etcd uses
 * those of the latest token.  They may be meant for one site, so the hub sends them only to sites
 * that know one of them and no other address.
 *
 * What a site knows is in its record (site_records.h), so it is available to all hubs and while the
 * site is disconnected.  Threads: the daemon's loop. */
#ifndef SYNC_HUB_ADVERTISE_H
#define SYNC_HUB_ADVERTISE_H

#include "shim/output/problems.h"
#include "sync/enrol/address_list.h"

struct sync_conn;
struct sync_hub;

struct advertise {
	struct address_list list;
	char text[ADDRESS_LIST_TEXT_BYTES];
	bool is_configured;
	unsigned writes; /* of records, in progress */
	int64_t retry_ms;
};

void advertise_open(struct sync_hub *hub);
void advertise_tick(struct sync_hub *hub); /* once a second */

/* For hello.hub_addresses.  The result is valid until the next tick. */
struct bytes advertise_send(struct sync_hub *hub, struct sync_conn *conn);
void advertise_receive(struct sync_conn *conn, struct bytes known);

/* Returns the static text "current", "outdated" or "unknown".  NULL: the site has not joined, or
 * this hub has nothing to advertise. */
const char *advertise_state(const struct sync_hub *hub, const char *site);
void advertise_add_problems(const struct sync_hub *hub, struct problems *problems);

#endif
