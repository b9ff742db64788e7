/* SPDX-License-Identifier: Apache-2.0 */
/* http1_body.h - buffers the body of one HTTP/1.1 request for a handler that reads it.
 *
 * Ownership: http1_body_fini() frees the memory and leaves the struct reusable.  Threads: the
 * loop. */
#ifndef SHIM_NET_HTTP1_BODY_H
#define SHIM_NET_HTTP1_BODY_H

#include "shim/base/buffer.h"
#include "shim/net/memory.h"

struct http1_body {
	struct buffer bytes;
	struct net_memory *memory; /* the budget to which the body is charged, or NULL */
	size_t counted_bytes;
};

/* Returns false if the memory or the budget is exhausted. */
bool http1_body_append(struct http1_body *body, struct bytes chunk);
void http1_body_fini(struct http1_body *body);

#endif
