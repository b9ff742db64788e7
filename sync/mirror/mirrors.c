/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/mirrors.h"

#include "shim/base/clock.h"
#include "shim/base/condition.h"
#include "shim/base/crc32c.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "shim/base/slice.h"
#include "shim/base/table.h"
#include "sync/mirror/key_layout.h"
#include "sync/mirror/open_stores.h"
#include "sync/mirror/run_queue.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

/* Each worker waits for one transaction at a time, and each site has at most one in progress. */
#define WORKERS 16
#define WAIT_MS 100
#define AUDIT_MS 600000 /* between two audits of a site (mirror_audit()) */
/* Timeouts for commits.  If an etcd member does not answer, the client tries the next one. */
static const struct etcd_patience timeouts = {.call_ms = 3000, .again_ms = 1000};

struct mirror_entry {
	struct list node; /* in mirrors.entries */
	struct table_node by_name;
	/* Stopped when the site is leaving, or when acquiring failed and there is no store. */
	struct run_ticket ticket;
	struct open_store open;
	struct mirrors *mirrors;
	struct mirrors_site site;
	struct mirror *mirror;
	bool is_acquired;	/* acquiring has finished, possibly with a failure */
	bool is_lost;		/* on_lost() was called */
	int64_t audit_ns;	/* when the next audit is due */
	atomic_bool is_claimed; /* another hub claims the site, so the next audit is due at once */
};

struct mirror_worker {
	pthread_t thread;
	struct mirrors *mirrors;
	struct etcd_client *client;
};

struct mirrors {
	struct mirrors_config config;
	struct etcd_watch *watch;
	struct mirror_worker workers[WORKERS];
	size_t worker_count;
	struct open_stores open;
	pthread_mutex_t lock;	/* guards the following fields */
	pthread_cond_t due;	/* wakes the workers */
	pthread_cond_t changed; /* wakes other threads */
	struct list entries;
	struct table by_name;
	struct run_queue queue;
	bool is_watching; /* a site that was loaded before the watch began could miss writes */
	bool is_closing;
	bool is_suspended;
	char trouble[STORE_PROBLEM_BYTES]; /* the watch's last error; "": none */
};

/* --- scheduling ------------------------------------------------------------------------------- */

static void make_due_at(struct mirror_entry *entry, int64_t due_ns) /* call with the lock held */
{
	if (run_queue_request(&entry->mirrors->queue, &entry->ticket, due_ns))
		pthread_cond_signal(&entry->mirrors->due);
}

static void make_due(struct mirror_entry *entry, int64_t in_ms)
{
	make_due_at(entry, clock_now_ns(&clock_system) + in_ms * NS_PER_MS);
}

static void on_work(void *context)
{
	struct mirror_entry *entry = context;

	pthread_mutex_lock(&entry->mirrors->lock);
	if (entry->is_acquired)
		make_due(entry, 0);
	pthread_mutex_unlock(&entry->mirrors->lock);
}

/* Call with the lock held.  Returns NULL if the site has no mirror. */
static struct mirror_entry *find(const struct mirrors *mirrors, struct bytes site)
{
	for (struct table_node *node = table_bucket(&mirrors->by_name, crc32c(0, site)); node;
	     node = node->next) {
		struct mirror_entry *entry = container_of(node, struct mirror_entry, by_name);

		if (bytes_equal(site, bytes_of_string(entry->site.site)))
			return entry;
	}
	return NULL;
}

/* Waits until a mirror is due.  Returns NULL when the worker must end. */
static struct mirror_entry *next_entry(struct mirrors *mirrors)
{
	struct run_ticket *ticket = NULL;

	pthread_mutex_lock(&mirrors->lock);
	while (!mirrors->is_closing && !ticket) {
		int64_t when = run_queue_next_ns(&mirrors->queue);

		if (when == INT64_MAX || mirrors->is_suspended || !mirrors->is_watching)
			pthread_cond_wait(&mirrors->due, &mirrors->lock);
		else if (when > clock_now_ns(&clock_system))
			condition_wait_until(&mirrors->due, &mirrors->lock, when);
		else
			ticket = run_queue_take(&mirrors->queue);
	}
	pthread_mutex_unlock(&mirrors->lock);
	return ticket ? container_of(ticket, struct mirror_entry, ticket) : NULL;
}

/* --- the workers ------------------------------------------------------------------------------ */

