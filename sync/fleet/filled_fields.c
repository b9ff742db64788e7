/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/filled_fields.h"

#include "sync/fleet/stored_path.h"
#include "sync/slice.h"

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

/* A program that injects the CA often enables the webhook with the same write. */
static bool is_injector(const struct column *manager)
{
	return !key_starts_with(manager->id.entry, "kubectl") &&
	       contains(manager->bytes, BYTES_LITERAL("\"f:caBundle\""));
}

/* A manager has the name of its program, and some distributions embed the controller manager. */
static bool is_autoscaler(const struct column *manager)
{
	static const char *const names[] = {"kube-controller-manager", "k3s", "kubelite",
					    "microshift", "keda"};

	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (text_equals(slice_until(manager->id.entry, 0), names[i]))
			return contains(manager->id.entry, BYTES_LITERAL("\0scale"));
	return false;
}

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
	{"apiextensions.k8s.io/", "spec.conversion.webhook.clientConfig.caBundle", true,
	 is_injector},
	{"apiregistration.k8s.io/", "spec.caBundle", true, is_injector},
	{"", "spec.replicas", false, is_autoscaler},
};

/* Whether a controller manages the field, and nobody else at the site does. */
static bool is_controlled(const struct filling *filling, const struct filled_field *field)
{
	struct bytes name =
		workspace_format(filling->work, "\"f:%s\"", strrchr(field->path, '.') + 1);
	bool has_controller = false;

	for (size_t i = 0; i < filling->twin->object.count; i++) {
		const struct column *manager = &filling->twin->object.columns[i], *delivered;

		if (!stored_column_in(&manager->id, "metadata", "managedFields") ||
		    stored_is_status_manager(&manager->id) || !contains(manager->bytes, name))
			continue;
		delivered = stored_column_by_id(filling->delivered, &manager->id);
		if (!delivered && !field->is_controller(manager))
			return false;
		has_controller |= !delivered;
	}
	return has_controller;
}

/* Older charts have a line break as a placeholder. */
static bool is_blank_bundle(struct bytes field)
{
	const size_t tag_and_length = 2;

	return field.size <= tag_and_length + 1 || text_equals(field, "\"caBundle\":\"Cg==\"");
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

struct bytes filled_fields_hide(struct workspace *work, const struct stored_object *delivered,
				const struct stored_object *twin)
{
	const struct filling filling = {work, delivered, twin};
	struct bytes value = twin->value;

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
	/* An APIService that skips the verification must have no caBundle. */
	if (bytes_equal(hidden, twin->value) ||
	    (text_equals(twin->type.kind, "APIService") &&
	     stored_path_get(work, merged, "spec.insecureSkipTLSVerify").size))
		return merged;
	for (size_t i = 0; i < sizeof(filled_fields) / sizeof(*filled_fields); i++) {
		const struct filled_field *field = &filled_fields[i];
		const struct path_rewrite rewrite = {
			field->path, {merged, hidden, twin->value}, choose_restored, field};

		if (key_starts_with(twin->type.api_version, field->api_version))
			merged = stored_path_rewrite(work, &rewrite);
	}
	return merged;
}
