/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/merge/filled_fields.h"

#include "shim/base/slice.h"
#include "sync/fleet/edit/stored_path.h"

/* Each added field costs a copy of the object for each level of its path. */
#define ADDITIONS_BYTES_MAX ((size_t)2 * 1024 * 1024)
#define ADDITIONS_DEPTH_MAX 6

struct filling {
	struct workspace *work;
	const struct stored_object *delivered;
	const struct stored_object *twin;
};

/* Whether an entry of managedFields belongs to a controller that may replace a delivered value. */
typedef bool controller_test_fn(const struct column *manager);

static bool contains(struct bytes text, struct bytes part)
{
	return text.size && memmem(text.data, text.size, part.data, part.size);
}

static bool is_program(const struct column *manager)
{
	return !key_starts_with(manager->id.entry, "kubectl");
}

/* A program that injects the CA often enables the webhook with the same write. */
static bool is_injector(const struct column *manager)
{
	return is_program(manager) && contains(manager->bytes, BYTES_LITERAL("\"f:caBundle\""));
}

/* A manager has the name of its program, and some distributions embed the controller manager. */
static bool is_autoscaler(const struct column *manager)
{
	static const char *const names[] = {"kube-controller-manager", "k3s", "kubelite",
					    "microshift", "keda"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (slice_is(slice_until(manager->id.entry, 0), names[i]))
			return contains(manager->id.entry, BYTES_LITERAL("\0scale"));
	return false;
}

#define DEFINITIONS "apiextensions.k8s.io/"
#define API_SERVICES "apiregistration.k8s.io/"
#define WEBHOOKS "admissionregistration.k8s.io/"

static const struct filled_field {
	const char *api_version; /* a prefix */
	const char *path;
	bool is_open; /* anyone may fill it in, if the delivered object leaves it blank */
	controller_test_fn *is_controller;
} filled_fields[] = {
	{WEBHOOKS, "webhooks.*.clientConfig.caBundle", true, is_injector},
	{WEBHOOKS, "webhooks.*.failurePolicy", false, is_injector},
	{WEBHOOKS, "webhooks.*.rules", false, is_injector},
	{WEBHOOKS, "webhooks.*.namespaceSelector", false, is_injector},
	{DEFINITIONS, "spec.conversion.webhook.clientConfig.caBundle", true, is_injector},
	{API_SERVICES, "spec.caBundle", true, is_injector},
	{"networking.k8s.io/", "spec.ingressClassName", true, is_program},
	{"", "spec.replicas", false, is_autoscaler},
};

/* Whether a controller manages the field, and nobody else at the site does.  An object with none
 * of the delivered managers is the site's own, so nothing in it has been filled in. */
static bool is_controlled(const struct filling *filling, const struct filled_field *field)
{
	struct bytes name =
		workspace_format(filling->work, "\"f:%s\"", strrchr(field->path, '.') + 1);
	bool has_controller = false, was_delivered = false;

	for (size_t i = 0; i < filling->twin->object.count; i++) {
		const struct column *manager = &filling->twin->object.columns[i], *delivered;

		if (!stored_column_in(&manager->id, "metadata", "managedFields") ||
		    stored_is_status_manager(&manager->id))
			continue;
		delivered = stored_column_by_id(filling->delivered, &manager->id);
		was_delivered |= delivered != NULL;
		if (delivered || !contains(manager->bytes, name))
			continue;
		if (!field->is_controller(manager))
			return false;
		has_controller = true;
	}
	return has_controller && was_delivered;
}

/* Older charts have a line break as a placeholder. */
static bool is_blank_bundle(struct bytes field)
{
	const size_t tag_and_length = 2;

	return field.size <= tag_and_length + 1 || slice_is(field, "\"caBundle\":\"Cg==\"");
}

static struct bytes choose_hidden(const struct bytes fields[PATH_SIDES], const void *context)
{
	const bool *has_controller = context;

	/* A removal leaves no manager behind, so it may be a person's. */
	if (!fields[PATH_TARGET].size)
		return fields[PATH_TARGET];
	return fields[*has_controller || is_blank_bundle(fields[PATH_BASE]) ? PATH_BASE
									    : PATH_TARGET];
}

/* The fields that the twin has added to the spec of a custom resource, outside its lists. */
struct spec_additions {
	struct filled_field *fields;
	size_t count;
	size_t capacity;
	const struct filling *filling;
};

static void collect_additions(struct spec_additions *found, const char *parent, const json_t *old,
			      json_t *new, int depth)
{
	struct workspace *work = found->filling->work;
	const char *name;
	json_t *member;

	if (!json_is_object(old) || depth > ADDITIONS_DEPTH_MAX)
		return;
	json_object_foreach(new, name, member)
	{
		const json_t *known = json_object_get(old, name);
		const char *path;

		if (!*name || strpbrk(name, ".*") || json_equal(known, member) ||
		    found->count >= ADDITIONS_BYTES_MAX / found->filling->twin->value.size)
			continue;
		path = (const char *)workspace_format(work, "%s.%s", parent, name).data;
		if (known)
			collect_additions(found, path, known, member, depth + 1);
		else if (*path && workspace_grow(work, &found->fields, found->count,
						 &found->capacity, sizeof(*found->fields)))
			found->fields[found->count++] =
				(struct filled_field){"", path, false, is_program};
	}
}

static struct spec_additions find_additions(const struct filling *filling, struct bytes base)
{
	const struct stored_object *twin = filling->twin;
	struct spec_additions found = {.filling = filling};
	json_t *old, *new;

	if (twin->type.format != OBJECT_JSON ||
	    !contains(twin->type.api_version, BYTES_LITERAL(".")) ||
	    key_starts_with(twin->type.api_version, DEFINITIONS) ||
	    key_starts_with(twin->type.api_version, API_SERVICES) ||
	    bytes_equal(stored_path_get(filling->work, base, "spec"),
			stored_path_get(filling->work, twin->value, "spec")))
		return found;
	old = stored_json_parse(base);
	new = stored_json_parse(twin->value);
	collect_additions(&found, "spec", json_object_get(old, "spec"),
			  json_object_get(new, "spec"), 1);
	json_decref(old);
	json_decref(new);
	return found;
}

struct bytes filled_fields_hide(struct workspace *work, const struct stored_object *delivered,
				const struct stored_object *twin)
{
	const struct filling filling = {work, delivered, twin};
	struct bytes value = twin->value;
	struct spec_additions added;

	if (!delivered->object.count || !twin->object.count)
		return value;
	for (size_t i = 0; i < sizeof(filled_fields) / sizeof(*filled_fields); i++) {
		const struct filled_field *field = &filled_fields[i];
		bool has_controller;
		const struct path_rewrite rewrite = {
			field->path, {value, delivered->value}, choose_hidden, &has_controller};

		if (!key_starts_with(twin->type.api_version, field->api_version))
			continue;
		has_controller = is_controlled(&filling, field);
		if (has_controller || field->is_open)
			value = stored_path_rewrite(work, &rewrite);
	}
	added = find_additions(&filling, delivered->value);
	for (size_t i = 0; i < added.count; i++)
		if (is_controlled(&filling, &added.fields[i]))
			value = stored_path_set(work, value, added.fields[i].path,
						BYTES_LITERAL(""));
	return value;
}

static struct bytes choose_restored(const struct bytes fields[PATH_SIDES], const void *context)
{
	const struct filled_field *field = context;
	bool stays_blank = field->is_open && is_blank_bundle(fields[PATH_TARGET]) &&
			   is_blank_bundle(fields[PATH_BASE]) &&
			   !is_blank_bundle(fields[PATH_SOURCE]);

	if (stays_blank || bytes_equal(fields[PATH_TARGET], fields[PATH_BASE]))
		return fields[PATH_SOURCE];
	return fields[PATH_TARGET];
}

struct bytes filled_fields_restore(struct workspace *work, struct bytes merged, struct bytes hidden,
				   const struct stored_object *twin)
{
	const struct filling filling = {.work = work, .twin = twin};
	struct spec_additions added;

	/* An APIService that skips the verification must have no caBundle. */
	if (bytes_equal(hidden, twin->value) ||
	    (slice_is(twin->type.kind, "APIService") &&
	     stored_path_get(work, merged, "spec.insecureSkipTLSVerify").size))
		return merged;
	for (size_t i = 0; i < sizeof(filled_fields) / sizeof(*filled_fields); i++) {
		const struct filled_field *field = &filled_fields[i];
		const struct path_rewrite rewrite = {
			field->path, {merged, hidden, twin->value}, choose_restored, field};

		if (key_starts_with(twin->type.api_version, field->api_version))
			merged = stored_path_rewrite(work, &rewrite);
	}
	added = find_additions(&filling, hidden);
	for (size_t i = 0; i < added.count; i++) {
		const struct filled_field *field = &added.fields[i];
		const struct path_rewrite rewrite = {
			field->path, {merged, hidden, twin->value}, choose_restored, field};

		merged = stored_path_rewrite(work, &rewrite);
	}
	return merged;
}
