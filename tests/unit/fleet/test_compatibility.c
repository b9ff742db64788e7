/* SPDX-License-Identifier: Apache-2.0 */
/* Sites whose version, definitions, classes or Service ranges differ from the fleet's. */
#include "sync/fleet/control/control_compatibility.h"
#include "sync/fleet/objects/lost_fields.h"
#include "tests/unit/fleet/helm_app.h"

#define WIDGETS "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"
#define WIDGET "example.com/widgets/shop/x"
#define CLAIM "persistentvolumeclaims/shop/x"
#define SERVICE "services/specs/shop/x"
#define WEB "deployments/shop/x"

static void put(const char *registry, const char *key, const char *spec)
{
	hub_put(TEXT("%s%s", registry, key),
		object_of("Any", FLEET_UID, "", TEXT("'spec':{%s}", spec)));
}

static void begin_with(const char *key, const char *spec)
{
	begin();
	put(FLEET_OBJECTS, key, spec);
}

static const struct site_slot *berlin(void)
{
	return control_find_site(hub.controller, BYTES_LITERAL("berlin"))->slots;
}

#define assert_blocked(key, cause) \
	do { \
		settle(); \
		assert_contains(site_summary("berlin"), TEXT("Blocked: %s", key)); \
		assert_contains(site_summary("berlin"), cause); \
		assert_int_equal(berlin()->state, DELIVERY_BLOCKED); \
		assert_true(berlin()->is_incompatible); \
	} while (0)

#define assert_delivered() \
	do { \
		settle(); \
		assert_contains(site_summary("berlin"), "Ready:"); \
	} while (0)

static void define(const char *registry, const char *version, const char *properties)
{
	put(registry, WIDGETS,
	    TEXT("'versions':[{'name':'%s','schema':{'openAPIV3Schema':{'properties':{'spec':{'"
		 "properties':{%s}}}}}}]",
		 version, properties));
}

static void put_widget(const char *spec)
{
	hub_put(FLEET_OBJECTS WIDGET,
		JSON("{'apiVersion':'example.com/"
		     "v2','kind':'Widget','metadata':{'name':'x','uid':'" FLEET_UID
		     "'},'spec':{%s}}",
		     spec));
}

static void a_custom_resource_needs_its_version_and_its_fields(void **state)
{
	(void)state;
	begin();
	define(FLEET_OBJECTS, "v2", "'size':{},'mode':{'default':'auto'}");
	put_widget("'size':1,'mode':'auto'");
	assert_blocked(WIDGET, "widgets.example.com");
	define(BERLIN, "v1", "'size':{}");
	assert_blocked(WIDGET, "v2");
	put(BERLIN, WIDGETS,
	    "'versions':[{'name':'v2'}],'validation':{'openAPIV3Schema':{'properties':{'spec':{}}}"
	    "}");
	assert_blocked(WIDGET, "spec.size");
	assert_int_equal(hub_get(BERLIN SETTINGS).size, 0);
	define(BERLIN, "v2", "'size':{}");
	assert_delivered();
	put_widget("'size':1,'mode':'manual'");
	assert_blocked(WIDGET, "spec.mode");
}

static void a_definition_may_arrive_with_its_custom_resource(void **state)
{
	(void)state;
	begin();
	hub_put(FLEET_OBJECTS WIDGETS,
		object_of("Any", FLEET_UID, "'labels':{'" PLACEMENT_LABEL "':'shop'},",
			  "'spec':{'versions':[{'name':'v2'}]}"));
	put_widget("'size':1");
	assert_delivered();
}

#define KEEPS "'x-kubernetes-preserve-unknown-fields':true"

