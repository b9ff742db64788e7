/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/rules/api_carrier.h"

#include "sync/rules/kind.h"
#include "sync/slice.h"

static bool has_word(const char *words, struct bytes word)
{
	for (struct bytes left = bytes_of_string(words); left.size;)
		if (bytes_equal(slice_cut(&left, ' '), word))
			return true;
	return false;
}

static bool is_reserved(struct bytes group)
{
	for (size_t i = 0; i < rules_kind_count; i++)
		if (has_word(rules_kinds[i].groups, group))
			return true;
	/* The table lacks the groups that store nothing. */
	return !group.size ||
	       has_word("authentication.k8s.io authorization.k8s.io kedge.dev", group);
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
	       !is_reserved(name);
}
