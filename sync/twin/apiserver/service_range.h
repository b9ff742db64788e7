/* SPDX-License-Identifier: Apache-2.0 */
/* service_range.h - the cluster IPs and node ports that API servers in the cloud allocate.
 *
 * A site allocates from the lowest part of its ranges only when the rest is used up: the first 256
 * addresses of a /20 or larger, and the ports 30000 to 30085.  The twin gets the lower half of both
 * and the fleet the upper half.  So they never allocate the same value, and the site accepts all.
 * Threads: the client's. */
#ifndef SYNC_TWIN_APISERVER_SERVICE_RANGE_H
#define SYNC_TWIN_APISERVER_SERVICE_RANGE_H

#include "shim/app/cli/invocation.h"
#include "sync/etcd/client.h"

#define TWIN_NODE_PORTS "30000-30042"
#define FLEET_NODE_PORTS "30043-30085"

struct service_range {
	char text[128]; /* one CIDR, or two with a comma; "": none */
	bool is_guess;
};

/* Reads --service-cluster-ip-range, if it was given.  Returns an exit status. */
int service_range_of_flag(const struct invocation *call, struct service_range *range);

/* In the next two, `registry` is an --etcd-prefix. */

/* The range that an earlier API server used, unless that was a guess.  Otherwise the first 128
 * addresses of the site's range, which does not replicate and is inferred from the Services. */
enum err service_range_of_twin(struct etcd_client *etcd, const char *registry,
			       struct service_range *range, char problem[STORE_PROBLEM_BYTES]);

/* Writes the default ServiceCIDR, which does not replicate.  An API server would prefer an older
 * one to its flag. */
enum err service_range_store(struct etcd_client *etcd, const char *registry,
			     const struct service_range *range, char problem[STORE_PROBLEM_BYTES]);

#endif
