/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/kube/service_ranges.h"

#include "shim/base/slice.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

struct ip_network {
	int family;
	unsigned long bits;
	uint8_t address[sizeof(struct in6_addr)];
};

static bool take_network(struct bytes *list, struct ip_network *network)
{
	struct bytes cidr = slice_cut(list, ',');
	char text[SERVICE_RANGES_BYTES], *slash;

	snprintf(text, sizeof(text), "%.*s", (int)cidr.size, (const char *)cidr.data);
	slash = strchr(text, '/');
	if (!slash || !slash[1] || slash + 1 + strspn(slash + 1, "0123456789") != text + cidr.size)
		return false;
	*slash = 0;
	network->family = strchr(text, ':') ? AF_INET6 : AF_INET;
	network->bits = strtoul(slash + 1, NULL, 10);
	return network->bits <= (network->family == AF_INET ? 32U : 128U) &&
	       inet_pton(network->family, text, network->address) == 1;
}

struct service_ranges service_ranges_parse(struct bytes text)
{
	struct service_ranges ranges = {0};
	struct ip_network network;

	if (!text.size || text.size >= sizeof(ranges.text))
		return ranges;
	for (struct bytes rest = text; rest.size;)
		if (!take_network(&rest, &network))
			return ranges;
	memcpy(ranges.text, text.data, text.size);
	return ranges;
}

static bool contains(const struct ip_network *network, const char *text)
{
	uint8_t address[sizeof(network->address)];

	if (inet_pton(network->family, text, address) != 1)
		return false;
	for (size_t bit = 0; bit < network->bits; bit++)
		if ((address[bit / 8] ^ network->address[bit / 8]) & 0x80U >> bit % 8)
			return false;
	return true;
}

bool service_ranges_exclude(const struct service_ranges *ranges, const char *address)
{
	struct ip_network network;

	for (struct bytes rest = bytes_of_string(ranges->text); rest.size;)
		if (take_network(&rest, &network) && contains(&network, address))
			return false;
	return ranges->text[0] != 0;
}
