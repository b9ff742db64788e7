/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_route.h - which ports belong to a site's kubelets, and where their requests go instead.
 *
 * Threads: the main thread writes.  Any thread may read, because only the ports change later. */
#ifndef SYNC_TWIN_APISERVER_KUBELET_ROUTE_H
#define SYNC_TWIN_APISERVER_KUBELET_ROUTE_H

#include "sync/twin/client/hub_client.h"

#define KUBELET_PORTS_MAX 64 /* different ports at one site */

struct kubelet_route {
	const char *site;
	char pod_socket[PATH_MAX]; /* of the hub; "": it is not known */
	char data_dir[PATH_MAX];   /* likewise */
	_Atomic int ports[KUBELET_PORTS_MAX];
	size_t next_port; /* the entry that the next new port replaces */
};

/* A twin also works without the hub's socket, so this cannot fail. */
void kubelet_route_init(struct kubelet_route *route, const struct invocation *call,
			const struct hub_client *hub);
/* Adds the ports that the site's Nodes report.  If they cannot be read, the known ones remain. */
void kubelet_route_read_ports(struct kubelet_route *route, struct etcd_client *etcd);
bool kubelet_route_has_port(const struct kubelet_route *route, int port);

#endif
