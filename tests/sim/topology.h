/* SPDX-License-Identifier: Apache-2.0 */
/* topology.h - the links between sites and their twins.
 *
 * The first half of a run's initial sites are the sites proper, and the second half are their twins
 * at the hub.  A site, its twin and their further machines (machines.h) form a circle. */
#ifndef TESTS_SIM_TOPOLOGY_H
#define TESTS_SIM_TOPOLOGY_H

#include "tests/sim/site.h"

static inline bool topology_has_etcd(enum topology topology)
{
	return topology == TOPOLOGY_ETCD || topology == TOPOLOGY_ETCD_MACHINES;
}

static inline bool topology_has_machines(enum topology topology)
{
	return topology == TOPOLOGY_MACHINES || topology == TOPOLOGY_ETCD_MACHINES;
}

/* Links each site with its twin. */
void topology_make(struct world *world);
/* Puts a new site into the circle of `like`, in the same role, and links it with the same peer.
 * Returns the number of that link. */
unsigned topology_add_like(struct sim_site *site, const struct sim_site *like);
/* Whether the circle has more than its first site and twin. */
bool topology_has_third(const struct world *world, unsigned circle);
/* The one site that this one is linked with, or SITES_MAX if there are several. */
unsigned topology_only_peer(const struct world *world, unsigned site);

#endif
