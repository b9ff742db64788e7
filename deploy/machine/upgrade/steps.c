/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/steps.h"

#include "shim/base/problem_table.h"

#include <stdarg.h>
#include <string.h>

#define RESTARTS_MAX 5 /* in one step; the release may be what reboots the machine */
#define REVERTS_MAX 3 /* for one release, if they are inconclusive */
#define CRASHES_MAX 2 /* an operator may have caused one restart */
#define PEER_DEADLINES 5 /* the release may be why the peer is disconnected */
#define SWITCHOVER_PAUSE_S 20
#define OUTAGE_S_MAX 120 /* of an API that had worked with the new version */
#define RECHECK_S 120 /* is short, so that a returning uplink is not taken for a cure */
#define DOWNLOAD_DOUBLINGS 8 /* a tenth of the deadline grows to about four hours */
#define OTHER_DOUBLINGS 5

static int64_t doubled(int64_t seconds, int64_t times, int times_max)
{
	return seconds << (times < 0 || times > times_max ? times_max : times);
}

__attribute__((format(printf, 3, 4))) static void
explain(struct upgrade_state *state, const char *reason, const char *format, ...)
{
	char text[2 * UPGRADE_TEXT_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	UPGRADE_SET(state->reason, reason);
	UPGRADE_SET(state->message, text);
}

/* A full disk must not prevent a revert, at which a restarted supervisor would arrive again. */
static bool enter(struct upgrade_agent *agent, enum upgrade_step step)
{
	struct upgrade_state *state = &agent->state;
	const enum upgrade_step previous = state->step;
	const bool gives_up = step == UPGRADE_REPORT && previous < UPGRADE_INSTALL;

	state->step = step;
	state->restarts = 0;
	if (!agent->perform(agent, UPGRADE_DO_SAVE) && step != UPGRADE_REVERT &&
	    step != UPGRADE_IDLE && !gives_up) {
		state->step = previous;
		return false;
	}
	agent->progress = (struct upgrade_progress){0};
	return true;
}

static bool has_lasted(const struct upgrade_agent *agent, int64_t seconds)
{
	return agent->facts.now_s - agent->progress.since_s >= seconds;
}

static bool has_package(const struct upgrade_agent *agent, const char *version)
{
	return agent->facts.package.is_configured && !strcmp(agent->facts.package.version, version);
}

static bool has_problem(const struct upgrade_agent *agent, enum problem_id id)
{
	return strstr(agent->facts.server.problems, problem_kinds[id].name);
}

static void switch_over(struct upgrade_agent *agent)
{
	if (agent->facts.now_s < agent->progress.next_switchover_s)
		return;
	agent->progress.next_switchover_s = agent->facts.now_s + SWITCHOVER_PAUSE_S;
	if (agent->perform(agent, UPGRADE_DO_SWITCHOVER))
		agent->has_taken_lead = !agent->facts.server.leads;
}

/* Only a leader syncs with the hub, so a follower takes over once its other checks pass. */
static enum upgrade_check check_as_leader(struct upgrade_agent *agent, const char *version)
{
	const enum upgrade_check check = upgrade_check(&agent->state, &agent->facts, version);

	if (check == UPGRADE_CHECK_LEAD)
		switch_over(agent);
	return check;
}

static void retry_after(struct upgrade_agent *agent, int64_t seconds)
{
	UPGRADE_SET(agent->state.retry_boot, agent->facts.boot);
	agent->state.retry_s = agent->facts.now_s + seconds;
}

/* The peer may reach the hub although this machine does not. */
static bool give_up_turn(struct upgrade_agent *agent)
{
	if (agent->has_taken_lead && agent->facts.server.leads &&
	    !agent->facts.server.is_hub_in_sync)
		(void)agent->perform(agent, UPGRADE_DO_SWITCHOVER);
	agent->has_taken_lead = false;
	return enter(agent, agent->state.step < UPGRADE_CLAIM ? UPGRADE_IDLE : UPGRADE_REPORT);
}

static bool postpone(struct upgrade_agent *agent, const char *reason, const char *message)
{
	struct upgrade_state *state = &agent->state;
	const int limit = state->step == UPGRADE_DOWNLOAD ? DOWNLOAD_DOUBLINGS : OTHER_DOUBLINGS;

	explain(state, reason, "%s", message);
	retry_after(agent, doubled(state->deadline_s / 10 + 1, state->delays++, limit));
	return give_up_turn(agent);
}

static bool enter_or_postpone(struct upgrade_agent *agent, enum upgrade_step step)
{
	return enter(agent, step) || postpone(agent, "PreparationFailed", agent->output);
}

/* --- before the installation ------------------------------------------------------------------ */

static bool begin(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;

	if (upgrade_judge(state, &agent->facts).kind != UPGRADE_PROCEEDS)
		return false;
	UPGRADE_SET(state->from, agent->facts.package.version);
	state->to[0] = 0;
	state->settle_s = agent->settle_s;
	state->deadline_s = agent->deadline_s;
	return enter_or_postpone(agent, UPGRADE_DOWNLOAD);
}

/* The window can close during the download, so the conditions are judged again after it. */
static bool download(struct upgrade_agent *agent)
{
	if (!agent->state.to[0])
		return agent->perform(agent, UPGRADE_DO_DOWNLOAD) ||
		       postpone(agent, "DownloadFailed", agent->output);
	if (!agent->perform(agent, UPGRADE_DO_ADD_SUPERVISOR))
		return postpone(agent, "PreparationFailed", agent->output);
	return enter_or_postpone(agent, UPGRADE_CLAIM);
}

static bool await_health(struct upgrade_agent *agent, const char *cause)
{
	return has_lasted(agent, agent->state.deadline_s) &&
	       postpone(agent, REASON_NOT_HEALTHY, cause);
}

static bool arm(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;
	const struct running_server *server = &agent->facts.server;

	if (server->leads) {
		state->had_hub = server->has_hub;
		state->had_node = agent->facts.is_node_ready;
		UPGRADE_SET(state->problems, server->problems);
		agent->progress.has_baseline = true;
	}
	if (server->leads && server->is_pair) {
		switch_over(agent);
		return await_health(agent, upgrade_check_failure(UPGRADE_CHECK_LEAD));
	}
	state->has_replicated = state->is_excused = false;
	state->failed_check = UPGRADE_CHECK_SERVER;
	state->delays = 0;
	state->reason[0] = state->message[0] = 0;
	agent->is_armed = true;
	return enter_or_postpone(agent, UPGRADE_INSTALL);
}

static bool prepare(struct upgrade_agent *agent)
{
	const struct upgrade_state *state = &agent->state;
	const struct upgrade_verdict verdict = upgrade_judge(state, &agent->facts);
	enum upgrade_check check;

	if (verdict.kind == UPGRADE_PAUSES && state->step != UPGRADE_DOWNLOAD)
		return await_health(agent, verdict.message);
	if (verdict.kind != UPGRADE_PROCEEDS || !has_package(agent, state->from))
		return give_up_turn(agent);
	if (state->step == UPGRADE_DOWNLOAD)
		return download(agent);
	if (agent->facts.turn != TURN_MINE)
		return agent->perform(agent, UPGRADE_DO_CLAIM) ||
		       await_health(agent, "The turn cannot be claimed.");
	check = agent->progress.has_baseline ? UPGRADE_CHECKS_PASS
					     : check_as_leader(agent, state->from);
	if (check != UPGRADE_CHECKS_PASS)
		return await_health(agent, upgrade_check_failure(check));
	if (state->step == UPGRADE_ARM)
		return arm(agent);
	if (state->step == UPGRADE_SNAPSHOT && !agent->perform(agent, UPGRADE_DO_SNAPSHOT))
		return postpone(agent, "PreparationFailed", agent->output);
	return enter_or_postpone(agent, state->step + 1);
}

/* --- the new version -------------------------------------------------------------------------- */

static bool begin_revert(struct upgrade_agent *agent, const char *cause, const char *details)
{
	struct upgrade_state *state = &agent->state;

	explain(state, "", "The upgrade to %s has failed, with this finding: %s%s%s", state->to,
		cause, details[0] && details[0] != '\n' ? " " : "", details);
	if (agent->perform(agent, UPGRADE_DO_READ_JOURNAL))
		explain(state, "", "%s%s", state->message, agent->output);
	/* The revert frees its reserve, so the old version could seem to cure a lack of space. */
	state->is_excused |= agent->facts.is_disk_full || has_problem(agent, PROBLEM_DATABASE_FULL);
	state->reverts++;
	return enter(agent, UPGRADE_REVERT);
}

static bool install(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;
	const struct upgrade_facts *facts = &agent->facts;
	const bool is_untouched = has_package(agent, state->from);

	if (has_package(agent, state->to))
		return enter(agent, UPGRADE_VERIFY) || begin_revert(agent, agent->output, "");
	if (agent->progress.installs && !facts->package.is_locked) {
		/* If dpkg has not even unpacked the package, the disk may have been full. */
		state->is_excused = is_untouched;
		return begin_revert(agent, "dpkg cannot install the package, or start its server.",
				    state->message);
	}
	/* After a power cut, this may be the only member that serves. */
	if (is_untouched &&
	    (!agent->is_armed || upgrade_judge(state, facts).kind != UPGRADE_PROCEEDS))
		return enter(agent, UPGRADE_ARM);
	if (facts->package.is_locked || facts->package.is_held)
		return false;
	agent->progress.installs++;
	if (!agent->perform(agent, UPGRADE_DO_INSTALL_NEW))
		UPGRADE_SET(state->message, agent->output);
	return true;
}

/* A policy of the system can keep the package from starting or restarting the server. */
static void bring_up(struct upgrade_agent *agent, const char *version, bool needs_restart)
{
	const int64_t running = release_rank(agent->facts.server.version);
	struct upgrade_progress *progress = &agent->progress;

	if (!progress->has_started_units)
		progress->has_started_units = agent->perform(agent, UPGRADE_DO_START_UNITS);
	if (!progress->has_restarted && running &&
	    (running != release_rank(version) || needs_restart))
		progress->has_restarted = agent->perform(agent, UPGRADE_DO_RESTART_SERVER);
}

/* A revert would interrupt the only server of the site, and may not bring its peer back. */
static bool awaits_peer(const struct upgrade_agent *agent)
{
	const struct running_server *server = &agent->facts.server;

	return agent->state.has_replicated && server->is_alone && agent->facts.can_write &&
	       (server->is_hub_in_sync || !agent->state.had_hub);
}

static bool commit(struct upgrade_agent *agent)
{
	if (!agent->perform(agent, UPGRADE_DO_FLUSH))
		return false;
	UPGRADE_SET(agent->state.reached, agent->state.to);
	agent->state.reverts = 0;
	return enter(agent, UPGRADE_REPORT);
}

/* A member also restarts while it catches up, which is not a crash. */
static enum upgrade_check track_server(struct upgrade_agent *agent, enum upgrade_check check)
{
	struct upgrade_progress *progress = &agent->progress;
	const struct upgrade_facts *facts = &agent->facts;
	const bool is_new =
		facts->invocation[0] && strcmp(progress->invocation, facts->invocation) != 0;

	if (is_new) {
		UPGRADE_SET(progress->invocation, facts->invocation);
		progress->crashes += progress->has_served;
		progress->has_served = false;
	}
	progress->has_served |= check > UPGRADE_CHECK_PEER;
	if (facts->can_write)
		progress->served_s = facts->now_s;
	if (check > UPGRADE_CHECK_LEAD && facts->server.is_pair && !agent->state.has_replicated) {
		agent->state.has_replicated = true;
		(void)agent->perform(agent, UPGRADE_DO_SAVE);
	}
	return is_new ? UPGRADE_CHECK_SERVER : check;
}

static bool is_hopeless(const struct upgrade_agent *agent)
{
	const struct upgrade_progress *progress = &agent->progress;

	return has_lasted(agent, agent->state.deadline_s + progress->extension_s) ||
	       progress->crashes >= CRASHES_MAX ||
	       (progress->served_s && agent->facts.now_s - progress->served_s >= OUTAGE_S_MAX);
}

static bool verify(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;
	struct upgrade_progress *progress = &agent->progress;
	const struct upgrade_facts *facts = &agent->facts;
	enum upgrade_check check = track_server(agent, upgrade_check(state, facts, state->to));

	bring_up(agent, state->to, false);
	if (check == UPGRADE_CHECKS_PASS) {
		if (facts->now_s - progress->failed_s < state->settle_s)
			return false;
		if (agent->perform(agent, UPGRADE_DO_TEST_AGENT))
			return commit(agent);
		check = UPGRADE_CHECK_AGENT;
	}
	progress->failed_s = facts->now_s;
	if (awaits_peer(agent) && !has_lasted(agent, PEER_DEADLINES * state->deadline_s))
		progress->extension_s = facts->now_s - progress->since_s;
	if (!is_hopeless(agent)) {
		if (check == UPGRADE_CHECK_LEAD)
			switch_over(agent);
		return false;
	}
	state->failed_check = check;
	return begin_revert(agent, upgrade_check_failure(check),
			    check == UPGRADE_CHECK_PROBLEMS ? facts->server.problems : "");
}

/* --- back to the old version ------------------------------------------------------------------ */

static bool reinstall(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;
	struct upgrade_progress *progress = &agent->progress;
	const struct upgrade_facts *facts = &agent->facts;

	/* The peer should serve meanwhile, even if dpkg is blocked. */
	if (facts->server.is_pair && facts->server.leads && facts->server.is_peer_in_sync &&
	    !facts->package.is_held)
		switch_over(agent);
	if (facts->package.is_locked || facts->package.is_held ||
	    facts->now_s < progress->next_install_s)
		return false;
	if (!agent->perform(agent, UPGRADE_DO_INSTALL_OLD) && !state->reason[0])
		explain(state, REASON_REVERT_FAILED, "%s\nAn attempt to revert has failed:%s",
			state->message, agent->output);
	progress->next_install_s = facts->now_s + doubled(state->deadline_s / 10 + 1,
							  progress->installs++, OTHER_DOUBLINGS);
	progress->since_s = facts->now_s;
	progress->has_started_units = progress->has_restarted = false;
	return true;
}

static bool conclude(struct upgrade_agent *agent, bool is_release_at_fault)
{
	struct upgrade_state *state = &agent->state;

	if (!agent->perform(agent, UPGRADE_DO_FLUSH))
		return false;
	state->has_failed = is_release_at_fault || state->reverts >= REVERTS_MAX;
	UPGRADE_SET(state->reason, state->has_failed ? "Reverted" : "Inconclusive");
	retry_after(agent, state->deadline_s * state->reverts);
	return give_up_turn(agent);
}

/* The release is at fault only if the old version passes the check that the new one has failed. */
static bool revert(struct upgrade_agent *agent)
{
	const struct upgrade_state *state = &agent->state;
	const struct upgrade_facts *facts = &agent->facts;
	const enum upgrade_check check = upgrade_check(state, facts, state->from);

	if (!has_package(agent, state->from))
		return reinstall(agent);
	/* A clean restart ends the alarm about the crashes of the new version. */
	bring_up(agent, state->from, has_problem(agent, PROBLEM_RESTARTING));
	if (check == UPGRADE_CHECK_SERVER)
		return has_lasted(agent, state->deadline_s) && reinstall(agent);
	if (!agent->progress.is_reverted) {
		agent->progress.is_reverted = true;
		agent->progress.since_s = facts->now_s;
	}
	if (check > state->failed_check)
		return conclude(agent, !state->is_excused);
	if (has_lasted(agent, RECHECK_S))
		return conclude(agent, false);
	if (check == UPGRADE_CHECK_LEAD)
		switch_over(agent);
	return false;
}

/* --- all steps -------------------------------------------------------------------------------- */

static bool has_operator_intervened(const struct upgrade_agent *agent)
{
	const struct upgrade_state *state = &agent->state;

	if (has_package(agent, state->from))
		return state->step == UPGRADE_VERIFY;
	if (has_package(agent, state->to))
		return agent->progress.is_reverted;
	return agent->facts.package.is_configured;
}

/* The running server still serves reads and reports to the hub, but could not start again.  The
 * checks say nothing about the release meanwhile, so its deadline restarts. */
static bool await_space(struct upgrade_agent *agent)
{
	struct upgrade_progress *progress = &agent->progress;

	progress->since_s = progress->failed_s = agent->facts.now_s;
	progress->served_s = progress->extension_s = 0;
	return false;
}

static bool supervise(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;

	if (has_operator_intervened(agent)) {
		state->has_failed = true;
		explain(state, REASON_CHANGED, "An operator has installed %s during the upgrade.",
			agent->facts.package.version);
		return enter(agent, UPGRADE_REPORT);
	}
	if (agent->facts.is_disk_full && agent->facts.server.version[0])
		return await_space(agent);
	if (state->step == UPGRADE_REVERT)
		return revert(agent);
	if (state->restarts > RESTARTS_MAX) {
		state->is_excused = true;
		return begin_revert(agent, "The machine keeps restarting.", "");
	}
	return state->step == UPGRADE_INSTALL ? install(agent) : verify(agent);
}

/* The report must precede the end of the claim, or the peer could miss a failure.  This also ends
 * the claim of a machine that this one has replaced. */
static bool report(struct upgrade_agent *agent)
{
	return agent->perform(agent, UPGRADE_DO_PUBLISH) &&
	       (agent->facts.turn != TURN_MINE || agent->perform(agent, UPGRADE_DO_END_CLAIM));
}

static bool idle(struct upgrade_agent *agent)
{
	if (agent->facts.turn != TURN_MINE && begin(agent))
		return true;
	(void)report(agent);
	return false;
}

void upgrade_adopt_request(struct upgrade_agent *agent)
{
	struct upgrade_state *state = &agent->state;
	const struct upgrade_facts *facts = &agent->facts;

	if (state->step == UPGRADE_IDLE && facts->has_api &&
	    strcmp(state->request, facts->request) != 0) {
		*state = (struct upgrade_state){0};
		UPGRADE_SET(state->request, facts->request);
	}
}

void upgrade_resume(struct upgrade_agent *agent)
{
	if (agent->state.step != UPGRADE_INSTALL && agent->state.step != UPGRADE_VERIFY)
		return;
	agent->state.restarts++;
	(void)agent->perform(agent, UPGRADE_DO_SAVE);
}

bool upgrade_advance(struct upgrade_agent *agent)
{
	const enum upgrade_step step = agent->state.step;
	const int64_t now_s = agent->facts.now_s;

	if (!agent->facts.package.is_known)
		return false;
	if (!agent->progress.has_begun)
		agent->progress = (struct upgrade_progress){
			.has_begun = true, .since_s = now_s, .failed_s = now_s};
	upgrade_adopt_request(agent);
	if (step == UPGRADE_IDLE)
		return agent->facts.has_api && idle(agent);
	if (!agent->facts.package.version[0]) /* An operator has removed kedge. */
		return enter(agent, UPGRADE_IDLE);
	if (step == UPGRADE_REPORT)
		return report(agent) && enter(agent, UPGRADE_IDLE);
	(void)agent->perform(agent, UPGRADE_DO_PUBLISH);
	return step < UPGRADE_INSTALL ? prepare(agent) : supervise(agent);
}
