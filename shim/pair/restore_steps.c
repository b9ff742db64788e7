/* SPDX-License-Identifier: Apache-2.0 */
/* restore_steps.c - the decisions that depend on lineage: what the members do when one of them, or
 * the witness, was restored, cloned or lost its data.  steps.c lists them in order.
 *
 * A member gives up a right as soon as it has evidence against that right, because giving up is
 * always safe.  A member takes a right only on a fresh word of its peer. */
#include "shim/pair/steps.h"

#include <stddef.h>

/* A running peer dials at least every two seconds, and the witness answers within one. */
#define LISTEN_MS 2500

/* --- after a start ---------------------------------------------------------------------------- */

/* A member that led alone cannot tell whether it has just been restored from an image.  Before it
 * leads again, it gives the peer and the witness a moment to show a later history. */
bool step_listen_at_start(struct rules *rules, struct rules_order *order)
{
	if (!rules->is_listening || rules->is_patient)
		return false;
	rules->is_patient = true;
	order->look = true;
	order->wake_ms = rules->woken_ms = LISTEN_MS;
	return true;
}

bool step_note_restored_peer(struct rules *rules, struct rules_order *order)
{
	if (!rules->saw_restored_peer)
		return false;
	order->what =
		"the peer is older than it was before: it was restored, or replaced by a clone";
	if (!rules->other.stale) /* a stale peer reports that itself, with the right cause */
		order->incident = INCIDENT_PEER_RESTORED;
	order->write = true;
	rules->saw_restored_peer = false;
	rules->facts.peer_restored = true;
	say_anew(rules);
	return true;
}

/* --- this member lacks acknowledged data ------------------------------------------------------ */

static void become_stale(struct rules *rules, struct rules_order *order)
{
	rules->facts = (struct pair_facts){
		.turn = rules->facts.turn,
		.strange = rules->facts.strange,
		.unreplicated = rules->facts.unreplicated || rules->facts.alone,
		.peer_restored = rules->facts.peer_restored,
		.stale = true,
	};
	rules->is_listening = rules->is_patient = false;
	order->write = true;
	order->incident = INCIDENT_ROLLED_BACK;
	if (rules->role == PAIR_WAITS)
		say_anew(rules);
	else
		rules_take_role(rules, PAIR_WAITS);
}

/* While a member leads alone with a vote, nobody else can reach a later epoch. */
bool step_yield_to_later_epoch(struct rules *rules, struct rules_order *order)
{
	bool witness_knows =
		rules->witness_turn > rules->facts.turn && (!rules->linked || rules->other.alone);
	/* Any other peer is compared by its lineage, but a stale one has lost that evidence. */
	bool peer_knows = rules->other.stale && rules->other.turn > rules->facts.turn;

	if (!rules->facts.alone || rules->facts.unsure || (!witness_knows && !peer_knows) ||
	    rules->kin.other_is_chosen)
		return false;
	order->what = "the pair has reached a later epoch: this member was rolled back, and must "
		      "not lead";
	become_stale(rules, order);
	return true;
}

/* A member without a vote knows that it may lack writes.  But if the peer's history contains all of
 * its own, including the jump of the promotion, the member is an image of that earlier time. */
static bool is_deliberate(const struct rules *rules)
{
	const struct kinship *kin = &rules->kin;

	return kin->own_is_chosen ||
	       (rules->facts.unsure && (kin->own != SURPLUS_NONE || kin->own_must_jump));
}

/* This member believes that it has every acknowledged write, and the peer has more.  If this member
 * has itself acknowledged writes since, the history with fewer revisions of its own gives way. */
bool step_yield_to_descendant(struct rules *rules, struct rules_order *order)
{
	const struct kinship *kin = &rules->kin;

	if (!rules->facts.level || is_deliberate(rules) ||
	    (rules->role != PAIR_WAITS && rules->role != PAIR_ALONE))
		return false;
	if (!rules->facts.alone && rules->other.alone)
		return false; /* an ordinary failover: this member joins */
	if (!kin->other_claims || !kin->other_needs_file || kin->other_is_chosen)
		return false;
	if (kin->own == SURPLUS_DATA && (!rules->facts.alone || rules->other.alone ||
					 rules->facts.peer_restored || kin->own_is_larger))
		return false;
	order->what = "the peer has acknowledged writes that this member lacks: this member was"
		      " rolled back, and must not lead";
	become_stale(rules, order);
	return true;
}

/* --- neither member may lead ------------------------------------------------------------------ */

static bool both_wait(const struct rules *rules)
{
	return rules->role == PAIR_WAITS && rules->other.role == PAIR_WAITS && is_fresh(rules) &&
	       rules->kin.is_known && !rules->facts.alone && !rules->other.alone;
}

/* The peer reached a later epoch and has lost its data since, so `level` is out of date here. */
bool step_drop_outdated_claim(struct rules *rules, struct rules_order *order)
{
	if (!both_wait(rules) || !rules->facts.level || rules->other.level ||
	    rules->other.turn <= rules->facts.turn)
		return false;
	order->what = "the peer reached a later epoch, but cannot lead: comparing the histories";
	rules->facts.level = false;
	order->write = true;
	say_anew(rules);
	return true;
}

