/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_admission.c - a site tries the hub's changes with its API server first. */
#include "sync/core/engine/trial/trial_change.h"
#include "sync/fleet/images/image_holder.h"
#include "sync/fleet/layout.h"
#include "sync/kube/upgrade_definition.h"
#include "tests/unit/inspect/policy_server.h"

#define BUDGET "/registry/poddisruptionbudgets/shop/web"

static void test_an_accepted_change_needs_no_operator(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "good");
	put(SECRET, "");
	await_request();
	assert_null(rig_get(site, MAP));
	assert_non_null(rig_get(site, SECRET));
	expect_held(0);
	assert_string_equal(api.method, "POST");
	assert_non_null(strstr(api.path, "/api/v1/namespaces/shop/configmaps?dryRun=All"));
	serve();
	put_map(hub, MAP, "", "better");
	serve();
	assert_string_equal(api.method, "PUT");
	assert_non_null(strstr(api.path, "/shop/configmaps/map?dryRun=All"));
	assert_non_null(strstr(api.body, "resourceVersion"));
	assert_true(shows(site, MAP, "better"));
	rig_delete(hub, MAP);
	serve();
	assert_int_equal(policy.requests, 2);
	assert_int_equal(site->notices[NOTICE_HELD], 0);
	conclude();
}

static void test_a_denied_change_is_pending_until_it_is_corrected(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++) {
		start_apart("{}", "'*'");
		site->config.reveal_keys = transfer == BY_MANY_COMMITS;
		restart_site();
		put_map(hub, MAP, "", "bad");
		put_map(hub, MAPS "1", "", "good");
		deliver();
		reconnect();
		expect_reason("admission: admission webhook \"policy.example\" denied the request: "
			      "no bad things");
		ask(BERLIN, "pending approve --all");
		says("have not passed the site's admission");
		sweep();
		assert_null(rig_get(site, MAP));
		expect_held(1);
		put_map(hub, MAP, "", "good");
		conclude();
	}
}

static void test_a_denial_ends_with_the_policy_or_an_approval(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "bad");
	put_map(hub, MAPS "1", "", "bad");
	serve();
	ask(BERLIN, "pending approve " MAP);
	serve();
	assert_non_null(rig_get(site, MAP));
	part();
	restart_site();
	reconnect();
	expect_held(1);
	rig_delete(hub, POLICY);
	sweep();
	conclude();
}

static void test_a_denial_outlasts_an_outage_of_the_webhook(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "bad");
	serve();
	policy = (struct policy_server){.status = 500, .message = BROKEN};
	sweep();
	assert_true(policy.requests);
	put_webhook(hub, POLICY, "'configmaps'", ",'failurePolicy':'Ignore'");
	policy.status = 201;
	sweep();
	expect_reason("no bad things");
	put_webhook(hub, POLICY, "'pods'", ",'failurePolicy':'Ignore'");
	sweep();
	conclude();
}

static void test_a_verdict_is_only_for_the_version_that_was_tried(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "good");
	await_request();
	put_map(hub, MAP, "", "bad");
	rig_settle(&rig);
	serve();
	assert_null(rig_get(site, MAP));
	expect_held(1);
	end();
}

static void test_a_write_of_the_site_does_not_apply_a_denied_change(void **state)
{
	(void)state;
	start_policy("'pods'");
	put_pod(site, "1", "", CONTAINER, "");
	serve();
	put_pod(hub, "1", ",'labels':{'a':'bad'}", CONTAINER, "");
	serve();
	put_pod(site, "1", "", CONTAINER, "'phase':'Running'");
	sweep();
	assert_false(shows(site, POD, "bad"));
	assert_true(shows(hub, POD, "Running"));
	expect_held(1);
	end();
}

