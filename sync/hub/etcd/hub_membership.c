/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/hub_membership.h"

#include "shim/base/list.h"
#include "shim/base/log.h"
#include "shim/base/problem.h"
#include "shim/base/ticker.h"
#include "sync/core/wire.h"
#include "sync/etcd/keys.h"
#include "sync/etcd/kv.h"
#include "sync/etcd/txn.h"
#include "sync/host/dates.h"
#include "sync/hub/etcd/command_audit.h"
#include "sync/hub/etcd/compaction_watch.h"
#include "sync/hub/etcd/etcd_preflight.h"
#include "sync/hub/etcd/published_rules.h"
#include "sync/mirror/key_layout.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/random.h>

#define POLL_MS 1000
#define LEASE_S 15
#define RENEW_MS 4000
#define ORPHAN_POLLS 5 /* polls between two searches for sites without a hub */
#define SEARCH_MS 500 /* of such a search in one poll; a long poll would let the lease expire */
#define UNAVAILABLE_MS 10000
#define HEADS_MAX 100 /* heads read in one request */
#define FOUND_BYTES_MAX (4 * 1024 * 1024) /* several searches of the longest list of sites */

static const struct etcd_patience timeouts = {.call_ms = 3000, .again_ms = 1000};

struct hub_membership {
	struct mirrors_config config;
	struct enrol_hub *hub;
	struct etcd_client *client;
	pthread_mutex_t
		client_lock; /* guards the client during a poll or a join; taken before `lock` */
	struct enrol_place joins;
	struct restore_watch restore; /* guarded by client_lock */
	struct ticker ticker;
	unsigned polls;
	int64_t lease;	  /* 0: none */
	int64_t renew_ms; /* when the lease is renewed next */
	size_t searched;  /* sites that the current search has checked; 0: there is no search */
	char (*live)[LAYOUT_LEADER_BYTES];
	size_t live_count;
	struct buffer incoming_reports; /* the reports of other hubs, while they are being read */
	unsigned stored_number;		/* the report_number of the report that etcd has */
	char problem[STORE_PROBLEM_BYTES];
	struct etcd_health health;
	struct orphan_keys orphan_keys;
	struct compaction_watch compaction;
	struct published_rules rules;
	bool is_suitable;
	pthread_mutex_t lock; /* guards the following fields */
	int64_t succeeded_ms;
	struct membership_status view;
	struct buffer report; /* this hub's report */
	atomic_uint
		report_number; /* increases when the report changes; also read without the lock */
	struct buffer reports; /* the reports of the other hubs */
	struct buffer found;   /* an array of struct found_site */
};

/* --- the list of sites ------------------------------------------------------------------------ */

/* If another hub changes the list first, the next poll tries again. */
static enum status share_list(struct hub_membership *membership)
{
	const struct enrol_place place = restore_watch_place(&membership->restore);
	enum err e = enrol_hub_share(membership->hub, &place, daemon_wall_s(), membership->problem);

	return !e || e == ERR_AGAIN ? STATUS_OK : STATUS_UNAVAILABLE;
}

/* The message goes to the site, which needs no details of the etcd. */
static enum err refuse_join(char problem[ENROL_PROBLEM_BYTES])
{
	log_warn("hub: a site cannot join while etcd is unavailable", LOG_STRING("why", problem));
	return problem_say(problem, ERR_TIMEOUT,
			   "this hub cannot use its etcd now; the hub's log gives the cause. "
			   "Try again with the same token");
}

static bool is_available(struct hub_membership *membership, char problem[ENROL_PROBLEM_BYTES])
{
	snprintf(problem, ENROL_PROBLEM_BYTES, "%s", hub_membership_status(membership).problem);
	return !problem[0];
}

/* Uses the client of the polls, which knows a reachable member.  Fails at once if the last poll
 * found etcd unavailable. */
