/* SPDX-License-Identifier: Apache-2.0 */
/* control_prepare.c - reads what the plan for one site needs, and checks whether it is blocked. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_admission.h"
#include "sync/fleet/control/control_checks.h"
#include "sync/fleet/control/control_claims.h"
#include "sync/fleet/control/control_fields.h"
#include "sync/fleet/control/control_hooks.h"
#include "sync/fleet/control/control_rebase.h"
#include "sync/fleet/control/control_removals.h"
#include "sync/fleet/control/control_rollback.h"
#include "sync/fleet/control/control_upgrade.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/object_kind.h"

struct site_delivery control_delivery(const struct fleet_controller *controller,
				      const struct site_slot *slot, const struct site_view *view)
{
	return (struct site_delivery){
		.rules = controller->config.rules,
		.site = slot->site->name,
		.placement = slot->placement->name,
		.values = view->values,
		.replaces_existing = slot->placement->spec.replaces_existing,
		.was_healthy = control_health_of(slot) == OBJECT_READY,
		.failed_job = slot->jobs.worst > JOB_RUNNING ? slot->jobs.identity : 0,
		.receipt = slot->receipt,
		.stored_receipt = control_receipt_in(view, slot->placement->name),
		.txn_objects_max = controller->config.txn_objects_max,
		.now_ms = controller->now_ms,
	};
}

/* The base has the object only for its deletion, but a later release has added it again. */
static bool has_returned(const struct site_delivery *delivery, const struct site_change *change)
{
	return delivery->recovering && change->old && change->new &&
	       change->old->hash != change->new->hash &&
	       !object_kind_has(change->key, KIND_RUNS_ONCE) &&
	       !revision_find(delivery->recovering, change->key) && !fleet_mistake(LOST_VALUE);
}

static bool read_twins(struct fleet_controller *controller, struct workspace *work,
		       const struct site_slot *slot, struct site_delivery *delivery)
{
	size_t count = delivery->changes.count, from = 0;
	struct site_change *changes;
	const struct kv *kvs;
	struct bytes *keys;

	if (delivery->receipt.applying[0]) {
		from = (uint64_t)delivery->receipt.progress < count
			       ? (size_t)delivery->receipt.progress
			       : count;
		count = count - from < delivery->txn_objects_max ? count - from
								 : delivery->txn_objects_max;
	}
	delivery->read_end = from + count;
	keys = workspace_array(work, count, sizeof(*keys));
	if (work->failed)
		return false;
	changes = delivery->changes.list + from;
	for (size_t i = 0; i < count; i++)
		keys[i] = site_twin_key(work, delivery->site, changes[i].key);
	kvs = control_get(controller, work, keys, count, 0);
	for (size_t i = 0; kvs && i < count; i++) {
		changes[i].twin = kvs[i];
		changes[i].is_recovery = delivery->recovering && changes[i].new &&
					 (changes[i].new->facts.is_hook ||
					  revision_find(delivery->recovering, changes[i].key));
		changes[i].has_returned = has_returned(delivery, &changes[i]);
		changes[i].is_foreign =
			control_is_foreign(controller, slot->placement, &changes[i]);
		/* An object that comes from another Placement is updated from that version. */
		if (changes[i].kind == CHANGE_OBJECT && !changes[i].before.size &&
		    kvs[i].mod_revision && !changes[i].is_foreign && !changes[i].is_recovery &&
		    delivery->receipt.request != REQUEST_RESET)
			changes[i].before =
				control_released_version(controller, slot->site, &changes[i]);
	}
	control_permit_changes(controller, work, slot->placement, delivery);
	control_omit_hooks(delivery);
	return kvs != NULL;
}

static void forget_removed_jobs(struct job_list *awaited, const struct fleet_revision *target)
{
	for (uint32_t i = awaited->count; i--;)
		if (!revision_find_identity(target, awaited->ids[i]))
			job_list_remove(awaited, awaited->ids[i]);
}

static bool prepare_changes(struct fleet_controller *controller, struct workspace *work,
			    struct site_slot *slot, struct site_delivery *delivery, char *message)
{
	const struct receipt *receipt = &delivery->receipt;

	forget_removed_jobs(&delivery->receipt.awaited, delivery->target);
	delivery->changes = site_changes_between(work, delivery->base, delivery->target,
						 receipt->request == REQUEST_RESET);
	if (!read_twins(controller, work, slot, delivery))
		return false;
	slot->has_bad_value = !control_render_fields(controller, work, slot, delivery, message);
	slot->is_unvalidated = receipt->fields && !controller->config.store->validate;
	return !slot->has_bad_value && control_expand_claims(controller, work, delivery, message) &&
	       control_admit(controller, work, delivery->target, delivery) &&
	       control_check_site(controller, work, slot, delivery, message);
}

/* A missed hook may have run beside objects that never suited the site.  If the destination
 * corrects them, the site leaves them out. */
