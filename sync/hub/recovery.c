/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/recovery.h"

#include "shim/base/audit.h"
#include "shim/base/log.h"
#include "shim/output/problems.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/hub.h"

#include <stdlib.h>
#include <sys/param.h>

#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 600000 /* Each failure is logged. */

/* --- revocations ------------------------------------------------------------------------------ */

void recovery_write_revocations(struct sync_hub *hub, struct buffer *revocations)
{
	char *problem = hub->revocations_retry.problem;

	revocations->bytes_max = REVOCATIONS_BYTES_MAX;
	if (hub->daemon->hub) {
		enrol_hub_revocations(hub->daemon->hub, revocations);
	} else if (revocations_load(hub->daemon->data_dir, revocations, problem)) {
		if (!hub->revocations_retry.is_unsent)
			log_warn("sync: cannot read the hub's list of removed sites; will retry",
				 LOG_STRING("error", problem));
		hub->revocations_retry.is_unsent = true;
		revocations->size = 0;
	}
}

static void store_revocations(struct sync_hub *hub, struct bytes sealed)
{
	struct revocations_retry *retry = &hub->revocations_retry;
	char *problem = retry->problem;

	if (!sealed.size || sealed.size > sizeof(retry->unstored))
		return;
	if (!revocations_store(hub->daemon->data_dir, sealed, problem)) {
		retry->unstored_size = 0;
		return;
	}
	if (!retry->unstored_size)
		log_warn("sync: cannot store the hub's list of removed sites; will retry",
			 LOG_STRING("error", problem));
	memmove(retry->unstored, sealed.data, sealed.size);
	retry->unstored_size = sealed.size;
}

static void take_revocations(struct sync_hub *hub, const struct link_peer *peer,
			     struct bytes revocations)
{
	char problem[ENROL_PROBLEM_BYTES];
	size_t removed;

	if (enrol_hub_take_revocations(hub->daemon->hub, revocations, daemon_wall_s(), &removed,
				       problem))
		log_error("hub: cannot repeat the removals of sites that a site has stored",
			  LOG_STRING("site", peer->name), LOG_STRING("error", problem));
	else if (removed)
		log_warn("hub: the list of sites lacked removals that a site had stored, and has"
			 " them again",
			 LOG_STRING("site", peer->name), LOG_INT("removals", (int64_t)removed));
}

/* Closes the link and returns false if the site must not sync now. */
static bool confirm_admission(struct sync_hub *hub, struct link *link)
{
	const struct restore_state restore = hub_membership_status(hub->etcd->membership).restore;
	const struct link_peer *peer = link_peer(link);
	char why[ENROL_PROBLEM_BYTES];
	struct enrol_site enrolled;

	if (!enrol_hub_check(hub->daemon->hub, peer->name, peer->serial, &enrolled, why))
		link_revoke(link, why);
	else if (restore_is_quarantine(&restore, daemon_wall_s()))
		link_close(link, "the hub's etcd was restored from a snapshot. Sync resumes within "
				 "a minute");
	else
		return true;
	return false;
}

bool recovery_handle_revocations(struct sync_hub *hub, struct sync_conn *conn,
				 struct bytes revocations)
{
	if (!hub->daemon->hub) {
		store_revocations(hub, revocations);
		return true;
	}
	if (!conn)
		return false;
	take_revocations(hub, link_peer(conn->link), revocations);
	return confirm_admission(hub, conn->link);
}

static void repeat_hellos(struct sync_hub *hub)
{
	list_for_each (node, &hub->daemon->sites)
		engine_repeat_hello(container_of(node, struct daemon_site, node)->site->engine);
}

void recovery_tick(struct sync_hub *hub)
{
	if (enrol_hub_has_new_revocations(hub->daemon->hub))
		repeat_hellos(hub);
}

