/* SPDX-License-Identifier: Apache-2.0 */
/* test_rules_names.c - what people call things in a rule file: understood, or questioned. */
#include "sync/rules/internal.h"
#include "sync/rules/kind.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct rules *parsed(const char *yaml)
{
	char problem[RULES_PROBLEM_BYTES];
	struct rules *rules = NULL;

	if (rules_parse(bytes_of_string(yaml), &rules, problem))
		fail_msg("%s: %s", yaml, problem);
	return rules;
}

/* Whether a row with this key keeps the stored key at home. */
static bool keeps(const char *profile, const char *key, const char *stored)
{
	char yaml[256], whole[256];
	struct rules *rules;
	enum rules_flow flow;

	snprintf(yaml, sizeof(yaml), "profile: %s\nrules:\n- {key: %s, flow: never}\n", profile,
		 key);
	snprintf(whole, sizeof(whole), "/registry/%s", stored);
	rules = parsed(yaml);
	flow = rules_find(rules, bytes_of_string(whole))->flow;
	rules_free(rules);
	return flow == FLOW_NEVER;
}

static void test_a_row_holds_by_each_name_of_its_kind(void **state)
{
	char name[128], key[160];

	(void)state;
	for (size_t i = 0; i < rules_kind_count; i++) {
		const struct kind *kind = &rules_kinds[i];
		const char *at = kind->names;
		size_t size;

		snprintf(key, sizeof(key), "%s/shop/one", kind->stored);
		for (; *at; at += size + (at[size] == ' ')) {
			size = strcspn(at, " ");
			snprintf(name, sizeof(name), "%.*s", (int)size, at);
			assert_true(keeps("twin", name, key));
			assert_true(keeps("shared", name, key));
			name[0] = (char)(name[0] & ~0x20);
			assert_true(keeps("twin", name, key));
			snprintf(name, sizeof(name), "%.*s.%.*s", (int)size, at,
				 (int)strcspn(kind->groups, " "), kind->groups);
			assert_true(!kind->groups[0] || keeps("twin", name, key));
		}
		assert_true(keeps("twin", kind->stored, key));
	}
}

