/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/topology.h"

#include "tests/sim/etcd.h"

#include <assert.h>

#define DELAY_MS_MAX 400

static unsigned join(struct world *world, struct chance *chance, unsigned a, unsigned b)
{
	assert(world->link_count < LINKS_MAX);
	world->links[world->link_count] = (struct link){
		.ends = {a, b},
		.delay_ms = chance_one_in(chance, 4) ? chance_between(chance, 1, DELAY_MS_MAX)
						     : chance_between(chance, 1, 20)};
	return world->link_count++;
}

/* The twins live in one process over one store, or each in an etcd. */
void topology_make(struct world *world)
{
	struct chance chance = chance_of(world->plan->seed, 1);

	for (unsigned i = 0; i < world->circles; i++) {
		struct sim_site *site = world->sites[i], *twin = world->sites[world->circles + i];

		join(world, &chance, site->number, twin->number);
		site->circle = twin->circle = i;
		snprintf(twin->twin_name, sizeof(twin->twin_name), "p%u", i % SITES_MAX);
		memcpy(site->twin_name, twin->twin_name, sizeof(twin->twin_name));
		twin->is_hub = true;
		if (topology_has_etcd(world->plan->topology)) {
			site_keep_at(twin, twin);
			twin->etcd = etcd_new(twin);
		} else {
			site_keep_at(twin, world->sites[world->circles]);
		}
	}
}

unsigned topology_only_peer(const struct world *world, unsigned site)
{
	unsigned found = SITES_MAX, count = 0;

	for (unsigned i = 0; i < world->link_count; i++)
		for (unsigned end = 0; end < 2; end++)
			if (world->links[i].ends[end] == site) {
				found = world->links[i].ends[!end];
				count++;
			}
	return count == 1 ? found : SITES_MAX;
}

bool topology_has_third(const struct world *world, unsigned circle)
{
	for (unsigned i = world->plan->sites; i < world->site_count; i++)
		if (world->sites[i]->circle == circle)
			return true;
	return false;
}

unsigned topology_add_like(struct sim_site *site, const struct sim_site *like)
{
	struct world *world = site->world;
	struct chance chance = chance_of(world->plan->seed, 100 + site->number);

	site->circle = like->circle;
	site->cluster = like->cluster;
	site->is_hub = like->is_hub;
	memcpy(site->twin_name, like->twin_name, sizeof(site->twin_name));
	return join(world, &chance, site->number, topology_only_peer(world, like->number));
}
