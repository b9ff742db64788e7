/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/commands.h"

#include "sync/fleet/control/control_adoption.h"
#include "sync/fleet/objects/object_kind.h"

#include <stdlib.h>

#define ATTEMPTS_MAX 5 /* against concurrent writes of the running controller */

static bool load(struct fleet_controller *controller, char *message)
{
	message[0] = 0;
	fleet_controller_reload(controller);
	control_catch_up(controller);
	if (controller->sites.count)
		control_review_adoption(controller);
	for (struct tracked_placement *placement = controller->placements; placement;
	     placement = placement->next) {
		control_survey(controller, placement);
		control_count(controller, placement);
	}
	return !controller->has_failed;
}

static struct tracked_placement *load_placement(struct fleet_controller *controller,
						const char *name, char *message)
{
	struct tracked_placement *placement;

	if (!load(controller, message))
		return NULL;
	placement = control_find_placement(controller, bytes_of_string(name));
	if (!placement)
		message_set(message,
			    "there is no such Placement. Run kedge fleet status to list them");
	return placement;
}

static struct site_slot *load_slot(struct fleet_controller *controller, const char *name,
				   char *message)
{
	const struct tracked_placement *placement = load_placement(controller, name, message);

	if (!placement)
		return NULL;
	if (placement->slot_count)
		return placement->slots[0];
	message_set(message, "%s",
		    controller->sites.count
			    ? "the Placement does not select the site, and the site has no objects "
			      "from it"
			    : "there is no such site. Run kubectl get sites to list them");
	return NULL;
}

/* --- reports ---------------------------------------------------------------------------------- */

static json_t *report_placement(const struct tracked_placement *placement)
{
	const json_t *object = placement->spec.object, *stored = json_object_get(object, "status");
	json_t *status = json_is_object(stored) ? json_deep_copy(stored) : json_object();
	bool is_current = object_json_integer(status, "observedGeneration") ==
				  object_json_integer(object, "metadata.generation") &&
			  object_json_is(status, "observedRevision", placement->live);

	json_object_set_new(status, "name", json_string(placement->name));
	json_object_set_new(status, "upToDate", json_boolean(is_current || !object));
	if (!object && placement->spec.problem[0])
		json_object_update_new(status, json_pack("{ss ss}", "phase", "Invalid", "message",
							 placement->spec.problem));
	else if (!object)
		json_object_update_new(
			status,
			json_pack(
				"{ss ss ss}", "phase", "Deleted", "revision",
				placement->rollout.current, "message",
				"The Placement was deleted. Sites keep its "
				"objects until you run kedge fleet remove PLACEMENT --site NAME"));
	return status;
}

json_t *fleet_report_placements(struct fleet_controller *controller, const char *name,
				char ret_message[FLEET_MESSAGE_BYTES])
{
	json_t *list;

	if (name ? !load_placement(controller, name, ret_message) : !load(controller, ret_message))
		return NULL;
	list = json_array();
	for (struct tracked_placement *placement = controller->placements; placement;
	     placement = placement->next)
		if (!name || !strcmp(name, placement->name))
			json_array_append_new(list, report_placement(placement));
	return list;
}

/* NULL for an object that is ready and unchanged. */
static json_t *report_object(struct fleet_controller *controller, struct workspace *work,
			     const struct site_slot *slot, const struct revision_object *object,
			     struct bytes twin)
{
	json_t *fields = json_array(), *json = twin.size ? stored_json(twin) : NULL;
	bool is_modified = object_is_modified(
		work, object->key, revision_as_delivered(work, object, twin), twin, fields);
	struct object_health health =
		json ? control_judge(controller, slot->placement, slot->site->name, json)
		     : (struct object_health){0};
	bool is_unknown = twin.size && !json && !object_kind_has(object->key, KIND_NO_STATUS);
	const char *state = is_unknown ? "Unknown" : object_health_name(health.state);
	json_t *report = NULL;

	if (is_unknown)
		TEXT_SET(health.reason, "the hub cannot decode the object");
	if (is_modified || is_unknown || health.state != OBJECT_READY)
		report = json_pack("{ss% ss ss sb sO}", "key", object->key.data, object->key.size,
				   "health", twin.size ? state : "Missing", "reason", health.reason,
				   "modified", is_modified, "fields", fields);
	json_decref(fields);
	json_decref(json);
	return report;
}

static json_t *report_objects(struct fleet_controller *controller, const struct site_slot *slot)
{
	const struct fleet_revision *revision =
		control_revision(controller, slot->placement, slot->receipt.revision);
	json_t *list = json_array();

	for (size_t i = 0; revision && i < revision->count; i++) {
		struct workspace work;
		const struct kv *kv;
		struct bytes key;

		workspace_init(&work);
		key = site_twin_key(&work, slot->site->name, revision->objects[i].key);
		kv = control_get(controller, &work, &key, 1, 0);
		if (kv)
			json_array_append_new(list,
					      report_object(controller, &work, slot,
							    &revision->objects[i], kv->value));
		workspace_fini(&work);
	}
	return list;
}

