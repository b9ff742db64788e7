/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/class_uses.h"

#include "sync/fleet/images/image_groups.h"

#define TEXT_OF(work, ...) ((const char *)workspace_format(work, __VA_ARGS__).data)

struct class_search {
	struct workspace *work;
	struct class_uses uses;
};

/* `path` is that of `spec`. */
static void add(struct class_search *search, enum class_kind kind, const json_t *spec,
		const char *path)
{
	static const char *const fields[] = {
		[CLASS_STORAGE] = "storageClassName",
		[CLASS_INGRESS] = "ingressClassName",
		[CLASS_PRIORITY] = "priorityClassName",
		[CLASS_RUNTIME] = "runtimeClassName",
	};
	const char *name = object_json_text(spec, fields[kind]);
	struct class_uses *uses = &search->uses;
	struct workspace *work = search->work;

	if (name[0] &&
	    workspace_grow(work, &uses->list, uses->count, &uses->capacity, sizeof(*uses->list)))
		uses->list[uses->count++] =
			(struct class_use){kind, TEXT_OF(work, "%s", name),
					   TEXT_OF(work, "%s.%s", path, fields[kind])};
}

/* A claim that names its volume is not provisioned. */
static void add_claim(struct class_search *search, const json_t *spec, const char *path)
{
	if (!object_json_text(spec, "volumeName")[0])
		add(search, CLASS_STORAGE, spec, path);
}

static void add_claims(struct class_search *search, const json_t *object, const char *list_path,
		       const char *spec_path)
{
	const json_t *list = object_json_at(object, list_path);

	for (size_t i = 0; i < json_array_size(list); i++)
		add_claim(search, object_json_at(json_array_get(list, i), spec_path),
			  TEXT_OF(search->work, "%s[%zu].%s", list_path, i, spec_path));
}

static bool may_start_no_pod(struct bytes key, const json_t *object, const json_t *pod)
{
	const json_t *replicas = object_json_at(object, "spec.replicas");

	if (key_starts_with(key, "daemonsets/"))
		return object_json_at(pod, "nodeSelector") || object_json_at(pod, REQUIRED_NODES);
	return (replicas && !json_integer_value(replicas)) ||
	       json_is_true(object_json_at(object, "spec.suspend"));
}

static void add_workload(struct class_search *search, struct bytes key, const json_t *object)
{
	const char *path = image_pod_path(key);
	const json_t *pod = object_json_at(object, path);

	if (may_start_no_pod(key, object, pod))
		return;
	/* Only admission reads a PriorityClass, and a delivered Pod bypasses it. */
	if (!key_starts_with(key, "pods/") || !object_json_at(pod, "priority"))
		add(search, CLASS_PRIORITY, pod, path);
	add(search, CLASS_RUNTIME, pod, path);
	add_claims(search, object, "spec.volumeClaimTemplates", "spec");
	add_claims(search, object, TEXT_OF(search->work, "%s.volumes", path),
		   "ephemeral.volumeClaimTemplate.spec");
}

struct class_uses class_uses_of(struct workspace *work, struct bytes key, struct bytes value)
{
	bool is_claim = key_starts_with(key, "persistentvolumeclaims/");
	bool is_ingress = key_starts_with(key, "ingress/");
	json_t *object = is_claim || is_ingress || image_pod_path(key) ? stored_json(value) : NULL;
	struct class_search search = {.work = work};

	if (is_claim)
		add_claim(&search, object_json_at(object, "spec"), "spec");
	else if (is_ingress)
		add(&search, CLASS_INGRESS, object_json_at(object, "spec"), "spec");
	else if (object)
		add_workload(&search, key, object);
	json_decref(object);
	return search.uses;
}

bool class_uses_have(const struct class_uses *uses, const struct class_use *use)
{
	for (size_t i = 0; i < uses->count; i++)
		if (uses->list[i].kind == use->kind && !strcmp(uses->list[i].name, use->name))
			return true;
	return false;
}
