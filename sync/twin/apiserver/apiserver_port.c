/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/twin/apiserver/apiserver_port.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "sync/enrol/name.h"
#include "sync/twin/apiserver/apiserver_request.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/rand.h>
#include <unistd.h>

static struct addrinfo *resolve(const char *address, uint16_t port)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
				       .ai_socktype = SOCK_STREAM};
	struct addrinfo *found = NULL;
	char service[8];

	snprintf(service, sizeof(service), "%u", port);
	return getaddrinfo(address, service, &hints, &found) ? NULL : found;
}

/* --- the reservation -------------------------------------------------------------------------- */

static void set_url(struct apiserver_port *port)
{
	snprintf(port->url, sizeof(port->url),
		 strchr(port->host, ':') ? "https://[%s]:%u" : "https://%s:%u", port->host,
		 port->number);
}

int apiserver_port_parse(struct apiserver_port *port, const struct invocation *call)
{
	const char *address = invocation_text(call, "--address");
	char text[2 * URL_HOST_BYTES], problem[ENROL_PROBLEM_BYTES];
	struct listen_url url = {.host = "127.0.0.1"};

	snprintf(text, sizeof(text), "https://%s", address ? address : "");
	if (address && (!hub_address_is_valid(bytes_of_string(address), problem) ||
			url_parse(text, &url, problem, sizeof(problem)) ||
			!strcmp(url.host, "0.0.0.0") || !strcmp(url.host, "::")))
		return verb_usage_error(call,
					"--address must be the HOST:PORT that clients connect to,"
					" such as hub.example.com:6443, not \"%s\".",
					address);
	*port = (struct apiserver_port){.number = url.port};
	memcpy(port->host, url.host, sizeof(port->host));
	set_url(port);
	return EXIT_OK;
}

static const char *default_bind_address(const char *host)
{
	struct addrinfo *found = resolve(host, 0);
	bool is_loopback = found && (!strncmp(host, "127.", 4) || !strcmp(host, "::1"));

	if (found)
		freeaddrinfo(found);
	if (is_loopback)
		return host;
	return !strcmp(host, "localhost") ? "127.0.0.1" : "0.0.0.0"; /* Go adds IPv6 to this */
}

/* Go also sets SO_REUSEADDR, so the API server can bind the port while this socket holds it. */
static bool reserve(struct apiserver_port *port, const struct addrinfo *address)
{
	struct sockaddr_in6 bound = {0}; /* its port is at the same offset as in sockaddr_in */
	socklen_t size = sizeof(bound);

	port->fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (port->fd < 0 ||
	    setsockopt(port->fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) ||
	    (address->ai_family == AF_INET6 &&
	     setsockopt(port->fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int))) ||
	    bind(port->fd, address->ai_addr, address->ai_addrlen) ||
	    getsockname(port->fd, (struct sockaddr *)&bound, &size))
		return false;
	port->number = ntohs(bound.sin6_port);
	return true;
}

int apiserver_port_open(struct apiserver_port *port, const struct invocation *call)
{
	const char *bind_address = invocation_text(call, "--bind-address");
	struct addrinfo *address;
	unsigned long long mark;
	int status = apiserver_port_parse(port, call);

	if (status)
		return status;
	if (RAND_bytes((unsigned char *)&mark, sizeof(mark)) != 1)
		return verb_cannot("no random numbers are available", "start the API server");
	snprintf(port->user_agent, sizeof(port->user_agent), "kedge/%llx", mark);
	if (bind_address && !invocation_has(call, "--address"))
		return verb_usage_error(call, "--bind-address needs --address.");
	if (!bind_address)
		bind_address = default_bind_address(port->host);
	address = resolve(bind_address, port->number);
	if (!address)
		return verb_usage_error(call, "--bind-address must be an IP address, not \"%s\".",
					bind_address);
	snprintf(port->bind_address, sizeof(port->bind_address), "%.45s", bind_address);
	if (!reserve(port, address))
		status = verb_cannot(strerror(errno), "listen on port %u of %s", port->number,
				     bind_address);
	freeaddrinfo(address);
	set_url(port);
	return status;
}

/* Replaces the socket without closing it.  After a failure, the port is unchanged. */
static bool move(struct apiserver_port *port, const char *bind_address, uint16_t number)
{
	struct addrinfo *address = resolve(bind_address, number);
	struct apiserver_port moved = *port;
	bool ok;

	moved.fd = 0;
	ok = address && reserve(&moved, address);
	if (address)
		freeaddrinfo(address);
	snprintf(moved.bind_address, sizeof(moved.bind_address), "%s", bind_address);
	if (ok)
		*port = moved;
	else
		apiserver_port_close(&moved);
	return ok;
}

bool apiserver_port_hand_over(struct apiserver_port *port, int *ret_fd)
{
	int fd = port->fd;

	/* Like Go, this adds IPv6 if the machine has it. */
	if (!strcmp(port->bind_address, "0.0.0.0") && move(port, "::", port->number))
		close(fd);
	fd = port->fd;
	if (!move(port, "127.0.0.1", 0))
		return false;
	*ret_fd = fd;
	return true;
}

void apiserver_port_close(struct apiserver_port *port)
{
	if (!port)
		return;
	if (port->fd > 0)
		close(port->fd);
	port->fd = 0;
}

/* --- the probe -------------------------------------------------------------------------------- */

bool apiserver_port_answers(const struct apiserver_port *port, const struct apiserver_files *files,
			    const char *target)
{
	const struct apiserver_call call = {.method = "GET", .target = target};

	return apiserver_request(port, files, &call, &BUFFER_INIT(0)) == 200;
}
