/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/keeper.h"

#include "shim/base/condition.h"
#include "shim/base/log.h"
#include "shim/store/schema.h"
#include "sync/daemon/dates.h"
#include "sync/daemon/fitness.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"
#include "sync/mirror/place.h"
#include "sync/wire.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define LOOK_MS 1000
#define LEASE_S 15
#define RENEW_LOOKS 4
#define ORPHAN_LOOKS 5 /* between two looks at who has which site */
#define CUT_MS 10000
#define HEADS_MAX 100 /* asked for at a time */

static const struct etcd_patience patience = {.call_ms = 3000, .again_ms = 1000};

struct keeper {
	struct mirrors_config config;
	struct enrol_hub *hub;
	struct etcd_client *client;
	pthread_mutex_t asking; /* guards the client, for a look or a call of a join; before lock */
	struct enrol_place joins;
	struct restore_watch restore; /* asking */
	pthread_t thread;
	int64_t lease; /* 0: none */
	char (*live)[PLACE_LEADER_BYTES];
	size_t live_count;
	struct buffer hearing; /* what they say, until all of it is there */
	unsigned put_number;   /* of what was said: the etcd has it */
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_health health;
	struct strays strays;
	bool is_fit;
	pthread_mutex_t lock; /* guards the rest */
	pthread_cond_t changed;
	bool is_closing;
	int64_t heard_ms;
	struct keeper_view view;
	struct buffer said;	 /* by this hub ... */
	atomic_uint said_number; /* grows when it says something else; read without the lock, too */
	struct buffer heard;	 /* ... and by others */
	char (*orphans)[ENROL_NAME_BYTES_MAX + 1];
	size_t orphan_count;
};

/* --- the list --------------------------------------------------------------------------------- */

/* Where other hubs are faster the next look goes on. */
static enum status share_list(struct keeper *keeper)
{
	const struct enrol_place place = restore_watch_place(&keeper->restore);
	enum err e = enrol_hub_share(keeper->hub, &place, daemon_wall_s(), keeper->problem);

	return !e || e == ERR_AGAIN ? STATUS_OK : STATUS_UNAVAILABLE;
}

/* The words go to the site, which need not know the etcd. */
static enum err refuse_join(char problem[ENROL_PROBLEM_BYTES])
{
	log_warn("hub: a site cannot join while etcd is unavailable", LOG_STRING("why", problem));
	return schema_problem(problem, ERR_TIMEOUT,
			      "this hub cannot use its etcd now; the hub's log gives the cause. "
			      "Try again with the same token");
}

static bool is_good(struct keeper *keeper, char problem[ENROL_PROBLEM_BYTES])
{
	snprintf(problem, ENROL_PROBLEM_BYTES, "%s", keeper_look(keeper).problem);
	return !problem[0];
}

/* The looks know which member answers, and an etcd that they found to be away is not waited for. */
static enum err read_for_join(void *context, struct buffer *text, int64_t *ret_revision,
			      char problem[ENROL_PROBLEM_BYTES])
{
	struct keeper *keeper = context;
	const struct enrol_place place = restore_watch_place(&keeper->restore);
	bool is_read;

	if (!is_good(keeper, problem))
		return refuse_join(problem);
	pthread_mutex_lock(&keeper->asking);
	is_read = is_good(keeper, problem) && keeper_look(keeper).has_begun &&
		  !place.read(place.context, text, ret_revision, problem);
	pthread_mutex_unlock(&keeper->asking);
	return is_read ? ERR_OK : refuse_join(problem);
}

static enum err write_for_join(void *context, struct bytes text, int64_t *revision,
			       char problem[ENROL_PROBLEM_BYTES])
{
	struct keeper *keeper = context;
	const struct enrol_place place = restore_watch_place(&keeper->restore);
	enum err e;

	pthread_mutex_lock(&keeper->asking);
	e = place.write(place.context, text, revision, problem);
	pthread_mutex_unlock(&keeper->asking);
	return e && e != ERR_AGAIN ? refuse_join(problem) : e;
}

/* --- this hub lives --------------------------------------------------------------------------- */

/* What it says hangs on its lease, too. */
static enum status put_live(struct keeper *keeper, int64_t lease)
{
	char key[sizeof(KEEPER_LIVE) + PLACE_LEADER_BYTES];
	struct buffer said = BUFFER_INIT(OTHERS_BYTES_MAX);
	struct kv put = {.lease = lease};
	const struct etcd_txn txn = {.puts = &put, .put_count = 1};
	struct etcd_txn_answer answer;
	enum status status;
	unsigned number;

