/* SPDX-License-Identifier: Apache-2.0 */
/* The gate `hub-manages`, for changes that arrive in windows and in full resyncs. */
#include "sync/core/rules/hub_limit.h"
#include "sync/core/rules/site_secrets.h"
#include "tests/unit/inspect/lifecycle_rig.h"

#define LIMIT "{hub-manages: [shop, payments]}"
#define LEVEL(level) ",\"labels\":{\"" POD_SECURITY_LABEL "\":\"" level "\"}"
#define POD "/registry/pods/shop/bare"
#define OBJECT(version, kind, namespace, name, rest) \
	"{\"kind\":\"" kind "\",\"apiVersion\":\"" version "\",\"metadata\":{\"name\":\"" name \
	"\",\"namespace\":\"" namespace "\",\"uid\":\"u\"}" rest "}"
#define DEPLOYMENT(namespace, name) OBJECT("apps/v1", "Deployment", namespace, name, "")
#define TYPED(name, type) OBJECT("v1", "Secret", "shop", name, ",\"type\":" type)

static void start_limited(const char *gates, const char *labels)
{
	start("{}");
	rules_set_role(rig.rules, RULES_ROLE_EARLY_SITE);
	site->config.ledger.twin = BYTES_LITERAL("berlin");
	set_gates(BERLIN, gates);
	put_at(site, SHOP, "Namespace", labels, "");
	deliver();
}

static void test_only_applications_arrive(void **state)
{
	static const struct {
		bool arrives;
		const char *key, *value;
	} cases[] = {
		{true, WEB, DEPLOYMENT("shop", "web")},
		{true, "/registry/secrets/shop/a", TYPED("a", "\"Opaque\"")},
		{true, "/registry/configmaps/payments/a",
		 OBJECT("v1", "ConfigMap", "payments", "a", "")},
		{false, "/registry/configmaps/default/a",
		 OBJECT("v1", "ConfigMap", "default", "a", "")},
		{false, "/registry/configmaps/kedge-system/a",
		 OBJECT("v1", "ConfigMap", "kedge-system", "a", "")},
		{false, POD, OBJECT("v1", "Pod", "shop", "bare", "")},
		{false, "/registry/acme.io/deployments/shop/a", DEPLOYMENT("shop", "a")},
		{false, "/registry/deployments/shop/x/a", DEPLOYMENT("shop", "a")},
		{false, "/registry/deployments/shop/b", DEPLOYMENT("kube-system", "b")},
		{false, "/registry/deployments/shop/c", DEPLOYMENT("shop", "other")},
		{false, "/registry/deployments/shop/d", DEPLOYMENT("shop\\u0000x", "d")},
		{false, "/registry/deployments/shop/e",
		 OBJECT("apps/v1", "DaemonSet", "shop", "e", "")},
		{false, "/registry/deployments/shop/f",
		 OBJECT("acme.io/v1", "Deployment", "shop", "f", "")},
		{false, "/registry/secrets/shop/b",
		 TYPED("b", "\"kubernetes.io/service-account-token\"")},
		{false, "/registry/secrets/shop/c", TYPED("c", "null")},
		{false, "/registry/configmaps/shop/d", "k8s:enc:aescbc:v1:key:ciphertext"},
	};
	int64_t held = 0, wrong = 0;

	(void)state;
	start_limited(LIMIT, LEVEL("baseline"));
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		rig_put(hub, cases[i].key, cases[i].value);
	deliver();
	set_gates(BERLIN, LIMIT); /* A start reviews all held changes. */
	run();
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		if (cases[i].arrives != (rig_get(site, cases[i].key) != NULL)) {
			print_error("wrong outcome for %s\n", cases[i].key);
			wrong++;
		}
		held += !cases[i].arrives;
	}
	assert_int_equal(wrong, 0);
	expect_held(held);
	decide("pending approve --all");
	expect_held(1); /* No other ConfigMap is encrypted. */
	decide("pending approve configmaps/shop/d");
	finish();
}

static void test_deletions_stay_held_when_the_limit_ends(void **state)
{
	(void)state;
	start_limited(LIMIT, LEVEL("baseline"));
	put_at(site, POD, "Pod", "", "");
	rig_put(site, WEB, DEPLOYMENT("shop", "web"));
	deliver();
	rig_delete(hub, WEB);
	deliver();
	assert_null(rig_get(site, WEB));
	rig_delete(hub, POD);
	rig_delete(hub, SHOP);
	deliver();
	set_gates(BERLIN, "{}");
	run();
	assert_true(is_intact(site, POD) && is_intact(site, SHOP));
	decide("pending reject --all");
	finish();
}

