/* SPDX-License-Identifier: Apache-2.0 */
/* leases.h - the leases of a data folder, granted to an etcd when a key needs them: so that a short
 * one does not end before its key is there.  Without an etcd (NULL) only their times are known.
 * Threads: one. */
#ifndef SHIM_APP_MIGRATE_LEASES_H
#define SHIM_APP_MIGRATE_LEASES_H

#include "shim/snapshot/live.h"
#include "sync/etcd/client.h"

struct lease {
	int64_t id;
	int64_t ttl_seconds;
	bool is_granted;
};

struct leases {
	struct lease *all; /* by id */
	size_t count;
	size_t capacity;
	int64_t granted;
	struct etcd_client *client;
};

enum err leases_load(struct leases *leases, struct live *live, struct etcd_client *client,
		     char problem[STORE_PROBLEM_BYTES]);
void leases_fini(struct leases *leases);

/* The time to live of a key that hangs on it; 0: on none. */
int64_t leases_ttl(struct leases *leases, int64_t id);

enum err leases_grant(struct leases *leases, int64_t id, char problem[STORE_PROBLEM_BYTES]);
enum err leases_grant_rest(struct leases *leases, char problem[STORE_PROBLEM_BYTES]);
/* It ended at the etcd: the next leases_grant() gives it again. */
void leases_forget(struct leases *leases, int64_t id);

#endif
