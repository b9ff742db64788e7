/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/transport/addresses.h"

#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool is_port(const char *text)
{
	size_t digits = strspn(text, "0123456789");
	long port = digits && digits <= 5 && !text[digits] ? strtol(text, NULL, 10) : 0;

	return port >= 1 && port <= 65535;
}

static bool is_address(const char *text)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
				       .ai_socktype = SOCK_STREAM};
	const char *colon = strrchr(text, ':');
	struct addrinfo *found = NULL;
	char host[64];
	size_t size = colon ? (size_t)(colon - text) : 0;
	bool is_quoted = size > 2 && text[0] == '[' && text[size - 1] == ']';

	if (!size || size >= sizeof(host) || !is_port(colon + 1))
		return false;
	snprintf(host, sizeof(host), "%.*s", (int)size - 2 * is_quoted, text + is_quoted);
	if (!strcmp(host, "0.0.0.0") || !strcmp(host, "::") ||
	    getaddrinfo(host, colon + 1, &hints, &found))
		return false;
	freeaddrinfo(found);
	return true;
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
