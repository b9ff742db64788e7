/* SPDX-License-Identifier: Apache-2.0 */
/* tls_relay.h - copies bytes in both directions between two TLS connections.
 *
 * Threads: one for each relay; the call blocks.  Limits: one TLS record waits in each direction. */
#ifndef SYNC_FLEET_SERVICE_TLS_RELAY_H
#define SYNC_FLEET_SERVICE_TLS_RELAY_H

#include <openssl/ssl.h>

/* Returns when the client has disconnected, or another thread has called shutdown() on its socket.
 * The end of the server's output is passed on to the client. */
void tls_relay_run(SSL *client, SSL *server);

#endif
