/* SPDX-License-Identifier: Apache-2.0 */
/* control_status.c - writes the status of a Placement. */
#include "sync/fleet/control/control.h"

#include "shim/base/log.h"
#include "sync/fleet/control/control_window.h"
#include "sync/kube/object.h"

#define STATUS_PAUSE_MS 1000
#define PROBLEMS_MAX 10

static const char *const count_names[DELIVERY_STATES] = {
	[DELIVERY_READY] = "ready",
	[DELIVERY_MODIFIED] = "modified",
	[DELIVERY_PROGRESSING] = "progressing",
	[DELIVERY_WAITING] = "waiting",
	[DELIVERY_AWAY] = "away",
	[DELIVERY_HELD] = "held",
	[DELIVERY_BLOCKED] = "blocked",
	[DELIVERY_FAILED] = "failed",
};

static void describe_progress(const struct placement_stage *stage,
			      const struct stage_counts *counts, char *message)
{
	const int64_t *states = counts->states;
	char rest[FLEET_MESSAGE_BYTES] = "";

	if (counts->recovering)
		message_set(rest, " and %lld recovering", (long long)counts->recovering);
	else if (states[DELIVERY_DOWNLOADING])
		message_set(rest, " and %lld downloading images",
			    (long long)states[DELIVERY_DOWNLOADING]);
	else if (states[DELIVERY_SCHEDULED])
		message_set(rest, " and %lld waiting for a maintenance window",
			    (long long)states[DELIVERY_SCHEDULED]);
	message_set(message, "Stage %s is in progress, with %lld of %lld sites ready%s",
		    stage->name, (long long)counts->ready, (long long)counts->selected, rest);
}

static void describe_shortage(const struct tracked_placement *placement, char *message)
{
	const struct placement_stage *stage = &placement->spec.stages[placement->verdict.stage];
	const struct stage_counts *counts = &placement->situation.counts[placement->verdict.stage];
	long long ready = counts->ready, needed = rollout_sites_needed(stage, counts);
	char advice[FLEET_MESSAGE_BYTES] = "";

	if (counts->skippable + counts->ready_disconnected > counts->skipped)
		message_set(
			advice,
			". To continue without the sites that are away, run: kedge fleet approve "
			"%s --skip-away",
			placement->name);
	if (ready >= needed)
		message_set(message,
			    "Stage %s has soaked, but %lld of its %lld ready sites are "
			    "disconnected, and minReady needs %lld connected ones%s",
			    stage->name, (long long)counts->ready_disconnected, ready, needed,
			    advice);
	else
		message_set(message,
			    "Stage %s has %lld of %lld sites ready, and minReady needs %lld%s",
			    stage->name, ready, (long long)counts->selected, needed, advice);
}

void control_stage_message(const struct tracked_placement *placement,
			   char ret_message[FLEET_MESSAGE_BYTES])
{
	size_t index = placement->verdict.stage;
	const struct placement_stage *stage = &placement->spec.stages[index];
	const struct stage_counts *counts = &placement->situation.counts[index];
	long long failed = rollout_failures(counts);
	enum stage_phase phase = placement->verdict.phases[index];
	char end[KUBE_TIME_BYTES];

	kube_time(placement->rollout.stages[index].soak_since_ms + stage->soak_ms, end);
	if (phase == STAGE_PASSED)
		message_set(ret_message, "All stages have passed");
	else if (phase == STAGE_HALTED)
		message_set(ret_message,
			    "Stage %s is halted: %lld of %lld sites are failed or blocked, and "
			    "maxFailed allows %lld",
			    stage->name, failed, (long long)counts->selected,
			    (long long)rollout_failures_allowed(stage, counts));
	else if (phase == STAGE_NEEDS_APPROVAL)
		message_set(ret_message,
			    "Stage %s needs approval. To start it, run: kedge fleet approve %s",
			    stage->name, placement->name);
	else if (phase == STAGE_SOAKING && counts->unsettled)
		message_set(ret_message,
			    "Stage %s is soaking at least until %s. %lld of its sites were not "
			    "ready for a while, and must stay ready now",
			    stage->name, end, (long long)counts->unsettled);
	else if (phase == STAGE_SOAKING)
		message_set(ret_message, "Stage %s is soaking until %s", stage->name, end);
	else if (!counts->selected)
		message_set(ret_message,
			    "Stage %s has no sites. Check the selectors against kubectl get sites "
			    "--show-labels",
			    stage->name);
	else if (phase == STAGE_PROGRESSING)
		describe_progress(stage, counts, ret_message);
	else
		describe_shortage(placement, ret_message);
}

