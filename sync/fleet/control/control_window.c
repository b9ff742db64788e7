/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_window.h"

#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/helm/hook_steps.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/plan/rollback.h"

#include <stdlib.h>

#define VERDICT_MS 60000 /* Somebody may install or update the time zone data. */
#define MISSED_MAX 3

static void judge_site(const struct fleet_controller *controller, struct site_window *window)
{
	int64_t now_ms = controller->now_ms, until_ms = window->verdict.until_ms;

	if (!window->text ||
	    (now_ms >= window->judged_ms && now_ms - window->judged_ms < VERDICT_MS &&
	     (!until_ms || now_ms < until_ms)))
		return;
	window->verdict =
		window_judge(json_string_value(window->text), &controller->config.zones, now_ms);
	window->judged_ms = now_ms;
}

void control_take_window(const struct fleet_controller *controller, struct tracked_site *site,
			 json_t *annotation)
{
	if (!json_equal(annotation, site->window.text)) {
		json_decref(site->window.text);
		site->window = (struct site_window){
			.text = json_is_string(annotation) ? json_incref(annotation) : NULL};
	}
	judge_site(controller, &site->window);
}

/* `helm install` makes several revisions: the definitions and hooks, the application, and further
 * hooks.  The removal of a finished hook disturbs nothing either. */
static bool only_installs(const struct fleet_revision *base, const struct fleet_revision *target)
{
	bool has_application = false;
	bool has_first_workload = rollback_has_same_workloads(base, &revision_empty) &&
				  !rollback_has_same_workloads(target, &revision_empty);

	for (size_t i = 0; i < base->count; i++)
		has_application |= !has_first_workload && !base->objects[i].facts.is_hook &&
				   !object_kind_has(base->objects[i].key, KIND_OWN_STATUS);
	for (size_t i = 0; i < target->count; i++) {
		const struct revision_object *new = &target->objects[i];
		const struct revision_object *old = revision_find(base, new->key);

		if (old ? old->hash != new->hash &&new->facts.cause != CAUSE_INSTALL
			: new->facts.cause != CAUSE_INSTALL &&
				    (has_application || new->facts.is_hook_run))
			return false;
	}
	return base != target &&
	       (!has_application || hook_steps_differ_only_in_hooks(base, target));
}

/* Also true for a site whose window was removed while it waited. */
static bool uses_window(const struct site_slot *slot)
{
	return slot->site->window.text || slot->receipt.notes.due_ms;
}

void control_judge_window(struct fleet_controller *controller, struct site_slot *slot)
{
	struct tracked_placement *placement = slot->placement;
	struct site_window *window = &slot->site->window;
	const struct receipt *receipt = &slot->receipt;
	const struct fleet_revision *base, *target;
	struct slot_window *found = &slot->window;
	const struct revision_object *hook;

	judge_site(controller, window);
	if (!uses_window(slot) || (found->judged_ms == window->judged_ms &&
				   found->delivery == receipt->delivered_generation &&
				   found->sequence == placement->rollout.sequence))
		return;
	base = control_revision(controller, placement, receipt->revision);
	target = control_revision(controller, placement, placement->rollout.current);
	*found = (struct slot_window){
		window->judged_ms, receipt->delivered_generation, placement->rollout.sequence,
		.only_installs = base && target && only_installs(base, target)};
	hook = base && target ? rollback_find_preparation(base, target) : NULL;
	found->starts_upgrade = hook && hook->facts.is_hook_run;
	found->is_missed = window->text && receipt->notes.due_ms &&
			   window_count_between(json_string_value(window->text),
						&controller->config.zones, receipt->notes.due_ms,
						controller->now_ms, MISSED_MAX) >= MISSED_MAX;
}

/* Helm changes the workloads right after a pre-upgrade hook, but in a release of their own. */
static bool continues_upgrade(const struct site_slot *slot, int64_t now_ms)
{
	const struct hook_log *log = &slot->placement->rollout.hooks;

	return log->count && log->runs[log->count - 1].cause == CAUSE_UPGRADE &&
	       hook_log_end(log) == slot->receipt.sequence &&
	       !strcmp(slot->receipt.notes.prepared, slot->receipt.revision) &&
	       llabs(now_ms - slot->receipt.delivered_ms) < slot->placement->spec.deadline_ms;
}

/* Whether the revision was released before the one that the site has. */
static bool is_earlier(const struct site_slot *slot, const char *revision)
{
	const struct rollout *rollout = &slot->placement->rollout;
	bool is_past_own = false;

	for (size_t i = 0; i < REVISION_HISTORY; i++) {
		if (is_past_own && !strcmp(rollout->history[i], revision))
			return true;
		is_past_own |= !strcmp(rollout->history[i], slot->receipt.revision);
	}
	return !strcmp(revision, slot->receipt.notes.good);
}

/* Helm often times out before the night.  No new workloads would then follow its migration. */
static bool would_be_stranded(const struct site_slot *slot)
{
	return uses_window(slot) && slot->window.starts_upgrade &&
	       slot->placement->has_helm_given_up && !slot->receipt.applying[0] &&
	       !slot->receipt.request && !control_must_roll_back(slot);
}

