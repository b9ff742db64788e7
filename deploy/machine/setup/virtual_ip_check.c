/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/virtual_ip_check.h"

#include "deploy/machine/doctor/address_probe.h"
#include "deploy/machine/doctor/failover_check.h"
#include "deploy/machine/setup/vrrp_listener.h"
#include "deploy/machine/system/k3s_settings.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define STOP_PEER \
	". If that device is the other machine of this pair, stop its keepalived until this " \
	"command has finished"
#define JOIN_PEER \
	". If that device is the first machine of this pair, pass only the token that it has " \
	"printed, which begins with " SETUP_TOKEN_PREFIX

struct last_setup {
	char virtual_ip[HOST_VALUE_BYTES];
	bool has_moved; /* The machine had another address of its own. */
	bool is_same;
};

struct vrrp_groups {
	bool is_used[VRRP_ID_MAX + 1];
	char rival[INET_ADDRSTRLEN]; /* a device that uses the wanted ID */
	bool peer_holds_address;
};

static struct last_setup read_last_setup(const struct virtual_ip *ip)
{
	struct last_setup last = {0};
	char value[HOST_VALUE_BYTES];

	last.has_moved = host_setting_find(K3S_CONFIG_DROP_IN, "node-ip", value) &&
			 strcmp(value, ip->own_address) != 0;
	last.is_same = host_setting_find(SITE_OPTIONS_FILE, "virtual-ip", last.virtual_ip) &&
		       !strcmp(last.virtual_ip, ip->address) && !last.has_moved &&
		       host_setting_find(KEEPALIVED_CONF, "virtual_router_id", value) &&
		       strtoul(value, NULL, 10) == ip->router_id;
	return last;
}

/* A member does not know its peer's address in this network if it replicates through another. */
static bool may_be_peer_address(const struct machine_plan *plan, const char *sender)
{
	bool is_known = false;

	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX; i++) {
		char host[INET_ADDRSTRLEN];

		if (sscanf(plan->member.others[i], "%15[0-9.]", host) != 1)
			continue;
		if (!strcmp(host, sender))
			return true;
		is_known |=
			!(ntohl(inet_addr(host) ^ inet_addr(plan->ip.address)) & plan->ip.netmask);
	}
	return !is_known;
}

/* The peer can be silent while this machine advertises the previous virtual IP with the same ID,
 * because keepalived postpones its own advertisement whenever it rejects one. */
static bool is_peer_adapter(const struct machine_plan *plan, const uint8_t *holder)
{
	for (size_t i = 0; i < TRANSPORT_ADDRESSES_MAX; i++) {
		char host[INET_ADDRSTRLEN];
		struct virtual_ip_facts peer = {.address = host, .interface = plan->ip.interface};

		if (sscanf(plan->member.others[i], "%15[0-9.]", host) != 1 ||
		    !strcmp(host, plan->ip.address))
			continue;
		address_probe(&peer);
		if (peer.is_held_elsewhere == EVIDENCE_YES &&
		    !memcmp(peer.holder, holder, sizeof(peer.holder)))
			return true;
	}
	return false;
}

/* The peer has either the previous virtual IP, or the new one already. */
static bool is_from_peer(const struct machine_plan *plan, const struct last_setup *last,
			 const struct vrrp_advertisement *seen)
{
	if (!plan->is_member || seen->interval_cs != VRRP_INTERVAL_CS)
		return false;
	return !strcmp(seen->address, last->virtual_ip) ||
	       (!strcmp(seen->address, plan->ip.address) &&
		(last->has_moved || may_be_peer_address(plan, seen->sender)));
}

static bool find_groups(const struct machine_plan *plan, const struct last_setup *last,
			struct vrrp_groups *groups)
{
	struct vrrp_advertisement seen;
	struct vrrp_listener listener;
	bool ok =
		vrrp_listener_open(&listener, plan->ip.interface) ||
		setup_fail("cannot listen for VRRP on %s: %s", plan->ip.interface, strerror(errno));

	while (ok && vrrp_listener_next(&listener, &seen)) {
		groups->is_used[seen.router_id] = true;
		if (is_from_peer(plan, last, &seen))
			groups->peer_holds_address |= !strcmp(seen.address, plan->ip.address);
		else if (seen.router_id == plan->ip.router_id)
			memcpy(groups->rival, seen.sender, sizeof(groups->rival));
	}
	vrrp_listener_close(&listener);
	return ok;
}

static bool refuse_address(const struct machine_plan *plan)
{
	return setup_fail("the virtual IP %s is not a free address, because another device answers "
			  "ARP requests for it. Choose an address that no DHCP server hands out%s",
			  plan->ip.address, plan->is_member ? STOP_PEER : JOIN_PEER);
}

static bool refuse_id(const struct machine_plan *plan, const struct vrrp_groups *groups)
{
	unsigned free_id = VRRP_ID_MAX;

	while (free_id > 1 && groups->is_used[free_id])
		free_id--;
	return setup_fail("the device at %s already uses the VRRP ID %u. Choose a free one, for "
			  "example with `--vrrp-id %u`%s",
			  groups->rival, plan->ip.router_id, free_id,
			  plan->is_member ? STOP_PEER : "");
}

bool virtual_ip_check_free(struct setup *setup, const struct machine_plan *plan)
{
	const struct virtual_ip *ip = &plan->ip;
	struct virtual_ip_facts facts = {.address = ip->address, .interface = ip->interface};
	const struct last_setup last = read_last_setup(ip);
	struct vrrp_groups groups = {0};

	/* The machine that has printed a token has checked its options. */
	if (!plan->options.virtual_ip || plan->setup_token || setup->is_dry_run ||
	    (plan->is_member && last.is_same))
		return true;
	address_probe(&facts);
	if (facts.is_held_elsewhere == EVIDENCE_UNKNOWN) {
		setup_say(setup, SETUP_NEXT_STEPS,
			  "Make sure that no other device uses %s or the VRRP ID %u. That was not "
			  "checked, because %s cannot send ARP requests now.",
			  ip->address, ip->router_id, ip->interface);
		return true;
	}
	if (facts.is_held_elsewhere == EVIDENCE_YES && !plan->is_member)
		return refuse_address(plan);
	if (!last.is_same && !find_groups(plan, &last, &groups))
		return false;
	if (facts.is_held_elsewhere == EVIDENCE_YES && !groups.peer_holds_address &&
	    !is_peer_adapter(plan, facts.holder))
		return refuse_address(plan);
	return !groups.rival[0] || refuse_id(plan, &groups);
}
