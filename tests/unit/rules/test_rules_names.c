/* SPDX-License-Identifier: Apache-2.0 */
/* test_rules_names.c - what people call things in a rule file: understood, or questioned. */
#include "sync/core/rules/internal.h"
#include "sync/core/rules/kind.h"
#include "sync/core/rules/warnings.h"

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

static char last_warning[RULES_DOUBT_BYTES];

static void note_warning(void *count, const char *text)
{
	++*(size_t *)count;
	snprintf(last_warning, sizeof(last_warning), "%s", text);
}

static size_t count_warnings(const struct rules *rules, const struct known_sites *sites)
{
	size_t count = 0;

	last_warning[0] = 0;
	rules_warn(rules, sites, note_warning, &count);
	return count;
}

/* Expects exactly one warning, which contains `wanted`, or none if that is NULL. */
static void expect_warning(const char *yaml, const struct known_sites *sites, const char *wanted)
{
	struct rules *rules = parsed(yaml);
	size_t count = count_warnings(rules, sites);

	rules_free(rules);
	if (count != (wanted != NULL) || (wanted && !strstr(last_warning, wanted)))
		fail_msg("%s: %zu warnings: %s", yaml, count, last_warning);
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
			name[0] = (char)(name[0] & ~0x20);
			assert_true(keeps("twin", name, key));
			snprintf(name, sizeof(name), "%.*s.%.*s", (int)size, at,
				 (int)strcspn(kind->groups, " "), kind->groups);
			assert_true(!kind->groups[0] || keeps("twin", name, key));
			snprintf(name, sizeof(name), "%.*s%sv1/%.*s",
				 (int)strcspn(kind->groups, " "), kind->groups,
				 kind->groups[0] ? "/" : "", (int)size, at);
			assert_true(keeps("twin", name, key));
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
	assert_int_equal(count_warnings(rules, NULL), 1);
	assert_non_null(strstr(last_warning, "line 2: this rule has no effect: line 3"));
	rules_free(rules);
}

