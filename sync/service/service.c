/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/service/service.h"

#include "shim/base/background.h"
#include "shim/base/log.h"
#include "sync/core/message/delta.h"
#include "sync/enrol/box.h"
#include "sync/host/turn.h"
#include "sync/hub/recovery.h"
#include "sync/service/hub_room.h"
#include "sync/service/internal.h"
#include "sync/service/pod_access.h"

#include <stdlib.h>
#include <string.h>

#define TICK_MS 1000
/* The pause between two scans for new writes.  Without it, each write of a single client would wake
 * this thread, which adds 20 us to a write of 250 us.  The pause grows by PAUSE_SHARE times the
 * duration of the last scan, because a hub may have 10,000 sites. */
#define PAUSE_MS 2
#define PAUSE_SHARE 4

/* --- the hooks of the daemon ------------------------------------------------------------------ */

/* Sets the flag and wakes the thread that waits for it in wait_for_flag(). */
static void raise_flag(struct sync_daemon *daemon, bool *flag)
{
	struct sync_service *service = service_of(daemon);

	pthread_mutex_lock(&service->lock);
	*flag = true;
	pthread_cond_broadcast(&service->changed);
	pthread_mutex_unlock(&service->lock);
}

static void on_site_ready(void *context)
{
	struct sync_daemon *daemon = context;
	struct sync_service *service = service_of(daemon);

	if (daemon->not_ready && !--daemon->not_ready) {
		raise_flag(daemon, &service->is_ready);
		pair_duty_ready(daemon);
	}
}

static void on_conflict(void *context, struct sync_site *site, struct bytes key)
{
	events_add(context, site->name, key);
}

static void on_health(void *context, const struct sync_conn *conn, const struct health *health)
{
	fleet_hear(&service_of(context)->fleet, conn, health);
}

/* The context of an engine's host is its site, and the context of the site is the daemon. */
static void send_revocations(void *context, struct buffer *revocations)
{
	const struct sync_site *site = context;

	recovery_write_revocations(sync_daemon_hub(site->config.context), revocations);
}

static bool on_revocations(void *context, struct engine_peer *peer, struct bytes revocations)
{
	struct sync_site *site = context;

	return recovery_handle_revocations(sync_daemon_hub(site->config.context),
					   sync_site_conn(site, peer), revocations);
}

static struct bytes send_addresses(void *context, struct engine_peer *peer)
{
	struct sync_site *site = context;
	struct sync_daemon *daemon = site->config.context;
	struct sync_conn *conn = sync_site_conn(site, peer);

	if (daemon->is_hub && conn)
		return advertise_send(sync_daemon_hub(daemon), conn);
	return bytes_of_string(daemon->addresses.text);
}

static void on_addresses(void *context, struct engine_peer *peer, struct bytes addresses)
{
	struct sync_site *site = context;
	struct sync_daemon *daemon = site->config.context;
	struct sync_conn *conn = sync_site_conn(site, peer);

	if (!daemon->is_hub)
		learned_addresses_receive(daemon, addresses);
	else if (conn)
		advertise_receive(conn, addresses);
}

static void extend_host(struct engine_host *host)
{
	host->say_revocations = send_revocations;
	host->hear_revocations = on_revocations;
	host->send_addresses = send_addresses;
	host->receive_addresses = on_addresses;
	host->access = pod_access_receive;
	host->allows_debugging = pod_access_allows_debugging;
	hub_room_extend_host(host);
	api_access_extend_host(host);
}

static void configure_site(struct sync_daemon *daemon, struct daemon_site *site,
			   struct sync_site_config *config)
{
	config->ready = on_site_ready;
	config->conflict = on_conflict;
	config->health = on_health;
	config->extend_host = extend_host;
	config->stopped = api_access_stop;
	if (!daemon->hub)
		registry_choose(daemon, site, config);
}

static enum err open_hub(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	return sites_open(sync_daemon_hub(daemon), problem);
}

