/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/objects/role_rules.h"

#include "shim/base/slice.h"
#include "sync/core/object/label_selector.h"
#include "sync/core/object/object_json.h"
#include "sync/core/rules/api_carrier.h"
#include "sync/fleet/layout.h"

#include <string.h>

static bool mentions(const json_t *rule, const char *field, const char *part)
{
	const json_t *list = json_object_get(rule, field);

	for (size_t i = 0; json_is_string(json_array_get(list, i)); i++)
		if (strstr(json_string_value(json_array_get(list, i)), part))
			return true;
	return false;
}

static bool leads_to_other_rights(const json_t *rule)
{
	return mentions(rule, "verbs", "*") || mentions(rule, "verbs", "impersonate") ||
	       mentions(rule, "verbs", "bind") || mentions(rule, "verbs", "escalate") ||
	       mentions(rule, "resources", "*") || mentions(rule, "resources", "/token");
}

/* Some charts copy the label kubernetes.io/bootstrapping, so it proves nothing. */
static bool is_built_in(const json_t *role)
{
	struct bytes name = bytes_of_string(object_json_text(role, "metadata.name"));

	slice_skip(&name, "system:aggregate-to-");
	return slice_is(name, "view") || slice_is(name, "edit") || slice_is(name, "admin") ||
	       json_object_get(object_json_at(role, "metadata.labels"), BUILT_IN_LABEL);
}

static void add_rules(json_t *rules, const json_t *role)
{
	const json_t *own = json_object_get(role, "rules");

	for (size_t i = 0; i < json_array_size(own); i++) {
		json_t *rule = json_deep_copy(json_array_get(own, i));
		json_t *groups = json_object_get(rule, "apiGroups");
		bool is_trusted = is_built_in(role) && !leads_to_other_rights(rule);

		for (size_t k = json_array_size(groups); !is_trusted && k--;) {
			const char *group = json_string_value(json_array_get(groups, k));

			if (!group || !strchr(group, '.') ||
			    api_carrier_reserves_group(bytes_of_string(group)))
				json_array_remove(groups, k);
		}
		if (json_array_size(groups))
			json_array_append(rules, rule);
		json_decref(rule);
	}
}

static json_t *selectors_of(const json_t *role)
{
	return object_json_at(role, "aggregationRule.clusterRoleSelectors");
}

/* Adds the rules of the built-in roles, or of the others.  A selected role may be aggregated too.
 * Each role is used once, which ends any cycle. */
static void collect(json_t *rules, const json_t *roles, const json_t *role, bool wants_built_in)
{
	json_t *selectors = json_copy(selectors_of(role)), *unused = json_copy((json_t *)roles);

	for (size_t i = 0; i < json_array_size(selectors); i++) {
		for (size_t k = json_array_size(unused); k--;) {
			const json_t *other = json_array_get(unused, k);

			if ((wants_built_in && !is_built_in(other)) ||
			    !label_selector_matches(json_array_get(selectors, i),
						    object_json_at(other, "metadata.labels")))
				continue;
			if (selectors_of(other))
				json_array_extend(selectors, selectors_of(other));
			else if (wants_built_in == is_built_in(other))
				add_rules(rules, other);
			json_array_remove(unused, k);
		}
	}
	json_decref(selectors);
	json_decref(unused);
}

/* With two passes, a chart's selector cannot add the built-in rules of edit to view. */
json_t *role_rules_aggregate(const json_t *roles, const json_t *role)
{
	json_t *rules = json_array();

	collect(rules, roles, role, true);
	collect(rules, roles, role, false);
	return rules;
}
