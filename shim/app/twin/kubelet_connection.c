/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/twin/kubelet_connection.h"

#include "shim/app/runtime/pod_socket.h"
#include "shim/app/twin/kubelet_http.h"
#include "shim/app/twin/kubelet_relay.h"
#include "shim/base/plain.h"
#include "shim/net/host_port.h"

#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define REQUEST_WAIT_S 30 /* The API server may open a connection and then not need it. */
#define CONNECTION_LOST \
	"the connection ended before the site responded. Check the site with `kedge status`."

struct kubelet_connection {
	const struct kubelet_route *route;
	int fd;
	SSL *tls; /* NULL until the CONNECT request is accepted */
	struct bytes head;
	uint8_t head_memory[KUBELET_HEAD_BYTES_MAX];
};

/* Reads single bytes, so that whatever follows the head stays in the connection. */
static bool read_head(struct kubelet_connection *connection)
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

/* A webhook is refused here, because after this step it would only report a wrong certificate. */
static bool accept_connect(struct kubelet_connection *connection)
{
	while (read_head(connection)) {
		struct host_port target =
			host_port_split(kubelet_http_connect_target(connection->head));
		bool is_kubelet = kubelet_route_has_port(connection->route, target.number);

		if (!is_kubelet && !is_proxy(target.host)) {
			dprintf(connection->fd, "HTTP/1.1 403 " KUBELET_BLOCKED "\r\n\r\n");
			return false;
		}
		dprintf(connection->fd, "HTTP/1.1 200 OK\r\n\r\n");
		if (is_kubelet)
			return true;
	}
	return false;
}

/* --- the request to the kubelet --------------------------------------------------------------- */

static void refuse(struct kubelet_connection *connection, int status, const char *message)
{
	struct buffer response = BUFFER_INIT(KUBELET_REFUSAL_BYTES_MAX);

	if (kubelet_http_refuse(connection->head, status, message, &response))
		(void)SSL_write(connection->tls, buffer_bytes(&response).data, (int)response.size);
	buffer_fini(&response);
}

/* Returns false if the hub or the API server disconnects before the line is complete. */
static bool read_hub_line(int apiserver_fd, int hub_fd, char line[POD_SOCKET_LINE_BYTES])
{
	struct pollfd sockets[] = {{.fd = apiserver_fd}, {.fd = hub_fd, .events = POLLIN}};

	for (char *at = line; at < line + POD_SOCKET_LINE_BYTES; at++) {
		if (poll(sockets, 2, -1) < 0 || sockets[0].revents || read(hub_fd, at, 1) != 1)
			return false;
		if (*at == '\n') {
			*at = 0;
			return true;
		}
	}
	return false;
}

static void run_session(struct kubelet_connection *connection, int hub_fd,
			const struct translator *translator)
{
	enum kubelet_relay_end end = KUBELET_RELAY_NO_RESPONSE;
	char line[POD_SOCKET_LINE_BYTES], *message;

	if (read_hub_line(connection->fd, hub_fd, line)) {
		int status = (int)strtol(line, &message, 10);

		if (strcmp(line, "0") != 0) {
			refuse(connection, status, message + strspn(message, " "));
			return;
		}
		end = kubelet_relay_run(connection->tls, hub_fd, translator);
	}
	if (end == KUBELET_RELAY_NO_RESPONSE)
		refuse(connection, 502, CONNECTION_LOST);
	/* The API server does not pass this error on to its client. */
	if (end == KUBELET_RELAY_CUT_LOG)
		plain_line(
			stderr,
			"kedge: warning: the connection to %s ended before the log was complete.",
			connection->route->site);
}

static void forward(struct kubelet_connection *connection, struct access_request *request)
{
	const struct kubelet_route *route = connection->route;
	char problem[PROBLEM_BYTES] =
		"cannot reach the site's Pods through the hub's endpoints alone. Run `kedge twin "
		"SITE` "
		"on"
		" the hub that serves the site, with its --config-file or --control-socket.";
	struct translator translator;
	bool translates = translator_init(&translator, connection->head, request);
	int hub_fd = -1;

	if (route->pod_socket[0])
		hub_fd = pod_socket_connect(route->pod_socket, route->site, request, problem);
	if (hub_fd < 0) {
		refuse(connection, 502, problem);
		return;
	}
	run_session(connection, hub_fd, translates ? &translator : NULL);
	close(hub_fd);
}

static bool is_kubelet_client(const SSL *tls)
{
	const X509 *presented = SSL_get0_peer_certificate(tls);

	return presented && !X509_cmp(presented, SSL_get_certificate(tls));
}

/* If the socket were closed now, the API server's next write would fail, and it would discard the
 * output that it has not read yet. */
static void await_disconnect(struct kubelet_connection *connection)
{
	setsockopt(connection->fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){0},
		   sizeof(struct timeval));
	(void)SSL_shutdown(connection->tls);
	shutdown(connection->fd, SHUT_WR);
	while (read(connection->fd, connection->head_memory, KUBELET_HEAD_BYTES_MAX) > 0)
		continue;
}

static void serve_request(struct kubelet_connection *connection)
{
	struct access_request request;
	bool is_complete = read_head(connection);

	if (!is_complete && connection->head.size < KUBELET_HEAD_BYTES_MAX)
		return;
	if (!is_complete)
		refuse(connection, 400,
		       "cannot send the request to the site: it is larger than 16 KiB. Pass a long"
		       " script on standard input instead of in an argument.");
	else if (is_kubelet_client(connection->tls) &&
		 kubelet_http_parse(connection->head, &request))
		forward(connection, &request);
	else
		refuse(connection, 403,
		       KUBELET_BLOCKED ", except for logs, exec, attach and port-forward.");
	await_disconnect(connection);
}

void kubelet_connection_serve(const struct kubelet_route *route, SSL_CTX *identity, int fd)
{
	struct kubelet_connection connection = {.route = route, .fd = fd};
	const struct timeval wait = {.tv_sec = REQUEST_WAIT_S};

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait));
	if (!accept_connect(&connection))
		return;
	connection.tls = SSL_new(identity);
	if (connection.tls && SSL_set_fd(connection.tls, fd) == 1 &&
	    SSL_accept(connection.tls) == 1)
		serve_request(&connection);
	SSL_free(connection.tls);
}
