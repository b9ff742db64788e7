/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/images/image_groups.h"

#include "shim/base/crc32c.h"
#include "sync/fleet/objects/object_kind.h"

const char *image_pod_path(struct bytes key)
{
	const struct object_kind *kind = object_kind_of(key);

	if (!(kind->traits & KIND_WORKLOAD) || !kind->prefix[0])
		return NULL;
	if (key_starts_with(key, "cronjobs/"))
		return "spec.jobTemplate.spec.template.spec";
	return key_starts_with(key, "pods/") ? "spec" : "spec.template.spec";
}

/* The init containers come first.  NULL follows the last container. */
static const json_t *container_at(const json_t *pod, size_t index)
{
	const json_t *first = json_object_get(pod, "initContainers");
	size_t count = json_array_size(first);

	return index < count ? json_array_get(first, index)
			     : json_array_get(json_object_get(pod, "containers"), index - count);
}

const char *image_pulled_always(const json_t *pod)
{
	for (size_t i = 0; container_at(pod, i); i++)
		if (object_json_is(container_at(pod, i), "imagePullPolicy", "Always"))
			return object_json_text(container_at(pod, i), "image");
	return NULL;
}

static json_t *node_selection_of(struct workspace *work, const json_t *pod)
{
	json_t *required = object_json_at(pod, REQUIRED_NODES);
	json_t *nodes = json_pack("{sO* sO* sO*}", "nodeName", json_object_get(pod, "nodeName"),
				  "nodeSelector", json_object_get(pod, "nodeSelector"),
				  "tolerations", json_object_get(pod, "tolerations"));

	if (required &&
	    json_object_set_new(nodes, "affinity",
				json_pack("{s{sO}}", "nodeAffinity",
					  "requiredDuringSchedulingIgnoredDuringExecution",
					  required)))
		work->failed = true;
	return nodes;
}

static void add_image(struct workspace *work, json_t *images, const json_t *container)
{
	const char *image = object_json_text(container, "image");
	/* Such an image is imported by hand, and a registry may have another one of that name. */
	bool is_local = object_json_is(container, "imagePullPolicy", "Never");

	if ((!is_local || !json_object_get(images, image)) &&
	    json_object_set_new(images, image, json_string(is_local ? "Never" : "IfNotPresent")))
		work->failed = true;
}

void image_groups_add(struct workspace *work, json_t *groups, struct bytes namespace,
		      const json_t *pod, json_t *secrets)
{
	const char *key;
	json_t *group;

	if (!container_at(pod, 0))
		return;
	group = json_pack("{ss% sO* so s{}}", "namespace", namespace.data, namespace.size,
			  "secrets", json_array_size(secrets) ? secrets : NULL, "nodes",
			  node_selection_of(work, pod), "images");
	key = (const char *)WORKSPACE_JOIN(work, stored_json_print(work, group)).data;
	if (!json_object_get(groups, key))
		json_object_set(groups, key, group);
	json_decref(group);
	for (size_t i = 0; container_at(pod, i); i++)
		add_image(work, json_object_get(json_object_get(groups, key), "images"),
			  container_at(pod, i));
}

static int add_distinct(json_t *list, json_t *element)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_equal(json_array_get(list, i), element))
			return 0;
	return json_array_append(list, element);
}

json_t *image_groups_pod_for(struct workspace *work, json_t *groups, struct bytes namespace,
			     const json_t *images)
{
	json_t *pod = json_pack("{s[] s[]}", "containers", "imagePullSecrets");
	int failed = !pod;

	for (size_t i = 0; i < json_array_size(images); i++)
		failed |= json_array_append_new(
			json_object_get(pod, "containers"),
			json_pack("{sO}", "image", json_array_get(images, i)));
	for (void *at = json_object_iter(groups); at; at = json_object_iter_next(groups, at)) {
		const json_t *group = json_object_iter_value(at);
		const json_t *secrets = json_object_get(group, "secrets");

		if (!slice_is(namespace, object_json_text(group, "namespace")))
			continue;
		for (size_t i = 0; i < json_array_size(secrets); i++)
			failed |= add_distinct(json_object_get(pod, "imagePullSecrets"),
					       json_array_get(secrets, i));
	}
	work->failed |= failed != 0;
	return pod;
}

uint32_t image_groups_hash(struct workspace *work, const json_t *groups)
{
	uint32_t hash = crc32c(0, stored_json_print(work, groups));

	return hash ? hash : 1;
}