static bool ignores_hours(const struct site_slot *slot, struct rollout_target target,
			  int64_t now_ms)
{
	const struct rollout *rollout = &slot->placement->rollout;
	const struct receipt *receipt = &slot->receipt;
	bool is_urgent = !strcmp(target.revision, rollout->urgent);

	/* Even the first Upgrade restarts what the site runs. */
	if (!receipt->sequence)
		return is_urgent || !slot->placement->has_upgrade;
	/* In a recovery, the receipt names only a part of what the site runs. */
	if (receipt->recovering || hook_log_is_ahead(&rollout->hooks, receipt, target.sequence))
		return is_urgent;
	/* A later change of the ConfigMap `site` makes no release that would end the urgency. */
	if (!strcmp(target.revision, receipt->revision))
		return is_urgent &&
		       (control_has_new_fields(slot) ||
			llabs(now_ms - rollout->urgent_ms) < slot->placement->spec.deadline_ms);
	return is_urgent || (slot->has_failed && is_earlier(slot, target.revision)) ||
	       (slot->window.only_installs && !slot->placement->has_upgrade &&
		slot->window.sequence == target.sequence &&
		slot->window.delivery == receipt->delivered_generation) ||
	       continues_upgrade(slot, now_ms);
}

enum window_state control_window_for(const struct site_slot *slot, struct rollout_target target,
				     int64_t now_ms)
{
	enum window_state state = slot->site->window.verdict.state;
	const struct receipt *receipt = &slot->receipt;

	if (state != WINDOW_FROZEN && would_be_stranded(slot) &&
	    !strcmp(target.revision, slot->placement->rollout.current))
		return WINDOW_INVALID;
	if (state == WINDOW_OPEN || slot->stage == PLACEMENT_NO_STAGE || receipt->applying[0] ||
	    receipt->request == REQUEST_RESET || fleet_mistake(ANY_HOUR) ||
	    (receipt->notes.finishing && receipt->notes.finishing == target.sequence))
		return WINDOW_OPEN;
	if (state != WINDOW_FROZEN && control_must_roll_back(slot))
		return WINDOW_OPEN;
	return state == WINDOW_CLOSED && ignores_hours(slot, target, now_ms) ? WINDOW_OPEN : state;
}

/* --- the receipt ------------------------------------------------------------------------------ */

static bool is_in_window(const struct site_slot *slot)
{
	return slot->site->window.text && slot->site->window.verdict.state == WINDOW_OPEN &&
	       slot->receipt.sequence && !slot->receipt.request && !control_must_roll_back(slot);
}

void control_begin_in_window(const struct site_slot *slot, struct rollout_target target,
			     struct site_delivery *delivery)
{
	struct receipt_notes *notes = &delivery->receipt.notes;

	if (!notes->finishing && !control_must_roll_back(slot))
		notes->window_end_ms = notes->late_ms = 0;
	if (is_in_window(slot))
		notes->window_end_ms = slot->site->window.verdict.until_ms;
	notes->finishing = delivery->is_intermediate ? target.sequence : 0;
	notes->due_ms = 0;
}

bool control_note_arrival(const struct site_slot *slot, int64_t now_ms, struct receipt_notes *notes)
{
	if (!notes->due_ms && slot->state == DELIVERY_SCHEDULED) {
		notes->due_ms = now_ms;
		return true;
	}
	/* The release for which the site waited has been withdrawn. */
	if (notes->due_ms && (slot->state == DELIVERY_READY || slot->state == DELIVERY_MODIFIED) &&
	    !slot->is_behind) {
		notes->due_ms = 0;
		return true;
	}
	if (!notes->window_end_ms || notes->finishing)
		return false;
	if (now_ms - notes->window_end_ms > RECEIPT_FRESH_MS)
		notes->late_ms = now_ms;
	notes->window_end_ms = 0;
	return true;
}

/* --- messages --------------------------------------------------------------------------------- */

static bool has_missed(const struct site_slot *slot)
{
	return slot->site->window.text && slot->window.is_missed && slot->receipt.notes.due_ms &&
	       (slot->state == DELIVERY_SCHEDULED || slot->state == DELIVERY_AWAY ||
		slot->state == DELIVERY_WAITING);
}

bool control_cannot_use_window(const struct site_slot *slot)
{
	return slot->site->window.verdict.state == WINDOW_INVALID || has_missed(slot);
}

void control_describe_window(const struct site_slot *slot, char ret_message[FLEET_MESSAGE_BYTES])
{
	char time[KUBE_TIME_BYTES];

	ret_message[0] = 0;
	if (slot->site->window.verdict.state == WINDOW_INVALID) {
		message_set(ret_message,
			    "The site gets no updates, because its annotation " WINDOW_ANNOTATION
			    " is invalid: %s",
			    slot->site->window.verdict.problem);
	} else if (would_be_stranded(slot)) {
		message_set(ret_message, "The site does not run the pre-upgrade hook, because Helm "
					 "no longer waits for it. Repeat the Helm command with a "
					 "timeout that covers the maintenance windows");
	} else if (has_missed(slot)) {
		message_set(ret_message,
			    "The site has missed %d or more windows. Check that it is switched on "
			    "and connected at those hours, and that its turn comes before the "
			    "window closes",
			    MISSED_MAX);
	} else if (slot->receipt.notes.late_ms) {
		kube_time(slot->receipt.notes.late_ms, time);
		message_set(ret_message,
			    "The last update began in the site's window, but its arrival was "
			    "confirmed after the window's end, at %s",
			    time);
	}
}