static void test_what_may_match_nothing_is_questioned(void **state)
{
	static const struct {
		const char *yaml, *doubt; /* NULL: none */
	} cases[] = {
		{"rules:\n- {key: secrest, flow: never}\n", " did you mean secrets?"},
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
		{"profile: shared\n", "the rule file has no effect"},
		{"namespaces:\n- {namespace: shop, owner: berlin}\n", NULL},
		{"gates:\n  others-may-write: [{kinds: [secrest]}]\n", "did you mean secrets?"},
		{"gates:\n  others-may-write: [{namespaces: [a.b]}]\n", "a.b is not a valid"},
		{"gates:\n  cannot-read: [resource.k8s.io]\n", "not an API version"},
		{"rules:\n- {key: \"*\", winners: {spec.replicas: site, \"data[a]\": site,"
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
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		expect_warning(cases[i].yaml, NULL, cases[i].doubt);
}

/* The columns are the key, the correction, and an object that `flow: never` keeps local. */
static void test_a_misspelled_key_is_corrected_and_only_keeps_objects_local(void **state)
{
	static const char *const cases[][3] = {
		{"networking.k8s.io/ingresses", "write ingresses", "ingress/shop/a"},
		{"apps/v1/Deployment/shop", "write deployments/shop", "deployments/shop/a"},
		{"core/services", "write svc", "services/specs/shop/a"},
		{"v1/nodes", "write nodes", "minions/a"},
		{"secrets.core", "write secrets", "secrets/shop/a"},
		{"rbac.authorization.k8s.io", "rolebindings, roles", "clusterroles/a"},
		{"batch/*/shop", "cronjobs/shop, jobs/shop", "jobs/shop/a"},
		{"registry/nodes", "write nodes", "minions/a"},
		{"services/team-*", "write svc/team-*", "services/specs/team-a/a"},
		{"example.com/v1/Widgets", "write example.com/widgets", "example.com/widgets/a"},
		{"widgets.example.com/shop", "write example.com/widgets/shop",
		 "example.com/widgets/shop/a"},
		{"example.com/Policy", "mean example.com/policies?", NULL},
		{"networking.k8s.io/ingreses", "mean ingresses?", NULL},
		{"rbac/roles", "mean roles?", NULL},
		{"apps/jobs", "mean jobs?", NULL},
		{"deployments.app", "mean deployments?", NULL},
		{"node*", "mean nodes?", NULL},
		{"gateway.networking.k8s.io/gateways", NULL, NULL},
		{"snapshot.storage.k8s.io", NULL, NULL},
		{"serving.knative.dev/services", NULL, NULL},
		{"apps.kruise.io/statefulsets", NULL, NULL},
		{"apiextensions.k8s.io", NULL, NULL},
		{"*.cattle.io", NULL, NULL},
	};
	char yaml[256], key[256];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct rules *rules;

		snprintf(yaml, sizeof(yaml), "rules: [{key: '%s', flow: up}]", cases[i][0]);
		expect_warning(yaml, NULL, cases[i][1]);
		if (!cases[i][2])
			continue;
		snprintf(key, sizeof(key), "/registry/%s", cases[i][2]);
		rules = parsed(yaml);
		assert_int_equal(rules_find(rules, bytes_of_string(key))->line, 0);
		rules_free(rules);
		assert_true(keeps("twin", cases[i][0], cases[i][2]));
	}
	assert_false(keeps("twin", "apps/jobs", "jobs/shop/a"));
	assert_false(keeps("twin", "batch/jobs/shop", "jobs/lab/a"));
}

static void test_a_misspelled_never_respects_exceptions_and_keeps_the_hash(void **state)
{
	struct rules *rules = parsed("rules:\n- {key: batch, flow: never}\n"
				     "- {key: jobs/a, flow: up}\n"
				     "- {key: jobs/b, atomic: true}\n"
				     "- {key: cronjobs, flow: down}\n");
	uint8_t hash[RULES_HASH_BYTES], local[RULES_HASH_BYTES];
	char text[2 * RULES_HASH_BYTES + 1];

	(void)state;
	assert_int_equal(rules_find(rules, BYTES_LITERAL("/registry/jobs/a/x"))->flow, FLOW_UP);
	assert_int_equal(rules_find(rules, BYTES_LITERAL("/registry/jobs/b/x"))->flow, FLOW_NEVER);
	assert_int_equal(rules_find(rules, BYTES_LITERAL("/registry/cronjobs/b/x"))->flow,
			 FLOW_DOWN);
	assert_int_equal(rules_hash(rules, hash), ERR_OK);
	/* Every release prints this hash, and peers compare it. */
	assert_string_equal(slice_hex(hash, sizeof(hash), text),
			    "895b94697a463b95823913211c3899fe");
	assert_int_equal(rules_local_hash(rules, local), ERR_OK);
	assert_memory_not_equal(hash, local, sizeof(hash));
	rules_free(rules);
}

static void test_a_setting_without_effect_gets_a_warning(void **state)
{
	static const char *const cases[][2] = {
		{"rules: [{key: cm, winners: {data.a: site}}]", "write data[a]"},
		{"rules: [{key: cm, winners: {'data[*]': site}}]", "write data"},
		{"rules: [{key: cm, winners: {spec: site}}]", "data,binaryData"},
		{"rules: [{key: ds, winners: {spec.replicas: site}}]", "write spec"},
		{"rules: [{key: deploy, winners: {replicas: site}}]", "write spec.replicas"},
		{"rules: [{key: po, winners: {metadata.labels.a: site}}]", "metadata.labels[a]?"},
		{"rules: [{key: a.io/bs, winners: {Spec: site, rules: site}}]", "mean spec?"},
		{"rules: [{key: pvc, winners: {metadata.labels: cloud}}]", "as a whole"},
		{"rules: [{key: svc, except-types: [NodePort]}]", "except-types"},
		{"rules: [{key: leases, atomic: true}]", "inherits"},
		{"rules: [{key: secrets}]", "sets nothing"},
		{"rules: [{key: 'clusterroles/system:coredns'}]", NULL},
		{"rules: [{key: cm, flow: up}, {key: '*/*', atomic: true}]", "precedence"},
		{"rules: [{key: cm, flow: up}, {key: cm/*, flow: down}]", "this flow"},
		{"rules: [{key: cm, flow: never}, {key: cm/a, flow: up}]", NULL},
		{"rules: [{key: cm, flow: never}, {key: '*/a', atomic: true}]", "configmaps/a"},
		{"{rules: [{key: secrets/a, flow: up}], gates: {secrets: never}}", "overrides"},
		{"{rules: [{key: cm/a, flow: up}], namespaces: [{namespace: a, flow: never}]}",
		 "overrides"},
		{"namespaces: [{namespace: a*, flow: never}, {namespace: ab, owner: site}]",
		 "inherit"},
		{"namespaces: [{namespace: a}]", "sets nothing"},
		{"namespaces: [{namespace: a, owner: site, home: rome}]", "`home`"},
		{"namespaces: [{namespace: a, owner: hub}]", "`owner: cloud`"},
		{"namespaces: [{namespace: a, owner: clould}]", "`owner: cloud`"},
		{"namespaces: [{namespace: a, owner: site1}]", NULL},
		{"gates: {others-may-write: [{kinds: [apps/deployments]}]}", "write deployments"},
		{"gates: {others-may-write: [{kinds: [Widget]}]}", "mean widgets?"},
		{"gates: {others-may-write: [{kinds: [example.com]}]}", "write example.com/*"},
		{"gates: {others-may-write: [{kinds: [example.com/*, a.io/bs]}]}", NULL},
		{"gates: {others-may-write: [{kinds: [pv], namespaces: [a]}]}", "no namespace"},
		{"gates: {cannot-read: [core/v1]}", "write v1"},
		{"gates: {sites: [{site: store-*}]}", "unknown site"},
		{"gates: {secrets: never, k3s-bootstrap: backup}", "k3s-bootstrap"},
	};
	const struct bytes names[] = {BYTES_LITERAL("berlin"), BYTES_LITERAL("edge")};
	const struct known_sites sites = {.names = names, .count = 2, .is_complete = true};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		expect_warning(cases[i][0], NULL, cases[i][1]);
	expect_warning("namespaces: [{namespace: a, home: berlni}]", &sites, "mean berlin?");
	expect_warning("namespaces: [{namespace: a, owner: edge}]", &sites, NULL);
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
		cmocka_unit_test(test_a_misspelled_key_is_corrected_and_only_keeps_objects_local),
		cmocka_unit_test(test_a_misspelled_never_respects_exceptions_and_keeps_the_hash),
		cmocka_unit_test(test_a_setting_without_effect_gets_a_warning),
		cmocka_unit_test(test_a_row_holds_by_each_name_of_its_kind),
		cmocka_unit_test(test_names_mean_no_more_than_they_say),
		cmocka_unit_test(test_a_row_by_the_stored_name_goes_before),
		cmocka_unit_test(test_what_may_match_nothing_is_questioned),
		cmocka_unit_test(test_objects_are_told_from_foreign_keys_below_any_prefix),
		cmocka_unit_test(test_gates_take_names_as_rows_do),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
