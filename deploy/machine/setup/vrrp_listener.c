/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/vrrp_listener.h"

#include "shim/base/clock.h"

#include <arpa/inet.h>
#include <linux/filter.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <stddef.h>
#include <unistd.h>

#define VRRP_PROTOCOL 112
#define VRRP_GROUP "224.0.0.18"
#define VRRP_HEADER_BYTES 8
#define PACKET_BYTES 72 /* the longest IP header, the VRRP header and one address */

bool vrrp_listener_open(struct vrrp_listener *listener, const char *interface)
{
	struct sock_filter only_vrrp[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct iphdr, protocol)),
		BPF_JUMP(BPF_JMP | BPF_JEQ, VRRP_PROTOCOL, 0, 1),
		BPF_STMT(BPF_RET, PACKET_BYTES),
		BPF_STMT(BPF_RET, 0),
	};
	const struct sock_fprog filter = {sizeof(only_vrrp) / sizeof(*only_vrrp), only_vrrp};
	const struct sockaddr_ll link = {.sll_family = AF_PACKET,
					 .sll_protocol = htons(ETH_P_IP),
					 .sll_ifindex = (int)if_nametoindex(interface)};
	const struct ip_mreqn group = {.imr_multiaddr = {inet_addr(VRRP_GROUP)},
				       .imr_ifindex = link.sll_ifindex};
	const int group_fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	const int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	*listener = (struct vrrp_listener){.packet_fd = fd, .group_fd = group_fd};
	return fd >= 0 && group_fd >= 0 &&
	       !setsockopt(group_fd, IPPROTO_IP, IP_ADD_MEMBERSHIP, &group, sizeof(group)) &&
	       !setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) &&
	       !bind(fd, (const struct sockaddr *)&link, sizeof(link));
}

/* The format is in section 5.1 of RFC 5798.  Version 2 has its interval elsewhere. */
static bool receive(int fd, struct vrrp_advertisement *next)
{
	uint8_t packet[PACKET_BYTES] = {0};
	struct sockaddr_ll from = {0};
	const ssize_t size = recvfrom(fd, packet, sizeof(packet), 0, (struct sockaddr *)&from,
				      &(socklen_t){sizeof(from)});
	const uint8_t *vrrp = packet + (size_t)(packet[0] & 0x0f) * 4;

	/* The kernel marks a packet of another VLAN as one for another host. */
	if (size < vrrp - packet + VRRP_HEADER_BYTES || from.sll_pkttype == PACKET_OTHERHOST)
		return false;
	inet_ntop(AF_INET, packet + offsetof(struct iphdr, saddr), next->sender, INET_ADDRSTRLEN);
	inet_ntop(AF_INET, vrrp + VRRP_HEADER_BYTES, next->address, INET_ADDRSTRLEN);
	next->router_id = vrrp[1];
	next->interval_cs = vrrp[0] >> 4 == 3 ? (vrrp[4] & 0x0fU) << 8 | vrrp[5] : 0;
	return true;
}

bool vrrp_listener_next(struct vrrp_listener *listener, struct vrrp_advertisement *ret_next)
{
	struct pollfd readable = {.fd = listener->packet_fd, .events = POLLIN};
	int64_t left_ms;

	if (!listener->end_ns)
		listener->end_ns = clock_now_ns(&clock_system) + VRRP_LISTEN_MS * NS_PER_MS;
	while ((left_ms = (listener->end_ns - clock_now_ns(&clock_system)) / NS_PER_MS) > 0 &&
	       poll(&readable, 1, (int)left_ms) > 0)
		if (receive(listener->packet_fd, ret_next))
			return true;
	return false;
}

void vrrp_listener_close(struct vrrp_listener *listener)
{
	if (listener->packet_fd >= 0)
		close(listener->packet_fd);
	if (listener->group_fd >= 0)
		close(listener->group_fd);
}
