/* SPDX-License-Identifier: Apache-2.0 */
/* The statuses follow the source of system-upgrade-controller 0.13 to 0.20, helm-controller 0.13 to
 * 0.17, and the Gateway API. */
#include "sync/twin/query/health_rules.h"
#include "tests/unit/fleet/objects.h"

#define IS(type, status, reason) "{'type':'" type "','status':'" status "','reason':'" reason "'}"
#define AT(generation, type, status, reason) \
	"{'observedGeneration':" #generation ",'type':'" type "','status':'" status \
	"','reason':'" reason "'}"
#define CONDITIONS(list) "'conditions':[" list "]"
#define GATEWAYS "gateway.networking.k8s.io"
#define COMPLETE IS("Complete", "True", "")
#define JOB_FAILED IS("Complete", "False", "JobFailed")
#define ACCEPTED AT(2, "Accepted", "True", "")
#define PROGRAMMED AT(2, "Programmed", "True", "")

#define assert_ready(health) assert_int_equal((health).state, OBJECT_READY)
#define assert_waits(health) assert_int_equal((health).state, OBJECT_PROGRESSING)
#define assert_fails(health) assert_int_equal((health).state, OBJECT_FAILED)

static const char *own_rules = "", *job_text;

static json_t *parse(struct bytes text)
{
	json_t *json = json_loadb((const char *)text.data, text.size, 0, NULL);

	assert_non_null(json);
	return json;
}

static bool read_job(void *context, const char *key, json_t **ret_job)
{
	(void)context;
	assert_string_equal(key, "jobs/shop/helm-install-x");
	*ret_job = job_text && *job_text ? parse(JSON("%s", job_text)) : NULL;
	return job_text;
}

static struct object_health judge(const char *group, const char *kind, const char *spec,
				  const char *status)
{
	json_t *list = parse(JSON("[%s]", own_rules));
	json_t *object = parse(JSON("{'apiVersion':'%s%sv1','kind':'%s','spec':{%s},'status':{%s},"
				    "'metadata':{'name':'x','namespace':'shop','generation':2}}",
				    group, *group ? "/" : "", kind, spec, status));
	char field[HEALTH_FIELD_BYTES];
	struct object_health health;

	assert_null(health_rules_check(list, field));
	health = object_health_by(&(struct health_sources){list, read_job, NULL}, object);
	json_decref(object);
	json_decref(list);
	return health;
}

static struct object_health plan(const char *latest, const char *applying, const char *condition)
{
	return judge("upgrade.cattle.io", "Plan", "'version':'v2+k3s1'",
		     TEXT("'latestVersion':'%s','applying':[%s],'conditions':[%s,%s]", latest,
			  applying, IS("LatestResolved", "True", "Version"), condition));
}

static struct object_health widget(const char *status)
{
	return judge("example.com", "Widget", "'size':3", status);
}

static void a_plan_is_judged_only_by_the_status_of_its_version(void **state)
{
	(void)state;
	assert_waits(judge("upgrade.cattle.io", "Plan", "'version':'v2'", ""));
	assert_waits(plan("v1-k3s1", "", COMPLETE));
	assert_waits(plan("v2-k3s", "", COMPLETE));
	assert_waits(plan("v1-k3s1", "'till'", JOB_FAILED));
	assert_waits(plan("v2-k3s1", "", IS("Complete", "False", "Resolved")));
	assert_fails(plan("v2-k3s1", "'till'", JOB_FAILED));
	assert_fails(plan("v2-k3s1", "", IS("Validated", "False", "Error")));
	assert_contains(plan("v1", "", IS("Validated", "False", "Error")).reason, "Validated");
	assert_ready(plan("v2-k3s1", "", COMPLETE));
	assert_false(plan("v2-k3s1", "", COMPLETE).is_unjudged);
}

static void a_plan_needs_neither_the_condition_complete_nor_a_version(void **state)
{
	struct object_health health =
		judge("upgrade.cattle.io", "Plan", "'channel':'stable'",
		      "'latestVersion':'v2'," CONDITIONS(IS("LatestResolved", "True", "Channel")));

	(void)state;
	assert_ready(health);
	assert_true(health.is_unjudged);
	assert_waits(plan("v2-k3s1", "'till'", IS("Validated", "True", "")));
	assert_ready(plan("v2-k3s1", "", IS("Validated", "True", "")));
}

static struct object_health chart(const char *version, const char *job_condition,
				  const char *status)
{
	job_text =
		TEXT("{'spec':{'template':{'spec':{'containers':[{'env':[{'name':'VERSION',"
		     "'value':'%s'}]}]}}},'status':{'conditions':[{'type':'%s','status':'True'}]}}",
		     version, job_condition);
	return judge("helm.cattle.io", "HelmChart", "'version':'2'", status);
}

