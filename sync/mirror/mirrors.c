/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/mirror/mirrors.h"

#include "shim/base/clock.h"
#include "shim/base/condition.h"
#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/store/schema.h"
#include "sync/mirror/place.h"
#include "sync/slice.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

/* Each waits for one transaction at a time; a site has one under way. */
#define TURNERS 16
#define WAIT_MS 100
#define AUDIT_MS 600000 /* between two audits of a site (mirror_audit()) */
/* What a commit is asked with: a member that does not answer is left for the next one. */
static const struct etcd_patience patience = {.call_ms = 3000, .again_ms = 1000};

struct guest {
	struct list node; /* of all */
	struct mirrors *mirrors;
	struct mirrors_site site;
	struct mirror *mirror;
	bool is_taken;	 /* or could not be */
	bool is_running; /* a thread has it */
	bool is_lost;	 /* and was told to be */
	bool is_due;
	bool is_resting; /* for ever: it goes, or could not be taken and has no store */
	int64_t due_ns;
	int64_t audit_ns;	/* when the next one is */
	atomic_bool is_claimed; /* by another hub: the next audit is due at once */
};

struct turner {
	pthread_t thread;
	struct mirrors *mirrors;
	struct etcd_client *client;
};

struct mirrors {
	struct mirrors_config config;
	struct etcd_watch *watch;
	struct turner turners[TURNERS];
	size_t turner_count;
	pthread_mutex_t lock;	/* guards the rest */
	pthread_cond_t due;	/* for the turners */
	pthread_cond_t changed; /* for others */
	struct list guests;
	bool is_watching; /* what is read before that may be written to unseen */
	bool is_closing;
	bool is_held;
	char trouble[STORE_PROBLEM_BYTES]; /* of the watch; "": none */
};

/* --- who has work ----------------------------------------------------------------------------- */

static void make_due_at(struct guest *guest, int64_t due_ns) /* under the lock */
{
	guest->is_due = true;
	guest->due_ns = due_ns;
	pthread_cond_signal(&guest->mirrors->due);
}

static void make_due(struct guest *guest, int64_t in_ms)
{
	make_due_at(guest, clock_now_ns(&clock_system) + in_ms * NS_PER_MS);
}

static void on_work(void *context)
{
	struct guest *guest = context;

	pthread_mutex_lock(&guest->mirrors->lock);
	if (guest->is_taken)
		make_due(guest, 0);
	pthread_mutex_unlock(&guest->mirrors->lock);
}

/* Under the lock: the one that has waited longest, or when there will be one. */
static struct guest *find_due(const struct mirrors *mirrors, int64_t *ret_when)
{
	struct guest *first = NULL;

	*ret_when = INT64_MAX;
	if (mirrors->is_held)
		return NULL;
	list_for_each (node, &mirrors->guests) {
		struct guest *guest = container_of(node, struct guest, node);

		if (guest->is_due && !guest->is_running && !guest->is_resting &&
		    (guest->is_taken || mirrors->is_watching) &&
		    (!first || guest->due_ns < first->due_ns))
			first = guest;
	}
	*ret_when = first ? first->due_ns : INT64_MAX;
	return first && first->due_ns <= clock_now_ns(&clock_system) ? first : NULL;
}

static struct guest *next_guest(struct mirrors *mirrors)
{
	struct guest *guest = NULL;
	int64_t when;

	pthread_mutex_lock(&mirrors->lock);
	while (!mirrors->is_closing && !(guest = find_due(mirrors, &when))) {
		if (when == INT64_MAX)
			pthread_cond_wait(&mirrors->due, &mirrors->lock);
		else
			condition_wait_until(&mirrors->due, &mirrors->lock, when);
	}
	if (mirrors->is_closing)
		guest = NULL;
	if (guest) {
		guest->is_running = true;
		guest->is_due = false;
	}
	pthread_mutex_unlock(&mirrors->lock);
	return guest;
}

/* --- the threads ------------------------------------------------------------------------------ */

static bool take(struct guest *guest, struct etcd_client *client)
{
	char problem[STORE_PROBLEM_BYTES] = "";
	enum err e = mirror_take(guest->mirror, client, problem);

	if (e && !problem[0])
		schema_problem(problem, e, "%s", err_text(e));
	guest->site.on_taken(guest->site.context, e ? NULL : guest->mirror, problem);
	return !e;
}

