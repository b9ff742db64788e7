/* SPDX-License-Identifier: Apache-2.0 */
/* pod_network.h - checks that traffic passes between this machine's Pods and those of other Nodes.
 *
 * It knows flannel's VXLAN, the default of k3s.  An ARP request travels through that tunnel like a
 * Pod's packet, and the other machine's kernel answers it.  A firewall can therefore block the
 * probe only by blocking the tunnel.
 * Threads: any.  Limits: POD_NETWORK_NODES_MAX other Nodes are probed. */
#ifndef DEPLOY_MACHINE_DOCTOR_POD_NETWORK_H
#define DEPLOY_MACHINE_DOCTOR_POD_NETWORK_H

#include "shim/app/config/findings.h"

#define POD_NETWORK_NODES_MAX 16

/* `own` is the Node of this machine in the array `nodes`, or NULL. */
void pod_network_check(const json_t *own, const json_t *nodes, struct findings *findings);

#endif
