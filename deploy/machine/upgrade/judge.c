/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/upgrade/judge.h"

#include "shim/base/problem_table.h"
#include "sync/core/object/object_json.h"
#include "sync/kube/upgrade_definition.h"

#include <string.h>

#define HUB_LAG_MS_MAX 30000
#define DISK_IS_FULL "The disk is full. The upgrade continues when it has space."
#define DELAYS_UNTIL_STALLED 3 /* one lost connection must not halt a rollout */

/* --- health ----------------------------------------------------------------------------------- */

/* A good release may detect more, or change a default.  The load of an upgrade slows the disk.
 * A lost edit is an hour old when it becomes a problem. */
static bool is_comparable(enum problem_id id)
{
	return id != PROBLEM_NOTICE && id != PROBLEM_MACHINE_CHECK &&
	       id != PROBLEM_PAIR_SETTING_MISMATCH && id != PROBLEM_DISK_SLOW &&
	       id != PROBLEM_EDIT_LOST;
}

static void read_problems(const json_t *list, char names[UPGRADE_TEXT_BYTES])
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *problem = json_array_get(list, i);
		const char *name = object_json_text(problem, "alert");
		const size_t used = strlen(names);

		if (is_comparable(problem_named(name)) &&
		    severity_needs_operator(severity_named(object_json_text(problem, "severity"))))
			snprintf(names + used, UPGRADE_TEXT_BYTES - used, "%s ", name);
	}
}

/* A busy site is seldom in sync at the moment of a check.  No process inherits `last-even`.
 * A mismatch is damage to the data, which a return to the old release would not repair. */
static bool keeps_up(const json_t *hub)
{
	if (object_json_is(hub, "status", "mismatch"))
		return object_json_integer(hub, "lag-ms") < HUB_LAG_MS_MAX;
	if (object_json_is(hub, "status", "sending") || object_json_is(hub, "status", "receiving"))
		return json_object_get(hub, "last-even") &&
		       object_json_integer(hub, "lag-ms") < HUB_LAG_MS_MAX;
	return object_json_is(hub, "status", "in sync");
}

void upgrade_read_server(const json_t *status, struct running_server *ret_server)
{
	const json_t *pair = json_object_get(status, "pair-status");
	const bool is_degraded = object_json_is(pair, "state", "leader (degraded)");

	*ret_server = (struct running_server){
		.is_pair = pair,
		.is_second = object_json_is(pair, "member", "second"),
		.leads = !pair || is_degraded || object_json_is(pair, "state", "leader"),
		.is_peer_in_sync = !pair || object_json_is(pair, "state", "leader") ||
				   object_json_is(pair, "state", "follower"),
		.is_alone = is_degraded && object_json_is(pair, "peer-state", "disconnected"),
		.lacks_witness = object_json_is(pair, "witness-state", "unavailable"),
		.has_hub = object_json_is(status, "role", "site"),
		.is_hub_in_sync = keeps_up(json_array_get(json_object_get(status, "peers"), 0)),
	};
	UPGRADE_SET(ret_server->version, object_json_text(status, "version"));
	read_problems(json_object_get(status, "problems"), ret_server->problems);
}

void upgrade_forget_replaced_peer(struct upgrade_facts *facts)
{
	if (!facts->peer_id[0] || !facts->peer.member_id[0] ||
	    !strcmp(facts->peer_id, facts->peer.member_id))
		return;
	facts->peer = (struct upgrade_report){0};
	if (facts->turn == TURN_OF_PEER)
		facts->turn = TURN_MINE;
}

static bool has_new_problem(const char *before, const char *now)
{
	for (const char *end; (end = strchr(now, ' ')); now = end + 1)
		if (!memmem(before, strlen(before), now, (size_t)(end + 1 - now)))
			return true;
	return false;
}

enum upgrade_check upgrade_check(const struct upgrade_state *state,
				 const struct upgrade_facts *facts, const char *version)
{
	const struct running_server *server = &facts->server;
	const bool compares = state->step > UPGRADE_INSTALL;
	const bool passes[UPGRADE_CHECKS_PASS] = {
		[UPGRADE_CHECK_SERVER] = release_rank(server->version) == release_rank(version),
		[UPGRADE_CHECK_PEER] = server->is_peer_in_sync,
		[UPGRADE_CHECK_WRITE] = facts->can_write,
		[UPGRADE_CHECK_LEAD] = server->leads,
		[UPGRADE_CHECK_HUB] =
			server->is_hub_in_sync || !(compares ? state->had_hub : server->has_hub),
		[UPGRADE_CHECK_NODE] = !compares || !state->had_node || facts->is_node_ready,
		[UPGRADE_CHECK_PROBLEMS] =
			!compares || !has_new_problem(state->problems, server->problems),
		[UPGRADE_CHECK_AGENT] = true,
	};
	enum upgrade_check check = UPGRADE_CHECK_SERVER;

	while (check < UPGRADE_CHECKS_PASS && passes[check])
		check++;
	return check;
}

