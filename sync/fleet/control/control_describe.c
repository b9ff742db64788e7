/* SPDX-License-Identifier: Apache-2.0 */
/* control_describe.c - the message that explains the state of a site. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_jobs.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/control/control_stability.h"
#include "sync/fleet/control/control_step.h"
#include "sync/fleet/control/control_upgrade.h"
#include "sync/fleet/control/control_window.h"

/* Continues the sentence about a delivery that the site has not confirmed. */
static const char *explain_silence(const struct site_slot *slot)
{
	if (!slot->site->is_disconnected)
		return slot->site->has_held_changes ? ", and has changes pending approval" : "";
	if (slot->state != DELIVERY_FAILED)
		return ", and is disconnected";
	return ", and is disconnected. Check whether the revision has cut it off. If not, "
	       "reconnect "
	       "the site, or raise maxFailed to continue without it";
}

static void describe_progress(const struct site_slot *slot, char *message)
{
	bool has_failed = slot->all_marks & MARK_FAILED;
	struct bytes key = control_first_marked(slot, has_failed ? MARK_FAILED : MARK_PROGRESSING);
	const char *detail =
		slot->health.is_explained && slot->health.detail ? slot->health.detail : "";
	const char *when =
		slot->state == DELIVERY_FAILED && (slot->has_failed || !control_has_rejected(slot))
			? "within the progress deadline"
			: "yet";

	if (slot->blocked)
		message_set(message, "%s", slot->blocked);
	else if (slot->receipt.applying[0])
		message_set(message,
			    "The delivery has not finished %s. An object may be waiting for its "
			    "finalizers, or the hub may be full",
			    when);
	else if (!receipt_confirms(&slot->receipt, slot->receipt.revision))
		message_set(message, "The site has not confirmed the delivery %s%s", when,
			    explain_silence(slot));
	else if (control_describe_jobs(slot, detail, message))
		return;
	else if (slot->has_failed && slot->stability.relapses >= RELAPSES_MAX)
		message_set(message,
			    "The site has stopped being ready %d times in a row. Look "
			    "for Pods that keep restarting",
			    RELAPSES_MAX);
	else if (has_failed)
		message_set(message, "%.*s has failed%s", BYTES_ARGS(key), detail);
	else if (slot->all_marks & MARK_UNKNOWN)
		message_set(message,
			    "The health of %.*s is unknown, because the hub cannot decode it",
			    BYTES_ARGS(control_first_marked(slot, MARK_UNKNOWN)));
	else if (!(slot->all_marks & MARK_PROGRESSING) && !receipt_is_checked(&slot->receipt))
		message_set(message,
			    "The site has not reported %s whether it holds delivered changes%s",
			    when, slot->site->is_disconnected ? ", and is disconnected" : "");
	else if (!(slot->all_marks & MARK_PROGRESSING) &&
		 (slot->health.all_notes & NOTE_MAY_BE_STALE))
		message_set(message, "The status of %.*s may still describe the previous revision",
			    BYTES_ARGS(control_first_marked(slot, NOTE_MAY_BE_STALE)));
	else
		message_set(message, "%.*s has not become ready %s%s%s", BYTES_ARGS(key),
			    control_was_ready(slot) ? "again " : "", when, detail);
}

/* Each text follows the word "because". */
static const char *const reasons[STEP_REASONS] = {
	[REASON_CURRENT] = "the hub is still examining the site",
	[REASON_UNSELECTED] = "the Placement does not select the site",
	[REASON_AHEAD] = "the site is still being recovered after a restore of the hub",
	[REASON_PAUSED] = "spec.paused is true",
	[REASON_HOOK] = "a Helm hook has not finished at the site",
	[REASON_STAGE] = "the rollout has not opened the site's stage",
	[REASON_REJECTED] = "the site was rolled back from this release",
	[REASON_WITHDRAWN] = "the Placement's objects have changed since the release",
	[REASON_RESTORED] = "the hub may have been restored. Run: kedge fleet recover",
	[REASON_FAILED] = "the site has failed",
	[REASON_WINDOW] = "the site's maintenance window is not open",
	[REASON_IMAGES] = "the site is downloading images",
	[REASON_BLOCKED] = "the site is blocked",
	[REASON_ABSENT] = "the site is disconnected, or has not sent all its changes",
	[REASON_RETRY] = "the last attempt did not succeed, and is repeated shortly",
	[REASON_ANSWER] = "the site has yet to answer, or other sites go first",
	[REASON_DUE] = "the site has only just answered, or other sites go first",
};

