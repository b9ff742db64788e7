/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_rollback.h"

#include "sync/fleet/control/control_stability.h"
#include "sync/fleet/helm/hook_steps.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/plan/rollback.h"
#include "sync/kube/upgrade_definition.h"

#include <stdlib.h>

bool control_must_roll_back(const struct site_slot *slot)
{
	return slot->rollback.is_due && slot->stage != PLACEMENT_NO_STAGE &&
	       slot->placement->spec.rolls_back &&
	       slot->rollback.delivery == slot->receipt.delivered_generation &&
	       !slot->receipt.request &&
	       strcmp(slot->receipt.notes.good, slot->receipt.revision) != 0;
}

bool control_is_rolled_back(const struct site_slot *slot)
{
	return slot->receipt.notes.rejected &&
	       strcmp(receipt_latest(&slot->receipt), slot->placement->rollout.current) != 0;
}

bool control_has_rejected(const struct site_slot *slot)
{
	return control_is_rolled_back(slot) &&
	       slot->receipt.notes.rejected == slot->placement->rollout.sequence;
}

/* --- the decision ----------------------------------------------------------------------------- */

/* The hook log lacks ordinary Jobs, and hooks that have not passed all stages. */
static struct bytes find_earlier_job(struct fleet_controller *controller, struct workspace *work,
				     const struct site_slot *slot,
				     const struct fleet_revision *good)
{
	const struct fleet_revision *prepared =
		control_revision(controller, slot->placement, slot->receipt.notes.prepared);
	const struct revision_object *job;

	if (!prepared)
		return BYTES_LITERAL("may have run a Job");
	job = rollback_find_preparation(&revision_empty, prepared);
	if (!job || !rollback_has_same_workloads(prepared, good) || fleet_mistake(UNDO_MIGRATION))
		return BYTES_LITERAL("");
	return workspace_format(work, "ran %.*s", BYTES_ARGS(job->key));
}

/* Helm runs a pre-upgrade hook in a release of its own, beside the old workloads.  That release
 * passes, so the good revision may be older than the data. */
static struct bytes find_earlier_hook(struct fleet_controller *controller, struct workspace *work,
				      const struct site_slot *slot,
				      const struct fleet_revision *good)
{
	const struct hook_log *log = &slot->placement->rollout.hooks;

	for (size_t i = log->count; i-- && !fleet_mistake(UNDO_MIGRATION);) {
		const struct hook_run *run = &log->runs[i];
		const struct fleet_revision *logged;
		const struct revision_object *hook;

		if (run->cause != CAUSE_UPGRADE ||
		    run->sequence > hook_log_position(&slot->receipt))
			continue;
		logged = control_revision(controller, slot->placement, run->revision);
		hook = logged ? revision_find_identity(logged, run->identity) : NULL;
		if (!hook)
			return BYTES_LITERAL("may have run a Helm hook");
		if (rollback_has_same_release(logged, good, run->release) &&
		    hook->facts.prepares_upgrade)
			return workspace_format(work, "ran %.*s", BYTES_ARGS(hook->key));
	}
	return BYTES_LITERAL("");
}

static bool changes_upgrade(const struct fleet_revision *good, const struct fleet_revision *failed)
{
	const struct revision_object *old = revision_find(good, BYTES_LITERAL(UPGRADE_KEY));
	const struct revision_object *new = revision_find(failed, BYTES_LITERAL(UPGRADE_KEY));

	return new && (!old || old->hash != new->hash);
}

/* Sets the revision of the rollback, or returns the reason why there is none. */
static struct bytes find_revision(struct fleet_controller *controller, struct workspace *work,
				  struct site_slot *slot)
{
	const struct receipt_notes *notes = &slot->receipt.notes;
	struct tracked_placement *placement = slot->placement;
	const struct fleet_revision *good = control_revision(controller, placement, notes->good);
	const struct fleet_revision *failed =
		control_revision(controller, placement, slot->receipt.revision);
	const struct fleet_revision *migrated =
		notes->migrated[0] ? control_revision(controller, placement, notes->migrated)
				   : failed;
	struct fleet_revision revision;
	struct bytes cause;

