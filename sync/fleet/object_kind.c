/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/object_kind.h"

enum { NAMESPACES, DEFINITIONS, CONFIGURATION, WORKLOADS, CUSTOM, ADMISSION };

#define BOUND (KIND_NEVER_DELETED | KIND_NEVER_UPDATED)

static const struct object_kind kinds[] = {
	{"namespaces/", NAMESPACES, KIND_NEVER_DELETED | KIND_OWN_STATUS, NULL},
	{KEYS_OF_DEFINITIONS, DEFINITIONS, KIND_NEVER_DELETED | KIND_OWN_STATUS, NULL},
	/* A site deletes a token Secret that arrives before its ServiceAccount. */
	{"serviceaccounts/", DEFINITIONS, KIND_NO_STATUS, NULL},
	{"persistentvolumeclaims/", CONFIGURATION, BOUND, NULL},
	{"persistentvolumes/", CONFIGURATION, BOUND, NULL},
	{"resourceclaims/", CONFIGURATION, BOUND, NULL},
	{"configmaps/", CONFIGURATION, KIND_NO_STATUS, NULL},
	{"secrets/", CONFIGURATION, KIND_NO_STATUS, NULL},
	{"services/specs/", CONFIGURATION, 0, "spec.clusterIP"},
	{"deployments/", WORKLOADS, KIND_WORKLOAD, "spec.selector"},
	{"statefulsets/", WORKLOADS, KIND_WORKLOAD, "spec.selector"},
	{"daemonsets/", WORKLOADS, KIND_WORKLOAD, "spec.selector"},
	{"replicasets/", WORKLOADS, KIND_WORKLOAD, "spec.selector"},
	{"controllers/", WORKLOADS, KIND_WORKLOAD, NULL},
	{"cronjobs/", WORKLOADS, KIND_WORKLOAD, NULL},
	{"jobs/", WORKLOADS, KIND_WORKLOAD | KIND_RUNS_ONCE, "spec.template"},
	{"pods/", WORKLOADS, KIND_WORKLOAD | KIND_RUNS_ONCE | KIND_SITE_EDITS_SPEC, NULL},
	{"apiregistration.k8s.io/apiservices/", ADMISSION, 0, NULL},
	{"mutatingwebhookconfigurations/", ADMISSION, 0, NULL},
	{"validatingwebhookconfigurations/", ADMISSION, 0, NULL},
};

/* A custom resource may stand for anything, such as a database, so it counts as a workload. */
static const struct object_kind custom = {"", CUSTOM, KIND_WORKLOAD, NULL};
static const struct object_kind other = {"", CONFIGURATION, 0, NULL};

/* Removes the first component of the key, and returns it. */
static struct bytes take_component(struct bytes *key)
{
	const uint8_t *slash = key->size ? memchr(key->data, '/', key->size) : NULL;
	struct bytes first = bytes_of(key->data, slash ? (size_t)(slash - key->data) : key->size);

	*key = slash ? bytes_of(slash + 1, key->size - first.size - 1) : BYTES_LITERAL("");
	return first;
}

static bool is_group(struct bytes component)
{
	return component.size && memchr(component.data, '.', component.size);
}

const struct object_kind *object_kind_of(struct bytes key)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		if (key_starts_with(key, kinds[i].prefix))
			return &kinds[i];
	return is_group(take_component(&key)) ? &custom : &other;
}

bool object_kind_has(struct bytes key, unsigned traits)
{
	return (object_kind_of(key)->traits & traits) != 0;
}

bool object_may_own_data(struct bytes key)
{
	return object_kind_has(key, KIND_WORKLOAD) && !key_starts_with(key, "jobs/");
}

struct bytes object_key_namespace(struct bytes key)
{
	struct bytes first = take_component(&key), namespace;

	if (text_equals(first, "namespaces"))
		return key;
	if (is_group(first) || text_equals(first, "services"))
		take_component(&key);
	namespace = take_component(&key);
	return key.size ? namespace : BYTES_LITERAL("");
}
