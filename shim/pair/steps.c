/* SPDX-License-Identifier: Apache-2.0 */
/* steps.c - the decisions, one function each: whether it is due, and what changes.  They have the
 * order in which they are looked at. */
#include "shim/pair/steps.h"

#include <stddef.h>

#define PATIENCE_LEADER_MS 1	 /* the leader asks the witness first, */
#define PATIENCE_FOLLOWER_MS 500 /* ... then the follower */
/* Before a box goes on unasked: controllers give up their lead after 10 s, and what a switch needs
 * to start anew shall part nobody.  After a start nobody knows for how long the other has been
 * alone. */
#define UNASKED_MS 6000
#define UNASKED_START_MS 60000

/* --- silence ---------------------------------------------------------------------------------- */

void rules_take_role(struct rules *rules, enum pair_role role)
{
	if (role != PAIR_WAITS || rules->role != PAIR_RESTS)
		rules->head = -1; /* until the store says so again */
	rules->role = role;
	say_anew(rules);
}

void rules_go_alone(struct rules *rules, struct rules_order *order, uint64_t turn)
{
	rules->facts.turn = turn;
	rules->facts.alone = true;
	rules->facts.level = true;
	rules->facts.unreplicated = true;
	rules->facts.refused = rules->facts.stale = false;
	rules->granted = 0;
	rules->refused = false;
	if (rules->wish != WISH_STOP)
		rules->wish = WISH_NOTHING;
	order->write = true;
	rules_take_role(rules, PAIR_ALONE);
}

/* Who is alone goes on; for all others it is over, and nothing is answered any more. */
static bool lose_the_other(struct rules *rules, struct rules_order *order)
{
	enum pair_role role = rules->role;

	if (!rules->lost)
		return false;
	rules->lost = false;
	if (role == PAIR_WAITS || role == PAIR_ALONE)
		return false;
	order->what = "the peer is unreachable";
	rules->led = role == PAIR_LEADS || role == PAIR_RESTS;
	rules->patience_ms = rules->led ? PATIENCE_LEADER_MS : PATIENCE_FOLLOWER_MS;
	rules->is_patient = false;
	if (rules->wish == WISH_SWITCH)
		rules->wish = WISH_NOTHING;
	if (rules->led && (errs(ACK_ALONE) || rules->facts.alone))
		rules_take_role(rules, PAIR_ALONE); /* facts.alone: only by JOIN_ORDER */
	else
		rules_take_role(rules, PAIR_WAITS);
	rules->head = -1;
	return true;
}

/* Who was alone stays so over a restart. */
static bool lead_again(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_WAITS || !rules->facts.alone ||
	    (rules->is_listening && !(rules->other.number && is_compared(rules))))
		return false;
	order->what =
		"this member led without its peer before the restart, and continues as leader";
	rules->is_listening = rules->is_patient = false;
	rules_take_role(rules, PAIR_ALONE);
	return true;
}

static bool may_take_over(const struct rules *rules)
{
	return rules->role == PAIR_WAITS && !rules->linked && rules->facts.level &&
	       !rules->facts.alone && rules->head >= 0 && rules->wish != WISH_STOP;
}

static bool take_over(struct rules *rules, struct rules_order *order)
{
	if (!may_take_over(rules) ||
	    (rules->granted != rules->facts.turn + 1 && !(errs(OLD_YES) && rules->granted)))
		return false;
	order->what = "won the witness vote: leading without the peer";
	rules_go_alone(rules, order, rules->granted);
	return true;
}

static bool ask_the_witness(struct rules *rules, struct rules_order *order)
{
	if (!may_take_over(rules) || !rules->may_ask)
		return false;
	rules->may_ask = false;
	if (errs(BOOT_FIRST)) {
		rules_go_alone(rules, order, rules->facts.turn + 1);
		return true;
	}
	order->ask = true;
	order->wake_ms = rules->woken_ms = PATIENCE_SILENT_MS;
	rules->is_patient = true;
	return true;
}