/* The first one comes at any time of the interval, so that those of many sites do not meet. */
static void audit(struct guest *guest, struct etcd_client *client)
{
	int64_t now_ns = clock_now_ns(&clock_system), wait_ns = AUDIT_MS * NS_PER_MS;
	bool is_claimed = atomic_exchange(&guest->is_claimed, false);
	uint32_t chance = 0;

	if (guest->audit_ns > now_ns && !is_claimed)
		return;
	if (guest->audit_ns || is_claimed)
		(void)mirror_audit(guest->mirror, client);
	else if (getrandom(&chance, sizeof(chance), 0) == sizeof(chance))
		wait_ns = wait_ns * (chance % 1000) / 1000;
	guest->audit_ns = now_ns + wait_ns;
}

static void turn(struct guest *guest, struct etcd_client *client)
{
	enum mirror_rest rest = MIRROR_WORKS; /* what came while it was taken */
	bool has_failed = false;

	if (guest->is_taken) {
		audit(guest, client);
		rest = mirror_turn(guest->mirror, client);
	} else if (!take(guest, client)) {
		rest = MIRROR_RESTS;
		has_failed = true;
	}
	if (rest == MIRROR_LOST && !guest->is_lost) /* it still turns, to answer what comes */
		guest->site.on_lost(guest->site.context);
	guest->is_lost |= rest == MIRROR_LOST;
	pthread_mutex_lock(&guest->mirrors->lock);
	guest->is_taken = true;
	guest->is_resting |= has_failed;
	guest->is_running = false;
	if (rest == MIRROR_WORKS || rest == MIRROR_WAITS)
		make_due(guest, rest == MIRROR_WAITS ? WAIT_MS : 0);
	else if (guest->audit_ns && !guest->is_due)
		make_due_at(guest, guest->audit_ns);
	pthread_cond_broadcast(&guest->mirrors->changed);
	pthread_mutex_unlock(&guest->mirrors->lock);
}

static void *turn_all(void *context)
{
	struct turner *turner = context;
	struct guest *guest;

	while ((guest = next_guest(turner->mirrors)))
		turn(guest, turner->client);
	return NULL;
}

/* --- the watch -------------------------------------------------------------------------------- */

static struct bytes site_of(struct bytes key)
{
	struct bytes site = slice_skip(&key, PLACE_VALUES) ? slice_until(key, '/') : key;

	return site.size < key.size ? site : bytes_of(NULL, 0);
}

/* Under the lock, so that none of them goes meanwhile. */
static void route(struct mirrors *mirrors, const struct etcd_event *event)
{
	struct bytes site = site_of(event->kv.key);

	list_for_each (node, &mirrors->guests) {
		struct guest *guest = container_of(node, struct guest, node);

		if (!bytes_equal(site, bytes_of_string(guest->site.site)))
			continue;
		if (mirror_event(guest->mirror, event))
			mirror_miss(guest->mirror);
		if (guest->is_taken)
			make_due(guest, 0);
	}
}

static void on_events(void *context, const struct etcd_events *told)
{
	struct mirrors *mirrors = context;

	if (told->is_set_back)
		log_error("hub: etcd was restored from a snapshot. The hub reloads every site. "
			  "Later writes that had not reached a site are lost",
			  LOG_INT("revision", told->head), LOG_INT("was", told->revision));

	pthread_mutex_lock(&mirrors->lock);
	if (!mirrors->is_watching)
		pthread_cond_broadcast(&mirrors->due);
	mirrors->is_watching = true;
	mirrors->trouble[0] = 0;
	for (size_t i = 0; i < told->count; i++)
		route(mirrors, &told->events[i]);
	list_for_each (node, &mirrors->guests) {
		struct guest *guest = container_of(node, struct guest, node);

		if (!told->compacted && !told->is_set_back)
			break;
		mirror_miss(guest->mirror);
		make_due(guest, 0);
	}
	pthread_cond_broadcast(&mirrors->changed);
	pthread_mutex_unlock(&mirrors->lock);
}

/* Under the lock. */
static void doubt_all(struct mirrors *mirrors)
{
	list_for_each (node, &mirrors->guests) {
		struct guest *guest = container_of(node, struct guest, node);

		mirror_doubt(guest->mirror);
		if (guest->is_taken)
			make_due(guest, 0);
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
		doubt_all(mirrors);
	}
	snprintf(mirrors->trouble, sizeof(mirrors->trouble), "%s", problem);
	pthread_cond_broadcast(&mirrors->changed);
	pthread_mutex_unlock(&mirrors->lock);
}

/* --- life ------------------------------------------------------------------------------------- */

static enum err turner_start(struct mirrors *mirrors, char *problem)
{
	struct turner *turner = &mirrors->turners[mirrors->turner_count];
	enum err e = etcd_client_new(mirrors->config.access, &turner->client, problem);

	if (e)
		return e;
	etcd_client_be_patient(turner->client, &patience);
	turner->mirrors = mirrors;
	if (pthread_create(&turner->thread, NULL, turn_all, turner)) {
		etcd_client_free(turner->client);
		return schema_problem(problem, ERR_STOPPED, "cannot create a thread");
	}
	mirrors->turner_count++;
	return ERR_OK;
}

