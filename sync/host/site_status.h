/* SPDX-License-Identifier: Apache-2.0 */
/* site_status.h - the status of the sites and connections that this daemon serves itself.
 * sync/service/status.h adds the sites of other hubs.
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HOST_SITE_STATUS_H
#define SYNC_HOST_SITE_STATUS_H

#include "shim/output/out.h"
#include "sync/host/daemon.h"

struct daemon_site;
struct sync_conn;

/* The state of replication that every view shows.  `conn` is NULL if the site has no connection. */
const char *status_name(const struct daemon_site *site, const struct sync_conn *conn);
/* The same from a row that another hub has reported, or from NULL if no hub has. */
const char *status_name_of_row(const json_t *row, bool is_known, bool is_paused);

/* Adds the role of this server and, at a site, the state of the connection to the hub. */
void status_put_own_role(struct sync_daemon *daemon, struct out *out);
/* These two add a row for each site, or for each connection, to an open list. */
void status_put_site_rows(struct sync_daemon *daemon, struct out *out);
void status_put_peer_rows(struct sync_daemon *daemon, struct out *out);
/* Adds "status" and "paused" to a row that another hub has reported, or that no hub has. */
void status_complete_row(json_t *row, bool is_known, bool is_paused);
/* Adds a summary of each site that this hub stores in etcd, for the other hubs to read. */
void status_put_briefs(struct sync_daemon *daemon, struct out *out);

#endif
