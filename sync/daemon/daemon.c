/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/internal.h"

#include "shim/base/background.h"
#include "shim/base/crc32c.h"
#include "shim/base/log.h"
#include "sync/daemon/hosted.h"
#include "sync/daemon/pauses.h"
#include "sync/daemon/recovery.h"
#include "sync/daemon/turn.h"
#include "sync/enrol/box.h"
#include "sync/message/delta.h"
#include "sync/rules/gates.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TICK_MS 1000
/* Between two looks at what clients wrote.  Else each write of a single client would wake this
 * thread, which costs that write 20 us of its 250. */
#define PAUSE_MS 2
#define PAUSE_SHARE 4 /* ... and so many times as long as a look took: there may be 10,000 sites */

enum err daemon_say(char problem[SYNC_PROBLEM_BYTES], const char *format, ...)
{
	va_list args;

	va_start(args, format);
	vsnprintf(problem, SYNC_PROBLEM_BYTES, format, args);
	va_end(args);
	return ERR_STORAGE;
}

/* --- sites ------------------------------------------------------------------------------------ */

/* For who waits outside the loop. */
static void raise_flag(struct sync_daemon *daemon, bool *flag)
{
	pthread_mutex_lock(&daemon->lock);
	*flag = true;
	pthread_cond_broadcast(&daemon->changed);
	pthread_mutex_unlock(&daemon->lock);
}

static void on_site_ready(void *context)
{
	struct sync_daemon *daemon = context;

	if (daemon->not_ready && !--daemon->not_ready) {
		raise_flag(daemon, &daemon->is_ready);
		leading_ready(daemon);
	}
}

static uint64_t hash_of(const char *name)
{
	return crc32c(0, bytes_of_string(name));
}

struct daemon_site *daemon_find_site(struct sync_daemon *daemon, const char *name)
{
	struct table_node *node = table_bucket(&daemon->by_name, hash_of(name));

	for (; node; node = node->next) {
		struct daemon_site *site = container_of(node, struct daemon_site, by_name);

		if (!strcmp(site->site->name, name))
			return site;
	}
	return NULL;
}

struct daemon_site *daemon_only_site(struct sync_daemon *daemon)
{
	struct list *sites = &daemon->sites;

	if (list_is_empty(sites) || sites->next != sites->prev)
		return NULL;
	return container_of(sites->next, struct daemon_site, node);
}

void daemon_keep_site(struct sync_daemon *daemon, struct daemon_site *site)
{
	list_append(&daemon->sites, &site->node);
	table_add(&daemon->by_name, &site->by_name, hash_of(site->site->name));
}

void daemon_drop_site(struct daemon_site *site)
{
	list_remove(&site->node);
	table_remove(&site->daemon->by_name, &site->by_name);
}

void daemon_free_site(struct daemon_site *site)
{
	list_remove(&site->node);
	sync_site_free(site->site);
	free(site);
}

bool daemon_end_site(struct daemon_site *site)
{
	if (!list_is_empty(&site->site->conns))
		return false;
	engine_stop(site->site->engine);
	if (!engine_is_stopped(site->site->engine))
		return false;
	daemon_drop_site(site);
	sync_site_stop(site->site);
	daemon_free_site(site);
	return true;
}

static void on_conflict(void *context, struct sync_site *site, struct bytes key)
{
	events_add(context, site->name, key);
}

/* "peer/" may be a site's prefix or a record's, so the records of the engine that shared sites have
 * in common stand behind a slash.  Hubs had them without before there could be both. */
static struct bytes shared_records(struct sync_daemon *daemon)
{
	struct store_reader *reader = NULL;
	struct arena arena;
	struct bytes value;
	bool found = false;

	arena_init(&arena, 64 * KIB);
	if (!store_reader_new(daemon->store, &reader))
		store_state_get(reader, BYTES_LITERAL("identity"), &arena, &found, &value);
	store_reader_free(reader);
	arena_fini(&arena);
	return found ? bytes_of(NULL, 0) : BYTES_LITERAL("/");
}

