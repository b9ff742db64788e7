/* SPDX-License-Identifier: Apache-2.0 */
/* control_release.c - makes a Placement's live objects its current revision, or says why not. */
#include "sync/fleet/control/control.h"

#include "shim/base/log.h"
#include "sync/fleet/control/control_addresses.h"
#include "sync/fleet/control/control_adoption.h"
#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_removals.h"
#include "sync/fleet/helm/hook_steps.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/fleet/objects/site_access.h"
#include "sync/fleet/plan/rollback.h"

#include <assert.h>
#include <stdlib.h>

#define RELEASE_PAUSE_MS 1000

struct bytes control_releasable_binding(struct fleet_controller *controller, struct workspace *work,
					struct tracked_placement *placement,
					const struct live_object *object)
{
	const struct fleet_revision *current =
		control_revision(controller, placement, placement->rollout.current);
	const struct revision_object *released =
		current ? revision_find(current, object->key) : NULL;

	assert(object->member.binds_people);
	/* A lost revision is stored again if the objects still have its name. */
	if (current ? released && released->hash == object->member.hash
		    : placement->has_current_objects)
		return object->binding;
	return site_access_limit(work, object->key, object->binding,
				 released ? released->value : BYTES_LITERAL(""));
}

/* Corrects the count and the sum of the hashes for the people who are withheld. */
static void survey_binding(struct fleet_controller *controller, struct tracked_placement *placement,
			   struct live_object *object, uint64_t *sum)
{
	struct workspace work;
	struct bytes value;

	workspace_init(&work);
	value = control_releasable_binding(controller, &work, placement, object);
	object->is_withheld = value.data != object->binding.data;
	*sum -= object->member.hash;
	if (value.size)
		*sum += member_hash_of_value(&work, object->key, value);
	else
		placement->live_count--;
	controller->has_failed |= work.failed;
	placement->needs_survey |= controller->has_failed;
	workspace_fini(&work);
}

static void name_objects(struct fleet_controller *controller, struct tracked_placement *placement,
			 uint64_t sum)
{
	revision_name(sum, placement->live);
	placement->has_current_objects = !strcmp(placement->live, placement->rollout.current);
	CONTROL_EACH(&controller->objects, struct live_object, object)
	if (object->member.binds_people && !object->member.is_terminating &&
	    !strcmp(object->member.placement, placement->name))
		survey_binding(controller, placement, object, &sum);
	revision_name(sum, placement->live);
}

void control_survey(struct fleet_controller *controller, struct tracked_placement *placement)
{
	const struct live_object *refused = NULL;
	uint64_t sum = 0;

	if (!placement->needs_survey)
		return;
	placement->needs_survey = false;
	placement->next_release_ms = 0;
	placement->live_count = 0;
	placement->has_orphaning = false;
	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		if (strcmp(object->member.placement, placement->name) != 0)
			continue;
		placement->has_orphaning |= object->member.is_orphaning &&
					    !object_kind_has(object->key, KIND_NEVER_DELETED);
		if (object->member.is_terminating)
			continue;
		sum += object->member.hash;
		placement->live_count++;
		if (object->member.refusal &&
		    (!refused || bytes_compare(object->key, refused->key) < 0))
			refused = object;
	}
	name_objects(controller, placement, sum);
	control_find_warning(controller, placement);
	placement->refusal[0] = 0;
	if (refused)
		message_set(placement->refusal,
			    "%.*s %s. Change the object, or label it " PLACEMENT_LABEL "=none",
			    BYTES_ARGS(refused->key), refused->member.refusal);
	else if (placement->live_count > REVISION_OBJECTS_MAX)
		message_set(placement->refusal,
			    "There are %zu objects, and the limit is %d. Split them among several "
			    "Placements",
			    placement->live_count, REVISION_OBJECTS_MAX);
}

/* Each of the following functions returns the phase that prevents the release, or NULL. */

static const char *check_objects(struct fleet_controller *controller, struct workspace *work,
				 struct tracked_placement *placement,
				 const struct fleet_revision *current)
{
	struct bytes key = workspace_format(work, "namespaces/%s", placement->name);
	const struct live_object *namespace = control_find_object(controller, key);
	char *message = placement->obstacle_message;

	if (current && revision_find(current, key) &&
	    (!namespace || namespace->member.is_terminating)) {
		message_set(
			message,
			"The namespace %s was deleted, and the sites keep their objects. Create it "
			"again, or delete the Placement and run kedge fleet remove PLACEMENT "
			"--site NAME",
			placement->name);
		return "NamespaceDeleted";
	}
	if (!placement->live_count && !placement->rollout.current[0]) {
		message_set(message,
			    "There is nothing to deliver. Create the namespace %s, or label "
			    "objects " PLACEMENT_LABEL "=%s",
			    placement->name, placement->name);
		return "NoObjects";
	}
	message_set(message,
		    "The objects have changed. A revision is made when they have been unchanged "
		    "for %lld s",
		    (long long)(controller->config.quiet_ms / 1000));
	if (llabs(controller->now_ms - placement->changed_ms) < controller->config.quiet_ms ||
	    placement->has_orphaning)
		return "Collecting";
	return NULL;
}

