/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/core.h"

#include "shim/base/log.h"
#include "shim/store/replica.h"

#include <stdio.h>
#include <string.h>

void core_set_problem(struct pair_core *core, const char *problem)
{
	pthread_mutex_lock(&core->lock);
	if (problem[0] && strcmp(problem, core->status.problem) != 0)
		log_error("the pair needs an operator", LOG_STRING("error", problem));
	snprintf(core->status.problem, sizeof(core->status.problem), "%s", problem);
	pthread_mutex_unlock(&core->lock);
}

/* Whether the member has no role left to hand over to its peer. */
static bool is_free(const struct election *election)
{
	if (election->role == PAIR_DEGRADED || election->role == PAIR_CATCHING_UP ||
	    !election->connected || election->is_suspended)
		return true;
	return election->role == PAIR_WAITING &&
	       (election->facts.in_sync || election->other.role == PAIR_DEGRADED);
}

void core_publish_status(struct pair_core *core)
{
	const struct election *election = &core->election;
	const struct member_record *member = &core->state.member;

	pthread_mutex_lock(&core->lock);
	core->status.role = election->role;
	core->status.facts = election->facts;
	core->status.other = election->other;
	core->status.is_behind = election_is_behind(election);
	core->status.witness_epoch = election->witness_epoch;
	core->status.comparison = election->comparison;
	core->status.defers = core->store && store_defers(core->store);
	core->status.cannot_save = core->cannot_save && election->role == PAIR_WAITING;
	core->status.incidents = core->state.member.history.incidents;
	core->status.peer_incidents = core->peer_incidents;
	core->status.state_number = election->number + member->history.serial;
	core->status.is_connected = election->connected;
	core->status.is_leaving = election->intent == INTENT_STOP || core->is_fatal;
	core->status.is_copied = member->history.is_copied;
	core->status.is_rejected = member->is_refused || member->is_unknown;
	core->status.is_available = member->is_available || member->is_policy_pending;
	memcpy(core->status.addresses, member->listen, sizeof(member->listen));
	memcpy(core->status.peer_addresses, member->others, sizeof(member->others));
	core->is_free = core->is_fatal || is_free(election);
	if (core->is_free)
		pthread_cond_broadcast(&core->left);
	pthread_mutex_unlock(&core->lock);
}

void core_apply_policy(struct pair_core *core)
{
	const struct member_record *member = &core->state.member;

	election_set_available(&core->election, member->is_available && !member->is_policy_pending);
}

int64_t core_stalled_ms(const struct pair_core *core)
{
	return core->hooks.stalled_ms ? core->hooks.stalled_ms(core->hooks.context) : 0;
}

void core_update_divergence_log(struct pair_core *core)
{
	const struct election_facts *facts = &core->election.facts;

	divergence_log_set_split(&core->divergence_log, facts->unfenced ? facts->fork : 0);
}

bool core_write_facts(struct pair_core *core)
{
	const struct election_facts *facts = &core->election.facts,
				    *before = &core->state.member.facts;
	char problem[PAIR_PROBLEM_BYTES] = "";
	enum err e;

	/* The head jumps whenever the peer may have handed out revisions that this member lacks. */
	if (facts->floor && facts->floor != before->floor && core->hooks.on_unfenced)
		core->hooks.on_unfenced(core->hooks.context);
	if (!core->is_suspended) {
		ancestry_record(core);
		pair_state_disk(core->data_dir, core->state.member.disk);
	}
	core->state.member.history.is_copied &= !facts->in_sync;
	core->state.member.history.serial++;
	core->state.member.facts = core->election.facts;
	e = pair_state_write(&core->state, problem);
	if (!e) {
		core_update_divergence_log(core);
		return true;
	}
	log_error(
		"cannot write the state of the pair: stopping, because the stored role is unknown",
		LOG_STRING("error", problem));
	core->is_fatal = true;
	core->hooks.on_fault(core->hooks.context, e);
	return false;
}

/* The election state does not change, but it is sent again because the peer also shows this
 * member's incidents. */
void core_set_incidents(struct pair_core *core, unsigned incidents)
{
	if (core->state.member.history.incidents == incidents || core->is_fatal)
		return;
	core->state.member.history.incidents = incidents;
	if (!core_write_facts(core))
		return;
	core->election.must_announce = true;
	core_publish_status(core);
}

void core_raise_incident(struct pair_core *core, enum pair_incident incident)
{
	core_set_incidents(core, core->state.member.history.incidents | incident);
}

void core_restart(struct pair_core *core, const char *why)
{
	if (core->is_fatal)
		return;
	core->is_fatal = true;
	core_publish_status(core);
	core->hooks.on_restart(core->hooks.context, why);
}
