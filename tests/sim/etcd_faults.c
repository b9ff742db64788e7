/* SPDX-License-Identifier: Apache-2.0 */
/* etcd_faults.c - steps that mean something else for a site that a hub keeps in an etcd. */
#include "tests/sim/etcd.h"
#include "tests/sim/faults.h"
#include "tests/sim/kept.h"
#include "tests/sim/topology.h"

/* What the site's hub has committed counts, once it was looked at: not while the etcd may have a
 * commit of which the hub got no answer.  How far a reveal is, the hub alone can tell. */
static void save(struct sim_site *site)
{
	if ((site->hold && site->hold->is_in_doubt) || !site->running || site_may_hold_more(site) ||
	    site->may_reuse || site->under_way || site->etcd->is_set_back)
		return;
	etcd_save(site->etcd);
	history_fini(&site->images[IMAGE_BACKUP].history);
	history_copy(&site->now, &site->images[IMAGE_BACKUP].history);
	site->images[IMAGE_BACKUP].self = site->self;
}

/* Its hub goes on until it notices.  Nobody but the site itself can tell the next one which dots
 * were given out, so it must know them, and must be the twin's only peer. */
static void restore(const struct sim_site *site)
{
	unsigned number = topology_only_peer(site->world, site->number);
	const struct sim_site *peer = number == SITES_MAX ? NULL : site->world->sites[number];

	if (peer && site->etcd->snapshot && !site->etcd->is_set_back && !site->may_reuse &&
	    !peer->may_reuse && !peer->waiting_count)
		etcd_set_back(site->etcd);
}

void etcd_forget(struct sim_site *site)
{
	const struct oracle *oracle = &site->world->oracle;

	site_drop_maybes(site);
	net_forget(site->world, site->number);
	history_fini(&site->now);
	history_copy(&site->images[IMAGE_BACKUP].history, &site->now);
	site->seen_events = site->now.event_count;
	site->self = site->images[IMAGE_BACKUP].self;
	find_lost(site->world);
	site->forgotten = (struct known){0};
	for (unsigned i = 0; i < oracle->count; i++)
		if (oracle->writes[i].site == site->number && !known_has(&site->now.known, i))
			known_add(&site->forgotten, i);
	site->may_reuse = true;
	kept_note_set_back(site);
	world_count(site->world, SEEN_ROLLED_BACK);
}

/* The etcd, or the disk of the hub that has the site. */
static void fill(struct sim_site *site, struct chance chance)
{
	if (chance_one_in(&chance, 2) || !site->running) {
		site->etcd->is_full = !site->etcd->is_full;
		return;
	}
	site->full = !site->full;
	sim_disk_full(site->disk, site->full ? chance_between(&chance, 0, 40000) : -1);
}

/* The peer of a site whose etcd was set back is needed as it is. */
static bool is_needed(const struct sim_site *site)
{
	unsigned peer = topology_only_peer(site->world, site->number);

	return peer != SITES_MAX && site->world->sites[peer]->etcd &&
	       site->world->sites[peer]->etcd->is_set_back;
}

bool etcd_step(struct world *world, const struct step *step)
{
	struct sim_site *site = world->sites[step->target % world->site_count];
	enum step_kind kind = step->kind;

	if (!site->etcd)
		return kind == STEP_RESTORE && is_needed(site);
	if (kind == STEP_START && site->running)
		etcd_overtake(site);
	else if (kind == STEP_FULL)
		fill(site, chance_of(step->chance, 0));
	else if (kind == STEP_BACKUP)
		save(site);
	else if (kind == STEP_RESTORE)
		restore(site);
	else
		return false;
	return true;
}
