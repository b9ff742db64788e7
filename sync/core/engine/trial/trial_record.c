/* SPDX-License-Identifier: Apache-2.0 */
/* trial_record.c - applies the verdict of a trial to the held change. */
#include "sync/core/engine/gate/dependent.h"
#include "sync/core/engine/gate/gate.h"
#include "sync/core/engine/trial/trial.h"
#include "sync/core/engine/trial/trial_gate.h"
#include "sync/core/engine/trial/trial_hold.h"

#define WHY_UNREADABLE BYTES_LITERAL("the local apiserver cannot read the object")

static bool has_digit(struct bytes word)
{
	return slice_find_any(word, "0123456789") < word.size;
}

/* Errors contain ports, times and UIDs.  Storing each would write to the disk and the link for
 * ever, so words with digits are not compared. */
static bool is_same_cause(struct bytes one, struct bytes other)
{
	while (one.size && other.size) {
		struct bytes first = slice_cut(&one, ' '), second = slice_cut(&other, ' ');

		if (!bytes_equal(first, second) && !(has_digit(first) && has_digit(second)))
			return false;
	}
	return !one.size && !other.size;
}

static enum err replace_reason(struct job *job, struct open_key *open, struct held_record *held,
			       struct bytes why, struct bytes *ret_notice)
{
	const struct bytes parts[] = {
		bytes_of_string(trial_is_eviction(held->why) ? TRIAL_EVICTION_MARK : TRIAL_MARK),
		why};

	if (!slice_join(&job->arena, parts, 2, &why))
		return fault(ERR_NOMEM, "a reason");
	if (is_same_cause(why, held->why))
		return ERR_OK;
	*ret_notice = held->why = why;
	return held_record_put(open->stamper, open->apply, open->key, held);
}

/* A controller would create the dependents of a returning object again if it saw the object first.
 * As a dependent change, the object is applied in one commit with them (release.h). */
static enum err join_dependents(struct job *job, struct open_key *open, struct held_record *held)
{
	const struct bytes parts[] = {BYTES_LITERAL(DEPENDENT_MARK),
				      held->prerequisites.size
					      ? slice_until(held->prerequisites, '\0')
					      : BYTES_LITERAL("the objects that it owns")};

	if (!slice_join(&job->arena, parts, 2, &held->why))
		return fault(ERR_NOMEM, "a reason");
	return held_record_put(open->stamper, open->apply, open->key, held);
}

enum err trial_record(struct job *job, struct open_key *open, const struct trial *trial,
		      struct bytes *ret_notice)
{
	struct held_record held;
	bool returns;
	enum err e = held_record_get(open->stamper, open->apply, open->key, &held);

	if (e || !trial_is_reason(held.why))
		return e;
	if (trial->verdict != TRIAL_PASSED)
		return replace_reason(job, open, &held, trial->why, ret_notice);
	e = trial_check_return(open, &returns);
	if (e || returns)
		return e ? e : join_dependents(job, open, &held);
	e = show_reviewed(job->engine, open);
	if (e == ERR_MALFORMED) { /* The record may have a more exact reason by now. */
		e = held_record_get(open->stamper, open->apply, open->key, &held);
		return e || !trial_is_reason(held.why)
			       ? e
			       : replace_reason(job, open, &held, WHY_UNREADABLE, ret_notice);
	}
	if (!trial_is_untried(held.why))
		*ret_notice = BYTES_LITERAL("its cause is gone");
	return e;
}

bool trial_is_news(const struct trial *trial, struct bytes why)
{
	return trial->verdict != TRIAL_NOTHING && trial_skip_mark(&why) &&
	       (trial->verdict == TRIAL_PASSED || !is_same_cause(why, trial->why));
}
