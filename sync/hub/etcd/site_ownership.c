/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/site_ownership.h"

#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "sync/core/ledger/stampers.h"
#include "sync/host/dates.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/pauses.h"
#include "sync/hub/etcd/waiting_links.h"
#include "sync/mirror/mirrors.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define RETRY_MS 2000 /* the delay before a site is acquired again */

enum ownership_phase { TWIN_ELSEWHERE, TWIN_ACQUIRING, TWIN_SERVING, TWIN_LEAVING, TWIN_DRAINING };

struct owned_twin {
	struct list node;
	struct table_node by_name;
	struct hub_etcd *etcd;
	struct enrol_site enrolled;
	enum ownership_phase phase;
	bool is_removed;
	bool was_served; /* by any hub, so the site does not queue with the new ones */
	struct admission_ticket ticket;
	int64_t retry_ms;      /* no new attempt before this time */
	uint64_t pause_ticket; /* SERVING: links wait for this read of the pauses */
	struct stampers *stampers;
	struct store_reader *reader; /* the engine's */
	struct daemon_site *site;    /* set from SERVING until the site is released */
	struct list waiting;	     /* links that wait for the site (waiting_links.h) */
	struct list awaited;	     /* in hub_etcd.awaited, or linked to itself */
	struct loop_task acquired, moved, lost;
	atomic_bool is_moved_posted;
	/* A mirror worker writes these before it posts the task `acquired`. */
	struct mirror *mirror;
	char problem[STORE_PROBLEM_BYTES];
};

static uint64_t hash_of(const char *name)
{
	return crc32c(0, bytes_of_string(name));
}

static struct owned_twin *find(struct hub_etcd *etcd, const char *name)
{
	if (list_is_empty(&etcd->twins))
		return NULL;
	for (struct table_node *node = table_bucket(&etcd->twins_by_name, hash_of(name)); node;
	     node = node->next) {
		struct owned_twin *twin = container_of(node, struct owned_twin, by_name);

		if (!strcmp(twin->enrolled.name, name))
			return twin;
	}
	return NULL;
}

/* --- acquiring -------------------------------------------------------------------------------- */

/* No client waits for a twin in etcd to become ready. */
static void on_ready(void *context)
{
	(void)context;
}

static enum err open_site(struct owned_twin *twin)
{
	struct hub_etcd *etcd = twin->etcd;
	struct daemon_site *site = calloc(1, sizeof(*site));
	struct sync_site_config config;
	enum err e;

	if (!site)
		return fault(ERR_NOMEM, "a site");
	site->daemon = etcd->daemon;
	site->enrolled = twin->enrolled;
	site->is_hosted = true;
	config = daemon_site_config(etcd->daemon, site, &twin->enrolled);
	config.mirror = twin->mirror; /* the mirror has its own store and writer */
	config.writer_deltas = NULL;
	config.conflict = NULL;
	config.ready = on_ready;
	e = reader_pool_add(&etcd->readers, mirror_store(twin->mirror), &twin->reader);
	config.reader = twin->reader;
	if (!e)
		e = sync_site_open(&config, mirror_store(twin->mirror), twin->stampers,
				   &site->site);
	if (e) {
		free(site);
		return e;
	}
	twin->site = site;
	daemon_keep_site(etcd->daemon, site);
	return ERR_OK;
}

/* Releases all that this hub holds for the site. */
static void release(struct owned_twin *twin)
{
	assert(twin->phase != TWIN_ELSEWHERE && !twin->site);
	store_reader_free(twin->reader);
	twin->reader = NULL;
	mirrors_release(twin->etcd->daemon->options.mirrors, twin->enrolled.name);
	stampers_free(twin->stampers);
	twin->stampers = NULL;
	twin->mirror = NULL;
	twin->phase = TWIN_ELSEWHERE;
	twin->retry_ms = daemon_now_ms() + RETRY_MS;
}

