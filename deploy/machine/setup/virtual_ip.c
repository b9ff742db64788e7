/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/virtual_ip.h"

#include "deploy/machine/doctor/failover_check.h"
#include "deploy/machine/doctor/setup_check.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <string.h>
#include <unistd.h>

#define SCRIPT_FILE "/etc/keepalived/virtual-ip.sh"

static uint32_t number_of(const struct sockaddr *address)
{
	struct sockaddr_in copy;

	memcpy(&copy, address, sizeof(copy));
	return ntohl(copy.sin_addr.s_addr);
}

/* Returns the netmask of the smallest network with another address of this machine, or 0. */
static uint32_t find_network(const struct ifaddrs *entry, uint32_t wanted, struct virtual_ip *ip)
{
	uint32_t best_mask = 0;

	for (; entry; entry = entry->ifa_next) {
		uint32_t own, mask;

		if (!entry->ifa_addr || entry->ifa_addr->sa_family != AF_INET ||
		    (entry->ifa_flags & IFF_LOOPBACK))
			continue;
		own = number_of(entry->ifa_addr);
		mask = number_of(entry->ifa_netmask);
		if (own == wanted || ((own ^ wanted) & mask) || mask <= best_mask)
			continue;
		best_mask = mask;
		inet_ntop(AF_INET, &(struct in_addr){htonl(own)}, ip->own_address,
			  sizeof(ip->own_address));
		snprintf(ip->interface, sizeof(ip->interface), "%.*s",
			 (int)strcspn(entry->ifa_name, ":"), entry->ifa_name);
	}
	return best_mask;
}

bool virtual_ip_locate(const char *address, int router_id, struct virtual_ip *ip)
{
	struct ifaddrs *entries;
	struct in_addr parsed;
	uint32_t wanted, mask;

	if (inet_pton(AF_INET, address, &parsed) != 1)
		return setup_fail("the virtual IP must be an IPv4 address without a prefix length, "
				  "such as 10.0.0.10, but it is \"%.80s\"",
				  address);
	if (getifaddrs(&entries))
		return setup_fail("cannot list the network interfaces: %s", strerror(errno));
	wanted = ntohl(parsed.s_addr);
	mask = find_network(entries, wanted, ip);
	freeifaddrs(entries);
	if (!mask || !(wanted & ~mask) || !~(wanted | mask))
		return setup_fail(
			"the virtual IP %s is not a free address in a network of this machine. "
			"Both machines need addresses of their own in its network. If the network "
			"has changed, pass a new address with --virtual-ip",
			address);
	snprintf(ip->address, sizeof(ip->address), "%s", address);
	ip->netmask = mask;
	/* A peer with release 0.5.0 derives the same default.  0 is not a valid ID. */
	ip->router_id = wanted & VRRP_ID_MAX ? wanted & VRRP_ID_MAX : VRRP_ID_MAX;
	if (router_id)
		ip->router_id = (unsigned)router_id;
	if (access("/usr/sbin/keepalived", X_OK) || access(CURL, X_OK))
		return setup_fail("a pair needs keepalived and curl for its virtual IP. Run "
				  "`apt-get install keepalived curl`, do the same with dnf or "
				  "zypper, or add them to the system's image");
	return true;
}

/* flannel ignores node-ip.  Since 0.28, it prefers a permanent address to one from DHCP, but skips
 * a deprecated one.  keepalived can deprecate only IPv6 addresses, so this script does it.
 *
 * `ip address change` would create the address again if keepalived had just removed it.  The lock
 * makes the call for that removal wait, so that it cleans up. */
static const char script[] =
	"# Usage: sh " SCRIPT_FILE " INTERFACE ADDRESS check|mark|release\n"
	"case $3 in\n"
	"check) # Succeeds while this machine is in the network of the virtual IP.\n"
	"  ip route show table all dev \"$1\" scope link match \"$2\" | grep -qv ^default ;;\n"
	"mark) # Keeps flannel from choosing the virtual IP.\n"
	"  umask 077 && exec 9>/run/kedge-virtual-ip.lock && flock 9\n"
	"  [ -z \"$(ip address show dev \"$1\" to \"$2\")\" ] ||\n"
	"    ip address change \"$2/32\" dev \"$1\" preferred_lft 0 ;;\n"
	"release) # Removes what a late call of mark has left.\n"
	"  umask 077 && exec 9>/run/kedge-virtual-ip.lock && flock 9\n"
	"  ip address flush to \"$2\" deprecated ;;\n"
	"esac\n";

