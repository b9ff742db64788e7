/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/recovery.h"

#include "shim/base/audit.h"
#include "shim/base/log.h"
#include "sync/daemon/internal.h"
#include "sync/daemon/keeper.h"

#include <stdlib.h>

/* --- revocations ------------------------------------------------------------------------------ */

static void say_revocations(void *context, struct buffer *revocations)
{
	const struct sync_site *site = context;
	struct sync_daemon *daemon = site->config.context;
	char problem[ENROL_PROBLEM_BYTES];

	revocations->bytes_max = REVOCATIONS_BYTES_MAX;
	if (daemon->hub)
		enrol_hub_revocations(daemon->hub, revocations);
	else if (revocations_load(daemon->data_dir, revocations, problem))
		revocations->size = 0; /* the hub's next hello replaces the file */
}

static void take_revocations(struct sync_daemon *daemon, const struct link_peer *peer,
			     struct bytes revocations)
{
	char problem[ENROL_PROBLEM_BYTES];
	size_t removed;

	if (enrol_hub_take_revocations(daemon->hub, revocations, daemon_wall_s(), &removed,
				       problem))
		log_error("hub: cannot repeat the removals of sites that a site has stored",
			  LOG_STRING("site", peer->name), LOG_STRING("error", problem));
	else if (removed)
		log_warn("hub: the list of sites lacked removals that a site had stored, and has"
			 " them again",
			 LOG_STRING("site", peer->name), LOG_INT("removals", (int64_t)removed));
}

/* Why the site must not sync now; NULL: it may. */
static const char *find_refusal(struct sync_daemon *daemon, const struct link_peer *peer,
				char why[ENROL_PROBLEM_BYTES])
{
	const struct restore_state restore = keeper_look(daemon->keeper).restore;
	struct enrol_site enrolled;

	if (!enrol_hub_check(daemon->hub, peer->name, peer->serial, &enrolled, why))
		return why;
	if (restore_is_quarantine(&restore, daemon_wall_s()))
		return "the hub's etcd was restored from a snapshot. Sync resumes within a minute";
	return NULL;
}

static bool hear_revocations(void *context, struct engine_peer *peer, struct bytes revocations)
{
	struct sync_site *site = context;
	struct sync_daemon *daemon = site->config.context;
	struct sync_conn *conn = sync_site_conn(site, peer);
	char problem[ENROL_PROBLEM_BYTES];
	const char *refusal;

	if (!daemon->hub) {
		if (revocations_store(daemon->data_dir, revocations, problem))
			log_warn("sync: cannot store the hub's list of removed sites",
				 LOG_STRING("error", problem));
		return true;
	}
	if (!conn)
		return false;
	take_revocations(daemon, link_peer(conn->link), revocations);
	refusal = find_refusal(daemon, link_peer(conn->link), problem);
	if (refusal)
		link_close(conn->link, refusal);
	return !refusal;
}

void recovery_host(struct engine_host *host)
{
	host->say_revocations = say_revocations;
	host->hear_revocations = hear_revocations;
}

void recovery_tick(struct sync_daemon *daemon)
{
	if (!enrol_hub_has_new_revocations(daemon->hub))
		return;
	list_for_each (node, &daemon->sites)
		engine_tell_revocations(container_of(node, struct daemon_site, node)->site->engine);
}

/* --- sites that joined after the snapshot ----------------------------------------------------- */

int64_t recovery_restored_s(struct sync_daemon *daemon)
{
	return keeper_look(daemon->keeper).restore.noticed_s;
}

void recovery_rejoin(struct sync_daemon *daemon, const struct enrol_certified *certified)
{
	char problem[ENROL_PROBLEM_BYTES];
	bool rejoined = false;

	if (!recovery_restored_s(daemon))
		return;
	if (enrol_hub_rejoin(daemon->hub, certified, daemon_wall_s(), &rejoined, problem))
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

struct confirming {
	struct loop_job job;
	struct keeper *keeper;
	recovery_confirmed_fn *done;
	void *context;
	enum err e;
	bool was_open;
	char problem[STORE_PROBLEM_BYTES];
};

static enum err confirm(void *context, struct restore_watch *watch, char *problem)
{
	struct confirming *confirming = context;

	return restore_watch_confirm(watch, &confirming->was_open, problem);
}

static void on_work(struct loop_job *job)
{
	struct confirming *confirming = container_of(job, struct confirming, job);

	confirming->e = keeper_call(confirming->keeper, confirm, confirming, confirming->problem);
}

static void on_done(struct loop_job *job)
{
	struct confirming *confirming = container_of(job, struct confirming, job);

	confirming->done(confirming->context, confirming->e ? confirming->problem : NULL,
			 confirming->was_open);
	free(confirming);
}

void recovery_confirm(struct sync_daemon *daemon, recovery_confirmed_fn *done, void *context)
{
	struct confirming *confirming;

	if (!daemon->keeper) {
		done(context, "this server is not a hub on etcd. Run the command at such a hub",
		     false);
		return;
	}
	confirming = malloc(sizeof(*confirming));
	if (confirming)
		*confirming = (struct confirming){.job = {.work = on_work, .done = on_done},
						  .keeper = daemon->keeper,
						  .done = done,
						  .context = context};
	if (confirming && !loop_offload(daemon->loop, &confirming->job))
		return;
	free(confirming);
	done(context, "out of memory", false);
}