/* The watch may lag, so a scan confirms that the cache is one state of the store. */
static const char *verify_and_save(struct fleet_controller *controller,
				   struct tracked_placement *placement)
{
	int64_t revision;

	if (!placement->is_verified && !placement->refusal[0]) {
		revision = control_scan(controller, false);
		placement->is_verified = !controller->has_failed && !placement->needs_survey &&
					 control_save_revision(controller, placement, revision);
	}
	if (!placement->refusal[0])
		return placement->is_verified && !placement->is_adopting ? NULL : "Collecting";
	TEXT_SET(placement->obstacle_message, placement->refusal);
	return "Refused";
}

/* Adds conditions, so that no other Placement can claim an object before the release. */
static const char *check_claims(struct fleet_controller *controller,
				struct tracked_placement *placement,
				const struct fleet_revision *next, struct txn_draft *draft)
{
	for (struct tracked_placement *other = controller->placements; other; other = other->next) {
		const struct fleet_revision *theirs;

		if (other == placement || !other->spec_revision || fleet_mistake(TWO_OWNERS))
			continue;
		if (draft->condition_count < FLEET_READ_RANGES_MAX)
			txn_draft_require(draft, control_rollout_key(draft->work, other),
					  other->rollout_revision);
		theirs = control_revision(controller, other, other->rollout.current);
		for (size_t i = 0; theirs && i < next->count; i++) {
			if (!revision_find(theirs, next->objects[i].key))
				continue;
			message_set(placement->obstacle_message,
				    "%.*s is still part of the current revision of the Placement "
				    "%s. See kedge fleet status %s",
				    BYTES_ARGS(next->objects[i].key), other->name, other->name);
			return "Conflict";
		}
	}
	return NULL;
}

static bool is_approved(const struct tracked_placement *placement)
{
	return placement->rollout.is_pending_approved &&
	       !strcmp(placement->rollout.pending, placement->live);
}

static struct removals find_removals(struct workspace *work,
				     const struct tracked_placement *placement,
				     const struct fleet_revision *current,
				     const struct fleet_revision *next)
{
	struct removals removals = removals_between(work, current ? current : &revision_empty, next,
						    placement->rollout.uninstalling);

	removals.needs_approval |= !current;
	if (!current)
		TEXT_SET(
			removals.message,
			"may remove objects, but the previous revision cannot be read to find out");
	return removals;
}

static const char *check_removals(struct fleet_controller *controller, struct workspace *work,
				  struct tracked_placement *placement,
				  const struct removals *removals)
{
	struct rollout rollout = placement->rollout;
	bool is_pending = !strcmp(rollout.pending, placement->live);

	if (fleet_mistake(PRUNE_UNAPPROVED) || is_approved(placement) || !removals->needs_approval)
		return NULL;
	message_set(placement->obstacle_message,
		    "Revision %s %s. To release it, run: kedge fleet approve %s", placement->live,
		    removals->message, placement->name);
	TEXT_SET(rollout.pending, placement->live);
	rollout.is_pending_approved = false;
	if (!is_pending)
		control_save_rollout(controller, placement, &rollout,
				     &(struct txn_draft){.work = work});
	return "NeedsApproval";
}

/* Once its hook has passed, an uninstall may take several revisions that only remove objects. */
static bool continues_uninstall(const struct rollout *rollout, const struct removals *removals)
{
	const struct hook_log *log = &rollout->hooks;
	const struct hook_run *run = log->count ? &log->runs[log->count - 1] : NULL;
	bool continues = run && run->cause == CAUSE_DELETE && run->release == rollout->uninstalling;

	for (size_t i = 0; continues && i < removals->next->count; i++) {
		const struct revision_object *new = &removals->next->objects[i];
		const struct revision_object *old = revision_find(removals->previous, new->key);

		continues = old && old->hash == new->hash;
	}
	return continues;
}

/* Whether the next revision is a later step of the Helm upgrade that made the current one. */
static bool continues_operation(const struct rollout *rollout, const struct removals *removals)
{
	const struct hook_log *log = &rollout->hooks;
	const struct revision_object *hook = NULL;

	if (log->count && hook_log_end(log) == rollout->sequence)
		hook = revision_find_identity(removals->previous,
					      log->runs[log->count - 1].identity);
	return (hook && hook->facts.prepares_upgrade) ||
	       (rollout->current[0] &&
		hook_steps_differ_only_in_hooks(removals->previous, removals->next) &&
		!rollback_find_preparation(removals->previous, removals->next));
}

static const char *release(struct fleet_controller *controller, struct tracked_placement *placement,
			   struct removals *removals, struct txn_draft *draft)
{
	struct bytes key = control_revision_key(draft->work, placement, placement->live);
	const struct kv *header = control_get(controller, draft->work, &key, 1, 0);
	struct rollout rollout = placement->rollout;

