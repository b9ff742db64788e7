/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/inherit.h"

#include "shim/net/host_port.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

static int option_of(int fd, int level, int name)
{
	int value = 0;
	socklen_t size = sizeof(value);

	return getsockopt(fd, level, name, &value, &size) ? -1 : value;
}

bool inherited_add(struct inherited_sockets *sockets, int fd)
{
	if (sockets->count == INHERITED_SOCKETS_MAX ||
	    option_of(fd, SOL_SOCKET, SO_TYPE) != SOCK_STREAM ||
	    option_of(fd, SOL_SOCKET, SO_ACCEPTCONN) != 1)
		return false;
	sockets->fds[sockets->count++] = fd;
	return true;
}

static bool is_same_in6(int fd, const struct sockaddr_in6 *have, const struct sockaddr *wanted)
{
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)(const void *)wanted;
	const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)wanted;

	if (wanted->sa_family == AF_INET)
		return have->sin6_port == in->sin_port && in->sin_addr.s_addr == INADDR_ANY &&
		       IN6_IS_ADDR_UNSPECIFIED(&have->sin6_addr) &&
		       option_of(fd, IPPROTO_IPV6, IPV6_V6ONLY) == 0;
	return wanted->sa_family == AF_INET6 && have->sin6_port == in6->sin6_port &&
	       IN6_ARE_ADDR_EQUAL(&have->sin6_addr, &in6->sin6_addr) &&
	       have->sin6_scope_id == in6->sin6_scope_id;
}

static bool is_same(int fd, const struct sockaddr_storage *have, const struct sockaddr *wanted)
{
	const struct sockaddr_in *in = (const struct sockaddr_in *)(const void *)wanted;
	const struct sockaddr_in *have_in = (const struct sockaddr_in *)have;

	switch (have->ss_family) {
	case AF_INET:
		return wanted->sa_family == AF_INET && have_in->sin_port == in->sin_port &&
		       have_in->sin_addr.s_addr == in->sin_addr.s_addr;
	case AF_INET6:
		return is_same_in6(fd, (const struct sockaddr_in6 *)have, wanted);
	case AF_UNIX:
		return wanted->sa_family == AF_UNIX &&
		       !strcmp(((const struct sockaddr_un *)have)->sun_path,
			       ((const struct sockaddr_un *)(const void *)wanted)->sun_path);
	default:
		return false;
	}
}

int inherited_take(struct inherited_sockets *sockets, const struct sockaddr *address)
{
	for (size_t i = 0; i < sockets->count; i++) {
		struct sockaddr_storage have = {0};
		socklen_t size = sizeof(have) - 1; /* a path keeps its final zero */
		int fd = sockets->fds[i];

		if (getsockname(fd, (struct sockaddr *)&have, &size) ||
		    !is_same(fd, &have, address))
			continue;
		sockets->fds[i] = sockets->fds[--sockets->count];
		return fd;
	}
	return -1;
}

void inherited_text(int fd, char text[INHERITED_TEXT_BYTES])
{
	struct sockaddr_storage address = {0};
	socklen_t size = sizeof(address) - 1;
	char host[INET6_ADDRSTRLEN] = "?";

	snprintf(text, INHERITED_TEXT_BYTES, "descriptor %d", fd);
	if (getsockname(fd, (struct sockaddr *)&address, &size))
		return;
	if (address.ss_family == AF_UNIX) {
		snprintf(text, INHERITED_TEXT_BYTES, "%s",
			 ((const struct sockaddr_un *)&address)->sun_path);
	} else if (address.ss_family == AF_INET || address.ss_family == AF_INET6) {
		host_port_join(host, host_port_of_socket(&address, host), text,
			       INHERITED_TEXT_BYTES);
	}
}

void inherited_fini(struct inherited_sockets *sockets)
{
	while (sockets->count)
		close(sockets->fds[--sockets->count]);
}
