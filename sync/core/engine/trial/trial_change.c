/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/engine/trial/trial_change.h"

#include "shim/base/slice.h"
#include "sync/core/object/object_display.h"
#include "sync/core/object/object_json.h"

/* A name that ends with a dash is a prefix, and NULL stands for anything. */
static const struct {
	const char *resource, *namespace, *name;
} exempt[] = {
	/* Kubernetes calls no webhook for these kinds, so that a broken one can be repaired. */
	{VALIDATING_WEBHOOKS, NULL, NULL},
	{MUTATING_WEBHOOKS, NULL, NULL},
	{"validatingadmissionpolicies", NULL, NULL},
	{"validatingadmissionpolicybindings", NULL, NULL},
	{"mutatingadmissionpolicies", NULL, NULL},
	{"mutatingadmissionpolicybindings", NULL, NULL},
	/* Ordinary policies would deny kedge's receipts, image holders and Upgrades. */
	{"namespaces", NULL, "kedge-system"},
	{"replicasets", "kedge-system", NULL},
	{"daemonsets", NULL, "kedge-images-"},
	{"secrets", NULL, "kedge-images-"},
	{"apiextensions.k8s.io/customresourcedefinitions", NULL, "upgrades.kedge.dev"},
	{"namespaces", NULL, "kedge-upgrade"},
	{"kedge.dev/upgrades", "kedge-upgrade", NULL},
	{"configmaps", "kedge-upgrade", "site"},
};

static bool matches(const char *pattern, struct bytes text)
{
	return !pattern ||
	       (slice_skip(&text, pattern) && (!text.size || pattern[strlen(pattern) - 1] == '-'));
}

bool trial_is_exempt(const struct rules_key *key)
{
	for (size_t i = 0; i < sizeof(exempt) / sizeof(*exempt); i++)
		if (slice_is(key->resource, exempt[i].resource) &&
		    matches(exempt[i].namespace, key->namespace) &&
		    matches(exempt[i].name, key->name))
			return true;
	return !api_resource_of(key).plural.size;
}

static json_t *decode(struct bytes value)
{
	const struct object_json_options options = {.skip_managed_fields = true};
	struct object_json object;

	if (!value.size || object_json_decode(value, &options, &object))
		return NULL;
	json_object_del(json_object_get(object.json, "metadata"), "managedFields");
	if (json_is_object(json_object_get(object.json, "metadata")) &&
	    object_display_as_served(object.json))
		return object.json;
	json_decref(object.json);
	return NULL;
}

bool trial_same_member(const json_t *one, const json_t *other, const char *path)
{
	const json_t *first = object_json_at(one, path), *second = object_json_at(other, path);

	return first == second || json_equal(first, second);
}

bool trial_change_open(struct trial_change *change, const struct shown values[2],
		       struct bytes namespace)
{
	change->wanted = values[1].present ? decode(values[1].value) : NULL;
	if (!change->wanted)
		return false;
	change->live = values[0].present ? decode(values[0].value) : NULL;
	change->namespace = slice_is(change->key.resource, "namespaces")
				    ? json_incref(change->wanted)
				    : decode(namespace);
	change->replaces =
		change->live && !trial_same_member(change->live, change->wanted, "metadata.uid");
	change->is_update = values[0].present && !change->replaces;
	return true;
}

void trial_change_close(struct trial_change *change)
{
	json_decref(change->live);
	json_decref(change->wanted);
	json_decref(change->namespace);
}

bool trial_change_is_of_pod(const struct trial_change *change)
{
	return slice_is(change->key.resource, "pods");
}

static bool is_terminating(const json_t *object)
{
	return object_json_at(object, "metadata.deletionTimestamp");
}

static bool differs_outside(json_t *one, const json_t *other, bool skips_metadata)
{
	const char *name;
	json_t *value;

	json_object_foreach(one, name, value)
	{
		if (strcmp(name, "status") != 0 && !(skips_metadata && !strcmp(name, "metadata")) &&
		    !json_equal(value, json_object_get(other, name)))
			return true;
	}
	return false;
}

static bool changes_content(const struct trial_change *change, bool skips_metadata)
{
	return !change->is_update || !change->live ||
	       differs_outside(change->wanted, change->live, skips_metadata) ||
	       differs_outside(change->live, change->wanted, skips_metadata);
}

/* A finalizer can keep a terminating object in force for ever, so a deletion could carry a denied
 * change along.  Kubernetes starts to use no terminating object of the first four kinds. */
static bool is_only_deletion(const struct trial_change *change)
{
	const json_t *finalizers = object_json_at(change->wanted, "metadata.finalizers");
	const struct bytes plural = api_resource_of(&change->key).plural;

	if (trial_change_is_of_pod(change) || slice_is(plural, "persistentvolumeclaims") ||
	    slice_is(plural, "persistentvolumes") || slice_is(plural, "customresourcedefinitions"))
		return true;
	for (size_t i = 0; i < json_array_size(finalizers); i++) {
		const char *name = json_string_value(json_array_get(finalizers, i));

		if (name && strcmp(name, "foregroundDeletion") != 0 && strcmp(name, "orphan") != 0)
			return !changes_content(change, true);
	}
	return true;
}

uint64_t trial_change_coverage(const struct trial_change *change, const struct webhooks *webhooks)
{
	const struct webhook_subject subject = {
		.resource = api_resource_of(&change->key),
		.operation = change->is_update ? "UPDATE" : "CREATE",
		.objects = {change->is_update ? change->live : NULL, change->wanted},
		.namespace = change->namespace,
	};

	/* The status of a custom resource may be an ordinary field. */
	if (is_terminating(change->wanted)
		    ? is_only_deletion(change)
		    : subject.resource.kind && !changes_content(change, false))
		return 0;
	return webhooks_covering(webhooks, &subject);
}

bool trial_change_adds_debugger(const struct trial_change *change)
{
	static const char path[] = "spec.ephemeralContainers";

	return trial_change_is_of_pod(change) && !is_terminating(change->wanted) &&
	       json_array_size(object_json_at(change->wanted, path)) &&
	       (!change->is_update || !trial_same_member(change->live, change->wanted, path));
}

bool trial_change_ends_pod(const struct trial_change *change)
{
	return trial_change_is_of_pod(change) && change->is_update &&
	       (change->removes || is_terminating(change->wanted)) && !is_terminating(change->live);
}
