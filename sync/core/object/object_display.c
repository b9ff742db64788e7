/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/object/object_display.h"

#include "sync/core/object/object_json.h"

static bool move_member(json_t *from, const char *name, json_t *to, const char *new_name)
{
	json_t *value = json_object_get(from, name);

	return !value || (!json_object_set(to, new_name, value) && !json_object_del(from, name));
}

/* In v1beta1, the settings that all versions share are members of the spec. */
static bool convert_versions(json_t *spec)
{
	static const char *const shared[] = {"schema", "subresources", "additionalPrinterColumns",
					     "selectableFields"};
	const json_t *versions = json_object_get(spec, "versions");
	bool ok = move_member(spec, "validation", spec, "schema");

	for (size_t i = 0; i < sizeof(shared) / sizeof(*shared); i++) {
		json_t *value = json_object_get(spec, shared[i]);

		for (size_t j = 0; ok && value && j < json_array_size(versions); j++)
			ok = !json_object_set(json_array_get(versions, j), shared[i], value);
		json_object_del(spec, shared[i]);
	}
	for (size_t i = 0; i < json_array_size(versions); i++) {
		const json_t *columns =
			json_object_get(json_array_get(versions, i), "additionalPrinterColumns");

		for (size_t j = 0; ok && j < json_array_size(columns); j++)
			ok = move_member(json_array_get(columns, j), "JSONPath",
					 json_array_get(columns, j), "jsonPath");
	}
	json_object_del(spec, "version");
	return ok;
}

static bool convert_webhook(json_t *conversion)
{
	json_t *webhook = json_object();
	bool ok = move_member(conversion, "webhookClientConfig", webhook, "clientConfig") &&
		  move_member(conversion, "conversionReviewVersions", webhook,
			      "conversionReviewVersions") &&
		  (!json_object_size(webhook) || !json_object_set(conversion, "webhook", webhook));

	json_decref(webhook);
	return ok;
}

static bool default_phase(json_t *status)
{
	return !json_is_object(status) || json_object_get(status, "phase") ||
	       !json_object_set_new(status, "phase", json_string("Pending"));
}

bool object_display_as_served(json_t *object)
{
	json_t *spec;

	if (object_json_is(object, "kind", "PersistentVolumeClaim") &&
	    object_json_is(object, "apiVersion", "v1"))
		return default_phase(json_object_get(object, "status"));
	if (!object_json_is(object, "apiVersion", "apiextensions.k8s.io/v1beta1"))
		return true;
	spec = json_object_get(object, "spec");
	if (json_is_false(json_object_get(spec, "preserveUnknownFields")))
		json_object_del(spec, "preserveUnknownFields");
	return convert_versions(spec) && convert_webhook(json_object_get(spec, "conversion")) &&
	       !json_object_set_new(object, "apiVersion", json_string("apiextensions.k8s.io/v1"));
}

static bool hide_member(json_t *parent, const char *name)
{
	return !json_object_get(parent, name) ||
	       !json_object_set_new(parent, name, json_string(OBJECT_HIDDEN));
}

static bool hide_values(json_t *object, const char *name)
{
	json_t *map = json_object_get(object, name);

	if (!json_is_object(map))
		return hide_member(object, name);
	for (void *at = json_object_iter(map); at; at = json_object_iter_next(map, at))
		if (json_object_iter_set_new(map, at, json_string(OBJECT_HIDDEN)))
			return false;
	return true;
}

bool object_display_hide_secrets(json_t *object)
{
	static const char *const copies[] = {
		"kubectl.kubernetes.io/last-applied-configuration",
		"objectset.rio.cattle.io/applied", /* k3s and Rancher */
		"kapp.k14s.io/original",
		"openshift.io/token-secret.value",
	};
	json_t *annotations;

	if (!object_json_is(object, "kind", "Secret") ||
	    !object_json_is(object, "apiVersion", "v1"))
		return true;
	annotations = object_json_at(object, "metadata.annotations");
	for (size_t i = 0; i < sizeof(copies) / sizeof(*copies); i++)
		if (!hide_member(annotations, copies[i]))
			return false;
	return hide_values(object, "data") && hide_values(object, "stringData");
}