static enum err read_for_join(void *context, struct buffer *text, int64_t *ret_revision,
			      char problem[ENROL_PROBLEM_BYTES])
{
	struct hub_membership *membership = context;
	const struct enrol_place place = restore_watch_place(&membership->restore);
	bool is_read;

	if (!is_available(membership, problem))
		return refuse_join(problem);
	pthread_mutex_lock(&membership->client_lock);
	is_read = is_available(membership, problem) &&
		  hub_membership_status(membership).is_verified &&
		  !place.read(place.context, text, ret_revision, problem);
	pthread_mutex_unlock(&membership->client_lock);
	return is_read ? ERR_OK : refuse_join(problem);
}

static enum err write_for_join(void *context, struct bytes text, int64_t *revision,
			       char problem[ENROL_PROBLEM_BYTES])
{
	struct hub_membership *membership = context;
	const struct enrol_place place = restore_watch_place(&membership->restore);
	enum err e;

	pthread_mutex_lock(&membership->client_lock);
	e = place.write(place.context, text, revision, problem);
	pthread_mutex_unlock(&membership->client_lock);
	return e && e != ERR_AGAIN ? refuse_join(problem) : e;
}

/* --- this hub's lease ------------------------------------------------------------------------- */

/* The hub's report is attached to its lease. */
static enum status put_live(struct hub_membership *membership, int64_t lease)
{
	char key[sizeof(HUB_MEMBERSHIP_LIVE) + LAYOUT_LEADER_BYTES];
	struct buffer report = BUFFER_INIT(HUB_PEERS_BYTES_MAX);
	struct kv put = {.lease = lease};
	const struct etcd_txn txn = {.puts = &put, .put_count = 1};
	struct etcd_txn_answer answer;
	enum status status;
	unsigned number;

	snprintf(key, sizeof(key), HUB_MEMBERSHIP_LIVE "%s", membership->config.leader);
	pthread_mutex_lock(&membership->lock);
	number = membership->report_number;
	/* If this fails, the key is written without a report. */
	(void)buffer_append(&report, buffer_bytes(&membership->report));
	pthread_mutex_unlock(&membership->lock);
	put.key = bytes_of_string(key);
	put.value = buffer_bytes(&report);
	status = etcd_txn(membership->client, &txn, NULL, &answer, membership->problem);
	if (status == STATUS_OK)
		membership->stored_number = number;
	buffer_fini(&report);
	return status;
}

static enum status begin_lease(struct hub_membership *membership)
{
	enum status status;
	int64_t id = 0;

	while (id <= 0)
		if (getrandom(&id, sizeof(id), 0) != sizeof(id))
			id = 0;
	status = etcd_lease_grant(membership->client, id, LEASE_S, membership->problem);
	if (status == STATUS_OK)
		status = put_live(membership, id);
	if (status == STATUS_OK)
		membership->lease = id;
	return status;
}

static enum status renew_if_due(struct hub_membership *membership)
{
	enum status status = STATUS_NOT_FOUND;
	int64_t now_ms = daemon_now_ms();

	if (membership->lease && now_ms < membership->renew_ms)
		return STATUS_OK;
	if (membership->lease)
		status = etcd_lease_renew(membership->client, membership->lease,
					  membership->problem);
	if (status == STATUS_NOT_FOUND)
		status = begin_lease(membership);
	if (status == STATUS_OK)
		membership->renew_ms = now_ms + RENEW_MS;
	return status;
}

/* --- sites without a hub ---------------------------------------------------------------------- */

static enum err on_live(void *context, const struct kv *kv, char *problem)
{
	struct hub_membership *membership = context;
	size_t prefix = sizeof(HUB_MEMBERSHIP_LIVE) - 1;
	void *grown = reallocarray(membership->live, membership->live_count + 1,
				   sizeof(*membership->live));
	char *name;