	if (failed && changes_upgrade(good ? good : &revision_empty, failed))
		return BYTES_LITERAL("its machines revert a failed upgrade of kedge themselves");
	if (!good || !good->count || !failed || !migrated)
		return BYTES_LITERAL(
			"the hub knows no earlier revision with which it was ready. Before you "
			"revert the update, check whether it has migrated data");
	cause = rollback_find_migration(work, good, migrated);
	if (!cause.size && migrated != failed)
		cause = rollback_find_migration(work, good, failed);
	if (!cause.size)
		cause = find_earlier_hook(controller, work, slot, good);
	if (!cause.size)
		cause = find_earlier_job(controller, work, slot, good);
	if (cause.size)
		return workspace_format(work, "data may have been migrated: the update %.*s",
					BYTES_ARGS(cause));
	revision = rollback_revision(work, good, failed);
	if (!strcmp(revision.name, failed->name))
		return BYTES_LITERAL("the update only added objects, and a rollback deletes none");
	if (!work->failed && !controller->has_failed &&
	    control_cache_revision(placement, &revision))
		TEXT_SET(slot->rollback.revision, revision.name);
	return BYTES_LITERAL("");
}

static bool has_failed_early(const struct site_slot *slot, int64_t now_ms)
{
	if (!slot->has_failed || slot->receipt.notes.rejected ||
	    !strcmp(slot->receipt.notes.good, slot->receipt.revision))
		return false;
	if (control_was_ready(slot))
		return stability_is_unsettled(&slot->stability, control_soak_ms(slot), now_ms);
	return control_health_of(slot) != OBJECT_READY;
}

/* A held change of the Placement may be what the revision lacks.  A hold that may be anybody's
 * must not keep the application down. */
static bool is_watched(const struct site_slot *slot)
{
	return !slot->site->is_disconnected && !slot->site->has_partial_twin &&
	       slot->receipt.hold != HOLD_OWN && !(slot->all_marks & (MARK_STALE | MARK_UNKNOWN));
}

/* The progress deadline runs while a delivery is still on its way.  A revision that arrives late
 * gets the whole time again before it is undone. */
static bool has_had_its_time(const struct site_slot *slot)
{
	if (slot->rollback.watched_ms >= slot->placement->spec.deadline_ms)
		return true;
	return slot->rollback.watched_ms >= RECEIPT_GRACE_MS &&
	       (control_health_of(slot) == OBJECT_FAILED ||
		slot->stability.relapses >= RELAPSES_MAX);
}

void control_judge_rollback(struct fleet_controller *controller, struct site_slot *slot)
{
	struct slot_rollback *rollback = &slot->rollback;
	int64_t now_ms = controller->now_ms;
	struct workspace work;
	struct bytes obstacle;

	if (rollback->delivery != slot->receipt.delivered_generation) {
		free(rollback->obstacle);
		*rollback = (struct slot_rollback){.delivery = slot->receipt.delivered_generation};
	}
	/* The message names an object of the rejected revision, so that must be in the cache. */
	if (control_has_rejected(slot))
		control_revision(controller, slot->placement, slot->placement->rollout.current);
	if (rollback->seen_ms && now_ms > rollback->seen_ms)
		rollback->watched_ms += now_ms - rollback->seen_ms;
	rollback->seen_ms = is_watched(slot) ? now_ms : 0;
	rollback->is_wanted = slot->placement->spec.rolls_back && !control_needs_recovery(slot) &&
			      has_failed_early(slot, now_ms);
	if (rollback->is_wanted && !slot->receipt.applying[0] && !rollback->revision[0] &&
	    !rollback->obstacle) {
		workspace_init(&work);
		obstacle = find_revision(controller, &work, slot);
		if (obstacle.size && !work.failed && !controller->has_failed)
			rollback->obstacle = strdup((const char *)obstacle.data);
		workspace_fini(&work);
	}
	rollback->is_due = rollback->is_wanted && rollback->revision[0] && is_watched(slot) &&
			   has_had_its_time(slot);
}

/* --- the receipt ------------------------------------------------------------------------------ */

/* A stage remembers only its last release, so an earlier one counts if the site is ready. */
bool control_note_good(const struct site_slot *slot, int64_t now_ms, struct receipt_notes *notes)
{
	const struct rollout_stage *stage = &slot->placement->rollout.stages[slot->stage];
	const struct receipt *receipt = &slot->receipt;

	if ((!strcmp(notes->good, receipt->revision) && !notes->migrated[0]) ||
	    !control_was_ready(slot) || notes->finishing || receipt->recovering ||
	    control_is_rolled_back(slot) ||
	    stability_is_unsettled(&slot->stability, control_soak_ms(slot), now_ms))
		return false;
	if (strcmp(receipt->revision, stage->passed) != 0 &&
	    (receipt->sequence >= stage->passed_sequence || slot->stability.unready_ms ||
	     !strcmp(notes->good, stage->passed)))
		return false;
	TEXT_SET(notes->good, receipt->revision);
	notes->migrated[0] = 0;
	return true;
}

