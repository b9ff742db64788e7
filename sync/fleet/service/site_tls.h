/* SPDX-License-Identifier: Apache-2.0 */
/* site_tls.h - the certificates with which the fleet's port ends TLS for the server names of sites.
 *
 * The fleet's CA signs them for a key that exists only in memory.  The API server's own certificate
 * lacks these names, so a client that reaches it directly refuses to send a request.
 * A client's certificate is verified and then reissued for that key.  The API server thus reads the
 * user from a certificate as usual, and needs to trust no header.
 * Ownership: site_tls_open() .. site_tls_close(), also if the first fails.  Threads: one at a
 * time. */
#ifndef SYNC_FLEET_SERVICE_SITE_TLS_H
#define SYNC_FLEET_SERVICE_SITE_TLS_H

#include "sync/twin/apiserver/apiserver.h"

#include <openssl/ssl.h>

struct site_tls {
	SSL_CTX *for_clients, *for_apiserver;
	X509 *ca;
	EVP_PKEY *ca_key, *key;
	char client_ca_path[APISERVER_PATH_BYTES];
};

/* Returns false if the CA or its key is unusable.  The struct must be zeroed. */
bool site_tls_open(struct site_tls *tls, const struct apiserver *fleet);
void site_tls_close(struct site_tls *tls);
/* Returns a new connection for the API server, or NULL.  It has a certificate only if the client
 * has completed its handshake with a valid one. */
SSL *site_tls_represent(const struct site_tls *tls, const SSL *client);

#endif
