/* SPDX-License-Identifier: Apache-2.0 */
/* channel.h - opens a gRPC channel to a hub along a route.  Every connection from a site to a hub
 * is opened here.
 *
 * Ownership: the caller destroys the channel; everything in the configuration is copied.
 * Threads: any, after libgrpc_start(). */
#ifndef SYNC_LINK_CHANNEL_H
#define SYNC_LINK_CHANNEL_H

#include "sync/link/route.h"
#include "sync/link/sockets.h"

#define CHANNEL_ARGS_MAX 16

struct channel_config {
	const struct route *route;
	struct channel_sockets *sockets;
	const char *ca;		 /* PEM; the hub's certificate must chain to it */
	const char *certificate; /* PEM; NULL connects without a client certificate */
	const char *key;
	/* The time for each step.  It ends a little earlier, to precede the caller's deadline. */
	int64_t timeout_ms;
	const grpc_arg *args; /* additional settings, at most CHANNEL_ARGS_MAX */
	size_t arg_count;
};

grpc_channel *channel_open(const struct channel_config *config);

#endif
