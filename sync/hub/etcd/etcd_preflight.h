/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_preflight.h - checks that this hub may store sites in an etcd: the version, the leader and
 * the CA.
 *
 *   /sites.hub/ca    the serial numbers of the CAs of all hubs that use the etcd, one per line
 *
 * The hub writes nothing else until the check has passed.
 *
 * Threads and errors: as in sync/etcd/client.h.  FAILED_PRECONDITION means that the etcd is not
 * suitable, and `problem` says why. */
#ifndef SYNC_HUB_ETCD_ETCD_PREFLIGHT_H
#define SYNC_HUB_ETCD_ETCD_PREFLIGHT_H

#include "sync/enrol/hub.h"
#include "sync/etcd/health.h"

/* records_ca: false only for a dry run, which must not claim the etcd. */
enum status etcd_preflight_check(struct etcd_client *client, struct enrol_hub *hub, bool records_ca,
				 struct etcd_health *ret_health, char problem[STORE_PROBLEM_BYTES]);

#endif