static void test_the_trial_follows_the_other_gates(void **state)
{
	static const char *const gates[] = {
		"{on-reconnect: hold}", "{on-reconnect: hold-if, hold-if: {changes-more-than: 9}}"};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		transfer = BY_WINDOW;
		start_apart(gates[i], "'configmaps'");
		put_map(hub, MAP, "", "bad");
		put_map(hub, MAPS "1", "", "good");
		reconnect();
		assert_true(i || !policy.requests);
		ask(BERLIN, "pending approve --all");
		serve();
		assert_null(rig_get(site, MAP));
		assert_non_null(rig_get(site, MAPS "1"));
		expect_reason("no bad things");
		end();
	}
}

static void test_a_dependent_change_waits_for_the_trial(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "bad");
	put(SECRET, ",\"ownerReferences\":[{\"name\":\"map\",\"uid\":\"1\"}]");
	serve();
	assert_null(rig_get(site, SECRET));
	expect_held(2);
	put_map(hub, MAP, "", "good");
	conclude();
}

static void test_a_token_and_endpoints_wait_for_the_object_that_they_name(void **state)
{
	static const char *const account = "/registry/serviceaccounts/shop/robot";
	static const char *const service = "/registry/services/specs/shop/db";
	static const char *const endpoints = "/registry/services/endpoints/shop/legacy";

	(void)state;
	start_policy("'serviceaccounts','services'");
	put_at(hub, account, "ServiceAccount", ",\"labels\":{\"a\":\"bad\"}", "");
	put_at(hub, SECRET, "Secret",
	       ",\"annotations\":{\"kubernetes.io/service-account.name\":\"robot\"}", "");
	put_at(hub, service, "Service", ",\"labels\":{\"a\":\"bad\"}", "");
	store(hub, "/registry/services/endpoints/shop/db", "'kind':'Endpoints','apiVersion':'v1'",
	      "1", ",'namespace':'shop'", "'subsets':[]");
	put_at(hub, endpoints, "Endpoints", "", "");
	serve();
	assert_null(rig_get(site, SECRET));
	assert_non_null(rig_get(site, endpoints));
	expect_held(4);
	put_at(hub, account, "ServiceAccount", "", "");
	put_at(hub, service, "Service", "", "");
	conclude();
}

static void test_a_failure_is_pending_and_is_tried_again(void **state)
{
	static const char *const causes[] = {"port 1234 refuses", "port 987 refuses"};

	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "good");
	for (size_t i = 0; i < 2; i++) {
		policy.message = causes[i];
		sweep();
	}
	expect_reason("does not answer: port 1234 refuses");
	assert_int_equal(site->notices[NOTICE_HELD], 1);
	api.state = API_ABSENT;
	sweep();
	expect_held(1);
	api.state = API_READY;
	policy.message = NULL;
	sweep();
	conclude();
}

static void test_a_slow_webhook_does_not_stop_the_other_changes(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_webhook(site, POLICY "-pods", "'pods'", "");
	for (unsigned i = 0; i < 100; i++)
		put_map(hub, numbered(MAPS, i), "", "good");
	put_pod(hub, "1", "", CONTAINER, "");
	await_request();
	policy.takes_ms = TRIALS_SLOW_MS;
	assert_true(answer_request());
	policy.takes_ms = 0;
	rig_settle(&rig);
	assert_non_null(strstr(api.path, "/pods"));
	expect_reason("answer slowly");
	sweep();
	conclude();
}

static void test_selectors_and_rules_decide_what_is_tried(void **state)
{
	static const struct {
		const char *resources, *more;
		bool is_tried;
	} cases[] = {
		{"'*/*'", "", true},
		{"'configmaps/*'", "", true},
		{"'configmaps/status','secrets'", "", false},
		{"'*'", ",'objectSelector':{'matchLabels':{'a':'b'}}", true},
		{"'*'", ",'objectSelector':{'matchLabels':{'a':'c'}}", false},
		{"'*'", ",'namespaceSelector':{}", true},
		{"'*'", ",'namespaceSelector':{'matchLabels':{'a':'b'}}", false},
	};

	(void)state;
	start_policy(NULL);
	for (unsigned i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		put_webhook(site, POLICY, cases[i].resources, cases[i].more);
		put_map(hub, numbered(MAPS, i), LABEL, "bad");
		serve();
		assert_int_equal(!rig_get(site, numbered(MAPS, i)), cases[i].is_tried);
		rig_delete(hub, numbered(MAPS, i));
	}
	conclude();
}

