/* SPDX-License-Identifier: Apache-2.0 */
/* connect.h - blocking TCP connections to a host name, which may have several addresses.
 *
 * The addresses are tried in the resolver's order.  An address that does not respond delays the
 * next one by CONNECT_STAGGER_MS only, as in RFC 8305.
 *
 * Ownership: connect_resolve(), then connect_fini().  The caller closes the sockets.
 * Threads: any; both steps block.
 * Limits: the first CONNECT_ADDRESSES_MAX addresses of a name are used. */
#ifndef SHIM_NET_CONNECT_H
#define SHIM_NET_CONNECT_H

#include <netdb.h>
#include <stdbool.h>
#include <stddef.h>

#define CONNECT_ADDRESSES_MAX 16
#define CONNECT_STAGGER_MS 100

struct connect_targets {
	struct addrinfo *all;
	const struct addrinfo *untried[CONNECT_ADDRESSES_MAX];
	size_t count; /* of `untried` */
};

/* Finds the addresses of HOST:PORT, or returns false and the cause. */
bool connect_resolve(const char *address, struct connect_targets *ret_targets,
		     const char **ret_why);
/* Returns a blocking socket for the first address that accepts a connection, or -1 and the cause.
 * Each address gets at least wait_ms, which also limits each later read or write.  A negative time
 * is unlimited.  The address that accepted is removed from the targets, so a caller that finds the
 * wrong service there can call the function again. */
int connect_next(struct connect_targets *targets, int wait_ms, const char **ret_why);
void connect_fini(struct connect_targets *targets);

/* Combines the three steps, for a caller that needs only one connection. */
int connect_tcp(const char *address, int wait_ms, const char **ret_why);

#endif