static const char *find_phase(const struct tracked_placement *placement, char *message)
{
	enum stage_phase phase = placement->verdict.phases[placement->verdict.stage];

	text_set(message, FLEET_MESSAGE_BYTES, placement->spec.problem);
	if (!placement->spec.stage_count)
		return "Invalid";
	text_set(message, FLEET_MESSAGE_BYTES, placement->obstacle_message);
	if (placement->obstacle)
		return placement->obstacle;
	if (strcmp(placement->live, placement->rollout.current) != 0)
		return "Collecting";
	if (control_awaits_recovery(placement, message))
		return "NeedsRecovery";
	control_stage_message(placement, message);
	if (placement->verdict.is_complete)
		return "Complete";
	if (!placement->spec.is_paused || phase == STAGE_HALTED)
		return stage_phase_names[phase];
	message_set(message, "The rollout is stopped because spec.paused is true");
	return "Paused";
}

static bool is_stalled(const char *phase)
{
	static const char *const phases[] = {"Invalid", "Refused", "NamespaceDeleted", "Conflict",
					     "Halted"};

	for (size_t i = 0; i < sizeof(phases) / sizeof(*phases); i++)
		if (!strcmp(phase, phases[i]))
			return true;
	return false;
}

/* Tools that use kstatus, such as Flux and Helm, read these three conditions. */
static json_t *make_conditions(const struct tracked_placement *placement, const char *phase,
			       const char *message, int64_t now_ms)
{
	static const char *const types[] = {"Ready", "Reconciling", "Stalled"};
	size_t true_one = !strcmp(phase, "Complete") ? 0 : is_stalled(phase) ? 2 : 1;
	json_int_t generation = object_json_integer(placement->spec.object, "metadata.generation");
	json_t *conditions = json_array();
	char now[KUBE_TIME_BYTES];

	kube_time(now_ms, now);
	for (size_t i = 0; i < 3; i++) {
		const json_t *old = object_json_condition(placement->spec.object, types[i]);
		const char *status = i == true_one ? "True" : "False";
		const char *since = object_json_is(old, "status", status)
					    ? object_json_text(old, "lastTransitionTime")
					    : now;

		if (i == 0 || i == true_one)
			json_array_append_new(conditions,
					      json_pack("{ss ss ss ss sI ss}", "type", types[i],
							"status", status, "reason", phase,
							"message", message, "observedGeneration",
							generation, "lastTransitionTime", since));
	}
	return conditions;
}

static json_t *make_counts(const struct stage_counts *counts, size_t stage_count)
{
	struct stage_counts sum = {0};
	json_t *json;

	for (size_t i = 0; i < stage_count; i++) {
		sum.selected += counts[i].selected;
		for (size_t j = 0; j < DELIVERY_STATES; j++)
			sum.states[j] += counts[i].states[j];
	}
	/* Clients rely on the counts that they know to add up. */
	sum.states[DELIVERY_WAITING] +=
		sum.states[DELIVERY_DOWNLOADING] + sum.states[DELIVERY_SCHEDULED];
	sum.states[DELIVERY_FAILED] += sum.states[DELIVERY_ROLLED_BACK];
	json = json_pack("{sI}", "selected", (json_int_t)sum.selected);
	for (size_t j = 0; j < DELIVERY_STATES; j++)
		if (count_names[j])
			json_object_set_new(json, count_names[j], json_integer(sum.states[j]));
	return json;
}

