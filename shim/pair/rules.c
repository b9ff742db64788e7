/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/pair/steps.h"

#include <stddef.h>

#define PATIENCE_START_MS 2000	  /* the other may be starting, too */
#define PATIENCE_REFUSED_MS 10000 /* the other went on, and will be here */

/* --- words ------------------------------------------------------------------------------------ */

bool rules_other_follows(const struct rules *rules)
{
	return is_fresh(rules) && rules->other.role == PAIR_FOLLOWS;
}

void rules_word(const struct rules *rules, struct pair_word *ret_word)
{
	*ret_word = (struct pair_word){
		.number = rules->number,
		.heard = rules->other.number,
		.turn = rules->facts.turn,
		.head = rules->role == PAIR_WAITS ? rules->head : -1,
		.role = rules->role,
		.level = rules->facts.level,
		.alone = rules->facts.alone,
		.unsure = rules->facts.unsure,
		.led = rules->led,
		.takes = rules->role == PAIR_FOLLOWS && rules->wish == WISH_SWITCH,
		.merges = true,
		.behind = rules->facts.behind,
		.stale = rules->facts.stale,
		.peer_restored = rules->facts.peer_restored,
	};
}

int64_t rules_apart_from(const struct rules *rules)
{
	return rules->facts.fork ? rules->facts.fork - (JUMP_REVISIONS << rules->box) : 0;
}

/* --- what happens ----------------------------------------------------------------------------- */

void rules_init(struct rules *rules, uint8_t box, const struct pair_facts *facts, int64_t head)
{
	*rules = (struct rules){
		.facts = *facts,
		.box = box,
		.head = head,
		.patience_ms = PATIENCE_START_MS,
	};
}

void rules_be_available(struct rules *rules)
{
	rules->is_available = true;
}

void rules_listen_first(struct rules *rules)
{
	rules->is_listening = true;
}

bool rules_is_behind(const struct rules *rules)
{
	uint64_t own_vote = rules->granted == rules->facts.turn + 1;

	if (rules->role != PAIR_WAITS || rules->facts.alone)
		return rules->role == PAIR_JOINS;
	return !rules->facts.level || rules->refused || rules->facts.refused ||
	       (!rules->linked && rules->witness_turn > rules->facts.turn + own_vote);
}

bool rules_is_original(const struct rules *rules)
{
	return rules->has_met && rules->facts.alone;
}

void rules_silent(struct rules *rules)
{
	rules->silent_ms = 0;
	rules->is_told = rules->is_unanswered = false;
	rules->linked = false;
	rules->lost = true;
	rules->in_step = false;
	rules->other = (struct pair_word){0};
	rules->kin = (struct kinship){0};
}

void rules_linked(struct rules *rules, uint64_t number)
{
	rules_silent(rules);
	rules->linked = true;
	rules->has_met = true;
	rules->number = number;
	rules->must_say = true;
	rules->may_ask = false;
	rules->refused = false;
	if (!errs(OLD_YES))
		rules->granted = 0;
}

void rules_heard(struct rules *rules, const struct pair_word *word)
{
	if (!rules->linked)
		return;
	if (word->number != rules->other.number)
		rules->must_say = true; /* the other wants to know that it was heard */
	rules->other = *word;
}

void rules_compared(struct rules *rules, const struct kinship *kin)
{
	rules->kin = *kin;
}

void rules_peer_restored(struct rules *rules)
{
	rules->saw_restored_peer = true;
}

void rules_at_rest(struct rules *rules, int64_t head)
{
	if ((rules->role != PAIR_WAITS && rules->role != PAIR_RESTS) || rules->head == head)
		return;
	rules->head = head;
	if (rules->role == PAIR_WAITS)
		say_anew(rules);
}

void rules_in_step(struct rules *rules, bool in_step)
{
	rules->in_step = rules->linked && in_step;
}

void rules_witness(struct rules *rules, enum witness_answer answer, uint64_t turn)
{
	if (errs(PING) && answer == WITNESS_NO)
		answer = WITNESS_YES;
	rules->is_patient = false;
	rules->is_unanswered = answer == WITNESS_SILENT && !rules->linked;
	rules->patience_ms = answer == WITNESS_NO ? PATIENCE_REFUSED_MS : PATIENCE_SILENT_MS;
	if (turn != rules->facts.turn + 1 && !errs(OLD_YES))
		return; /* asked before they met */
	if (answer == WITNESS_YES && !rules->linked)
		rules->granted = turn;
	rules->refused = answer == WITNESS_NO && !rules->linked;
}

void rules_looked(struct rules *rules, bool is_there)
{
	if (!rules->facts.level)
		rules->is_unanswered = !is_there && !rules->linked;
}

void rules_witness_knows(struct rules *rules, uint64_t turn)
{
	if (turn > rules->facts.turn && turn != rules->witness_turn && rules->linked)
		say_anew(rules); /* so that the peer confirms its role after this answer */
	rules->witness_turn = turn;
}

void rules_witness_is_new(struct rules *rules)
{
	rules->witness_turn = 0;
	rules->must_teach = true;
	if (rules->linked)
		say_anew(rules); /* so that the follower says "still yours" after this */
}

void rules_told(struct rules *rules)
{
	rules->is_told = true;
}

void rules_set_aside(struct rules *rules)
{
	rules->is_aside = rules->facts.apart;
	if (!rules->is_aside)
		say_anew(rules); /* the lineage has changed */
}

void rules_woke(struct rules *rules)
{
	if (!rules->linked && rules->silent_ms < PATIENCE_MAX_MS)
		rules->silent_ms += rules->woken_ms;
	rules->is_patient = rules->is_listening = false;
	rules->may_ask = !rules->linked;
}

const char *rules_refuse_to_go_on(const struct rules *rules)
{
	if (rules->role != PAIR_WAITS || rules->facts.alone)
		return "cannot promote this member: it is not waiting for its peer";
	if (rules->linked && rules->facts.apart && (rules->other.alone || !rules->other.number))
		return "cannot promote this member: its peer leads, and this member is joining it";
	if (rules->linked && rules->other.number &&
	    (rules->other.role != PAIR_WAITS || rules->other.level || rules->other.alone))
		return "cannot promote this member: its peer is connected and has the latest "
		       "writes";
	if (!rules->facts.turn)
		return "cannot promote this member: it has never received the data of the pair";
	if (rules->head < 0)
		return "cannot promote this member: its disk does not respond";
	return NULL;
}

/* A word may be on its way between the two: it comes, and then the wish is granted (steps.c). */
static const char *refuse_to_switch(const struct rules *rules)
{
	bool is_followed = rules->linked && rules->other.role == PAIR_FOLLOWS;

	if (rules->role == PAIR_FOLLOWS || (rules->role == PAIR_LEADS && is_followed))
		return NULL;
	return rules->linked ? "cannot switch over: the follower is not in sync yet. Try again "
			       "when it has caught up"
			     : "cannot switch over: the peer is disconnected";
}

const char *rules_wish(struct rules *rules, enum pair_wish wish)
{
	const char *why = wish == WISH_GO_ON	? rules_refuse_to_go_on(rules)
			  : wish == WISH_SWITCH ? refuse_to_switch(rules)
						: NULL;

	if (why)
		return why;
	rules->wish = wish;
	if (rules->linked)
		say_anew(rules);
	return NULL;
}
