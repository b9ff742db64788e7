/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_connection.h - serves one connection of the twin's API server to a site's address.
 *
 * The API server sends a CONNECT request, which is never used to connect anywhere.  If it names the
 * port of a kubelet, this module accepts TLS in its place and passes one request to the hub.
 *
 * Webhooks, aggregated APIs and the proxies to Pods and Services use the same route, and their
 * users can choose the port and the path.  Only the API server's kubelet client presents the
 * certificate client.crt, so a request without it is refused.
 * Threads: one for each connection; the call blocks. */
#ifndef SHIM_APP_TWIN_KUBELET_CONNECTION_H
#define SHIM_APP_TWIN_KUBELET_CONNECTION_H

#include "shim/app/twin/kubelet_route.h"

#include <openssl/ssl.h>

#define KUBELET_BLOCKED \
	"kedge blocks connections from the hub to webhooks, Services, Pods and nodes of sites"

/* Returns when the API server has disconnected, or another thread has called shutdown() on the
 * socket.  Both ends use the certificate of `identity`.  The caller closes fd. */
void kubelet_connection_serve(const struct kubelet_route *route, SSL_CTX *identity, int fd);

#endif