static bool prepare_step(struct fleet_controller *controller, struct workspace *work,
			 struct site_slot *slot, struct site_delivery *delivery, char *message)
{
	struct site_delivery direct = *delivery, on_base = *delivery;

	if (!control_route_hooks(controller, work, slot->placement, delivery, message))
		return false;
	if (prepare_changes(controller, work, slot, delivery, message))
		return true;
	if (!slot->is_incompatible || !delivery->is_intermediate)
		return false;
	slot->is_incompatible = false;
	on_base.keeps_base = true;
	*delivery = on_base;
	return prepare_changes(controller, work, slot, &direct, message) &&
	       control_route_hooks(controller, work, slot->placement, delivery, message) &&
	       prepare_changes(controller, work, slot, delivery, message);
}

/* The receipt of a new site has no sequence while the site runs its install hooks. */
static const struct fleet_revision *find_destination(struct fleet_controller *controller,
						     const struct site_slot *slot,
						     const struct site_delivery *delivery)
{
	const struct fleet_revision *current = NULL;

	if (delivery->receipt.applying[0] && !delivery->receipt.sequence)
		current = control_revision(controller, slot->placement,
					   slot->placement->rollout.current);
	return current ? current : delivery->target;
}

bool control_find_revisions(struct fleet_controller *controller, const struct site_slot *slot,
			    const struct receipt *receipt, struct site_delivery *delivery)
{
	delivery->base = control_revision(controller, slot->placement, receipt->revision);
	delivery->target = control_revision(controller, slot->placement, delivery->revision);
	if (receipt->recovering)
		delivery->recovering =
			control_revision_since(controller, slot->placement, receipt->recovering);
	if (!delivery->base && receipt->request == REQUEST_RESET)
		delivery->base = &revision_empty;
	return delivery->base && delivery->target;
}

static bool prepare(struct fleet_controller *controller, struct workspace *work,
		    struct site_slot *slot, struct site_delivery *delivery, char *message)
{
	const struct receipt *receipt = &delivery->receipt;

	if (!control_find_revisions(controller, slot, receipt, delivery)) {
		message_set(message,
			    "The site has revision %s, which the hub does not know. If the hub was "
			    "restored from a backup, run: kedge fleet recover. If the site was, "
			    "run: kedge fleet reset %s --site %s",
			    delivery->base ? delivery->revision : receipt->revision,
			    delivery->placement, delivery->site);
		return false;
	}
	delivery->destination = find_destination(controller, slot, delivery);
	if (receipt->applying[0] || !delivery->revision[0])
		return prepare_changes(controller, work, slot, delivery, message);
	return prepare_step(controller, work, slot, delivery, message);
}

bool control_prepare(struct fleet_controller *controller, struct workspace *work,
		     struct site_slot *slot, struct rollout_target target,
		     struct site_delivery *delivery)
{
	char message[FLEET_MESSAGE_BYTES] =
		"The site's objects are too large for the controller, or one of them is malformed";

	delivery->revision = target.revision;
	delivery->sequence = target.sequence;
	delivery->values.upgrade_window = control_upgrade_window(slot, target.revision);
	if (!target.revision[0])
		delivery->receipt.request = REQUEST_REMOVE;
	if (prepare(controller, work, slot, delivery, message) && !work->failed)
		return !controller->has_failed;
	if (control_excuse_size(controller) || !controller->has_failed)
		control_block(slot, message[0] ? message : NULL);
	return false;
}

void control_rehearse(struct fleet_controller *controller, struct site_slot *slot,
		      const struct site_view *view)
{
	const struct rollout *rollout = &slot->placement->rollout;
	const struct receipt *receipt = &slot->receipt;
	struct rollout_target target = {rollout->current, rollout->sequence};
	struct site_delivery delivery = control_delivery(controller, slot, view);
	struct workspace work;
	struct site_plan plan;

	if (slot->stage == PLACEMENT_NO_STAGE || slot->is_excluded ||
	    control_needs_recovery(slot) || !rollout->current[0])
		return;
	if (receipt->applying[0])
		target.revision = receipt->applying;
	else if (control_must_roll_back(slot))
		target = (struct rollout_target){slot->rollback.revision, receipt->sequence};
	else if (!receipt_is_answered(receipt) ||
		 (control_has_rejected(slot) && !receipt->request) ||
		 (!strcmp(receipt->revision, rollout->current) && !control_needs_refresh(slot) &&
		  !control_has_new_fields(slot)))
		return;
	workspace_init(&work);
	if (control_prepare(controller, &work, slot, target, &delivery) && receipt->applying[0]) {
		/* Only the next change can block a delivery that has begun. */
		delivery.txn_objects_max = 1;
		site_plan_make(&work, &delivery, &plan);
		if (plan.kind == PLAN_BLOCKED)
			control_block(slot, plan.message);
	}
	workspace_fini(&work);
}