static void test_a_label_of_a_namespace_counts_for_what_arrives_with_it(void **state)
{
	(void)state;
	start_policy(NULL);
	put_webhook(site, POLICY, "'*'", ",'namespaceSelector':{'matchLabels':{'a':'b'}}");
	put_map(hub, MAPS "1", "", "bad");
	serve();
	part();
	store(hub, SHOP, "'kind':'Namespace','apiVersion':'v1'", "shop", LABEL, "'spec':{}");
	put_map(hub, MAP, "", "bad");
	rig.link_count = 0;
	rig_connect(&rig, HUB, BERLIN);
	await_request();
	assert_true(answer_request());
	rig_settle(&rig);
	assert_true(shows(site, SHOP, "labels"));
	assert_false(api.is_called); /* The API server gets time to see the label. */
	serve();
	assert_non_null(rig_get(site, MAPS "1"));
	assert_null(rig_get(site, MAP));
	end();
}

static void test_a_version_that_is_not_served_is_tried_as_the_stable_one(void **state)
{
	(void)state;
	start_policy("'*'");
	store(hub, "/registry/clustertrustbundles/a",
	      "'kind':'ClusterTrustBundle','apiVersion':'certificates.k8s.io/v1beta1'", "1", "",
	      "'spec':{}");
	await_request();
	policy.status = 404;
	policy.message = "the server could not find the requested resource";
	assert_true(answer_request());
	assert_non_null(strstr(api.path, "/apis/certificates.k8s.io/v1/clustertrustbundles?"));
	assert_non_null(strstr(api.body, "certificates.k8s.io/v1\""));
	policy.message = NULL;
	conclude();
}

static void test_exempt_objects_are_not_tried(void **state)
{
	static const char *const keys[] = {
		POLICY "-2",
		"/registry/" RECEIPT_KEYS "shop",
		"/registry/namespaces/" RECEIPT_NAMESPACE,
		"/registry/daemonsets/shop/" HOLDER_PREFIX "1",
		"/registry/" UPGRADE_KEY,
		"/registry/" UPGRADE_VALUES_KEY,
	};

	(void)state;
	start_policy("'*'");
	api.state = API_EXPECTED;
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		put(keys[i], "");
		await_request();
		assert_non_null(rig_get(site, keys[i]));
	}
	rig_put(hub, SECRET, "not an object");
	put_map(hub, "/registry/configmaps/kedge-upgrade/site-2", "", "bad");
	serve();
	assert_non_null(rig_get(site, SECRET));
	assert_null(rig_get(site, "/registry/configmaps/kedge-upgrade/site-2"));
	end();
}

static void put_widget(const char *version, const char *value)
{
	char text[128];

	snprintf(text, sizeof(text), "'spec':{'versions':[{'name':'%s'}]}", version);
	store(hub, WIDGETS,
	      "'kind':'CustomResourceDefinition','apiVersion':'apiextensions.k8s.io/v1'", "1", "",
	      text);
	snprintf(text, sizeof(text), "'kind':'Widget','apiVersion':'acme.io/%s'", version);
	store(hub, WIDGET, text, "2", "", value);
}

static void test_an_object_of_a_dropped_version_is_not_tried(void **state)
{
	(void)state;
	start_policy("'*'");
	put_widget("v1", "'spec':'good'");
	sweep();
	assert_true(shows(site, WIDGET, "acme.io/v1"));
	put_widget("v2", "'spec':'bad'");
	sweep();
	sweep();
	assert_true(shows(site, WIDGET, "acme.io/v2"));
	conclude();
}

