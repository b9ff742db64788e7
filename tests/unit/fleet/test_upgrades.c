/* SPDX-License-Identifier: Apache-2.0 */
/* test_upgrades.c - the delivery of an Upgrade to the site berlin. */
#include "sync/kube/upgrade_definition.h"
#include "tests/unit/fleet/web.h"

#define NIGHT "02:00-04:00 UTC"
#define HOUR_S INT64_C(3600)
#define ONLY_BERLIN "'siteSelector':{'matchLabels':{'canary':'yes'}}"
#define READY "'type':'Ready','status':'True'"
#define WORKING "'type':'Ready','status':'False','reason':'Upgrading'"
#define WAITING "'type':'Ready','status':'False','reason':'" UPGRADE_WAITS_FOR_WINDOW "'"
#define STALLED "'type':'Stalled','status':'True','reason':'Reverted','message':'till-1.\\nlog'"

#define assert_version(text) assert_string_equal(at_site("spec.kedge"), text)
#define assert_window(text) \
	assert_string_equal(field_of(hub_get(BERLIN UPGRADE_VALUES_KEY), "data.window"), text)

static const char *at_site(const char *path)
{
	return field_of(hub_get(BERLIN UPGRADE_KEY), path);
}

static struct bytes upgrade_to(const char *version)
{
	return JSON("{'apiVersion':'kedge.dev/"
		    "v1alpha1','kind':'Upgrade','metadata':{'generation':1,'labels':{'kedge.dev/"
		    "placement':'shop'},'name':'machines','uid':'%s'},'spec':{'kedge':'%s'}}",
		    FLEET_UID, version);
}

static void ask_for(const char *version)
{
	hub_put(FLEET_OBJECTS UPGRADE_KEY, upgrade_to(version));
	pass(SETTLE_S);
}

static void report_condition(const char *condition)
{
	json_t *object = stored_json_parse(hub_get(BERLIN UPGRADE_KEY));

	assert_non_null(object);
	json_object_set_new(object, "status",
			    stored_json_parse(JSON(
				    "{'conditions':[{%s}],'observedGeneration':%s,'turn':'till-1'}",
				    condition, at_site("metadata.generation"))));
	hub_put(BERLIN UPGRADE_KEY, stored_json_print(&work, object));
	json_decref(object);
	pass(SETTLE_S);
}

static void set_window(const char *window)
{
	berlin_window = window;
	put_canary(true);
	pass(SETTLE_S);
}

/* It is noon, and berlin allows upgrades. */
static int begin_upgrades(void **state)
{
	int status = begin_web(state);

	put_placement("shop", ONLY_BERLIN ROLL_BACK);
	hub_put(BERLIN UPGRADE_DEFINITION, JSON("{'metadata':{}}"));
	return status;
}

static void only_a_status_of_the_generation_counts(void **state)
{
	(void)state;
	ask_for("0.6.1");
	assert_berlin("Progressing");
	report_condition(READY);
	assert_string_equal(status("phase"), "Complete");
	ask_for("0.6.2");
	assert_berlin("no machine has reported");
	report_condition(STALLED);
	leap(2 * HOUR_S);
	assert_string_equal(status("phase"), "Halted");
	assert_status("Reverted: till-1. The site is not rolled back, because its machines");
	assert_version("0.6.2");
	ask_for("0.6.3");
	leap(60);
	assert_berlin("Progressing");
	assert_true(request("berlin", REQUEST_RESET));
	pass(SETTLE_S);
	assert_string_equal(at_site("status.turn"), "till-1");
}

static void a_deleted_upgrade_is_not_ready(void **state)
{
	(void)state;
	ask_for("0.6.1");
	hub_put(BERLIN UPGRADE_KEY, NO_OBJECT);
	pass(SETTLE_S);
	assert_berlin("Progressing");
	assert_berlin("kedge fleet reset");
}

static void the_default_deadline_is_an_hour(void **state)
{
	(void)state;
	ask_for("0.6.1");
	leap(HOUR_S - 60);
	assert_berlin("Progressing");
	leap(60);
	assert_berlin("Failed");
	assert_window(""); /* The site can still end the halt. */
	put_placement("shop", ONLY_BERLIN ",'progressDeadline':'2h'");
	assert_string_equal(settle(), "Progressing");
}

static void a_site_without_consent_is_blocked(void **state)
{
	(void)state;
	put_placement("shop", "'siteSelector':{}");
	hub_put(FLEET_OBJECTS UPGRADE_DEFINITION,
		object_of("CustomResourceDefinition", FLEET_UID,
			  "'labels':{'kedge.dev/placement':'shop'},", "'spec':{}"));
	ask_for("0.6.1");
	assert_contains(site_summary("oslo"), "Blocked: The site does not allow upgrades");
}

