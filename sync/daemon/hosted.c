/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/hosted.h"

#include "shim/base/log.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/keeper.h"
#include "sync/daemon/pauses.h"
#include "sync/daemon/waiting_links.h"
#include "sync/ledger/stampers.h"
#include "sync/mirror/mirrors.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define AGAIN_MS 2000 /* after one that could not be read */

enum phase { HOSTED_ELSEWHERE, HOSTED_TAKING, HOSTED_HERE, HOSTED_LEAVING, HOSTED_RESTING };

struct hosted {
	struct list node;
	struct sync_daemon *daemon;
	struct enrol_site enrolled;
	enum phase phase;
	bool is_removed;
	int64_t again_ms;      /* not before that */
	uint64_t pause_ticket; /* HERE: links wait for this read of the pauses */
	struct stampers *stampers;
	struct daemon_site *site; /* HERE and after it */
	struct list waiting;	  /* links */
	struct loop_task taken, moved, lost;
	atomic_bool is_moved_posted;
	/* Written by a thread of the mirrors before it posts `taken`. */
	struct mirror *mirror;
	char problem[STORE_PROBLEM_BYTES];
};

static struct hosted *find(struct sync_daemon *daemon, const char *name)
{
	list_for_each (node, &daemon->hosted) {
		struct hosted *hosted = container_of(node, struct hosted, node);

		if (!strcmp(hosted->enrolled.name, name))
			return hosted;
	}
	return NULL;
}

/* --- coming ----------------------------------------------------------------------------------- */

/* Nobody waits for it. */
static void on_ready(void *context)
{
	(void)context;
}

static enum err open_site(struct hosted *hosted)
{
	struct sync_daemon *daemon = hosted->daemon;
	struct daemon_site *site = calloc(1, sizeof(*site));
	struct sync_site_config config;
	enum err e;

	if (!site)
		return fault(ERR_NOMEM, "a site");
	site->daemon = daemon;
	site->enrolled = hosted->enrolled;
	site->is_hosted = true;
	config = daemon_site_config(daemon, site, &hosted->enrolled);
	config.mirror = hosted->mirror; /* with a store and a writer of its own */
	config.writer_deltas = NULL;
	config.reader = NULL;
	config.conflict = NULL;
	config.ready = on_ready;
	e = sync_site_open(&config, mirror_store(hosted->mirror), hosted->stampers, &site->site);
	if (e) {
		free(site);
		return e;
	}
	hosted->site = site;
	daemon_keep_site(daemon, site);
	return ERR_OK;
}

/* Nothing of it is here any more. */
static void away(struct hosted *hosted)
{
	mirrors_leave(hosted->daemon->options.mirrors, hosted->enrolled.name);
	stampers_free(hosted->stampers);
	hosted->stampers = NULL;
	hosted->mirror = NULL;
	hosted->phase = HOSTED_ELSEWHERE;
	hosted->again_ms = daemon_now_ms() + AGAIN_MS;
}

static void on_taken(struct loop_task *task)
{
	struct hosted *hosted = container_of(task, struct hosted, taken);
	enum err e;

	if (hosted->daemon->is_stopping) { /* nobody would stop its timer */
		away(hosted);
		return;
	}
	e = hosted->mirror ? open_site(hosted) : ERR_STOPPED;
	if (!e) {
		hosted->phase = HOSTED_HERE;
		hosted->pause_ticket = pauses_read(hosted->daemon->pauses);
		log_info("hub: now serving the site", LOG_STRING("site", hosted->enrolled.name));
		return;
	}
	log_warn("hub: cannot read the site from the etcd; retrying",
		 LOG_STRING("site", hosted->enrolled.name),
		 LOG_STRING("why", hosted->problem[0] ? hosted->problem : err_text(e)));
	waiting_links_close(&hosted->waiting, "the hub cannot read the site from its etcd");
	away(hosted);
}

static void taken(void *context, struct mirror *mirror, const char *problem)
{
	struct hosted *hosted = context;

	hosted->mirror = mirror;
	snprintf(hosted->problem, sizeof(hosted->problem), "%s", problem);
	loop_post(hosted->daemon->loop, &hosted->taken);
}

static void on_moved(struct loop_task *task)
{
	struct hosted *hosted = container_of(task, struct hosted, moved);

	atomic_store(&hosted->is_moved_posted, false);
	if (hosted->phase == HOSTED_HERE)
		sync_site_head_moved(hosted->site->site);
}

static void moved(void *context)
{
	struct hosted *hosted = context;

	if (!atomic_exchange(&hosted->is_moved_posted, true))
		loop_post(hosted->daemon->loop, &hosted->moved);
}

static void on_lost(struct loop_task *task)
{
	struct hosted *hosted = container_of(task, struct hosted, lost);

	if (hosted->phase != HOSTED_HERE)
		return;
	log_info("hub: no longer serving the site", LOG_STRING("site", hosted->enrolled.name),
		 LOG_STRING("why", mirror_failure(hosted->mirror)));
	hosted->phase = HOSTED_LEAVING;
}

