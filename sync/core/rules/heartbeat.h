/* SPDX-License-Identifier: Apache-2.0 */
/* heartbeat.h - decides which puts `light-writes` may defer (see shim/store/write/deferred.h).
 *
 * A put may be deferred only if both its key and the type in its value identify it as one of:
 *
 *	PREFIX/events/NAMESPACE/NAME   v1 Event
 *	PREFIX/leases/NAMESPACE/NAME   a renewal of a coordination.k8s.io/v1 Lease
 *	PREFIX/masterleases/ADDRESS    v1 Endpoints: the endpoint heartbeat of a kube-apiserver
 *
 * With `light-leases`, so may the second endpoint heartbeat of kube-apiserver v1.36 and later:
 *
 *	PREFIX/peerserverleases/ID     v1 Endpoints
 *
 * PREFIX is an --etcd-prefix with one path component.  An encrypted value has no readable type and
 * is never deferred.
 * Threads: any; the function keeps no state. */
#ifndef SYNC_CORE_RULES_HEARTBEAT_H
#define SYNC_CORE_RULES_HEARTBEAT_H

#include "shim/store/deferred_rule.h"

deferred_judge_fn heartbeat_judge;
deferred_judge_fn heartbeat_judge_with_peers; /* for `light-leases` */

#endif