static void pruning_follows_the_structural_schema(void **state)
{
	static const char *const cases[][5] = {
		/* the value, the previous one, the site's schema, the fleet's, and the result */
		{"{'a':false}", "0", "{}", "0", "spec.a"},
		{"{'a':1}", "{'a':1}", "{}", "0", ""},
		{"{'a':2}", "{'a':1}", "{}", "0", "spec.a"},
		{"{'a':{},'b':null}", "0", "{}", "0", ""},
		{"{'a':1}", "0", "{}", "{}", ""},
		{"{'a':{'b':1}}", "0", "{" KEEPS "}", "0", ""},
		{"{'a':{'b':1}}", "0", "{'properties':{'a':{}}," KEEPS "}", "0", "spec.a.b"},
		{"{'a':1}", "0", "{'additionalProperties':{}}", "0", ""},
		{"[{},{'a':1}]", "0", "{'items':{}}", "0", "spec[1].a"},
		{"[{'a':1}]", "0", "{'items':{}," KEEPS "}", "0", ""},
		{"{'kind':'A'}", "0", "{'x-kubernetes-embedded-resource':true}", "0", ""},
		{"{'kind':'A'}", "0", "{}", "0", "spec.kind"},
		{"{'a':{'b':1},'c':1}", "0", "{}",
		 "{'properties':{'a':{'default':{},'properties':{'b':{'default':1}}}}}", ""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		json_t *all = stored_json_parse(
			JSON("[{'spec':%s,'status':1},{'spec':%s},{'properties':{'spec':%s}},{'"
			     "properties':{'spec':%s,'status':{}}}]",
			     cases[i][0], cases[i][1], cases[i][2], cases[i][3]));
		const struct field_pruning pruning = {
			json_array_get(all, 0), json_array_get(all, 1), json_array_get(all, 2),
			json_array_get(all, 3)};

		assert_non_null(all);
		assert_string_equal((const char *)lost_field_in_schema(&work, &pruning).data,
				    cases[i][4]);
		json_decref(all);
	}
}

static void a_response_may_add_and_change_fields_but_not_omit_them(void **state)
{
	static const char *const cases[][2] = {
		{"{'a':1,'metadata':{'b':1},'status':1,'c':{}},{'a':2,'d':1}", ""},
		{"{'a':[{},{'b':false}]},{'a':[{},{}]}", "a[1].b"},
		{"{'a':[1,2,3]},{'a':[1,3]}", "a[1]"},
		{"{'a':[{'b':1}]},{'a':[{},{'b':1}]}", ""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		json_t *pair = stored_json_parse(JSON("[%s]", cases[i][0]));
		struct bytes field = lost_field_in_response(&work, json_array_get(pair, 0),
							    json_array_get(pair, 1));

		assert_non_null(pair);
		assert_string_equal((const char *)field.data, cases[i][1]);
		json_decref(pair);
	}
}

#define POD(fields) "'template':{'spec':{" fields "}}"
#define STORAGE "'storageClassName':'x'"
#define RUNTIME "'runtimeClassName':'x'"

static void a_missing_class_blocks_until_the_site_has_it(void **state)
{
	static const char *const cases[][4] = {
		{CLAIM, STORAGE, "storageclasses", "spec.storageClassName"},
		{CLAIM, STORAGE, "persistentvolumes", "spec.storageClassName"},
		{"statefulsets/shop/x", "'volumeClaimTemplates':[{'spec':{" STORAGE "}}]",
		 "storageclasses", "volumeClaimTemplates[0]"},
		{WEB,
		 POD("'volumes':[{},{'ephemeral':{'volumeClaimTemplate':{'spec':{" STORAGE "}}}}]"),
		 "storageclasses", "volumes[1]"},
		{"ingress/shop/x", "'ingressClassName':'x'", "ingressclasses", "ingressClassName"},
		{WEB, POD("'priorityClassName':'x'"), "priorityclasses", "priorityClassName"},
		{"daemonsets/shop/x", POD(RUNTIME), "runtimeclasses", "runtimeClassName"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		begin_with(cases[i][0], cases[i][1]);
		put(BERLIN, TEXT("%s/other", cases[i][2]), "");
		assert_blocked(cases[i][0], cases[i][3]);
		put(BERLIN, TEXT("%s/x", cases[i][2]), STORAGE);
		assert_delivered();
	}
}

static void an_object_that_may_work_without_its_class_is_delivered(void **state)
{
	static const char *const cases[][2] = {
		{CLAIM, "'volumeName':'v'," STORAGE},
		{CLAIM, "'storageClassName':''"},
		{"ingress/shop/x", "'ingressClassName':'x'"},
		{WEB, POD("'priorityClassName':'system-node-critical'")},
		{WEB, "'replicas':0," POD(RUNTIME)},
		{"cronjobs/shop/x", "'suspend':true,'jobTemplate':{'spec':{" POD(RUNTIME) "}}"},
		{"daemonsets/shop/x", POD("'nodeSelector':{'gpu':'yes'}," RUNTIME)},
		{"pods/shop/x", "'priority':5,'priorityClassName':'x'"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		begin_with(cases[i][0], cases[i][1]);
		put(BERLIN, "priorityclasses/other", "");
		assert_delivered();
	}
}

static void an_exempt_object_is_delivered_and_then_keeps_its_class(void **state)
{
	(void)state;
	begin();
	hub_put(FLEET_OBJECTS WEB,
		object_of("Any", FLEET_UID, "'annotations':{'" SKIP_CHECKS_ANNOTATION "':'true'},",
			  "'spec':{" POD(RUNTIME) "}"));
	assert_delivered();
	put(FLEET_OBJECTS, WEB, "'replicas':2," POD(RUNTIME));
	assert_delivered();
}

static void what_the_twin_does_not_show_does_not_block(void **state)
{
	struct rules *built_in = rules;
	char problem[RULES_PROBLEM_BYTES];

	(void)state;
	begin_with(CLAIM, STORAGE);
	assert_blocked(CLAIM, "StorageClass");
	put_berlin("'state':'CatchingUp','partialTwin':true");
	settle();
	assert_contains(site_summary("berlin"), "Waiting:");
	put_berlin("'state':'InSync','held':1");
	assert_delivered();
	assert_int_equal(
		rules_parse(BYTES_LITERAL(
				    "profile: twin\nrules: [{key: storageclasses, flow: never}]\n"),
			    &rules, problem),
		ERR_OK);
	begin_with(CLAIM, STORAGE);
	assert_delivered();
	rules_free(rules);
	rules = built_in;
}

#define ADDRESSES "'clusterIPs':['10.96.0.130','fd00::1'],'ports':[{'nodePort':30050}]"

static void a_new_cluster_ip_must_be_in_a_reported_range(void **state)
{
	(void)state;
	begin_with(SERVICE, ADDRESSES);
	put_berlin("'state':'InSync','serviceRanges':'10.96.0.0/25'");
	assert_blocked(SERVICE, "10.96.0.130");
	assert_contains(site_summary("oslo"), "Ready:");
	put_berlin("'state':'InSync','serviceRanges':'10.43.0.0/16,10.96.0.0/12'");
	assert_blocked(SERVICE, "fd00::1");
	put_berlin("'state':'InSync','serviceRanges':'10.96.0.128/25,fd00::/108'");
	assert_delivered();
	put_berlin("'state':'InSync','serviceRanges':'10.43.0.0/16'");
	put(FLEET_OBJECTS, SERVICE, ADDRESSES ",'sessionAffinity':'ClientIP'");
	assert_delivered();
}

static void a_service_waits_briefly_for_the_first_report(void **state)
{
	char now[KUBE_TIME_BYTES];

	(void)state;
	begin_with(SERVICE, ADDRESSES);
	kube_time(hub.now_ms, now);
	put_berlin(TEXT("'state':'InSync','linkedSince':'%s','conditions':[{'type':'Healthy','"
			"status':'Unknown','reason':'NotReported'}]",
			now));
	hub_run(8);
	assert_contains(site_summary("berlin"), "Waiting:");
	assert_delivered();
}

static void malformed_ranges_are_unknown(void **state)
{
	const char *const texts[] = {"10.0.0.0", "10.0.0.0/", "10.0.0.0/33", "::/129",
				     "::/8x",	 ",::/8",     "::/8,x/8",    TEXT("::/%0200d", 8)};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		struct service_ranges ranges = service_ranges_parse(bytes_of_string(texts[i]));

		assert_false(service_ranges_exclude(&ranges, "192.0.2.1"));
	}
}

static enum fleet_validity answer;

static enum fleet_validity supports(void *context, struct bytes key, struct bytes value,
				    char *message)
{
	(void)context;
	(void)value;
	assert_true(slice_is(key, WEB));
	message_set(message, "disables the field spec.new");
	return answer;
}

static void set_version(const char *registry, int minor)
{
	hub_put(TEXT("%sminions/x", registry),
		object_of("Node", SITE_UID, "",
			  TEXT("'status':{'nodeInfo':{'kubeletVersion':'v1.%d.1'}}", minor)));
}

static void a_disabled_field_blocks_only_the_older_sites(void **state)
{
	(void)state;
	hub.supports = supports;
	answer = FLEET_INVALID;
	begin_with(WEB, "'new':1");
	set_version(BERLIN, 36);
	set_version(OSLO, 39);
	assert_blocked("", "1.36");
	set_version(BERLIN, 37);
	assert_blocked(WEB, "spec.new");
	assert_contains(site_summary("oslo"), "Ready:");
	set_version(BERLIN, 38);
	assert_blocked(WEB, SKIP_CHECKS_ANNOTATION);
	set_version(BERLIN, 39);
	assert_delivered();
	set_version(BERLIN, 38);
	put(FLEET_OBJECTS, WEB, "'new':1,'replicas':2");
	assert_delivered();
}

static void a_rollout_waits_for_the_api_server_without_halting(void **state)
{
	(void)state;
	hub.supports = supports;
	answer = FLEET_VALIDITY_UNKNOWN;
	begin_with(WEB, "'new':1");
	put_placement("shop", "'siteSelector':{},'progressDeadline':'10s'");
	set_version(BERLIN, 37);
	hub_run(60);
	assert_string_equal(status("phase"), "Progressing");
	assert_int_equal(hub_get(BERLIN WEB).size, 0);
	answer = FLEET_VALID;
	assert_string_equal(settle(), "Complete");
}

static void a_class_may_follow_an_install_hook(void **state)
{
	(void)state;
	begin_with_helm();
	install(1);
	hub_put(FLEET_OBJECTS "storageclasses/x",
		object_of("Any", FLEET_UID,
			  "'annotations':{'meta.helm.sh/release-name':'app','meta.helm.sh/"
			  "release-namespace':'shop'},",
			  "'spec':{}"));
	put(FLEET_OBJECTS, CLAIM, STORAGE);
	pass(SETTLE_S);
	add_rome();
}

static void upgrade_web(int version, const char *spec)
{
	finish_hook(put_hook("migrate", version, "pre-upgrade", "upgrade"));
	put_app(version);
	put(FLEET_OBJECTS, WEB, spec);
	pass(4 * SETTLE_S);
}

static void a_correction_passes_a_hook_that_ran_beside_the_unsuitable_object(void **state)
{
	(void)state;
	install_and_disconnect();
	reconnect();
	put(OSLO, "runtimeclasses/x", "");
	upgrade_web(2, POD(RUNTIME));
	upgrade_web(3, POD(RUNTIME));
	assert_blocked(WEB, "RuntimeClass");
	assert_string_equal(runs[AT_BERLIN], "migrate2(1) ");
	upgrade_web(4, POD(""));
	assert_delivered();
	assert_string_equal(runs[AT_BERLIN], "migrate2(1) migrate3(1) migrate4(1) ");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_custom_resource_needs_its_version_and_its_fields),
		cmocka_unit_test(a_definition_may_arrive_with_its_custom_resource),
		cmocka_unit_test(pruning_follows_the_structural_schema),
		cmocka_unit_test(a_response_may_add_and_change_fields_but_not_omit_them),
		cmocka_unit_test(a_missing_class_blocks_until_the_site_has_it),
		cmocka_unit_test(an_object_that_may_work_without_its_class_is_delivered),
		cmocka_unit_test(an_exempt_object_is_delivered_and_then_keeps_its_class),
		cmocka_unit_test(what_the_twin_does_not_show_does_not_block),
		cmocka_unit_test(a_new_cluster_ip_must_be_in_a_reported_range),
		cmocka_unit_test(a_service_waits_briefly_for_the_first_report),
		cmocka_unit_test(malformed_ranges_are_unknown),
		cmocka_unit_test(a_disabled_field_blocks_only_the_older_sites),
		cmocka_unit_test(a_class_may_follow_an_install_hook),
		cmocka_unit_test(a_correction_passes_a_hook_that_ran_beside_the_unsuitable_object),
		cmocka_unit_test(a_rollout_waits_for_the_api_server_without_halting),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
