/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/setup/virtual_ip.h"

#include "shim/app/doctor/failover_check.h"
#include "shim/app/doctor/k3s_node.h"
#include "shim/app/machine/k3s.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <string.h>
#include <unistd.h>

#define API_PORT 6443
#define ROUTER_ID_MAX 255U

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

bool virtual_ip_locate(const char *address, struct virtual_ip *ip)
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
			"Both machines need addresses of their own in its network",
			address);
	snprintf(ip->address, sizeof(ip->address), "%s", address);
	/* Two pairs in one /24 network thus never share an ID, and 0 is not a valid one. */
	ip->router_id = wanted & ROUTER_ID_MAX ? wanted & ROUTER_ID_MAX : ROUTER_ID_MAX;
	if (access("/usr/sbin/keepalived", X_OK) || access(CURL, X_OK))
		return setup_fail("a pair needs keepalived and curl for its virtual IP. Run "
				  "`apt-get install keepalived curl`");
	return true;
}

bool virtual_ip_check_unused(const struct virtual_ip *ip)
{
	struct sockaddr_in target = {.sin_family = AF_INET, .sin_port = htons(API_PORT)};
	const struct timeval patience = {.tv_sec = 1};
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	bool answers;

	if (fd < 0)
		return setup_fail("cannot create a socket: %s", strerror(errno));
	inet_pton(AF_INET, ip->address, &target.sin_addr);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
	answers = is_foreign_address(ip->address) &&
		  (!connect(fd, (const struct sockaddr *)&target, sizeof(target)) ||
		   errno == ECONNREFUSED);
	close(fd);
	return !answers || setup_fail("the virtual IP %s is not a free address, because another "
				      "device answers there",
				      ip->address);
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

/* docs/how-to/set-up-high-availability.md explains the checks.  The address is a /32, so that it
 * never becomes the source address of this machine's own connections. */
void virtual_ip_describe(struct setup *setup, const struct virtual_ip *ip, const char *k3s_data_dir,
			 struct managed_files *files)
{
	struct managed_file *api = managed_files_add(files, API_CHECK_FILE, NULL);
	struct managed_file *file =
		managed_files_add(files, "/etc/keepalived/keepalived.conf", "keepalived");
	const char *metrics = strstr(setup->config.listen_metrics_urls, "http://");
	char port[HOST_VALUE_BYTES] = "6443", arguments[HOST_VALUE_BYTES];

	if (!ip->address[0])
		return;
	(void)k3s_setting("k3s", "https-listen-port", port);
	managed_file_print(api,
			   "url = https://127.0.0.1:%s/readyz\n"
			   "cert = \"%s/server/tls/client-admin.crt\"\n"
			   "key = \"%s/server/tls/client-admin.key\"\n",
			   port, k3s_data_dir, k3s_data_dir);
	managed_file_print(file, "global_defs {\n"
				 "    script_user root\n"
				 "    enable_script_security\n"
				 "}\n");
	print_check(file, "api", "-fsk -m 2 -K " API_CHECK_FILE, -50);
	if (metrics) {
		snprintf(arguments, sizeof(arguments), "-fs -m 1 %.*s/readyz/disk",
			 (int)strcspn(metrics, ", "), metrics);
		print_check(file, "disk", arguments, -25);
	}
	managed_file_print(file,
			   "vrrp_instance api {\n"
			   "    version 3\n"
			   "    state BACKUP\n"
			   "    interface %s\n"
			   "    virtual_router_id %u\n"
			   "    priority 100\n"
			   "    advert_int 0.5\n"
			   "    garp_master_refresh 1\n"
			   "    virtual_ipaddress {\n"
			   "        %s/32\n"
			   "    }\n"
			   "    track_script {\n"
			   "        api\n"
			   "%s"
			   "    }\n"
			   "}\n",
			   ip->interface, ip->router_id, ip->address,
			   metrics ? "        disk\n" : "");
	setup_say(setup, SETUP_CHOICES,
		  "The Kubernetes API is at https://%s:%s. keepalived moves that address on %s "
		  "with the VRRP router ID %u, which nothing else in the network may use. This "
		  "machine's own address, %s, must be static.",
		  ip->address, port, ip->interface, ip->router_id, ip->own_address);
}
