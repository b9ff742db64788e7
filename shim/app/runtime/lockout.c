/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/lockout.h"

#include "shim/base/log.h"
#include "shim/rpc/principal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define GENERATED_NAME "client" /* the common name of client.crt in --cert-dir */
#define REFRESH_MS 5000		/* for changes that arrive from the other member of a pair */
#define SHELL_SAFE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:@-"

/* --- the report ------------------------------------------------------------------------------- */

/* The name may come from a client, so it becomes part of a command only if it needs no quoting. */
static void put_remedy(struct lockout_report *report, const char *name, bool needs_user)
{
	char create[LOCKOUT_TEXT_BYTES / 2] = "";

	if (!*name || *name == '-' || name[strspn(name, SHELL_SAFE)])
		name = "COMMON_NAME";
	if (needs_user)
		snprintf(create, sizeof(create),
			 "Create the certificate's user with `etcdctl --user root user add %.64s"
			 " --no-password` and `etcdctl --user root user grant-role %.64s root`. ",
			 name, name);
	snprintf(report->remedy, sizeof(report->remedy),
		 "%sConnect kube-apiserver over https with a client certificate; it cannot send a"
		 " password. To turn authentication off, run `etcdctl --user root auth disable`."
		 " If the root password is lost, see `kedge auth --help`.",
		 create);
}

static int64_t age_s(const struct lockout *lockout, const struct lockout_refusals *refusals)
{
	return (clock_now_ns(lockout->clock) - refusals->last_ns) / NS_PER_SECOND;
}

static enum lockout_level level_of(const struct lockout *lockout,
				   const struct lockout_refusals *refusals)
{
	int64_t age = age_s(lockout, refusals);

	if (!refusals->count || age >= LOCKOUT_REMEMBERED_S)
		return LOCKOUT_NONE;
	return refusals->count >= LOCKOUT_CRITICAL_REFUSALS && age < LOCKOUT_CRITICAL_S
		       ? LOCKOUT_CRITICAL
		       : LOCKOUT_WARNING;
}

static void report_refusals(const struct lockout *lockout, const struct lockout_state *state,
			    const struct lockout_refusals *refusals, struct lockout_report *report)
{
	char cause[LOCKOUT_TEXT_BYTES / 2] =
		"the client named no user. A unix socket or a connection without a client"
		" certificate needs a password";

	if (refusals->name[0]) {
		snprintf(cause, sizeof(cause),
			 "the common name \"%s\" of the client certificate is not a user with"
			 " permissions",
			 refusals->name);
		put_remedy(report, refusals->name, true);
	} else {
		put_remedy(report, lockout->config->cert_dir[0] ? GENERATED_NAME : "",
			   !state->has_certificate_user);
	}
	report->level = level_of(lockout, refusals);
	snprintf(report->problem, sizeof(report->problem),
		 "Authentication is enabled and locks out a client: %s. Requests refused: %" PRId64
		 ", the last one %" PRId64 " s ago.",
		 cause, refusals->count, age_s(lockout, refusals));
}

static void report_configuration(const struct config *config, struct lockout_report *report)
{
	bool has_socket = strstr(config->listen_client_urls, "unix:"); /* unixs: has certificates */
	bool has_generated = config->cert_dir[0];

	if (!has_socket && !has_generated)
		return;
	report->level = LOCKOUT_WARNING;
	snprintf(report->problem, sizeof(report->problem),
		 "Authentication is enabled, and clients without a password are locked out.%s%s No"
		 " client has authenticated yet.",
		 has_socket ? " The unix socket now needs a password." : "",
		 has_generated ? " The common name \"" GENERATED_NAME "\" of the generated"
				 " client.crt is not a user with permissions."
			       : "");
	put_remedy(report, has_generated ? GENERATED_NAME : "", true);
}

void lockout_report(struct lockout *lockout, struct lockout_report *ret_report)
{
	const struct lockout_refusals *worst;
	struct lockout_state state;

	pthread_mutex_lock(&lockout->lock);
	state = lockout->state;
	pthread_mutex_unlock(&lockout->lock);
	*ret_report = (struct lockout_report){.is_enabled = state.is_enabled};
	worst = level_of(lockout, &state.anonymous) > level_of(lockout, &state.certified)
			? &state.anonymous
			: &state.certified;
	if (level_of(lockout, worst))
		report_refusals(lockout, &state, worst, ret_report);
	else if (state.is_enabled && !state.has_certificate_user && !state.has_admitted)
		report_configuration(lockout->config, ret_report);
}

static void log_report(struct lockout *lockout)
{
	struct lockout_report report;

	lockout_report(lockout, &report);
	if (report.level)
		log_warn("authentication locks out clients", LOG_STRING("problem", report.problem),
			 LOG_STRING("remedy", report.remedy));
}

/* --- the users -------------------------------------------------------------------------------- */

