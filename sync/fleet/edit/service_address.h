/* SPDX-License-Identifier: Apache-2.0 */
/* service_address.h - reads and replaces the cluster IPs and node ports of a stored Service.
 *
 * An address is an IP address or a port number, as text.
 * Ownership: results are in the workspace.  Pure. */
#ifndef SYNC_FLEET_EDIT_SERVICE_ADDRESS_H
#define SYNC_FLEET_EDIT_SERVICE_ADDRESS_H

#include "sync/fleet/edit/stored.h"

struct service_address {
	const char *text;
	const char *purpose; /* "IPv4", "IPv6", "health", or a port such as "80/TCP" */
	bool is_automatic;   /* The managedFields show that no client chose it. */
};

struct service_addresses {
	struct service_address *list;
	size_t count, capacity;
};

struct address_move {
	const char *from, *to;
};

static inline bool service_address_is_port(const char *address)
{
	return !strpbrk(address, ".:");
}

/* Each address occurs once. */
struct service_addresses service_addresses_of(struct workspace *work, struct bytes service);
/* A Service that is not protobuf is returned unchanged. */
struct bytes service_address_replace(struct workspace *work, struct bytes service,
				     const struct address_move *move);

#endif
