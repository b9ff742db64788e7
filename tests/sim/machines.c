/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/machines.h"

#include "sync/core/engine/incarnation/own_end.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/peer/twin_state.h"
#include "tests/sim/etcd.h"
#include "tests/sim/faults.h"
#include "tests/sim/losses.h"
#include "tests/sim/removal.h"
#include "tests/sim/topology.h"
#include "tests/sim/waits.h"

#define FIRST_RESYNC_MS 5000 /* to reconnect after a restore, and to compare */

static struct sim_site *twin_of(const struct world *world, unsigned circle)
{
	return world->sites[world->circles + circle];
}

static unsigned circle_of(const struct world *world, unsigned link)
{
	return world->sites[world->links[link].ends[0]]->circle;
}

/* --- turns ------------------------------------------------------------------------------------ */

bool machines_is_away(const struct sim_site *site)
{
	for (unsigned i = 0; i < site->world->link_count; i++) {
		const struct link *link = &site->world->links[i];

		if (!link->is_barred &&
		    (link->ends[0] == site->number || link->ends[1] == site->number))
			return false;
	}
	return true;
}

void machines_give_turn(struct world *world, unsigned link)
{
	const unsigned *ends = world->links[link].ends;

	world_tell(world, "    the link %s-%s has the turn", site_name(world->sites[ends[0]]),
		   site_name(world->sites[ends[1]]));
	for (unsigned i = 0; i < world->link_count; i++)
		if (i != link && circle_of(world, i) == circle_of(world, link)) {
			world->links[i].is_barred = true;
			net_break(world, i);
		}
	world->links[link].is_barred = false;
	net_try(world, link);
}

/* A twin that writes windows in parts would pass single parts on to another machine.  `kedge site
 * replace` therefore refuses while the twin is partial. */
static bool may_switch(const struct world *world, unsigned circle)
{
	const struct sim_site *twin = twin_of(world, circle);

	if (!site_changes_alone(twin))
		return true;
	return site_is_ready(twin) && !engine_has_jobs(twin->engine) &&
	       twin_state_of(twin->engine) != TWIN_PARTIAL;
}

static bool try_switch(struct world *world, unsigned link)
{
	if (!may_switch(world, circle_of(world, link)))
		return false;
	world_count(world, SEEN_SWITCHED);
	machines_give_turn(world, link);
	return true;
}

/* A barrier matters if the server that two links share has forgotten a key, which one of its peers
 * still has and the other has deleted.  The first peer must also leave with a valid cursor before
 * that server has fetched the key.  Random steps hardly ever produce this order. */
static void visit_across_restore(struct world *world, unsigned visiting, struct chance *chance)
{
	const unsigned *ends = world->links[visiting].ends;
	struct sim_site *center = world->sites[ends[machines_is_away(world->sites[ends[0]])]];
	const uint64_t *resyncs = &world->result->seen[SEEN_SESSION];
	struct sim_site *present;
	unsigned link = 0;
	uint64_t before;

	while (world->links[link].is_barred || circle_of(world, link) != center->circle)
		link++;
	ends = world->links[link].ends;
	present = world->sites[ends[ends[0] == center->number]];
	if (center->etcd)
		return;
	removal_back_up(center, chance);
	removal_write_and_delete(present, chance);
	if (!try_switch(world, visiting))
		return;
	removal_write_and_delete(present, chance);
	removal_restore(center, chance);
	before = *resyncs;
	for (int ms = 0; ms < FIRST_RESYNC_MS && *resyncs == before; ms++)
		world_pass(world, 1);
	if (try_switch(world, link))
		world_pass(world, FIRST_RESYNC_MS);
}

static void switch_link(struct world *world, const struct step *step)
{
	struct chance chance = chance_of(step->chance, 0);

	for (unsigned i = 0; i < world->link_count; i++) {
		unsigned link = (step->target + i) % world->link_count;

		if (!world->links[link].is_barred)
			continue;
		if (chance_one_in(&chance, 8))
			visit_across_restore(world, link, &chance);
		try_switch(world, link);
		return;
	}
}

/* --- new machines ----------------------------------------------------------------------------- */

/* A server that has lost data or was rolled back learns from only one peer what it has forgotten.
 * The peer of `site` must therefore not get a second one while that can still happen. */
static bool may_add_like(const struct sim_site *site)
{
	const struct world *world = site->world;
	unsigned number = topology_only_peer(world, site->number);
	const struct sim_site *peer = number == SITES_MAX ? NULL : world->sites[number];

	return peer && !site->may_reuse && !peer->may_reuse &&
	       !(peer->etcd && peer->etcd->is_set_back) && !peer->host->images[IMAGE_KEPT].disk &&
	       !twin_of(world, site->circle)->is_readmitting;
}