	snprintf(key, sizeof(key), KEEPER_LIVE "%s", keeper->config.leader);
	pthread_mutex_lock(&keeper->lock);
	number = keeper->said_number;
	(void)buffer_append(&said, buffer_bytes(&keeper->said)); /* else it lives all the same */
	pthread_mutex_unlock(&keeper->lock);
	put.key = bytes_of_string(key);
	put.value = buffer_bytes(&said);
	status = etcd_txn(keeper->client, &txn, NULL, &answer, keeper->problem);
	if (status == STATUS_OK)
		keeper->put_number = number;
	buffer_fini(&said);
	return status;
}

static enum status begin_lease(struct keeper *keeper)
{
	enum status status;
	int64_t id = 0;

	while (id <= 0)
		if (getrandom(&id, sizeof(id), 0) != sizeof(id))
			id = 0;
	status = etcd_lease_grant(keeper->client, id, LEASE_S, keeper->problem);
	if (status == STATUS_OK)
		status = put_live(keeper, id);
	if (status == STATUS_OK)
		keeper->lease = id;
	return status;
}

static enum status renew(struct keeper *keeper)
{
	enum status status = STATUS_NOT_FOUND;

	if (keeper->lease)
		status = etcd_lease_renew(keeper->client, keeper->lease, keeper->problem);
	return status == STATUS_NOT_FOUND ? begin_lease(keeper) : status;
}

/* --- sites that nobody has -------------------------------------------------------------------- */

static enum err on_live(void *context, const struct kv *kv, char *problem)
{
	struct keeper *keeper = context;
	size_t prefix = sizeof(KEEPER_LIVE) - 1;
	void *grown = reallocarray(keeper->live, keeper->live_count + 1, sizeof(*keeper->live));
	char *name;

	if (!grown)
		return schema_problem(problem, fault(ERR_NOMEM, "names of hubs"), "out of memory");
	keeper->live = grown;
	name = keeper->live[keeper->live_count++];
	snprintf(name, PLACE_LEADER_BYTES, "%.*s", (int)(kv->key.size - prefix),
		 (const char *)kv->key.data + prefix);
	if (strcmp(name, keeper->config.leader) != 0 && kv->value.size <= OTHERS_BYTES_MAX)
		(void)(wire_put_bytes(&keeper->hearing, bytes_of_string(name)) &&
		       wire_put_bytes(&keeper->hearing, kv->value));
	return ERR_OK;
}

static void hear(struct keeper *keeper)
{
	struct buffer before;

	pthread_mutex_lock(&keeper->lock);
	before = keeper->heard;
	keeper->heard = keeper->hearing;
	keeper->hearing = before;
	pthread_mutex_unlock(&keeper->lock);
}

static bool is_living(const struct keeper *keeper, const char *leader)
{
	for (size_t i = 0; i < keeper->live_count; i++)
		if (!strcmp(keeper->live[i], leader))
			return true;
	return false;
}

static void note_orphan(struct keeper *keeper, const char *name)
{
	void *grown;

	pthread_mutex_lock(&keeper->lock);
	grown = reallocarray(keeper->orphans, keeper->orphan_count + 1, sizeof(*keeper->orphans));
	if (grown) {
		keeper->orphans = grown;
		snprintf(keeper->orphans[keeper->orphan_count++], ENROL_NAME_BYTES_MAX + 1, "%s",
			 name);
	}
	pthread_mutex_unlock(&keeper->lock);
}

/* Conditions that never hold: the answer says what the heads are, all of one moment. */
static enum status look_at(struct keeper *keeper, const struct enrol_site *sites, size_t count)
{
	struct etcd_condition conditions[HEADS_MAX];
	struct kv found[HEADS_MAX];
	const struct etcd_txn txn = {.conditions = conditions, .condition_count = count};
	struct etcd_txn_answer answer = {.is_done = false};
	char names[HEADS_MAX][PLACE_HEAD_NAME_BYTES];
	enum status status;

	for (size_t i = 0; i < count; i++)
		conditions[i] = (struct etcd_condition){.key = place_head(sites[i].name, names[i]),
							.mod_revision = -1};
	status = etcd_txn(keeper->client, &txn, found, &answer, keeper->problem);
	for (size_t i = 0; status == STATUS_OK && i < count; i++) {
		struct head head;

		if (found[i].mod_revision && head_decode(found[i].value, &head) &&
		    !is_living(keeper, head.leader))
			note_orphan(keeper, sites[i].name);
	}
	return status;
}

