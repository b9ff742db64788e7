/* SPDX-License-Identifier: Apache-2.0 */
/* twin_gateway.h - forwards the requests for twins.kedge.dev, which the fleet API server has
 * authenticated and authorized, to the API servers of twins.
 *
 * Each connection carries one request.  Neither its body nor the response is parsed.
 * Ownership: twin_gateway_open() .. twin_gateway_close(), also if the first fails.  The egress
 * socket must stop in between.
 * Threads: the main thread calls these functions, and each request has a thread.
 * Errors: an exit status; the message goes to stderr. */
#ifndef SYNC_FLEET_SERVICE_TWIN_GATEWAY_H
#define SYNC_FLEET_SERVICE_TWIN_GATEWAY_H

#include "sync/fleet/service/twin_pool.h"
#include "sync/twin/apiserver/apiserver.h"

#include <pthread.h>

#define TWIN_GATEWAY_PORT 2 /* only a name in CONNECT requests; nothing listens on it */

struct twin_gateway {
	struct egress_service service;
	struct twin_pool *pool; /* NULL: the gateway is off, and refuses all requests */
	pthread_mutex_t client_lock;
	struct etcd_client *client; /* of the requests; guarded by client_lock */
};

/* Reads the flag --twins.  The struct must be zeroed, and must not move. */
int twin_gateway_open(struct twin_gateway *gateway, const struct apiserver *fleet);
/* Stops the servers of sites that have been removed.  Returns the usage before that. */
void twin_gateway_update(struct twin_gateway *gateway, struct etcd_client *etcd,
			 struct twin_usage *ret_usage);
void twin_gateway_close(struct twin_gateway *gateway);

#endif
