/* SPDX-License-Identifier: Apache-2.0 */
/* hub_etcd.h - starts, drives and stops the parts of a hub on an etcd: membership
 * (hub_membership.h), pauses (pauses.h), site ownership (site_ownership.h) and reports
 * (hub_peers.h).  Every function can also be called on a server without an etcd.
 *
 * Threads: the daemon's loop, or the caller's thread while the loop does not run. */
#ifndef SYNC_HUB_ETCD_HUB_ETCD_H
#define SYNC_HUB_ETCD_HUB_ETCD_H

#include "sync/hub/etcd/state.h"

void hub_etcd_init(struct hub_etcd *etcd, struct sync_daemon *daemon);
/* Call after the hub's list of sites was opened. */
enum err hub_etcd_open(struct hub_etcd *etcd, char problem[SYNC_PROBLEM_BYTES]);
/* Call at least once a second.  ticks counts seconds.  A hub with more sites reports less often. */
void hub_etcd_tick(struct hub_etcd *etcd, unsigned ticks, size_t site_count);
/* Call on the loop at shutdown.  Fails the commands that are in progress. */
void hub_etcd_stop(struct hub_etcd *etcd);
/* Call after the loop has ended.  Leaves the group of hubs, and completes the engines' ops. */
void hub_etcd_drain(struct hub_etcd *etcd);
void hub_etcd_fini(struct hub_etcd *etcd);

#endif
