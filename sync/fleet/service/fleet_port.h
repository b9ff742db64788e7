/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_port.h - listens at the fleet's address instead of its API server, and keeps the clients of
 * a site away from the fleet's objects.
 *
 * Some clients drop the path of a kubeconfig's URL, but they still send its TLS server name.  For a
 * site's name, this module ends TLS (site_tls.h) and rewrites the paths (site_requests.h).  All
 * other connections pass through unchanged.  The API server authenticates and authorizes both.
 * Each connection reaches it from a loopback address of its own, by which the audit log finds the
 * client's address.
 * Ownership: fleet_port_open(), and fleet_port_close() after the API server has stopped.
 * Threads: the main thread calls these functions, and one thread serves all connections.
 * Errors: an exit status; the message goes to stderr. */
#ifndef SYNC_FLEET_SERVICE_FLEET_PORT_H
#define SYNC_FLEET_SERVICE_FLEET_PORT_H

#include "sync/twin/apiserver/apiserver.h"

struct fleet_port;

/* Takes the port of an API server that has not started yet, and fills in its settings' `front`. */
int fleet_port_open(struct apiserver *fleet, struct apiserver_front *front,
		    struct fleet_port **ret_port);
void fleet_port_close(struct fleet_port *port);

#endif