#define CLAIM_WITH(name, uid, rest) \
	"{\"kind\":\"PersistentVolumeClaim\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"" name \
	"\",\"namespace\":\"shop\",\"uid\":\"" uid "\"}" rest "}"
#define ON(volume) ",\"spec\":{\"volumeName\":\"" volume "\"}"
#define ROLE_WITH(namespace, metadata, verb) \
	"{\"kind\":\"Role\",\"apiVersion\":\"rbac.authorization.k8s.io/v1\"," \
	"\"metadata\":{\"name\":\"a\",\"namespace\":\"" namespace "\",\"uid\":\"u\"" metadata \
	"},\"rules\":[{\"verbs\":[\"" verb "\"]}]}"
#define CLAIM_A "/registry/persistentvolumeclaims/shop/a"
#define ROLE_A "/registry/roles/shop/a"
#define VERSION_2 ",\"labels\":{\"chart\":\"2\"},\"annotations\":{\"a\":\"b\"}"

static void test_a_change_is_judged_by_what_the_site_serves(void **state)
{
	static const struct {
		bool arrives;
		const char *key, *served, *value;
	} cases[] = {
		{true, CLAIM_A, NULL, CLAIM_WITH("a", "u", ",\"spec\":{}")},
		{true, CLAIM_A, CLAIM_WITH("a", "u", ON("own")),
		 CLAIM_WITH("a", "u", ",\"spec\":{\"resources\":{},\"volumeName\":\"own\"}")},
		{false, CLAIM_A, NULL, CLAIM_WITH("a", "u", ON("foreign"))},
		{false, CLAIM_A, CLAIM_WITH("a", "u", ON("own")),
		 CLAIM_WITH("a", "u", ON("foreign"))},
		{false, CLAIM_A, CLAIM_WITH("a", "u", ON("own")), CLAIM_WITH("a", "v", ON("own"))},
		{false, CLAIM_A, NULL, CLAIM_WITH("a", "u", ON("foreign") ",\"spec\":{}")},
		{false, CLAIM_A, NULL,
		 CLAIM_WITH("a", "u",
			    ",\"spec\":{\"volumeName\":\"foreign\",\"volumeName\":null}")},
		{false, CLAIM_A, NULL, CLAIM_WITH("a", "/../etc", ",\"spec\":{}")},
		{true, ROLE_A, ROLE_WITH("shop", "", "get"), ROLE_WITH("shop", VERSION_2, "get")},
		{false, ROLE_A, NULL, ROLE_WITH("shop", "", "get")},
		{false, ROLE_A, ROLE_WITH("shop", "", "get"), ROLE_WITH("shop", VERSION_2, "*")},
		{false, ROLE_A, ROLE_WITH("shop", "", "get"),
		 ROLE_WITH("shop", ",\"finalizers\":[\"a/b\"]", "get")},
		{false, ROLE_A, ROLE_WITH("shop", ",\"finalizers\":[\"a/b\"]", "get"),
		 ROLE_WITH("shop", "", "get")},
		{false, "/registry/roles/default/a", ROLE_WITH("default", "", "get"),
		 ROLE_WITH("default", VERSION_2, "get")},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const char *now;

		start_limited(LIMIT, LEVEL("baseline"));
		if (cases[i].served)
			rig_put(site, cases[i].key, cases[i].served);
		deliver();
		rig_put(hub, cases[i].key, cases[i].value);
		deliver();
		now = rig_get(site, cases[i].key);
		if (cases[i].arrives != (now && !strcmp(now, cases[i].value)))
			fail_msg("wrong outcome for %s", cases[i].value);
		expect_held(!cases[i].arrives);
		end();
	}
}

static void test_a_workload_waits_for_the_label(void **state)
{
	(void)state;
	start_limited(LIMIT, "");
	rig_put(hub, WEB, DEPLOYMENT("shop", "web"));
	deliver();
	put_at(site, SHOP, "Namespace", LEVEL("privileged"), "");
	run();
	assert_null(rig_get(site, WEB));
	put_at(site, SHOP, "Namespace", LEVEL("restricted"), "");
	run();
	run();
	assert_non_null(rig_get(site, WEB));
	finish();
}

