/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/images/image_holder.h"

#include "shim/base/crc32c.h"

#include <stdio.h>

#define VOLUME "kedge-images"
#define DIRECTORY "/kedge-images"
#define PROGRAM DIRECTORY "/busybox"
#define SLEEP_S "2000000000"
#define NOBODY 65534

/* --- names ------------------------------------------------------------------------------------ */

static unsigned hash_of(const char *text)
{
	return crc32c(0, bytes_of_string(text));
}

static bool contains(struct bytes key, const char *part)
{
	return key.size && memmem(key.data, key.size, part, strlen(part));
}

bool image_holder_owns(const char *placement, struct bytes key)
{
	char part[FLEET_NAME_BYTES];

	snprintf(part, sizeof(part), "/" HOLDER_PREFIX "%08x-", hash_of(placement));
	return contains(key, part);
}

bool image_holder_is_in(const char *placement, int64_t set, struct bytes key)
{
	char part[FLEET_NAME_BYTES];

	snprintf(part, sizeof(part), "/" HOLDER_PREFIX "%08x-%08x-", hash_of(placement),
		 (unsigned)set);
	return set && contains(key, part);
}

struct bytes image_holder_key(struct workspace *work, const char *resource, const json_t *object)
{
	return workspace_format(work, "%s/%s/%s", resource,
				object_json_text(object, "metadata.namespace"),
				object_json_text(object, "metadata.name"));
}

/* --- resources -------------------------------------------------------------------------------- */

struct holder_share {
	const char *resource, *request, *limit;
	bool has_ratio;
};

static const char *clamp(const char *value, const char *min, const char *max)
{
	if (min[0] && stored_quantity(value) < stored_quantity(min))
		return min;
	return max[0] && stored_quantity(value) > stored_quantity(max) ? max : value;
}

static void obey_limit(struct holder_share *share, const json_t *limit)
{
	const char *min = object_json_text(json_object_get(limit, "min"), share->resource);
	const char *max = object_json_text(json_object_get(limit, "max"), share->resource);

	share->request = clamp(share->request, min, max);
	share->limit = clamp(share->limit, min, max);
	if (json_object_get(json_object_get(limit, "maxLimitRequestRatio"), share->resource))
		share->has_ratio = true;
	if (share->has_ratio)
		share->request = share->limit;
}

/* The limits leave room for the container runtime, which starts in the container's cgroup. */
static json_t *build_resources(const json_t *limit_ranges)
{
	struct holder_share cpu = {"cpu", "1m", "100m", false};
	struct holder_share memory = {"memory", "2Mi", "32Mi", false};

	for (size_t i = 0; i < json_array_size(limit_ranges); i++) {
		const json_t *limits =
			object_json_at(json_array_get(limit_ranges, i), "spec.limits");

		for (size_t j = 0; j < json_array_size(limits); j++) {
			obey_limit(&cpu, json_array_get(limits, j));
			obey_limit(&memory, json_array_get(limits, j));
		}
	}
	return json_pack("{s{ss ss} s{ss ss}}", "requests", "cpu", cpu.request, "memory",
			 memory.request, "limits", "cpu", cpu.limit, "memory", memory.limit);
}

/* --- the Pod ---------------------------------------------------------------------------------- */

/* Takes over the name and the command. */
static json_t *build_container(const struct holder_request *request, json_t *name,
			       const char *image, const char *policy, json_t *command)
{
	json_t *security = json_pack("{sb sb s{s[s]}}", "allowPrivilegeEscalation", false,
				     "readOnlyRootFilesystem", true, "capabilities", "drop", "ALL");

	return json_pack("{so ss ss so ss so so s[{ss ss}]}", "name", name, "image", image,
			 "imagePullPolicy", policy, "command", command, "workingDir", "/",
			 "resources", build_resources(request->limit_ranges), "securityContext",
			 security, "volumeMounts", "name", VOLUME, "mountPath", DIRECTORY);
}

/* containerd does not flush the files of a new image, nor the kubelet its record of the pull.  A
 * power cut would leave them empty for good, so a container is not ready before this hook has
 * flushed both file systems. */
static json_t *build_flush(void)
{
	return json_pack("{s{s{s[sssss]}}}", "postStart", "exec", "command", PROGRAM, "sync", "-f",
			 "/", DIRECTORY);
}

static json_t *build_sleepers(struct workspace *work, const struct holder_request *request)
{
	json_t *images = json_object_get(request->group, "images"), *list = json_array();

	for (void *at = json_object_iter(images); at; at = json_object_iter_next(images, at)) {
		json_t *container = build_container(
			request, json_sprintf("image-%zu", json_array_size(list)),
			json_object_iter_key(at), json_string_value(json_object_iter_value(at)),
			json_pack("[sss]", PROGRAM, "sleep", SLEEP_S));

		work->failed |= json_object_set_new(container, "lifecycle", build_flush()) != 0;
		work->failed |= json_array_append_new(list, container) != 0;
	}
	return list;
}