static void on_acquired(struct loop_task *task)
{
	struct owned_twin *twin = container_of(task, struct owned_twin, acquired);
	enum err e;

	assert(twin->phase == TWIN_ACQUIRING && !twin->site);
	if (twin->etcd->daemon->is_stopping) { /* nothing would stop the timer of a new engine */
		release(twin);
		return;
	}
	e = twin->mirror ? open_site(twin) : ERR_STOPPED;
	if (!e) {
		twin->phase = TWIN_SERVING;
		twin->was_served = true;
		twin->pause_ticket = pauses_read(twin->etcd->pauses);
		log_info("hub: now serving the site", LOG_STRING("site", twin->enrolled.name));
		return;
	}
	log_warn("hub: cannot read the site from the etcd; retrying",
		 LOG_STRING("site", twin->enrolled.name),
		 LOG_STRING("why", twin->problem[0] ? twin->problem : err_text(e)));
	waiting_links_close(&twin->waiting, "the hub cannot read the site from its etcd");
	release(twin);
}

static void acquired(void *context, struct mirror *mirror, const char *problem)
{
	struct owned_twin *twin = context;

	twin->mirror = mirror;
	snprintf(twin->problem, sizeof(twin->problem), "%s", problem);
	loop_post(twin->etcd->daemon->loop, &twin->acquired);
}

static void on_moved(struct loop_task *task)
{
	struct owned_twin *twin = container_of(task, struct owned_twin, moved);

	atomic_store(&twin->is_moved_posted, false);
	twin->ticket.commits++;
	if (twin->phase == TWIN_SERVING)
		sync_site_head_moved(twin->site->site);
}

static void moved(void *context)
{
	struct owned_twin *twin = context;

	if (!atomic_exchange(&twin->is_moved_posted, true))
		loop_post(twin->etcd->daemon->loop, &twin->moved);
}

static void on_lost(struct loop_task *task)
{
	struct owned_twin *twin = container_of(task, struct owned_twin, lost);

	if (twin->phase != TWIN_SERVING)
		return;
	log_info("hub: no longer serving the site", LOG_STRING("site", twin->enrolled.name),
		 LOG_STRING("why", mirror_failure(twin->mirror)));
	twin->phase = TWIN_LEAVING;
}

static void lost(void *context)
{
	struct owned_twin *twin = context;

	loop_post(twin->etcd->daemon->loop, &twin->lost);
}

static void acquire(struct owned_twin *twin)
{
	struct mirrors_site site = {.site = twin->enrolled.name,
				    .on_acquired = acquired,
				    .on_head = moved,
				    .on_lost = lost,
				    .context = twin};

	if (twin->phase != TWIN_ELSEWHERE || twin->is_removed ||
	    !hub_membership_status(twin->etcd->membership).is_verified ||
	    daemon_now_ms() < twin->retry_ms || stampers_new(&twin->stampers))
		return;
	site.stamp = stampers_hook(twin->stampers);
	twin->phase = TWIN_ACQUIRING;
	if (mirrors_acquire(twin->etcd->daemon->options.mirrors, &site))
		release(twin);
}

/* --- links that wait -------------------------------------------------------------------------- */

static bool start_first_sync(struct admission_ticket *ticket)
{
	struct owned_twin *twin = container_of(ticket, struct owned_twin, ticket);

	if (!list_is_empty(&twin->waiting))
		acquire(twin);
	return twin->phase == TWIN_ACQUIRING;
}

static enum first_sync check_first_sync(struct admission_ticket *ticket)
{
	const struct owned_twin *twin = container_of(ticket, struct owned_twin, ticket);

	if (twin->phase != TWIN_SERVING)
		return twin->phase == TWIN_ACQUIRING ? FIRST_SYNC_BUSY : FIRST_SYNC_ENDED;
	if (twin->site->site->op || !list_is_empty(&twin->waiting))
		return FIRST_SYNC_BUSY;
	return sync_site_is_catching_up(twin->site->site) ? FIRST_SYNC_IDLE : FIRST_SYNC_ENDED;
}

const struct admission_hooks ownership_admission_hooks = {start_first_sync, check_first_sync};

static void acquire_or_queue(struct owned_twin *twin)
{
	if (twin->was_served)
		acquire(twin);
	else
		admission_request(&twin->etcd->admission, &twin->ticket, twin->etcd->daemon->loop);
}

bool ownership_admits(struct hub_etcd *etcd, char why[LINK_PROBLEM_BYTES])
{
	if (!hub_membership_status(etcd->membership).is_unavailable)
		return true;
	snprintf(why, LINK_PROBLEM_BYTES, "this hub cannot use its etcd; see the hub's log");
	return false;
}

static bool is_checked(const struct owned_twin *twin)
{
	return twin->phase == TWIN_SERVING &&
	       pauses_is_read(twin->etcd->pauses, twin->pause_ticket);
}

