/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/kubelet_connection.h"

#include "shim/app/runtime/pod_socket.h"
#include "shim/base/plain.h"
#include "sync/twin/apiserver/kubelet_http.h"
#include "sync/twin/apiserver/kubelet_relay.h"

#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#define CONNECTION_LOST \
	"the connection ended before the site responded. Check the site with `kedge status`."

static void refuse(struct egress_connection *connection, int status, const char *message)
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

static void run_session(struct egress_connection *connection, int hub_fd,
			const struct translator *translator)
{
	const struct kubelet_route *route = connection->service->context;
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
			route->site);
}

static void forward(struct egress_connection *connection, struct access_request *request)
{
	const struct kubelet_route *route = connection->service->context;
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

static void serve(struct egress_connection *connection)
{
	struct access_request request;

	if (!connection->is_complete)
		refuse(connection, 400,
		       "cannot send the request to the site: it is larger than 16 KiB. Pass a long"
		       " script on standard input instead of in an argument.");
	else if (connection->is_trusted && kubelet_http_parse(connection->head, &request))
		forward(connection, &request);
	else
		refuse(connection, 403,
		       EGRESS_BLOCKED ", except for logs, exec, attach and port-forward.");
}

static bool has_port(const void *route, int port)
{
	return kubelet_route_has_port(route, port);
}

struct egress_service kubelet_connection_service(struct kubelet_route *route)
{
	return (struct egress_service){.context = route, .has_port = has_port, .serve = serve};
}
