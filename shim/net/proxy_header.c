/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/proxy_header.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#define V1_BYTES_MAX 107
#define V1_FIELDS 6 /* PROXY, family, source, destination, source port, destination port */
#define V2_FIXED_BYTES 16
#define V2_LOCAL 0x20 /* version and command */
#define V2_PROXY 0x21
#define V2_TCP4 0x11 /* family and transport */
#define V2_TCP6 0x21

static const struct bytes v1_signature = BYTES_LITERAL("PROXY ");
static const struct bytes v2_signature = BYTES_LITERAL("\r\n\r\n\0\r\nQUIT\n");

/* The address and the port are in network byte order. */
static void set_client(struct proxy_header *header, int family, const void *address,
		       const void *port)
{
	struct sockaddr_in6 in6 = {.sin6_family = AF_INET6};
	struct sockaddr_in in = {.sin_family = AF_INET};

	if (family == AF_INET) {
		memcpy(&in.sin_addr, address, sizeof(in.sin_addr));
		memcpy(&in.sin_port, port, sizeof(in.sin_port));
		memcpy(&header->client, &in, sizeof(in));
	} else {
		memcpy(&in6.sin6_addr, address, sizeof(in6.sin6_addr));
		memcpy(&in6.sin6_port, port, sizeof(in6.sin6_port));
		memcpy(&header->client, &in6, sizeof(in6));
	}
}

static bool parse_port(const char *text, uint16_t *ret_port)
{
	char *end;
	unsigned long number = strtoul(text, &end, 10);

	*ret_port = htons((uint16_t)number);
	return *text >= '0' && *text <= '9' && !*end && number <= UINT16_MAX;
}

static bool parse_v1_line(char *line, struct proxy_header *header)
{
	struct in6_addr source, destination;
	uint16_t source_port, destination_port;
	char *fields[V1_FIELDS];
	int family;

	for (size_t i = 0; i < V1_FIELDS; i++)
		fields[i] = strsep(&line, " ");
	if (fields[1] && !strcmp(fields[1], "UNKNOWN"))
		return true;
	if (line || !fields[1] || !fields[V1_FIELDS - 1])
		return false;
	if (strcmp(fields[1], "TCP4") != 0 && strcmp(fields[1], "TCP6") != 0)
		return false;
	family = fields[1][3] == '4' ? AF_INET : AF_INET6;
	if (inet_pton(family, fields[2], &source) != 1 ||
	    inet_pton(family, fields[3], &destination) != 1 ||
	    !parse_port(fields[4], &source_port) || !parse_port(fields[5], &destination_port))
		return false;
	set_client(header, family, &source, &source_port);
	return true;
}

static enum proxy_header_state parse_v1(struct bytes input, struct proxy_header *header)
{
	size_t size = input.size < V1_BYTES_MAX ? input.size : V1_BYTES_MAX;
	const uint8_t *end = memmem(input.data, size, "\r\n", 2);
	char line[V1_BYTES_MAX];

	if (!end)
		return size < V1_BYTES_MAX ? PROXY_HEADER_INCOMPLETE : PROXY_HEADER_INVALID;
	size = (size_t)(end - input.data);
	memcpy(line, input.data, size);
	line[size] = 0;
	header->size = size + 2;
	return strlen(line) == size && parse_v1_line(line, header) ? PROXY_HEADER_COMPLETE
								   : PROXY_HEADER_INVALID;
}

static enum proxy_header_state parse_v2(struct bytes input, struct proxy_header *header)
{
	size_t address_bytes;
	uint8_t command, family;

	if (input.size < V2_FIXED_BYTES)
		return PROXY_HEADER_INCOMPLETE;
	command = input.data[12];
	family = input.data[13];
	header->size = V2_FIXED_BYTES + ((size_t)input.data[14] << 8 | input.data[15]);
	if ((command != V2_LOCAL && command != V2_PROXY) || header->size > PROXY_HEADER_BYTES_MAX)
		return PROXY_HEADER_INVALID;
	if (input.size < header->size)
		return PROXY_HEADER_INCOMPLETE;
	if (command == V2_LOCAL || (family != V2_TCP4 && family != V2_TCP6))
		return PROXY_HEADER_COMPLETE;
	address_bytes = family == V2_TCP4 ? sizeof(struct in_addr) : sizeof(struct in6_addr);
	if (header->size < V2_FIXED_BYTES + 2 * (address_bytes + sizeof(uint16_t)))
		return PROXY_HEADER_INVALID;
	set_client(header, family == V2_TCP4 ? AF_INET : AF_INET6, input.data + V2_FIXED_BYTES,
		   input.data + V2_FIXED_BYTES + 2 * address_bytes);
	return PROXY_HEADER_COMPLETE;
}

static bool may_start_with(struct bytes input, struct bytes signature)
{
	return !memcmp(input.data, signature.data,
		       input.size < signature.size ? input.size : signature.size);
}

enum proxy_header_state proxy_header_parse(struct bytes input, struct proxy_header *ret_header)
{
	*ret_header = (struct proxy_header){.client.ss_family = AF_UNSPEC};
	if (may_start_with(input, v1_signature))
		return parse_v1(input, ret_header);
	if (may_start_with(input, v2_signature))
		return parse_v2(input, ret_header);
	return PROXY_HEADER_ABSENT;
}