static bool acquire(struct mirror_entry *entry, struct etcd_client *client)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	enum err e = mirror_acquire(entry->mirror, client, problem);

	if (e && !problem[0])
		problem_say(problem, e, "%s", err_text(e));
	entry->site.on_acquired(entry->site.context, e ? NULL : entry->mirror, problem);
	return !e;
}

/* The first audit is at a random time in the interval, so that the audits of many sites are spread
 * out. */
static void audit(struct mirror_entry *entry, struct etcd_client *client)
{
	int64_t now_ns = clock_now_ns(&clock_system), wait_ns = AUDIT_MS * NS_PER_MS;
	bool is_claimed = atomic_exchange(&entry->is_claimed, false);
	uint32_t chance = 0;

	if (entry->audit_ns > now_ns && !is_claimed)
		return;
	if (entry->audit_ns || is_claimed)
		(void)mirror_audit(entry->mirror, client);
	else if (getrandom(&chance, sizeof(chance), 0) == sizeof(chance))
		wait_ns = wait_ns * (chance % 1000) / 1000;
	entry->audit_ns = now_ns + wait_ns;
}

static void limit_open_stores(struct mirror_entry *entry)
{
	struct open_stores *stores = &entry->mirrors->open;
	int64_t now_ns = clock_now_ns(&clock_system);

	if (!mirror_is_suspended(entry->mirror) && open_stores_is_due(stores, &entry->open, now_ns))
		mirror_suspend(entry->mirror);
	open_stores_update(stores, &entry->open, !mirror_is_suspended(entry->mirror), now_ns);
}

static void run_entry(struct mirror_entry *entry, struct etcd_client *client)
{
	/* Events may have arrived while the site was acquired. */
	enum mirror_status status = MIRROR_BUSY;
	struct run_queue *queue = &entry->mirrors->queue;
	bool has_failed = false;

	if (entry->is_acquired) {
		audit(entry, client);
		status = mirror_run(entry->mirror, client);
	} else if (!acquire(entry, client)) {
		status = MIRROR_IDLE;
		has_failed = true;
	}
	if (status == MIRROR_LOST &&
	    !entry->is_lost) /* a lost mirror still runs, to fail new ops */
		entry->site.on_lost(entry->site.context);
	entry->is_lost |= status == MIRROR_LOST;
	if (!has_failed)
		limit_open_stores(entry);
	pthread_mutex_lock(&entry->mirrors->lock);
	entry->is_acquired = true;
	if (has_failed)
		run_queue_stop(queue, &entry->ticket);
	if (status == MIRROR_BUSY || status == MIRROR_RETRY) {
		run_queue_cancel(queue, &entry->ticket);
		make_due(entry, status == MIRROR_RETRY ? WAIT_MS : 0);
	} else if (entry->audit_ns) {
		make_due_at(entry, entry->audit_ns);
	}
	if (status == MIRROR_IDLE && entry->open.idle_ns)
		make_due_at(entry, entry->open.idle_ns);
	run_queue_finish(queue, &entry->ticket);
	pthread_cond_signal(&entry->mirrors->due); /* this worker may take another mirror next */
	pthread_cond_broadcast(&entry->mirrors->changed);
	pthread_mutex_unlock(&entry->mirrors->lock);
}

static void *run_worker(void *context)
{
	struct mirror_worker *worker = context;
	struct mirror_entry *entry;

	while ((entry = next_entry(worker->mirrors)))
		run_entry(entry, worker->client);
	return NULL;
}

/* --- the watch -------------------------------------------------------------------------------- */

static struct bytes site_of(struct bytes key)
{
	struct bytes site = slice_skip(&key, LAYOUT_VALUES) ? slice_until(key, '/') : key;

	return site.size < key.size ? site : bytes_of(NULL, 0);
}

/* Call with the lock held, so that no mirror is released meanwhile. */
static void route(struct mirrors *mirrors, const struct etcd_event *event)
{
	struct mirror_entry *entry = find(mirrors, site_of(event->kv.key));

	if (!entry)
		return;
	if (mirror_event(entry->mirror, event))
		mirror_events_lost(entry->mirror);
	if (entry->is_acquired)
		make_due(entry, 0);
}