static struct sim_site *add_like(struct sim_site *site, unsigned *ret_link)
{
	struct world *world = site->world;
	struct sim_site *added = site_new(world, world->site_count);

	world->sites[world->site_count++] = added;
	added->rule_set = site->rule_set;
	if (topology_has_machines(world->plan->topology)) {
		added->window_bytes = site->window_bytes;
		added->page_keys = site->page_keys;
		added->hold_revisions = site->hold_revisions;
	}
	if (site->waits)
		waits_begin(added);
	*ret_link = topology_add_like(added, site);
	return added;
}

static void add_empty(struct sim_site *site, uint64_t seed)
{
	struct world *world = site->world;
	struct sim_site *added;
	unsigned link;

	if (world->site_count == SITES_MAX || !may_add_like(site) ||
	    !may_switch(world, site->circle))
		return;
	added = add_like(site, &link);
	added->disk = sim_disk_new(seed);
	added->disk_id = sim_disk_identity(added->disk);
	world_count(world, SEEN_ADDED);
	world_tell(world, "    %s replaces %s", site_name(added), site_name(site));
	machines_give_turn(world, link);
	site_start(added);
}

/* --- clones ----------------------------------------------------------------------------------- */

static bool may_clone(const struct sim_site *host)
{
	const struct world *world = host->world;
	unsigned count = world->site_count;

	if (host->etcd || host->under_way)
		return false;
	if (!topology_has_machines(world->plan->topology) &&
	    (host->is_hub || site_changes_alone(twin_of(world, host->circle))))
		return false;
	for_each_guest (site, host)
		if (count++ == SITES_MAX || !site->was_ready || !may_add_like(site))
			return false;
	return true;
}

/* Whether the oracle can follow two copies of the disk as it is now. */
static bool is_copyable(struct sim_site *host)
{
	/* What clients wrote last may be on the disk, and only a start shows it. */
	if (host->crashed)
		site_start(host);
	for_each_guest (site, host) {
		if (site->crashed && !site->running)
			return false;
		/* Both would give the same writes new dots, and the oracle has one alias for each
		 * write. */
		if (site->running && site->engine->heal.common < site->engine->heal.end)
			return false;
		/* A copy also renames what a hub's clients have written during a recovery. */
		if (site->is_hub && (!site->running || losses_is_recovering(site)))
			return false;
		/* So does a copy of a restored hub's new twin, until that has stored a vector. */
		if (site->is_hub && store_restored(site->engine->store) &&
		    !own_end_recorded(site->engine))
			return false;
	}
	return true;
}

/* In the topology `twin`, a clone always connects beside its original. */
static void place_clone(struct sim_site *clone, unsigned link, struct chance *chance)
{
	struct world *world = clone->world;

	if (!topology_has_machines(world->plan->topology))
		return;
	if (!clone->is_hub && !site_changes_alone(twin_of(world, clone->circle)) &&
	    chance_one_in(chance, 3))
		return;
	world->links[link].is_barred = true;
	if (chance_one_in(chance, 2) && may_switch(world, clone->circle))
		machines_give_turn(world, link);
}

static void clone_host(struct sim_site *host, uint64_t seed)
{
	struct world *world = host->world;
	struct chance chance = chance_of(seed, 0);
	struct sim_site *first = NULL;

	if (!may_clone(host) || !is_copyable(host))
		return;
	for_each_guest (site, host) {
		unsigned link;
		struct sim_site *clone = add_like(site, &link);

		first = first ? first : clone;
		if (site->is_hub) {
			site_keep_at(clone, first);
			clone->consent = site->consent;
		}
		clone->disk = clone == first ? sim_disk_copy(host->disk, seed) : first->disk;
		clone->disk_id = sim_disk_identity(clone->disk);
		clone->self = site->self;
		clone->crashed = site_may_hold_more(site);
		history_copy(&site->now, &clone->now);
		clone->seen_events = clone->now.event_count;
		world_count(world, site->is_hub ? SEEN_HUB_CLONE : SEEN_CLONE);
		world_tell(world, "    %s is a copy of %s", site_name(clone), site_name(site));
		place_clone(clone, link, &chance);
	}
	site_start(first);
}

bool machines_step(struct world *world, const struct step *step)
{
	struct sim_site *site = world->sites[step->target % world->site_count];

	if (step->kind != STEP_CLONE && step->kind != STEP_ADD && step->kind != STEP_SWITCH)
		return false;
	world_tell(world, "%3u %s %s", world->step, step_name(step->kind), site_name(site));
	if (step->kind == STEP_CLONE)
		clone_host(site->host, step->chance);
	else if (step->kind == STEP_ADD)
		add_empty(world->sites[site->circle], step->chance);
	else
		switch_link(world, step);
	return true;
}