static void test_names_mean_no_more_than_they_say(void **state)
{
	static const struct {
		const char *profile, *row, *key;
		bool keeps;
	} cases[] = {
		{"twin", "deployments.v1.apps/shop", "deployments/shop/web", true},
		{"twin", "deploy/shop", "deployments/other/web", false},
		{"twin", "pods.example.com", "pods/shop/web", false},
		{"twin", "widgets.example.com", "example.com/widgets/shop/one", true},
		{"twin", "widgets.example.com", "widgets.example.com/gears/shop/one", true},
		{"twin", "widgets.example.com", "example.com/gears/shop/one", false},
		{"twin", "example.com/widgets", "example.com/widgets/shop/one", true},
		{"twin", "svc/shop", "services/specs/shop/web", true},
		{"twin", "services/shop", "services/specs/shop/web", true},
		{"twin", "services/specs/shop", "services/specs/shop/web", true},
		{"twin", "services", "services/specs/shop/web", true},
		{"twin", "services", "services/endpoints/shop/web", true},
		{"shared", "services", "services/specs/shop/web", true},
		{"shared", "services", "services/endpoints/shop/web", false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		if (keeps(cases[i].profile, cases[i].row, cases[i].key) != cases[i].keeps)
			fail_msg("%s: %s", cases[i].row, cases[i].key);
}

static void test_a_row_by_the_stored_name_goes_before(void **state)
{
	struct rules *rules = parsed("rules:\n"
				     "- {key: nodes, flow: never}\n"
				     "- {key: minions, flow: up}\n");

	(void)state;
	assert_int_equal(rules_find(rules, BYTES_LITERAL("/registry/minions/n"))->flow, FLOW_UP);
	assert_non_null(strstr(rules_doubt(rules, 0), "line 2: this rule has no effect: line 3"));
	rules_free(rules);
}

static void test_what_may_match_nothing_is_questioned(void **state)
{
	static const struct {
		const char *yaml, *doubt; /* NULL: none */
	} cases[] = {
		{"rules:\n- {key: secrest, flow: never}\n",
		 "line 2: this rule may match nothing:"
		 " secrest is not a built-in Kubernetes resource;"
		 " did you mean secrets?"},
		{"rules:\n- {key: widgets, flow: never}\n", "example.com/widgets"},
		{"rules:\n- {key: configmaps/kube-root-ca.crt, flow: up}\n",
		 "write configmaps/*/kube-root-ca.crt"},
		{"rules:\n- {key: nodes/shop/one, flow: up}\n", "nodes/NAME"},
		{"rules:\n- {key: roles/shop/one/two, flow: up}\n", "roles/NAMESPACE/NAME"},
		{"rules:\n- {key: deploy, winners: {spec.template: site}}\n",
		 ": spec is not merged"},
		{"rules:\n- {key: cm, winners: {\"immutable[a]\": site}}\n",
		 ": immutable is not merged"},
		{"namespaces:\n- {namespace: team_a, flow: up}\n", "team_a is not a valid"},
		{"profile: shared\nnamespaces:\n- {namespace: shop, owner: berlin}\n",
		 "berlin has no effect"},
		{"profile: shared\nnamespaces:\n- {namespace: shop, home: berlin}\n",
		 "berlin has no effect"},
		{"namespaces:\n- {namespace: shop, owner: berlin}\n", NULL},
		{"gates:\n  others-may-write: [{kinds: [secrest]}]\n", "did you mean secrets?"},
		{"gates:\n  others-may-write: [{namespaces: [a.b]}]\n", "a.b is not a valid"},
		{"gates:\n  cannot-read: [resource.k8s.io]\n", "not an API version"},
		{"rules:\n- {key: deploy, winners: {spec.replicas: site, \"data[a]\": site,"
		 " \"metadata.labels[b]\": site, \"status.conditions[Ready]\": site,"
		 " type: site}}\n",
		 NULL},
		{"rules:\n- {key: \"team*\", flow: up}\n- {key: ranges/a, flow: never}\n"
		 "- {key: example.com/widgets/shop/one, flow: up}\n- {key: services, flow: up}\n"
		 "- {key: clusterroles/Admin.all, flow: up}\n- {key: roles/*/Admin.all, flow: up}\n"
		 "namespaces:\n- {namespace: \"team-*\", owner: site}\n"
		 "gates:\n  cannot-read: [v1, resource.k8s.io/v1beta1]\n"
		 "  others-may-write: [{kinds: [Widgets, deploy, \"*\", widgets.example.com]}]\n",
		 NULL},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct rules *rules = parsed(cases[i].yaml);
		const char *doubt = rules_doubt(rules, 0);

		if (cases[i].doubt ? !doubt || !strstr(doubt, cases[i].doubt) : doubt != NULL)
			fail_msg("%s: %s", cases[i].yaml, doubt ? doubt : "no doubt");
		assert_null(rules_doubt(rules, 1));
		rules_free(rules);
	}
}

/* An apiserver's --etcd-prefix stands in its keys alone. */
static void test_objects_are_told_from_foreign_keys_below_any_prefix(void **state)
{
	static const char *const objects[] = {"/k0s/configmaps/shop/app",
					      "/tenant-a_one/minions/n.example.com",
					      "/registry/services/specs/default/kubernetes",
					      "/k0s/ranges/serviceips",
					      "/k0s/example.com/widgets/shop/one",
					      "/k0s/example.com/widgets/one"};
	static const char *const others[] = {"",
					     "/",
					     "/k0s",
					     "/k0s/",
					     "/k0s/pods/p",
					     "/k0s/pods/ns/p/more",
					     "/k0s/pods/Ns/p",
					     "/k0s/minions/ns/n",
					     "/k0s/gadgets/ns/g",
					     "//pods/ns/p",
					     "k0s/pods/ns/p",
					     "/sites/a/registry/pods/ns/p",
					     "/skydns/local/cluster/x1",
					     "/coreos.com/network/subnets/10.0.0.0-24",
					     "/calico/resources/v3/projectcalico.org/nodes/a",
					     "/apisix/services/1"};

	(void)state;
	for (size_t i = 0; i < sizeof(objects) / sizeof(*objects); i++)
		assert_int_equal(rules_find_registry(bytes_of_string(objects[i])),
				 strcspn(objects[i] + 1, "/") + 2);
	for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
		if (rules_find_registry(bytes_of_string(others[i])))
			fail_msg("%s", others[i]);
}

static void test_gates_take_names_as_rows_do(void **state)
{
	static const char *const names[] = {"secret", "Secrets", "secrets"};

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		assert_true(
			kind_is(kind_plural(bytes_of_string(names[i])), BYTES_LITERAL("secrets")));
	assert_true(kind_is(kind_plural(BYTES_LITERAL("No")), BYTES_LITERAL("minions")));
	assert_true(kind_is(BYTES_LITERAL("widgets.example.com"),
			    BYTES_LITERAL("example.com/widgets")));
	assert_false(kind_is(BYTES_LITERAL("widgets.example.org"),
			     BYTES_LITERAL("example.com/widgets")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_row_holds_by_each_name_of_its_kind),
		cmocka_unit_test(test_names_mean_no_more_than_they_say),
		cmocka_unit_test(test_a_row_by_the_stored_name_goes_before),
		cmocka_unit_test(test_what_may_match_nothing_is_questioned),
		cmocka_unit_test(test_objects_are_told_from_foreign_keys_below_any_prefix),
		cmocka_unit_test(test_gates_take_names_as_rows_do),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
