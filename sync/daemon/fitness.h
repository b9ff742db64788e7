/* SPDX-License-Identifier: Apache-2.0 */
/* fitness.h - whether an etcd is one in which this hub may keep sites.
 *
 *   /sites.hub/ca    serial numbers of the CAs of all hubs that have it, a line each
 *
 * Nothing else is written before it says yes.
 *
 * Threads, errors: the client's; FAILED_PRECONDITION: no, and `problem` says why. */
#ifndef SYNC_DAEMON_FITNESS_H
#define SYNC_DAEMON_FITNESS_H

#include "sync/enrol/hub.h"
#include "sync/etcd/health.h"

/* records_ca: false only for a dry run, which must not claim the etcd. */
enum status fitness_check(struct etcd_client *client, struct enrol_hub *hub, bool records_ca,
			  struct etcd_health *ret_health, char problem[STORE_PROBLEM_BYTES]);

#endif
