/* SPDX-License-Identifier: Apache-2.0 */
/* meeting_steps.c - the decisions of two members that have just connected: which of them leads, and
 * when the other one is in sync.  steps.c lists them in order. */
#include "shim/pair/steps.h"

/* Both have all that was acknowledged; one has perhaps a group more, which nobody was answered. */
static bool is_shorter(const struct rules *rules)
{
	const struct pair_word *other = &rules->other;

	if (rules->kin.own_claims != rules->kin.other_claims)
		return rules->kin.other_claims;
	if (rules->kin.own_claims && rules->facts.peer_restored != other->peer_restored)
		return other->peer_restored;
	if (rules->facts.turn != other->turn)
		return rules->facts.turn < other->turn;
	if (rules->head != other->head)
		return rules->head < other->head;
	if (rules->kin.own != rules->kin.other)
		return rules->kin.own < rules->kin.other;
	return rules->led != other->led ? other->led : rules->box == 1;
}

/* Nobody went on alone: the longer log leads.  The other says that it is behind, and joins: so each
 * session has a turn of its own, and a yes that nobody used is worth nothing. */
bool step_yield_to_the_longer(struct rules *rules, struct rules_order *order)
{
	const struct pair_word *other = &rules->other;

	if (rules->role != PAIR_WAITS || !is_fresh(rules) || other->role != PAIR_WAITS ||
	    !rules->facts.level || !other->level || rules->facts.alone || other->alone ||
	    rules->head < 0 || other->head < 0 || !is_compared(rules) || !is_shorter(rules))
		return false;
	order->what = "both members have every acknowledged write: the peer leads";
	rules->facts.level = false;
	rules->facts.apart = rules->facts.strange != 0;
	order->write = true;
	say_anew(rules);
	return true;
}

/* The other says that it may not go on: then nobody but this box can. */
bool step_lead_who_is_behind(struct rules *rules, struct rules_order *order)
{
	const struct pair_word *other = &rules->other;

	if (!is_fresh(rules) || other->role != PAIR_WAITS || other->level || other->alone ||
	    !rules->facts.level || rules->facts.alone || other->turn > rules->facts.turn ||
	    (rules->role == PAIR_WAITS && (rules->head < 0 || !is_compared(rules))))
		return false;
	order->what = "the peer gave up its right to lead: this member leads";
	if (rules->role == PAIR_WAITS && (other->stale || rules->facts.peer_restored))
		rules_skip_lost_revisions(rules);
	rules_go_alone(rules, order, rules->facts.turn + !errs(OLD_TURN));
	return true;
}

/* ... before the other is told that it is behind. */
bool step_take_the_higher_turn(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_ALONE || !is_fresh(rules) || rules->other.alone ||
	    rules->other.turn <= rules->facts.turn || errs(LOW_TURN))
		return false;
	order->what = "adopting the peer's higher epoch";
	rules->facts.turn = rules->other.turn;
	order->write = true;
	say_anew(rules);
	return true;
}

/* Like step_keep_surplus(), for a leader of release 0.3.0: it was promoted while it was behind, or
 * another program wrote to this member's database. */
bool step_keep_what_the_other_lacks(struct rules *rules, struct rules_order *order)
{
	const struct pair_word *other = &rules->other;

	if (rules->role != PAIR_WAITS || !is_fresh(rules) || other->role != PAIR_ALONE ||
	    (!other->behind && !rules->facts.strange) || other->has_lineage ||
	    !rules->facts.level || rules->facts.alone || rules->facts.apart)
		return false;
	order->what = "the leader lacks some of this member's data: saving the database to a file";
	rules->facts.level = false;
	rules->facts.apart = !errs(DISCARD);
	rules->facts.fork = 0;
	order->write = true;
	say_anew(rules);
	return true;
}

/* One is alone: the other takes its log. */
bool step_join(struct rules *rules, struct rules_order *order)
{
	const struct pair_word *other = &rules->other;

	if (rules->role != PAIR_WAITS || !is_fresh(rules) || other->role != PAIR_ALONE ||
	    rules->facts.alone || rules->facts.apart || rules->head < 0 ||
	    rules->wish == WISH_STOP || (other->turn < rules->facts.turn && !errs(LOW_TURN)))
		return false;
	if (!is_compared(rules) || rules->kin.own > SURPLUS_UNACKNOWLEDGED)
		return false;
	order->what = "the peer leads: catching up";
	order->write = rules->facts.level || rules->facts.unreplicated;
	rules->facts.level = rules->facts.unreplicated = false;
	rules->led = false;
	rules_take_role(rules, PAIR_JOINS);
	return true;
}

/* First the leader gives up its right, then the other is level. */
bool step_give_up_alone(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_ALONE || !rules->in_step || !is_fresh(rules) ||
	    rules->other.role != PAIR_JOINS)
		return false;
	order->what = "the follower is in sync: this member leads the pair";
	if (!errs(JOIN_ORDER))
		rules->facts.alone = false;
	rules->facts.unsure = rules->facts.behind = rules->facts.chosen = false;
	rules->facts.unreplicated = rules->facts.peer_restored = false;
	rules->facts.floor = rules->facts.fork = rules->facts.strange = 0;
	order->write = true;
	rules_take_role(rules, PAIR_LEADS);
	return true;
}

#ifdef PAIR_HAS_MISTAKES
bool step_give_up_alone_late(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_LEADS || !rules->facts.alone || !rules_other_follows(rules))
		return false;
	rules->facts.alone = false;
	order->write = true;
	return true;
}
#endif

bool step_become_level(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_JOINS || !is_fresh(rules) || rules->other.role != PAIR_LEADS)
		return false;
	order->what = "in sync with the leader: following";
	rules->facts.turn = rules->other.turn;
	rules->facts.level = true;
	rules->facts.refused = rules->facts.stale = rules->facts.peer_restored = false;
	rules->facts.strange = 0;
	order->write = true;
	rules_take_role(rules, PAIR_FOLLOWS);
	return true;
}

bool step_stand_aside(struct rules *rules, struct rules_order *order)
{
	if (!rules_yields(rules))
		return false;
	if (rules->kin.other_is_chosen)
		rules->facts.fork = 0; /* nothing is merged into a restored database */
	if (rules->facts.fork && rules->other.merges && !rules->is_told)
		return false;
	order->what = "split brain: both members led without each other; the peer stays leader";
	rules->facts = (struct pair_facts){
		.turn = rules->facts.turn,
		.apart = !errs(DISCARD),
		.fork = rules->facts.fork,
		.strange = rules->facts.strange,
		.unreplicated = true,
		.peer_restored = rules->facts.peer_restored,
	};
	order->write = true;
	rules_take_role(rules, PAIR_WAITS);
	return true;
}

bool step_be_aside(struct rules *rules, struct rules_order *order)
{
	if (!rules->is_aside || rules->role != PAIR_WAITS)
		return false;
	order->what = "the writes that only this member had are merged or saved: it may rejoin";
	rules->is_aside = false;
	rules->facts.apart = false;
	rules->facts.fork = 0;
	order->write = true;
	say_anew(rules);
	return true;
}
