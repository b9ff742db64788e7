/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/setup/k3s_network.h"

#include "deploy/machine/doctor/k3s_node.h"
#include "deploy/machine/system/k3s_address.h"
#include "deploy/machine/system/systemctl.h"

#include <string.h>

#define REMOVE_OFFLINE_DROP_IN "-/bin/rm -f " K3S_OFFLINE_DROP_IN "\n"

static bool check_node_ip(const struct machine_plan *plan, char *address)
{
	address[strcspn(address, ",")] = 0;
	if (strcmp(address, plan->ip.address) != 0 && !is_foreign_address(address))
		return true;
	return setup_fail("your settings of k3s have the node-ip %s, which is not this machine's "
			  "own address. Remove that setting, or change it to %s",
			  address, plan->ip.own_address);
}

bool k3s_network_describe(const struct setup *setup, const struct machine_plan *plan,
			  struct managed_file *file, struct managed_file *unit)
{
	char value[HOST_VALUE_BYTES];

	managed_file_print(
		unit,
		"# These commands let k3s start without a default route.\n"
		"ExecStartPre=" REMOVE_OFFLINE_DROP_IN "ExecStartPre=-%s" K3S_NETWORK_COMMAND "\n"
		"ExecStartPost=" REMOVE_OFFLINE_DROP_IN "ExecStopPost=" REMOVE_OFFLINE_DROP_IN,
		setup->installation.program_directory);
	if (!plan->options.virtual_ip)
		return true;
	/* k3s must choose neither the virtual IP nor the interface of a modem. */
	if (!k3s_user_setting("node-ip", value))
		managed_file_print(file, "node-ip: %s\n", plan->ip.own_address);
	else if (!check_node_ip(plan, value))
		return false;
	if (k3s_uses_flannel() && !k3s_user_setting("flannel-iface", value))
		managed_file_print(file, "flannel-iface: '%s'\n", plan->ip.interface);
	managed_file_print(file, "tls-san+: [%s]\n", plan->ip.address);
	return true;
}

bool k3s_network_apply(struct setup *setup)
{
	char address[HOST_VALUE_BYTES], problem[PROBLEM_BYTES];

	if (!setup->has_systemd || !k3s_has_lost_address(address))
		return true;
	setup_say(setup, SETUP_CHANGES, "Restart k3s.service, which still uses the address %s.",
		  address);
	setup->restarts_k3s = true;
	/* k3s cannot finish its start before the pair has a leader, so do not wait for it. */
	return setup->is_dry_run || systemctl_queue("try-restart", "k3s", problem) ||
	       setup_fail("%s", problem);
}
