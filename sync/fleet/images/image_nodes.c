/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/images/image_nodes.h"

#include "sync/core/object/label_selector.h"
#include "sync/fleet/images/image_groups.h"
#include "sync/twin/query/object_health.h"

#define POD "spec.template.spec"

bool image_verdict_worsens(struct image_verdict *verdict, enum image_progress progress)
{
	if (progress <= verdict->progress)
		return false;
	verdict->progress = progress;
	return true;
}

/* --- the nodes on which a Pod can run --------------------------------------------------------- */

/* Without memory, the node counts. */
static bool matches(const char *field, json_t *requirements, const json_t *labels)
{
	json_t *selector = json_pack("{sO*}", field, requirements);
	bool is_match = !selector || label_selector_matches(selector, labels);

	json_decref(selector);
	return is_match;
}

static bool has_affinity(const json_t *pod, const json_t *node)
{
	const json_t *terms = object_json_at(pod, REQUIRED_NODES ".nodeSelectorTerms");
	json_t *fields =
		json_pack("{ss}", "metadata.name", object_json_text(node, "metadata.name"));
	bool has = !terms || !fields;

	for (size_t i = 0; i < json_array_size(terms) && !has; i++) {
		const json_t *term = json_array_get(terms, i);

		has = json_object_size(term) &&
		      matches("matchExpressions", json_object_get(term, "matchExpressions"),
			      object_json_at(node, "metadata.labels")) &&
		      matches("matchExpressions", json_object_get(term, "matchFields"), fields);
	}
	json_decref(fields);
	return has;
}

static bool covers(const json_t *toleration, const json_t *taint, const char *field)
{
	const char *text = object_json_text(toleration, field);

	return !text[0] || object_json_is(taint, field, text);
}

/* The taints for a node's conditions and for a cordon pass, because they are temporary. */
static bool tolerates(const json_t *pod, const json_t *taint)
{
	const json_t *tolerations = json_object_get(pod, "tolerations");

	for (size_t i = 0; i < json_array_size(tolerations); i++) {
		const json_t *toleration = json_array_get(tolerations, i);

		if (covers(toleration, taint, "key") && covers(toleration, taint, "effect") &&
		    (object_json_is(toleration, "operator", "Exists") ||
		     !strcmp(object_json_text(toleration, "value"),
			     object_json_text(taint, "value"))))
			return true;
	}
	return object_json_is(taint, "effect", "PreferNoSchedule") ||
	       key_starts_with(bytes_of_string(object_json_text(taint, "key")),
			       "node.kubernetes.io/");
}

static bool can_run_on(const json_t *pod, const json_t *node)
{
	const json_t *taints = object_json_at(node, "spec.taints");
	const char *name = object_json_text(pod, "nodeName");

	for (size_t i = 0; i < json_array_size(taints); i++)
		if (!tolerates(pod, json_array_get(taints, i)))
			return false;
	return (!name[0] || object_json_is(node, "metadata.name", name)) &&
	       has_affinity(pod, node) &&
	       matches("matchLabels", json_object_get(pod, "nodeSelector"),
		       object_json_at(node, "metadata.labels"));
}

/* --- one node --------------------------------------------------------------------------------- */

static bool has_condition(const json_t *object, const char *type)
{
	return object_json_is(object_json_condition(object, type), "status", "True");
}

static const char *first_image(const struct holder_facts *facts)
{
	return object_json_text(json_array_get(object_json_at(facts->wanted, POD ".containers"), 0),
				"image");
}

static bool is_holding(const json_t *pod)
{
	const json_t *statuses = object_json_at(pod, "status.containerStatuses");

	for (size_t i = 0; i < json_array_size(statuses); i++)
		if (!object_json_at(json_array_get(statuses, i), "state.running"))
			return false;
	return object_json_is(pod, "status.phase", "Running") &&
	       !object_json_at(pod, "metadata.deletionTimestamp");
}

/* Until it is scheduled, the Pod of a DaemonSet names its node only in its affinity. */
static const json_t *find_pod(const struct holder_facts *facts, const json_t *node)
{
	const json_t *found = NULL;

	for (size_t i = 0; facts->stored && i < json_array_size(facts->pods); i++) {
		const json_t *pod = json_array_get(facts->pods, i);

		if (!is_holding(found) && can_run_on(json_object_get(pod, "spec"), node))
			found = pod;
	}
	return found;
}

