/* SPDX-License-Identifier: Apache-2.0 */
/* test_role_rules.c - the rules that an aggregated role gets at the fleet API server. */
#include "sync/fleet/objects/role_rules.h"
#include "tests/unit/fleet/objects.h"

#define ROLE(name, to, fields) \
	"{'metadata':{'name':'" name "','labels':{'to':'" to "'}}," fields "}"
#define SELECTS(to) "'aggregationRule':{'clusterRoleSelectors':[{'matchLabels':{'to':'" to "'}}]}"
#define RULE(group, resource, verb) \
	"{'apiGroups':['" group "'],'resources':['" resource "'],'verbs':['" verb "']}"
#define SECRETS RULE("", "secrets", "get")
#define CUSTOM RULE("example.com", "*", "*")

/* The first role is the aggregated one. */
static void assert_rules(const char *roles_text, const char *expected)
{
	json_t *roles = json_loads((const char *)JSON("[%s]", roles_text).data, 0, NULL);
	json_t *found = role_rules_aggregate(roles, json_array_get(roles, 0));

	assert_non_null(roles);
	json_decref(roles);
	roles = json_loads((const char *)JSON("[%s]", expected).data, 0, NULL);
	if (!json_equal(found, roles))
		fail_msg("%s gives %s", roles_text, json_dumps(found, 0));
	json_decref(roles);
	json_decref(found);
}

static const char *edit_with(const char *name, const char *rule)
{
	return TEXT("%s," ROLE("%s", "edit", "'rules':[%s]"), ROLE("edit", "", SELECTS("edit")),
		    name, rule);
}

static void no_role_adds_a_way_to_other_rights(void **state)
{
	static const char *const cases[] = {
		RULE("", "serviceaccounts", "impersonate"),
		RULE("authentication.k8s.io", "serviceaccounts", "impersonate:serviceaccount"),
		RULE("", "serviceaccounts", "*"),
		RULE("", "serviceaccounts/token", "create"),
		RULE("*", "*/token", "create"),
		RULE("", "*", "create"),
		RULE("rbac.authorization.k8s.io", "roles", "escalate"),
		RULE("rbac.authorization.k8s.io", "clusterroles", "bind"),
	};

	(void)state;
	assert_rules(edit_with("system:aggregate-to-edit", SECRETS), SECRETS);
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		assert_rules(edit_with("system:aggregate-to-edit", cases[i]), "");
		assert_rules(edit_with("chart", cases[i]), "");
	}
}

static void a_chart_adds_rights_only_to_its_own_groups(void **state)
{
	static const char *const groups[] = {"",
					     "*",
					     "apps",
					     "kedge.dev",
					     "commands.kedge.dev",
					     "admissionregistration.k8s.io",
					     "apiextensions.k8s.io",
					     "apiregistration.k8s.io",
					     "certificates.k8s.io"};

	(void)state;
	assert_rules(edit_with("chart", SECRETS), "");
	for (size_t i = 0; i < sizeof(groups) / sizeof(*groups); i++)
		assert_rules(
			edit_with("chart", TEXT(RULE("%s','example.com", "*", "*"), groups[i])),
			CUSTOM);
}

static void the_selector_of_a_chart_adds_no_built_in_rules(void **state)
{
	(void)state;
	assert_rules(TEXT("%s,%s,%s,%s", ROLE("view", "edit", SELECTS("view")),
			  ROLE("cycle", "view", SELECTS("edit")),
			  ROLE("system:aggregate-to-edit", "edit", "'rules':[" SECRETS "]"),
			  ROLE("chart", "edit", "'rules':[" CUSTOM "]")),
		     CUSTOM);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(no_role_adds_a_way_to_other_rights),
		cmocka_unit_test(a_chart_adds_rights_only_to_its_own_groups),
		cmocka_unit_test(the_selector_of_a_chart_adds_no_built_in_rules),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