static void test_a_name_is_escaped(void **state)
{
	(void)state;
	start_policy("'*'");
	put_map(site, MAP " ?x", "", "good");
	serve();
	put_map(hub, MAP " ?x", "", "bad");
	serve();
	assert_non_null(strstr(api.path, "/map%20%3Fx?dryRun"));
	expect_held(1);
	end();
}

static void test_a_deletion_carries_no_denied_change_along(void **state)
{
	(void)state;
	start_policy("'*'");
	put_map(site, MAP, "", "bad");
	put_map(site, MAPS "1", "", "good");
	serve();
	put_map(hub, MAP, DELETING, "bad");
	put_map(hub, MAPS "1", DELETING, "bad");
	put_pod(hub, "1", DELETING, "'containers':[{'name':'bad'}]", "");
	serve();
	assert_true(shows(site, MAP, "deletionTimestamp"));
	assert_true(shows(site, POD, "deletionTimestamp"));
	assert_true(shows(site, MAPS "1", "good"));
	rig_delete(hub, MAPS "1");
	conclude();
}

static void test_a_pod_that_admission_would_change_is_held(void **state)
{
	(void)state;
	start_policy("'pods'");
	put_pod(hub, "1", ",'labels':{'inject':''}", CONTAINER, "");
	serve();
	expect_reason("correct the field spec.hostPID");
	put_pod(hub, "1", "", CONTAINER, "");
	serve();
	put_pod(hub, "2", ",'labels':{'inject':''}", CONTAINER, "");
	await_request();
	policy = (struct policy_server){
		.status = 409, .message = "exists", .reason = "AlreadyExists"};
	assert_true(answer_request());
	assert_non_null(strstr(api.body, "generateName"));
	policy.message = NULL;
	serve();
	expect_reason("spec.hostPID");
	end();
}

static void test_without_a_credential_only_pods_are_held(void **state)
{
	(void)state;
	start_policy("'*'");
	api.state = API_ABSENT;
	put_map(hub, MAP, "", "bad");
	put_pod(hub, "1", "", CONTAINER, "");
	serve();
	assert_non_null(rig_get(site, MAP));
	expect_reason("needs approval, because kedge cannot try it. the site has no credential");
	ask(BERLIN, "pending approve --all");
	conclude();
}

static void test_a_debugger_needs_pod_access(void **state)
{
	(void)state;
	start_policy(NULL);
	put_pod(site, "1", "", CONTAINER, "");
	serve();
	put_pod(hub, "1", "", DEBUGGER, "");
	sweep();
	expect_reason("pod-access: all");
	assert_false(shows(site, POD, "debug"));
	put_webhook(site, POLICY, "'pods/ephemeralcontainers'", "");
	policy.allows_debugging = true;
	sweep();
	assert_int_equal(policy.requests, 2);
	assert_non_null(strstr(api.path, "/web/ephemeralcontainers?dryRun"));
	conclude();
}

static void test_an_eviction_from_an_outage_is_repeated_at_the_site(void **state)
{
	static const char evicted[] = "'conditions':[{'reason':'EvictionByEvictionAPI'}]";

	(void)state;
	transfer = BY_WINDOW;
	start_apart("{}", NULL);
	put_pod(site, "1", "", CONTAINER, "");
	put_at(site, BUDGET, "PodDisruptionBudget", "", "");
	reconnect();
	part();
	put_pod(site, "1", "", CONTAINER, "'phase':'Running'");
	put_pod(hub, "1", TIMESTAMP ",'deletionGracePeriodSeconds':30", CONTAINER, evicted);
	policy = (struct policy_server){.status = 429, .message = "Cannot evict pod"};
	reconnect();
	assert_string_equal(api.path, "/api/v1/namespaces/shop/pods/web/eviction");
	expect_reason("eviction: kedge tries again");
	assert_true(is_intact(site, POD));
	policy.message = NULL;
	sweep();
	assert_false(is_intact(site, POD));
	conclude();
}