static json_t *make_stages(const struct tracked_placement *placement)
{
	json_t *stages = json_array();

	for (size_t i = 0; i < placement->spec.stage_count && placement->rollout.current[0]; i++)
		json_array_append_new(
			stages,
			json_pack("{ss ss ss so}", "name", placement->spec.stages[i].name, "phase",
				  stage_phase_names[placement->verdict.phases[i]], "passedRevision",
				  placement->rollout.stages[i].passed, "sites",
				  make_counts(&placement->situation.counts[i], 1)));
	return stages;
}

/* A download that only takes its time needs no attention. */
static bool lacks_images(const struct site_slot *slot)
{
	return slot->state == DELIVERY_READY ? slot->images.progress != IMAGES_HELD
					     : slot->state == DELIVERY_DOWNLOADING &&
						       slot->images.progress >= IMAGES_FAILING;
}

static bool has_problem(const struct site_slot *slot)
{
	return slot->stage != PLACEMENT_NO_STAGE &&
	       (slot->state >= DELIVERY_HELD || slot->state == DELIVERY_MODIFIED ||
		slot->receipt.replaced || lacks_images(slot) || slot->has_failed ||
		slot->is_incompatible || control_cannot_use_window(slot) ||
		slot->receipt.notes.late_ms ||
		(slot->receipt.hold_cause[0] && slot->state == DELIVERY_PROGRESSING));
}

/* The worst states first, and then by name, so that two controllers write the same list. */
static bool comes_before(const struct site_slot *a, const struct site_slot *b)
{
	return a->state != b->state ? a->state > b->state
				    : strcmp(a->site->name, b->site->name) < 0;
}

static json_t *make_problem(const struct fleet_controller *controller, const struct site_slot *slot)
{
	char state[FLEET_MESSAGE_BYTES], message[FLEET_MESSAGE_BYTES];

	control_describe(controller, slot, state);
	message_set(message, "%s%s", state,
		    slot->receipt.replaced
			    ? ". The last delivery replaced a local change, and saved a copy"
			    : "");
	return json_pack("{ss ss ss}", "site", slot->site->name, "state",
			 delivery_state_names[slot->state], "message", message);
}

static json_t *make_problems(struct fleet_controller *controller,
			     const struct tracked_placement *placement)
{
	const struct site_slot *last = NULL;
	json_t *problems = json_array();

	for (int count = 0; count < PROBLEMS_MAX; count++) {
		struct site_slot *next = NULL;

		for (size_t i = 0; i < placement->slot_count; i++) {
			struct site_slot *slot = placement->slots[i];

			if (has_problem(slot) && (!last || comes_before(last, slot)) &&
			    (!next || comes_before(slot, next)))
				next = slot;
		}
		if (!next)
			break;
		control_explain(controller, next);
		json_array_append_new(problems, make_problem(controller, next));
		last = next;
	}
	return problems;
}

static json_t *make_status(struct fleet_controller *controller,
			   const struct tracked_placement *placement)
{
	const struct placement *spec = &placement->spec;
	char message[FLEET_MESSAGE_BYTES];
	const char *phase = find_phase(placement, message);
	bool has_stage = spec->stage_count && placement->rollout.current[0];
	json_int_t replaced = 0;

	for (size_t i = 0; i < placement->slot_count; i++)
		replaced += placement->slots[i]->receipt.replaced > 0;
	return json_pack("{sI ss ss ss ss ss ss ss so sI so so so}", "observedGeneration",
			 (json_int_t)object_json_integer(spec->object, "metadata.generation"),
			 "phase", phase, "message", message, "warning", placement->warning,
			 "revision", placement->rollout.current, "observedRevision",
			 placement->live, "pendingRevision", placement->rollout.pending, "stage",
			 has_stage ? spec->stages[placement->verdict.stage].name : "", "sites",
			 make_counts(placement->situation.counts, spec->stage_count),
			 "sitesWithReplacedChanges", replaced, "stages", make_stages(placement),
			 "problems", make_problems(controller, placement), "conditions",
			 make_conditions(placement, phase, message, controller->now_ms));
}

