/* SPDX-License-Identifier: Apache-2.0 */
/* vrrp_listener.h - receives the VRRP advertisements of other devices on a link.
 *
 * It uses a packet socket, which needs CAP_NET_RAW and also sees what the IP firewall drops.
 * Ownership: end with vrrp_listener_close().  Threads: any.  Errors: errno. */
#ifndef DEPLOY_MACHINE_SETUP_VRRP_LISTENER_H
#define DEPLOY_MACHINE_SETUP_VRRP_LISTENER_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

/* A group advertises once a second by default. */
#define VRRP_LISTEN_MS 1500

struct vrrp_listener {
	int packet_fd;
	int group_fd; /* keeps the membership in the multicast group */
	int64_t end_ns;
};

struct vrrp_advertisement {
	char sender[INET_ADDRSTRLEN];
	char address[INET_ADDRSTRLEN]; /* the first virtual IP */
	unsigned router_id;
	unsigned interval_cs; /* 0 for version 2 */
};

bool vrrp_listener_open(struct vrrp_listener *listener, const char *interface);
/* Returns false when VRRP_LISTEN_MS have passed since the first call. */
bool vrrp_listener_next(struct vrrp_listener *listener, struct vrrp_advertisement *ret_next);
void vrrp_listener_close(struct vrrp_listener *listener);

#endif