static bool is_peer_full(struct sync_daemon *daemon, const struct sync_conn *conn)
{
	const char *name = daemon->is_hub ? link_peer(conn->link)->name : FLEET_HUB_NAME;
	const struct fleet_site *site = fleet_find(&service_of(daemon)->fleet, name);

	return site && site->health.nospace_alarm;
}

static void publish_reported_sites(struct sync_service *service)
{
	struct buffer sites = BUFFER_INIT(CARDS_LIST_BYTES_MAX);

	if (service->daemon.hub && !sync_daemon_is_elsewhere(&service->daemon))
		cards_list_current(&service->hub, &sites);
	pthread_mutex_lock(&service->lock);
	buffer_fini(&service->reported_sites);
	service->reported_sites = sites;
	pthread_mutex_unlock(&service->lock);
}

bool sync_daemon_append_reported_sites(struct sync_daemon *daemon, struct buffer *out)
{
	struct sync_service *service = service_of(daemon);
	bool fits;

	pthread_mutex_lock(&service->lock);
	fits = buffer_append(out, buffer_bytes(&service->reported_sites));
	pthread_mutex_unlock(&service->lock);
	return fits;
}

/* --- the loop's work -------------------------------------------------------------------------- */

static void on_timer(struct loop_timer *timer)
{
	struct sync_service *service = container_of(timer, struct sync_service, timer);
	struct sync_daemon *daemon = &service->daemon;

	if (daemon->is_stopping)
		return;
	fleet_date_set(&service->fleet, dates_tick(daemon));
	publish_reported_sites(service);
	api_access_tick(daemon);
	if (sync_daemon_is_elsewhere(daemon)) {
		fleet_forget(&service->fleet);
		metrics_make(daemon);
		return;
	}
	if (daemon->hub) {
		hub_room_tick(daemon);
		sites_tick(&service->hub);
		site_records_tick(service->hub.records);
		advertise_tick(&service->hub);
		cards_tick(&service->hub);
	} else {
		edge_tick(daemon);
		recovery_site_tick(&service->hub);
	}
	turn_tick(daemon);
	events_tick(daemon);
	fleet_tick(&service->fleet);
	metrics_make(daemon);
}

static void on_begin(struct loop_task *task)
{
	struct sync_service *service = container_of(task, struct sync_service, begin);

	background_begin();
	if (service->daemon.hub && !sync_daemon_is_elsewhere(&service->daemon))
		cards_publish_rules(&service->hub);
}

static void on_head_moved(struct loop_task *task)
{
	struct sync_service *service = container_of(task, struct sync_service, head_moved);
	struct sync_daemon *daemon = &service->daemon;
	int64_t began_ns, took_ns;

	if (daemon->is_stopping)
		return;
	began_ns = clock_now_ns(&clock_system);
	service->head_seen = store_settled(daemon->store);
	list_for_each (node, &daemon->sites)
		sync_site_head_moved(container_of(node, struct daemon_site, node)->site);
	took_ns = clock_now_ns(&clock_system) - began_ns;
	loop_timer_start(daemon->loop, &service->pause,
			 (uint64_t)(PAUSE_MS + took_ns * PAUSE_SHARE / NS_PER_MS), 0);
}

/* The flag is cleared before the head is read, so a concurrent write either posts the task or is
 * seen here. */
static void on_pause_over(struct loop_timer *timer)
{
	struct sync_service *service = container_of(timer, struct sync_service, pause);
	struct sync_daemon *daemon = &service->daemon;

	atomic_store(&service->head_is_posted, false);
	if (store_settled(daemon->store) != service->head_seen)
		sync_daemon_head_moved(daemon);
}

void sync_daemon_head_moved(struct sync_daemon *daemon)
{
	struct sync_service *service = service_of(daemon);

	if (!atomic_exchange(&service->head_is_posted, true))
		loop_post(daemon->loop, &service->head_moved);
}

struct sync_hub *sync_daemon_hub(struct sync_daemon *daemon)
{
	return daemon ? &service_of(daemon)->hub : NULL;
}