const char *upgrade_check_failure(enum upgrade_check check)
{
	static const char *const failures[] = {
		[UPGRADE_CHECK_SERVER] =
			"The server is down, has restarted, or runs another version.",
		[UPGRADE_CHECK_PEER] = "The members of the pair are not in sync.",
		[UPGRADE_CHECK_WRITE] = "A write or a watch through the Kubernetes API fails.",
		[UPGRADE_CHECK_LEAD] = "The switchover has not completed.",
		[UPGRADE_CHECK_HUB] = "The site is not in sync with the hub.",
		[UPGRADE_CHECK_NODE] = "The Node is not ready.",
		[UPGRADE_CHECK_PROBLEMS] = "The server reports a new problem.",
		[UPGRADE_CHECK_AGENT] = "The upgrade agent of the new version does not work.",
		[UPGRADE_CHECKS_PASS] = "",
	};

	return failures[check];
}

/* --- permission ------------------------------------------------------------------------------- */

static const struct upgrade_verdict held = {UPGRADE_STALLS, "Held",
					    "The package is on hold. Run `apt-mark unhold kedge`."};
static const struct upgrade_verdict locked = {UPGRADE_PAUSES, "Busy",
					      "Another program holds the lock of dpkg."};

static struct upgrade_verdict verdict(enum upgrade_verdict_kind kind, const char *reason,
				      const char *message)
{
	return (struct upgrade_verdict){kind, reason, message};
}

static struct upgrade_verdict unhealthy(const char *message)
{
	return verdict(UPGRADE_PAUSES, REASON_NOT_HEALTHY, message);
}

static struct upgrade_verdict last_setback(const struct upgrade_state *state)
{
	const bool stalls = state->delays >= DELAYS_UNTIL_STALLED &&
			    strcmp(state->reason, REASON_NOT_HEALTHY) != 0;

	return verdict(stalls ? UPGRADE_STALLS : UPGRADE_WAITS, state->reason, state->message);
}

static struct upgrade_verdict judge_request(const struct upgrade_state *state,
					    const struct upgrade_facts *facts)
{
	const int64_t installed = release_rank(facts->package.version);
	const int64_t target = release_rank(facts->target);

	if (!release_is_plain(facts->target))
		return verdict(UPGRADE_STALLS, "InvalidVersion",
			       "spec.kedge is not of the form X.Y.Z.");
	if (!installed || !facts->package.is_configured)
		return unhealthy("The package kedge is not completely installed.");
	if (release_rank(facts->server.version) != installed)
		return unhealthy(upgrade_check_failure(UPGRADE_CHECK_SERVER));
	if (installed == target)
		return verdict(UPGRADE_IS_DONE, "Upgraded", "");
	if (installed > target)
		return verdict(UPGRADE_IS_DONE, "NewerVersion",
			       "The machine keeps its newer version.");
	if (state->has_failed)
		return verdict(UPGRADE_HAS_FAILED, state->reason, state->message);
	if (installed < release_rank(state->reached))
		return verdict(UPGRADE_HAS_FAILED, REASON_CHANGED,
			       "An operator has installed an older version.");
	if (facts->package.is_held)
		return held;
	if (!strcmp(state->retry_boot, facts->boot) && facts->now_s < state->retry_s)
		return last_setback(state);
	if (facts->closed_window)
		return verdict(UPGRADE_WAITS, UPGRADE_WAITS_FOR_WINDOW, facts->closed_window);
	return verdict(UPGRADE_PROCEEDS, REASON_UPGRADING, "");
}

/* The member with the lower version goes first, so the two differ by at most one minor version. */
static const char *find_wait_for_peer(const struct upgrade_state *state,
				      const struct upgrade_facts *facts)
{
	const struct upgrade_report *peer = &facts->peer;
	const int64_t lead = release_rank(facts->package.version) - release_rank(peer->version);

	/* The step also counts, because a restore of the datastore can lose the claim. */
	if (facts->turn == TURN_OF_PEER || upgrade_step_named(peer->step) > UPGRADE_CLAIM)
		return "The other machine is being upgraded.";
	if (strcmp(peer->request, facts->request) != 0)
		return "The other machine has not reported. It must be running, and allow "
		       "upgrades.";
	if (!strcmp(peer->step, "failed"))
		return "The upgrade of the other machine has failed.";
	if (lead > 0)
		return "The other machine has an older version, and goes first.";
	/* Only the leader knows whether the hub is in sync.  A retry stays on its machine. */
	if (!lead && state->step < UPGRADE_CLAIM && !state->reverts &&
	    (!facts->server.leads || peer->retries))
		return "The other machine goes first.";
	return NULL;
}

static bool lacks_hub(const struct running_server *server)
{
	return server->leads && server->has_hub && !server->is_hub_in_sync;
}

