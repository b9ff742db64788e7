/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/site_access.h"

#include "sync/fleet/edit/stored_path.h"
#include "sync/fleet/edit/stored_walk.h"
#include "sync/fleet/plan/site_fields.h"

#include <errno.h>
#include <stdlib.h>

#define SUBJECTS "/subjects/"
#define REMOVED SIZE_MAX

struct role_binding {
	json_t *object, *site_fields;
	const json_t *subjects;
};

static struct role_binding open_binding(struct workspace *work, struct bytes value)
{
	json_t *object = value.size ? stored_json(value) : NULL;

	return (struct role_binding){object, site_fields_read(work, value),
				     json_object_get(object, "subjects")};
}

static void close_binding(struct role_binding *binding)
{
	json_decref(binding->object);
	json_decref(binding->site_fields);
}

/* --- people ----------------------------------------------------------------------------------- */

/* The output of `helm template`, as Argo CD applies it, has only the label. */
static bool is_of_chart(const struct role_binding *binding)
{
	const json_t *annotations = object_json_at(binding->object, "metadata.annotations");
	const json_t *manager = json_object_get(object_json_at(binding->object, "metadata.labels"),
						"app.kubernetes.io/managed-by");

	return json_object_get(annotations, "meta.helm.sh/release-namespace") ||
	       json_object_get(annotations, "helm.sh/hook") ||
	       (json_is_string(manager) && !strcmp(json_string_value(manager), "Helm"));
}

/* "=TEXT", or "$NAME" if each site's value of that name replaces the text. */
static struct bytes subject_field(struct workspace *work, const struct role_binding *binding,
				  size_t index, const char *field)
{
	struct bytes pointer = workspace_format(work, SUBJECTS "%zu/%s", index, field);
	const char *name = json_string_value(
		json_object_get(binding->site_fields, (const char *)pointer.data));

	return name ? workspace_format(work, "$%s", name)
		    : workspace_format(
			      work, "=%s",
			      object_json_text(json_array_get(binding->subjects, index), field));
}

/* A text that identifies the subject within its binding. */
static const char *subject_id(struct workspace *work, const struct role_binding *binding,
			      size_t index)
{
	return (const char *)WORKSPACE_JOIN(work, subject_field(work, binding, index, "kind"),
					    subject_field(work, binding, index, "name"))
		.data;
}

/* Kubernetes reserves the prefix "system:" for service accounts, nodes and its components.  Three
 * such names stand for everybody. */
static bool is_person(struct workspace *work, const struct role_binding *binding, size_t index)
{
	struct bytes name = subject_field(work, binding, index, "name");

	if (slice_is(subject_field(work, binding, index, "kind"), "=ServiceAccount"))
		return false;
	if (!slice_skip(&name, "=system:"))
		return true;
	return slice_is(name, "anonymous") || slice_is(name, "unauthenticated") ||
	       (slice_is(name, "authenticated") && !is_of_chart(binding));
}

/* Gives each subject its new index or REMOVED, and returns how many remain. */
static size_t choose_subjects(struct workspace *work, const struct role_binding *binding,
			      const struct role_binding *granted, size_t *indexes)
{
	bool has_same_role = json_equal(json_object_get(binding->object, "roleRef"),
					json_object_get(granted->object, "roleRef"));
	json_t *known = json_object();
	size_t count = 0;

	for (size_t i = 0; has_same_role && i < json_array_size(granted->subjects); i++)
		if (json_object_set_new_nocheck(known, subject_id(work, granted, i), json_true()))
			work->failed = true;
	for (size_t i = 0; i < json_array_size(binding->subjects); i++) {
		bool stays = !is_person(work, binding, i) ||
			     json_object_get(known, subject_id(work, binding, i));

		indexes[i] = stays ? count++ : REMOVED;
	}
	json_decref(known);
	return count;
}

/* --- editing ---------------------------------------------------------------------------------- */

/* The other subjects keep their bytes, so adding a person leaves the object's hash as it was. */
static struct bytes remove_subjects(struct workspace *work, struct bytes value,
				    const size_t *indexes, size_t count)
{
	struct bytes list = stored_path_get(work, value, "subjects");
	struct bytes *parts = workspace_array(work, 2 * count + 1, sizeof(*parts));
	bool is_json = key_starts_with(value, "{");
	struct stored_piece piece;
	size_t used = 0;

	if (is_json && stored_walk_json(&list, &piece))
		list = piece.content;
	for (size_t i = 0; parts && i < count; i++) {
		if (!(is_json ? stored_walk_json : stored_walk_proto)(&list, &piece) ||
		    indexes[i] == REMOVED)
			continue;
		if (is_json)
			parts[used++] = bytes_of_string(indexes[i] ? "," : "\"subjects\":[");
		parts[used++] = piece.whole;
	}
	if (is_json && used)
		parts[used++] = BYTES_LITERAL("]");
	return stored_path_set(work, value, "subjects", workspace_join(work, parts, used));
}

/* Makes the pointers of the site fields follow their subjects. */
static struct bytes move_site_fields(struct workspace *work, struct bytes value,
				     const struct role_binding *binding, const size_t *indexes)
{
	json_t *fields = json_object(), *name;
	const char *pointer;

	json_object_foreach(binding->site_fields, pointer, name)
	{
		struct bytes moved = bytes_of_string(pointer);

		if (slice_skip(&moved, SUBJECTS)) {
			char *rest;
			size_t index = strtoul((const char *)moved.data, &rest, 10);

			if (index >= json_array_size(binding->subjects) ||
			    indexes[index] == REMOVED)
				continue;
			moved = workspace_format(work, SUBJECTS "%zu%s", indexes[index], rest);
		}
		work->failed |= json_object_set(fields, (const char *)moved.data, name) != 0;
	}
	value = site_fields_write(work, value, fields);
	json_decref(fields);
	return value;
}

static struct bytes limit(struct workspace *work, struct bytes value,
			  const struct role_binding *binding, const struct role_binding *granted)
{
	size_t count = json_array_size(binding->subjects), kept;
	size_t *indexes = workspace_array(work, count, sizeof(*indexes));
	struct stored_object object;

	if (!indexes)
		return BYTES_LITERAL("");
	kept = choose_subjects(work, binding, granted, indexes);
	if (kept == count)
		return value;
	if ((!kept && !granted->object) || !stored_open(work, value, &object))
		return BYTES_LITERAL("");
	value = remove_subjects(work, object.value, indexes, count);
	return binding->site_fields ? move_site_fields(work, value, binding, indexes) : value;
}

struct bytes site_access_limit(struct workspace *work, struct bytes key, struct bytes value,
			       struct bytes granted)
{
	struct role_binding new, old;

	if (!key_starts_with(key, "rolebindings/") && !key_starts_with(key, "clusterrolebindings/"))
		return value;
	errno = 0; /* Only errno distinguishes a lack of memory from a damaged value. */
	new = open_binding(work, value);
	old = open_binding(work, granted);
	work->failed |= errno == ENOMEM;
	value = new.object ? limit(work, value, &new, &old) : granted;
	close_binding(&new);
	close_binding(&old);
	return value;
}