struct sync_site_config daemon_site_config(struct sync_daemon *daemon, struct daemon_site *site,
					   const struct enrol_site *enrolled)
{
	struct sync_site_config config = {
		.loop = daemon->loop,
		.data_dir = daemon->data_dir,
		.database = daemon->database,
		.is_hub = daemon->hub != NULL,
		.compare_every_ms = daemon->options.compare_every_ms,
		.ready = on_site_ready,
		.conflict = on_conflict,
		.health = fleet_hear,
		.extend_host = recovery_host,
		.context = daemon,
		.deltas = daemon->deltas,
		.writer_deltas = daemon->writer_deltas,
		.reader = daemon->reader,
	};

	if (enrolled) {
		snprintf(site->space, sizeof(site->space), SPACES "/%s", enrolled->name);
		snprintf(site->records, sizeof(site->records), "%s/", enrolled->name);
		config.name = enrolled->name;
		config.namespaces = bytes_of_string(site->enrolled.namespaces);
		config.cluster = enrolled->cluster;
		config.is_twin = true;
		config.space = bytes_of_string(site->space);
		config.records = bytes_of_string(site->records);
	} else if (daemon->hub) {
		config.cluster = enrol_hub_shared_cluster(daemon->hub);
		config.records = shared_records(daemon);
		config.others = BYTES_LITERAL(SPACES);
	} else {
		config.name = daemon->identity.name;
		config.cluster = daemon->identity.cluster;
		config.is_twin = daemon->identity.profile == PROFILE_TWIN;
		config.run = daemon->leading.pair.number;
		config.turn = daemon->leading.turn;
		registry_choose(daemon, site, &config);
	}
	config.rules = rules_of_site(daemon, site);
	config.gates = rules_gates(config.rules, bytes_of_string(enrolled ? enrolled->name : ""));
	return config;
}

enum err daemon_add_site(struct sync_daemon *daemon, const struct enrol_site *enrolled,
			 struct daemon_site **ret_site)
{
	struct daemon_site *site = calloc(1, sizeof(*site));
	struct sync_site_config config;
	enum err e;

	if (!site)
		return fault(ERR_NOMEM, "a site");
	site->daemon = daemon;
	site->enrolled.profile = PROFILE_SHARED; /* also when it is made once more */
	if (enrolled)
		site->enrolled = *enrolled;
	config = daemon_site_config(daemon, site, enrolled);
	e = leading_hand_over(daemon, config.space.size ? config.name : NULL);
	if (!e)
		e = sync_site_open(&config, daemon->store, daemon->stampers, &site->site);
	if (e) {
		free(site);
		return e;
	}
	daemon->not_ready++;
	daemon_keep_site(daemon, site);
	*ret_site = site;
	return ERR_OK;
}

/* --- the loop's work -------------------------------------------------------------------------- */

static void on_timer(struct loop_timer *timer)
{
	struct sync_daemon *daemon = container_of(timer, struct sync_daemon, timer);

	if (daemon->is_stopping)
		return;
	dates_tick(daemon);
	if (sync_daemon_is_elsewhere(daemon)) {
		metrics_make(daemon);
		return;
	}
	if (daemon->hub) {
		sites_tick(daemon);
		cards_tick(daemon);
	} else {
		edge_tick(daemon);
	}
	turn_tick(daemon);
	events_tick(daemon);
	fleet_tick(daemon);
	metrics_make(daemon);
}

static void on_begin(struct loop_task *task)
{
	(void)task;
	background_begin();
}

static void on_head_moved(struct loop_task *task)
{
	struct sync_daemon *daemon = container_of(task, struct sync_daemon, head_moved);
	int64_t began_ns, took_ns;

	if (daemon->is_stopping)
		return;
	began_ns = clock_now_ns(&clock_system);
	daemon->head_seen = store_settled(daemon->store);
	list_for_each (node, &daemon->sites)
		sync_site_head_moved(container_of(node, struct daemon_site, node)->site);
	took_ns = clock_now_ns(&clock_system) - began_ns;
	loop_timer_start(daemon->loop, &daemon->pause,
			 (uint64_t)(PAUSE_MS + took_ns * PAUSE_SHARE / NS_PER_MS), 0);
}

