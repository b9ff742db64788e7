/* SPDX-License-Identifier: Apache-2.0 */
/* Health rules in rollouts, and the advice about the Pods of StatefulSets. */
#include "tests/unit/fleet/shop.h"

#define WIDGET "example.com/widgets/shop/x"
#define CHART "helm.cattle.io/helmcharts/shop/x"
#define DATABASE "statefulsets/shop/db"
#define RULE(tests) "'siteSelector':{},'health':[{'group':'example.com'," tests "}]"

static void put_object(const char *key, const char *group, const char *kind, const char *spec)
{
	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		JSON("{'apiVersion':'%s/v1','kind':'%s','metadata':{'generation':1,'name':'%s',"
		     "'namespace':'shop','uid':'%s'},'spec':{%s}}",
		     group, kind, strrchr(key, '/') + 1, new_uid(), spec));
}

/* Only berlin is left.  It has the definitions. */
static void begin_with(const char *key, const char *group, const char *kind, const char *spec)
{
	static const char *const names[] = {"widgets.example.com", "helmcharts.helm.cattle.io"};

	begin();
	hub_put(FLEET_OBJECTS "kedge.dev/sites/oslo", NO_OBJECT);
	put_placement("shop", "'siteSelector':{}");
	for (size_t i = 0; i < 2; i++)
		hub_put(TEXT(BERLIN "apiextensions.k8s.io/customresourcedefinitions/%s", names[i]),
			object_of("CustomResourceDefinition", SITE_UID, "",
				  "'spec':{'scope':'Namespaced','versions':[{'name':'v1','served':"
				  "true,'storage':true}]}"));
	put_object(key, group, kind, spec);
	hub_run(20);
}

static void set_field(const char *key, const char *field, const char *members)
{
	json_t *object = stored_json_parse(hub_get(key));

	assert_int_equal(
		json_object_set_new(object, field, stored_json_parse(JSON("{%s}", members))), 0);
	hub_put(key, stored_json_print(&work, object));
	json_decref(object);
}

static const char *stored_status(void)
{
	settle();
	return (const char *)hub_get(SHOP).data;
}

static void a_changed_rule_takes_effect_without_a_release(void **state)
{
	const char *revision, *kinds = "\"unjudgedKinds\":[\"Widget.example.com\"]";

	(void)state;
	begin_with(WIDGET, "example.com", "Widget", "");
	put_object(WIDGET "2", "example.com", "Widget", "");
	set_field(BERLIN WIDGET, "status", "'color':'red'");
	hub_run(40);
	revision = status("revision");
	assert_string_equal(status("phase"), "Complete");
	assert_contains(stored_status(), kinds);
	assert_contains((const char *)report("berlin", fleet_report_site).data, kinds);
	put_placement("shop", RULE("'failed':[{'path':'.status.color','values':['red']}]"));
	assert_contains(stored_status(), WIDGET " has failed: .status.color is red");
	assert_contains((const char *)report("berlin", fleet_report_site).data,
			"\"health\":\"Failed\"");
	put_placement("shop", RULE("'ready':[{'path':'.status['}]"));
	assert_string_equal(settle(), "Invalid");
	assert_contains(status("message"), "spec.health[0].ready[0]");
	put_placement("shop", RULE("'alwaysReady':true"));
	assert_null(strstr(stored_status(), "unjudgedKinds"));
	assert_string_equal(status("phase"), "Complete");
	assert_string_equal(status("revision"), revision);
}

static void put_job(const char *condition)
{
	hub_put(BERLIN "jobs/shop/helm-install-x",
		object_of("Job", SITE_UID, "",
			  TEXT("'status':{'conditions':[{'type':'%s','status':'True'}]}",
			       condition)));
}

static void the_previous_job_of_a_helm_chart_does_not_pass_a_stage(void **state)
{
	(void)state;
	begin_with(CHART, "helm.cattle.io", "HelmChart", "'valuesContent':'1'");
	assert_contains(stored_status(), "\"progressing\":1");
	put_job("Complete");
	assert_string_equal(settle(), "Complete");
	set_field(FLEET_OBJECTS CHART, "spec", "'valuesContent':'2'");
	assert_string_equal(settle(), "Progressing");
	assert_contains(site_summary("berlin"), "previous revision");
	put_job("Failed");
	hub_run(30);
	assert_contains(stored_status(), "jobs/shop/helm-install-x has failed");
	put_job("Complete");
	assert_string_equal(settle(), "Complete");
}

static void a_late_delivery_still_gives_the_controllers_time_to_react(void **state)
{
	(void)state;
	begin_with(CHART, "helm.cattle.io", "HelmChart", "'valuesContent':'1'");
	put_job("Complete");
	set_field(FLEET_OBJECTS CHART, "spec", "'valuesContent':'2'");
	for (int i = 0;
	     i < SETTLE_S && *field_of(hub_get(BERLIN CHART), "spec.valuesContent") == '1'; i++)
		hub_run(1);
	assert_string_equal(field_of(hub_get(BERLIN CHART), "spec.valuesContent"), "2");
	hub.disconnected = BERLIN;
	hub_run(60);
	hub.disconnected = NULL;
	hub_run(5);
	assert_string_equal(status("phase"), "Progressing");
	assert_string_equal(settle(), "Complete");
}