void sync_daemon_witness(struct sync_daemon *daemon, sync_witness_fn *fn, void *context)
{
	sync_daemon_hub(daemon)->witness = fn;
	sync_daemon_hub(daemon)->witness_context = context;
}

const struct fleet *sync_daemon_fleet(struct sync_daemon *daemon)
{
	return daemon ? &service_of(daemon)->fleet : NULL;
}

/* --- startup ---------------------------------------------------------------------------------- */

/* Loads the rules and creates the loop of a hub or a site. */
static enum err prepare(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	enum err e;

	if (daemon->self && daemon->is_hub)
		return daemon_say(
			problem,
			"cannot start a hub: this data directory has joined a hub as a site."
			" If it is meant to be a hub, run `kedge leave`. Otherwise remove "
			"--sync-listen");
	e = rules_open(daemon, problem);
	if (!e)
		e = stampers_new(&daemon->stampers);
	return e ? e : loop_new(&daemon->loop);
}

/* Each layer gets pointers to the layers below it, and the daemon gets its hooks. */
static void assemble(struct sync_service *service)
{
	struct sync_daemon *daemon = &service->daemon;

	daemon->hooks = (struct daemon_hooks){.configure_site = configure_site,
					      .open_hub = open_hub,
					      .is_peer_full = is_peer_full};
	hub_etcd_init(&service->etcd, daemon);
	fleet_init(&service->fleet, daemon, &service->etcd, &service->hub);
	service->hub = (struct sync_hub){
		.daemon = daemon, .etcd = &service->etcd, .fleet = &service->fleet};
	list_init(&service->hub.past);
	list_init(&service->hub.joins);
	pthread_mutex_init(&service->lock, NULL);
	pthread_cond_init(&service->changed, NULL);
	service->begin.fn = on_begin;
	service->head_moved.fn = on_head_moved;
	service->pause.fn = on_pause_over;
	service->timer.fn = on_timer;
}

enum err sync_daemon_new(const struct sync_options *options, struct sync_daemon **ret_daemon,
			 char problem[SYNC_PROBLEM_BYTES])
{
	struct sync_service *service = calloc(1, sizeof(*service));
	struct sync_daemon *daemon;
	enum err e = ERR_OK;

	*ret_daemon = NULL;
	if (!service)
		return fault(ERR_NOMEM, "sync");
	assemble(service);
	daemon = &service->daemon;
	daemon->options = *options;
	daemon->options.advertise = options->advertise ? options->advertise : "";
	daemon->data_dir = strdup(options->data_dir ? options->data_dir : "");
	daemon->database = strdup(options->database ? options->database : "");
	daemon->is_hub = options->listen && options->listen[0];
	list_init(&daemon->sites);
	list_init(&daemon->missing);
	list_init(&daemon->left);
	events_init(&daemon->events, options->events);
	pthread_mutex_init(&daemon->lock, NULL);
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
	struct sync_service *service = service_of(daemon);
	enum err e;

	daemon->store = store;
	problem[0] = 0;
	rules_record(daemon);
	if (daemon->is_hub)
		advertise_open(&service->hub);
	e = open_common(daemon);
	if (e || pair_duty_defers_open(daemon))
		return e;
	e = daemon->is_hub ? sites_open(&service->hub, problem) : edge_open(daemon);
	if (e && !problem[0])
		daemon_say(problem, "cannot start sync: %s", err_text(e));
	return e;
}

static void wait_for_flag(struct sync_daemon *daemon, const bool *flag)
{
	struct sync_service *service = service_of(daemon);

	pthread_mutex_lock(&service->lock);
	while (!*flag)
		pthread_cond_wait(&service->changed, &service->lock);
	pthread_mutex_unlock(&service->lock);
}

enum err sync_daemon_start(struct sync_daemon *daemon, char problem[SYNC_PROBLEM_BYTES])
{
	struct sync_service *service = service_of(daemon);
	enum err e = service_open_links(daemon, problem);

