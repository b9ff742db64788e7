/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/enrol/name.h"

#include "shim/net/host_port.h"
#include "sync/enrol/problem.h"

#include <arpa/inet.h>
#include <stdio.h>

/* Bytes of what is wrong that are shown. */
#define SHOWN(bytes) (int)((bytes).size > 70 ? 70 : (bytes).size), (const char *)(bytes).data

static bool is_word(uint8_t byte)
{
	return (byte >= 'a' && byte <= 'z') || (byte >= '0' && byte <= '9');
}

static const char *wrong_with_name(struct bytes name)
{
	if (!name.size)
		return "the name is empty";
	if (name.size > ENROL_NAME_BYTES_MAX)
		return "the name has more than 63 characters";
	for (size_t i = 0; i < name.size; i++)
		if (!is_word(name.data[i]) && name.data[i] != '-')
			return name.data[i] >= 'A' && name.data[i] <= 'Z'
				       ? "the name has upper-case letters"
				       : "the name has characters other than a-z, 0-9 and -";
	if (name.data[0] == '-' || name.data[name.size - 1] == '-')
		return "the name begins or ends with -";
	if (bytes_equal(name, BYTES_LITERAL("hub")) ||
	    bytes_equal(name, BYTES_LITERAL("kedge-hub")))
		return "the name is reserved for the hub";
	return NULL;
}

bool site_name_is_valid(struct bytes name, char problem[ENROL_PROBLEM_BYTES])
{
	const char *wrong = wrong_with_name(name);

	if (!wrong)
		return true;
	problem_say(problem, ERR_MALFORMED,
		    "invalid site name \"%.*s\": %s. Use 1 to 63 characters from a-z, 0-9 and -, "
		    "for example store-12",
		    SHOWN(name), wrong);
	return false;
}

bool site_name_is_reserved(const char *name)
{
	static const char *const reserved[] = {"pair", "clock", "peer",	    "linked",
					       "held", "due",	"siblings", "journal"};

	for (size_t i = 0; i < sizeof(reserved) / sizeof(*reserved); i++)
		if (!strcmp(name, reserved[i]))
			return true;
	return false;
}

/* --- addresses -------------------------------------------------------------------------------- */

static bool is_v6(struct bytes text)
{
	char copy[INET6_ADDRSTRLEN];
	uint8_t address[16];

	if (text.size >= sizeof(copy) || memchr(text.data, 0, text.size))
		return false;
	memcpy(copy, text.data, text.size);
	copy[text.size] = 0;
	return inet_pton(AF_INET6, copy, address) == 1;
}

static bool is_host(struct bytes text)
{
	if (!text.size || text.data[0] == '-' || text.data[0] == '.')
		return false;
	for (size_t i = 0; i < text.size; i++) {
		uint8_t byte = text.data[i];

		if (!is_word(byte) && !(byte >= 'A' && byte <= 'Z') && byte != '-' && byte != '.' &&
		    byte != '_')
			return false;
	}
	return true;
}

static bool is_address(struct bytes text)
{
	const struct host_port parts = host_port_split(text);

	return text.size <= ENROL_ADDRESS_BYTES_MAX && parts.number > 0 &&
	       (parts.is_bracketed ? is_v6(parts.host) : is_host(parts.host));
}

bool hub_address_is_valid(struct bytes address, char problem[ENROL_PROBLEM_BYTES])
{
	if (is_address(address))
		return true;
	problem_say(problem, ERR_MALFORMED,
		    "invalid hub address \"%.*s\". Use the host:port at which sites reach the hub, "
		    "for example hub.example.com:2390 or [2001:db8::1]:2390",
		    SHOWN(address));
	return false;
}