	if (!grown)
		return problem_say(problem, fault(ERR_NOMEM, "names of hubs"), "out of memory");
	membership->live = grown;
	name = membership->live[membership->live_count++];
	snprintf(name, LAYOUT_LEADER_BYTES, "%.*s", (int)(kv->key.size - prefix),
		 (const char *)kv->key.data + prefix);
	if (strcmp(name, membership->config.leader) != 0 && kv->value.size <= HUB_PEERS_BYTES_MAX)
		(void)(wire_put_bytes(&membership->incoming_reports, bytes_of_string(name)) &&
		       wire_put_bytes(&membership->incoming_reports, kv->value));
	return ERR_OK;
}

static void swap_reports(struct hub_membership *membership)
{
	struct buffer before;

	pthread_mutex_lock(&membership->lock);
	before = membership->reports;
	membership->reports = membership->incoming_reports;
	membership->incoming_reports = before;
	pthread_mutex_unlock(&membership->lock);
}

static bool is_alive(const struct hub_membership *membership, const char *leader)
{
	for (size_t i = 0; i < membership->live_count; i++)
		if (!strcmp(membership->live[i], leader))
			return true;
	return false;
}

/* If the buffer is full, a later search reports the site. */
static void note_found(struct hub_membership *membership, const char *name, const char *leader)
{
	struct found_site site = {.is_orphan = !is_alive(membership, leader)};

	snprintf(site.name, sizeof(site.name), "%s", name);
	pthread_mutex_lock(&membership->lock);
	(void)buffer_append(&membership->found, bytes_of(&site, sizeof(site)));
	pthread_mutex_unlock(&membership->lock);
}

/* The conditions never hold, so the response contains all the heads at one revision. */
static enum status check_heads(struct hub_membership *membership, const struct enrol_site *sites,
			       size_t count)
{
	struct etcd_condition conditions[HEADS_MAX];
	struct kv found[HEADS_MAX];
	const struct etcd_txn txn = {.conditions = conditions, .condition_count = count};
	struct etcd_txn_answer answer = {.is_done = false};
	char names[HEADS_MAX][LAYOUT_HEAD_KEY_BYTES];
	enum status status;

	for (size_t i = 0; i < count; i++)
		conditions[i] = (struct etcd_condition){
			.key = layout_head_key(sites[i].name, names[i]), .mod_revision = -1};
	status = etcd_txn(membership->client, &txn, found, &answer, membership->problem);
	for (size_t i = 0; status == STATUS_OK && i < count; i++) {
		struct site_head head;

		if (found[i].mod_revision && head_decode(found[i].value, &head))
			note_found(membership, sites[i].name, head.leader);
	}
	return status;
}

static enum status find_orphans(struct hub_membership *membership)
{
	const struct keys_taker taker = {.key = on_live, .context = membership};
	struct enrol_site *sites = NULL;
	enum status status = STATUS_OK;
	int64_t revision, living, until_ms;
	size_t count = 0, i = membership->searched;

	membership->live_count = 0;
	membership->incoming_reports.size = 0;
	if (keys_count(membership->client, HUB_MEMBERSHIP_LIVE, &revision, &living,
		       membership->problem) ||
	    keys_read(membership->client, HUB_MEMBERSHIP_LIVE, revision, &taker,
		      membership->problem) ||
	    enrol_hub_list(membership->hub, &sites, &count))
		return STATUS_UNAVAILABLE;
	swap_reports(membership);
	until_ms = daemon_now_ms() + SEARCH_MS;
	for (; status == STATUS_OK && i < count && daemon_now_ms() < until_ms; i += HEADS_MAX)
		status = check_heads(membership, sites + i, MIN(count - i, HEADS_MAX));
	membership->searched = i < count ? i : 0;
	free(sites);
	return status;
}

/* --- the thread ------------------------------------------------------------------------------- */

