/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/delivery_step.h"

#include "sync/fleet/mistakes.h"

#include <stdlib.h>

/* --- the target ------------------------------------------------------------------------------- */

/* Whether a restore of the hub keeps this release from all sites. */
static bool is_on_hold(const struct step_facts *facts, struct rollout_target target)
{
	int64_t held = facts->rollout->lineage.held;

	return facts->is_superseded || (held && target.sequence <= held);
}

/* A rebased site gets no release before the one of its rebase.  Its base lacks objects that the
 * site has, so that is no target either. */
static bool recovery_awaits_stage(const struct step_facts *facts, struct rollout_target target)
{
	const struct receipt *receipt = facts->receipt;

	return receipt->recovering && (lineage_needs_restart(&facts->rollout->lineage, receipt) ||
				       target.sequence < receipt->recovering ||
				       (!strcmp(target.revision, receipt->revision) &&
					strcmp(target.revision, facts->rollout->current) != 0));
}

/* Missed hooks are replayed only on the way to a release at or after the end of the log.  An
 * earlier release would move the site past them, so the site waits until its stage allows a later
 * one. */
static bool would_skip_hooks(const struct step_facts *facts, struct rollout_target target)
{
	const struct hook_log *log = &facts->rollout->hooks;
	int64_t position = hook_log_position(facts->receipt);

	if (target.sequence >= hook_log_end(log))
		return false;
	for (size_t i = 0; i < log->count && log->runs[i].sequence <= target.sequence; i++)
		if (position ? log->runs[i].sequence > position : log->runs[i].install_events != 0)
			return true;
	return false;
}

static bool differs_from(const struct step_facts *facts, struct rollout_target target)
{
	return strcmp(target.revision, facts->receipt->revision) != 0 ||
	       facts->may_deliver_fields ||
	       hook_log_is_ahead(&facts->rollout->hooks, facts->receipt, target.sequence);
}

/* The release that the site's stage allows. */
static enum step_reason follow_stage(const struct step_facts *facts, struct rollout_target *target)
{
	const struct receipt *receipt = facts->receipt;
	bool is_withdrawn;

	*target = rollout_target_of(facts->rollout, (size_t)facts->stage, receipt);
	is_withdrawn = (facts->skipped && !strcmp(facts->skipped, target->revision)) ||
		       (facts->has_rejected && facts->is_withdrawn);
	if (is_withdrawn)
		*target = (struct rollout_target){receipt->revision, receipt->sequence};
	if (is_on_hold(facts, *target))
		return REASON_RESTORED;
	if (recovery_awaits_stage(facts, *target) || would_skip_hooks(facts, *target))
		return REASON_STAGE;
	if (differs_from(facts, *target))
		return REASON_DUE;
	/* New values would restart the deadline of a failed site, and so end a halt. */
	if (facts->needs_refresh)
		return !facts->is_failed || receipt->request == REQUEST_RESET ? REASON_DUE
									      : REASON_FAILED;
	if (facts->has_rejected)
		return REASON_REJECTED;
	if (is_withdrawn || facts->is_withdrawn)
		return REASON_WITHDRAWN;
	return strcmp(receipt->revision, facts->rollout->current) != 0 || facts->has_new_fields
		       ? REASON_STAGE
		       : REASON_CURRENT;
}

/* Returns REASON_DUE if the site has a target.  Its window and its connection do not matter. */
static enum step_reason find_target(const struct step_facts *facts, struct rollout_target *target)
{
	const struct receipt *receipt = facts->receipt;
	bool is_removal = receipt->request == REQUEST_REMOVE;

	*target = (struct rollout_target){is_removal ? "" : receipt->applying, receipt->sequence};
	if (facts->is_ahead || facts->can_rebase)
		return REASON_AHEAD;
	if (receipt->applying[0])
		return REASON_DUE;
	if (facts->stage == PLACEMENT_NO_STAGE)
		return is_removal || (fleet_mistake(PRUNE_UNSELECTED) && receipt->revision[0])
			       ? REASON_DUE
			       : REASON_UNSELECTED;
	if (facts->spec->is_paused)
		return REASON_PAUSED;
	if (!facts->rollout->current[0])
		return REASON_WITHDRAWN;
	if (facts->rollback) {
		target->revision = facts->rollback;
		return REASON_DUE;
	}
	if (hook_log_is_awaited(&facts->rollout->hooks, receipt) &&
	    receipt->request != REQUEST_RESET)
		return REASON_HOOK;
	return follow_stage(facts, target);
}

