/* SPDX-License-Identifier: Apache-2.0 */
/* kubelet_connection.h - answers a twin's API server in place of the site's kubelets, and passes
 * each request to the hub.
 *
 * Ownership: the route must outlive the service.  Threads: one for each connection. */
#ifndef SYNC_TWIN_APISERVER_KUBELET_CONNECTION_H
#define SYNC_TWIN_APISERVER_KUBELET_CONNECTION_H

#include "sync/twin/apiserver/egress_connection.h"
#include "sync/twin/apiserver/kubelet_route.h"

struct egress_service kubelet_connection_service(struct kubelet_route *route);

#endif