static void lost(void *context)
{
	struct hosted *hosted = context;

	loop_post(hosted->daemon->loop, &hosted->lost);
}

static void take(struct hosted *hosted)
{
	struct mirrors_site site = {.site = hosted->enrolled.name,
				    .on_taken = taken,
				    .on_head = moved,
				    .on_lost = lost,
				    .context = hosted};

	if (hosted->phase != HOSTED_ELSEWHERE || hosted->is_removed ||
	    !keeper_look(hosted->daemon->keeper).has_begun || daemon_now_ms() < hosted->again_ms ||
	    stampers_new(&hosted->stampers))
		return;
	site.stamp = stampers_hook(hosted->stampers);
	hosted->phase = HOSTED_TAKING;
	if (mirrors_take(hosted->daemon->options.mirrors, &site))
		away(hosted);
}

/* --- links that wait -------------------------------------------------------------------------- */

bool hosted_admits(struct sync_daemon *daemon, char why[LINK_PROBLEM_BYTES])
{
	if (!keeper_look(daemon->keeper).is_cut)
		return true;
	snprintf(why, LINK_PROBLEM_BYTES, "this hub cannot use its etcd; see the hub's log");
	return false;
}

static bool is_checked(const struct hosted *hosted)
{
	return hosted->phase == HOSTED_HERE &&
	       pauses_is_read(hosted->daemon->pauses, hosted->pause_ticket);
}

bool hosted_up(struct sync_daemon *daemon, struct link *link)
{
	struct hosted *hosted = find(daemon, link_peer(link)->name);

	if (!hosted || is_checked(hosted))
		return false;
	waiting_links_add(&hosted->waiting, link);
	take(hosted);
	return true;
}

bool hosted_message(struct sync_daemon *daemon, const struct link *link, struct bytes message)
{
	struct hosted *hosted = find(daemon, link_peer(link)->name);

	return hosted && waiting_links_message(&hosted->waiting, link, message);
}

bool hosted_down(struct sync_daemon *daemon, const struct link *link)
{
	struct hosted *hosted = find(daemon, link_peer(link)->name);

	return hosted && waiting_links_down(&hosted->waiting, link);
}

void hosted_admit_checked(struct sync_daemon *daemon)
{
	list_for_each (node, &daemon->hosted) {
		struct hosted *hosted = container_of(node, struct hosted, node);

		if (list_is_empty(&hosted->waiting) || !is_checked(hosted))
			continue;
		if (pause_is_on(daemon, hosted->enrolled.name))
			waiting_links_close(&hosted->waiting, PAUSE_AT_HUB);
		else
			waiting_links_admit(&hosted->waiting, hosted->site->site);
	}
}

void hosted_take_over(struct sync_daemon *daemon, const char *name)
{
	struct hosted *hosted = find(daemon, name);

	if (hosted && hosted->phase == HOSTED_HERE) /* it leaves first, if another hub has it */
		mirrors_claimed(daemon->options.mirrors, name);
	else if (hosted)
		take(hosted);
}

/* --- going ------------------------------------------------------------------------------------ */

static void close_links(struct hosted *hosted)
{
	sync_site_close_links(
		hosted->site->site,
		hosted->is_removed ? "the site was removed from the hub"
				   : "the site moved to another hub, or the etcd is unreachable");
}

static void free_site(struct hosted *hosted)
{
	struct daemon_site *site = hosted->site;

	if (!site)
		return;
	stampers_free(hosted->stampers); /* lets go of the site's */
	hosted->stampers = NULL;
	daemon_drop_site(site);
	daemon_free_site(site);
	hosted->site = NULL;
}

/* The name was given to another site, or a fault has ended the engine. */
static bool must_leave(const struct hosted *hosted)
{
	const struct enrol_site *served = &hosted->site->enrolled;

	return hosted->is_removed || sync_site_failure(hosted->site->site) ||
	       memcmp(&served->cluster, &hosted->enrolled.cluster, sizeof(served->cluster)) != 0;
}

/* Links end first, then what the engine waits for is answered, and with the next step it goes. */
static void step(struct hosted *hosted)
{
	if (hosted->phase == HOSTED_ELSEWHERE && !list_is_empty(&hosted->waiting))
		take(hosted);
	if (hosted->phase == HOSTED_HERE && must_leave(hosted))
		hosted->phase = HOSTED_LEAVING;
	if (hosted->phase != HOSTED_LEAVING && hosted->phase != HOSTED_RESTING)
		return;
	hosted->site->is_replaced = true; /* it is not linked any more */
	close_links(hosted);
	if (!list_is_empty(&hosted->site->site->conns))
		return;
	if (hosted->phase == HOSTED_LEAVING) {
		sync_site_stop(hosted->site->site);
		mirrors_rest(hosted->daemon->options.mirrors, hosted->enrolled.name);
		hosted->phase = HOSTED_RESTING;
	} else if (!hosted->site->site->op) {
		free_site(hosted);
		away(hosted);
	}
}

