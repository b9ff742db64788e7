/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/twin_pool.h"

#include "shim/base/log.h"
#include "sync/fleet/service/twin_process.h"

#include <poll.h>
#include <pthread.h>
#include <stdio.h>

#define IDLE_MS (INT64_C(10) * 60 * 1000)
/* A command makes several requests in a row, and the last one must reach the audit log. */
#define EVICTION_IDLE_MS 1000
#define RETRY_MS 30000	   /* after a failed start */
#define START_TURN_MS 8000 /* A slower start no longer delays the next one. */
#define TICK_MS 50

struct twin_place {
	struct twin_pool *pool;
	char site[TWIN_NAME_BYTES]; /* "": none */
	bool is_reassigned;	    /* the present process belongs to an earlier site */
	bool has_thread;	    /* that has not been joined */
	bool is_active;		    /* the thread is running */
	pthread_t thread;
	const struct twin_process *ready; /* NULL: the place accepts no connections */
	size_t visits;
	int64_t left_ms; /* when the last visit left */
	int64_t retry_ms;
	char failure[PROBLEM_BYTES]; /* valid until retry_ms */
};

struct twin_pool {
	const struct invocation *call;
	pthread_mutex_t lock; /* guards all that follows */
	struct list visits;
	int64_t starts;
	const struct twin_place *starting;
	int64_t start_turn_ms; /* until which the other places wait for `starting` */
	size_t place_count;
	struct twin_place places[TWIN_PLACES_MAX];
};

/* --- the thread of a place -------------------------------------------------------------------- */

static bool is_wanted(const struct twin_place *place)
{
	return !place->is_reassigned &&
	       (place->visits || child_now_ms() < place->left_ms + IDLE_MS);
}

/* The next two functions are called with the lock, and release it while they wait. */
static bool await_turn(struct twin_place *place)
{
	struct twin_pool *pool = place->pool;

	while (is_wanted(place) && pool->starting && child_now_ms() < pool->start_turn_ms) {
		pthread_mutex_unlock(&pool->lock);
		poll(NULL, 0, TICK_MS);
		pthread_mutex_lock(&pool->lock);
	}
	if (!is_wanted(place))
		return false;
	pool->starting = place;
	pool->start_turn_ms = child_now_ms() + START_TURN_MS;
	pool->starts++;
	return true;
}

static void run_process(struct twin_place *place)
{
	struct twin_pool *pool = place->pool;
	struct twin_process process;
	char site[TWIN_NAME_BYTES];
	bool is_running;

	memcpy(site, place->site, sizeof(site));
	pthread_mutex_unlock(&pool->lock);
	log_info("fleet: starting the API server of a twin", LOG_STRING("site", site));
	is_running = twin_process_start(&process, pool->call, site);
	for (bool goes_on = true; goes_on;) {
		is_running = is_running && twin_process_watch(&process, TICK_MS);
		pthread_mutex_lock(&pool->lock);
		goes_on = is_running && is_wanted(place);
		place->ready = goes_on && process.is_ready ? &process : NULL;
		if (pool->starting == place && (process.is_ready || !goes_on))
			pool->starting = NULL;
		if (!is_running && !process.is_ready && !place->is_reassigned) {
			memcpy(place->failure, process.problem, sizeof(place->failure));
			place->retry_ms = child_now_ms() + RETRY_MS;
		}
		pthread_mutex_unlock(&pool->lock);
	}
	twin_process_stop(&process);
	if (is_running)
		log_info("fleet: stopped the API server of a twin", LOG_STRING("site", site));
	else
		log_warn("fleet: the API server of a twin has failed", LOG_STRING("site", site),
			 LOG_STRING("why", process.problem));
	pthread_mutex_lock(&pool->lock);
}

/* The next site's process starts only after the last one has exited. */
static void *run_place(void *context)
{
	struct twin_place *place = context;

	pthread_mutex_lock(&place->pool->lock);
	do {
		place->is_reassigned = false;
		if (place->site[0] && await_turn(place))
			run_process(place);
	} while (place->is_reassigned);
	place->is_active = false;
	pthread_mutex_unlock(&place->pool->lock);
	return NULL;
}

