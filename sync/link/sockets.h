/* SPDX-License-Identifier: Apache-2.0 */
/* sockets.h - reads the kernel's statistics of the sockets that gRPC opens for one channel.
 *
 * gRPC reports neither its traffic nor its progress within a message.  This module keeps a
 * duplicate of each descriptor, so it can also count a connection that gRPC has already closed.
 *
 * Ownership: channel_sockets_open() .. channel_sockets_close(); gRPC holds its own references.
 * Threads: any. */
#ifndef SYNC_LINK_SOCKETS_H
#define SYNC_LINK_SOCKETS_H

#include "shim/net/tcp.h"

#include <grpc/grpc.h>

struct channel_sockets;

/* Like gRPC itself, this aborts if there is no memory. */
struct channel_sockets *channel_sockets_open(void);
/* Call it before the channel is destroyed. */
void channel_sockets_close(struct channel_sockets *sockets);
/* Ends the connections and discards their unsent data.  Cancelling a call is not enough, because
 * gRPC first waits for a write that is in progress. */
void channel_sockets_abort(struct channel_sockets *sockets);
grpc_arg channel_sockets_arg(struct channel_sockets *sockets);

/* Updates the total traffic, and returns the sample of the socket that has received the most. */
struct tcp_sample channel_sockets_sample(struct channel_sockets *sockets);
/* Whether any socket has completed its TCP handshake. */
bool channel_sockets_have_connected(struct channel_sockets *sockets);
/* Returns the traffic of all channels to hubs since the process started. */
struct ip_traffic channel_sockets_total(void);

#endif
