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

/* Ephemeral containers are left out, because a Pod that is created again has none. */
bool image_next(const json_t *pod, size_t *position, struct pod_image *ret_image)
{
	static const struct {
		const char *list, *name, *policy;
	} places[] = {{"initContainers", "image", "imagePullPolicy"},
		      {"containers", "image", "imagePullPolicy"},
		      {"volumes", "image.reference", "image.pullPolicy"}};
	size_t first = 0;

	for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
		const json_t *list = json_object_get(pod, places[i].list);

		while (*position < first + json_array_size(list)) {
			const json_t *entry = json_array_get(list, (*position)++ - first);

			*ret_image = (struct pod_image){object_json_text(entry, places[i].name),
							object_json_text(entry, places[i].policy)};
			if (ret_image->name[0])
				return true;
		}
		first += json_array_size(list);
	}
	return false;
}

const char *image_pulled_always(const json_t *pod)
{
	struct pod_image image;

	for (size_t at = 0; image_next(pod, &at, &image);)
		if (!strcmp(image.policy, "Always"))
			return image.name;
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

static void add_image(struct workspace *work, json_t *images, struct pod_image image)
{
	/* Such an image is imported by hand, and a registry may have another one of that name. */
	bool is_local = !strcmp(image.policy, "Never");

	if ((!is_local || !json_object_get(images, image.name)) &&
	    json_object_set_new(images, image.name,
				json_string(is_local ? "Never" : "IfNotPresent")))
		work->failed = true;
}

void image_groups_add(struct workspace *work, json_t *groups, struct bytes namespace,
		      const json_t *pod, json_t *secrets)
{
	struct pod_image image;
	const char *key;
	json_t *group;

	if (!image_next(pod, &(size_t){0}, &image))
		return;
	group = json_pack("{ss% sO* so s{}}", "namespace", namespace.data, namespace.size,
			  "secrets", json_array_size(secrets) ? secrets : NULL, "nodes",
			  node_selection_of(work, pod), "images");
	key = (const char *)WORKSPACE_JOIN(work, stored_json_print(work, group)).data;
	if (!json_object_get(groups, key))
		json_object_set(groups, key, group);
	json_decref(group);
	for (size_t at = 0; image_next(pod, &at, &image);)
		add_image(work, json_object_get(json_object_get(groups, key), "images"), image);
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
