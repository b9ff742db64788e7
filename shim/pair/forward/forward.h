/* SPDX-License-Identifier: Apache-2.0 */
/* forward.h - forwards the requests of a follower's clients to the leader.  It implements both
 * ends.
 *
 *     client -> rpc (shim/rpc/leadership.h) -> forward ..transport.. forward -> the leader's rpc
 *     client <- when the follower has published the revision <- ............ <- the response
 *
 * Before a member answers a linearizable read, it uses the same channel to confirm that its peer is
 * still the follower, or still the leader.
 *
 * A request whose session ends before the response may have been executed, and its client is told
 * so.  A request that the peer declines because it does not lead was not executed, and goes to the
 * current leader.
 *
 * Ownership: forward_new(); rpc_server_init() with forward_port(); transport_new() with
 * forward_receiver(); forward_open(); the loops run and end; forward_close(); forward_free() when
 * no call is left.
 * Threads: the port runs on the clients' loop, the receiver on any loop, and forward_refresh() on
 * any thread.
 * Limits: requests are bounded at the member that receives them (shim/net/memory.h), responses in
 * forward_answer.h.  While more than FORWARD_BACKLOG_BYTES_MAX wait on the link, large requests
 * wait and large responses become timeouts. */
#ifndef SHIM_PAIR_FORWARD_FORWARD_H
#define SHIM_PAIR_FORWARD_FORWARD_H

#include "shim/net/server.h"
#include "shim/pair/forward/pair_member.h"
#include "shim/pair/transport/transport.h"
#include "shim/rpc/leadership.h"
#include "shim/store/store.h"

#define FORWARD_BACKLOG_BYTES_MAX ((size_t)256 * 1024 * 1024)

struct forward;

struct forward_config {
	/* Returns which member leads, as far as this member knows.  Any thread. */
	enum lead (*who)(void *context);
	void *context;
	struct pair_member *member; /* must outlive the forwarder */
};

enum err forward_new(const struct forward_config *config, struct forward **ret_forward);
void forward_free(struct forward *forward);

struct lead_port forward_port(struct forward *forward);		     /* for rpc_config */
struct transport_receiver forward_receiver(struct forward *forward); /* for TRANSPORT_FORWARD */

struct forward_endpoints {
	struct loop *loop; /* the clients' loop */
	struct store *store;
	struct transport *transport;
	/* The configuration of the client port.  Its methods, handler_context (the rpc_server),
	 * message_bytes_max and memory are used, and must stay valid. */
	const struct server_config *server;
};

/* Before the loops run. */
void forward_open(struct forward *forward, const struct forward_endpoints *endpoints);
/* Call it after the clients' loop has ended and before the transport is freed.  Nothing is sent
 * afterwards. */
void forward_close(struct forward *forward);

/* Call it when the session or the result of who() has changed, and once a second. */
void forward_refresh(struct forward *forward);

#endif