/* --- places ----------------------------------------------------------------------------------- */

static struct twin_place *find_place(struct twin_pool *pool, const char *site)
{
	for (size_t i = 0; i < pool->place_count; i++)
		if (!strcmp(pool->places[i].site, site))
			return &pool->places[i];
	return NULL;
}

static void assign(struct twin_place *place, const char *site)
{
	snprintf(place->site, sizeof(place->site), "%s", site);
	place->is_reassigned = true;
	place->ready = NULL;
	place->retry_ms = 0;
}

/* Prefers a place without a server, and then the one that has been idle longest. */
static struct twin_place *find_idle_place(struct twin_pool *pool)
{
	struct twin_place *best = NULL;

	for (struct twin_place *at = pool->places; at < pool->places + pool->place_count; at++)
		if (!at->visits &&
		    (!best || at->is_active < best->is_active ||
		     (at->is_active == best->is_active && at->left_ms < best->left_ms)))
			best = at;
	return best;
}

/* Counts the places that have a connection of the user, or of anybody if `user` is NULL. */
static size_t list_held(struct twin_pool *pool, const struct bytes *user, bool *ret_is_held,
			char ret_names[PROBLEM_BYTES])
{
	size_t count = 0;

	list_for_each (node, &pool->visits) {
		const struct twin_visit *visit = container_of(node, struct twin_visit, node);
		size_t size = strlen(ret_names);

		if (!visit->place || ret_is_held[visit->place - pool->places] ||
		    (user && !bytes_equal(visit->user, *user)))
			continue;
		ret_is_held[visit->place - pool->places] = true;
		snprintf(ret_names + size, PROBLEM_BYTES - size, "%s%s", count++ ? ", " : "",
			 visit->site);
	}
	return count;
}

static enum twin_answer take_place(struct twin_pool *pool, struct twin_visit *visit)
{
	struct twin_place *own = find_place(pool, visit->site);
	struct twin_place *place = own ? own : find_idle_place(pool);
	bool is_held[TWIN_PLACES_MAX] = {0};
	char names[PROBLEM_BYTES] = "";
	size_t held = list_held(pool, place ? &visit->user : NULL, is_held, names);

	if (!place) {
		problem_say(visit->problem, ERR_AGAIN,
			    "all twin servers are in use, for %.300s. Try again later, or raise "
			    "--twins at the hub.",
			    names);
		return TWIN_BUSY;
	}
	if (2 * held >= pool->place_count && !is_held[place - pool->places]) {
		problem_say(visit->problem, ERR_AGAIN,
			    "your connections already hold half of the twin servers, for %.300s. "
			    "End your watches and sessions at one of these sites.",
			    names);
		return TWIN_BUSY;
	}
	if (!own && place->is_active && child_now_ms() < place->left_ms + EVICTION_IDLE_MS) {
		problem_say(visit->problem, ERR_AGAIN, "all twin servers are in constant use.");
		return TWIN_WAIT;
	}
	if (!own)
		assign(place, visit->site);
	place->visits++;
	visit->place = place;
	return TWIN_READY;
}

static enum twin_answer use_place(struct twin_place *place, struct twin_visit *visit)
{
	if (!place->site[0] || child_now_ms() < place->retry_ms) {
		problem_say(visit->problem, ERR_AGAIN, "%s",
			    place->site[0] ? place->failure : "the site has been removed.");
		return TWIN_FAILED;
	}
	if (!place->is_active) {
		if (place->has_thread)
			pthread_join(place->thread, NULL);
		place->has_thread = !pthread_create(&place->thread, NULL, run_place, place);
		place->is_active = place->has_thread;
	}
	problem_say(visit->problem, ERR_AGAIN, "its API server is still starting. Try again.");
	visit->tls = place->ready ? SSL_new(place->ready->tls) : NULL;
	visit->port = place->ready ? place->ready->port.number : 0;
	return visit->tls ? TWIN_READY : TWIN_WAIT;
}