static int by_creation(const void *a, const void *b)
{
	int64_t x = ((const struct kv *)a)->mod_revision, y = ((const struct kv *)b)->mod_revision;

	return (x > y) - (x < y);
}

/* Without the fields that would keep `kubectl apply` from accepting the copy. */
static json_t *recoverable_copy(const struct kv *kv)
{
	static const char *const fields[] = {"uid", "resourceVersion", "generation",
					     "creationTimestamp"};
	json_t *object = stored_json(kv->value), *metadata = json_object_get(object, "metadata");

	json_object_del(object, "status");
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
		json_object_del(metadata, fields[i]);
	return object;
}

/* The saved copies, the oldest first: as their keys in the store, or as objects if there is room
 * for a message about a copy that cannot be decoded. */
static json_t *list_replaced(struct fleet_controller *controller, const char *name, char *message)
{
	struct range_result *result;
	json_t *list = json_array();
	struct workspace work;
	struct range_op range;

	workspace_init(&work);
	range = control_prefix(&work, workspace_format(&work, FLEET_REPLACED "%s/%s/", name,
						       controller->config.only_site));
	range.keys_only = !message;
	result = control_read(controller, &work, &range, 1);
	if (result && result->kv_count)
		qsort(result->kvs, result->kv_count, sizeof(*result->kvs), by_creation);
	for (size_t i = 0; result && i < result->kv_count; i++) {
		const struct kv *kv = &result->kvs[i];
		const char *key = (const char *)kv->key.data;
		json_t *item = message ? recoverable_copy(kv) : json_stringn(key, kv->key.size);

		if (message && !item)
			message_set(message, "the copy %.*s is encrypted or malformed",
				    (int)kv->key.size, key);
		json_array_append_new(list, item);
	}
	workspace_fini(&work);
	return list;
}

static json_t *unless_failed(const struct fleet_controller *controller, json_t *report)
{
	if (!controller->has_failed)
		return report;
	json_decref(report);
	return NULL;
}

/* Only the running controller validates values, so its finding is taken from the Site's label. */
static void adopt_block(struct site_slot *slot)
{
	const json_t *problems = object_json_at(slot->placement->spec.object, "status.problems");
	char label[FLEET_MESSAGE_BYTES];
	const char *state;

	message_set(label, PLACEMENT_STATE_LABEL "%s", slot->placement->name);
	state = json_string_value(json_object_get(slot->site->labels, label));
	if ((slot->state != DELIVERY_WAITING && slot->state != DELIVERY_SCHEDULED) ||
	    !slot->is_unvalidated || !state || strcmp(state, "Blocked") != 0)
		return;
	slot->state = DELIVERY_BLOCKED;
	control_block(slot, "The fleet API server finds that an object does not suit the site's "
			    "values or its Kubernetes version");
	for (size_t i = 0; i < json_array_size(problems); i++)
		if (object_json_is(json_array_get(problems, i), "site", slot->site->name))
			control_block(slot,
				      object_json_text(json_array_get(problems, i), "message"));
}

json_t *fleet_report_site(struct fleet_controller *controller, const char *name,
			  char ret_message[FLEET_MESSAGE_BYTES])
{
	struct site_slot *slot = load_slot(controller, name, ret_message);
	char message[FLEET_MESSAGE_BYTES] =
		"The Placement does not select the site, which keeps its objects";
	const struct tracked_placement *placement;
	bool is_selected;
	json_t *report;

	if (!slot)
		return NULL;
	adopt_block(slot);
	control_explain(controller, slot);
	placement = slot->placement;
	is_selected = slot->stage != PLACEMENT_NO_STAGE;
	if (is_selected)
		control_describe(controller, slot, message);
	else if (slot->receipt.request == REQUEST_REMOVE)
		message_set(message, "The objects are removed when the site answers");
	report = json_pack(
		"{ss ss ss ss ss ss ss sb so so}", "name", name, "site", slot->site->name, "state",
		is_selected ? delivery_state_names[slot->state] : "Unselected", "message", message,
		"stage", is_selected ? placement->spec.stages[slot->stage].name : "", "revision",
		slot->receipt.revision, "currentRevision", placement->rollout.current, "upToDate",
		!is_selected || !strcmp(placement->live, placement->rollout.current), "objects",
		report_objects(controller, slot), "replaced",
		list_replaced(controller, name, NULL));
	control_add_unjudged(placement, report);
	return unless_failed(controller, report);
}