/* Hubs that see an orphan at the same time would take it from each other, so each leaves half of
 * them for the next look. */
static void take_orphans(struct sync_daemon *daemon)
{
	char name[ENROL_NAME_BYTES_MAX + 1];

	while (keeper_orphan(daemon->keeper, name)) {
		struct hosted *hosted = find(daemon, name);
		uint8_t chance = 0;

		if (hosted && getrandom(&chance, 1, 0) == 1 && chance % 2)
			take(hosted);
	}
}

void hosted_tick(struct sync_daemon *daemon)
{
	bool is_cut = keeper_look(daemon->keeper).is_cut;

	if (daemon->keeper) {
		take_orphans(daemon);
		others_tell(daemon);
		pauses_tick(daemon->pauses);
	}
	list_for_each_safe (node, next, &daemon->hosted) {
		struct hosted *hosted = container_of(node, struct hosted, node);

		step(hosted);
		if (is_cut)
			waiting_links_close(&hosted->waiting, "this hub cannot use its etcd");
		if (is_cut && hosted->phase == HOSTED_HERE)
			close_links(hosted);
		if (!hosted->is_removed || hosted->phase != HOSTED_ELSEWHERE)
			continue;
		list_remove(node);
		free(hosted);
	}
}

enum err hosted_open(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	enum err e;

	if (!daemon->options.mirrors)
		return enrol_hub_unshare(daemon->hub, problem);
	e = pauses_open(daemon, &daemon->pauses, problem);
	if (!e)
		e = keeper_open(mirrors_config(daemon->options.mirrors), daemon->hub,
				&daemon->keeper, problem);
	if (!e)
		others_tell(daemon);
	return e;
}

/* --- the list --------------------------------------------------------------------------------- */

void hosted_add(struct sync_daemon *daemon, const struct enrol_site *enrolled)
{
	struct hosted *hosted = find(daemon, enrolled->name);

	if (!hosted) {
		hosted = calloc(1, sizeof(*hosted));
		if (!hosted) {
			fault(ERR_NOMEM, "a site");
			return;
		}
		hosted->daemon = daemon;
		list_init(&hosted->waiting);
		hosted->taken.fn = on_taken;
		hosted->moved.fn = on_moved;
		hosted->lost.fn = on_lost;
		list_append(&daemon->hosted, &hosted->node);
	}
	hosted->enrolled = *enrolled;
	hosted->is_removed = false;
}

void hosted_remove(struct sync_daemon *daemon, const char *name)
{
	struct hosted *hosted = find(daemon, name);

	if (!hosted)
		return;
	hosted->is_removed = true;
	/* At once: it may be added again with the next word, for another box of that name. */
	waiting_links_close(&hosted->waiting, "the site was removed from the hub");
	if (hosted->site)
		close_links(hosted);
}

bool hosted_has(struct sync_daemon *daemon, const char *name)
{
	const struct hosted *hosted = find(daemon, name);

	return hosted && !hosted->is_removed;
}

const char *hosted_next(struct sync_daemon *daemon, const char *name)
{
	struct list *node = name ? find(daemon, name)->node.next : daemon->hosted.next;

	while (node != &daemon->hosted && container_of(node, struct hosted, node)->is_removed)
		node = node->next;
	return node == &daemon->hosted ? NULL
				       : container_of(node, struct hosted, node)->enrolled.name;
}

size_t hosted_count_absent(struct sync_daemon *daemon, const json_t *reported)
{
	size_t count = 0;

	list_for_each (node, &daemon->hosted) {
		const struct hosted *hosted = container_of(node, struct hosted, node);

		count += !hosted->site && !hosted->is_removed &&
			 (hosted->enrolled.state != SITE_INVITED ||
			  json_object_get(reported, hosted->enrolled.name));
	}
	return count;
}

/* --- the end ---------------------------------------------------------------------------------- */

void hosted_rest(struct sync_daemon *daemon)
{
	keeper_close(daemon->keeper);
	daemon->keeper = NULL;
	list_for_each (node, &daemon->hosted) {
		struct hosted *hosted = container_of(node, struct hosted, node);

		if (hosted->phase != HOSTED_ELSEWHERE)
			mirrors_rest(daemon->options.mirrors, hosted->enrolled.name);
	}
}

void hosted_fini(struct sync_daemon *daemon)
{
	pauses_free(daemon->pauses);
	daemon->pauses = NULL;
	keeper_close(daemon->keeper); /* where it never ran */
	daemon->keeper = NULL;
	list_for_each_safe (node, next, &daemon->hosted) {
		struct hosted *hosted = container_of(node, struct hosted, node);

		list_remove(node);
		free_site(hosted);
		if (hosted->phase != HOSTED_ELSEWHERE)
			away(hosted);
		free(hosted);
	}
}
