/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/pod_network.h"

#include "deploy/machine/doctor/address_probe.h"
#include "deploy/machine/doctor/verdict.h"
#include "shim/base/small_file.h"
#include "sync/core/object/object_json.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/ether.h>
#include <string.h>

#define SUBJECT "pod network"
#define BRIDGE "cni0"
#define BROKEN(remedy) VERDICT(POD_NETWORK_BROKEN, SUBJECT, GRACE_BOOT_S, remedy)
#define RESTART_FLANNEL "run `systemctl restart k3s`, or restart flannel's Pod if it has one"

struct tunnel_end {
	const char *node;
	char device[IF_NAMESIZE];
	struct ether_addr hardware;
	struct in_addr address; /* the first of the Node's Pod network */
};

/* Returns false unless flannel has announced a VXLAN device for IPv4 on this Node. */
static bool find_end(const json_t *node, struct tunnel_end *ret_end)
{
	json_t *data = json_loads(node_flannel_text(node, "backend-data"), 0, NULL);
	const json_t *ranges = object_json_at(node, "spec.podCIDRs");
	bool has_address = false, found;
	char network[INET_ADDRSTRLEN];

	for (size_t i = 0; !has_address && json_is_string(json_array_get(ranges, i)); i++)
		has_address = sscanf(json_string_value(json_array_get(ranges, i)), "%15[0-9.]/",
				     network) == 1 &&
			      inet_pton(AF_INET, network, &ret_end->address) == 1;
	ret_end->node = object_json_text(node, "metadata.name");
	snprintf(ret_end->device, sizeof(ret_end->device), "flannel.%u",
		 (unsigned)(object_json_integer(data, "VNI") % 10000000u));
	found = has_address && !strcmp(node_flannel_text(node, "backend-type"), "vxlan") &&
		ether_aton_r(object_json_text(data, "VtepMAC"), &ret_end->hardware);
	json_decref(data);
	return found;
}

/* The kernel drops these routes when the device goes down, even for a moment. */
static bool lacks_route(struct in_addr network)
{
	FILE *routes = fopen("/proc/net/route", "re");
	char line[256], wanted[9], destination[9];
	bool found = false;

	if (!routes)
		return false;
	snprintf(wanted, sizeof(wanted), "%08X", network.s_addr);
	while (!found && fgets(line, sizeof(line), routes))
		found = sscanf(line, "%*s %8s", destination) == 1 && !strcmp(destination, wanted);
	fclose(routes);
	return !found;
}

/* Returns whether traffic passes, and otherwise adds a finding. */
static bool reaches(const struct tunnel_end *own, const struct tunnel_end *other,
		    struct findings *findings)
{
	const char *cause = NULL, *remedy = RESTART_FLANNEL;
	enum evidence answers = EVIDENCE_UNKNOWN;

	if (!if_nametoindex(own->device)) {
		cause = "flannel's tunnel device is missing here, as after a reset of the network "
			"adapter";
	} else if (lacks_route(other->address)) {
		cause = "this machine has no route to them";
	} else if (!small_file_number("/proc/sys/net/ipv4/ip_forward", "", 1)) {
		cause = "this machine does not forward packets";
		remedy = "run `sysctl net.ipv4.ip_forward=1`, and correct /etc/sysctl.d";
	} else {
		answers = address_probe_device(own->device, other->hardware.ether_addr_octet,
					       other->address.s_addr);
	}
	if (answers == EVIDENCE_NO) {
		cause = "that end of the tunnel does not answer";
		remedy = "allow UDP port 8472 between the machines. If that machine has lost its "
			 "tunnel device, restart k3s there";
	}
	if (cause)
		findings_report(findings, BROKEN(remedy),
				"Pods on this machine cannot reach the Pods on %s, because %s",
				other->node, cause);
	else if (answers == EVIDENCE_UNKNOWN)
		findings_say(findings, FINDING_UNKNOWN, SUBJECT, NULL,
			     "no probe could be sent through the tunnel between the Pods");
	return answers == EVIDENCE_YES;
}

void pod_network_check(const json_t *own, const json_t *nodes, struct findings *findings)
{
	struct tunnel_end here, there;
	size_t others = 0, probed = 0;
	const bool has_tunnel = find_end(own, &here);

	/* The bridge exists only after the first Pod has started. */
	if (has_tunnel && if_nametoindex(BRIDGE) && lacks_route(here.address)) {
		findings_report(
			findings, BROKEN("run `ip link set " BRIDGE " up`, or reboot the machine"),
			"the Pods on this machine are unreachable, because their bridge " BRIDGE
			" is down or has lost its address");
		return;
	}
	for (size_t i = 0; i < json_array_size(nodes) && probed < POD_NETWORK_NODES_MAX; i++) {
		const json_t *node = json_array_get(nodes, i);

		if (node == own || !node_is_ready(own) || !node_is_ready(node))
			continue;
		others++;
		if (!has_tunnel || !find_end(node, &there))
			continue;
		probed++;
		if (!reaches(&here, &there, findings))
			return;
	}
	if (probed)
		findings_say(findings, FINDING_OK, SUBJECT, NULL,
			     "a probe has passed between the Pod networks of the Nodes");
	else if (others)
		findings_say(findings, FINDING_NOTE, SUBJECT,
			     "monitor it with the tools of your network plugin",
			     "traffic between the Nodes' Pods is not checked, because it does not "
			     "use flannel's VXLAN");
}
