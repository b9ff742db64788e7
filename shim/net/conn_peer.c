/* SPDX-License-Identifier: Apache-2.0 */
/* The address of a connection's client: from the socket, or from a PROXY protocol header.
 *
 * The header is optional, so that a load balancer can be reconfigured while the server runs.  This
 * is safe because the address is only reported; no permission depends on it. */
#include "shim/net/conn_internal.h"

#include "shim/net/host_port.h"
#include "shim/net/proxy_header.h"
#include "shim/net/subnet.h"

#include <arpa/inet.h>
#include <stdio.h>

/* Formats as Go does: an IPv4-mapped address has no IPv6 prefix. */
static void set_address(struct conn *conn, const struct sockaddr_storage *storage,
			char host[INET6_ADDRSTRLEN])
{
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)storage;
	unsigned port = host_port_of_socket(storage, host);

	if (storage->ss_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&in6->sin6_addr))
		inet_ntop(AF_INET, in6->sin6_addr.s6_addr + 12, host, INET6_ADDRSTRLEN);
	host_port_join(host, port, conn->address, sizeof(conn->address));
}

void conn_find_peer(struct conn *conn)
{
	const struct proxy_protocol_config *config = &conn->origin.served->proxy_protocol;
	struct sockaddr_storage storage = {0};
	int size = sizeof(storage);
	char host[INET6_ADDRSTRLEN] = "";

	snprintf(conn->address, sizeof(conn->address), "@"); /* Go's name for a unix client */
	if (conn->origin.is_unix)
		return;
	if (uv_tcp_getpeername(&conn->socket.tcp, (struct sockaddr *)&storage, &size))
		return; /* The peer has disconnected, which the first read reports. */
	set_address(conn, &storage, host);
	if (!config->subnets)
		return;
	conn->expects_proxy_header = true;
	conn->is_trusted_proxy = subnet_list_contains(config->subnets, host);
	conn->proxy_header = BUFFER_INIT(PROXY_HEADER_BYTES_MAX);
}

static bool reject(struct conn *conn, const char *reason)
{
	conn_reject(conn, reason);
	conn_drop(conn);
	return false;
}

bool conn_take_proxy_header(struct conn *conn, struct bytes *input)
{
	size_t before = conn->proxy_header.size, room = PROXY_HEADER_BYTES_MAX - before;
	struct bytes received = *input;
	enum proxy_header_state state;
	struct proxy_header header;
	char host[INET6_ADDRSTRLEN];

	if (!before && proxy_header_parse(received, &header) == PROXY_HEADER_ABSENT) {
		conn->expects_proxy_header = false;
		return true;
	}
	if (!conn->is_trusted_proxy)
		return reject(conn, conn->origin.served->proxy_protocol.untrusted_error);
	if (received.size > room)
		received.size = room;
	if (!buffer_append(&conn->proxy_header, received))
		return reject(conn, "out of memory");
	state = proxy_header_parse(buffer_bytes(&conn->proxy_header), &header);
	if (state == PROXY_HEADER_INCOMPLETE)
		return false;
	if (state != PROXY_HEADER_COMPLETE)
		return reject(conn, "the PROXY protocol header is malformed or too long");
	if (header.client.ss_family != AF_UNSPEC)
		set_address(conn, &header.client, host);
	conn->expects_proxy_header = false;
	buffer_fini(&conn->proxy_header);
	*input = bytes_of(input->data + (header.size - before),
			  input->size - (header.size - before));
	return input->size > 0;
}
