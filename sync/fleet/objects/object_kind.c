/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/object_kind.h"

enum { NAMESPACES, DEFINITIONS, CONFIGURATION, WORKLOADS, CUSTOM, ADMISSION };

#define BOUND (KIND_NEVER_DELETED | KIND_NEVER_UPDATED)

static const struct object_kind kinds[] = {
	{"namespaces/", NAMESPACES, KIND_NEVER_DELETED | KIND_OWN_STATUS},
	{KEYS_OF_DEFINITIONS, DEFINITIONS, KIND_NEVER_DELETED | KIND_OWN_STATUS},
	/* A site deletes a token Secret that arrives before its ServiceAccount. */
	{"serviceaccounts/", DEFINITIONS, KIND_NO_STATUS},
	{"persistentvolumeclaims/", CONFIGURATION, BOUND},
	{"persistentvolumes/", CONFIGURATION, BOUND},
	{"resourceclaims/", CONFIGURATION, BOUND},
	{"configmaps/", CONFIGURATION, KIND_NO_STATUS},
	{"secrets/", CONFIGURATION, KIND_NO_STATUS},
	{"services/specs/", CONFIGURATION, 0},
	{"deployments/", WORKLOADS, KIND_WORKLOAD},
	{"statefulsets/", WORKLOADS, KIND_WORKLOAD},
	{"daemonsets/", WORKLOADS, KIND_WORKLOAD},
	{"replicasets/", WORKLOADS, KIND_WORKLOAD},
	{"controllers/", WORKLOADS, KIND_WORKLOAD},
	{"cronjobs/", WORKLOADS, KIND_WORKLOAD},
	{"jobs/", WORKLOADS, KIND_WORKLOAD | KIND_RUNS_ONCE},
	{"pods/", WORKLOADS, KIND_WORKLOAD | KIND_RUNS_ONCE | KIND_SITE_EDITS_SPEC},
	{"apiregistration.k8s.io/apiservices/", ADMISSION, 0},
	{"mutatingwebhookconfigurations/", ADMISSION, 0},
	{"validatingwebhookconfigurations/", ADMISSION, 0},
};

/* A custom resource may stand for anything, such as a database, so it counts as a workload. */
static const struct object_kind custom = {"", CUSTOM, KIND_WORKLOAD};
static const struct object_kind other = {"", CONFIGURATION, 0};

static bool is_group(struct bytes component)
{
	return component.size && memchr(component.data, '.', component.size);
}

const struct object_kind *object_kind_of(struct bytes key)
{
	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++)
		if (key_starts_with(key, kinds[i].prefix))
			return &kinds[i];
	return is_group(slice_cut(&key, '/')) ? &custom : &other;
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
	struct bytes first = slice_cut(&key, '/'), namespace;

	if (slice_is(first, "namespaces"))
		return key;
	if (is_group(first) || slice_is(first, "services"))
		slice_cut(&key, '/');
	namespace = slice_cut(&key, '/');
	return key.size ? namespace : BYTES_LITERAL("");
}