static void a_status_that_a_rule_accepts_is_copied_with_the_generation_of_the_fleet(void **state)
{
	(void)state;
	begin_with(WIDGET, "example.com", "Widget", "");
	put_placement("shop", RULE("'alwaysReady':true"));
	set_field(BERLIN WIDGET, "status",
		  "'phase':'Failed','parents':[{'conditions':[{'observedGeneration':7}]}]");
	hub_run(70);
	assert_contains((const char *)hub_get(FLEET_OBJECTS WIDGET).data,
			"[{\"observedGeneration\":1}]");
}

/* `metadata` is empty, or starts with a comma and overrides other members. */
static void put_pod(int ordinal, const char *revision, bool is_ready, const char *metadata)
{
	hub_put(TEXT(BERLIN "pods/shop/db-%d", ordinal),
		JSON("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'db-%d','labels':{"
		     "'controller-revision-hash':'%s'},'ownerReferences':[{'uid':'%s'}]%s},"
		     "'status':{'conditions':[{'type':'Ready','status':'%s'}]}}",
		     ordinal, revision, field_of(hub_get(BERLIN DATABASE), "metadata.uid"),
		     metadata, is_ready ? "True" : "False"));
}

/* The controller's status and the command must agree. */
static const char *named_pod(void)
{
	static const char command[] = "kubectl delete pod -n shop ";
	const char *stored = strstr(stored_status(), command);
	const char *shown = strstr(site_summary("berlin"), command);

	assert_int_equal(!stored, !shown);
	if (!shown || !stored)
		return "";
	assert_memory_equal(stored, shown, strlen(shown));
	shown += strlen(command);
	return TEXT("%.*s", (int)strcspn(shown, "`"), shown);
}

static void only_a_pod_whose_deletion_helps_is_named(void **state)
{
	static const char *const others[] = {",'deletionTimestamp':'x'", ",'name':'a;b-2'",
					     ",'ownerReferences':[{'uid':'x'}]", ",'name':'db-3'"};

	(void)state;
	begin_with(DATABASE, "apps", "StatefulSet",
		   "'replicas':3,'updateStrategy':{'rollingUpdate':{'partition':1}}");
	put_placement("shop", "'siteSelector':{},'progressDeadline':'5s'");
	put_pod(2, "withdrawn", false, "");
	set_field(BERLIN DATABASE, "status", "'observedGeneration':0,'updateRevision':'old'");
	assert_string_equal(named_pod(), "");
	set_field(BERLIN DATABASE, "status",
		  "'observedGeneration':1,'currentRevision':'old','updateRevision':'new'");
	assert_string_equal(named_pod(), "db-2");
	put_pod(2, "withdrawn", true, "");
	assert_string_equal(named_pod(), "");
	for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++) {
		put_pod(2, "withdrawn", false, others[i]);
		assert_string_equal(named_pod(), "");
	}
	put_pod(0, "old", false, "");
	put_pod(1, "old", false, "");
	put_pod(2, "new", false, "");
	assert_string_equal(named_pod(), "");
	put_pod(2, "new", true, "");
	assert_string_equal(named_pod(), "db-1");
}

static void put_event(const char *name, const char *uid, const char *time)
{
	hub_put(TEXT(BERLIN "events/shop/db.%s", name),
		JSON("{'apiVersion':'v1','kind':'Event','metadata':{},'involvedObject':{'uid':'%s'}"
		     ","
		     "'reason':'FailedCreate','message':'refusal %s','lastTimestamp':'%s'}",
		     uid, name, time));
}

static void a_refused_pod_is_explained_in_the_words_of_the_site(void **state)
{
	const char *web = "deployments/shop/web", *uid;

	(void)state;
	begin_with(web, "apps", "Deployment", "");
	set_field(TEXT(BERLIN "%s", web), "status",
		  "'observedGeneration':1,'conditions':[{'type':'ReplicaFailure','status':'True',"
		  "'message':'violates PodSecurity'}]");
	assert_contains(site_summary("berlin"), "has not become ready yet: violates PodSecurity");

	begin_with(DATABASE, "apps", "StatefulSet", "");
	set_field(BERLIN DATABASE, "status", "'observedGeneration':1");
	uid = field_of(hub_get(BERLIN DATABASE), "metadata.uid");
	put_event("old", uid, "1970-01-01T00:00:00Z");
	put_event("foreign", "other", "2999-01-01T00:00:00Z");
	assert_contains(site_summary("berlin"), "0 of 1 replicas");
	put_event("current", uid, "2999-01-01T00:00:00Z");
	assert_contains(site_summary("berlin"), "refusal current");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_changed_rule_takes_effect_without_a_release),
		cmocka_unit_test(the_previous_job_of_a_helm_chart_does_not_pass_a_stage),
		cmocka_unit_test(
			a_status_that_a_rule_accepts_is_copied_with_the_generation_of_the_fleet),
		cmocka_unit_test(a_late_delivery_still_gives_the_controllers_time_to_react),
		cmocka_unit_test(only_a_pod_whose_deletion_helps_is_named),
		cmocka_unit_test(a_refused_pod_is_explained_in_the_words_of_the_site),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
