/* SPDX-License-Identifier: Apache-2.0 */
#include "deploy/machine/doctor/workloads.h"

#include "deploy/machine/doctor/verdict.h"
#include "shim/base/plural.h"
#include "shim/base/slice.h"
#include "sync/core/object/object_json.h"
#include "sync/fleet/images/image_groups.h"

#include <ctype.h>
#include <string.h>

#define SUBJECT "workloads"
#define LISTED_IMAGES_MAX 50 /* by default, a kubelet lists only this many of its largest images */
#define NAME_BYTES 768

enum workload_obstacle {
	WORKLOAD_MOVES,
	WORKLOAD_UNKNOWN,
	WORKLOAD_IMAGE,
	WORKLOAD_PULLS,
	WORKLOAD_VOLUME
};

struct workload {
	const char *kind;
	const char *namespace;
	char name[256];
	char label[NAME_BYTES];
};

/* Gives "nginx" and "docker.io/library/nginx:latest" the same spelling.  A digest stands alone. */
static void normalize_image(const char *image, char ret_name[NAME_BYTES])
{
	const char *digest = strchr(image, '@'), *slash = strrchr(image, '/');
	struct bytes name = bytes_of_string(digest ? digest : image);

	(void)slice_skip(&name, "docker.io/");
	(void)slice_skip(&name, "library/");
	snprintf(ret_name, NAME_BYTES, "%s%s", (const char *)name.data,
		 strchr(slash ? slash : image, ':') ? "" : ":latest");
}

static bool lists_image(const json_t *images, const char *image)
{
	char wanted[NAME_BYTES], listed[NAME_BYTES];

	normalize_image(image, wanted);
	for (size_t i = 0; i < json_array_size(images); i++) {
		const json_t *names = json_object_get(json_array_get(images, i), "names");

		for (size_t k = 0; json_is_string(json_array_get(names, k)); k++) {
			normalize_image(json_string_value(json_array_get(names, k)), listed);
			if (!strcmp(wanted, listed))
				return true;
		}
	}
	return false;
}

static bool lists_images(const json_t *images, const json_t *pod)
{
	struct pod_image image;

	for (size_t at = 0; image_next(json_object_get(pod, "spec"), &at, &image);)
		if (!lists_image(images, image.name))
			return false;
	return true;
}

static enum workload_obstacle judge_images(const struct workload_facts *facts, const json_t *pod)
{
	enum workload_obstacle obstacle = WORKLOAD_IMAGE;

	for (size_t i = 0; i < json_array_size(facts->nodes); i++) {
		const json_t *node = json_array_get(facts->nodes, i);
		const json_t *images = object_json_at(node, "status.images");

		if (object_json_is(node, "metadata.name", object_json_text(pod, "spec.nodeName")))
			continue;
		if (lists_images(images, pod))
			return WORKLOAD_MOVES;
		if (json_array_size(images) == LISTED_IMAGES_MAX)
			obstacle = WORKLOAD_UNKNOWN;
	}
	return obstacle;
}

/* A CSI driver for local disks binds its volume to the name of one node. */
static bool is_local(const json_t *volume, const char *node_name)
{
	const json_t *terms =
		object_json_at(volume, "spec.nodeAffinity.required.nodeSelectorTerms");
	const json_t *expressions = json_object_get(json_array_get(terms, 0), "matchExpressions");
	const json_t *values = json_object_get(json_array_get(expressions, 0), "values");
	const char *value = json_string_value(json_array_get(values, 0));

	return object_json_at(volume, "spec.local") || object_json_at(volume, "spec.hostPath") ||
	       (json_array_size(terms) == 1 && json_array_size(values) == 1 && value &&
		!strcmp(value, node_name));
}

static bool mounts(const json_t *pod, const json_t *claim)
{
	const json_t *volumes = object_json_at(pod, "spec.volumes");

	if (!claim ||
	    !object_json_is(pod, "metadata.namespace", object_json_text(claim, "namespace")))
		return false;
	for (size_t i = 0; i < json_array_size(volumes); i++)
		if (object_json_is(json_array_get(volumes, i), "persistentVolumeClaim.claimName",
				   object_json_text(claim, "name")))
			return true;
	return false;
}

