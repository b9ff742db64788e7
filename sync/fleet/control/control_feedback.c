/* SPDX-License-Identifier: Apache-2.0 */
/* control_feedback.c - writes the outcome of a rollout into the fleet's objects and Site labels. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/control/control_hooks.h"
#include "sync/fleet/edit/status_copy.h"
#include "sync/fleet/objects/object_kind.h"
#include "sync/kube/site_card.h"

#define COPY_PAUSE_MS 60000 /* while the outcome stays the same */

enum rollout_outcome { OUTCOME_OPEN, OUTCOME_COMPLETE, OUTCOME_HALTED };

/* --- the status of objects -------------------------------------------------------------------- */

static int rank_as_source(const struct site_slot *slot, enum rollout_outcome outcome)
{
	if (slot->stage == PLACEMENT_NO_STAGE)
		return 0;
	if (outcome == OUTCOME_HALTED)
		return slot->state == DELIVERY_FAILED && (slot->all_marks & MARK_FAILED) &&
		       !strcmp(slot->receipt.revision, slot->placement->rollout.current);
	/* Helm must get past the hooks of a lost upgrade, even if all sites are past it. */
	if (slot->recovery.is_ahead)
		return 1;
	return slot->state == DELIVERY_READY
		       ? 3
		       : 2 * (slot->state == DELIVERY_MODIFIED && !slot->receipt.kept);
}

/* The name breaks ties, so that two controllers choose the same site. */
static const struct site_slot *choose_source(const struct tracked_placement *placement,
					     enum rollout_outcome outcome)
{
	const struct site_slot *best = NULL;
	int best_rank = 0;

	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];
		int rank = rank_as_source(slot, outcome);

		if (rank > best_rank ||
		    (best && rank == best_rank && strcmp(slot->site->name, best->site->name) < 0)) {
			best = slot;
			best_rank = rank;
		}
	}
	return best;
}

static bool has_health(const json_t *rules, struct bytes value, enum object_health_state state)
{
	json_t *json = value.size ? stored_json(value) : NULL;
	bool has = json &&
		   object_health_by(&(struct health_sources){.rules = rules}, json).state == state;

	json_decref(json);
	return has;
}

/* At a halt, a Deployment that waits for its status fails, whatever the cause of the halt. */
static struct bytes status_at_halt(struct workspace *work,
				   const struct tracked_placement *placement, struct bytes key,
				   struct bytes fleet, struct bytes twin)
{
	char message[FLEET_MESSAGE_BYTES];

	if (has_health(placement->spec.health, twin, OBJECT_FAILED))
		return status_copy(work, fleet, twin);
	if (!key_starts_with(key, "deployments/") || has_health(NULL, fleet, OBJECT_READY))
		return BYTES_LITERAL("");
	control_stage_message(placement, message);
	return status_copy_halt(work, fleet, message);
}

/* The change that ends a halt may leave a Deployment and its generation as they are.  Clients would
 * take its failure as the result of the new rollout. */
static struct bytes status_while_open(struct workspace *work, struct bytes deployment)
{
	return has_health(NULL, deployment, OBJECT_FAILED) ? status_copy_withdraw(work, deployment)
							   : BYTES_LITERAL("");
}

/* A ready site lacks a Job only if it has succeeded, or did not have to run.  A site that is ahead
 * has the objects of another release, so it stands for nothing but the hooks. */
static struct bytes status_when_complete(struct fleet_controller *controller,
					 struct workspace *work, const struct site_slot *source,
					 struct bytes key, const struct kv kvs[2])
{
	struct tracked_placement *placement = source->placement;
	const struct fleet_revision *current =
		control_revision(controller, placement, placement->rollout.current);
	const struct revision_object *object = current ? revision_find(current, key) : NULL;
	bool has_run = object && object->facts.is_hook_run;

	if (!source->recovery.is_ahead) {
		if (has_health(placement->spec.health, kvs[1].value, OBJECT_READY))
			return status_copy(work, kvs[0].value, kvs[1].value);
		has_run = !kvs[1].mod_revision && (has_run || key_starts_with(key, "jobs/"));
	}
	return has_run ? status_copy_succeeded(work, kvs[0].value) : BYTES_LITERAL("");
}

/* false: the copy must be tried again. */
static bool copy_object(struct fleet_controller *controller, struct workspace *work,
			const struct tracked_placement *placement, const struct site_slot *source,
			struct bytes key)
{
	const struct live_object *live = control_find_object(controller, key);
	const struct bytes keys[] = {control_object_key(work, key),
				     site_twin_key(work, source ? source->site->name : "", key)};
	const struct kv *kvs = control_get(controller, work, keys, 2, 0);
	struct txn_draft draft = {.work = work};
	struct bytes value = {0};

	if (!kvs || (live ? live->mod_revision : 0) != kvs[0].mod_revision)
		return false;
	if (placement->copied_outcome == OUTCOME_HALTED)
		value = status_at_halt(work, placement, key, kvs[0].value, kvs[1].value);
	else if (placement->copied_outcome == OUTCOME_OPEN)
		value = status_while_open(work, kvs[0].value);
	else if (source)
		value = status_when_complete(controller, work, source, key, kvs);
	if (!value.size)
		return true;
	control_fence(&draft, placement);
	txn_draft_require(&draft, keys[0], kvs[0].mod_revision);
	txn_draft_put(&draft, keys[0], value);
	return control_commit_one(controller, &draft) != 0;
}

static enum rollout_outcome outcome_of(const struct tracked_placement *placement)
{
	const struct rollout_verdict *verdict = &placement->verdict;

