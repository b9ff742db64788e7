/* SPDX-License-Identifier: Apache-2.0 */
/* host_port.h - parses and prints addresses of the forms HOST:PORT and [IPV6]:PORT.
 *
 * Any text can be split.  The caller decides which hosts and ports it accepts.
 * Ownership: the parts point into the text.  Pure; any thread. */
#ifndef SHIM_NET_HOST_PORT_H
#define SHIM_NET_HOST_PORT_H

#include "shim/base/bytes.h"

#include <netinet/in.h>

#define HOST_PORT_BYTES 264 /* fits the longest DNS name and a port */

struct host_port {
	struct bytes host; /* without its brackets */
	struct bytes port; /* the text after the last colon; `data` is NULL if there is no port */
	int number;	   /* of the port; -1 unless it is a number from 0 to 65535 */
	bool is_bracketed;
	bool is_ambiguous; /* The host has a colon outside brackets, or a stray bracket. */
};

struct host_port host_port_split(struct bytes text);
/* Adds brackets if the host needs them, and returns `text`. */
char *host_port_join(const char *host, unsigned port, char *text, size_t text_bytes);
/* Prints the host of an IPv4 or IPv6 socket address, and returns its port. */
unsigned host_port_of_socket(const struct sockaddr_storage *address, char host[INET6_ADDRSTRLEN]);

#endif
