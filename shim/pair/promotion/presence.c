/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/promotion/presence.h"

#include "shim/base/clock.h"
#include "shim/net/host_port.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define API_PORT 6443

struct presence_attempt {
	struct sockaddr_storage address;
	socklen_t address_bytes;
	bool is_local;
	bool is_connecting; /* `fd` is open, and `result` is not known yet */
	int fd;
	enum presence result;
};

socklen_t presence_parse_virtual_ip(const char *text, struct sockaddr_storage *ret_address)
{
	char joined[HOST_PORT_BYTES];
	socklen_t size = addresses_to_socket(host_port_join(text, API_PORT, joined, sizeof(joined)),
					     ret_address);

	return size ? size : addresses_to_socket(text, ret_address);
}

static void begin(struct presence_attempt *attempt)
{
	attempt->result = PRESENCE_UNKNOWN;
	if (!attempt->address_bytes)
		return;
	attempt->is_local = addresses_is_local(&attempt->address, attempt->address_bytes);
	attempt->fd =
		socket(attempt->address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (attempt->fd < 0)
		return;
	attempt->is_connecting = !connect(attempt->fd, (struct sockaddr *)&attempt->address,
					  attempt->address_bytes) ||
				 errno == EINPROGRESS;
	if (attempt->is_connecting)
		return;
	if (errno == ENETUNREACH || errno == EHOSTUNREACH)
		attempt->result = PRESENCE_NO_ROUTE;
	close(attempt->fd);
}

/* Returns 0 if the connection was accepted, or else an errno value. */
static int await_connection(int fd, int64_t deadline_ns)
{
	struct pollfd waited = {.fd = fd, .events = POLLOUT};
	int ready, error = 0;
	socklen_t size = sizeof(error);

	do {
		int64_t left_ms = (deadline_ns - clock_now_ns(&clock_system)) / NS_PER_MS;

		ready = poll(&waited, 1, left_ms > 0 ? (int)left_ms : 0);
	} while (ready < 0 && errno == EINTR);
	if (!ready)
		return ETIMEDOUT;
	return ready < 0 || getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) ? errno : error;
}

static enum presence finish(const struct presence_attempt *attempt, int64_t deadline_ns)
{
	int error;

	if (!attempt->is_connecting)
		return attempt->result;
	error = await_connection(attempt->fd, deadline_ns);
	close(attempt->fd);
	switch (error) {
	case 0:
	case ECONNRESET:
		return PRESENCE_ANSWERS;
	case ECONNREFUSED:
		return attempt->is_local ? PRESENCE_LOCAL : PRESENCE_ANSWERS;
	case ETIMEDOUT:
	case EHOSTUNREACH:
		return PRESENCE_SILENT;
	case ENETUNREACH:
		return PRESENCE_NO_ROUTE;
	default:
		return PRESENCE_UNKNOWN;
	}
}

struct pair_presence presence_probe(const char peer[][PAIR_ADDRESS_BYTES], const char *virtual_ip)
{
	struct presence_attempt peers[TRANSPORT_ADDRESSES_MAX] = {0}, shared = {0};
	struct pair_presence presence = {0};
	int64_t deadline_ns;

	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && peer[i][0]; i++) {
		peers[i].address_bytes = addresses_to_socket(peer[i], &peers[i].address);
		begin(&peers[i]);
	}
	if (strcmp(virtual_ip, NO_VIRTUAL_IP) != 0) {
		shared.address_bytes = presence_parse_virtual_ip(virtual_ip, &shared.address);
		begin(&shared);
	}
	deadline_ns = clock_now_ns(&clock_system) + PRESENCE_WAIT_MS * NS_PER_MS;
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX; i++) {
		enum presence found = finish(&peers[i], deadline_ns);

		if (found > presence.peer)
			presence.peer = found;
	}
	presence.virtual_ip = finish(&shared, deadline_ns);
	/* If the address has left this machine during the probe, the peer may have taken it. */
	if (shared.is_local)
		presence.virtual_ip = addresses_is_local(&shared.address, shared.address_bytes)
					      ? PRESENCE_LOCAL
					      : PRESENCE_UNKNOWN;
	return presence;
}