static void on_events(void *context, const struct etcd_events *batch)
{
	struct mirrors *mirrors = context;

	if (batch->is_set_back)
		log_error("hub: etcd was restored from a snapshot. The hub reloads every site. "
			  "Later writes that had not reached a site are lost",
			  LOG_INT("revision", batch->head), LOG_INT("was", batch->revision));

	pthread_mutex_lock(&mirrors->lock);
	if (!mirrors->is_watching)
		pthread_cond_broadcast(&mirrors->due);
	mirrors->is_watching = true;
	mirrors->trouble[0] = 0;
	for (size_t i = 0; i < batch->count; i++)
		route(mirrors, &batch->events[i]);
	list_for_each (node, &mirrors->entries) {
		struct mirror_entry *entry = container_of(node, struct mirror_entry, node);

		if (!batch->compacted && !batch->is_set_back)
			break;
		mirror_events_lost(entry->mirror);
		make_due(entry, 0);
	}
	pthread_cond_broadcast(&mirrors->changed);
	pthread_mutex_unlock(&mirrors->lock);
}

/* Call with the lock held. */
static void report_watch_break(struct mirrors *mirrors)
{
	list_for_each (node, &mirrors->entries) {
		struct mirror_entry *entry = container_of(node, struct mirror_entry, node);

		mirror_watch_broke(entry->mirror);
		if (entry->is_acquired)
			make_due(entry, 0);
	}
}