/* --- the window ------------------------------------------------------------------------------- */

/* Helm changes the workloads right after a pre-upgrade hook, but in a release of their own. */
static bool continues_upgrade(const struct step_facts *facts)
{
	const struct hook_log *log = &facts->rollout->hooks;
	const struct receipt *receipt = facts->receipt;

	return log->count && log->runs[log->count - 1].cause == CAUSE_UPGRADE &&
	       hook_log_end(log) == receipt->sequence &&
	       !strcmp(receipt->notes.prepared, receipt->revision) &&
	       llabs(facts->now_ms - receipt->delivered_ms) < facts->spec->deadline_ms;
}

/* Whether the revision was released before the one that the site has. */
static bool is_earlier(const struct step_facts *facts, const char *revision)
{
	bool is_past_own = false;

	for (size_t i = 0; i < REVISION_HISTORY; i++) {
		if (is_past_own && !strcmp(facts->rollout->history[i], revision))
			return true;
		is_past_own |= !strcmp(facts->rollout->history[i], facts->receipt->revision);
	}
	return !strcmp(revision, facts->receipt->notes.good);
}

static bool ignores_hours(const struct step_facts *facts, struct rollout_target target)
{
	const struct rollout *rollout = facts->rollout;
	const struct receipt *receipt = facts->receipt;
	bool is_urgent = !strcmp(target.revision, rollout->urgent);

	/* Even the first Upgrade restarts what the site runs. */
	if (!receipt->sequence)
		return is_urgent || !facts->has_upgrade;
	/* In a recovery, the receipt names only a part of what the site runs. */
	if (receipt->recovering || hook_log_is_ahead(&rollout->hooks, receipt, target.sequence))
		return is_urgent;
	/* A later change of the ConfigMap `site` makes no release that would end the urgency. */
	if (!strcmp(target.revision, receipt->revision))
		return is_urgent &&
		       (facts->has_new_fields ||
			llabs(facts->now_ms - rollout->urgent_ms) < facts->spec->deadline_ms);
	return is_urgent || (facts->has_failed && is_earlier(facts, target.revision)) ||
	       (facts->installed_release && facts->installed_release == target.sequence &&
		!facts->has_upgrade) ||
	       continues_upgrade(facts);
}

/* Helm often times out before the night.  No new workloads would then follow its migration. */
static bool would_be_stranded(const struct step_facts *facts)
{
	const struct receipt *receipt = facts->receipt;

	return (facts->has_window || receipt->notes.due_ms) && facts->starts_upgrade &&
	       facts->has_helm_given_up && !receipt->applying[0] && !receipt->request &&
	       !facts->rollback;
}

static enum window_state window_for(const struct step_facts *facts, struct rollout_target target)
{
	const struct receipt *receipt = facts->receipt;
	enum window_state state = facts->window;

	if (state != WINDOW_FROZEN && would_be_stranded(facts) &&
	    !strcmp(target.revision, facts->rollout->current))
		return WINDOW_INVALID;
	if (state == WINDOW_OPEN || facts->stage == PLACEMENT_NO_STAGE || receipt->applying[0] ||
	    receipt->request == REQUEST_RESET || fleet_mistake(ANY_HOUR) ||
	    (receipt->notes.finishing && receipt->notes.finishing == target.sequence))
		return WINDOW_OPEN;
	if (state != WINDOW_FROZEN && facts->rollback)
		return WINDOW_OPEN;
	return state == WINDOW_CLOSED && ignores_hours(facts, target) ? WINDOW_OPEN : state;
}

/* --- the action ------------------------------------------------------------------------------- */

