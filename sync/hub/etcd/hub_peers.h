/* SPDX-License-Identifier: Apache-2.0 */
/* others.h - the reports that the hubs on one etcd exchange, so that each hub can show all sites
 * and can name the hub that serves a site.
 *
 * A report is the value of /sites.hub/live/HUB, a JSON object:
 *
 *   sites           a row for each site that the hub serves, as in `kedge status`
 *   sites-omitted   how many rows did not fit into OTHERS_BYTES_MAX
 *   shares-pauses   true: the hub obeys pauses.h.  Releases up to 0.3.0 report only `sites`
 *   rules           a checksum of the hub's rule file
 *
 * Threads: the daemon's loop. */
#ifndef SYNC_DAEMON_OTHERS_H
#define SYNC_DAEMON_OTHERS_H

#include "sync/daemon/daemon.h"
#include "sync/inspect/out.h"

#define OTHERS_BYTES_MAX (1024 * 1024)		/* of one hub: its etcd takes 1.5 MB */
#define OTHERS_ALL_BYTES_MAX (16 * 1024 * 1024) /* of all together */

/* Call once a second.  Publishes this hub's report, and releases sites that other hubs took. */
void others_tell(struct sync_daemon *daemon);
bool others_shares_pauses(struct bytes report);

/* Returns the rows of the sites that other hubs serve, by site name, each with its "hub".  The
 * caller owns the object.  NULL: this hub has no etcd, or memory ran out. */
json_t *others_sites(struct sync_daemon *daemon);
/* False if another hub serves more sites than it can report. */
bool others_are_reports_whole(struct sync_daemon *daemon);
/* For a site that this hub does not serve: says where to run a command instead. */
void others_explain_site(struct sync_daemon *daemon, const char *name,
			 char problem[SYNC_PROBLEM_BYTES]);
/* Returns how many joined sites this hub does not serve. */
size_t others_count(struct sync_daemon *daemon);

/* Returns a warning for answers from this hub's copy of a site, or NULL if the etcd is usable. */
const char *others_etcd_warning(struct sync_daemon *daemon);

/* The functions that add to an answer do nothing at a hub without an etcd. */

/* Adds to an open list the rows of the sites that this hub does not serve. */
void others_put(struct sync_daemon *daemon, struct out *out);
/* Adds "complete" to an answer with those rows, and a "warning" if they may be out of date. */
void others_put_freshness(struct sync_daemon *daemon, struct out *out);
/* Adds "complete" to an answer that covers only this hub's sites, and "other-hubs" to ask. */
void others_put_coverage(struct sync_daemon *daemon, struct out *out);
/* Adds this hub's name and the state of its etcd; only for a hub with an etcd. */
void others_put_etcd(struct sync_daemon *daemon, struct out *out);
bool others_write_metrics(struct sync_daemon *daemon, struct buffer *out); /* kedge_hub_etcd_* */

#endif