static void put_budget(struct rig_site *server, const char *budget_status)
{
	store(server, BUDGET, "'kind':'PodDisruptionBudget','apiVersion':'policy/v1'", "1", "",
	      budget_status);
}

/* The twin removes the Pod at once, and then spends its budget again. */
static void remove_pod_in_outage(const char *gates, const char *evicted)
{
	char text[128];

	start_apart(gates, NULL);
	site->config.reveal_keys = transfer == BY_MANY_COMMITS;
	restart_site();
	put_pod(site, "1", "", CONTAINER, "");
	put_budget(site, "'status':{'disruptionsAllowed':2}");
	reconnect();
	part();
	rig.link_count = 0;
	put_budget(site, "'status':{'disruptionsAllowed':0}");
	rig_delete(hub, POD);
	snprintf(text, sizeof(text), "'status':{'disruptedPods':{'%s':'now'}}", evicted);
	put_budget(hub, text);
	policy = (struct policy_server){.status = 429, .message = "Cannot evict pod"};
	deliver();
	reconnect();
}

static void test_an_eviction_without_a_grace_period_is_repeated_too(void **state)
{
	static const char *const gates[] = {
		"{}", "{on-reconnect: hold-if, hold-if: {changes-more-than: 9}}"};

	(void)state;
	for (size_t i = 0; i < 2; i++)
		for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++) {
			remove_pod_in_outage(gates[i], "web");
			assert_string_equal(api.path, "/api/v1/namespaces/shop/pods/web/eviction");
			assert_non_null(strstr(api.body, "\"gracePeriodSeconds\":0"));
			put_budget(site, "'status':{'disruptionsAllowed':0,'currentHealthy':1}");
			put_pod(site, "1", "", CONTAINER, "'phase':'Running'");
			sweep();
			expect_reason("eviction: kedge tries again");
			assert_true(is_intact(site, POD));
			policy.message = NULL;
			sweep();
			assert_null(rig_get(site, POD));
			conclude();
		}
}

static void test_a_forced_deletion_ignores_the_budget(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	remove_pod_in_outage("{}", "web-2");
	assert_int_equal(policy.requests, 0);
	assert_null(rig_get(site, POD));
	put_pod(site, "2", "", CONTAINER, "");
	put_budget(hub, "'status':{'disruptedPods':{'web':'now'}}");
	serve();
	rig_delete(hub, POD);
	serve();
	assert_int_equal(policy.requests, 0);
	conclude();
}

static void put_workload(const char *key, const char *app)
{
	char spec[128];

	snprintf(spec, sizeof(spec), "'spec':{'template':{'metadata':{'labels':{'app':'%s'}}}}",
		 app);
	store(hub, key, "'kind':'Deployment','apiVersion':'apps/v1'", "1", "", spec);
}

static void test_the_hub_can_repair_a_broken_webhook(void **state)
{
	(void)state;
	start_policy("'*'");
	policy = (struct policy_server){.status = 500, .message = BROKEN};
	put_workload("/registry/deployments/shop/judge", "judge");
	put_workload("/registry/deployments/shop/web", "web");
	store(hub, "/registry/services/specs/shop/judge", "'kind':'Service','apiVersion':'v1'", "1",
	      "", "'spec':{'selector':{'app':'judge'}}");
	serve();
	sweep();
	assert_non_null(rig_get(site, "/registry/deployments/shop/judge"));
	expect_reason("deployments/shop/web");
	expect_held(1);
	policy.message = NULL;
	sweep();
	conclude();
}

static void test_a_new_webhook_does_not_overtake_what_it_needs(void **state)
{
	(void)state;
	start_policy("'configmaps'");
	put_map(hub, MAP, "", "good");
	put_webhook(hub, POLICY "-chart", "'*'", "");
	await_request();
	assert_true(api.is_called);
	assert_null(rig_get(site, POLICY "-chart"));
	conclude();
}