/* --- visits ----------------------------------------------------------------------------------- */

bool twin_pool_enter(struct twin_pool *pool, struct twin_visit *visit)
{
	size_t all = 0, own = 0;

	pthread_mutex_lock(&pool->lock);
	list_for_each (node, &pool->visits) {
		all++;
		own += bytes_equal(container_of(node, struct twin_visit, node)->user, visit->user);
	}
	if (own >= TWIN_USER_VISITS_MAX)
		problem_say(visit->problem, ERR_AGAIN,
			    "you have %zu connections to twins. End some of your watches.", own);
	else if (all >= TWIN_VISITS_MAX)
		problem_say(visit->problem, ERR_AGAIN,
			    "the hub has %zu connections to twins. Try again later.", all);
	else
		list_append(&pool->visits, &visit->node);
	pthread_mutex_unlock(&pool->lock);
	return own < TWIN_USER_VISITS_MAX && all < TWIN_VISITS_MAX;
}

enum twin_answer twin_pool_ask(struct twin_pool *pool, struct twin_visit *visit)
{
	enum twin_answer answer;

	pthread_mutex_lock(&pool->lock);
	answer = visit->place ? TWIN_READY : take_place(pool, visit);
	/* The connections that wait for a start may end soon after it. */
	if (answer == TWIN_BUSY && pool->starting)
		answer = TWIN_WAIT;
	if (answer == TWIN_READY)
		answer = use_place(visit->place, visit);
	pthread_mutex_unlock(&pool->lock);
	return answer;
}

void twin_pool_leave(struct twin_pool *pool, struct twin_visit *visit)
{
	pthread_mutex_lock(&pool->lock);
	list_remove(&visit->node);
	if (visit->place) {
		visit->place->visits--;
		visit->place->left_ms = child_now_ms();
	}
	pthread_mutex_unlock(&pool->lock);
}

/* --- the pool --------------------------------------------------------------------------------- */

void twin_pool_drop(struct twin_pool *pool, const char *site)
{
	struct twin_place *place;

	pthread_mutex_lock(&pool->lock);
	place = find_place(pool, site);
	if (place)
		assign(place, "");
	pthread_mutex_unlock(&pool->lock);
}

void twin_pool_usage(struct twin_pool *pool, struct twin_usage *ret_usage)
{
	pthread_mutex_lock(&pool->lock);
	*ret_usage = (struct twin_usage){.starts = pool->starts};
	for (size_t i = 0; i < pool->place_count; i++)
		if (pool->places[i].is_active && pool->places[i].site[0])
			memcpy(ret_usage->sites[ret_usage->servers++], pool->places[i].site,
			       TWIN_NAME_BYTES);
	list_for_each (node, &pool->visits)
		ret_usage->visits++;
	pthread_mutex_unlock(&pool->lock);
}

struct twin_pool *twin_pool_new(const struct invocation *call, size_t places)
{
	struct twin_pool *pool = calloc(1, sizeof(*pool));

	if (!pool)
		return NULL;
	pool->call = call;
	pool->place_count = places;
	pthread_mutex_init(&pool->lock, NULL);
	list_init(&pool->visits);
	for (size_t i = 0; i < places; i++)
		pool->places[i].pool = pool;
	return pool;
}

void twin_pool_free(struct twin_pool *pool)
{
	if (!pool)
		return;
	for (struct twin_place *at = pool->places; at < pool->places + pool->place_count; at++) {
		int64_t wait_ms = at->left_ms + EVICTION_IDLE_MS - child_now_ms();

		if (!at->has_thread)
			continue;
		poll(NULL, 0, wait_ms > 0 ? (int)wait_ms : 0);
		twin_pool_drop(pool, at->site);
		pthread_join(at->thread, NULL);
	}
	pthread_mutex_destroy(&pool->lock);
	free(pool);
}
