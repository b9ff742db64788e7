/* SPDX-License-Identifier: Apache-2.0 */
/* internal.h - the parts of a running sync service, and the pointers between them.
 *
 *   sync/service    lifecycle, link events, commands, status and metrics
 *   sync/hub        the list of sites, admission, joins, Site objects and the fleet's health
 *   sync/hub/etcd   what the hubs on one etcd share: membership, site ownership and pauses
 *   sync/host     the engines and their connections
 *
 * Each layer has its own state and calls only the layers below it.  The daemon calls upward through
 * struct daemon_hooks.  Every server has all parts.  Those that its role does not need are empty.
 *
 * Threads: the daemon's loop, except where a field names a lock. */
#ifndef SYNC_SERVICE_INTERNAL_H
#define SYNC_SERVICE_INTERNAL_H

#include "sync/hub/etcd/etcd_usage.h"
#include "sync/hub/hub.h"
#include "sync/service/api_access.h"
#include "sync/service/service.h"
#include "sync/twin/access/settings.h"
#include "sync/twin/access/token_files.h"
#include "sync/twin/access/usage.h"

#define SUMMARY_BYTES_MAX 128

struct sync_service {
	struct sync_daemon daemon; /* its address is the handle in service.h */
	struct hub_etcd etcd;
	struct etcd_usage etcd_usage;
	struct fleet fleet;
	struct sync_hub hub;
	struct api_access api;
	struct access_settings access;
	struct access_counters access_counters;
	struct token_files *token_files;  /* NULL until pod-access-token-dir is read */
	int64_t access_broken_ms;	  /* since when pod access cannot work; 0: it can */
	int64_t access_check_ms;	  /* when that is checked next */
	struct problem_list own_problems; /* see sync_problems.h */

	struct loop_timer timer;
	bool is_running;	    /* the loop's thread has started */
	atomic_bool head_is_posted; /* or the head will be read when `pause` ends */
	atomic_bool may_be_ready;   /* see sync_problems_awaits_etcd() */
	int64_t head_seen;
	struct loop_timer pause;
	struct loop_task begin;
	struct loop_task head_moved;
	struct loop_task stop;

	pthread_mutex_t lock; /* guards the following fields, which other threads read */
	pthread_cond_t changed;
	bool is_ready;
	bool links_are_down;
	struct problem_list problems; /* own_problems, and those of a site's link */
	struct buffer metrics;
	struct buffer reported_sites;
	char summary[SUMMARY_BYTES_MAX];
};

static inline struct sync_service *service_of(struct sync_daemon *daemon)
{
	return container_of(daemon, struct sync_service, daemon);
}

static inline struct hub_etcd *etcd_of(struct sync_daemon *daemon)
{
	return &service_of(daemon)->etcd;
}

/* link_events.c: prepares to listen for sites, or to connect to the hub. */
enum err service_open_links(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES]);
/* metrics.c: renews `metrics` and `summary`. */
void metrics_make(struct sync_daemon *daemon);

#endif
