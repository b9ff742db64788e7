/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/egress_connection.h"

#include "shim/net/host_port.h"
#include "shim/net/http1_head.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST_WAIT_S 30 /* The API server may open a connection and then not need it. */

/* Reads single bytes, so that whatever follows the head stays in the connection. */
static bool read_head(struct egress_connection *connection)
{
	struct bytes *head = &connection->head;

	*head = bytes_of(connection->head_memory, 0);
	while (head->size < KUBELET_HEAD_BYTES_MAX) {
		uint8_t *at = connection->head_memory + head->size;

		if ((connection->tls ? SSL_read(connection->tls, at, 1)
				     : read(connection->fd, at, 1)) != 1)
			return false;
		if (++head->size >= 4 && !memcmp(at - 3, "\r\n\r\n", 4))
			return true;
	}
	return false;
}

/* --- the CONNECT request ---------------------------------------------------------------------- */

/* The API server inherits these variables.  It first asks for a connection to that proxy, and then
 * sends a second CONNECT request through it. */
static bool is_proxy(struct bytes host)
{
	const char *url = getenv("HTTPS_PROXY");

	if (!url || !url[0])
		url = getenv("https_proxy");
	return url && host.size && memmem(url, strlen(url), host.data, host.size);
}

static bool choose_service(struct egress_connection *connection, int port)
{
	for (const struct egress_service *at = connection->service; at; at = at->next)
		if (at->has_port(at->context, port)) {
			connection->service = at;
			return true;
		}
	return false;
}

/* A webhook is refused here, because after this step it would only report a wrong certificate. */
static bool accept_connect(struct egress_connection *connection)
{
	while (read_head(connection)) {
		struct host_port target =
			host_port_split(kubelet_http_target(connection->head, "CONNECT"));
		bool is_served = choose_service(connection, target.number);

		if (!is_served && !is_proxy(target.host)) {
			dprintf(connection->fd, "HTTP/1.1 403 " EGRESS_BLOCKED "\r\n\r\n");
			return false;
		}
		dprintf(connection->fd, "HTTP/1.1 200 OK\r\n\r\n");
		if (is_served)
			return true;
	}
	return false;
}

/* --- the request ------------------------------------------------------------------------------ */

static bool has_certificate(const SSL *tls, const X509 *client)
{
	const X509 *presented = SSL_get0_peer_certificate(tls);

	return presented && !X509_cmp(presented, client);
}

/* If the socket were closed now, the API server's next write would fail, and it would discard the
 * output that it has not read yet. */
static void await_disconnect(struct egress_connection *connection)
{
	const struct timeval wait = {.tv_sec = connection->service->is_aggregated_api ? 1 : 0};

	setsockopt(connection->fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	(void)SSL_shutdown(connection->tls);
	shutdown(connection->fd, SHUT_WR);
	while (read(connection->fd, connection->head_memory, KUBELET_HEAD_BYTES_MAX) > 0)
		continue;
}

void egress_connection_reply(struct egress_connection *connection, const struct http_reply *reply)
{
	struct buffer head = BUFFER_INIT(KUBELET_HEAD_BYTES_MAX);

	if (http1_write_head(reply, "close", false, &head) &&
	    SSL_write(connection->tls, buffer_bytes(&head).data, (int)head.size) > 0)
		(void)SSL_write(connection->tls, buffer_bytes(&reply->body).data,
				(int)reply->body.size);
	buffer_fini(&head);
}

static void serve_request(struct egress_connection *connection, const X509 *client)
{
	connection->is_complete = read_head(connection);
	if (!connection->is_complete && connection->head.size < KUBELET_HEAD_BYTES_MAX)
		return;
	connection->is_trusted = has_certificate(connection->tls, client);
	connection->service->serve(connection);
	await_disconnect(connection);
}

void egress_connection_serve(const struct egress_service *service, SSL_CTX *identity,
			     const X509 *client, int fd)
{
	struct egress_connection connection = {.service = service, .fd = fd};
	const struct timeval wait = {.tv_sec = REQUEST_WAIT_S};

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	if (service->is_aggregated_api)
		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait));
	if (!accept_connect(&connection))
		return;
	connection.tls = SSL_new(identity);
	if (connection.tls && SSL_set_fd(connection.tls, fd) == 1 &&
	    SSL_accept(connection.tls) == 1)
		serve_request(&connection, client);
	SSL_free(connection.tls);
}