static enum status find_orphans(struct keeper *keeper)
{
	const struct keys_taker taker = {.key = on_live, .context = keeper};
	struct enrol_site *sites = NULL;
	enum status status = STATUS_OK;
	int64_t revision, living;
	size_t count = 0;

	keeper->live_count = 0;
	keeper->hearing.size = 0;
	if (keys_count(keeper->client, KEEPER_LIVE, &revision, &living, keeper->problem) ||
	    keys_read(keeper->client, KEEPER_LIVE, revision, &taker, keeper->problem) ||
	    enrol_hub_list(keeper->hub, &sites, &count))
		return STATUS_UNAVAILABLE;
	hear(keeper);
	for (size_t i = 0; status == STATUS_OK && i < count; i += HEADS_MAX)
		status = look_at(keeper, sites + i, count - i < HEADS_MAX ? count - i : HEADS_MAX);
	free(sites);
	return status;
}

/* --- the thread ------------------------------------------------------------------------------- */

/* What is the same as before is in the log already. */
static void tell(struct keeper *keeper, enum status status)
{
	const char *problem = status == STATUS_OK ? "" : keeper->problem;
	struct keeper_view *view = &keeper->view;
	bool is_new, was_full = view->health.is_full;

	pthread_mutex_lock(&keeper->lock);
	is_new = (problem[0] != 0) != (view->problem[0] != 0);
	snprintf(view->problem, sizeof(view->problem), "%s", problem);
	view->health = keeper->health;
	view->restore = keeper->restore.state;
	memcpy(view->stray, keeper->strays.key, sizeof(view->stray));
	if (status == STATUS_OK) {
		keeper->heard_ms = daemon_now_ms();
		view->has_begun = true;
	}
	pthread_mutex_unlock(&keeper->lock);
	if (is_new && problem[0])
		log_warn("hub: cannot use etcd; retrying every second", LOG_STRING("why", problem));
	else if (is_new)
		log_info("hub: etcd is available", LOG_STRING("version", view->health.version));
	if (view->health.is_full && !was_full)
		log_error("hub: etcd is full, so changes from sites are not stored. Compact and "
			  "defragment etcd, then run `etcdctl alarm disarm`",
			  LOG_STRING("version", view->health.version));
}

static bool wait_for_next(struct keeper *keeper)
{
	int64_t until = clock_now_ns(&clock_system) + LOOK_MS * NS_PER_MS;
	bool goes_on;

	pthread_mutex_lock(&keeper->lock);
	while (!keeper->is_closing && condition_wait_until(&keeper->changed, &keeper->lock, until))
		continue;
	goes_on = !keeper->is_closing;
	pthread_mutex_unlock(&keeper->lock);
	return goes_on;
}

static enum status look(struct keeper *keeper, unsigned number)
{
	enum status status = STATUS_OK;

	if (!keeper->is_fit || number % ORPHAN_LOOKS == 0)
		status = fitness_check(keeper->client, keeper->hub, true, &keeper->health,
				       keeper->problem);
	keeper->is_fit = status == STATUS_OK;
	if (status == STATUS_OK)
		status = share_list(keeper);
	if (status == STATUS_OK && (number % RENEW_LOOKS == 0 || !keeper->lease))
		status = renew(keeper);
	if (status == STATUS_OK && keeper->said_number != keeper->put_number)
		status = put_live(keeper, keeper->lease);
	if (status == STATUS_OK && number % ORPHAN_LOOKS == 0)
		status = find_orphans(keeper);
	if (status == STATUS_OK)
		status = strays_look(&keeper->strays, keeper->client, keeper->hub, keeper->problem);
	return status;
}

static void *run(void *context)
{
	struct keeper *keeper = context;
	unsigned number = 0;

	do {
		pthread_mutex_lock(&keeper->asking);
		tell(keeper, look(keeper, number++));
		pthread_mutex_unlock(&keeper->asking);
	} while (wait_for_next(keeper));
	if (keeper->lease) /* others need not wait for its end */
		etcd_lease_revoke(keeper->client, keeper->lease, keeper->problem);
	return NULL;
}

/* --- life ------------------------------------------------------------------------------------- */

enum err keeper_open(const struct mirrors_config *config, struct enrol_hub *hub,
		     struct keeper **ret_keeper, char problem[STORE_PROBLEM_BYTES])
{
	struct keeper *keeper = calloc(1, sizeof(*keeper));
	enum err e;