	if (!placement->spec.stage_count || placement->needs_survey ||
	    strcmp(placement->live, placement->rollout.current) != 0)
		return OUTCOME_OPEN;
	if (verdict->is_complete)
		return OUTCOME_COMPLETE;
	/* A recheck cannot make a failure out of date that was copied to another object. */
	if (placement->spec.has_recheck)
		return OUTCOME_OPEN;
	return verdict->phases[verdict->stage] == STAGE_HALTED ? OUTCOME_HALTED : OUTCOME_OPEN;
}

void control_copy_status(struct fleet_controller *controller, struct tracked_placement *placement)
{
	enum rollout_outcome outcome = outcome_of(placement);
	bool is_due = (int)outcome != placement->copied_outcome ||
		      control_is_due(controller, placement->next_copy_ms);
	const struct fleet_revision *revision;
	const struct site_slot *source;
	bool is_done = true;

	if (outcome == OUTCOME_COMPLETE && !control_log_hooks(controller, placement))
		return;
	placement->copied_outcome = (int)outcome;
	if (!is_due || (outcome == OUTCOME_OPEN && placement->are_failures_withdrawn))
		return;
	revision = control_revision(controller, placement, placement->rollout.current);
	source = choose_source(placement, outcome);
	for (size_t i = 0; revision && i < revision->count; i++) {
		struct bytes key = revision->objects[i].key;
		struct workspace work;

		if (object_kind_has(key, KIND_OWN_STATUS | KIND_NO_STATUS) ||
		    (outcome == OUTCOME_OPEN && !key_starts_with(key, "deployments/")))
			continue;
		workspace_init(&work);
		is_done &= copy_object(controller, &work, placement, source, key);
		workspace_fini(&work);
	}
	placement->are_failures_withdrawn =
		outcome == OUTCOME_OPEN && is_done && !controller->has_failed;
	placement->next_copy_ms = controller->now_ms + (is_done ? COPY_PAUSE_MS : 1000);
}

/* --- the labels of Sites ---------------------------------------------------------------------- */

/* The labels as they should be, or NULL if they are. */
static json_t *updated_labels(const struct fleet_controller *controller, struct workspace *work,
			      const struct tracked_site *site, json_t *old)
{
	json_t *labels = old ? json_copy(old) : json_object(), *value;
	const char *name;

	json_object_foreach(old, name, value)
	{
		struct bytes key = bytes_of_string(name);
		const struct tracked_placement *placement;

		if (!slice_skip(&key, PLACEMENT_STATE_LABEL))
			continue;
		placement = control_find_placement(controller, key);
		if (!placement || (controller->dequeued >= placement->barrier &&
				   !control_find_slot(site, placement)))
			json_object_del(labels, name);
	}
	for (const struct site_slot *slot = site->slots; slot; slot = slot->next) {
		name = (const char *)workspace_format(work, PLACEMENT_STATE_LABEL "%s",
						      slot->placement->name)
			       .data;
		if (slot->label)
			json_object_set_new(labels, name, json_string(slot->label));
	}
	if (old ? !json_equal(labels, old) : json_object_size(labels) > 0)
		return labels;
	json_decref(labels);
	return NULL;
}

static size_t choose_unlabelled(struct fleet_controller *controller, struct workspace *work,
				struct tracked_site **sites, struct bytes *keys)
{
	size_t count = 0;

	CONTROL_EACH(&controller->sites, struct tracked_site, site)
	{
		json_t *labels;

		if (!site->needs_labels || site->is_queued || count == FLEET_READ_RANGES_MAX)
			continue;
		site->needs_labels = false;
		labels = updated_labels(controller, work, site, site->labels);
		if (labels) {
			keys[count] =
				workspace_format(work, FLEET_OBJECTS SITE_CARDS "%s", site->name);
			sites[count++] = site;
		}
		json_decref(labels);
	}
	return count;
}

static bool plan_labels(const struct fleet_controller *controller, struct workspace *work,
			const struct tracked_site *site, const struct kv *kv,
			struct fleet_commit *ret_commit)
{
	json_t *object = stored_json_parse(kv->value),
	       *metadata = json_object_get(object, "metadata");
	json_t *labels =
		updated_labels(controller, work, site, json_object_get(metadata, "labels"));
	bool changes = labels && !json_object_set_new(metadata, "labels", labels);
	struct txn_draft draft = {.work = work};

	if (changes) {
		txn_draft_require(&draft, kv->key, kv->mod_revision);
		txn_draft_put(&draft, kv->key, stored_json_print(work, object));
		*ret_commit = txn_draft_finish(&draft);
	}
	json_decref(object);
	return changes;
}

void control_label_sites(struct fleet_controller *controller)
{
	struct tracked_site *sites[FLEET_READ_RANGES_MAX];
	struct fleet_commit commits[FLEET_READ_RANGES_MAX];
	struct bytes keys[FLEET_READ_RANGES_MAX];
	size_t chosen, count = 0;
	struct workspace work;
	const struct kv *kvs;

	if (controller->has_failed)
		return;
	workspace_init(&work);
	chosen = choose_unlabelled(controller, &work, sites, keys);
	kvs = chosen ? control_get(controller, &work, keys, chosen, 0) : NULL;
	for (size_t i = 0; kvs && i < chosen; i++)
		count += plan_labels(controller, &work, sites[i], &kvs[i], &commits[count]);
	control_commit(controller, &work, commits, count);
	for (size_t i = 0; i < count; i++)
		if (commits[i].result == FLEET_FAILED)
			controller->next_labels_ms = controller->now_ms + CONTROL_RETRY_MS;
	for (size_t i = 0; i < chosen; i++)
		control_queue_site(controller, sites[i]);
	workspace_fini(&work);
}
