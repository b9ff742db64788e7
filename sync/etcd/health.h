/* SPDX-License-Identifier: Apache-2.0 */
/* health.h - the health of the etcd endpoint that a client uses.
 *
 * Threads and errors: as in client.h. */
#ifndef SYNC_ETCD_HEALTH_H
#define SYNC_ETCD_HEALTH_H

#include "sync/etcd/client.h"

struct etcd_health {
	char version[32]; /* "3.5.21"; "unknown" if is_restricted */
	/* Only root may call Maintenance.Status, so the version and the sizes are not known. */
	bool is_restricted;
	int major, minor;
	bool has_leader;
	bool is_full; /* etcd refuses writes until an operator frees space and disarms the alarm */
	int64_t revision;
	int64_t database_bytes;
	int64_t in_use_bytes; /* without free pages */
	int64_t quota_bytes;  /* 0 before etcd 3.6, which does not report it */
};

enum status etcd_health(struct etcd_client *client, struct etcd_health *ret_health,
			char problem[STORE_PROBLEM_BYTES]);

#endif
