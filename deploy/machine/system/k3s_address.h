/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_address.h - the IPv4 address and the interface with which k3s starts on this machine.
 *
 * k3s takes its address from node-ip, or else from flannel-iface, or else from the interface of the
 * default route.  Its flannel ignores node-ip.  k3s exits if either of them needs the default route
 * and there is none, and it never notices that the address has changed.
 *
 * Ownership: results are values.  Threads: any. */
#ifndef DEPLOY_MACHINE_SYSTEM_K3S_ADDRESS_H
#define DEPLOY_MACHINE_SYSTEM_K3S_ADDRESS_H

#include "deploy/machine/system/k3s_settings.h"

#include <net/if.h>
#include <netinet/in.h>

#define K3S_NETWORK_COMMAND "/kedge k3s network" /* follows the directory of the program */
/* That command records the address here, as node-ip.  systemd removes the file when k3s stops. */
#define K3S_RUNNING_ADDRESS "/run/kedge-k3s/address.yaml"

struct k3s_address {
	char address[INET_ADDRSTRLEN]; /* "": the machine has none that fits the settings */
	char interface[IF_NAMESIZE];
	/* These are set if k3s needs the setting, because there is no default route. */
	bool lacks_node_ip;
	bool lacks_interface;
};

/* Without a default route or a setting, it chooses the address of a local network. */
struct k3s_address k3s_address_choose(void);
/* Whether k3s was started with an address that the machine does not have. */
bool k3s_has_lost_address(char ret_address[HOST_VALUE_BYTES]);

/* Returns the IPv4 element of a setting that can have one for each address family. */
bool k3s_ipv4_setting(const char *name, char ret_value[HOST_VALUE_BYTES]);
bool k3s_uses_flannel(void);

#endif
