/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/control/control_adoption.h"

#include "shim/base/log.h"
#include "sync/core/rules/api_carrier.h"

#define ADOPTIONS_PER_STEP 256 /* so that deliveries continue meanwhile */

/* What one object lacks. */
struct adoption_plan {
	struct tracked_placement *placement; /* that has the object or gets it; may be NULL */
	const char *label;
	struct bytes hook;
	bool marks_api_service;
};

void control_doubt_adoption(struct fleet_controller *controller)
{
	controller->adoption->is_stale = true;
	for (struct tracked_placement *each = controller->placements; each; each = each->next)
		each->is_adopting = true;
}

static bool may_need_writes(const struct fleet_member *member)
{
	return member->helm.role || member->is_unmarked_api_service;
}

void control_note_member(struct fleet_controller *controller, const struct live_object *object,
			 const struct fleet_member *member)
{
	const struct fleet_member *old = &object->member;

	if (old->helm.role == HELM_RECORD)
		json_object_deln(controller->adoption->summaries, (const char *)object->key.data,
				 object->key.size);
	if (member->hash && member->hash == old->hash &&
	    member->is_terminating == old->is_terminating)
		return;
	if (may_need_writes(old) || may_need_writes(member))
		control_doubt_adoption(controller);
	controller->adoption->is_stale |= old->is_candidate || member->is_candidate;
}

/* --- planning --------------------------------------------------------------------------------- */

/* The Placement that the object itself names. */
static const char *home_of(const struct fleet_member *member)
{
	return member->placement[0] ? member->placement : member->excluded_from;
}

/* The sites of an older Placement may have their own copies of what it did not deliver. */
static bool may_adopt(const struct tracked_placement *placement)
{
	return !placement->rollout.current[0] || placement->rollout.has_whole_releases ||
	       placement->spec.adopts_releases;
}

/* Returns why no site will get the object. */
static enum member_omission plan_membership(const struct fleet_member *member,
					    struct adoption_plan *plan)
{
	bool is_at_home;

	if (!plan->placement || !plan->placement->spec_revision)
		return OMISSION_UNPLACED;
	if (member->omission && !member->is_unmarked_api_service)
		return member->omission;
	is_at_home = !strcmp(home_of(member), plan->placement->name);
	if (is_at_home && !member->is_unmarked_api_service)
		return OMISSION_NONE;
	if (!may_adopt(plan->placement))
		return OMISSION_NOT_ADOPTED;
	plan->label = is_at_home ? NULL : plan->placement->name;
	plan->marks_api_service = member->is_unmarked_api_service;
	return OMISSION_NONE;
}

/* Also updates the object's warning.  Returns whether there is something to write. */
static bool plan_object(const struct helm_records *records, struct live_object *object,
			struct adoption_plan *plan)
{
	struct fleet_member *member = &object->member;
	struct helm_finding finding;

