/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/host_port.h"

#include <arpa/inet.h>
#include <stdio.h>

static int port_number(struct bytes digits)
{
	int number = 0;

	if (!digits.size || digits.size > strlen("65535"))
		return -1;
	for (size_t i = 0; i < digits.size; i++) {
		if (digits.data[i] < '0' || digits.data[i] > '9')
			return -1;
		number = number * 10 + (digits.data[i] - '0');
	}
	return number <= UINT16_MAX ? number : -1;
}

struct host_port host_port_split(struct bytes text)
{
	bool may_have_port = text.size && text.data[text.size - 1] != ']';
	const uint8_t *colon = may_have_port ? memrchr(text.data, ':', text.size) : NULL;
	size_t size = colon ? (size_t)(colon - text.data) : text.size;
	struct host_port parts = {.host = bytes_of(text.data, size)};

	if (colon)
		parts.port = bytes_of(colon + 1, text.size - size - 1);
	parts.number = port_number(parts.port);
	parts.is_bracketed = size >= 2 && text.data[0] == '[' && text.data[size - 1] == ']';
	if (parts.is_bracketed)
		parts.host = bytes_of(text.data + 1, size - 2);
	for (size_t i = 0; i < parts.host.size; i++)
		if (strchr(parts.is_bracketed ? "[]" : "[]:", parts.host.data[i]))
			parts.is_ambiguous = true;
	return parts;
}

char *host_port_join(const char *host, unsigned port, char *text, size_t text_bytes)
{
	snprintf(text, text_bytes, strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);
	return text;
}

unsigned host_port_of_socket(const struct sockaddr_storage *address, char host[INET6_ADDRSTRLEN])
{
	const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)address;
	const struct sockaddr_in *four = (const struct sockaddr_in *)address;

	if (address->ss_family == AF_INET6) {
		inet_ntop(AF_INET6, &six->sin6_addr, host, INET6_ADDRSTRLEN);
		return ntohs(six->sin6_port);
	}
	inet_ntop(AF_INET, &four->sin_addr, host, INET6_ADDRSTRLEN);
	return ntohs(four->sin_port);
}
