/* SPDX-License-Identifier: Apache-2.0 */
/* proxy_header.h - parses the PROXY protocol header, versions 1 and 2, which a load balancer sends
 * at the start of a connection to pass on the client's address.
 *
 * Threads: any.  Limits: PROXY_HEADER_BYTES_MAX.  Version 2 extensions (TLVs) are skipped. */
#ifndef SHIM_NET_PROXY_HEADER_H
#define SHIM_NET_PROXY_HEADER_H

#include "shim/base/bytes.h"

#include <sys/socket.h>

#define PROXY_HEADER_BYTES_MAX 4096 /* the addresses need 232; the rest is for extensions */

enum proxy_header_state {
	PROXY_HEADER_ABSENT, /* the input starts with something else */
	PROXY_HEADER_INCOMPLETE,
	PROXY_HEADER_INVALID,
	PROXY_HEADER_COMPLETE,
};

struct proxy_header {
	size_t size;
	struct sockaddr_storage client; /* AF_UNSPEC if the header has none, as in a health check */
};

/* The input is everything that the connection has received so far. */
enum proxy_header_state proxy_header_parse(struct bytes input, struct proxy_header *ret_header);

#endif
