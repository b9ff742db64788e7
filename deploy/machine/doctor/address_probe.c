/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/address_probe.h"

#include "shim/base/clock.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/if_ether.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define PROBE_COUNT 3
#define PROBE_WAIT_MS 150

static const void *address_of(const struct ifaddrs *entry, int family)
{
	return entry->ifa_addr && entry->ifa_addr->sa_family == family ? entry->ifa_addr : NULL;
}

/* Linux answers on all its interfaces, so a second adapter on the link would look like a rival. */
static bool is_own_adapter(const struct ifaddrs *entry, const uint8_t *hardware)
{
	for (; entry; entry = entry->ifa_next) {
		const struct sockaddr_ll *link = address_of(entry, AF_PACKET);

		if (link && !memcmp(link->sll_addr, hardware, ETH_ALEN))
			return true;
	}
	return false;
}

static bool await_answer(int fd, const struct ifaddrs *entries, in_addr_t address,
			 uint8_t ret_holder[ETH_ALEN])
{
	int64_t end_ns = clock_now_ns(&clock_system) + PROBE_WAIT_MS * NS_PER_MS, left_ms;
	struct pollfd readable = {.fd = fd, .events = POLLIN};
	struct ether_arp packet;

	while ((left_ms = (end_ns - clock_now_ns(&clock_system)) / NS_PER_MS) > 0 &&
	       poll(&readable, 1, (int)left_ms) > 0)
		if (recv(fd, &packet, sizeof(packet), 0) == (ssize_t)sizeof(packet) &&
		    !memcmp(packet.arp_spa, &address, sizeof(address)) &&
		    !is_own_adapter(entries, packet.arp_sha)) {
			memcpy(ret_holder, packet.arp_sha, ETH_ALEN);
			return true;
		}
	return false;
}

static enum evidence probe(const struct ifaddrs *entries, const struct sockaddr_ll *link,
			   const uint8_t *destination, in_addr_t address,
			   uint8_t ret_holder[ETH_ALEN])
{
	struct ether_arp request = {.ea_hdr = {htons(ARPHRD_ETHER), htons(ETH_P_IP), ETH_ALEN,
					       sizeof(address), htons(ARPOP_REQUEST)}};
	struct sockaddr_ll to = {.sll_family = AF_PACKET,
				 .sll_protocol = htons(ETH_P_ARP),
				 .sll_ifindex = link->sll_ifindex,
				 .sll_halen = ETH_ALEN};
	int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	const struct sockaddr *target = (const void *)&to;
	enum evidence found;

	if (fd < 0)
		return EVIDENCE_UNKNOWN;
	memcpy(to.sll_addr, destination, ETH_ALEN);
	memcpy(request.arp_sha, link->sll_addr, ETH_ALEN);
	memcpy(request.arp_tpa, &address, sizeof(address));
	found = bind(fd, target, sizeof(to)) ? EVIDENCE_UNKNOWN : EVIDENCE_NO;
	for (int i = 0; i < PROBE_COUNT && found == EVIDENCE_NO; i++)
		if (sendto(fd, &request, sizeof(request), 0, target, sizeof(to)) < 0)
			found = EVIDENCE_UNKNOWN;
		else if (await_answer(fd, entries, address, ret_holder))
			found = EVIDENCE_YES;
	close(fd);
	return found;
}

/* An address can have a label such as "eth0:1". */
static bool is_on_interface(const struct ifaddrs *entry, const char *interface)
{
	size_t size = strcspn(entry->ifa_name, ":");

	return size == strlen(interface) && !strncmp(entry->ifa_name, interface, size);
}

void address_probe(struct virtual_ip_facts *facts)
{
	static const uint8_t everybody[ETH_ALEN] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
	in_addr_t wanted = inet_addr(facts->address);
	const struct sockaddr_ll *link = NULL;
	struct ifaddrs *entries;

	facts->has_link = facts->has_own_address = facts->is_held_here = false;
	facts->is_held_elsewhere = EVIDENCE_UNKNOWN;
	if (getifaddrs(&entries))
		return;
	for (const struct ifaddrs *entry = entries; entry; entry = entry->ifa_next) {
		const struct sockaddr_in *own = address_of(entry, AF_INET);
		const struct sockaddr_in *mask = (const void *)entry->ifa_netmask;

		facts->is_held_here |= own && own->sin_addr.s_addr == wanted;
		if (!is_on_interface(entry, facts->interface) || !(entry->ifa_flags & IFF_RUNNING))
			continue;
		facts->has_link = true;
		facts->has_own_address |=
			own && own->sin_addr.s_addr != wanted &&
			!((own->sin_addr.s_addr ^ wanted) & mask->sin_addr.s_addr);
		if (!link)
			link = address_of(entry, AF_PACKET);
	}
	if (link && link->sll_hatype == ARPHRD_ETHER)
		facts->is_held_elsewhere = probe(entries, link, everybody, wanted, facts->holder);
	freeifaddrs(entries);
}

enum evidence address_probe_device(const char *interface, const uint8_t hardware[ETH_ALEN],
				   in_addr_t address)
{
	enum evidence answers = EVIDENCE_UNKNOWN;
	uint8_t holder[ETH_ALEN];
	struct ifaddrs *entries;

	if (getifaddrs(&entries))
		return answers;
	for (const struct ifaddrs *entry = entries; entry; entry = entry->ifa_next)
		if (address_of(entry, AF_PACKET) && is_on_interface(entry, interface))
			answers = probe(entries, address_of(entry, AF_PACKET), hardware, address,
					holder);
	freeifaddrs(entries);
	return answers;
}
