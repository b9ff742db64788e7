/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/subnet.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#define SEPARATORS ", \t"
#define V4_PREFIX_BITS 96 /* of ::ffff:0:0/96, in which IPv4 addresses are stored */

struct subnet {
	struct in6_addr address;
	unsigned long bits;
};

static bool parse_address(const char *text, struct in6_addr *ret_address)
{
	*ret_address = (struct in6_addr){.s6_addr = {[10] = 0xff, [11] = 0xff}};
	return inet_pton(AF_INET, text, ret_address->s6_addr + V4_PREFIX_BITS / 8) == 1 ||
	       inet_pton(AF_INET6, text, ret_address) == 1;
}

static bool parse_subnet(struct bytes text, struct subnet *ret_subnet)
{
	char copy[INET6_ADDRSTRLEN + sizeof("/128")];
	char *slash, *end;

	if (text.size >= sizeof(copy))
		return false;
	memcpy(copy, text.data, text.size);
	copy[text.size] = 0;
	ret_subnet->bits = 128;
	slash = strchr(copy, '/');
	if (slash) {
		*slash = 0;
		ret_subnet->bits = strtoul(slash + 1, &end, 10);
		if (slash[1] < '0' || slash[1] > '9' || *end || ret_subnet->bits > 128)
			return false;
		if (!strchr(copy, ':'))
			ret_subnet->bits += V4_PREFIX_BITS;
	}
	return ret_subnet->bits <= 128 && parse_address(copy, &ret_subnet->address);
}

bool subnet_is_address(const char *text)
{
	struct in6_addr address;

	return parse_address(text, &address);
}

bool subnet_contains(struct bytes text, const char *address_text)
{
	struct in6_addr address;
	struct subnet subnet;
	size_t whole, rest;

	if (!parse_subnet(text, &subnet) || !parse_address(address_text, &address))
		return false;
	if (IN6_IS_ADDR_V4MAPPED(&address) && subnet.bits < V4_PREFIX_BITS)
		return false; /* "::/0" covers no IPv4 address */
	whole = subnet.bits / 8;
	rest = subnet.bits % 8;
	if (memcmp(address.s6_addr, subnet.address.s6_addr, whole) != 0)
		return false;
	return !rest || !((address.s6_addr[whole] ^ subnet.address.s6_addr[whole]) >> (8 - rest));
}

bool subnet_list_next(const char **list, struct bytes *ret_item)
{
	const char *start = *list + strspn(*list, SEPARATORS);
	size_t size = strcspn(start, SEPARATORS);

	*list = start + size;
	*ret_item = bytes_of(start, size);
	return size > 0;
}

bool subnet_list_is_valid(const char *list)
{
	struct subnet subnet;
	struct bytes item;

	while (subnet_list_next(&list, &item))
		if (!parse_subnet(item, &subnet))
			return false;
	return true;
}

bool subnet_list_contains(const char *list, const char *address)
{
	struct bytes item;

	while (subnet_list_next(&list, &item))
		if (subnet_contains(item, address))
			return true;
	return false;
}