json_t *fleet_report_replaced(struct fleet_controller *controller, const char *name,
			      char ret_message[FLEET_MESSAGE_BYTES])
{
	json_t *items;

	ret_message[0] = 0;
	controller->has_failed = false;
	items = unless_failed(controller, list_replaced(controller, name, ret_message));
	/* Copies outlast their Placement, but a misspelled name must not look like "no copies". */
	if (items &&
	    (json_array_size(items) || ret_message[0] || load_slot(controller, name, ret_message)))
		return json_pack("{ss ss so}", "apiVersion", "v1", "kind", "List", "items", items);
	json_decref(items);
	return NULL;
}

/* --- approvals -------------------------------------------------------------------------------- */

/* Returns the revision that the approval is for, or NULL if nothing waits for one. */
static const char *add_approval(const struct tracked_placement *placement, struct rollout *rollout,
				char *message)
{
	if (!strcmp(rollout->pending, placement->live) && !rollout->is_pending_approved) {
		rollout->is_pending_approved = true;
		message_set(message, "Approved the removals of revision %s", rollout->pending);
		return rollout->pending;
	}
	if (strcmp(rollout->current, placement->live) != 0)
		return NULL;
	for (size_t i = 0; i < rollout->stage_count && i < placement->spec.stage_count; i++) {
		struct rollout_stage *stage = &rollout->stages[i];

		if (rollout_has_passed(rollout, i))
			continue;
		if (!placement->spec.stages[i].needs_approval || stage->is_approved ||
		    strcmp(stage->name, placement->spec.stages[i].name) != 0)
			return NULL;
		stage->is_approved = true;
		message_set(message, "Approved stage %s for revision %s", stage->name,
			    rollout->current);
		return rollout->current;
	}
	return NULL;
}

/* The objects need not have been released yet, so that the command can follow their change. */
static const char *add_urgency(const struct tracked_placement *placement, int64_t now_ms,
			       struct rollout *rollout, char *message)
{
	if (!rollout->current[0])
		return NULL;
	TEXT_SET(rollout->urgent, placement->live);
	rollout->urgent_ms = now_ms;
	message_set(message,
		    "Revision %s ignores the hours of maintenance windows. Stages and their "
		    "approvals still apply",
		    rollout->urgent);
	return rollout->urgent;
}

/* The command reads no sites, so it takes the phases from the status. */
static const char *add_skip(const struct tracked_placement *placement, struct rollout *rollout,
			    char *message)
{
	const json_t *status = json_object_get(placement->spec.object, "status");

	if (strcmp(rollout->current, placement->live) != 0 ||
	    !object_json_is(status, "revision", rollout->current))
		return NULL;
	for (size_t i = 0; i < rollout->stage_count; i++) {
		const json_t *shown = json_array_get(json_object_get(status, "stages"), i);
		struct rollout_stage *stage = &rollout->stages[i];

		if ((stage->skips_away && (stage->trusts_silent || !stage->soak_since_ms)) ||
		    !object_json_is(shown, "name", stage->name) ||
		    !object_json_is(shown, "phase", stage_phase_names[STAGE_NEEDS_SITES]))
			continue;
		stage->skips_away = true;
		stage->trusts_silent = stage->soak_since_ms != 0;
		message_set(
			message,
			"Stage %s does not wait for disconnected or frozen sites with revision %s",
			stage->name, rollout->current);
		return rollout->current;
	}
	return NULL;
}

/* The result of one attempt. */
enum attempt { ATTEMPT_DONE, ATTEMPT_REFUSED, ATTEMPT_AGAIN };

static enum attempt try_approve(struct fleet_controller *controller, const char *name,
				const char *revision, enum fleet_approval approval, char *message)
{
	struct tracked_placement *placement = load_placement(controller, name, message);
	struct rollout rollout;
	struct workspace work;
	const char *approved;
	bool is_saved;

	if (!placement)
		return ATTEMPT_REFUSED;
	rollout = placement->rollout;
	if (approval == APPROVE_NOW)
		approved = add_urgency(placement, controller->now_ms, &rollout, message);
	else if (approval == APPROVE_SKIP_AWAY)
		approved = add_skip(placement, &rollout, message);
	else
		approved = add_approval(placement, &rollout, message);
	if (!approved)
		message_set(message, "nothing is waiting for %s. See kedge fleet status %s",
			    approval == APPROVE_SKIP_AWAY ? "disconnected sites" : "approval",
			    name);
	else if (revision && strcmp(revision, approved) != 0)
		message_set(message, "revision %s is waiting for approval, not %s", approved,
			    revision);
	if (!approved || (revision && strcmp(revision, approved) != 0))
		return ATTEMPT_REFUSED;
	workspace_init(&work);
	is_saved = control_save_rollout(controller, placement, &rollout,
					&(struct txn_draft){.work = &work});
	workspace_fini(&work);
	return is_saved ? ATTEMPT_DONE : ATTEMPT_AGAIN;
}

