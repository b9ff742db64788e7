/* SPDX-License-Identifier: Apache-2.0 */
/* traffic.h - the traffic of a hub's port since the start, in total and for each site.
 *
 * Threads: any.  Limits: PEERS_MAX names; further ones count only in the total. */
#ifndef SYNC_LINK_TRAFFIC_H
#define SYNC_LINK_TRAFFIC_H

#include "shim/net/tcp.h"

struct port_traffic;

struct port_traffic *port_traffic_new(void); /* NULL: no memory */
void port_traffic_free(struct port_traffic *traffic);
/* name is NULL for a connection without a verified certificate. */
void port_traffic_add(struct port_traffic *traffic, const char *name,
		      const struct ip_traffic *more);
/* If name is NULL, returns the total. */
struct ip_traffic port_traffic_get(struct port_traffic *traffic, const char *name);

#endif