static bool be_patient(struct rules *rules, struct rules_order *order)
{
	if (!may_take_over(rules) || rules->may_ask || rules->is_patient)
		return false;
	rules->is_patient = true;
	order->wake_ms = rules->woken_ms = rules->patience_ms;
	return true;
}

#ifdef PAIR_HAS_MISTAKES
static bool forget_that_it_was_level(struct rules *rules, struct rules_order *order)
{
	if (!errs(REFUSED_IS_BEHIND) || !rules->refused || !rules->facts.level)
		return false;
	rules->facts.level = false;
	order->write = true;
	return true;
}
#endif

/* The other may have gone on, too: so no revision that it can have given out is given out here, and
 * of each key that is written it is noted what it was. */
static void go_apart(struct rules *rules, struct rules_order *order)
{
	int64_t floor = rules->head + (JUMP_REVISIONS << rules->box);

	rules->facts.behind = !rules->facts.level && !can_tell(rules);
	if (!rules->facts.apart) /* else it notes on, for it has not told all; or cannot begin to */
		rules->facts.fork = floor;
	rules->facts.apart = false;
	rules->facts.unsure = true;
	if (!errs(NO_JUMP))
		rules->facts.floor = floor;
	rules_go_alone(rules, order, rules->facts.turn + 1);
}

/* The witness remembers who was refused; over a restart the box does it, too. */
static bool note_the_refusal(struct rules *rules, struct rules_order *order)
{
	if (!rules->is_available || !rules->refused || rules->facts.refused || !rules->facts.level)
		return false;
	rules->facts.refused = true;
	order->write = true;
	return true;
}

bool rules_must_listen(const struct rules *rules)
{
	return rules->is_available && !rules->has_met && rules->silent_ms < UNASKED_START_MS;
}

/* It stood aside for the other box, which is gone before it had told the rest. */
static bool is_left_aside(const struct rules *rules)
{
	return rules->is_available && rules->role == PAIR_WAITS && !rules->linked &&
	       can_tell(rules) && rules->head >= 0 && rules->wish != WISH_STOP;
}

/* It was to take what the other box has, which is gone.  It gets no yes, and need not ask for one:
 * whether the witness is there is all that counts. */
static bool is_left_behind(const struct rules *rules)
{
	return rules->is_available && rules->role == PAIR_WAITS && !rules->linked &&
	       rules->facts.turn && !rules->facts.level && !rules->facts.alone &&
	       !rules->facts.stale && !can_tell(rules) && !rules->facts.refused &&
	       rules->head >= 0 && rules->wish != WISH_STOP;
}

static bool wait_aside(struct rules *rules, struct rules_order *order)
{
	bool is_behind = is_left_behind(rules);

	if ((!is_behind && !is_left_aside(rules)) || rules->is_patient)
		return false;
	rules->is_patient = true;
	order->look = is_behind;
	order->wake_ms = rules->woken_ms = PATIENCE_SILENT_MS;
	return true;
}

/* `available`: rather two boxes that write apart than none. */
static bool go_on_unasked(struct rules *rules, struct rules_order *order)
{
	bool is_level = may_take_over(rules) && rules->is_available && rules->is_unanswered &&
			!rules->facts.refused;
	bool is_behind = is_left_behind(rules) && rules->is_unanswered &&
			 rules->silent_ms >= UNASKED_START_MS;

	if ((!is_level && !is_behind && !is_left_aside(rules)) || rules_must_listen(rules) ||
	    rules->silent_ms < UNASKED_MS)
		return false;
	order->what = "neither the peer nor the witness answers: leading without quorum; the writes"
		      " of both members are merged when they reconnect";
	go_apart(rules, order);
	return true;
}

