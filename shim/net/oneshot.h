/* SPDX-License-Identifier: Apache-2.0 */
/* oneshot.h - a port on which each TLS connection carries one request and one response.
 *
 *     size, 2 bytes, big endian | request   ->
 *                                          <-   size | response, then the server closes
 *
 * Set server_config.oneshot and use https URLs. A client is unauthenticated until its request is
 * complete. strangers.handshake_ms limits the whole exchange, from accept to response.
 * Ownership: a request belongs to the handler until oneshot_respond().
 * Threads: the loop's. */
#ifndef SHIM_NET_ONESHOT_H
#define SHIM_NET_ONESHOT_H

#include "shim/base/bytes.h"

#define ONESHOT_BYTES_MAX 1024 /* of a request or response; a larger one closes the connection */

struct oneshot;

struct oneshot_config {
	/* context is server_config.handler_context. The bytes live until oneshot_respond(). */
	void (*on_request)(void *context, struct oneshot *oneshot, struct bytes request);
};

/* Call it once for each request, also when the client has gone. The response is copied. NULL
 * closes the connection without a response. */
void oneshot_respond(struct oneshot *oneshot, const struct bytes *response);

#endif