static void describe_state(const struct site_slot *slot, enum step_reason reason, char *ret_message)
{
	static const char *const texts[DELIVERY_STATES] = {
		[DELIVERY_READY] = "The site has the revision, and all objects are ready",
		[DELIVERY_DOWNLOADING] = "The site is downloading images",
		[DELIVERY_BLOCKED] =
			"The download of images has failed, and the site keeps what it runs",
		[DELIVERY_AWAY] =
			"The site is connected, but does not answer. Check that its controller "
			"manager runs, and that the namespace " RECEIPT_NAMESPACE " is replicated",
		[DELIVERY_HELD] =
			"Changes are pending approval at the site. Run kedge pending list there",
	};
	struct bytes key = control_first_marked(slot, MARK_MODIFIED);
	const struct window_verdict *window = &slot->site->window.verdict;
	char time[KUBE_TIME_BYTES];

	kube_time(window->until_ms, time);
	if (slot->state == DELIVERY_SCHEDULED)
		message_set(ret_message,
			    "The site waits for its maintenance window, which opens at %s", time);
	else if (slot->state == DELIVERY_WAITING && control_upgrade_waits(slot))
		message_set(ret_message, "The site installs nothing until the rollout continues");
	else if (slot->state == DELIVERY_AWAY && window->state == WINDOW_FROZEN)
		message_set(ret_message,
			    "The site is frozen, because its annotation " WINDOW_ANNOTATION
			    " is never");
	else if (slot->state == DELIVERY_BLOCKED && !slot->blocked && !slot->images.is_pending)
		ret_message[0] = 0;
	else if (slot->state == DELIVERY_MODIFIED)
		message_set(ret_message, "%.*s has a local change%s", BYTES_ARGS(key),
			    slot->receipt.kept ? ", and a local value won over the revision" : "");
	else if (slot->site->has_partial_twin &&
		 (slot->state == DELIVERY_AWAY || slot->state == DELIVERY_WAITING))
		message_set(ret_message, "The hub has only a part of the site's last changes");
	else if (slot->state == DELIVERY_WAITING)
		message_set(ret_message, "The delivery has not begun, because %s", reasons[reason]);
	else if (slot->state == DELIVERY_AWAY && slot->site->is_disconnected)
		message_set(ret_message, "The site is disconnected");
	else if (slot->state == DELIVERY_PROGRESSING || slot->state == DELIVERY_FAILED)
		describe_progress(slot, ret_message);
	else
		text_set(ret_message, FLEET_MESSAGE_BYTES,
			 slot->state == DELIVERY_BLOCKED && slot->blocked ? slot->blocked
									  : texts[slot->state]);
}

/* No revision replaces a local value that wins, so only a reset ends what it causes. */
static void advise_reset(const struct site_slot *slot, char *ret_message)
{
	struct bytes key = {0};

	ret_message[0] = 0;
	for (size_t i = 0; slot->marked && i < slot->marked->count && !key.size; i++)
		if ((slot->marks[i] & MARK_MODIFIED) &&
		    (slot->marks[i] & (MARK_FAILED | MARK_PROGRESSING)))
			key = slot->marked->objects[i].key;
	if (slot->state == DELIVERY_MODIFIED && slot->receipt.kept)
		message_set(ret_message,
			    "The site does not count toward minReady. To discard its local "
			    "changes, run: kedge fleet reset %s --site %s",
			    slot->placement->name, slot->site->name);
	else if (slot->state == DELIVERY_FAILED && slot->has_failed && key.size &&
		 !(slot->all_marks & MARK_STALE))
		message_set(ret_message,
			    "%.*s has a local change. If that is the cause, run: kedge fleet reset "
			    "%s --site %s",
			    BYTES_ARGS(key), slot->placement->name, slot->site->name);
}

static void append(char *message, const char *sentence)
{
	char old[FLEET_MESSAGE_BYTES];

	TEXT_SET(old, message);
	message_set(message, "%s%s%s", old, old[0] && sentence[0] ? ". " : "", sentence);
}

void control_describe(const struct fleet_controller *controller, const struct site_slot *slot,
		      char ret_message[FLEET_MESSAGE_BYTES])
{
	const struct delivery_step step = control_step_of(controller, slot);
	bool has_note = slot->images.message && !slot->blocked && slot->state != DELIVERY_WAITING &&
			slot->state != DELIVERY_AWAY;
	char sentence[FLEET_MESSAGE_BYTES];

	ret_message[0] = 0;
	/* A held object never becomes ready, so the probable cause comes before the symptom. */
	if (slot->receipt.hold_cause[0] && slot->state == DELIVERY_HELD) {
		message_set(ret_message, "The site holds %s", slot->receipt.hold_cause);
		return;
	}
	if (slot->receipt.hold_cause[0] &&
	    (slot->state == DELIVERY_PROGRESSING || slot->state == DELIVERY_FAILED))
		message_set(ret_message, "The site holds %s", slot->receipt.hold_cause);
	else if (slot->receipt.hold &&
		 (slot->state == DELIVERY_PROGRESSING || slot->state == DELIVERY_FAILED))
		message_set(ret_message,
			    "The site holds changes%s. See: kedge pending list --site %s",
			    slot->receipt.hold == HOLD_OWN ? " of this Placement" : "",
			    slot->site->name);
	describe_state(slot, step.reason, sentence);
	append(ret_message, sentence);
	advise_reset(slot, sentence);
	append(ret_message, sentence);
	if (slot->has_failed && slot->state != DELIVERY_FAILED) {
		message_set(sentence, "It still has revision %s, which has failed there",
			    receipt_latest(&slot->receipt));
		append(ret_message, sentence);
	}
	if (slot->state == DELIVERY_AWAY && slot->is_incompatible && slot->blocked)
		append(ret_message, slot->blocked);
	control_describe_rollback(slot,
				  step.reason == REASON_PAUSED || step.reason == REASON_WINDOW
					  ? reasons[step.reason]
					  : NULL,
				  sentence);
	append(ret_message, sentence);
	control_describe_window(slot, step.is_stranded, sentence);
	append(ret_message, sentence);
	if (has_note)
		append(ret_message, slot->images.message);
}
