/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/system/k3s_address.h"

#include "deploy/machine/system/k3s.h"

#include <arpa/inet.h>
#include <fnmatch.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>

bool k3s_ipv4_setting(const char *name, char ret_value[HOST_VALUE_BYTES])
{
	char list[HOST_VALUE_BYTES], *rest = list;
	const char *element;

	if (!k3s_setting("k3s", name, list))
		return false;
	while ((element = strsep(&rest, ", "))) {
		if (element[0] && !strchr(element, ':')) {
			snprintf(ret_value, HOST_VALUE_BYTES, "%s", element);
			return true;
		}
	}
	return false;
}

bool k3s_uses_flannel(void)
{
	char backend[HOST_VALUE_BYTES];

	return !k3s_setting("k3s", "flannel-backend", backend) || strcmp(backend, "none") != 0;
}

/* The kernel lists the route with the lowest metric first.  An unreachable route has "*". */
static bool find_default_route(char ret_interface[IF_NAMESIZE])
{
	char line[256], name[IF_NAMESIZE], mask[9];
	FILE *routes = fopen("/proc/net/route", "re");
	bool found = false;

	if (!routes)
		return false;
	while (!found && fgets(line, sizeof(line), routes))
		found = sscanf(line, "%15s %*s %*s %*s %*s %*s %*s %8s", name, mask) == 2 &&
			!strcmp(mask, "00000000") && name[0] != '*';
	fclose(routes);
	if (found)
		memcpy(ret_interface, name, sizeof(name));
	return found;
}

/* Returns 0 for a tunnel and for the network of containers or guests, and 2 for a connected LAN. */
static int rank_interface(const struct ifaddrs *entry)
{
	static const char *const internal[] = {"cni*",	  "flannel*", "kube-*",	 "cilium*",
					       "vxlan.*", "veth*",    "docker*", "br-????????????",
					       "podman*", "virbr*",   "lx?br*"};

	for (size_t i = 0; i < sizeof(internal) / sizeof(*internal); i++)
		if (!fnmatch(internal[i], entry->ifa_name, 0))
			return 0;
	if (!(entry->ifa_flags & IFF_UP) ||
	    (entry->ifa_flags & (IFF_LOOPBACK | IFF_POINTOPOINT | IFF_NOARP)))
		return 0;
	return entry->ifa_flags & IFF_RUNNING ? 2 : 1;
}

/* Finds this address, or else the first one of this interface, or the best one if both are "". */
static struct k3s_address find_address(const char *address, const char *interface)
{
	struct k3s_address best = {0}, next = {0};
	struct ifaddrs *entries;
	int best_rank = 0, rank;

	if (getifaddrs(&entries))
		return best;
	for (const struct ifaddrs *entry = entries; entry; entry = entry->ifa_next) {
		const struct sockaddr_in *own = (const void *)entry->ifa_addr;

		if (!own || own->sin_family != AF_INET)
			continue;
		inet_ntop(AF_INET, &own->sin_addr, next.address, sizeof(next.address));
		snprintf(next.interface, sizeof(next.interface), "%.*s",
			 (int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
		if (address[0])
			rank = !strcmp(next.address, address);
		else if (!strncmp(next.address, "169.254.", strlen("169.254.")))
			rank = 0;
		else if (interface[0])
			rank = !strcmp(next.interface, interface);
		else
			rank = rank_interface(entry);
		if (rank > best_rank) {
			best_rank = rank;
			best = next;
		}
	}
	freeifaddrs(entries);
	return best;
}

struct k3s_address k3s_address_choose(void)
{
	char address[HOST_VALUE_BYTES] = "", interface[HOST_VALUE_BYTES] = "";
	char ranges[HOST_VALUE_BYTES], routed[IF_NAMESIZE] = "";
	const bool has_ipv6 = k3s_setting("k3s", "cluster-cidr", ranges) && strchr(ranges, ':');
	struct k3s_address chosen = {0};

	if (has_ipv6 && !strchr(ranges, '.'))
		return chosen;
	/* An IPv6 address without an IPv4 one remains in `address`, and matches nothing. */
	if (k3s_setting("k3s", "node-ip", address))
		(void)k3s_ipv4_setting("node-ip", address);
	(void)k3s_setting("k3s", "flannel-iface", interface);
	if (interface[0] || find_default_route(routed))
		return find_address(address, interface[0] ? interface : routed);
	chosen = find_address(address, "");
	if (!chosen.address[0])
		return chosen;
	/* With two address families, k3s takes both addresses from the interface. */
	chosen.lacks_node_ip = !address[0] && !has_ipv6;
	chosen.lacks_interface = k3s_uses_flannel() || (!address[0] && has_ipv6);
	return chosen;
}

/* A k3s that release 0.5.0 has set up has only the second file. */
bool k3s_has_lost_address(char ret_address[HOST_VALUE_BYTES])
{
	return (host_setting_find(K3S_RUNNING_ADDRESS, "node-ip", ret_address) ||
		host_setting_find(K3S_RUNNING_COPY, "node-ip", ret_address)) &&
	       ret_address[0] && !find_address(ret_address, "").address[0];
}