static enum workload_obstacle judge_pod(const struct workload_facts *facts, const json_t *pod)
{
	for (size_t i = 0; i < json_array_size(facts->volumes); i++) {
		const json_t *volume = json_array_get(facts->volumes, i);

		if (object_json_is(volume, "status.phase", "Bound") &&
		    is_local(volume, object_json_text(pod, "spec.nodeName")) &&
		    mounts(pod, object_json_at(volume, "spec.claimRef")))
			return WORKLOAD_VOLUME;
	}
	if (image_pulled_always(json_object_get(pod, "spec")))
		return WORKLOAD_PULLS;
	return judge_images(facts, pod);
}

/* Returns false for a Pod that is not meant to move, or is short-lived. */
static bool find_workload(const json_t *pod, struct workload *workload)
{
	const json_t *owner = json_array_get(object_json_at(pod, "metadata.ownerReferences"), 0);
	char *dash;

	workload->kind = owner ? object_json_text(owner, "kind") : "Pod";
	workload->namespace = object_json_text(pod, "metadata.namespace");
	snprintf(workload->name, sizeof(workload->name), "%s",
		 object_json_text(owner ? owner : json_object_get(pod, "metadata"), "name"));
	dash = strrchr(workload->name, '-');
	if (owner && dash && object_json_is(pod, "metadata.labels.pod-template-hash", dash + 1)) {
		workload->kind = "Deployment";
		*dash = 0;
	}
	snprintf(workload->label, sizeof(workload->label), "the %s %s/%s", workload->kind,
		 workload->namespace, workload->name);
	return !object_json_is(owner, "kind", "DaemonSet") &&
	       !object_json_is(owner, "kind", "Node") && !object_json_is(owner, "kind", "Job");
}

static bool reaches_hub(const struct workload_facts *facts, const char *kind, const char *namespace,
			const char *name)
{
	const struct rules_view view = {.rules = facts->rules};
	struct bytes registry = rules_registry(facts->rules);
	char key[NAME_BYTES], resource[64] = "";
	struct rules_subject subject;
	enum rules_flow flow;

	for (size_t i = 0; kind[i] && i + 1 < sizeof(resource); i++)
		resource[i] = (char)tolower((unsigned char)kind[i]);
	snprintf(key, sizeof(key), "%.*s%ss/%s/%s", (int)registry.size, (const char *)registry.data,
		 resource, namespace, name);
	rules_subject_of(&view, bytes_of_string(key), &subject);
	flow = rules_flow(&subject, NULL);
	return (flow == FLOW_UP || flow == FLOW_BOTH) &&
	       rules_covers(facts->rules, bytes_of_string(facts->namespaces), bytes_of_string(key));
}

static bool may_name(const struct workload_facts *facts, const json_t *pod,
		     const struct workload *workload)
{
	return !facts->is_for_hub ||
	       (facts->rules && facts->namespaces &&
		reaches_hub(facts, workload->kind, workload->namespace, workload->name) &&
		reaches_hub(facts, "Pod", workload->namespace,
			    object_json_text(pod, "metadata.name")));
}

static void add_note(struct findings *findings, const char *label, const char *cause,
		     const char *remedy)
{
	const struct finding note = {.level = FINDING_NOTE,
				     .alert = problem_kinds[PROBLEM_WORKLOAD_CANNOT_FAIL_OVER].name,
				     .subject = SUBJECT,
				     .mend = remedy};

	findings_report(findings, &note, "%s would not survive a failover%s", label, cause);
}