bool ownership_up(struct hub_etcd *etcd, struct link *link)
{
	struct owned_twin *twin = find(etcd, link_peer(link)->name);

	if (!twin || is_checked(twin))
		return false;
	waiting_links_add(&twin->waiting, link);
	if (list_is_empty(&twin->awaited))
		list_append(&etcd->awaited, &twin->awaited);
	acquire_or_queue(twin);
	if (twin->ticket.state == ADMISSION_QUEUED)
		log_info("hub: the new site is queued", LOG_STRING("site", twin->enrolled.name));
	return true;
}

bool ownership_message(struct hub_etcd *etcd, const struct link *link, struct bytes message)
{
	struct owned_twin *twin = find(etcd, link_peer(link)->name);

	return twin && waiting_links_message(&twin->waiting, link, message);
}

bool ownership_down(struct hub_etcd *etcd, const struct link *link)
{
	struct owned_twin *twin = find(etcd, link_peer(link)->name);

	return twin && waiting_links_down(&twin->waiting, link);
}

void ownership_admit_checked(struct hub_etcd *etcd)
{
	list_for_each_safe (node, next, &etcd->awaited) {
		struct owned_twin *twin = container_of(node, struct owned_twin, awaited);

		if (list_is_empty(&twin->waiting))
			list_remove(node);
		if (list_is_empty(&twin->waiting) || !is_checked(twin))
			continue;
		if (pause_is_on(etcd->daemon, twin->enrolled.name))
			waiting_links_close(&twin->waiting, PAUSE_AT_HUB);
		else
			waiting_links_admit(&twin->waiting, twin->site->site);
	}
}

void ownership_take_over(struct hub_etcd *etcd, const char *name)
{
	struct owned_twin *twin = find(etcd, name);

	/* Released first, if another hub has acquired it. */
	if (twin && twin->phase == TWIN_SERVING)
		mirrors_claimed(etcd->daemon->options.mirrors, name);
	else if (twin)
		acquire(twin);
}

/* --- releasing -------------------------------------------------------------------------------- */

static void close_links(struct owned_twin *twin)
{
	sync_site_close_links(
		twin->site->site,
		twin->is_removed ? "the site was removed from the hub, or has a new key"
				 : "the site moved to another hub, or the etcd is unreachable");
}

static void free_site(struct owned_twin *twin)
{
	struct daemon_site *site = twin->site;

	if (!site)
		return;
	stampers_free(twin->stampers); /* also detaches the site's stamper */
	twin->stampers = NULL;
	daemon_drop_site(site);
	daemon_free_site(site);
	twin->site = NULL;
}

/* The name was given to another site, or a fault has ended the engine. */
static bool must_leave(const struct owned_twin *twin)
{
	const struct enrol_site *served = &twin->site->enrolled;

	return twin->is_removed || sync_site_failure(twin->site->site) ||
	       memcmp(&served->cluster, &twin->enrolled.cluster, sizeof(served->cluster)) != 0;
}

/* A site leaves in three steps: its links close, the engine's pending op is completed, and the next
 * call frees the site. */
static void step(struct owned_twin *twin)
{
	assert(!twin->site == (twin->phase == TWIN_ELSEWHERE || twin->phase == TWIN_ACQUIRING));
	if (twin->phase == TWIN_ELSEWHERE && !list_is_empty(&twin->waiting))
		acquire_or_queue(twin);
	if (twin->phase == TWIN_SERVING && must_leave(twin))
		twin->phase = TWIN_LEAVING;
	if (twin->phase != TWIN_LEAVING && twin->phase != TWIN_DRAINING)
		return;
	twin->site->is_replaced = true; /* so that no new link is admitted */
	close_links(twin);
	if (!list_is_empty(&twin->site->site->conns))
		return;
	if (twin->phase == TWIN_LEAVING) {
		sync_site_stop(twin->site->site);
		mirrors_stop_site(twin->etcd->daemon->options.mirrors, twin->enrolled.name);
		twin->phase = TWIN_DRAINING;
	} else if (!twin->site->site->op) {
		free_site(twin);
		release(twin);
	}
}

/* Hubs that see an orphaned site at the same time would take it from each other, so each hub leaves
 * a random half of these sites for the next search. */