/* A write begins only after a fresh answer of the site (invariant 2). */
static enum step_action ask_or_write(const struct step_facts *facts)
{
	const struct receipt *receipt = facts->receipt;

	/* The site may have a receipt that a restored hub lacks. */
	if (!receipt->generation && facts->is_disconnected)
		return STEP_NONE;
	if (receipt->applying[0] && facts->may_continue && !facts->can_rebase)
		return STEP_WRITE;
	if (!receipt_is_asked(receipt) || (facts->has_old_answer && !fleet_mistake(FOUND_ANSWER)))
		return STEP_ASK;
	if (!receipt_is_answered(receipt))
		return fleet_mistake(NO_ANSWER) ? STEP_WRITE : STEP_NONE;
	if (!receipt_is_fresh(receipt, facts->now_ms) && !fleet_mistake(OLD_ANSWER))
		return STEP_ASK;
	if (facts->has_early_answer && !fleet_mistake(EARLY_ANSWER))
		return STEP_ASK;
	return facts->is_disconnected ? STEP_NONE : STEP_WRITE;
}

static enum step_action find_action(const struct step_facts *facts,
				    const struct delivery_step *step)
{
	bool changes_holders = (facts->needs_holders || step->downloads_early) &&
			       facts->stage != PLACEMENT_NO_STAGE && !facts->spec->is_paused;

	if (facts->backs_off || facts->has_partial_twin)
		return STEP_NONE;
	if (step->cancels_removal || facts->must_offer_fields)
		return STEP_ASK;
	if (facts->needs_record && !facts->receipt->applying[0] && !facts->is_ahead &&
	    !facts->can_rebase)
		return STEP_RECORD;
	if (facts->is_blocked || !(step->delivers || changes_holders || facts->can_rebase))
		return STEP_NONE;
	return ask_or_write(facts);
}

static bool takes_turn(const struct step_facts *facts, const struct delivery_step *step)
{
	if (!step->delivers || facts->rollback || facts->receipt->applying[0])
		return false;
	return step->action == STEP_WRITE || (step->action == STEP_ASK && !facts->is_disconnected &&
					      !step->cancels_removal && !facts->must_offer_fields);
}

/* What a site that has a target waits for. */
static enum step_reason find_wait(const struct step_facts *facts, const struct delivery_step *step)
{
	if (step->delivers && step->action == STEP_WRITE)
		return REASON_DUE;
	if (facts->is_disconnected || facts->has_partial_twin)
		return REASON_ABSENT;
	if (facts->is_blocked)
		return REASON_BLOCKED;
	if (!step->delivers)
		return step->window == WINDOW_OPEN ? REASON_IMAGES : REASON_WINDOW;
	return facts->backs_off ? REASON_RETRY : REASON_ANSWER;
}

struct delivery_step delivery_step_of(const struct step_facts *facts)
{
	const struct receipt *receipt = facts->receipt;
	struct delivery_step step = {.is_stranded = would_be_stranded(facts)};
	bool has_download;

	step.reason = find_target(facts, &step.target);
	step.has_target = step.reason == REASON_DUE;
	if (!step.has_target)
		step.target =
			(struct rollout_target){facts->rollout->current, facts->rollout->sequence};
	step.window = window_for(facts, step.target);
	has_download = !strcmp(receipt->images.download, step.target.revision);
	step.delivers = step.has_target && step.window == WINDOW_OPEN &&
			(facts->rollback || !facts->is_downloading || !has_download);
	step.downloads_early = step.has_target && step.window == WINDOW_CLOSED && !has_download &&
			       facts->spec->images.helper &&
			       facts->downloaded_release != step.target.sequence;
	/* A request for removal ends when the site is selected again.  Otherwise a later change of
	 * a selector would uninstall.  A question carries the cancellation. */
	step.cancels_removal = receipt->request == REQUEST_REMOVE && !receipt->applying[0] &&
			       facts->stage != PLACEMENT_NO_STAGE;
	step.action = find_action(facts, &step);
	step.takes_turn = takes_turn(facts, &step);
	if (step.has_target)
		step.reason = find_wait(facts, &step);
	return step;
}
