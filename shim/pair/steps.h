/* SPDX-License-Identifier: Apache-2.0 */
/* steps.h - what rules.c and the files of steps share.  Internal to the rules. */
#ifndef SHIM_PAIR_STEPS_H
#define SHIM_PAIR_STEPS_H

#include "shim/pair/mistakes.h"
#include "shim/pair/rules.h"

#define PATIENCE_SILENT_MS 1000	   /* the witness did not answer */
#define PATIENCE_MAX_MS 3600000	   /* nothing is counted beyond */
#define JUMP_REVISIONS (1LL << 28) /* of the first box; twice as many of the second */

/* The other has said this after it had heard all that this box has to say. */
static inline bool is_fresh(const struct rules *rules)
{
	return rules->linked && rules->other.number &&
	       (rules->other.heard == rules->number || errs(STALE_WORD));
}

/* The word has changed, so what the other says next is an answer to this one. */
static inline void say_anew(struct rules *rules)
{
	rules->number++;
	rules->must_say = true;
}

/* It stands aside for the other box, and knows what to tell it; else all that it has is kept. */
static inline bool can_tell(const struct rules *rules)
{
	return rules->facts.apart && rules->facts.fork;
}

/* The histories have been compared, or the peer is of a release that cannot compare them. */
static inline bool is_compared(const struct rules *rules)
{
	return rules->kin.is_known || !rules->other.has_lineage;
}

const char *rules_refuse_to_go_on(const struct rules *rules);
void rules_take_role(struct rules *rules, enum pair_role role);
void rules_go_alone(struct rules *rules, struct rules_order *order, uint64_t turn);
/* Before rules_go_alone(): the peer may have handed out revisions that no database has. */
void rules_skip_lost_revisions(struct rules *rules);

/* A step: if it is due, it changes the rules, fills the order and returns true. */
typedef bool step_fn(struct rules *rules, struct rules_order *order);

/* meeting_steps.c */
step_fn step_yield_to_the_longer, step_lead_who_is_behind, step_take_the_higher_turn;
step_fn step_keep_what_the_other_lacks, step_join, step_give_up_alone, step_give_up_alone_late;
step_fn step_become_level, step_stand_aside, step_be_aside;

/* restore_steps.c */
step_fn step_note_restored_peer, step_listen_at_start, step_yield_to_later_epoch;
step_fn step_yield_to_descendant, step_drop_outdated_claim, step_lead_with_best_copy;
step_fn step_keep_surplus, step_pass_used_epoch, step_follow_epoch;

#endif
