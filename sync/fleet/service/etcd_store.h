/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_store.h - the fleet controller's store, through a client of the hub or of its etcd.
 *
 * Ownership: the client must outlive the store, which must not move.  Threads: the client's. */
#ifndef SYNC_FLEET_SERVICE_ETCD_STORE_H
#define SYNC_FLEET_SERVICE_ETCD_STORE_H

#include "sync/fleet/store.h"

struct etcd_store {
	struct fleet_store store;
	struct etcd_client *client;
	char problem[STORE_PROBLEM_BYTES]; /* the last failure; the user of the store clears it */
	bool was_too_large;
};

void etcd_store_init(struct etcd_store *store, struct etcd_client *client);

#endif