	assert(placement->is_verified && !placement->is_adopting && !placement->refusal[0]);
	/* Invariants 7 and 10: removals are released only with their approval. */
	fleet_assert(!removals->needs_approval || is_approved(placement));
	/* Another controller may have deleted the revision as unused. */
	if (!header ||
	    (placement->live_count && (!header->mod_revision || slice_is(header->value, "0")))) {
		placement->is_verified = false;
		return "Collecting";
	}
	txn_draft_require(draft, key, header->mod_revision);
	if (!strcmp(rollout.urgent, rollout.current) && continues_operation(&rollout, removals))
		TEXT_SET(rollout.urgent, placement->live);
	rollout_release(&rollout, placement->live);
	/* After a restore of the hub, sites may have the next numbers of a counter. */
	if (rollout.sequence < controller->now_ms)
		rollout.sequence = controller->now_ms;
	lineage_add(&rollout.lineage, rollout.sequence);
	removals->sequence = rollout.sequence;
	control_record_removals(controller, placement, removals,
				is_approved(placement) || rollout.uninstalling, draft);
	if (!continues_uninstall(&rollout, removals))
		rollout.uninstalling = removals->uninstalling;
	hook_log_note_uninstalls(&rollout.hooks, removals->previous, removals->next);
	if (!control_save_rollout(controller, placement, &rollout, draft))
		return "Collecting";
	log_info("fleet: released a revision", LOG_STRING("placement", placement->name),
		 LOG_STRING("revision", placement->live),
		 LOG_INT("objects", (int64_t)placement->live_count));
	return NULL;
}

static void log_leftovers(const struct tracked_placement *placement,
			  const struct fleet_revision *previous, const struct fleet_revision *next)
{
	for (size_t i = 0; i < previous->count; i++) {
		struct bytes key = previous->objects[i].key;

		if (object_kind_has(key, KIND_NEVER_DELETED) && !revision_find(next, key))
			log_warn("fleet: the sites keep an object that left the Placement, because "
				 "its kind is never deleted",
				 LOG_STRING("placement", placement->name), LOG_BYTES("key", key));
	}
}

/* The objects are those of the current revision again, so an approval no longer applies. */
static void drop_pending(struct fleet_controller *controller, struct workspace *work,
			 struct tracked_placement *placement)
{
	struct rollout rollout = placement->rollout;

	rollout.pending[0] = 0;
	rollout.is_pending_approved = false;
	if (placement->rollout.pending[0])
		control_save_rollout(controller, placement, &rollout,
				     &(struct txn_draft){.work = work});
}

static const char *try_release(struct fleet_controller *controller, struct workspace *work,
			       struct tracked_placement *placement)
{
	const struct fleet_revision *current =
		control_revision(controller, placement, placement->rollout.current);
	bool is_current = !strcmp(placement->live, placement->rollout.current);
	struct txn_draft draft = {.work = work};
	const struct fleet_revision *next;
	struct removals removals;
	const char *obstacle;

	if (is_current && current) {
		drop_pending(controller, work, placement);
		return NULL;
	}
	TEXT_SET(placement->obstacle_message, "The objects have changed, but spec.paused is true");
	if (placement->spec.is_paused)
		return "Paused";
	if ((obstacle = check_objects(controller, work, placement, current)) ||
	    (obstacle = verify_and_save(controller, placement)))
		return obstacle;
	next = control_revision(controller, placement, placement->live);
	if (!next) {
		placement->is_verified = false;
		return "Collecting";
	}
	if (is_current || (obstacle = check_claims(controller, placement, next, &draft)))
		return obstacle;
	removals = find_removals(work, placement, current, next);
	if ((obstacle = check_removals(controller, work, placement, &removals)))
		return obstacle;
	obstacle = release(controller, placement, &removals, &draft);
	if (!obstacle && current)
		log_leftovers(placement, current, next);
	return obstacle;
}

/* The client may apply the Placement before its other objects, and the watch may lag. */
static void recheck(struct fleet_controller *controller, struct tracked_placement *placement)
{
	if (!placement->spec.wants_recheck || placement->is_rechecked ||
	    llabs(controller->now_ms - placement->recheck_ms) < controller->config.quiet_ms)
		return;
	placement->is_rechecked = true; /* unless the scan reads a newer Placement */
	control_scan(controller, false);
	control_adopt(controller);
	placement->is_rechecked &= !controller->has_failed;
	placement->next_release_ms = placement->next_status_ms = 0;
}

void control_release(struct fleet_controller *controller, struct tracked_placement *placement)
{
	struct workspace work;

	recheck(controller, placement);
	control_survey(controller, placement);
	if (!placement->spec.stage_count || !control_is_due(controller, placement->next_release_ms))
		return;
	placement->next_release_ms = controller->now_ms + RELEASE_PAUSE_MS;
	workspace_init(&work);
	control_begin_round(controller, &work, placement);
	if (control_keep_addresses(controller, placement)) {
		placement->obstacle = try_release(controller, &work, placement);
	} else {
		placement->obstacle = "Collecting";
		TEXT_SET(placement->obstacle_message,
			 "The addresses of new Services are being checked");
	}
	workspace_fini(&work);
	control_survey(controller, placement); /* the scan may have found changes */
}
