/* SPDX-License-Identifier: Apache-2.0 */
/* sync_problems.h - the part of a server's problems that only the sync service knows.
 *
 * Threads: the daemon's loop, unless noted. */
#ifndef SYNC_SERVICE_SYNC_PROBLEMS_H
#define SYNC_SERVICE_SYNC_PROBLEMS_H

#include "shim/output/problems.h"
#include "sync/host/daemon.h"

/* Adds the problems of this server itself, such as those of a hub's etcd. */
void sync_problems_add_own(struct sync_daemon *daemon, struct problems *problems);
/* Adds the problems of all sites of a hub, or of a site's hub, except for their notices.
 * At a hub, these include what a restore has left for the operator. */
void sync_problems_add_sites(struct sync_daemon *daemon, struct problems *problems);

/* Renews the next two summaries. */
void sync_problems_tick(struct sync_daemon *daemon);
struct problem_list sync_problems_for_hub(struct sync_daemon *daemon);
/* At a site, it includes the problems of the link.  Any thread. */
struct problem_list sync_problems_for_metrics(struct sync_daemon *daemon);

/* For a hub on etcd: whether it has not reached its etcd since it started.  Any thread. */
bool sync_problems_awaits_etcd(struct sync_daemon *daemon);

#endif
