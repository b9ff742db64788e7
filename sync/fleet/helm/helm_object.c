/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/helm/helm_object.h"

#include "shim/base/time_text.h"
#include "sync/fleet/objects/object_kind.h"

#include <stdlib.h>

static const struct {
	const char *name;
	const char *status; /* of the record, while the operation runs */
} operations[] = {
	[HELM_INSTALL] = {"install", "pending-install"},
	[HELM_UPGRADE] = {"upgrade", "pending-upgrade"},
	[HELM_ROLLBACK] = {"rollback", "pending-rollback"},
	[HELM_DELETE] = {"delete", "uninstalling"},
};

struct bytes helm_object_name(struct bytes key)
{
	const uint8_t *slash = key.size ? memrchr(key.data, '/', key.size) : NULL;

	return slash ? bytes_of(slash + 1, key.size - (size_t)(slash + 1 - key.data)) : key;
}

bool helm_object_has_manager(const struct stored_object *object, const char *text)
{
	for (size_t i = 0; i < object->object.count; i++) {
		const struct column_id *id = &object->object.columns[i].id;

		/* The entry's key begins with the manager and a NUL. */
		if (id->entry.size && stored_column_in(id, "metadata", "managedFields") &&
		    !stored_is_status_manager(id) &&
		    memmem(id->entry.data, strnlen((const char *)id->entry.data, id->entry.size),
			   text, strlen(text)))
			return true;
	}
	return false;
}

static const char *entry_text(struct workspace *work, const struct stored_object *object,
			      const char *map, const char *name)
{
	return (const char *)WORKSPACE_JOIN(work, stored_entry(work, object, map, name)).data;
}

static void read_record(const json_t *labels, struct helm_object *helm)
{
	TEXT_SET(helm->release, object_json_text(labels, "name"));
	helm->version = strtoll(object_json_text(labels, "version"), NULL, 10);
	helm->is_uninstalled = object_json_is(labels, "status", "uninstalled");
	helm->has_failed = object_json_is(labels, "status", "failed");
	for (enum helm_operation each = HELM_INSTALL; each <= HELM_DELETE; each++)
		if (object_json_is(labels, "status", operations[each].status))
			helm->operation = each;
}

static void read_hook(struct workspace *work, const struct stored_object *object,
		      struct helm_object *helm)
{
	const char *events = entry_text(work, object, "annotations", "helm.sh/hook");
	struct bytes annotation = stored_entry(work, object, "annotations", HELM_HOOK_ANNOTATION);

	for (enum helm_operation each = HELM_INSTALL; each <= HELM_DELETE; each++) {
		if (strcasestr(events, operations[each].name))
			helm->events |= 1U << each;
		if (key_starts_with(annotation, operations[each].name))
			helm->operation = each;
	}
}

static bool has_succeeded(const json_t *json)
{
	return object_json_is(json, "status.phase", "Succeeded") ||
	       object_json_is(object_json_condition(json, "Complete"), "status", "True");
}

static enum helm_role find_role(struct workspace *work, struct bytes key,
				const struct stored_object *object)
{
	if ((key_starts_with(key, "secrets/") || key_starts_with(key, "configmaps/")) &&
	    slice_is(stored_entry(work, object, "labels", "owner"), "helm"))
		return HELM_RECORD;
	/* Charts that also support Helm 2 have its hook crd-install on the files in crds/. */
	if (stored_entry(work, object, "annotations", "helm.sh/hook").size &&
	    !slice_is(stored_entry(work, object, "annotations", "helm.sh/hook"), "crd-install"))
		return HELM_HOOK;
	if (stored_entry(work, object, "annotations", "meta.helm.sh/release-namespace").size)
		return HELM_RESOURCE;
	return key_starts_with(key, "apiextensions.k8s.io/") ? HELM_DEFINITION : HELM_UNRELATED;
}

void helm_object_read(struct workspace *work, struct bytes key, const struct stored_object *object,
		      struct helm_object *ret_helm)
{
	json_t *json;

	*ret_helm = (struct helm_object){.role = find_role(work, key, object)};
	if (ret_helm->role == HELM_RESOURCE)
		TEXT_SET(ret_helm->release_namespace,
			 entry_text(work, object, "annotations", "meta.helm.sh/release-namespace"));
	if (ret_helm->role == HELM_RESOURCE || ret_helm->role == HELM_UNRELATED)
		return;
	json = stored_json(object->value);
	time_parse(object_json_text(json, "metadata.creationTimestamp"), &ret_helm->created_s);
	ret_helm->is_written_by_helm = helm_object_has_manager(object, "helm");
	if (ret_helm->role == HELM_RECORD)
		read_record(object_json_at(json, "metadata.labels"), ret_helm);
	if (ret_helm->role == HELM_HOOK) {
		read_hook(work, object, ret_helm);
		TEXT_SET(ret_helm->kind, object_json_text(json, "kind"));
		ret_helm->is_unfinished =
			json && object_kind_has(key, KIND_RUNS_ONCE) && !has_succeeded(json);
	}
	json_decref(json);
}

static const char *as_word(struct workspace *work, const char *text)
{
	uint8_t *word = (uint8_t *)workspace_format(work, "%.512s", text).data;

	for (uint8_t *at = word; *at; at++)
		if (*at <= ' ' || *at > '~' || strchr("\"\\<>&", *at))
			*at = '_';
	return (const char *)word;
}

struct bytes helm_hook_annotation(struct workspace *work, enum helm_operation operation,
				  const char *release, const char *id)
{
	return workspace_format(work, "%s %s %s", operations[operation].name,
				as_word(work, release), as_word(work, id));
}
