/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/k3s_node.h"

#include "deploy/machine/doctor/verdict.h"
#include "deploy/machine/system/k3s.h"
#include "deploy/machine/system/k3s_address.h"
#include "deploy/machine/system/k3s_guard.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <ifaddrs.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SUBJECT "distribution"
#define ADD_SETTING                                                                                \
	"write the line `" K3S_KUBELET_ADDRESS_SETTING "` to "                                     \
	"/etc/rancher/k3s/config.yaml.d/60-address.yaml, and restart k3s"

const char *k3s_needs_cloud_provider(void)
{
	static const char *const names[] = {"node-external-ip", "node-external-dns",
					    "node-internal-dns"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (k3s_mentions(names[i]))
			return names[i];
	return k3s_mentions("cloud-provider=external") ? "cloud-provider=external" : NULL;
}

void k3s_node_name(char ret_name[HOST_VALUE_BYTES])
{
	if (!k3s_setting("k3s", "node-name", ret_name) && gethostname(ret_name, HOST_VALUE_BYTES))
		ret_name[0] = 0;
	for (char *at = ret_name; *at; at++)
		*at = (char)tolower((unsigned char)*at);
}

static bool has_address(const struct ifaddrs *interface, int family, const void *address)
{
	const struct sockaddr_in6 *ipv6 = (const void *)interface->ifa_addr;
	const struct sockaddr_in *ipv4 = (const void *)interface->ifa_addr;

	if (!interface->ifa_addr || interface->ifa_addr->sa_family != family)
		return false;
	return family == AF_INET ? !memcmp(&ipv4->sin_addr, address, sizeof(ipv4->sin_addr))
				 : !memcmp(&ipv6->sin6_addr, address, sizeof(ipv6->sin6_addr));
}

bool is_foreign_address(const char *text)
{
	int family = strchr(text, ':') ? AF_INET6 : AF_INET;
	struct in6_addr address = {0};
	struct ifaddrs *interfaces;
	bool found = false;

	if (inet_pton(family, text, &address) != 1 || IN6_IS_ADDR_UNSPECIFIED(&address) ||
	    getifaddrs(&interfaces))
		return false;
	for (const struct ifaddrs *at = interfaces; at; at = at->ifa_next)
		found |= has_address(at, family, &address);
	freeifaddrs(interfaces);
	return !found;
}

static const char *remedy_for(const char *setting)
{
	char source[HOST_VALUE_BYTES];

	if (k3s_setting_source(setting, source) && !strcmp(source, K3S_CONFIG_DROP_IN))
		return "check the cable and the DHCP server. If the network has changed for good, "
		       "run `kedge setup k3s --virtual-ip IP` on each machine";
	return "correct or remove that setting in the configuration of k3s";
}

static void check_interface(struct findings *findings)
{
	const struct k3s_address next = k3s_address_choose();
	char interface[HOST_VALUE_BYTES], unit[HOST_FILE_BYTES];

	if (k3s_uses_flannel() && k3s_setting("k3s", "flannel-iface", interface) &&
	    !if_nametoindex(interface))
		findings_report(findings, ROOT_CAUSE(SUBJECT, remedy_for("flannel-iface")),
				"the flannel-iface of k3s is %s, which this machine does not have",
				interface);
	/* Release 0.5.0 wrote that file without the command. */
	if ((next.lacks_node_ip || next.lacks_interface) &&
	    host_file_read(K3S_UNIT_DROP_IN, unit) && !strstr(unit, K3S_NETWORK_COMMAND))
		findings_say(findings, FINDING_WRONG, SUBJECT, "repeat `kedge setup k3s`",
			     "k3s would not start, because this machine has no default route");
}

static void check_settings(struct findings *findings)
{
	const char *setting = k3s_needs_cloud_provider();
	char address[HOST_VALUE_BYTES];

	if (k3s_setting("k3s", "node-ip", address)) {
		address[strcspn(address, ",")] = 0;
		if (is_foreign_address(address))
			findings_report(
				findings, ROOT_CAUSE(SUBJECT, remedy_for("node-ip")),
				"the node-ip of k3s is %s, which this machine does not have",
				address);
	}
	if (setting && k3s_mentions("cloud-provider="))
		findings_say(findings, FINDING_WARNING, SUBJECT,
			     "remove `cloud-provider=` from kubelet-arg, and restart k3s",
			     "k3s has the setting %s, but its kubelet overwrites the addresses "
			     "that the cloud controller gives the Node",
			     setting);
}

static void report_old_address(struct findings *findings, const char *name,
			       const struct cluster_facts *facts)
{
	const char *remedy = k3s_needs_cloud_provider() ? ADD_SETTING
				     ". When the Node has its new address, delete that file and "
				     "restart k3s again"
							: ADD_SETTING;

	if (k3s_mentions("cloud-provider=") || k3s_mentions("disable-cloud-controller") ||
	    k3s_mentions("disable-network-policy"))
		findings_say(findings, facts->has_api_server ? FINDING_WARNING : FINDING_OK,
			     SUBJECT, facts->has_api_server ? "start or restart k3s" : NULL,
			     "the Node %s has the old address %s until the next start of k3s", name,
			     facts->node_address);
	else
		findings_report(
			findings, ROOT_CAUSE(SUBJECT, remedy),
			"the Node %s has the address %s, which this machine does not have, so "
			"k3s is likely to exit at every start",
			name, facts->node_address);
}

/* A server verifies its own password locally, so it runs despite the old Secret. */
static void report_old_password(struct findings *findings, const char *name)
{
	char *remedy =
		findings_command("if this machine has replaced that one, run `kubectl "
				 "--namespace kube-system delete secret ",
				 name, ".node-password.k3s`, and restart k3s when convenient");

	findings_say(findings, FINDING_WARNING, SUBJECT, remedy,
		     "k3s warns at each start that the stored password of the Node %s is that of "
		     "another machine",
		     name);
	free(remedy);
}

void k3s_node_check(struct findings *findings, const char *name, const struct cluster_facts *facts)
{
	if (k3s_mentions("disable-agent"))
		return;
	check_settings(findings);
	check_interface(findings);
	if (is_foreign_address(facts->node_address))
		report_old_address(findings, name, facts);
	if (facts->has_wrong_password)
		report_old_password(findings, name);
	if (!facts->has_api_server && !facts->has_own_node && facts->other_server[0])
		findings_say(findings, FINDING_WARNING, SUBJECT,
			     "to take over that Node, set `node-name` in the config.yaml of k3s "
			     "before you start it. Otherwise, delete the old Node afterwards",
			     "k3s will register the new Node %s, and the local volumes and "
			     "StatefulSet Pods of the Node %s will not move to it",
			     name, facts->other_server);
}