static void an_upgrade_in_another_namespace_is_refused(void **state)
{
	(void)state;
	hub_put(FLEET_OBJECTS UPGRADE_KEYS "shop/machines", upgrade_to("0.6.1"));
	assert_string_equal(settle(), "Refused");
}

static void the_first_upgrade_waits_for_the_window(void **state)
{
	(void)state;
	set_window(NIGHT);
	ask_for("0.6.1");
	hub_put(BERLIN RECEIPT_KEYS "shop", NO_OBJECT);
	pass(SETTLE_S);
	assert_berlin("Scheduled");
	assert_version("");
	hub.now_ms += 14 * HOUR_S * 1000;
	for (int i = 0; i < SETTLE_S && !*at_site("spec.kedge"); i++)
		hub_run(1);
	assert_version("0.6.1");
	assert_window(NIGHT);
}

static void a_new_window_arrives_without_a_delivery(void **state)
{
	const char *generation;

	(void)state;
	ask_for("0.6.1");
	generation = field_of(hub_get(BERLIN RECEIPT_KEYS "shop"), "metadata.generation");
	set_window(NIGHT);
	assert_window(NIGHT);
	assert_true(approve_as(APPROVE_NOW));
	pass(SETTLE_S);
	assert_window("");
	set_window("never");
	assert_window("never");
	set_window(NULL);
	assert_window("");
	assert_string_equal(field_of(hub_get(BERLIN RECEIPT_KEYS "shop"), "metadata.generation"),
			    generation);
}

static void wait_until_night(const char *window, const char *site_state)
{
	ask_for("0.6.1");
	set_window(window);
	report_condition(WAITING);
	leap(13 * HOUR_S);
	assert_berlin(site_state);
	set_window(NIGHT);
	hub_restart_controller();
	hub.now_ms += HOUR_S * 1000;
	assert_berlin("Progressing");
	pass(SETTLE_S);
}

static void the_deadline_starts_again_with_the_window(void **state)
{
	(void)state;
	wait_until_night(NIGHT, "Scheduled");
	report_condition(WORKING);
	leap(HOUR_S - 60);
	assert_berlin("Progressing");
	put_canary(false);
	leap(2 * HOUR_S);
	assert_berlin("Failed");
}

static void a_site_that_waits_in_an_open_window_fails(void **state)
{
	(void)state;
	wait_until_night("never", "Away");
	leap(HOUR_S);
	assert_berlin("Failed");
}

static void urgency_ends_with_success(void **state)
{
	(void)state;
	set_window(NIGHT);
	ask_for("0.6.1");
	assert_true(approve_as(APPROVE_NOW));
	pass(SETTLE_S);
	assert_window("");
	report_condition(READY);
	assert_window(NIGHT);
	hub_put(BERLIN UPGRADE_VALUES_KEY, NO_OBJECT);
	pass(SETTLE_S);
	assert_window(NIGHT);
}

static void assert_stops_and_resumes(void)
{
	pass(SETTLE_S);
	assert_window("never");
	report_condition(WAITING);
	hub_restart_controller();
	leap(2 * HOUR_S);
	assert_window("never");
	put_placement("shop", ONLY_BERLIN);
	ask_for("0.6.1");
	assert_window("");
	assert_berlin("Progressing");
	report_condition(WORKING);
}

static void a_stopped_rollout_closes_the_window(void **state)
{
	(void)state;
	ask_for("0.6.1");
	put_placement("shop", ONLY_BERLIN ",'paused':true");
	assert_stops_and_resumes();
	put_placement("shop", "'siteSelector':{}"); /* The blocked site oslo halts the rollout. */
	assert_stops_and_resumes();
	hub_put(SHOP, NO_OBJECT);
	assert_stops_and_resumes();
	hub_put(FLEET_OBJECTS UPGRADE_KEY, NO_OBJECT);
	assert_stops_and_resumes();
	put_placement("shop", ONLY_BERLIN ",'stages':[{'name':'a','approval':'Manual'}]");
	ask_for("0.6.2");
	assert_stops_and_resumes();
}

#define TEST(name) cmocka_unit_test_setup(name, begin_upgrades)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_a_status_of_the_generation_counts),
		TEST(urgency_ends_with_success),
		TEST(a_stopped_rollout_closes_the_window),
		TEST(a_deleted_upgrade_is_not_ready),
		TEST(the_default_deadline_is_an_hour),
		TEST(a_site_without_consent_is_blocked),
		TEST(an_upgrade_in_another_namespace_is_refused),
		TEST(the_first_upgrade_waits_for_the_window),
		TEST(a_new_window_arrives_without_a_delivery),
		TEST(the_deadline_starts_again_with_the_window),
		TEST(a_site_that_waits_in_an_open_window_fails),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