enum err mirrors_open(const struct mirrors_config *config, struct mirrors **ret_mirrors,
		      char problem[STORE_PROBLEM_BYTES])
{
	struct mirrors *mirrors = calloc(1, sizeof(*mirrors));
	const struct etcd_watch_config watch = {.access = config->access,
						.key = BYTES_LITERAL(PLACE_VALUES),
						.end = BYTES_LITERAL("/sites0"),
						.on_events = on_events,
						.on_trouble = on_trouble,
						.context = mirrors};
	enum err e;

	if (!mirrors)
		return fault(ERR_NOMEM, "the mirrors");
	mirrors->config = *config;
	list_init(&mirrors->guests);
	pthread_mutex_init(&mirrors->lock, NULL);
	condition_init(&mirrors->due);
	condition_init(&mirrors->changed);
	e = etcd_watch_start(&watch, &mirrors->watch, problem);
	for (size_t i = 0; !e && i < TURNERS; i++)
		e = turner_start(mirrors, problem);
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
	for (size_t i = 0; i < mirrors->turner_count; i++) {
		pthread_join(mirrors->turners[i].thread, NULL);
		etcd_client_free(mirrors->turners[i].client);
	}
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
	const struct guest *guest = context;

	guest->site.on_head(guest->site.context);
}

enum err mirrors_take(struct mirrors *mirrors, const struct mirrors_site *site)
{
	struct guest *guest = calloc(1, sizeof(*guest));
	struct mirror_config config = {.site = site->site,
				       .leader = mirrors->config.leader,
				       .folder = mirrors->config.folder,
				       .stamp = site->stamp,
				       .on_head = on_head,
				       .on_work = on_work,
				       .context = guest};
	enum err e;

	if (!guest)
		return fault(ERR_NOMEM, "a site");
	guest->mirrors = mirrors;
	guest->site = *site;
	e = mirror_new(&config, &guest->mirror);
	if (e) {
		free(guest);
		return e;
	}
	pthread_mutex_lock(&mirrors->lock);
	list_append(&mirrors->guests, &guest->node);
	make_due(guest, 0);
	pthread_mutex_unlock(&mirrors->lock);
	return ERR_OK;
}

/* Under the lock; NULL: there is none of the name. */
static struct guest *find(const struct mirrors *mirrors, const char *site)
{
	list_for_each (node, &mirrors->guests) {
		struct guest *guest = container_of(node, struct guest, node);

		if (!strcmp(guest->site.site, site))
			return guest;
	}
	return NULL;
}

void mirrors_claimed(struct mirrors *mirrors, const char *site)
{
	struct guest *guest;

	pthread_mutex_lock(&mirrors->lock);
	guest = find(mirrors, site);
	if (guest && guest->is_taken) {
		atomic_store(&guest->is_claimed, true);
		make_due(guest, 0);
	}
	pthread_mutex_unlock(&mirrors->lock);
}

void mirrors_rest(struct mirrors *mirrors, const char *site)
{
	struct guest *guest;

	pthread_mutex_lock(&mirrors->lock);
	guest = find(mirrors, site);
	if (guest)
		guest->is_resting = true;
	while (guest && guest->is_running)
		pthread_cond_wait(&mirrors->changed, &mirrors->lock);
	pthread_mutex_unlock(&mirrors->lock);
	if (guest)
		mirror_end(guest->mirror);
}

void mirrors_leave(struct mirrors *mirrors, const char *site)
{
	struct guest *guest;

	mirrors_rest(mirrors, site);
	pthread_mutex_lock(&mirrors->lock);
	guest = find(mirrors, site);
	if (guest)
		list_remove(&guest->node);
	pthread_mutex_unlock(&mirrors->lock);
	if (guest)
		mirror_close(guest->mirror);
	free(guest);
}

static bool is_anyone_running(const struct mirrors *mirrors)
{
	list_for_each (node, &mirrors->guests)
		if (container_of(node, struct guest, node)->is_running)
			return true;
	return false;
}

void mirrors_hold(struct mirrors *mirrors)
{
	pthread_mutex_lock(&mirrors->lock);
	mirrors->is_held = true;
	while (is_anyone_running(mirrors))
		pthread_cond_wait(&mirrors->changed, &mirrors->lock);
	pthread_mutex_unlock(&mirrors->lock);
}

void mirrors_go_on(struct mirrors *mirrors)
{
	pthread_mutex_lock(&mirrors->lock);
	mirrors->is_held = false;
	pthread_cond_broadcast(&mirrors->due);
	pthread_mutex_unlock(&mirrors->lock);
}
