/* SPDX-License-Identifier: Apache-2.0 */
/* egress_connection.h - serves one connection of an API server to an address that an object names.
 *
 * The API server sends a CONNECT request, which is never used to connect anywhere.  If it names a
 * port of the service, this module accepts TLS and passes one request to the service.
 *
 * Kubelets, webhooks, aggregated APIs and the proxies to Pods and Services share this route, and
 * users can choose ports and paths.  Only one of the API server's clients presents the certificate
 * client.crt, so a service must refuse a request without it.
 * Threads: one for each connection; the call blocks. */
#ifndef SYNC_TWIN_APISERVER_EGRESS_CONNECTION_H
#define SYNC_TWIN_APISERVER_EGRESS_CONNECTION_H

#include "shim/net/http.h"
#include "sync/twin/apiserver/kubelet_http.h"

#include <openssl/ssl.h>

#define EGRESS_BLOCKED \
	"kedge blocks connections from the hub to webhooks, Services, Pods and nodes of sites"

struct egress_connection {
	const struct egress_service *service;
	int fd;
	SSL *tls;	  /* NULL until the CONNECT request is accepted */
	bool is_trusted;  /* the client has presented client.crt */
	bool is_complete; /* false: the head is too large */
	struct bytes head;
	uint8_t head_memory[KUBELET_HEAD_BYTES_MAX];
};

struct egress_service {
	void *context;
	bool (*has_port)(const void *context, int port);
	void (*serve)(struct egress_connection *connection);
	/* The API server's aggregator gets client.crt instead of its kubelet client.  Blocking
	 * writes then time out, and connections wait for each other if there are many. */
	bool is_aggregated_api;
	const struct egress_service *next; /* another aggregated API on the same socket, or NULL */
};

/* Returns when the API server has disconnected, or another thread has called shutdown() on the
 * socket.  `client` is the content of client.crt.  The caller closes fd. */
void egress_connection_serve(const struct egress_service *service, SSL_CTX *identity,
			     const X509 *client, int fd);
/* Sends a complete response, which is the connection's last. */
void egress_connection_reply(struct egress_connection *connection, const struct http_reply *reply);

#endif
