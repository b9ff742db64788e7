/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/transport/addresses.h"

#include "shim/base/slice.h"
#include "shim/net/host_port.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

socklen_t addresses_to_socket(const char *text, struct sockaddr_storage *ret_place)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
				       .ai_socktype = SOCK_STREAM};
	const struct host_port parts = host_port_split(bytes_of_string(text));
	struct addrinfo *found = NULL;
	socklen_t size;
	char host[64];

	snprintf(host, sizeof(host), "%.*s", (int)parts.host.size, (const char *)parts.host.data);
	if (parts.number < 0 || parts.host.size >= sizeof(host) ||
	    getaddrinfo(host, (const char *)parts.port.data, &hints, &found))
		return 0;
	size = found->ai_addrlen;
	memcpy(ret_place, found->ai_addr, size);
	freeaddrinfo(found);
	return size;
}

/* bind() alone proves nothing, because ip_nonlocal_bind is common next to keepalived.  The kernel
 * routes from an IPv4 address only if it is local, and picks a local IPv6 address as the source for
 * itself.  No datagram is sent. */
bool addresses_is_local(const struct sockaddr_storage *place, socklen_t place_bytes)
{
	char wanted[INET6_ADDRSTRLEN], found[INET6_ADDRSTRLEN] = "";
	int fd = socket(place->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_storage source = {0};
	socklen_t size = sizeof(source);
	struct sockaddr_in ipv4;

	if (fd < 0)
		return false;
	memcpy(&ipv4, place, sizeof(ipv4));
	ipv4.sin_port = 0;
	if ((ipv4.sin_family != AF_INET || !bind(fd, (struct sockaddr *)&ipv4, sizeof(ipv4))) &&
	    !connect(fd, (const struct sockaddr *)place, place_bytes) &&
	    !getsockname(fd, (struct sockaddr *)&source, &size))
		host_port_of_socket(&source, found);
	close(fd);
	host_port_of_socket(place, wanted);
	return !strcmp(wanted, found);
}

static bool is_address(const char *text)
{
	const struct host_port parts = host_port_split(bytes_of_string(text));
	struct sockaddr_storage place;

	return parts.number > 0 && !slice_is(parts.host, "0.0.0.0") &&
	       !slice_is(parts.host, "::") && addresses_to_socket(text, &place);
}

bool addresses_add(struct addresses *addresses, const char *address)
{
	if (!is_address(address))
		return false;
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX; i++) {
		if (!addresses->list[i][0])
			snprintf(addresses->list[i], PAIR_ADDRESS_BYTES, "%s", address);
		if (!strcmp(addresses->list[i], address))
			return true;
	}
	return false;
}

bool addresses_add_all(struct addresses *addresses, const char more[][PAIR_ADDRESS_BYTES])
{
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX && more[i][0]; i++)
		if (!addresses_add(addresses, more[i]))
			return false;
	return true;
}

bool addresses_parse(const char *text, struct addresses *ret_addresses,
		     char problem[PAIR_PROBLEM_BYTES])
{
	struct addresses addresses = {0};

	while (text && *text) {
		size_t size = strcspn(text, ",");
		char one[PAIR_ADDRESS_BYTES];

		snprintf(one, sizeof(one), "%.*s", (int)size, text);
		if (!is_address(one)) {
			snprintf(problem, PAIR_PROBLEM_BYTES,
				 "cannot use \"%s\" as --address: the other member needs an IP "
				 "address"
				 " and port to connect to, such as 10.0.0.1:2392 or [fd00::1]:2392",
				 one);
			return false;
		}
		if (!addresses_add(&addresses, one)) {
			snprintf(problem, PAIR_PROBLEM_BYTES,
				 "cannot use --address: a member has at most %d addresses",
				 TRANSPORT_ADDRESSES_MAX);
			return false;
		}
		text += size + (text[size] == ',');
	}
	*ret_addresses = addresses;
	return true;
}

size_t addresses_list(const char addresses[][PAIR_ADDRESS_BYTES],
		      const char *ret_list[TRANSPORT_ADDRESSES_MAX + 1])
{
	size_t count = 0;

	for (; count < TRANSPORT_ADDRESSES_MAX && addresses[count][0]; count++)
		ret_list[count] = addresses[count];
	ret_list[count] = NULL;
	return count;
}
