/* SPDX-License-Identifier: Apache-2.0 */
/* k3s_node.h - checks that k3s can start with the stored Node of this machine.
 *
 * The network policy controller of k3s ends the process if the Node's address is on no interface
 * (pkg/agent/netpol).  k3s starts its kubelet with --cloud-provider=external, and such a kubelet
 * keeps the addresses that a Node has.  The cloud controller of k3s would correct them, but on an
 * external datastore it first waits for its leader lease, and the process ends before that.
 * With K3S_KUBELET_ADDRESS_SETTING, the kubelet reports the addresses itself.
 *
 * Threads: any. */
#ifndef DEPLOY_MACHINE_DOCTOR_K3S_NODE_H
#define DEPLOY_MACHINE_DOCTOR_K3S_NODE_H

#include "deploy/machine/doctor/cluster_facts.h"
#include "deploy/machine/system/host_settings.h"
#include "shim/app/config/findings.h"

#define K3S_KUBELET_ADDRESS_SETTING "kubelet-arg+: [\"cloud-provider=\"]"

/* Returns the name of a setting of k3s on this machine that leaves the Node's addresses to a cloud
 * controller, or NULL.  K3S_KUBELET_ADDRESS_SETTING must not be combined with such a setting. */
const char *k3s_needs_cloud_provider(void);

/* The name with which k3s registers this machine. */
void k3s_node_name(char ret_name[HOST_VALUE_BYTES]);

/* Whether the text is an IP address that is known to be on no interface of this machine. */
bool is_foreign_address(const char *text);

/* `facts` must have been read for the Node `name`. */
void k3s_node_check(struct findings *findings, const char *name, const struct cluster_facts *facts);

#endif