static void add_images(struct fleet_controller *controller, struct tracked_placement *placement,
		       json_t *status)
{
	const char *warning = control_image_warning(controller, placement);
	json_int_t downloading = 0;

	/* The count silences an alert, so it has only the downloads that have a deadline. */
	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		downloading += slot->stage != PLACEMENT_NO_STAGE &&
			       slot->state == DELIVERY_DOWNLOADING &&
			       !strcmp(slot->receipt.images.download, placement->rollout.current);
	}
	if (placement->spec.images.helper)
		json_object_set_new(status, "sitesDownloading", json_integer(downloading));
	if (warning)
		json_object_set_new(status, "imageWarning", json_string(warning));
}

/* A count of 0 is absent. */
static void add_counts(const struct tracked_placement *placement, json_t *status)
{
	static const char *const names[] = {"sitesScheduled", "sitesRolledBack",
					    "sitesWithWindowProblems"};
	json_int_t counts[3] = {0};

	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (slot->stage == PLACEMENT_NO_STAGE)
			continue;
		counts[0] += slot->state == DELIVERY_SCHEDULED;
		counts[1] += slot->state == DELIVERY_ROLLED_BACK;
		counts[2] += control_cannot_use_window(slot);
	}
	for (size_t i = 0; i < 3; i++)
		if (counts[i])
			json_object_set_new(status, names[i], json_integer(counts[i]));
}

static void save_status(struct fleet_controller *controller, struct tracked_placement *placement,
			json_t *status)
{
	json_t *object = json_copy(placement->spec.object);
	struct workspace work;
	struct txn_draft draft = {.work = &work};
	int64_t revision;

	workspace_init(&work);
	work.failed = json_object_set(object, "status", status) != 0;
	control_fence(&draft, placement);
	txn_draft_put(&draft, control_placement_key(&work, placement),
		      stored_json_print(&work, object));
	revision = control_commit_one(controller, &draft);
	if (revision && !object_json_is(placement->spec.object, "status.phase",
					object_json_text(status, "phase")))
		log_info("fleet: a Placement has a new phase",
			 LOG_STRING("placement", placement->name),
			 LOG_STRING("phase", object_json_text(status, "phase")),
			 LOG_STRING("why", object_json_text(status, "message")));
	if (revision && !json_object_set(placement->spec.object, "status", status)) {
		placement->spec_revision = revision;
		placement->spec.wants_recheck = false;
	}
	json_decref(object);
	workspace_fini(&work);
}

/* A client that has just changed an object would take the old phase as the result of its change. */
static bool leaves_final_phase(const struct tracked_placement *placement)
{
	const char *old = object_json_text(placement->spec.object, "status.phase");
	char message[FLEET_MESSAGE_BYTES];

	return (!strcmp(old, "Complete") || is_stalled(old)) &&
	       strcmp(find_phase(placement, message), old) != 0;
}

void control_write_status(struct fleet_controller *controller, struct tracked_placement *placement)
{
	json_t *status;

	if (!placement->spec.object || (placement->spec.wants_recheck && !placement->is_rechecked))
		return;
	if (!control_is_due(controller, placement->next_status_ms) &&
	    !leaves_final_phase(placement))
		return;
	placement->next_status_ms = controller->now_ms + STATUS_PAUSE_MS;
	status = make_status(controller, placement);
	control_add_unjudged(placement, status);
	add_images(controller, placement, status);
	add_counts(placement, status);
	if (status && (placement->spec.wants_recheck ||
		       !json_equal(status, json_object_get(placement->spec.object, "status"))))
		save_status(controller, placement, status);
	json_decref(status);
}