static void test_a_namespace_that_both_sides_create_is_not_held(void **state)
{
	const char *key = "/registry/namespaces/payments";

	(void)state;
	start_limited(LIMIT, "");
	put_at(site, key, "Namespace", LEVEL("baseline"), "");
	rig_put(hub, key,
		"{\"kind\":\"Namespace\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"payments\","
		"\"uid\":\"other\"" LABEL "},\"spec\":{}}");
	deliver();
	assert_true(hub_limit_is_enforced(bytes_of_string(rig_get(site, key))));
	finish();
}

static void test_another_gate_does_not_hide_the_limit(void **state)
{
	(void)state;
	start_limited("{hub-manages: [shop], secrets: hold}", "");
	rig_put(hub, SECRET, TYPED("owner", "\"Opaque\""));
	deliver();
	rig_put(hub, SECRET, TYPED("other", "\"Opaque\""));
	deliver();
	ask(BERLIN, "pending list");
	says("does not match its key");
	end();
}

static void test_the_last_field_of_a_protobuf_message_counts(void **state)
{
	char value[] =
		"k8s\0\n\017\n\002v1\022\011ConfigMap\022\015\n\013\n\001a\032\004shop\042\0";
	const struct rules_key key = {BYTES_LITERAL("configmaps"), BYTES_LITERAL("shop"),
				      BYTES_LITERAL("a")};
	const struct hub_limit_kind *kind = hub_limit_find(key.namespace, &key);

	(void)state;
	assert_null(hub_limit_check_value(kind, &key, bytes_of(value, sizeof(value) - 1),
					  bytes_of(NULL, 0)));
	value[sizeof(value) - 3] = '\032'; /* The empty selfLink becomes a second namespace. */
	assert_non_null(hub_limit_check_value(kind, &key, bytes_of(value, sizeof(value) - 1),
					      bytes_of(NULL, 0)));
}

static void test_a_second_spec_in_protobuf_hides_no_volume(void **state)
{
	char value[] = "k8s\0\n\033\n\002v1\022\025PersistentVolumeClaim\022\025"
		       "\n\014\n\001a\032\004shop\052\001u\022\003\032\001x\022\0\032\0\042\0";
	const struct rules_key key = {BYTES_LITERAL("persistentvolumeclaims"),
				      BYTES_LITERAL("shop"), BYTES_LITERAL("a")};
	const struct hub_limit_kind *kind = hub_limit_find(key.namespace, &key);
	const struct bytes claim = bytes_of(value, sizeof(value) - 1);

	(void)state;
	assert_non_null(hub_limit_check_value(kind, &key, claim, bytes_of(NULL, 0)));
	value[sizeof(value) - 7] = '\032'; /* The second spec becomes a status. */
	assert_null(hub_limit_check_value(kind, &key, claim, claim));
}

static void test_a_report_is_bounded_and_plain(void **state)
{
	char list[200];

	(void)state;
	memset(list, 'a', sizeof(list));
	assert_string_equal(hub_limit_report_parse(bytes_of(list, sizeof(list))).text + 123,
			    "a...");
	assert_string_equal(hub_limit_report_parse(BYTES_LITERAL("a\033[2J")).text, "unknown");
	assert_string_equal(hub_limit_report_parse(bytes_of(NULL, 0)).text, "unknown");
}

int main(void)
{
	const struct CMUnitTest values[] = {
		cmocka_unit_test(test_the_last_field_of_a_protobuf_message_counts),
		cmocka_unit_test(test_a_second_spec_in_protobuf_hides_no_volume),
		cmocka_unit_test(test_a_report_is_bounded_and_plain),
	};
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_applications_arrive),
		cmocka_unit_test(test_deletions_stay_held_when_the_limit_ends),
		cmocka_unit_test(test_a_change_is_judged_by_what_the_site_serves),
		cmocka_unit_test(test_a_workload_waits_for_the_label),
		cmocka_unit_test(test_a_namespace_that_both_sides_create_is_not_held),
		cmocka_unit_test(test_another_gate_does_not_hide_the_limit),
	};
	int failed = cmocka_run_group_tests(values, NULL, NULL);

	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++)
		failed += cmocka_run_group_tests(tests, NULL, NULL);
	return failed;
}
