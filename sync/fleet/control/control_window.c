/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_window.h"

#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/helm/hook_steps.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/plan/rollback.h"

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
 * hooks.  An installation may remove a finished hook.  The removal of any other object is an
 * update, because something at the site may depend on it. */
static bool only_installs(const struct fleet_revision *base, const struct fleet_revision *target)
{
	bool has_application = false;
	bool has_first_workload = rollback_has_same_workloads(base, &revision_empty) &&
				  !rollback_has_same_workloads(target, &revision_empty);

	for (size_t i = 0; i < base->count; i++) {
		const struct revision_object *old = &base->objects[i];

		if (old->facts.is_hook)
			continue;
		if (!revision_find(target, old->key))
			return false;
		has_application |=
			!has_first_workload && !object_kind_has(old->key, KIND_OWN_STATUS);
	}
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

bool control_uses_window(const struct site_slot *slot)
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
	if (!control_uses_window(slot) || (found->judged_ms == window->judged_ms &&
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

void control_describe_window(const struct site_slot *slot, bool is_stranded,
			     char ret_message[FLEET_MESSAGE_BYTES])
{
	char time[KUBE_TIME_BYTES];

	ret_message[0] = 0;
	if (slot->site->window.verdict.state == WINDOW_INVALID) {
		message_set(ret_message,
			    "The site gets no updates, because its annotation " WINDOW_ANNOTATION
			    " is invalid: %s",
			    slot->site->window.verdict.problem);
	} else if (is_stranded) {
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