static bool has_permissions(const struct users *users, const char *name)
{
	const Authpb__User *user = users_find(users, name);

	for (size_t i = 0; user && i < user->n_roles; i++) {
		const Authpb__Role *role = users_find_role(users, user->roles[i]);

		if (!strcmp(user->roles[i], USERS_ROOT) || (role && role->n_keypermission))
			return true;
	}
	return false;
}

/* The names in an operator's own certificates are unknown: any user besides root may be one. */
static bool has_certificate_user(const struct config *config, const struct users *users)
{
	if (config->cert_dir[0])
		return has_permissions(users, GENERATED_NAME);
	return config->client_cert_auth && users->record->n_users > 1;
}

static void refresh_users(struct lockout *lockout)
{
	uint64_t version = store_guard_version(lockout->rpc->config.store);
	struct lockout_state *state = &lockout->state;
	bool was_enabled = state->is_enabled;
	const struct permission *may;

	if (version == lockout->version)
		return;
	lockout->version = version;
	if (principal_users(lockout->rpc, &may))
		return;
	pthread_mutex_lock(&lockout->lock);
	if (may->users.record->enabled != was_enabled)
		*state = (struct lockout_state){.is_enabled = !was_enabled};
	state->has_certificate_user = has_certificate_user(lockout->config, &may->users);
	if (has_permissions(&may->users, state->certified.name))
		state->certified = (struct lockout_refusals){0};
	pthread_mutex_unlock(&lockout->lock);
	if (state->is_enabled && !was_enabled)
		log_report(lockout);
}

/* --- the calls -------------------------------------------------------------------------------- */

static void count_refusal(struct lockout *lockout, const char *name)
{
	struct lockout_refusals *refusals =
		*name ? &lockout->state.certified : &lockout->state.anonymous;
	bool is_first = !level_of(lockout, refusals);

	pthread_mutex_lock(&lockout->lock);
	refusals->count = is_first ? 1 : refusals->count + 1;
	refusals->last_ns = clock_now_ns(lockout->clock);
	snprintf(refusals->name, sizeof(refusals->name), "%s", name);
	pthread_mutex_unlock(&lockout->lock);
	if (is_first || refusals->count == LOCKOUT_CRITICAL_REFUSALS)
		log_report(lockout);
}

static void note_admitted(struct lockout *lockout)
{
	pthread_mutex_lock(&lockout->lock);
	lockout->state.has_admitted = true;
	pthread_mutex_unlock(&lockout->lock);
}

/* etcd's codes for "user name is empty", "permission denied" and "user name not found". */
static bool is_refusal(enum status status)
{
	return status == STATUS_INVALID_ARGUMENT || status == STATUS_PERMISSION_DENIED ||
	       status == STATUS_FAILED_PRECONDITION;
}

void lockout_call_ended(struct lockout *lockout, const struct call *call, enum status status)
{
	bool was_enabled = lockout->state.is_enabled;
	const char *name = "";
	const struct permission *may;
	struct call_peer peer;

	refresh_users(lockout);
	if (!was_enabled || !lockout->state.is_enabled ||
	    (status == STATUS_OK ? lockout->state.has_admitted : !is_refusal(status)))
		return;
	/* A client that logs in has no token yet, and a wrong password has its own log line. */
	if (!strcmp(call_method(call)->name, "Authenticate") || principal_users(lockout->rpc, &may))
		return;
	peer = call_peer(call);
	if (!*peer.address) /* the connection is gone, and its credentials with it */
		return;
	if (peer.common_name && !peer.by_gateway && lockout->config->client_cert_auth)
		name = peer.common_name;
	if (peer.token || has_permissions(&may->users, name)) {
		if (status == STATUS_OK)
			note_admitted(lockout);
	} else if (status != STATUS_OK) {
		count_refusal(lockout, name);
	}
}

/* --- lifecycle -------------------------------------------------------------------------------- */

static void on_timer(struct loop_timer *timer)
{
	refresh_users(container_of(timer, struct lockout, timer));
}

static void on_start(struct loop_task *task)
{
	struct lockout *lockout = container_of(task, struct lockout, start);

	refresh_users(lockout);
	loop_timer_start(lockout->loop, &lockout->timer, REFRESH_MS, REFRESH_MS);
}

void lockout_init(struct lockout *lockout, const struct config *config, struct rpc_server *rpc,
		  const struct clock *clock)
{
	*lockout = (struct lockout){
		.config = config,
		.rpc = rpc,
		.clock = clock,
		.start.fn = on_start,
		.timer.fn = on_timer,
	};
	pthread_mutex_init(&lockout->lock, NULL);
}

void lockout_start(struct lockout *lockout, struct loop *loop)
{
	lockout->loop = loop;
	loop_post(loop, &lockout->start);
}

void lockout_stop(struct lockout *lockout)
{
	loop_timer_stop(&lockout->timer);
}

void lockout_fini(struct lockout *lockout)
{
	pthread_mutex_destroy(&lockout->lock);
}