static void reject(const struct site_slot *slot, struct receipt_notes *notes)
{
	const struct rollout *rollout = &slot->placement->rollout;
	const struct rollout_stage *stage = &rollout->stages[slot->stage];
	unsigned mark = (slot->all_marks & MARK_FAILED) ? MARK_FAILED : MARK_PROGRESSING;

	/* An intermediate revision stands for the release to which it leads.  A later release
	 * counts instead if it has the same revision as the site. */
	notes->rejected = notes->finishing ? notes->finishing : slot->receipt.sequence;
	if (!strcmp(slot->receipt.revision, rollout->current))
		notes->rejected = rollout->sequence;
	else if (!strcmp(slot->receipt.revision, stage->passed) &&
		 stage->passed_sequence > notes->rejected)
		notes->rejected = stage->passed_sequence;
	for (size_t i = slot->marked->count; i--;)
		if (slot->marks[i] & mark)
			notes->rejected_object = slot->marked->objects[i].facts.identity;
}

/* A site that is behind gets a pre-upgrade hook together with the workloads that precede it. */
static bool prepares_upgrade(const struct site_delivery *delivery)
{
	const struct revision_object *job =
		rollback_find_preparation(delivery->base, delivery->target);

	return job && (rollback_has_same_workloads(delivery->base, delivery->target) ||
		       (job->facts.is_hook_run &&
			job_list_has(&delivery->receipt.awaited, job->facts.identity)));
}

void control_begin_undoable(struct fleet_controller *controller, struct workspace *work,
			    const struct site_slot *slot, struct site_delivery *delivery)
{
	struct receipt_notes *notes = &delivery->receipt.notes;
	const struct fleet_revision *good;

	notes->stability = (struct stability){0};
	if (control_must_roll_back(slot)) {
		reject(slot, notes);
		return;
	}
	control_note_good(slot, controller->now_ms, notes);
	if (!strcmp(delivery->revision, slot->receipt.revision))
		return;
	notes->rejected = notes->rejected_object = 0;
	if (prepares_upgrade(delivery))
		TEXT_SET(notes->prepared, delivery->revision);
	if (!notes->good[0] || !strcmp(notes->good, slot->receipt.revision))
		return;
	/* The next revision may no longer show what this one did, such as a hook that it ran. */
	good = control_revision(controller, slot->placement, notes->good);
	if (!good || strcmp(delivery->base->name, slot->receipt.revision) != 0)
		notes->good[0] = 0;
	else if (!notes->migrated[0] && rollback_find_migration(work, good, delivery->base).size)
		TEXT_SET(notes->migrated, slot->receipt.revision);
}

/* --- messages --------------------------------------------------------------------------------- */

static struct bytes rejected_key(const struct site_slot *slot)
{
	for (const struct cached_revision *cached = slot->placement->revisions; cached;
	     cached = cached->next) {
		const struct revision_object *object = revision_find_identity(
			cached->revision, (uint32_t)slot->receipt.notes.rejected_object);

		if (object)
			return object->key;
	}
	return BYTES_LITERAL("a workload");
}

void control_describe_rollback(const struct site_slot *slot, const char *obstacle,
			       char ret_message[FLEET_MESSAGE_BYTES])
{
	const char *good = slot->receipt.notes.good;
	struct bytes key = rejected_key(slot);

	ret_message[0] = 0;
	if (slot->receipt.hold == HOLD_OWN)
		obstacle = "the site holds changes of this Placement";
	if (slot->state == DELIVERY_ROLLED_BACK)
		message_set(ret_message,
			    "The site has returned to revision %s, because %.*s was not ready with "
			    "the current one. Release a correction, or try again with: kedge fleet "
			    "reset %s --site %s",
			    good, BYTES_ARGS(key), slot->placement->name, slot->site->name);
	else if (control_has_rejected(slot) && slot->has_failed)
		message_set(ret_message, "The rollback to revision %s has failed too", good);
	else if (control_has_rejected(slot))
		message_set(ret_message, "The site is returning to revision %s", good);
	else if (!slot->has_failed || !slot->placement->spec.rolls_back)
		return;
	else if (!slot->rollback.is_wanted)
		message_set(ret_message, "The site is not rolled back, because it has been ready "
					 "with this revision");
	else if (slot->rollback.obstacle)
		message_set(ret_message, "The site is not rolled back, because %s",
			    slot->rollback.obstacle);
	else if (slot->rollback.revision[0] && obstacle)
		message_set(ret_message, "A rollback to revision %s waits, because %s", good,
			    obstacle);
	else if (slot->rollback.revision[0])
		message_set(ret_message, "A rollback to revision %s is pending", good);
}
