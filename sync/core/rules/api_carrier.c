/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/core/rules/api_carrier.h"

#include "shim/base/slice.h"
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"

#define AUTOMATIC_LABEL "kube-aggregator.kubernetes.io/automanaged"

static bool has_word(const char *words, struct bytes word)
{
	for (struct bytes left = bytes_of_string(words); left.size;)
		if (bytes_equal(slice_cut(&left, ' '), word))
			return true;
	return false;
}

bool api_carrier_reserves_group(struct bytes group)
{
	for (size_t i = 0; i < rules_kind_count; i++)
		if (has_word(rules_kinds[i].groups, group))
			return true;
	/* The table lacks the groups that store nothing. */
	return !group.size ||
	       has_word("authentication.k8s.io authorization.k8s.io kedge.dev commands.kedge.dev",
			group);
}

bool api_carrier_accepts(struct bytes name, const json_t *object)
{
	const char *api_version, *kind, *own_name, *group, *version, *service;

	return !json_unpack((json_t *)object, "{ss ss s{ss} s{ss ss s{ss}}}", "apiVersion",
			    &api_version, "kind", &kind, "metadata", "name", &own_name, "spec",
			    "group", &group, "version", &version, "service", "name", &service) &&
	       has_word("apiregistration.k8s.io/v1 apiregistration.k8s.io/v1beta1",
			bytes_of_string(api_version)) &&
	       !strcmp(kind, "APIService") && slice_is(name, own_name) &&
	       slice_is(slice_cut(&name, '.'), version) && slice_is(name, group) &&
	       !api_carrier_reserves_group(name);
}

json_t *api_carrier_content(struct bytes value)
{
	json_t *object =
		value.size ? json_loadb((const char *)value.data, value.size, 0, NULL) : NULL;
	json_t *meta = json_object_get(object, "metadata"), *spec = json_object_get(object, "spec");
	json_t *labels = json_object_get(meta, "labels"), *content = NULL;
	bool is_automatic = json_object_get(labels, AUTOMATIC_LABEL) &&
			    !json_is_object(json_object_get(spec, "service"));

	if (spec && !is_automatic && !json_is_string(json_object_get(meta, "deletionTimestamp")))
		content = json_pack(
			"{sO* sO* s{sO* sO* sO* sO* sO*} sO}", "kind",
			json_object_get(object, "kind"), "apiVersion",
			json_object_get(object, "apiVersion"), "metadata", "name",
			json_object_get(meta, "name"), "uid", json_object_get(meta, "uid"),
			"creationTimestamp", json_object_get(meta, "creationTimestamp"), "labels",
			labels, "annotations", json_object_get(meta, "annotations"), "spec", spec);
	json_decref(object);
	return content;
}

enum err api_carrier_other_key(const struct rules *rules, struct bytes key, struct arena *arena,
			       struct bytes *ret_key)
{
	struct rules_key own = rules_key_of(rules, key);
	bool is_carrier = slice_is(own.resource, API_CARRIER_RESOURCE);
	const struct bytes parts[] = {
		rules_registry(rules),
		bytes_of_string(is_carrier ? API_SERVICE_KEYS : API_CARRIER_KEYS),
		own.namespace.size ? BYTES_LITERAL("") : own.name, /* Neither has a namespace. */
	};

	return slice_join(arena, parts, 3, ret_key) ? ERR_OK : fault(ERR_NOMEM, "a key");
}