	if (!keeper)
		return fault(ERR_NOMEM, "the keeper");
	keeper->config = *config;
	keeper->hub = hub;
	keeper->said = BUFFER_INIT(OTHERS_BYTES_MAX);
	keeper->heard = keeper->hearing = BUFFER_INIT(OTHERS_ALL_BYTES_MAX);
	keeper->heard_ms = daemon_now_ms();
	pthread_mutex_init(&keeper->lock, NULL);
	condition_init(&keeper->changed);
	pthread_mutex_init(&keeper->asking, NULL);
	keeper->joins = (struct enrol_place){
		.read = read_for_join, .write = write_for_join, .context = keeper};
	e = enrol_hub_keep_in(hub, &keeper->joins, problem);
	if (!e)
		e = etcd_client_new(config->access, &keeper->client, problem);
	if (!e)
		etcd_client_be_patient(keeper->client, &patience);
	keeper->restore = (struct restore_watch){.client = keeper->client, .hub = hub};
	if (!e && pthread_create(&keeper->thread, NULL, run, keeper)) {
		etcd_client_free(keeper->client);
		keeper->client = NULL;
		e = schema_problem(problem, ERR_STOPPED, "cannot create a thread");
	}
	if (e)
		keeper_close(keeper);
	else
		*ret_keeper = keeper;
	return e;
}

void keeper_close(struct keeper *keeper)
{
	if (!keeper)
		return;
	if (keeper->client) {
		pthread_mutex_lock(&keeper->lock);
		keeper->is_closing = true;
		pthread_cond_broadcast(&keeper->changed);
		pthread_mutex_unlock(&keeper->lock);
		pthread_join(keeper->thread, NULL);
		etcd_client_free(keeper->client);
	}
	enrol_hub_keep_in(keeper->hub, NULL, keeper->problem);
	pthread_mutex_destroy(&keeper->asking);
	pthread_cond_destroy(&keeper->changed);
	pthread_mutex_destroy(&keeper->lock);
	buffer_fini(&keeper->said);
	buffer_fini(&keeper->heard);
	buffer_fini(&keeper->hearing);
	free(keeper->orphans);
	free(keeper->live);
	free(keeper);
}

bool keeper_orphan(struct keeper *keeper, char ret_name[ENROL_NAME_BYTES_MAX + 1])
{
	bool found;

	pthread_mutex_lock(&keeper->lock);
	found = keeper->orphan_count > 0;
	if (found)
		memcpy(ret_name, keeper->orphans[--keeper->orphan_count], ENROL_NAME_BYTES_MAX + 1);
	pthread_mutex_unlock(&keeper->lock);
	return found;
}

struct keeper_view keeper_look(struct keeper *keeper)
{
	struct keeper_view view = {.silent_ms = 0};

	if (!keeper)
		return view;
	pthread_mutex_lock(&keeper->lock);
	view = keeper->view;
	view.silent_ms = daemon_now_ms() - keeper->heard_ms;
	pthread_mutex_unlock(&keeper->lock);
	view.is_cut = view.silent_ms > CUT_MS || (!view.has_begun && view.problem[0]);
	return view;
}

enum err keeper_call(struct keeper *keeper, keeper_call_fn *fn, void *context,
		     char problem[STORE_PROBLEM_BYTES])
{
	const struct enrol_place place = restore_watch_place(&keeper->restore);
	enum err e;

	pthread_mutex_lock(&keeper->asking);
	e = keeper->is_fit ? enrol_hub_share(keeper->hub, &place, daemon_wall_s(), problem)
			   : schema_problem(problem, ERR_TIMEOUT, "%s", keeper->problem);
	if (!e)
		e = fn(context, &keeper->restore, problem);
	pthread_mutex_lock(&keeper->lock);
	keeper->view.restore = keeper->restore.state;
	pthread_mutex_unlock(&keeper->lock);
	pthread_mutex_unlock(&keeper->asking);
	return e;
}

void keeper_say(struct keeper *keeper, struct bytes text)
{
	pthread_mutex_lock(&keeper->lock);
	if (!bytes_equal(text, buffer_bytes(&keeper->said))) {
		keeper->said.size = 0;
		(void)buffer_append(&keeper->said, text);
		keeper->said_number++;
	}
	pthread_mutex_unlock(&keeper->lock);
}

bool keeper_others(struct keeper *keeper, struct buffer *out)
{
	bool fits;

	pthread_mutex_lock(&keeper->lock);
	fits = buffer_append(out, buffer_bytes(&keeper->heard));
	pthread_mutex_unlock(&keeper->lock);
	return fits;
}