	if (!e && !pair_duty_defers_open(daemon))
		e = daemon_start_links(daemon, problem);
	if (e)
		return e;
	loop_timer_start(daemon->loop, &service->timer, TICK_MS, TICK_MS);
	if (!daemon->not_ready)
		raise_flag(daemon, &service->is_ready);
	loop_post(daemon->loop, &service->begin);
	e = loop_start(daemon->loop);
	if (e)
		return daemon_say(problem, "cannot start sync: %s", err_text(e));
	service->is_running = true;
	wait_for_flag(daemon, &service->is_ready);
	return ERR_OK;
}

/* --- shutdown --------------------------------------------------------------------------------- */

static void links_are_down(void *context)
{
	struct sync_daemon *daemon = context;
	struct sync_service *service = service_of(daemon);

	/* The timer has kept the loop alive until now, so that the links could deliver their last
	 * event. */
	loop_timer_stop(&service->timer);
	raise_flag(daemon, &service->links_are_down);
}

static void on_stop(struct loop_task *task)
{
	struct sync_service *service = container_of(task, struct sync_service, stop);
	struct sync_daemon *daemon = &service->daemon;

	daemon->is_stopping = true;
	loop_timer_stop(&service->pause);
	loop_timer_stop(&daemon->leading.again);
	loop_timer_stop(&daemon->leading.listen);
	site_records_stop(service->hub.records);
	hub_etcd_stop(&service->etcd);
	list_for_each (node, &daemon->sites)
		sync_site_stop(container_of(node, struct daemon_site, node)->site);
	if (daemon->has_links)
		links_stop(daemon->links, links_are_down, daemon);
	else
		links_are_down(daemon);
}

/* The loop ends when its last handle closes.  loop_free() runs the tasks that the writer posts
 * after that. */
void sync_daemon_stop(struct sync_daemon *daemon)
{
	struct sync_service *service = daemon ? service_of(daemon) : NULL;

	if (!service || !service->is_running)
		return;
	service->stop.fn = on_stop;
	loop_post(daemon->loop, &service->stop);
	wait_for_flag(daemon, &service->links_are_down);
	loop_join(daemon->loop);
	hub_etcd_drain(&service->etcd);
	service->is_running = false;
}

/* After a failed start the timers are still active, and would keep the loop running forever. */
static void stop_timers(struct sync_daemon *daemon)
{
	struct sync_service *service = service_of(daemon);

	loop_timer_stop(&service->timer);
	loop_timer_stop(&service->pause);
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
	struct sync_service *service = daemon ? service_of(daemon) : NULL;

	if (!service)
		return;
	stop_timers(daemon);
	links_free(daemon->links);
	loop_free(daemon->loop);
	site_records_free(service->hub.records);
	json_decref(service->hub.report_rates);
	hub_etcd_fini(&service->etcd);
	stampers_free(daemon->stampers); /* releases the sites' stampers */
	free_sites(&daemon->sites);
	free_sites(&daemon->left);
	free_sites(&service->hub.past);
	retry_fini(daemon);
	chunk_cache_fini(&daemon->chunks);
	delta_context_free(daemon->deltas);
	delta_context_free(daemon->writer_deltas);
	store_reader_free(daemon->reader);
	cards_fini(&service->hub.cards);
	events_fini(&daemon->events);
	fleet_fini(&service->fleet);
	api_access_fini(&service->api);
	token_files_free(service->token_files);
	buffer_fini(&service->metrics);
	buffer_fini(&service->reported_sites);
	rules_close(daemon);
	enrol_hub_close(daemon->hub);
	enrol_self_close(daemon->self);
	table_fini(&daemon->by_name);
	pthread_mutex_destroy(&daemon->lock);
	pthread_mutex_destroy(&service->lock);
	pthread_cond_destroy(&service->changed);
	free(daemon->data_dir);
	free(daemon->database);
	free(service);
}
