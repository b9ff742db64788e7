/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/hub_etcd.h"

#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/hub_peers.h"
#include "sync/hub/etcd/pauses.h"
#include "sync/hub/etcd/site_ownership.h"
#include "sync/mirror/open_stores.h"

#define REPORT_TICKS 5
#define SITES_PER_TICK 50 /* each so many sites add one tick to the interval between reports */

void hub_etcd_init(struct hub_etcd *etcd, struct sync_daemon *daemon)
{
	*etcd = (struct hub_etcd){.daemon = daemon};
	list_init(&etcd->twins);
	list_init(&etcd->awaited);
	reader_pool_init(&etcd->readers, OPEN_STORES_MAX);
	admission_init(&etcd->admission, &ownership_admission_hooks);
}

static bool has_pause(void *context, const char *site)
{
	return pauses_has(context, site);
}

enum err hub_etcd_open(struct hub_etcd *etcd, char problem[SYNC_PROBLEM_BYTES])
{
	const struct pauses_hooks hooks = {.take_over = ownership_take_over,
					   .on_read = ownership_admit_checked};
	struct sync_daemon *daemon = etcd->daemon;
	enum err e;

	if (!daemon->options.mirrors)
		return enrol_hub_unshare(daemon->hub, problem);
	e = pauses_open(etcd, &hooks, &etcd->pauses, problem);
	if (e)
		return e;
	daemon->shared_pauses = (struct shared_pauses){.has = has_pause, .context = etcd->pauses};
	e = hub_membership_open(mirrors_config(daemon->options.mirrors), daemon->hub,
				&etcd->membership, problem);
	if (!e)
		hub_peers_publish(etcd);
	return e;
}

void hub_etcd_tick(struct hub_etcd *etcd, unsigned ticks, size_t site_count)
{
	if (etcd->membership) {
		ownership_take_orphans(etcd);
		if (ticks % (REPORT_TICKS + site_count / SITES_PER_TICK) == 0)
			hub_peers_publish(etcd);
		pauses_tick(etcd->pauses);
	}
	ownership_tick(etcd);
}

void hub_etcd_stop(struct hub_etcd *etcd)
{
	admission_stop(&etcd->admission);
	pauses_stop(etcd->pauses);
}

void hub_etcd_drain(struct hub_etcd *etcd)
{
	hub_membership_close(etcd->membership);
	etcd->membership = NULL;
	ownership_drain(etcd);
}

void hub_etcd_fini(struct hub_etcd *etcd)
{
	etcd->daemon->shared_pauses = (struct shared_pauses){.has = NULL};
	pauses_free(etcd->pauses);
	etcd->pauses = NULL;
	hub_membership_close(etcd->membership); /* still open if the loop never ran */
	etcd->membership = NULL;
	ownership_fini(etcd);
}