static void judge_containers(const json_t *statuses, const char *node, bool is_helper,
			     struct image_verdict *verdict)
{
	for (size_t i = 0; i < json_array_size(statuses); i++) {
		const json_t *status = json_array_get(statuses, i);
		const char *reason = object_json_text(status, "state.waiting.reason");
		const char *image = object_json_text(status, "image");
		bool has_crashed = object_json_integer(status, "state.terminated.exitCode") ||
				   strstr(reason, "Crash") || strstr(reason, "Error");

		if (strstr(reason, "Image") && image_verdict_worsens(verdict, IMAGES_FAILING))
			message_set(verdict->message, "Node %s cannot pull the %simage %s: %s: %s",
				    node, is_helper ? "helper " : "", image, reason,
				    object_json_text(status, "state.waiting.message"));
		else if (has_crashed && image_verdict_worsens(verdict, IMAGES_FAILING))
			message_set(verdict->message,
				    "Node %s cannot run BusyBox in the image %s. Check that "
				    "spec.images.helper has a static /bin/busybox",
				    node, image);
		else if (reason[0] && image_verdict_worsens(verdict, IMAGES_AWAITED))
			message_set(verdict->message, "Node %s is downloading %s", node, image);
	}
}

static void judge_pod(const struct holder_facts *facts, const json_t *pod, const char *node,
		      struct image_verdict *verdict)
{
	const json_t *scheduled = object_json_condition(pod, "PodScheduled");

	if (object_json_is(pod, "status.phase", "Failed") &&
	    image_verdict_worsens(verdict, IMAGES_FAILING))
		message_set(verdict->message, "Node %s has stopped the holder of %s: %s", node,
			    first_image(facts), object_json_text(pod, "status.reason"));
	if (object_json_is(scheduled, "status", "False") &&
	    image_verdict_worsens(verdict, IMAGES_FAILING))
		message_set(verdict->message, "Node %s has no room for the holder of %s: %s", node,
			    first_image(facts), object_json_text(scheduled, "message"));
	judge_containers(object_json_at(pod, "status.initContainerStatuses"), node, true, verdict);
	judge_containers(object_json_at(pod, "status.containerStatuses"), node, false, verdict);
	if (image_verdict_worsens(verdict, IMAGES_AWAITED))
		message_set(
			verdict->message,
			"Node %s has not reported the image %s. If this lasts, look for a quota or "
			"an admission policy in the events of the DaemonSet %s/%s",
			node, first_image(facts),
			object_json_text(facts->wanted, "metadata.namespace"),
			object_json_text(facts->wanted, "metadata.name"));
}

static void judge_node(const struct holder_facts *facts, const json_t *node, bool is_counted,
		       struct image_verdict *verdict)
{
	const char *name = object_json_text(node, "metadata.name");
	const json_t *pod = find_pod(facts, node);

	if (is_holding(pod) || (is_counted && has_condition(node, "Ready")))
		return;
	if (!has_condition(node, "Ready")) {
		if (image_verdict_worsens(verdict, IMAGES_HELD_BY_READY_NODES))
			message_set(verdict->message,
				    "Node %s is not ready, and downloads %s when it returns", name,
				    first_image(facts));
	} else if (!has_condition(node, "DiskPressure")) {
		judge_pod(facts, pod, name, verdict);
	} else if (image_verdict_worsens(verdict, facts->is_rollback ? IMAGES_HELD_BY_READY_NODES
								     : IMAGES_NO_SPACE)) {
		message_set(verdict->message,
			    "Node %s has DiskPressure, and %s %s. Free disk space on it", name,
			    facts->stored ? "has evicted the holder of" : "cannot download",
			    first_image(facts));
	}
}

/* --- the site --------------------------------------------------------------------------------- */

static void judge_without_nodes(const struct holder_facts *facts, struct image_verdict *verdict)
{
	struct object_health health =
		object_health_of(facts->stored ? facts->stored : facts->wanted);

	if (health.state != OBJECT_READY && image_verdict_worsens(verdict, IMAGES_AWAITED))
		message_set(verdict->message, "The holder of %s is not ready: %s",
			    first_image(facts), health.reason);
}

void image_nodes_judge(const struct holder_facts *facts, struct image_verdict *verdict)
{
	const json_t *pod = object_json_at(facts->wanted, POD);
	int64_t ready = 0, needed = 0;
	bool is_counted;

	for (size_t i = 0; i < json_array_size(facts->nodes); i++) {
		const json_t *node = json_array_get(facts->nodes, i);

		ready += has_condition(node, "Ready");
		needed += has_condition(node, "Ready") && can_run_on(pod, node);
	}
	is_counted = !json_array_size(facts->pods) &&
		     object_json_integer(facts->stored, "status.numberReady") >= needed;
	for (size_t i = 0; i < json_array_size(facts->nodes); i++)
		if (can_run_on(pod, json_array_get(facts->nodes, i)))
			judge_node(facts, json_array_get(facts->nodes, i), is_counted, verdict);
	if (!json_array_size(facts->nodes))
		judge_without_nodes(facts, verdict);
	else if (!ready && !facts->is_rollback && image_verdict_worsens(verdict, IMAGES_FAILING))
		message_set(verdict->message, "No node is ready to download %s",
			    first_image(facts));
}