static bool conclude(enum attempt attempt, char *message)
{
	if (attempt == ATTEMPT_AGAIN)
		message_set(message, "the store did not accept the write. Try again");
	return attempt == ATTEMPT_DONE;
}

bool fleet_approve(struct fleet_controller *controller, const char *name, const char *revision,
		   enum fleet_approval approval, char ret_message[FLEET_MESSAGE_BYTES])
{
	enum attempt attempt = ATTEMPT_AGAIN;

	for (int i = 0; i < ATTEMPTS_MAX && attempt == ATTEMPT_AGAIN; i++)
		attempt = try_approve(controller, name, revision, approval, ret_message);
	return conclude(attempt, ret_message);
}

/* --- resets and removals ---------------------------------------------------------------------- */

static const char *refuse_request(const struct site_slot *slot, enum receipt_request request)
{
	bool is_selected = slot->stage != PLACEMENT_NO_STAGE;

	if (slot->placement->spec.problem[0])
		return "the Placement is invalid. Correct it first";
	if (request == REQUEST_REMOVE && is_selected)
		return "the Placement selects the site, and would deliver the objects again. "
		       "Change the site's labels or delete the Placement first";
	if (request != REQUEST_REMOVE && !is_selected)
		return "the Placement does not select the site";
	if (slot->recovery.can_rebase)
		return "the site is being recovered. Try again when it has answered";
	if (slot->recovery.is_ahead)
		return "the site has a release or values that the hub does not know, so a reset "
		       "could "
		       "downgrade it. Run kedge fleet recover";
	if (!slot->receipt.generation)
		return "the site has no readable receipt of this Placement";
	if (request == REQUEST_REMOVE && slot->receipt.applying[0])
		return "a delivery or removal is in progress. Try again when it has finished";
	return NULL;
}

static void skip_hooks(struct fleet_controller *controller, struct tracked_placement *placement,
		       struct receipt *receipt)
{
	const struct fleet_revision *revision =
		control_revision(controller, placement,
				 receipt->applying[0] ? receipt->applying : receipt->revision);

	receipt->request = REQUEST_RESET;
	receipt->hook_sequence = hook_log_end(&placement->rollout.hooks);
	receipt->installing.count = 0;
	for (size_t i = 0; revision && i < revision->count; i++)
		if (revision->objects[i].facts.is_hook_run)
			job_list_remove(&receipt->awaited, revision->objects[i].facts.identity);
}

static enum attempt try_request(struct fleet_controller *controller, struct workspace *work,
				const char *name, enum receipt_request request, char *message)
{
	struct site_slot *slot = load_slot(controller, name, message);
	struct txn_draft draft = {.work = work};
	struct tracked_placement *placement;
	struct site_delivery delivery;
	struct site_view view;

	if (!slot)
		return ATTEMPT_REFUSED;
	placement = slot->placement;
	view = (struct site_view){.site = slot->site};
	if (!control_read_sites(controller, work, &view, 1, placement) ||
	    !(slot = control_find_slot(view.site, placement)))
		return ATTEMPT_AGAIN;
	text_set(message, FLEET_MESSAGE_BYTES, refuse_request(slot, request));
	if (message[0])
		return ATTEMPT_REFUSED;
	delivery = control_delivery(controller, slot, &view);
	delivery.receipt.request = request;
	if (request == REQUEST_SKIP_HOOKS)
		skip_hooks(controller, placement, &delivery.receipt);
	/* A reset has another list of changes, so a delivery in progress starts again. */
	delivery.receipt.progress = 0;
	if (!control_revision(controller, placement, delivery.receipt.applying))
		delivery.receipt.applying[0] = 0;
	receipt_ask(&delivery.receipt, controller->now_ms);
	site_plan_put_receipt(&draft, &delivery, &delivery.receipt);
	return control_commit_one(controller, &draft) ? ATTEMPT_DONE : ATTEMPT_AGAIN;
}

bool fleet_request(struct fleet_controller *controller, const char *name,
		   enum receipt_request request, char ret_message[FLEET_MESSAGE_BYTES])
{
	enum attempt attempt = ATTEMPT_AGAIN;
	struct workspace work;

	workspace_init(&work);
	for (int i = 0; i < ATTEMPTS_MAX && attempt == ATTEMPT_AGAIN; i++)
		attempt = try_request(controller, &work, name, request, ret_message);
	workspace_fini(&work);
	return conclude(attempt, ret_message);
}
