/* SPDX-License-Identifier: Apache-2.0 */
/* control_explain.c - why a site's objects are not ready, and which kinds could not be judged. */
#include "sync/fleet/control/control.h"

#include "sync/fleet/objects/stuck_pod.h"
#include "sync/kube/object.h"
#include "sync/kube/upgrade_definition.h"

#include <stdlib.h>

#define LIST_MAX 200 /* Pods or Events that are read for one workload */
#define STATEFUL_SETS_MAX 16 /* whose Pods are read for one message */
#define UNJUDGED_KINDS_MAX 32

/* --- objects that are not ready --------------------------------------------------------------- */

static json_t *read_object(struct fleet_controller *controller, struct workspace *work,
			   const struct site_slot *slot, struct bytes key)
{
	struct bytes twin_key = site_twin_key(work, slot->site->name, key);
	const struct kv *kv = control_get(controller, work, &twin_key, 1, 0);

	control_excuse_size(controller);
	return kv && kv->mod_revision ? stored_json(kv->value) : NULL;
}

static json_t *read_list(struct fleet_controller *controller, struct workspace *work,
			 const struct site_slot *slot, struct bytes prefix)
{
	const struct range_op range = {.key = prefix, .limit = LIST_MAX};
	const struct range_result *result =
		control_read_twin(controller, work, slot->site->name, range);
	json_t *list = json_array();

	control_excuse_size(controller);
	for (size_t i = 0; result && i < result->kv_count; i++)
		json_array_append_new(list, stored_json(result->kvs[i].value));
	return list;
}

/* Finds why the site's API server refuses the workload's Pods, as Pod Security or a quota does.
 * A Deployment says so in a condition.  The other kinds only have an Event. */
static void find_refusal(struct fleet_controller *controller, const struct site_slot *slot,
			 const json_t *workload, char *refusal)
{
	const json_t *failure = object_json_condition(workload, "ReplicaFailure"), *event;
	char delivered[KUBE_TIME_BYTES];
	struct workspace work;
	json_t *events;
	size_t i;

	if (object_json_is(failure, "status", "True") &&
	    !object_health_is_stale(workload, json_object_get(workload, "status"))) {
		message_set(refusal, "%s", object_json_text(failure, "message"));
		return;
	}
	kube_time(slot->receipt.delivered_ms, delivered);
	workspace_init(&work);
	events = read_list(controller, &work, slot,
			   workspace_format(&work, "events/%s/%s.",
					    object_json_text(workload, "metadata.namespace"),
					    object_json_text(workload, "metadata.name")));
	json_array_foreach(events, i,
			   event) if (object_json_is(event, "reason", "FailedCreate") &&
				      object_json_is(event, "involvedObject.uid",
						     object_json_text(workload, "metadata.uid")) &&
				      strcmp(object_json_text(event, "lastTimestamp"), delivered) >=
					      0)
		message_set(refusal, "%s", object_json_text(event, "message"));
	json_decref(events);
	workspace_fini(&work);
}

/* The site has written the name, and the operator will paste it into a shell. */
static bool is_plain_name(const char *name)
{
	return *name && *name != '-' &&
	       !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-.")];
}

static void advise_on_set(struct fleet_controller *controller, const struct site_slot *slot,
			  struct bytes key, char *advice)
{
	struct workspace work;
	json_t *set, *pods;
	const json_t *pod;
	const char *name;

	workspace_init(&work);
	set = read_object(controller, &work, slot, key);
	slice_cut(&key, '/');
	pods = read_list(controller, &work, slot,
			 workspace_format(&work, "pods/%.*s-", BYTES_ARGS(key)));
	pod = stuck_pod_find(set, pods);
	name = object_json_text(pod, "metadata.name");
	if (is_plain_name(name))
		message_set(advice,
			    ". The Pod %s has an earlier template, and its StatefulSet does not "
			    "replace it while it is not ready. Run `kubectl delete pod -n %.*s %s` "
			    "at the site",
			    name, BYTES_ARGS(slice_until(key, '/')), name);
	json_decref(set);
	json_decref(pods);
	workspace_fini(&work);
}

