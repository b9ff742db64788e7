/* SPDX-License-Identifier: Apache-2.0 */
/* connection.h - a TLS connection to the site's own API server, which never blocks.
 *
 * The first read or write performs the handshake, so data is sent only to a verified server.
 *
 * Ownership: the owner embeds the connection, and starts `poll` with its own callback.  After a
 * successful open, it closes `poll` with uv_close() before it calls api_connection_fini().
 * Threads: the loop's.  The process ignores SIGPIPE. */
#ifndef SYNC_APICLIENT_CONNECTION_H
#define SYNC_APICLIENT_CONNECTION_H

#include "shim/net/host_port.h"
#include "shim/net/loop.h"

#include <openssl/ssl.h>

#define API_AGAIN (-1)

struct api_server {
	struct sockaddr_storage address;
	char ip[INET6_ADDRSTRLEN];
	char host_port[HOST_PORT_BYTES];
};

/* Accepts https://IP:PORT, and localhost for 127.0.0.1.  Other names are refused, because the DNS
 * of a cluster is among the things that a hub can change. */
bool api_server_parse(const char *url, struct api_server *ret_server);

/* Returns a context that trusts only the CAs in the PEM text, or NULL if the text has none. */
SSL_CTX *api_tls_new(struct bytes ca);

struct api_connection {
	uv_poll_t poll;
	SSL *tls; /* owns the socket */
};

/* On a failure, errno has the cause. */
bool api_connection_open(struct api_connection *connection, struct loop *loop,
			 const struct api_server *server, SSL_CTX *tls);
void api_connection_fini(struct api_connection *connection);

/* These two return a number of bytes, API_AGAIN, or 0 if the connection has ended. */
ssize_t api_connection_read(struct api_connection *connection, void *to, size_t size);
ssize_t api_connection_write(struct api_connection *connection, struct bytes data);
/* Why the previous call has failed.  It uses errno. */
const char *api_connection_cause(const struct api_connection *connection);

#endif