static void a_helm_chart_is_judged_by_the_job_of_its_version(void **state)
{
	const char *failed = CONDITIONS(IS("Failed", "True", "Job failed"));

	(void)state;
	assert_ready(chart("2", "Complete", ""));
	assert_waits(chart("1", "Complete", ""));
	assert_waits(chart("1", "Failed", failed));
	assert_waits(chart("2", "Suspended", CONDITIONS(IS("JobCreated", "True", ""))));
	assert_fails(chart("2", "Failed", CONDITIONS(IS("Failed", "False", ""))));
	assert_fails(judge("helm.cattle.io", "HelmChartConfig", "", ""));
	job_text = "{'metadata':{'deletionTimestamp':'x'},'status':{" CONDITIONS(COMPLETE) "}}";
	assert_waits(judge("helm.cattle.io", "HelmChart", "", ""));
	job_text = "";
	assert_waits(judge("helm.cattle.io", "HelmChart", "", ""));
	assert_fails(judge("helm.cattle.io", "HelmChart", "", failed));
	job_text = NULL;
	assert_ready(judge("helm.cattle.io", "HelmChart", "", ""));
	assert_true(judge("helm.cattle.io", "HelmChart", "", "").is_unjudged);
}

static struct object_health route(const char *first, const char *second)
{
	return judge(GATEWAYS, "HTTPRoute", "",
		     TEXT("'parents':[{'conditions':[%s]},{'conditions':[%s]}]", first, second));
}

static void each_parent_must_accept_the_present_generation_of_a_route(void **state)
{
	const char *old_failure = AT(1, "Accepted", "False", "UnsupportedValue");

	(void)state;
	assert_waits(route("", ""));
	assert_ready(route(ACCEPTED, ACCEPTED));
	assert_false(route(ACCEPTED, ACCEPTED).may_be_stale);
	assert_waits(route(AT(1, "Accepted", "True", ""), ""));
	assert_waits(route(old_failure, ""));
	assert_ready(route(old_failure, ACCEPTED));
	assert_true(route(old_failure, ACCEPTED).may_be_stale);
	assert_waits(route(ACCEPTED, AT(2, "Accepted", "False", "Pending")));
	assert_waits(route(ACCEPTED "," AT(2, "ResolvedRefs", "False", "BackendNotFound"), ""));
	assert_fails(route(ACCEPTED, AT(2, "Accepted", "False", "NotAllowedByListeners")));
}

static struct object_health gateway(const char *own, const char *listener)
{
	return judge(GATEWAYS, "Gateway", "",
		     TEXT("'conditions':[%s],'listeners':[{'conditions':[%s]}]", own, listener));
}

static void a_gateway_must_be_programmed_with_all_its_listeners(void **state)
{
	(void)state;
	assert_waits(gateway("", ""));
	assert_waits(gateway(ACCEPTED "," IS("Programmed", "Unknown", "Pending"), ""));
	assert_waits(gateway(ACCEPTED "," AT(1, "Programmed", "True", ""), ""));
	assert_waits(gateway(ACCEPTED "," PROGRAMMED, AT(2, "ResolvedRefs", "False", "")));
	assert_fails(gateway(AT(2, "Accepted", "False", "InvalidParameters"), ""));
	assert_ready(gateway(ACCEPTED "," PROGRAMMED, PROGRAMMED));
	assert_ready(gateway(IS("Scheduled", "True", "") "," IS("Ready", "True", ""), ""));
	assert_waits(gateway(IS("Scheduled", "True", "") "," IS("Ready", "False", ""), ""));
	assert_waits(judge(GATEWAYS, "GatewayClass", "", ""));
	assert_ready(judge(GATEWAYS, "GatewayClass", "", CONDITIONS(ACCEPTED)));
	assert_ready(judge(GATEWAYS, "BackendTLSPolicy", "", ""));
	assert_false(judge("traefik.io", "Middleware", "", "").is_unjudged);
}