static struct upgrade_verdict judge_site(const struct upgrade_state *state,
					 const struct upgrade_facts *facts)
{
	const struct running_server *server = &facts->server;
	const char *wait = server->is_pair ? find_wait_for_peer(state, facts) : NULL;

	if (facts->turn == TURN_UNKNOWN)
		return unhealthy("The datastore does not respond.");
	if (wait)
		return verdict(UPGRADE_WAITS, REASON_WAITS_FOR_PEER, wait);
	if (facts->turn == TURN_OF_K3S)
		return verdict(UPGRADE_WAITS, "Busy", "k3s restarts to renew its certificates.");
	if (facts->package.is_locked)
		return locked;
	if (!server->is_peer_in_sync)
		return unhealthy(upgrade_check_failure(UPGRADE_CHECK_PEER));
	if (server->is_pair && !facts->is_peer_node_ready)
		return unhealthy("The Node of the other machine is not ready.");
	if (server->lacks_witness)
		return unhealthy("The witness is unavailable.");
	if (lacks_hub(server) ||
	    (!server->leads && state->step < UPGRADE_CLAIM && facts->peer.lacks_hub))
		return unhealthy(upgrade_check_failure(UPGRADE_CHECK_HUB));
	return verdict(UPGRADE_PROCEEDS, REASON_UPGRADING, "");
}

struct upgrade_verdict upgrade_judge(const struct upgrade_state *state,
				     const struct upgrade_facts *facts)
{
	struct upgrade_verdict result;

	if (!facts->has_consent)
		return verdict(UPGRADE_WAITS, "NotAllowed", "The machine does not allow upgrades.");
	if (!facts->has_api)
		return unhealthy("The Kubernetes API does not respond.");
	if (!facts->request[0] || strcmp(state->request, facts->request) != 0)
		return verdict(UPGRADE_WAITS, "NotRequested", "No upgrade is requested.");
	result = judge_request(state, facts);
	if (result.kind != UPGRADE_PROCEEDS)
		return result;
	return facts->is_disk_full ? unhealthy(DISK_IS_FULL) : judge_site(state, facts);
}

/* --- the report ------------------------------------------------------------------------------- */

static struct upgrade_verdict judge_progress(const struct upgrade_state *state,
					     const struct upgrade_facts *facts)
{
	if (state->step < UPGRADE_INSTALL)
		return upgrade_judge(state, facts);
	if (facts->is_disk_full)
		return unhealthy(DISK_IS_FULL);
	if (state->step == UPGRADE_VERIFY)
		return verdict(UPGRADE_PROCEEDS, REASON_UPGRADING,
			       upgrade_check_failure(upgrade_check(state, facts, state->to)));
	if (facts->package.is_held)
		return held;
	if (facts->package.is_locked) /* `kedge upgrade status` also sees the supervisor's dpkg. */
		return verdict(locked.kind, locked.reason, "The upgrade waits for dpkg to finish.");
	if (!strcmp(state->reason, REASON_REVERT_FAILED))
		return verdict(UPGRADE_STALLS, state->reason, state->message);
	return verdict(UPGRADE_PROCEEDS, REASON_UPGRADING, state->message);
}

void upgrade_describe(const struct upgrade_state *state, const struct upgrade_facts *facts,
		      struct upgrade_report *ret_report)
{
	struct upgrade_verdict result = verdict(UPGRADE_PROCEEDS, REASON_UPGRADING, "");
	const char *step = upgrade_step_name(state->step);

	if (state->step == UPGRADE_IDLE || state->step == UPGRADE_REPORT) {
		result = upgrade_judge(state, facts);
		/* The peer must learn of a failure, whatever else is wrong with this machine. */
		if (state->has_failed && result.kind != UPGRADE_IS_DONE)
			result = verdict(UPGRADE_HAS_FAILED, state->reason, state->message);
		step = result.kind == UPGRADE_IS_DONE	   ? "done"
		       : result.kind == UPGRADE_HAS_FAILED ? "failed"
							   : "waiting";
	} else if (state->step >= UPGRADE_CLAIM) {
		result = judge_progress(state, facts);
	}
	if (result.kind == UPGRADE_PROCEEDS && state->reason[0] && state->step < UPGRADE_ARM)
		result = last_setback(state);
	UPGRADE_SET(ret_report->request, state->request);
	UPGRADE_SET(ret_report->name, facts->node);
	UPGRADE_SET(ret_report->member_id, facts->member_id);
	UPGRADE_SET(ret_report->version, facts->package.version);
	UPGRADE_SET(ret_report->step, step);
	UPGRADE_SET(ret_report->reason, result.reason);
	UPGRADE_SET(ret_report->message, result.message);
	ret_report->retries = state->reverts;
	ret_report->lacks_hub = lacks_hub(&facts->server) && facts->request[0] &&
				!strcmp(facts->peer.step, "waiting");
	ret_report->is_stalled = result.kind == UPGRADE_STALLS || result.kind == UPGRADE_HAS_FAILED;
}