/* The first process of a container ignores SIGTERM, so the grace period is short. */
static json_t *build_pod(struct workspace *work, const struct holder_request *request)
{
	json_t *copier = build_container(
		request, json_string("helper"), request->helper, "IfNotPresent",
		json_pack("[sssss]", "/bin/busybox", "cp", "-f", "/bin/busybox", PROGRAM));
	json_t *security =
		json_pack("{sb si si s{ss}}", "runAsNonRoot", true, "runAsUser", NOBODY,
			  "runAsGroup", NOBODY, "seccompProfile", "type", "RuntimeDefault");
	json_t *pod = json_pack("{s[o] so so sb sb si s[{ss s{}}] s[]}", "initContainers", copier,
				"containers", build_sleepers(work, request), "securityContext",
				security, "automountServiceAccountToken", false,
				"enableServiceLinks", false, "terminationGracePeriodSeconds", 1,
				"volumes", "name", VOLUME, "emptyDir", "imagePullSecrets");

	work->failed |= json_object_update(pod, json_object_get(request->group, "nodes")) != 0;
	return pod;
}

/* --- pull secrets ----------------------------------------------------------------------------- */

/* The name depends on the type, because that is immutable. */
static json_t *build_copy(struct workspace *work, const struct holder_request *request,
			  const struct revision_object *secret)
{
	json_t *json = stored_json(secret->value), *copy;
	const char *type = object_json_text(json, "type");

	copy = json_pack("{ss ss s{so sO} ss sO*}", "apiVersion", "v1", "kind", "Secret",
			 "metadata", "name",
			 json_sprintf(HOLDER_PREFIX "%08x-pull-%08x", hash_of(request->placement),
				      crc32c(hash_of(type), secret->key)),
			 "namespace", json_object_get(request->group, "namespace"), "type", type,
			 "data", json_object_get(json, "data"));
	work->failed |= !json;
	json_decref(json);
	return copy;
}

/* Returns a hash of the Secrets that were copied.  A kubelet accepts new credentials for an image
 * only when it starts a container with them, so they must give a new holder. */
static uint32_t add_secrets(struct workspace *work, const struct holder_request *request,
			    json_t *list, json_t *copies)
{
	const json_t *secrets = json_object_get(request->group, "secrets");
	uint32_t hash = 0;
	int failed = 0;

	for (size_t i = 0; i < json_array_size(secrets); i++) {
		struct bytes key = workspace_format(
			work, "secrets/%s/%s", object_json_text(request->group, "namespace"),
			object_json_text(json_array_get(secrets, i), "name"));
		const struct revision_object *secret = revision_find(request->revisions[0], key);
		json_t *copy;

		failed |= json_array_append(list, json_array_get(secrets, i));
		if (!secret && !(secret = revision_find(request->revisions[1], key)))
			continue;
		hash += (uint32_t)secret->hash;
		copy = build_copy(work, request, secret);
		key = image_holder_key(work, "secrets", copy);
		failed |= json_array_append_new(
			list, json_pack("{sO}", "name", object_json_at(copy, "metadata.name")));
		failed |= json_object_set_new(copies, (const char *)key.data, copy);
	}
	work->failed |= failed != 0;
	return hash;
}

json_t *image_holder_build(struct workspace *work, const struct holder_request *request,
			   json_t *copies)
{
	json_t *pod = build_pod(work, request), *metadata, *holder;
	uint32_t hash =
		add_secrets(work, request, json_object_get(pod, "imagePullSecrets"), copies);
	char name[FLEET_NAME_BYTES];

	snprintf(name, sizeof(name), HOLDER_PREFIX "%08x-%08x-%08x", hash_of(request->placement),
		 request->set, crc32c(hash, stored_json_print(work, pod)));
	metadata = json_pack("{ss sO si s{ss} s{ss}}", "name", name, "namespace",
			     json_object_get(request->group, "namespace"), "generation", 1,
			     "labels", HOLDER_LABEL, request->placement, "annotations",
			     TEMPLATE_GENERATION, "1");
	holder = json_pack("{ss ss so s{s{s{ss}} s{s{s{ss}} so}}}", "apiVersion", "apps/v1", "kind",
			   "DaemonSet", "metadata", metadata, "spec", "selector", "matchLabels",
			   HOLDER_LABEL, name, "template", "metadata", "labels", HOLDER_LABEL, name,
			   "spec", pod);
	work->failed |= !holder;
	return holder;
}
