/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/election/election.h"

#include "shim/pair/election/election_step.h"

#include <stddef.h>

#define VOTE_DELAY_START_MS 2000	  /* the peer may be starting too */
#define VOTE_DELAY_DENIED_MS 10000 /* the peer leads, and should connect soon */

/* --- the announced state ---------------------------------------------------------------------- */

bool election_other_follows(const struct election *election)
{
	return is_fresh(election) && election->other.role == PAIR_FOLLOWER;
}

void election_own_state(const struct election *election, struct peer_state *ret_state)
{
	*ret_state = (struct peer_state){
		.number = election->number,
		.heard = election->other.number,
		.epoch = election->facts.epoch,
		.head = election->role == PAIR_WAITING ? election->head : -1,
		.role = election->role,
		.in_sync = election->facts.in_sync,
		.degraded = election->facts.degraded,
		.unfenced = election->facts.unfenced,
		.led = election->led,
		.wants_lead =
			election->role == PAIR_FOLLOWER && election->intent == INTENT_SWITCHOVER,
		.merges = true,
		.behind = election->facts.behind,
		.stale = election->facts.stale,
		.peer_restored = election->facts.peer_restored,
	};
}

int64_t election_diverged_from(const struct election *election)
{
	return election->facts.fork ? election->facts.fork - (JUMP_REVISIONS << election->member)
				    : 0;
}

/* --- events ----------------------------------------------------------------------------------- */

void election_init(struct election *election, uint8_t member, const struct election_facts *facts,
		   int64_t head)
{
	*election = (struct election){
		.facts = *facts,
		.member = member,
		.head = head,
		.vote_delay_ms = VOTE_DELAY_START_MS,
	};
}

void election_set_available(struct election *election, bool is_available)
{
	election->is_available = is_available;
}

void election_listen_first(struct election *election)
{
	election->is_listening = true;
}

void election_suspend(struct election *election)
{
	election->is_suspended = true;
	election->head = -1;
}

void election_give_way(struct election *election, bool may_lose_writes)
{
	const struct election_facts *facts = &election->facts;

	election->facts = (struct election_facts){
		.epoch = facts->epoch,
		.refused = facts->refused,
		.foreign_from = facts->foreign_from,
		.stale = facts->stale || may_lose_writes, /* the peer then skips those revisions */
		.unreplicated = facts->unreplicated || facts->degraded || facts->diverged,
		.peer_restored = facts->peer_restored,
	};
	announce(election);
}

bool election_is_behind(const struct election *election)
{
	uint64_t own_vote = election->granted == election->facts.epoch + 1;

	if (election->role != PAIR_WAITING || election->facts.degraded)
		return election->role == PAIR_CATCHING_UP;
	return !election->facts.in_sync || election->refused || election->facts.refused ||
	       (!election->connected && election->witness_epoch > election->facts.epoch + own_vote);
}

bool election_is_original(const struct election *election)
{
	return election->has_connected && election->facts.degraded;
}

void election_disconnected(struct election *election)
{
	election->disconnected_ms = 0;
	election->is_sent = election->is_unanswered = false;
	election->connected = false;
	election->lost = true;
	election->peer_caught_up = false;
	election->other = (struct peer_state){0};
	election->comparison = (struct lineage_comparison){0};
}

void election_connected(struct election *election, uint64_t number)
{
	election_disconnected(election);
	election->connected = true;
	election->has_connected = true;
	election->number = number;
	election->must_announce = true;
	election->may_request_vote = false;
	election->refused = false;
	if (!has_mistake(OLD_YES))
		election->granted = 0;
}

void election_received(struct election *election, const struct peer_state *peer_state)
{
	if (!election->connected)
		return;
	if (peer_state->number != election->other.number)
		election->must_announce = true; /* confirms the receipt to the peer */
	election->other = *peer_state;
}

void election_compared(struct election *election, const struct lineage_comparison *comparison)
{
	election->comparison = *comparison;
}

void election_peer_restored(struct election *election)
{
	election->saw_restored_peer = true;
}

void election_quiesced(struct election *election, int64_t head)
{
	if ((election->role != PAIR_WAITING && election->role != PAIR_HANDING_OVER) ||
	    election->head == head || election->is_suspended)
		return;
	election->head = head;
	if (election->role == PAIR_WAITING)
		announce(election);
}

void election_peer_caught_up(struct election *election, bool peer_caught_up)
{
	election->peer_caught_up = election->connected && peer_caught_up;
}