static void judge_failover(const struct workload_facts *facts, struct findings *findings)
{
	int named = 0, unnamed = 0, unknown = 0;
	json_t *seen = json_object();

	for (size_t i = 0; i < json_array_size(facts->pods); i++) {
		const json_t *pod = json_array_get(facts->pods, i);
		enum workload_obstacle obstacle = judge_pod(facts, pod);
		struct workload workload;
		const char *label = workload.label;

		if (obstacle == WORKLOAD_MOVES || !object_json_is(pod, "status.phase", "Running") ||
		    !find_workload(pod, &workload))
			continue;
		if (json_object_get(seen, label))
			continue;
		json_object_set(seen, label, json_true());
		if (obstacle == WORKLOAD_UNKNOWN)
			unknown++;
		else if (!may_name(facts, pod, &workload) || named++ >= WORKLOAD_NOTES_MAX)
			unnamed++;
		else if (obstacle == WORKLOAD_VOLUME)
			add_note(findings, label, ", because a local volume pins it to one machine",
				 "use replicated storage, or run a replica on each machine");
		else if (obstacle == WORKLOAD_PULLS)
			add_note(findings, label,
				 " without its registry, because an image has the pull policy "
				 "Always",
				 "set imagePullPolicy, or the pullPolicy of an image volume, to "
				 "IfNotPresent");
		else
			add_note(findings, label,
				 " without its registry, because its image is only on one machine",
				 "check that its Placement has spec.images, or import the image on "
				 "the "
				 "other machine");
	}
	if (unnamed)
		add_note(findings, COUNTED(unnamed, "unlisted workload"), "",
			 facts->is_for_hub ? SEE_DOCTOR : NULL);
	if (unknown)
		findings_say(findings, FINDING_UNKNOWN, SUBJECT,
			     "set the kubelet's nodeStatusMaxImages to -1",
			     "the images of %s were not checked, because the other Node lists only "
			     "%d images",
			     COUNTED(unknown, "workload"), LISTED_IMAGES_MAX);
	if (!json_object_size(seen))
		findings_say(findings, FINDING_OK, SUBJECT, NULL,
			     "no missing image or local volume ties a workload to one machine");
	json_decref(seen);
}

/* The reasons are ErrImagePull, ImagePullBackOff, ErrImageNeverPull and their like. */
static bool waits_for_image(const json_t *statuses)
{
	for (size_t i = 0; i < json_array_size(statuses); i++)
		if (strstr(object_json_text(json_array_get(statuses, i), "state.waiting.reason"),
			   "Image"))
			return true;
	return false;
}

/* Returns why the Pod does not start, or NULL.  The application's own faults do not count.  The
 * cases leave no gap, so the finding lasts while a Pod passes from one to the next. */
static const char *start_failure(const json_t *pod)
{
	const json_t *sandbox = object_json_condition(pod, "PodReadyToStartContainers");

	if (waits_for_image(object_json_at(pod, "status.initContainerStatuses")) ||
	    waits_for_image(object_json_at(pod, "status.containerStatuses")))
		return "its Node cannot get an image";
	if (object_json_at(pod, "metadata.deletionTimestamp"))
		return NULL;
	if (object_json_is(object_json_condition(pod, "PodScheduled"), "status", "False"))
		return "no Node accepts it";
	if (sandbox ? object_json_is(sandbox, "status", "False")
		    : object_json_is(pod, "status.phase", "Pending"))
		return "its Node is still waiting for an image, a volume or the network";
	return NULL;
}

/* A workload with a ready Pod is left out: it still serves, even if its update cannot start. */
static void judge_starts(const struct workload_facts *facts, struct findings *findings)
{
	struct finding kind =
		*VERDICT(PODS_CANNOT_RUN, SUBJECT, GRACE_BOOT_S,
			 "`kubectl describe pod` shows the cause. Check the registry and the pull "
			 "Secret, because a kubelet deletes images when its disk is full");
	char example[NAME_BYTES] = "an unlisted workload";
	json_t *seen = json_object(), *pod;
	const char *failure = NULL;
	struct workload workload;
	size_t i, count = 0;

	json_array_foreach(facts->pods, i, pod)
	{
		if (find_workload(pod, &workload) &&
		    object_json_is(object_json_condition(pod, "Ready"), "status", "True"))
			json_object_set(seen, workload.label, json_true());
	}
	json_array_foreach(facts->pods, i, pod)
	{
		if (!find_workload(pod, &workload) || json_object_get(seen, workload.label) ||
		    !start_failure(pod))
			continue;
		json_object_set(seen, workload.label, json_true());
		if (may_name(facts, pod, &workload))
			memcpy(example, workload.label, sizeof(example));
		if (!count++ || may_name(facts, pod, &workload))
			failure = start_failure(pod);
	}
	kind.level = FINDING_WARNING;
	if (count)
		findings_report(findings, &kind, "%s has no ready Pod, because %s%s", example,
				failure, count > 1 ? ". Other workloads are affected too" : "");
	json_decref(seen);
}

void workloads_judge(const struct workload_facts *facts, struct findings *findings)
{
	judge_starts(facts, findings);
	if (json_array_size(facts->nodes) > 1)
		judge_failover(facts, findings);
}