static void describe_service(const struct virtual_ip *ip, struct managed_files *files)
{
	struct managed_file *helper = managed_files_add(files, SCRIPT_FILE, NULL);
	struct managed_file *unit = managed_files_add(files, KEEPALIVED_UNIT_DROP_IN, NULL);

	if (!ip->address[0])
		return;
	managed_file_print(helper, "%s", script);
	managed_file_print(
		unit,
		"[Unit]\n"
		"StartLimitIntervalSec=0\n\n"
		"[Service]\n"
		"Restart=always\n"
		"RestartSec=2s\n"
		"# After a crash, both machines would otherwise have the virtual IP.\n"
		"ExecStopPost=-/bin/sh -c 'ip address delete %s/32 dev %s 2>/dev/null'\n",
		ip->address, ip->interface);
}

static void print_check(struct managed_file *file, const char *name, const char *arguments,
			int weight)
{
	managed_file_print(file,
			   "vrrp_script %s {\n"
			   "    script \"" CURL " %s\"\n"
			   "    interval 1\n"
			   "    timeout 3\n"
			   "    fall 1\n"
			   "    rise 1\n"
			   "    weight %d\n"
			   "}\n",
			   name, arguments, weight);
}

/* The address is a /32, so that it never becomes the source of this machine's own connections.
 * Without the check "network", any address on the interface would let keepalived hold it, even a
 * link-local one after the DHCP lease has ended. */
static void print_instance(struct managed_file *file, const struct virtual_ip *ip, bool has_disk)
{
	char call[128];

	snprintf(call, sizeof(call), "/bin/sh " SCRIPT_FILE " %s %s", ip->interface, ip->address);
	managed_file_print(file,
			   "vrrp_script network {\n"
			   "    script \"%s check\"\n"
			   "    interval 2\n"
			   "    timeout 30\n"
			   "    fall 2\n"
			   "}\n"
			   "vrrp_instance api {\n"
			   "    version 3\n"
			   "    state BACKUP\n"
			   "    interface %s\n"
			   "    virtual_router_id %u\n"
			   "    priority 100\n"
			   "    advert_int %g\n"
			   "    garp_master_refresh 1\n"
			   "    virtual_ipaddress {\n"
			   "        %s/32\n"
			   "    }\n",
			   call, ip->interface, ip->router_id, VRRP_INTERVAL_CS / 100.0,
			   ip->address);
	managed_file_print(file,
			   "    notify_master \"%s mark\"\n"
			   "    notify_backup \"%s release\"\n"
			   "    notify_fault \"%s release\"\n"
			   "    track_script {\n"
			   "        network\n"
			   "        api\n"
			   "%s"
			   "    }\n"
			   "}\n",
			   call, call, call, has_disk ? "        disk\n" : "");
}

/* docs/how-to/set-up-keepalived.md explains the checks "api" and "disk". */
void virtual_ip_describe(struct setup *setup, const struct virtual_ip *ip,
			 const struct control_plane *kube, struct managed_files *files)
{
	struct managed_file *api = managed_files_add(files, API_CHECK_FILE, NULL);
	struct managed_file *file = managed_files_add(files, KEEPALIVED_CONF, "keepalived");
	const char *metrics = strstr(setup->config.listen_metrics_urls, "http://");
	char arguments[HOST_VALUE_BYTES];

	describe_service(ip, files);
	if (!ip->address[0])
		return;
	managed_file_print(api,
			   "url = https://127.0.0.1:%s/readyz\n"
			   "cert = \"%s.crt\"\n"
			   "key = \"%s.key\"\n",
			   kube->port, kube->client, kube->client);
	managed_file_print(file, "global_defs {\n"
				 "    script_user root\n"
				 "    enable_script_security\n"
				 "    dynamic_interfaces\n"
				 "}\n");
	print_check(file, "api", "-fsk -m 2 -K " API_CHECK_FILE, -50);
	if (metrics) {
		snprintf(arguments, sizeof(arguments), "-fs -m 1 %.*s/readyz/disk",
			 (int)strcspn(metrics, ", "), metrics);
		print_check(file, "disk", arguments, -25);
	}
	print_instance(file, ip, metrics);
	setup_say(setup, SETUP_CHOICES,
		  "The Kubernetes API is at https://%s:%s. keepalived moves that address on %s "
		  "with the VRRP ID %u. This machine's own address, %s, must be static or reserved "
		  "in the DHCP server.",
		  ip->address, kube->port, ip->interface, ip->router_id, ip->own_address);
}
