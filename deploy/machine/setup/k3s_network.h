/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_network.h - the addresses and the interface that `kedge setup k3s` gives to k3s.
 *
 * Threads and errors: see setup.h. */
#ifndef DEPLOY_MACHINE_SETUP_K3S_NETWORK_H
#define DEPLOY_MACHINE_SETUP_K3S_NETWORK_H

#include "deploy/machine/setup/machine_plan.h"

/* Appends to the drop-in file of k3s, and to the section [Service] of its unit. */
bool k3s_network_describe(const struct setup *setup, const struct machine_plan *plan,
			  struct managed_file *file, struct managed_file *unit);
/* Restarts k3s if it runs with an address that the machine does not have. */
bool k3s_network_apply(struct setup *setup);

#endif
