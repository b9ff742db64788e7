/* SPDX-License-Identifier: Apache-2.0 */
/* rollout_metrics.h - serves the metrics of `kedge fleet serve`, from the Placements' status and
 * the usage of the twins' API servers.
 *
 * Threads: the main thread calls these functions.  The port has its own thread, which copies the
 * latest page under a lock, so a scrape never waits for the hub. */
#ifndef SYNC_FLEET_SERVICE_ROLLOUT_METRICS_H
#define SYNC_FLEET_SERVICE_ROLLOUT_METRICS_H

#include "sync/etcd/client.h"
#include "sync/fleet/service/twin_pool.h"

struct rollout_metrics;

/* `urls` is a comma-separated list.  Returns an exit status; messages go to stderr. */
int rollout_metrics_start(const char *urls, struct rollout_metrics **ret_metrics);
/* `step_s` is the Unix time of the controller's last successful step.  If the Placements cannot be
 * read, the page stays as it is, including that time.  `metrics` may be NULL. */
void rollout_metrics_update(struct rollout_metrics *metrics, struct etcd_client *etcd,
			    int64_t step_s, const struct twin_usage *twins);
void rollout_metrics_stop(struct rollout_metrics *metrics);

#endif