/* A person says that the other is off. */
static bool go_on(struct rules *rules, struct rules_order *order)
{
	if (rules->wish != WISH_GO_ON)
		return false;
	rules->wish = WISH_NOTHING;
	if (rules_refuse_to_go_on(rules))
		return false; /* something has happened since */
	order->what = "promoted by an operator: leading without the peer";
	go_apart(rules, order);
	return true;
}

/* --- ... when one goes as planned ------------------------------------------------------------- */

static bool rest(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_LEADS || rules->facts.alone || !rules_other_follows(rules) ||
	    (rules->wish != WISH_SWITCH && rules->wish != WISH_STOP && !rules->other.takes))
		return false;
	order->what = "switchover: finishing the writes in progress";
	rules_take_role(rules, PAIR_RESTS);
	return true;
}

/* Not while the other leaves, too: then nobody would be level.  A follower that has heard of the
 * rest stays, and one that had left before says so now. */
static bool give_the_lead_away(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_RESTS || rules->head < 0 ||
	    !(rules_other_follows(rules) || errs(BOTH_LEAVE)))
		return false;
	order->what = "switchover: handing leadership to the peer";
	rules->facts.level = false;
	rules->led = false;
	if (rules->wish == WISH_SWITCH)
		rules->wish = WISH_NOTHING;
	order->write = true;
	rules_take_role(rules, PAIR_WAITS);
	return true;
}

static bool stop_following(struct rules *rules, struct rules_order *order)
{
	if (rules->role != PAIR_FOLLOWS || rules->wish != WISH_STOP || !is_fresh(rules) ||
	    rules->other.role != PAIR_LEADS)
		return false;
	order->what = "stopped following: the leader continues without this member";
	rules->facts.level = false;
	order->write = true;
	rules_take_role(rules, PAIR_WAITS);
	return true;
}

/* --- ... and the witness learns --------------------------------------------------------------- */

/* One that is new may have said yes to the other before it forgot: so the follower must have said
 * "still yours" since. */
static bool teach_the_witness(struct rules *rules, struct rules_order *order)
{
	bool is_certain =
		rules->role == PAIR_ALONE ||
		(rules->role == PAIR_LEADS && (rules_other_follows(rules) || errs(LEARN_EARLY)));

	if (!rules->must_teach || !is_certain)
		return false;
	rules->must_teach = false;
	order->what = "registering the pair with the witness";
	order->teach = true;
	return true;
}

/* --- all -------------------------------------------------------------------------------------- */

/* The steps that give up a right come first.  A member thus never answers a word of its peer with
 * a role that the word disproves. */
static step_fn *const steps[] = {
	lose_the_other,
	step_note_restored_peer,
	step_yield_to_descendant,
	step_yield_to_later_epoch,
	step_listen_at_start,
	lead_again,
	take_over,
	ask_the_witness,
	be_patient,
	note_the_refusal,
	go_on_unasked,
	wait_aside,
	go_on,
	step_yield_to_the_longer,
	step_lead_who_is_behind,
	step_drop_outdated_claim,
	step_lead_with_best_copy,
	step_take_the_higher_turn,
	step_pass_used_epoch,
	step_follow_epoch,
	step_keep_surplus,
	step_keep_what_the_other_lacks,
	step_join,
	step_give_up_alone,
	step_become_level,
	step_stand_aside,
	step_be_aside,
	rest,
	give_the_lead_away,
	stop_following,
	teach_the_witness,
#ifdef PAIR_HAS_MISTAKES
	forget_that_it_was_level,
	step_give_up_alone_late,
#endif
};

bool rules_step(struct rules *rules, struct rules_order *ret_order)
{
	struct rules_order order = {0};
	bool is_due = false;

	for (size_t i = 0; !is_due && i < sizeof(steps) / sizeof(*steps); i++)
		is_due = steps[i](rules, &order);
	order.say = rules->must_say && rules->linked;
	rules->must_say = false;
	*ret_order = order;
	return is_due || order.say;
}