static void a_kind_without_a_rule_is_not_ready_if_it_reports_failure(void **state)
{
	(void)state;
	assert_ready(widget(""));
	assert_true(widget("").is_unjudged);
	assert_waits(widget(CONDITIONS(JOB_FAILED)));
	assert_fails(widget("'phase':'Failed'"));
	assert_fails(widget(CONDITIONS(AT(2, "Failed", "True", ""))));
	assert_waits(widget(CONDITIONS(AT(1, "Failed", "True", ""))));
	assert_ready(widget(CONDITIONS(AT(1, "Failed", "False", ""))));
	assert_ready(widget(CONDITIONS(JOB_FAILED "," IS("Ready", "True", ""))));
	assert_false(widget(CONDITIONS(IS("Ready", "True", ""))).is_unjudged);
	assert_true(widget(CONDITIONS(IS("Ready", "True", ""))).may_be_stale);
	assert_true(widget("'phase':'Running'").may_be_stale);
	assert_false(widget(CONDITIONS(AT(2, "Ready", "True", ""))).may_be_stale);
	assert_false(widget("'observedGeneration':2").may_be_stale);
}

static void own_rules_test_fields_and_precede_all_others(void **state)
{
	(void)state;
	own_rules =
		"{'group':'example.com','failed':[{'path':'.status.code','values':['7','true']}],"
		"'ready':[{'path':'{.status.size}','equals':'.spec.size'}]},"
		"{'group':'upgrade.cattle.io','alwaysReady':true},"
		"{'group':'','kinds':['Service'],'ready':[{'path':'.status.ingress'}]}";
	assert_waits(widget(""));
	assert_waits(widget("'size':2"));
	assert_ready(widget("'size':3,'phase':'Failed'"));
	assert_waits(widget("'size':3,'observedGeneration':1"));
	assert_fails(widget("'size':3,'code':7"));
	assert_fails(widget("'code':true"));
	assert_ready(plan("v2-k3s1", "", JOB_FAILED));
	assert_waits(judge("", "Service", "", "'ingress':[]"));
	assert_ready(judge("", "Service", "", "'ingress':[{}]"));
	assert_ready(judge("", "Namespace", "", ""));
	own_rules = "{'group':'example.com','failed':[{'path':'.status.code'}]}";
	assert_waits(widget(CONDITIONS(IS("Ready", "False", ""))));
	own_rules = "";
}

static void an_invalid_rule_is_named_with_its_cause(void **state)
{
	static const char *const cases[][2] = {
		{"'group':'a.io/v1'", "health[0]: set group"},
		{"'kinds':['plans']", "health[0]: kinds"},
		{"'kinds':[1]", "health[0]: kinds"},
		{"'group':''", "no status"},
		{"'group':'batch','kinds':['Job']", "a Job"},
		{"'kinds':['Plan']", "alwaysReady"},
		{"'alwaysReady':true,'job':'x'", "alwaysReady"},
		{"'job':'{.a['", "job must"},
		{"'ready':[]", "health[0].ready: "},
		{"'failed':[{'path':'.a'},{}]", "health[0].failed[1]: set condition"},
		{"'ready':[{'path':'.a==1'}]", "path must"},
		{"'ready':[{'path':'.a','equals':'Done'}]", "use values"},
		{"'ready':[{'path':'.a','equals':1}]", "equals must"},
		{"'ready':[{'path':'.a','values':[1]}]", "string"},
		{"'ready':[{'path':'.a','values':['1'],'equals':'.b'}]", "either"},
		{"'ready':[{'path':'.a','status':'True'}]", "with a condition"},
		{"'ready':[{'condition':'A','status':false}]", "status must"},
	};
	json_t *other = json_copy(json_object_get(health_rules_shipped(), "otherKinds"));
	json_t *list = json_copy(json_object_get(health_rules_shipped(), "rules"));
	char field[HEALTH_FIELD_BYTES];

	(void)state;
	json_object_set_new(other, "group", json_string("a.io"));
	assert_int_equal(json_array_append_new(list, other), 0);
	assert_null(health_rules_check(list, field));
	json_decref(list);
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const char *problem;

		list = parse(JSON("[{'group':'a.io',%s}]", cases[i][0]));
		problem = health_rules_check(list, field);
		assert_contains(TEXT("%s: %s", field, problem ? problem : ""), cases[i][1]);
		json_decref(list);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_plan_is_judged_only_by_the_status_of_its_version),
		cmocka_unit_test(a_plan_needs_neither_the_condition_complete_nor_a_version),
		cmocka_unit_test(a_helm_chart_is_judged_by_the_job_of_its_version),
		cmocka_unit_test(each_parent_must_accept_the_present_generation_of_a_route),
		cmocka_unit_test(a_gateway_must_be_programmed_with_all_its_listeners),
		cmocka_unit_test(a_kind_without_a_rule_is_not_ready_if_it_reports_failure),
		cmocka_unit_test(own_rules_test_fields_and_precede_all_others),
		cmocka_unit_test(an_invalid_rule_is_named_with_its_cause),
	};

	return cmocka_run_group_tests(tests, objects_setup, objects_teardown);
}