/* Both members evaluate this from the same words, and at most one of them gets true. */
static bool is_best_copy(const struct rules *rules)
{
	const struct pair_word *other = &rules->other;

	if (rules->facts.stale || !rules->facts.turn)
		return false;
	/* If a stale peer has the newest copy, only an operator can decide. */
	if (other->stale || !other->turn)
		return rules->kin.other != SURPLUS_DATA || rules->kin.own == SURPLUS_DATA ||
		       !other->turn;
	if (rules->kin.own != rules->kin.other)
		return rules->kin.own > rules->kin.other;
	if (rules->facts.peer_restored != other->peer_restored)
		return rules->facts.peer_restored;
	return rules->facts.turn != other->turn ? rules->facts.turn > other->turn : !rules->box;
}

/* The member that had all acknowledged writes lost them, or both data directories were copied.
 * Revisions may have been handed out that neither database knows, so the head jumps past them. */
bool step_lead_with_best_copy(struct rules *rules, struct rules_order *order)
{
	uint64_t turn = rules->facts.turn;

	if (!both_wait(rules) || rules->facts.level || rules->other.level || !is_best_copy(rules))
		return false;
	order->what = "neither member can prove that it has every acknowledged write: this member"
		      " has the newest remaining copy, and leads";
	if (rules->other.stale)
		order->incident = INCIDENT_WRITES_MISSING;
	if (rules->other.turn > turn)
		turn = rules->other.turn;
	rules->facts.apart = rules->is_aside = false;
	rules->facts.fork = 0;
	rules_skip_lost_revisions(rules);
	rules_go_alone(rules, order, turn + 1);
	return true;
}

void rules_skip_lost_revisions(struct rules *rules)
{
	int64_t head = rules->head > rules->other.head ? rules->head : rules->other.head;

	rules->facts.floor = head + (JUMP_REVISIONS << rules->box);
}

/* --- the peer leads without some of this member's data ---------------------------------------- */

static bool is_about_to_join(const struct rules *rules)
{
	return rules->role == PAIR_WAITS && is_fresh(rules) && rules->other.role == PAIR_ALONE &&
	       !rules->facts.alone && !rules->facts.apart && rules->head >= 0;
}

/* The word is fresh, so the peer has compared the histories and has decided to stay leader. */
bool step_keep_surplus(struct rules *rules, struct rules_order *order)
{
	if (!is_about_to_join(rules) || rules->kin.own != SURPLUS_DATA)
		return false;
	order->what = "the leader lacks some of this member's data: saving the database to a file";
	rules->facts.level = false;
	rules->facts.apart = true;
	rules->facts.fork = 0;
	order->write = true;
	say_anew(rules);
	return true;
}

bool rules_must_keep_tail(const struct rules *rules)
{
	return is_about_to_join(rules) && rules->kin.own == SURPLUS_UNCONFIRMED;
}

/* --- both members lead ------------------------------------------------------------------------ */

/* Both members are alone: one of them without a vote, or one was restored, or the witness lost its
 * memory.  One history continues and merges the changes of the other.  Data that cannot be merged
 * is kept in a file, so the members prefer the direction that needs no file. */
bool rules_yields(const struct rules *rules)
{
	const struct pair_facts *facts = &rules->facts;
	const struct pair_word *other = &rules->other;
	const struct kinship *kin = &rules->kin;

	if (rules->role != PAIR_ALONE || !is_fresh(rules) || !other->alone || !is_compared(rules))
		return false;
	if (kin->own_is_chosen != kin->other_is_chosen)
		return kin->other_is_chosen;
	if (kin->own_needs_file != kin->other_needs_file)
		return kin->other_needs_file;
	if (facts->behind != other->behind)
		return facts->behind;
	if (facts->unsure != other->unsure)
		return facts->unsure;
	if (kin->is_known && facts->peer_restored != other->peer_restored)
		return other->peer_restored;
	if (kin->is_known && !facts->unsure && facts->turn != other->turn)
		return facts->turn < other->turn;
	return rules->box == 1;
}

/* --- the witness is ahead of both members ----------------------------------------------------- */

/* Somebody else used the next vote, so the witness would refuse the next failover.  The peer has
 * confirmed since the witness's answer that it does not hold that vote. */
bool step_pass_used_epoch(struct rules *rules, struct rules_order *order)
{
	bool is_certain =
		rules->role == PAIR_LEADS
			? rules_other_follows(rules)
			: rules->role == PAIR_ALONE && is_fresh(rules) && !rules->other.alone;

	if (rules->witness_turn <= rules->facts.turn || !is_certain || !rules->other.has_lineage ||
	    errs(USED_VOTE))
		return false;
	order->what =
		"the witness knows an epoch that neither member holds: moving past it, so that"
		" failover works";
	if (!rules->facts.unsure)
		order->incident = INCIDENT_VOTE_USED;
	rules->facts.turn = rules->witness_turn + 1;
	order->write = true;
	say_anew(rules);
	return true;
}

bool step_follow_epoch(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_FOLLOWS || rules->other.turn <= rules->facts.turn ||
	    (rules->other.role != PAIR_LEADS && rules->other.role != PAIR_RESTS))
		return false;
	order->what = "adopting the leader's epoch";
	rules->facts.turn = rules->other.turn;
	order->write = true;
	say_anew(rules);
	return true;
}