static void on_trouble(void *context, enum status status, const char *problem)
{
	struct mirrors *mirrors = context;

	(void)status;
	pthread_mutex_lock(&mirrors->lock);
	if (!mirrors->trouble[0] && mirrors->is_watching) {
		log_warn("hub: the etcd watch was interrupted and is being restarted",
			 LOG_STRING("why", problem));
		report_watch_break(mirrors);
	}
	snprintf(mirrors->trouble, sizeof(mirrors->trouble), "%s", problem);
	pthread_cond_broadcast(&mirrors->changed);
	pthread_mutex_unlock(&mirrors->lock);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static enum err worker_start(struct mirrors *mirrors, char *problem)
{
	struct mirror_worker *worker = &mirrors->workers[mirrors->worker_count];
	enum err e = etcd_client_new(mirrors->config.access, &worker->client, problem);

	if (e)
		return e;
	etcd_client_be_patient(worker->client, &timeouts);
	worker->mirrors = mirrors;
	if (pthread_create(&worker->thread, NULL, run_worker, worker)) {
		etcd_client_free(worker->client);
		return problem_say(problem, ERR_STOPPED, "cannot create a thread");
	}
	mirrors->worker_count++;
	return ERR_OK;
}

enum err mirrors_open(const struct mirrors_config *config, struct mirrors **ret_mirrors,
		      char problem[STORE_PROBLEM_BYTES])
{
	struct mirrors *mirrors = calloc(1, sizeof(*mirrors));
	const struct etcd_watch_config watch = {.access = config->access,
						.key = BYTES_LITERAL(LAYOUT_VALUES),
						.end = BYTES_LITERAL("/sites0"),
						.on_events = on_events,
						.on_trouble = on_trouble,
						.context = mirrors};
	enum err e;

	if (!mirrors || !table_init(&mirrors->by_name)) {
		free(mirrors);
		return fault(ERR_NOMEM, "the mirrors");
	}
	run_queue_init(&mirrors->queue);
	mirrors->config = *config;
	list_init(&mirrors->entries);
	pthread_mutex_init(&mirrors->lock, NULL);
	condition_init(&mirrors->due);
	condition_init(&mirrors->changed);
	e = etcd_watch_start(&watch, &mirrors->watch, problem);
	for (size_t i = 0; !e && i < WORKERS; i++)
		e = worker_start(mirrors, problem);
	if (e)
		mirrors_close(mirrors);
	else
		*ret_mirrors = mirrors;
	return e;
}

void mirrors_close(struct mirrors *mirrors)
{
	if (!mirrors)
		return;
	etcd_watch_stop(mirrors->watch);
	pthread_mutex_lock(&mirrors->lock);
	mirrors->is_closing = true;
	pthread_cond_broadcast(&mirrors->due);
	pthread_mutex_unlock(&mirrors->lock);
	for (size_t i = 0; i < mirrors->worker_count; i++) {
		pthread_join(mirrors->workers[i].thread, NULL);
		etcd_client_free(mirrors->workers[i].client);
	}
	run_queue_fini(&mirrors->queue);
	table_fini(&mirrors->by_name);
	pthread_cond_destroy(&mirrors->due);
	pthread_cond_destroy(&mirrors->changed);
	pthread_mutex_destroy(&mirrors->lock);
	free(mirrors);
}

const struct mirrors_config *mirrors_config(const struct mirrors *mirrors)
{
	return &mirrors->config;
}

/* --- sites ------------------------------------------------------------------------------------ */

static void on_head(void *context)
{
	const struct mirror_entry *entry = context;

	entry->site.on_head(entry->site.context);
}

/* Call with the lock held.  The mirrors of a small hub have no idle timers, and a run sets them. */
static void start_idle_timers(struct mirrors *mirrors)
{
	list_for_each (node, &mirrors->entries) {
		struct mirror_entry *entry = container_of(node, struct mirror_entry, node);

		if (entry->is_acquired)
			make_due(entry, 0);
	}
}

static bool add_entry(struct mirrors *mirrors, struct mirror_entry *entry)
{
	struct bytes name = bytes_of_string(entry->site.site);
	bool has_room;

	pthread_mutex_lock(&mirrors->lock);
	assert(!find(mirrors, name));
	has_room = run_queue_add(&mirrors->queue);
	if (has_room) {
		list_append(&mirrors->entries, &entry->node);
		table_add(&mirrors->by_name, &entry->by_name, crc32c(0, name));
		open_stores_add(&mirrors->open);
		if (mirrors->open.count == OPEN_STORES_MAX + 1)
			start_idle_timers(mirrors);
		make_due(entry, 0);
	}
	pthread_mutex_unlock(&mirrors->lock);
	return has_room;
}

enum err mirrors_acquire(struct mirrors *mirrors, const struct mirrors_site *site)
{
	struct mirror_entry *entry = calloc(1, sizeof(*entry));
	struct mirror_config config = {.site = site->site,
				       .leader = mirrors->config.leader,
				       .folder = mirrors->config.folder,
				       .stamp = site->stamp,
				       .sizes = mirrors->config.sizes,
				       .on_head = on_head,
				       .on_work = on_work,
				       .context = entry};
	enum err e;

	if (!entry)
		return fault(ERR_NOMEM, "a site");
	entry->mirrors = mirrors;
	entry->site = *site;
	e = mirror_new(&config, &entry->mirror);
	if (e) {
		free(entry);
		return e;
	}
	if (add_entry(mirrors, entry))
		return ERR_OK;
	mirror_close(entry->mirror);
	free(entry);
	return fault(ERR_NOMEM, "a site");
}

void mirrors_claimed(struct mirrors *mirrors, const char *site)
{
	struct mirror_entry *entry;

	pthread_mutex_lock(&mirrors->lock);
	entry = find(mirrors, bytes_of_string(site));
	if (entry && entry->is_acquired) {
		atomic_store(&entry->is_claimed, true);
		make_due(entry, 0);
	}
	pthread_mutex_unlock(&mirrors->lock);
}

void mirrors_stop_site(struct mirrors *mirrors, const char *site)
{
	struct mirror_entry *entry;

	pthread_mutex_lock(&mirrors->lock);
	entry = find(mirrors, bytes_of_string(site));
	if (entry)
		run_queue_stop(&mirrors->queue, &entry->ticket);
	while (entry && entry->ticket.is_running)
		pthread_cond_wait(&mirrors->changed, &mirrors->lock);
	pthread_mutex_unlock(&mirrors->lock);
	if (entry)
		mirror_end(entry->mirror);
}

void mirrors_release(struct mirrors *mirrors, const char *site)
{
	struct mirror_entry *entry;

	mirrors_stop_site(mirrors, site);
	pthread_mutex_lock(&mirrors->lock);
	entry = find(mirrors, bytes_of_string(site));
	if (entry) {
		list_remove(&entry->node);
		table_remove(&mirrors->by_name, &entry->by_name);
		run_queue_remove(&mirrors->queue, &entry->ticket);
		open_stores_remove(&mirrors->open, &entry->open);
	}
	pthread_mutex_unlock(&mirrors->lock);
	if (entry)
		mirror_close(entry->mirror);
	free(entry);
}

void mirrors_suspend(struct mirrors *mirrors)
{
	pthread_mutex_lock(&mirrors->lock);
	mirrors->is_suspended = true;
	while (mirrors->queue.running_count)
		pthread_cond_wait(&mirrors->changed, &mirrors->lock);
	pthread_mutex_unlock(&mirrors->lock);
}

void mirrors_resume(struct mirrors *mirrors)
{
	pthread_mutex_lock(&mirrors->lock);
	mirrors->is_suspended = false;
	pthread_cond_broadcast(&mirrors->due);
	pthread_mutex_unlock(&mirrors->lock);
}
