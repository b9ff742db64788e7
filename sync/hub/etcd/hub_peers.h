/* SPDX-License-Identifier: Apache-2.0 */
/* hub_peers.h - the reports that the hubs on one etcd exchange, so that each hub can show all sites
 * and can name the hub that serves a site.
 *
 * A report is the value of /sites.hub/live/HUB, a JSON object:
 *
 *   sites           a row for each site that the hub serves, as in `kedge status`, with the
 *                   additional object "for-hubs" (sync/hub/fleet_rows.h)
 *   sites-omitted   how many rows did not fit into HUB_PEERS_BYTES_MAX
 *   shares-pauses   always true, because releases up to 0.7.0 refuse a pause without it
 *   rules           a checksum of the hub's rule file
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_HUB_ETCD_HUB_PEERS_H
#define SYNC_HUB_ETCD_HUB_PEERS_H

#include "shim/output/out.h"
#include "sync/host/daemon.h"
#include "sync/hub/etcd/etcd_usage.h"

#define HUB_PEERS_BYTES_MAX (1024 * 1024) /* one report; etcd accepts 1.5 MB */
#define HUB_PEERS_ALL_BYTES_MAX (16 * 1024 * 1024) /* all reports together */

struct hub_etcd;

/* Publishes this hub's report, and releases sites that other hubs took. */
void hub_peers_publish(struct hub_etcd *etcd);

/* Returns the rows of the sites that other hubs serve, by site name, each with its "hub".  The
 * caller owns the object.  NULL: this hub has no etcd, or memory ran out. */
json_t *hub_peers_sites(struct hub_etcd *etcd);
/* False if another hub serves more sites than it can report. */
bool hub_peers_are_reports_whole(struct hub_etcd *etcd);
/* For a site that this hub does not serve: says where to run a command instead. */
void hub_peers_explain_site(struct hub_etcd *etcd, const char *name,
			    char problem[SYNC_PROBLEM_BYTES]);
/* Returns how many joined sites this hub does not serve. */
size_t hub_peers_count(struct hub_etcd *etcd);

/* Returns a warning for answers from this hub's copy of a site, or NULL if the etcd is usable. */
const char *hub_peers_etcd_warning(struct hub_etcd *etcd);

/* The functions that add to an answer do nothing at a hub without an etcd. */

/* Adds to an open list the rows of the sites that this hub does not serve. */
void hub_peers_put(struct hub_etcd *etcd, struct out *out);
/* Adds "complete" to an answer with those rows, and a "warning" if they may be out of date. */
void hub_peers_put_freshness(struct hub_etcd *etcd, struct out *out);
/* Adds "complete" to an answer that covers only this hub's sites, and "other-hubs" to ask. */
void hub_peers_put_coverage(struct hub_etcd *etcd, struct out *out);
/* Adds this hub's name and the state of its etcd; only for a hub with an etcd. */
void hub_peers_put_etcd(struct hub_etcd *etcd, struct out *out);
bool hub_peers_write_metrics(struct hub_etcd *etcd, const struct etcd_usage *usage,
			     struct buffer *out); /* kedge_hub_etcd_* */

#endif