/* The flag goes down before the head is read: a write in between posts, or is seen here. */
static void on_pause_over(struct loop_timer *timer)
{
	struct sync_daemon *daemon = container_of(timer, struct sync_daemon, pause);

	atomic_store(&daemon->head_is_posted, false);
	if (store_settled(daemon->store) != daemon->head_seen)
		sync_daemon_head_moved(daemon);
}

void sync_daemon_head_moved(struct sync_daemon *daemon)
{
	if (!atomic_exchange(&daemon->head_is_posted, true))
		loop_post(daemon->loop, &daemon->head_moved);
}

struct loop *sync_daemon_loop(struct sync_daemon *daemon)
{
	return daemon->loop;
}

/* --- up --------------------------------------------------------------------------------------- */

/* Of a folder that takes part. */
static enum err prepare(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	enum err e;

	if (daemon->self && daemon->is_hub)
		return daemon_say(
			problem,
			"cannot start a hub: this data directory has joined a hub as a site."
			" Remove --sync-listen, or use another --data-dir");
	e = rules_open(daemon, problem);
	if (!e)
		e = stampers_new(&daemon->stampers);
	return e ? e : loop_new(&daemon->loop);
}

enum err sync_daemon_new(const struct sync_options *options, struct sync_daemon **ret_daemon,
			 char problem[SYNC_PROBLEM_BYTES])
{
	struct sync_daemon *daemon = calloc(1, sizeof(*daemon));
	enum err e = ERR_OK;

	*ret_daemon = NULL;
	if (!daemon)
		return fault(ERR_NOMEM, "sync");
	daemon->options = *options;
	daemon->data_dir = strdup(options->data_dir ? options->data_dir : "");
	daemon->database = strdup(options->database ? options->database : "");
	daemon->is_hub = options->listen && options->listen[0];
	list_init(&daemon->sites);
	list_init(&daemon->missing);
	list_init(&daemon->left);
	list_init(&daemon->past);
	list_init(&daemon->joins);
	list_init(&daemon->hosted);
	events_init(&daemon->events, options->events);
	pthread_mutex_init(&daemon->lock, NULL);
	pthread_cond_init(&daemon->changed, NULL);
	daemon->begin.fn = on_begin;
	daemon->head_moved.fn = on_head_moved;
	daemon->pause.fn = on_pause_over;
	daemon->timer.fn = on_timer;
	dates_begin(daemon);
	if (!daemon->data_dir || !daemon->database || !table_init(&daemon->by_name))
		e = fault(ERR_NOMEM, "sync");
	if (!e)
		e = enrol_self_open(daemon->data_dir, &daemon->self, problem);
	if (!e && (daemon->is_hub || daemon->self))
		e = prepare(daemon, problem);
	if (e || !daemon->loop)
		sync_daemon_free(daemon);
	else
		*ret_daemon = daemon;
	return e;
}

struct store_stamp sync_daemon_stamp(struct sync_daemon *daemon)
{
	return stampers_hook(daemon->stampers);
}

static enum err open_common(struct sync_daemon *daemon)
{
	enum err e = delta_context_new(&daemon->deltas);

	if (!e)
		e = delta_context_new(&daemon->writer_deltas);
	return e ? e : store_reader_new(daemon->store, &daemon->reader);
}

enum err sync_daemon_open(struct sync_daemon *daemon, struct store *store,
			  char problem[SYNC_PROBLEM_BYTES])
{
	enum err e;

	daemon->store = store;
	problem[0] = 0;
	e = open_common(daemon);
	if (e || leading_opens(daemon))
		return e;
	e = daemon->is_hub ? sites_open(daemon, problem) : edge_open(daemon);
	if (e && !problem[0])
		daemon_say(problem, "cannot start sync: %s", err_text(e));
	return e;
}