void recovery_site_tick(struct sync_hub *hub)
{
	struct revocations_retry *retry = &hub->revocations_retry;
	struct buffer stored = BUFFER_INIT(REVOCATIONS_BYTES_MAX);
	char ignored[ENROL_PROBLEM_BYTES];

	if (!retry->is_unsent && !retry->unstored_size) {
		retry->from_ms = retry->pause_ms = 0;
		return;
	}
	if (daemon_now_ms() < retry->from_ms)
		return;
	retry->pause_ms = MIN(2 * retry->pause_ms + RETRY_MIN_MS, RETRY_MAX_MS);
	retry->from_ms = daemon_now_ms() + retry->pause_ms;
	store_revocations(hub, bytes_of(retry->unstored, retry->unstored_size));
	if (retry->is_unsent && !revocations_load(hub->daemon->data_dir, &stored, ignored)) {
		retry->is_unsent = false;
		repeat_hellos(hub);
	}
	buffer_fini(&stored);
}

void recovery_add_problem(const struct sync_hub *hub, struct problems *problems)
{
	const struct revocations_retry *retry = &hub->revocations_retry;

	if (retry->is_unsent || retry->unstored_size)
		problems_report(
			problems,
			problem_of(PROBLEM_STATE_FILE_INVALID,
				   "Fix that error. kedge tries again within ten minutes."),
			"This site cannot keep its copy of the hub's list of removed sites, "
			"which the hub needs after a restore: %s.",
			retry->problem);
}

/* --- sites that joined after the snapshot ----------------------------------------------------- */

int64_t recovery_restored_s(struct sync_hub *hub)
{
	return hub_membership_status(hub->etcd->membership).restore.noticed_s;
}

void recovery_rejoin(struct sync_hub *hub, const struct enrol_certified *certified)
{
	char problem[ENROL_PROBLEM_BYTES];
	bool rejoined = false;

	if (!recovery_restored_s(hub))
		return;
	if (enrol_hub_rejoin(hub->daemon->hub, certified, daemon_wall_s(), &rejoined, problem))
		log_error("hub: cannot put a site back on the restored list of sites",
			  LOG_STRING("site", certified->name), LOG_STRING("error", problem));
	if (!rejoined)
		return;
	log_warn("hub: a site that joined after the etcd's snapshot is on the list of sites again",
		 LOG_STRING("site", certified->name));
	audit_put(&(struct audit_entry){.verb = "rejoin after restore",
					.object = bytes_of_string(certified->name),
					.authenticated_by = "certificate"});
}

/* --- confirming ------------------------------------------------------------------------------- */

struct confirm_job {
	struct loop_job job;
	struct hub_membership *membership;
	recovery_confirmed_fn *done;
	void *context;
	enum err e;
	bool was_open;
	char problem[STORE_PROBLEM_BYTES];
};

static enum err confirm(void *context, struct restore_watch *watch, char *problem)
{
	struct confirm_job *request = context;

	return restore_watch_confirm(watch, &request->was_open, problem);
}

static void on_work(struct loop_job *job)
{
	struct confirm_job *request = container_of(job, struct confirm_job, job);

	request->e = hub_membership_call(request->membership, confirm, request, request->problem);
}

static void on_done(struct loop_job *job)
{
	struct confirm_job *request = container_of(job, struct confirm_job, job);

	request->done(request->context, request->e ? request->problem : NULL, request->was_open);
	free(request);
}

void recovery_confirm(struct sync_hub *hub, recovery_confirmed_fn *done, void *context)
{
	struct confirm_job *request;

	if (!hub->etcd->membership) {
		done(context, "this server is not a hub on etcd. Run the command at such a hub",
		     false);
		return;
	}
	request = malloc(sizeof(*request));
	if (request)
		*request = (struct confirm_job){.job = {.work = on_work, .done = on_done},
						.membership = hub->etcd->membership,
						.done = done,
						.context = context};
	if (request && !loop_offload(hub->daemon->loop, &request->job))
		return;
	free(request);
	done(context, "out of memory", false);
}
