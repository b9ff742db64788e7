/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/setup/k3s_network.h"

bool k3s_network_describe(struct setup *setup, const struct machine_plan *plan,
			  struct managed_file *file, struct managed_file *unit)
{
	char value[HOST_VALUE_BYTES];

	(void)setup;
	(void)unit;
	if (!plan->options.virtual_ip)
		return true;
	/* k3s must not choose the virtual IP as the address of the node. */
	if (!k3s_setting("k3s", "node-ip", value) ||
	    host_setting_find(file->path, "node-ip", value))
		managed_file_print(file, "node-ip: %s\n", plan->ip.own_address);
	managed_file_print(file, "tls-san+: [%s]\n", plan->ip.address);
	return true;
}