static void wait_for_flag(struct sync_daemon *daemon, const bool *flag)
{
	pthread_mutex_lock(&daemon->lock);
	while (!*flag)
		pthread_cond_wait(&daemon->changed, &daemon->lock);
	pthread_mutex_unlock(&daemon->lock);
}

enum err sync_daemon_start(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	enum err e = daemon_open_links(daemon, problem);

	if (!e && !leading_opens(daemon))
		e = daemon_start_links(daemon, problem);
	if (e)
		return e;
	loop_timer_start(daemon->loop, &daemon->timer, TICK_MS, TICK_MS);
	if (!daemon->not_ready)
		raise_flag(daemon, &daemon->is_ready);
	loop_post(daemon->loop, &daemon->begin);
	e = loop_start(daemon->loop);
	if (e)
		return daemon_say(problem, "cannot start sync: %s", err_text(e));
	daemon->is_running = true;
	wait_for_flag(daemon, &daemon->is_ready);
	return ERR_OK;
}

/* --- down ------------------------------------------------------------------------------------- */

static void links_are_down(void *context)
{
	struct sync_daemon *daemon = context;

	/* Until now the timer was the handle that kept the loop: the links' last word needs it. */
	loop_timer_stop(&daemon->timer);
	raise_flag(daemon, &daemon->links_are_down);
}

static void on_stop(struct loop_task *task)
{
	struct sync_daemon *daemon = container_of(task, struct sync_daemon, stop);

	daemon->is_stopping = true;
	loop_timer_stop(&daemon->pause);
	loop_timer_stop(&daemon->leading.again);
	pauses_stop(daemon->pauses);
	list_for_each (node, &daemon->sites)
		sync_site_stop(container_of(node, struct daemon_site, node)->site);
	if (daemon->has_links)
		links_stop(daemon->links, links_are_down, daemon);
	else
		links_are_down(daemon);
}

/* The loop ends with its last handle; what the writer posts after that is run by loop_free(). */
void sync_daemon_stop(struct sync_daemon *daemon)
{
	if (!daemon || !daemon->is_running)
		return;
	daemon->stop.fn = on_stop;
	loop_post(daemon->loop, &daemon->stop);
	wait_for_flag(daemon, &daemon->links_are_down);
	loop_join(daemon->loop);
	hosted_rest(daemon);
	daemon->is_running = false;
}

/* After a start that failed they run, and the loop would turn for ever. */
static void stop_timers(struct sync_daemon *daemon)
{
	loop_timer_stop(&daemon->timer);
	loop_timer_stop(&daemon->pause);
	list_for_each (node, &daemon->sites)
		sync_site_stop(container_of(node, struct daemon_site, node)->site);
}

static void free_sites(struct list *sites)
{
	list_for_each_safe (node, next, sites)
		daemon_free_site(container_of(node, struct daemon_site, node));
}

void sync_daemon_free(struct sync_daemon *daemon)
{
	if (!daemon)
		return;
	stop_timers(daemon);
	links_free(daemon->links);
	loop_free(daemon->loop);
	hosted_fini(daemon);
	stampers_free(daemon->stampers); /* lets go of the sites' stampers */
	free_sites(&daemon->sites);
	free_sites(&daemon->left);
	free_sites(&daemon->past);
	retry_fini(daemon);
	delta_context_free(daemon->deltas);
	delta_context_free(daemon->writer_deltas);
	store_reader_free(daemon->reader);
	cards_fini(&daemon->cards);
	events_fini(&daemon->events);
	fleet_fini(&daemon->fleet);
	buffer_fini(&daemon->metrics);
	rules_close(daemon);
	enrol_hub_close(daemon->hub);
	enrol_self_close(daemon->self);
	table_fini(&daemon->by_name);
	pthread_mutex_destroy(&daemon->lock);
	pthread_cond_destroy(&daemon->changed);
	free(daemon->data_dir);
	free(daemon->database);
	free(daemon);
}