static void test_a_pod_waits_for_the_webhook_that_arrives_with_it(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_MANY_COMMITS; transfer++) {
		start_apart("{}", NULL);
		site->config.reveal_keys = transfer == BY_MANY_COMMITS;
		restart_site();
		put_webhook(hub, POLICY, "'pods'", "");
		put_pod(hub, "1", "", "'containers':[{'name':'bad'}]", "");
		deliver();
		reconnect();
		assert_null(rig_get(site, POD));
		expect_reason("no bad things");
		end();
	}
}

static void test_the_objects_of_a_restored_site_return_without_a_trial(void **state)
{
	char backup[sizeof(site->dir) + 8];

	(void)state;
	start_policy("'*'");
	snprintf(backup, sizeof(backup), "%s.backup", site->dir);
	for (int is_restore = 0; is_restore < 2; is_restore++) {
		part();
		inspect_free(inspects[BERLIN]);
		rig_stop(site);
		if (is_restore)
			rig_remove_folder(site->dir);
		rig_copy_folder(is_restore ? backup : site->dir, is_restore ? site->dir : backup);
		rig_start(site);
		begin_inspect(BERLIN);
		reconnect();
		if (is_restore)
			break;
		put_map(hub, MAP, LABEL, "good");
		serve();
		put_map(site, MAP, LABEL, "bad");
		put_map(site, MAPS "1", "", "bad");
		put_map(hub, MAPS "2", "", "bad");
		serve();
	}
	rig_remove_folder(backup);
	assert_non_null(rig_get(site, MAP));
	assert_non_null(rig_get(site, MAPS "1"));
	assert_null(rig_get(site, MAPS "2"));
	expect_held(1);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_accepted_change_needs_no_operator),
		cmocka_unit_test(test_a_denied_change_is_pending_until_it_is_corrected),
		cmocka_unit_test(test_a_denial_ends_with_the_policy_or_an_approval),
		cmocka_unit_test(test_a_denial_outlasts_an_outage_of_the_webhook),
		cmocka_unit_test(test_a_verdict_is_only_for_the_version_that_was_tried),
		cmocka_unit_test(test_a_write_of_the_site_does_not_apply_a_denied_change),
		cmocka_unit_test(test_the_trial_follows_the_other_gates),
		cmocka_unit_test(test_a_dependent_change_waits_for_the_trial),
		cmocka_unit_test(test_a_token_and_endpoints_wait_for_the_object_that_they_name),
		cmocka_unit_test(test_a_failure_is_pending_and_is_tried_again),
		cmocka_unit_test(test_a_slow_webhook_does_not_stop_the_other_changes),
		cmocka_unit_test(test_selectors_and_rules_decide_what_is_tried),
		cmocka_unit_test(test_a_label_of_a_namespace_counts_for_what_arrives_with_it),
		cmocka_unit_test(test_a_version_that_is_not_served_is_tried_as_the_stable_one),
		cmocka_unit_test(test_exempt_objects_are_not_tried),
		cmocka_unit_test(test_an_object_of_a_dropped_version_is_not_tried),
		cmocka_unit_test(test_a_name_is_escaped),
		cmocka_unit_test(test_a_deletion_carries_no_denied_change_along),
		cmocka_unit_test(test_a_pod_that_admission_would_change_is_held),
		cmocka_unit_test(test_without_a_credential_only_pods_are_held),
		cmocka_unit_test(test_a_debugger_needs_pod_access),
		cmocka_unit_test(test_an_eviction_from_an_outage_is_repeated_at_the_site),
		cmocka_unit_test(test_an_eviction_without_a_grace_period_is_repeated_too),
		cmocka_unit_test(test_a_forced_deletion_ignores_the_budget),
		cmocka_unit_test(test_the_hub_can_repair_a_broken_webhook),
		cmocka_unit_test(test_a_new_webhook_does_not_overtake_what_it_needs),
		cmocka_unit_test(test_a_pod_waits_for_the_webhook_that_arrives_with_it),
		cmocka_unit_test(test_the_objects_of_a_restored_site_return_without_a_trial),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
