/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/plan/rollback.h"

#include "sync/fleet/images/image_groups.h"
#include "sync/fleet/merge/object_merge.h"
#include "sync/fleet/merge/object_update.h"
#include "sync/fleet/mistakes.h"
#include "sync/fleet/objects/site_access.h"

static bool mounts_writable(const json_t *containers, const char *volume)
{
	for (size_t i = 0; i < json_array_size(containers); i++) {
		const json_t *mounts =
			json_object_get(json_array_get(containers, i), "volumeMounts");

		for (size_t j = 0; j < json_array_size(mounts); j++)
			if (object_json_is(json_array_get(mounts, j), "name", volume) &&
			    !json_is_true(json_object_get(json_array_get(mounts, j), "readOnly")))
				return true;
	}
	return false;
}

/* Small sites often keep their data in a directory of the node instead of a claim. */
static bool is_storage(const json_t *pod, const json_t *volume)
{
	const char *name = object_json_text(volume, "name");

	if (json_object_get(volume, "persistentVolumeClaim"))
		return true;
	if (object_json_is(volume, "hostPath.type", "Socket") ||
	    object_json_is(volume, "hostPath.type", "CharDevice"))
		return false;
	return (json_object_get(volume, "hostPath") || json_object_get(volume, "nfs") ||
		json_object_get(volume, "iscsi") || json_object_get(volume, "csi")) &&
	       (mounts_writable(json_object_get(pod, "containers"), name) ||
		mounts_writable(json_object_get(pod, "initContainers"), name));
}

/* A workload that cannot be decoded may mount anything. */
static bool mounts_storage(const struct revision_object *object)
{
	const json_t *pod, *volumes;
	json_t *json;
	bool mounts;

	if (!object || !image_pod_path(object->key))
		return false;
	json = stored_json(object->value);
	pod = object_json_at(json, image_pod_path(object->key));
	volumes = json_object_get(pod, "volumes");
	mounts = !json;
	for (size_t i = 0; i < json_array_size(volumes); i++)
		mounts |= is_storage(pod, json_array_get(volumes, i));
	json_decref(json);
	return mounts;
}

static bool is_stateful_kind(struct bytes key)
{
	bool is_custom = object_kind_has(key, KIND_WORKLOAD) && !image_pod_path(key);

	return is_custom || key_starts_with(key, KEYS_OF_DEFINITIONS) ||
	       key_starts_with(key, "statefulsets/") || object_kind_has(key, KIND_NEVER_UPDATED);
}

/* One of the two versions may be NULL. */
static struct bytes find_in_change(struct workspace *work, struct bytes key,
				   const struct revision_object *old,
				   const struct revision_object *new)
{
	const struct bytes none = BYTES_LITERAL("");
	const char *verb = !old ? "added" : new ? "changed" : "removed";

	if (old && new && old->hash == new->hash)
		return none;
	if (object_kind_has(key, KIND_RUNS_ONCE))
		return new ? workspace_format(work, "ran %.*s", BYTES_ARGS(key)) : none;
	/* A chart writes its version into the labels of all objects. */
	if (old && new && object_has_content(work, old->value, new->value))
		return none;
	if (is_stateful_kind(key))
		return workspace_format(work, "%s %.*s", verb, BYTES_ARGS(key));
	if (mounts_storage(old) || mounts_storage(new))
		return workspace_format(work, "%s %.*s, which mounts persistent storage", verb,
					BYTES_ARGS(key));
	if (old && new &&
	    (object_update_refusal(work, key, old->value, new->value, none) ||
	     object_update_refusal(work, key, new->value, old->value, none)))
		return workspace_format(work, "changed an immutable field of %.*s",
					BYTES_ARGS(key));
	return none;
}

struct bytes rollback_find_migration(struct workspace *work, const struct fleet_revision *good,
				     const struct fleet_revision *failed)
{
	struct bytes found = BYTES_LITERAL("");

	if (fleet_mistake(UNDO_MIGRATION))
		return found;
	for (size_t i = 0; !found.size && i < failed->count; i++) {
		const struct revision_object *new = &failed->objects[i];

		found = find_in_change(work, new->key, revision_find(good, new->key), new);
	}
	for (size_t i = 0; !found.size && i < good->count; i++)
		if (!revision_find(failed, good->objects[i].key))
			found = find_in_change(work, good->objects[i].key, &good->objects[i], NULL);
	return found;
}

static uint64_t sum_of_release(const struct fleet_revision *revision, uint32_t release)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < revision->count; i++)
		if (revision->objects[i].facts.release == release &&
		    !revision->objects[i].facts.is_hook)
			sum += revision->objects[i].hash;
	return sum;
}

bool rollback_has_same_release(const struct fleet_revision *a, const struct fleet_revision *b,
			       uint32_t release)
{
	return sum_of_release(a, release) == sum_of_release(b, release);
}

/* Charts often deliver a ConfigMap or a Secret as a hook, and the application reads it too. */
static bool is_restored(const struct revision_object *object)
{
	return object && !object->facts.is_delete_hook &&
	       !object_kind_has(object->key, KIND_RUNS_ONCE);
}

const struct revision_object *rollback_find_preparation(const struct fleet_revision *base,
							const struct fleet_revision *next)
{
	for (size_t i = 0; i < next->count; i++)
		if (next->objects[i].facts.prepares_upgrade &&
		    !revision_has_same(base, &next->objects[i]))
			return &next->objects[i];
	return NULL;
}

static uint64_t sum_of_workloads(const struct fleet_revision *revision)
{
	uint64_t sum = 0;

	for (size_t i = 0; i < revision->count; i++)
		if (is_restored(&revision->objects[i]) && !revision->objects[i].facts.is_hook &&
		    object_kind_has(revision->objects[i].key, KIND_WORKLOAD))
			sum += revision->objects[i].hash;
	return sum;
}

bool rollback_has_same_workloads(const struct fleet_revision *a, const struct fleet_revision *b)
{
	return sum_of_workloads(a) == sum_of_workloads(b);
}

/* A person whom the failed revision has removed from a binding does not return. */
static void restore(struct workspace *work, struct fleet_revision *revision,
		    struct revision_object object, const struct fleet_revision *failed)
{
	const struct revision_object *later = revision_find(failed, object.key);
	struct bytes value = site_access_limit(work, object.key, object.value,
					       later ? later->value : BYTES_LITERAL(""));

	if (!value.size)
		return;
	if (value.data != object.value.data)
		object.hash = member_hash_of_value(work, object.key, value);
	object.value = value;
	revision_add(revision, &object);
}

struct fleet_revision rollback_revision(struct workspace *work, const struct fleet_revision *good,
					const struct fleet_revision *failed)
{
	struct fleet_revision revision = revision_begin(work, good->count + failed->count);

	for (size_t i = 0; i < good->count; i++)
		if (is_restored(&good->objects[i]))
			restore(work, &revision, good->objects[i], failed);
	for (size_t i = 0; i < failed->count; i++)
		if (!is_restored(revision_find(good, failed->objects[i].key)))
			revision_add(&revision, &failed->objects[i]);
	return revision_finish(revision);
}
