/* SPDX-License-Identifier: Apache-2.0 */
/* health.h - how the endpoint is that a client asks.
 *
 * Threads, errors: the client's. */
#ifndef SYNC_ETCD_HEALTH_H
#define SYNC_ETCD_HEALTH_H

#include "sync/etcd/client.h"

struct etcd_health {
	char version[32]; /* "3.5.21"; "unknown" if is_restricted */
	/* Only root may call Maintenance.Status, so the version and the sizes are not known. */
	bool is_restricted;
	int major, minor;
	bool has_leader;
	bool is_full; /* it takes no writes until somebody makes room and disarms the alarm */
	int64_t database_bytes;
	int64_t quota_bytes; /* 0: an etcd before 3.6, which does not say */
};

enum status etcd_health(struct etcd_client *client, struct etcd_health *ret_health,
			char problem[STORE_PROBLEM_BYTES]);

#endif