/* The first object that is not ready may only be waiting for a database, so all are examined. */
static void find_advice(struct fleet_controller *controller, const struct site_slot *slot,
			char *advice)
{
	for (size_t i = 0, sets = 0;
	     i < slot->marked->count && sets < STATEFUL_SETS_MAX && !*advice; i++) {
		struct bytes key = slot->marked->objects[i].key;

		if ((slot->marks[i] & (MARK_PROGRESSING | MARK_FAILED)) &&
		    key_starts_with(key, "statefulsets/")) {
			advise_on_set(controller, slot, key, advice);
			sets++;
		}
	}
}

/* The hook that the site is running, which its message names before other objects; or NULL. */
static const struct revision_object *running_hook(const struct site_slot *slot)
{
	return slot->jobs.worst == JOB_RUNNING
		       ? revision_find_identity(slot->marked, slot->jobs.identity)
		       : NULL;
}

void control_explain(struct fleet_controller *controller, struct site_slot *slot)
{
	unsigned mark = slot->all_marks & MARK_FAILED ? MARK_FAILED : MARK_PROGRESSING;
	char advice[FLEET_MESSAGE_BYTES] = "", reason[FLEET_MESSAGE_BYTES],
	     detail[FLEET_MESSAGE_BYTES];
	struct object_health health = {0};
	struct workspace work;
	json_t *object;

	if (slot->health.is_explained || !slot->marked || !(slot->all_marks & mark))
		return;
	workspace_init(&work);
	object = read_object(controller, &work, slot,
			     running_hook(slot) ? running_hook(slot)->key
						: control_first_marked(slot, mark));
	workspace_fini(&work);
	if (object)
		health = control_judge(controller, slot->placement, slot->site->name, object);
	else if (!slot->upgrade.delivery && slice_is(control_first_marked(slot, mark), UPGRADE_KEY))
		health = object_health_because(
			OBJECT_PROGRESSING,
			"it was deleted at the site. Run: kedge fleet reset %s --site %s",
			slot->placement->name, slot->site->name);
	TEXT_SET(reason, running_hook(slot) ? "" : health.reason);
	if (object)
		find_refusal(controller, slot, object, reason);
	json_decref(object);
	find_advice(controller, slot, advice);
	/* The advice replaces the reason, so that the message has room for the whole command. */
	message_set(detail, "%s%s", !*advice && *reason ? ": " : "", *advice ? advice : reason);
	free(slot->health.detail);
	slot->health.detail = strdup(detail);
	slot->health.is_explained = !controller->has_failed;
}

/* --- kinds that could not be judged ----------------------------------------------------------- */

/* Combines the marks of the sites that have the current revision, and returns that revision. */
static const struct fleet_revision *combine_marks(const struct tracked_placement *placement,
						  uint8_t marks[REVISION_OBJECTS_MAX])
{
	const struct fleet_revision *revision = NULL;

	for (size_t i = 0; i < placement->slot_count; i++) {
		const struct site_slot *slot = placement->slots[i];

		if (!(slot->health.all_notes & NOTE_UNJUDGED) || !slot->marked ||
		    slot->marked->count > REVISION_OBJECTS_MAX ||
		    strcmp(slot->marked->name, placement->rollout.current) != 0)
			continue;
		revision = slot->marked;
		for (size_t j = 0, count = revision->count; j < count; j++)
			marks[j] |= slot->marks[j];
	}
	return revision;
}

static json_t *kind_of(const struct revision_object *object)
{
	json_t *json = stored_json(object->value);
	json_t *kind = json_sprintf("%s.%.*s", object_json_text(json, "kind"),
				    BYTES_ARGS(slice_until(object->key, '/')));

	json_decref(json);
	return kind;
}

void control_add_unjudged(const struct tracked_placement *placement, json_t *status)
{
	uint8_t marks[REVISION_OBJECTS_MAX] = {0};
	const struct fleet_revision *revision = combine_marks(placement, marks);
	struct bytes last = BYTES_LITERAL("");
	json_t *kinds;

	if (!revision)
		return;
	kinds = json_array();
	for (size_t i = 0; i < revision->count && json_array_size(kinds) < UNJUDGED_KINDS_MAX;
	     i++) {
		struct bytes resource = revision->objects[i].key, rest = resource;

		slice_cut(&rest, '/');
		slice_cut(&rest, '/');
		resource.size -= rest.size;
		if (!(marks[i] & NOTE_UNJUDGED) || bytes_equal(resource, last))
			continue;
		json_array_append_new(kinds, kind_of(&revision->objects[i]));
		last = resource;
	}
	json_object_set_new(status, "unjudgedKinds", kinds);
}
