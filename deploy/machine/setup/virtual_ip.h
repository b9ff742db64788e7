/* SPDX-License-Identifier: Apache-2.0 */
/* virtual_ip.h - the address that keepalived moves between the machines of a pair.
 *
 * Threads and errors: see setup.h.  Limits: IPv4 only. */
#ifndef DEPLOY_MACHINE_SETUP_VIRTUAL_IP_H
#define DEPLOY_MACHINE_SETUP_VIRTUAL_IP_H

#include "deploy/machine/setup/control_plane.h"
#include "deploy/machine/setup/managed_files.h"

#include <net/if.h>
#include <netinet/in.h>

#define VRRP_ID_MAX 255U
#define VRRP_INTERVAL_CS 50

struct virtual_ip {
	char address[INET_ADDRSTRLEN];	   /* "": there is none */
	char own_address[INET_ADDRSTRLEN]; /* of this machine, in the same network */
	char interface[IF_NAMESIZE];
	uint32_t netmask; /* in host byte order */
	unsigned router_id;
};

/* Finds the interface whose network contains the address, and checks for keepalived and curl.
 * A `router_id` of 0 selects the default. */
bool virtual_ip_locate(const char *address, int router_id, struct virtual_ip *ip);
/* Adds the files of keepalived, which are empty without an address. */
void virtual_ip_describe(struct setup *setup, const struct virtual_ip *ip,
			 const struct control_plane *kube, struct managed_files *files);

#endif