/* Publishes the result of a poll.  Only changes are logged. */
static void publish_status(struct hub_membership *membership, enum status status)
{
	const char *problem = status == STATUS_OK ? "" : membership->problem;
	struct membership_status *view = &membership->view;
	bool is_new, was_full = view->health.is_full;

	pthread_mutex_lock(&membership->lock);
	is_new = (problem[0] != 0) != (view->problem[0] != 0);
	snprintf(view->problem, sizeof(view->problem), "%s", problem);
	view->health = membership->health;
	view->is_not_compacted = membership->compaction.is_overdue;
	view->compacted = membership->compaction.oldest;
	view->restore = membership->restore.state;
	memcpy(view->orphan_key, membership->orphan_keys.key, sizeof(view->orphan_key));
	if (status == STATUS_OK) {
		membership->succeeded_ms = daemon_now_ms();
		view->is_verified = true;
	}
	pthread_mutex_unlock(&membership->lock);
	if (is_new && problem[0])
		log_warn("hub: cannot use etcd; retrying every second", LOG_STRING("why", problem));
	else if (is_new)
		log_info("hub: etcd is available", LOG_STRING("version", view->health.version));
	if (view->health.is_full && !was_full)
		log_error("hub: etcd is full, so changes from sites are not stored. Compact and "
			  "defragment etcd, then run `etcdctl alarm disarm`",
			  LOG_STRING("version", view->health.version));
}

static enum status poll_once(struct hub_membership *membership, unsigned number)
{
	enum status status = STATUS_OK;

	if (!membership->is_suitable || number % ORPHAN_POLLS == 0)
		status = etcd_preflight_check(membership->client, membership->hub, true,
					      &membership->health, membership->problem);
	else if (!membership->health.is_restricted) /* The reserve needs a recent size. */
		status = etcd_health(membership->client, &membership->health, membership->problem);
	membership->is_suitable = status == STATUS_OK;
	if (status == STATUS_OK)
		status = share_list(membership);
	if (status == STATUS_OK)
		status = renew_if_due(membership);
	if (status == STATUS_OK)
		published_rules_write(&membership->rules, membership->client, membership->lease);
	if (status == STATUS_OK && membership->report_number != membership->stored_number)
		status = put_live(membership, membership->lease);
	if (status == STATUS_OK && (number % ORPHAN_POLLS == 0 || membership->searched))
		status = find_orphans(membership);
	if (status == STATUS_OK)
		command_audit_take(membership->client);
	if (status == STATUS_OK)
		status = orphan_keys_scan(&membership->orphan_keys, membership->client,
					  membership->hub, membership->problem);
	if (status == STATUS_OK && number % ORPHAN_POLLS == 0)
		status = compaction_watch_check(&membership->compaction, membership->client,
						&membership->health, membership->problem);
	return status;
}

static void tick(struct ticker *ticker)
{
	struct hub_membership *membership = container_of(ticker, struct hub_membership, ticker);

	pthread_mutex_lock(&membership->client_lock);
	publish_status(membership, poll_once(membership, membership->polls++));
	pthread_mutex_unlock(&membership->client_lock);
}

/* --- lifecycle -------------------------------------------------------------------------------- */

enum err hub_membership_open(const struct mirrors_config *config, struct enrol_hub *hub,
			     struct hub_membership **ret_membership,
			     char problem[STORE_PROBLEM_BYTES])
{
	struct hub_membership *membership = calloc(1, sizeof(*membership));
	enum err e;

	if (!membership)
		return fault(ERR_NOMEM, "the keeper");
	membership->config = *config;
	membership->hub = hub;
	membership->report = BUFFER_INIT(HUB_PEERS_BYTES_MAX);
	membership->reports = membership->incoming_reports = BUFFER_INIT(HUB_PEERS_ALL_BYTES_MAX);
	membership->found = BUFFER_INIT(FOUND_BYTES_MAX);
	membership->succeeded_ms = daemon_now_ms();
	published_rules_init(&membership->rules);
	pthread_mutex_init(&membership->lock, NULL);
	pthread_mutex_init(&membership->client_lock, NULL);
	membership->joins = (struct enrol_place){
		.read = read_for_join, .write = write_for_join, .context = membership};
	e = enrol_hub_keep_in(hub, &membership->joins, problem);
	if (!e)
		e = etcd_client_new(config->access, &membership->client, problem);
	if (!e)
		etcd_client_be_patient(membership->client, &timeouts);
	membership->restore = (struct restore_watch){.client = membership->client, .hub = hub};
	membership->ticker =
		(struct ticker){.name = "kedge-hubs", .tick = tick, .period_ms = POLL_MS};
	if (!e && ticker_start(&membership->ticker))
		e = problem_say(problem, ERR_STOPPED, "cannot create a thread");
	if (e)
		hub_membership_close(membership);
	else
		*ret_membership = membership;
	return e;
}

