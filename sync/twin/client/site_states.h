/* SPDX-License-Identifier: Apache-2.0 */
/* site_states.h - reads the state of all sites from the hub's store, as Site objects.
 *
 * A hub with its own database keeps these objects in its /registry.  Hubs on an etcd do not, so the
 * objects are derived from the list of sites and the reports that those hubs share.
 *
 * A stored record can outlive its hub, as in a restored snapshot.  A site is therefore InSync or
 * CatchingUp only if the server confirms its object, or if its report has a lease in the cluster to
 * which the hub wrote it.  Otherwise its state is Unknown.
 *
 * Threads: the client's. */
#ifndef SYNC_TWIN_CLIENT_SITE_STATES_H
#define SYNC_TWIN_CLIENT_SITE_STATES_H

#include "sync/etcd/client.h"

#include <jansson.h>

/* Adds a member to `states` for each site: the site's name, and its Site object
 * as a string, which needs a fraction of the memory of a tree. */
enum err site_states_read(struct etcd_client *etcd, json_t *states,
			  char problem[STORE_PROBLEM_BYTES]);

#endif
