/* SPDX-License-Identifier: Apache-2.0 */
/* presence.h - finds out whether another machine answers at the addresses of a pair.
 *
 * The server's sandbox has no netlink or raw sockets, so the probe opens TCP connections, and sends
 * no data.  A machine that refuses a connection is running, too.
 *
 * Threads: any.  presence_probe() blocks for up to PRESENCE_WAIT_MS. */
#ifndef SHIM_PAIR_PROMOTION_PRESENCE_H
#define SHIM_PAIR_PROMOTION_PRESENCE_H

#include "shim/pair/transport/addresses.h"

#define PRESENCE_WAIT_MS 4000 /* enough for three ARP requests or three SYN segments */
#define NO_VIRTUAL_IP "none"

/* Of the results for several addresses, the one that comes last in this list counts. */
enum presence {
	PRESENCE_NO_ADDRESS,
	PRESENCE_NO_ROUTE,
	PRESENCE_LOCAL,	  /* this machine has the address */
	PRESENCE_SILENT,  /* nothing has answered */
	PRESENCE_UNKNOWN, /* the probe has failed */
	PRESENCE_ANSWERS,
};

struct pair_presence {
	enum presence peer, virtual_ip;
};

/* Converts IP or IP:PORT, and returns the size of the result, or 0 if the text is invalid. */
socklen_t presence_parse_virtual_ip(const char *text, struct sockaddr_storage *ret_address);

/* `peer` is a list as in struct addresses.  `virtual_ip` may be NO_VIRTUAL_IP. */
struct pair_presence presence_probe(const char peer[][PAIR_ADDRESS_BYTES], const char *virtual_ip);

#endif