void hub_membership_close(struct hub_membership *membership)
{
	if (!membership)
		return;
	ticker_stop(&membership->ticker);
	if (membership->lease) /* so that other hubs need not wait for its expiry */
		etcd_lease_revoke(membership->client, membership->lease, membership->problem);
	etcd_client_free(membership->client);
	enrol_hub_keep_in(membership->hub, NULL, membership->problem);
	pthread_mutex_destroy(&membership->client_lock);
	pthread_mutex_destroy(&membership->lock);
	published_rules_fini(&membership->rules);
	buffer_fini(&membership->report);
	buffer_fini(&membership->reports);
	buffer_fini(&membership->incoming_reports);
	buffer_fini(&membership->found);
	free(membership->live);
	free(membership);
}

bool hub_membership_next_found(struct hub_membership *membership, struct found_site *ret_site)
{
	bool found;

	pthread_mutex_lock(&membership->lock);
	found = membership->found.size > 0;
	if (found) {
		membership->found.size -= sizeof(*ret_site);
		memcpy(ret_site, buffer_end(&membership->found), sizeof(*ret_site));
	}
	pthread_mutex_unlock(&membership->lock);
	return found;
}

struct membership_status hub_membership_status(struct hub_membership *membership)
{
	struct membership_status view = {.silent_ms = 0};

	if (!membership)
		return view;
	pthread_mutex_lock(&membership->lock);
	view = membership->view;
	view.silent_ms = daemon_now_ms() - membership->succeeded_ms;
	pthread_mutex_unlock(&membership->lock);
	view.is_unavailable =
		view.silent_ms > UNAVAILABLE_MS || (!view.is_verified && view.problem[0]);
	return view;
}

enum err hub_membership_call(struct hub_membership *membership, hub_membership_call_fn *fn,
			     void *context, char problem[STORE_PROBLEM_BYTES])
{
	const struct enrol_place place = restore_watch_place(&membership->restore);
	enum err e;

	pthread_mutex_lock(&membership->client_lock);
	e = membership->is_suitable
		    ? enrol_hub_share(membership->hub, &place, daemon_wall_s(), problem)
		    : problem_say(problem, ERR_TIMEOUT, "%s", membership->problem);
	if (!e)
		e = fn(context, &membership->restore, problem);
	pthread_mutex_lock(&membership->lock);
	membership->view.restore = membership->restore.state;
	pthread_mutex_unlock(&membership->lock);
	pthread_mutex_unlock(&membership->client_lock);
	return e;
}

void hub_membership_publish(struct hub_membership *membership, struct bytes text,
			    struct bytes rule_file)
{
	published_rules_set(&membership->rules, rule_file);
	pthread_mutex_lock(&membership->lock);
	if (!bytes_equal(text, buffer_bytes(&membership->report))) {
		membership->report.size = 0;
		(void)buffer_append(&membership->report, text);
		membership->report_number++;
	}
	pthread_mutex_unlock(&membership->lock);
}

bool hub_membership_reports(struct hub_membership *membership, struct buffer *out)
{
	bool fits;

	pthread_mutex_lock(&membership->lock);
	fits = buffer_append(out, buffer_bytes(&membership->reports));
	pthread_mutex_unlock(&membership->lock);
	return fits;
}