void election_vote_result(struct election *election, enum vote_result answer, uint64_t epoch)
{
	if (has_mistake(PING) && answer == VOTE_DENIED)
		answer = VOTE_GRANTED;
	election->is_timer_set = false;
	election->is_unanswered = answer == VOTE_UNANSWERED && !election->connected;
	election->vote_delay_ms = answer == VOTE_DENIED ? VOTE_DELAY_DENIED_MS : VOTE_RETRY_MS;
	if (epoch != election->facts.epoch + 1 && !has_mistake(OLD_YES))
		return; /* requested before the members last connected */
	if (answer == VOTE_GRANTED && !election->connected)
		election->granted = epoch;
	election->refused = answer == VOTE_DENIED && !election->connected;
}

void election_vote_is_overdue(struct election *election)
{
	election->is_unanswered = !election->connected;
}

void election_polled(struct election *election, bool is_there)
{
	if (!election->facts.in_sync)
		election->is_unanswered = !is_there && !election->connected;
}

void election_witness_knows(struct election *election, uint64_t epoch)
{
	if (epoch > election->facts.epoch && epoch != election->witness_epoch &&
	    election->connected)
		announce(election); /* so that the peer confirms its role after this answer */
	election->witness_epoch = epoch;
}

void election_witness_is_new(struct election *election)
{
	election->witness_epoch = 0;
	election->must_register = true;
	if (election->connected)
		announce(election); /* so that the follower confirms its role after this reply */
}

void election_changes_sent(struct election *election)
{
	election->is_sent = true;
}

void election_surplus_secured(struct election *election)
{
	election->is_secured = election->facts.diverged;
	if (!election->is_secured)
		announce(election); /* the lineage has changed */
}

void election_timer_fired(struct election *election)
{
	if (!election->connected && election->disconnected_ms < DISCONNECTED_MS_MAX)
		election->disconnected_ms += election->timer_ms;
	election->is_timer_set = election->is_listening = false;
	election->may_request_vote = !election->connected;
}

const char *election_promotion_refusal(const struct election *election)
{
	if (election->is_suspended)
		return "cannot promote this member: its database is corrupt. Run `kedge pair "
		       "status`";
	if (election->role != PAIR_WAITING || election->facts.degraded)
		return "cannot promote this member: it is not waiting for its peer";
	if (election->connected && election->facts.diverged &&
	    (election->other.degraded || !election->other.number))
		return "cannot promote this member: its peer leads, and this member is joining it";
	if (election->connected && election->other.number &&
	    (election->other.role != PAIR_WAITING || election->other.in_sync ||
	     election->other.degraded))
		return "cannot promote this member: its peer is connected and has the latest "
		       "writes";
	if (!election->facts.epoch)
		return "cannot promote this member: it has never received the data of the pair";
	if (election->head < 0)
		return "cannot promote this member: its disk does not respond";
	return NULL;
}

/* The peer's state need not be fresh.  The switchover then starts as soon as it is
 * (election_step.c). */
static const char *switchover_refusal(const struct election *election)
{
	bool is_followed = election->connected && election->other.role == PAIR_FOLLOWER;

	if (election->role == PAIR_FOLLOWER || (election->role == PAIR_LEADER && is_followed))
		return NULL;
	return election->connected
		       ? "cannot switch over: the follower is not in sync yet. Try again "
			 "when it has caught up"
		       : "cannot switch over: the peer is disconnected";
}

const char *election_set_intent(struct election *election, enum pair_intent intent)
{
	const char *why = intent == INTENT_PROMOTE	? election_promotion_refusal(election)
			  : intent == INTENT_SWITCHOVER ? switchover_refusal(election)
							: NULL;

	if (why)
		return why;
	election->intent = intent;
	if (election->connected)
		announce(election);
	return NULL;
}

/* --- changes that several steps share --------------------------------------------------------- */

void election_take_role(struct election *election, enum pair_role role)
{
	if (role != PAIR_WAITING || election->role != PAIR_HANDING_OVER)
		election->head = -1; /* unknown until election_quiesced() */
	election->role = role;
	announce(election);
}

void election_lead_degraded(struct election *election, struct election_action *action,
			    uint64_t epoch)
{
	election->facts.epoch = epoch;
	election->facts.degraded = true;
	election->facts.in_sync = true;
	election->facts.unreplicated = true;
	election->facts.refused = election->facts.stale = false;
	election->granted = 0;
	election->refused = false;
	if (election->intent != INTENT_STOP)
		election->intent = INTENT_NONE;
	action->write = true;
	election_take_role(election, PAIR_DEGRADED);
}