	*plan = (struct adoption_plan){0};
	member->warning.omission = OMISSION_NONE;
	if (!member->is_candidate || member->is_terminating)
		return false;
	finding = control_helm_find(records, object);
	plan->placement =
		control_find_placement(records->controller, bytes_of_string(home_of(member)));
	if (!plan->placement && !member->has_label)
		plan->placement = control_find_placement(records->controller, finding.namespace);
	if (plan->placement)
		plan->placement->has_helm_given_up |= finding.is_given_up;
	member->warning.omission = plan_membership(member, plan);
	if (member->warning.omission == OMISSION_UNPLACED && member->is_of_flux)
		member->warning.omission = OMISSION_NONE;
	TEXT_SET(member->warning.placement, plan->placement ? plan->placement->name : "");
	/* In an older Placement, the hooks of past operations stay as they were delivered. */
	if (!plan->placement || may_adopt(plan->placement) || finding.is_running ||
	    member->helm.operation) {
		plan->hook = finding.annotation;
		if (finding.is_abandoned)
			plan->label = "none";
	}
	return plan->label || plan->hook.size || plan->marks_api_service;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void set_label(struct stored_edit *edit, const char *value)
{
	const struct column_id id = {edit->type.metadata_layout, BYTES_LITERAL("metadata"),
				     BYTES_LITERAL("labels"), PART_ENTRY,
				     BYTES_LITERAL(PLACEMENT_LABEL)};
	struct bytes entry =
		edit->type.format == OBJECT_PROTO
			? stored_map_entry(edit->work, METADATA_LABELS, PLACEMENT_LABEL,
					   bytes_of_string(value))
			: workspace_format(edit->work, "\"" PLACEMENT_LABEL "\":\"%s\"", value);

	for (size_t i = 0; i < edit->count; i++)
		if (column_id_equal(&edit->columns[i].id, &id))
			edit->columns[i] = edit->columns[--edit->count];
	stored_edit_add(edit, &(struct column){id, entry});
}

static struct bytes apply_plan(struct workspace *work, struct bytes value,
			       const struct adoption_plan *plan)
{
	struct stored_object object;
	struct stored_edit edit;

	stored_open(work, value, &object);
	edit = stored_edit_copy(work, &object);
	if (plan->label)
		set_label(&edit, plan->label);
	if (plan->hook.size)
		stored_edit_annotate(&edit, HELM_HOOK_ANNOTATION, plan->hook);
	if (plan->marks_api_service)
		stored_edit_annotate(&edit, API_CARRIER_ANNOTATION, BYTES_LITERAL("true"));
	return stored_edit_finish(&edit);
}

static enum fleet_commit_result write_object(struct fleet_controller *controller,
					     struct workspace *work,
					     const struct live_object *object,
					     const struct adoption_plan *plan)
{
	struct bytes key = control_object_key(work, object->key);
	const struct kv *kv = control_get(controller, work, &key, 1, 0);
	const char *home = home_of(&object->member);
	struct txn_draft draft = {.work = work};
	struct fleet_commit commit;

	if (!kv || kv->mod_revision != object->mod_revision) {
		fleet_controller_notify(controller, key);
		return FLEET_CONFLICT;
	}
	txn_draft_require(&draft, key, object->mod_revision);
	if (plan->placement)
		control_fence(&draft, plan->placement);
	if (home[0] && !control_find_placement(controller, bytes_of_string(home)))
		txn_draft_require(
			&draft, workspace_format(work, FLEET_OBJECTS PLACEMENT_KEYS "%s", home), 0);
	txn_draft_put(&draft, key, apply_plan(work, kv->value, plan));
	commit = txn_draft_finish(&draft);
	control_commit(controller, work, &commit, 1);
	for (size_t i = 0; commit.result != FLEET_FAILED && i < draft.condition_count; i++)
		fleet_controller_notify(controller, draft.conditions[i].key);
	if (commit.result == FLEET_COMMITTED && plan->label)
		log_info("fleet: labeled an object of a Helm release",
			 LOG_BYTES("key", object->key), LOG_STRING("placement", plan->label));
	return commit.result;
}

/* Plans for all objects, and writes up to `writes_max`.  Returns whether any needed a write. */
static bool run_pass(struct fleet_controller *controller, size_t writes_max)
{
	struct workspace work, object_work;
	struct helm_records records;
	struct adoption_plan plan;
	bool has_plans = false;

	workspace_init(&work);
	records = control_helm_records(controller, &work);
	for (struct tracked_placement *each = controller->placements; each; each = each->next)
		each->is_adopting = each->has_helm_given_up = false;
	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		if (!plan_object(&records, object, &plan))
			continue;
		has_plans = true;
		if (plan.placement)
			plan.placement->is_adopting = true;
		if (!writes_max || work.failed)
			continue;
		writes_max--;
		workspace_init(&object_work);
		if (write_object(controller, &object_work, object, &plan) == FLEET_FAILED)
			controller->adoption->retry_ms = controller->now_ms + CONTROL_RETRY_MS;
		workspace_fini(&object_work);
	}
	controller->has_failed |= work.failed;
	workspace_fini(&work);
	return has_plans;
}

void control_review_adoption(struct fleet_controller *controller)
{
	run_pass(controller, 0);
}

void control_adopt(struct fleet_controller *controller)
{
	struct fleet_adoption *adoption = controller->adoption;
	bool is_retry = adoption->retry_ms && control_is_due(controller, adoption->retry_ms);
	bool has_plans;

	if (controller->has_failed || (!adoption->is_stale && !is_retry))
		return;
	adoption->retry_ms = 0;
	has_plans = run_pass(controller, 0);
	if (has_plans) {
		/* The watch may lag, so the cache can have a hook without its record. */
		control_scan(controller, false);
		run_pass(controller, ADOPTIONS_PER_STEP);
		control_refresh_keys(controller, 0);
		has_plans = run_pass(controller, 0);
	}
	adoption->is_stale = controller->has_failed || (has_plans && !adoption->retry_ms);
	for (struct tracked_placement *each = controller->placements; each; each = each->next)
		control_find_warning(controller, each);
}