void ownership_take_orphans(struct hub_etcd *etcd)
{
	struct found_site found;

	while (hub_membership_next_found(etcd->membership, &found)) {
		struct owned_twin *twin = find(etcd, found.name);
		uint8_t chance = 0;

		if (twin)
			twin->was_served = true;
		if (twin && found.is_orphan && getrandom(&chance, 1, 0) == 1 && chance % 2)
			acquire(twin);
	}
}

void ownership_tick(struct hub_etcd *etcd)
{
	bool is_unavailable = hub_membership_status(etcd->membership).is_unavailable;

	list_for_each_safe (node, next, &etcd->twins) {
		struct owned_twin *twin = container_of(node, struct owned_twin, node);

		step(twin);
		if (is_unavailable)
			waiting_links_close(&twin->waiting, "this hub cannot use its etcd");
		if (is_unavailable && twin->phase == TWIN_SERVING)
			close_links(twin);
		if (!twin->is_removed || twin->phase != TWIN_ELSEWHERE ||
		    !list_is_empty(&twin->waiting))
			continue;
		list_remove(node);
		list_remove(&twin->awaited);
		admission_withdraw(&etcd->admission, &twin->ticket);
		table_remove(&etcd->twins_by_name, &twin->by_name);
		free(twin);
	}
}

/* --- the list of sites ------------------------------------------------------------------------ */

void ownership_add(struct hub_etcd *etcd, const struct enrol_site *enrolled)
{
	struct owned_twin *twin = find(etcd, enrolled->name);

	if (!twin) {
		if (etcd->twins_by_name.buckets || table_init(&etcd->twins_by_name))
			twin = calloc(1, sizeof(*twin));
		if (!twin) {
			fault(ERR_NOMEM, "a site");
			return;
		}
		twin->etcd = etcd;
		list_init(&twin->waiting);
		list_init(&twin->awaited);
		twin->acquired.fn = on_acquired;
		twin->moved.fn = on_moved;
		twin->lost.fn = on_lost;
		list_append(&etcd->twins, &twin->node);
		table_add(&etcd->twins_by_name, &twin->by_name, hash_of(enrolled->name));
	}
	twin->enrolled = *enrolled;
	twin->is_removed = false;
}

void ownership_remove(struct hub_etcd *etcd, const char *name)
{
	struct owned_twin *twin = find(etcd, name);

	if (!twin)
		return;
	twin->is_removed = true;
	/* Close the links now, because the next change of the list may give the name to another
	 * machine. */
	waiting_links_close(&twin->waiting, "the site was removed from the hub");
	if (twin->site)
		close_links(twin);
}

bool ownership_has(struct hub_etcd *etcd, const char *name)
{
	const struct owned_twin *twin = find(etcd, name);

	return twin && !twin->is_removed;
}

const char *ownership_next(struct hub_etcd *etcd, const char *name)
{
	struct list *node = name ? find(etcd, name)->node.next : etcd->twins.next;

	while (node != &etcd->twins && container_of(node, struct owned_twin, node)->is_removed)
		node = node->next;
	return node == &etcd->twins ? NULL
				    : container_of(node, struct owned_twin, node)->enrolled.name;
}

size_t ownership_count_absent(struct hub_etcd *etcd, const json_t *reported)
{
	size_t count = 0;

	list_for_each (node, &etcd->twins) {
		const struct owned_twin *twin = container_of(node, struct owned_twin, node);

		count += !twin->site && !twin->is_removed &&
			 (twin->enrolled.state != SITE_INVITED ||
			  json_object_get(reported, twin->enrolled.name));
	}
	return count;
}

/* --- shutdown --------------------------------------------------------------------------------- */

void ownership_drain(struct hub_etcd *etcd)
{
	list_for_each (node, &etcd->twins) {
		struct owned_twin *twin = container_of(node, struct owned_twin, node);

		if (twin->phase != TWIN_ELSEWHERE)
			mirrors_stop_site(etcd->daemon->options.mirrors, twin->enrolled.name);
	}
}

void ownership_fini(struct hub_etcd *etcd)
{
	list_for_each_safe (node, next, &etcd->twins) {
		struct owned_twin *twin = container_of(node, struct owned_twin, node);

		list_remove(node);
		list_remove(&twin->awaited);
		free_site(twin);
		if (twin->phase != TWIN_ELSEWHERE)
			release(twin);
		free(twin);
	}
	table_fini(&etcd->twins_by_name);
}
