/* SPDX-License-Identifier: Apache-2.0 */
/* test_relapses.c - sites that stop being ready, and sites that leave during a rollout. */
#include "tests/unit/fleet/web.h"

static void relapse(int down_s, int up_s)
{
	is_berlin_down = true;
	pass(down_s);
	is_berlin_down = false;
	pass(up_s);
}

static void begin_soak(const char *spec)
{
	put_stages(",'soak':'5m'", spec);
	release("2");
	pass(UNDONE_S);
	assert_string_equal(status("phase"), "Soaking");
}

static void scale_berlin(void)
{
	struct stored_object object;
	struct stored_edit edit;

	stored_open(&work, hub_get(BERLIN WEB), &object);
	edit = stored_edit_copy(&work, &object);
	stored_edit_set_generation(&edit, stored_generation(&object) + 1);
	hub_put(BERLIN WEB, stored_edit_finish(&edit));
}

static void a_replaced_pod_gets_the_deadline_again_across_restarts(void **state)
{
	(void)state;
	begin_soak("");
	is_berlin_down = true;
	run_deployment(BERLIN WEB, true);
	hub_restart_controller();
	pass(DEADLINE_S - 10);
	assert_berlin("Progressing");
	assert_status("1 recovering");
	hub_restart_controller();
	pass(20);
	assert_berlin("Failed: deployments/shop/web has not become ready again");
}

static void a_site_must_stay_ready_after_a_relapse(void **state)
{
	(void)state;
	begin_soak("");
	leap(200);
	relapse(10, 100);
	assert_status("must stay ready");
	assert_true(has_image(OSLO WEB, "1"));
	leap(200);
	assert_string_equal(status("phase"), "Complete");
}

static void a_relapse_that_is_seen_just_after_the_soak_time_still_counts(void **state)
{
	(void)state;
	put_stages(",'soak':'5m'", "");
	release("2");
	hub.now_ms += 300000;
	run_deployment(BERLIN WEB, true);
	relapse(5, SETTLE_S);
	assert_true(has_image(OSLO WEB, "1"));
	assert_status("must stay ready");
}

static void scaling_neither_fails_a_site_nor_extends_the_soak_time(void **state)
{
	(void)state;
	begin_soak("");
	for (int i = 0; i < 4; i++) {
		scale_berlin();
		relapse(10, 60);
	}
	assert_string_equal(status("phase"), "Complete");
}

static void the_relapses_of_one_incident_count_once(void **state)
{
	(void)state;
	begin_soak("");
	for (int i = 0; i < 4; i++)
		relapse(5, 5);
	for (int i = 0; i < RELAPSES_MAX; i++) {
		scale_berlin();
		relapse(10, 60);
	}
	assert_berlin("Ready");
}

static void a_workload_that_keeps_crashing_fails_until_it_is_calm(void **state)
{
	(void)state;
	begin_soak("");
	for (int i = 0; i < RELAPSES_MAX; i++) {
		hub_restart_controller();
		relapse(10, 120);
	}
	assert_berlin("Failed: The site has stopped being ready 3 times");
	assert_true(has_image(OSLO WEB, "1"));
	leap(600);
	assert_string_equal(status("phase"), "Soaking");
}

static void a_workload_that_keeps_crashing_is_rolled_back(void **state)
{
	(void)state;
	begin_soak(ROLL_BACK);
	for (int i = 0; i < RELAPSES_MAX; i++)
		relapse(10, 60);
	assert_berlin("RolledBack");
	assert_true(has_image(BERLIN WEB, "1"));
}

static void no_later_site_gets_the_revision_while_the_canary_recovers(void **state)
{
	(void)state;
	put_site("oslo", "'annotations':{'kedge.dev/window':'never'}", "twin");
	release("2");
	leap(3600);
	is_berlin_down = true;
	pass(2);
	put_site("oslo", "", "twin");
	pass(SETTLE_S);
	assert_berlin("Progressing");
	assert_true(has_image(OSLO WEB, "1"));
	relapse(0, SETTLE_S);
	assert_true(has_image(OSLO WEB, "2"));
}

static void a_disconnected_canary_can_be_skipped_for_one_release(void **state)
{
	(void)state;
	release("2");
	pass(SETTLE_S);
	assert_false(approve_as(APPROVE_SKIP_AWAY));
	put_stages(",'soak':'1h'", "");
	put_canary(false);
	release("1");
	assert_status("kedge fleet approve shop --skip-away");
	assert_true(has_image(OSLO WEB, "2"));
	assert_true(approve_as(APPROVE_SKIP_AWAY));
	pass(SETTLE_S);
	assert_true(has_image(OSLO WEB, "1"));
	release("3");
	assert_string_equal(status("phase"), "NeedsSites");
	assert_true(has_image(OSLO WEB, "1"));
}

static void a_site_that_left_with_a_failed_release_stays_a_problem(void **state)
{
	(void)state;
	release("bad");
	pass(UNDONE_S);
	put_canary(false);
	hub_restart_controller();
	release("1");
	assert_berlin("Away");
	assert_status("which has failed there");
}

static void a_workload_that_keeps_crashing_fails_without_a_soak_time_too(void **state)
{
	(void)state;
	for (int i = 0; i <= RELAPSES_MAX; i++)
		relapse(10, 60);
	assert_berlin("Failed");
	leap(600);
	assert_berlin("Ready");
}

static void a_site_that_never_recovers_from_scaling_is_rolled_back(void **state)
{
	(void)state;
	begin_soak(ROLL_BACK);
	scale_berlin();
	relapse(UNDONE_S, SETTLE_S);
	assert_berlin("RolledBack");
}

static void a_site_that_comes_after_its_stage_has_its_own_soak_time(void **state)
{
	(void)state;
	put_canary(false);
	put_stages(",'soak':'5m','minReady':0", ROLL_BACK);
	release("2");
	leap(400);
	put_canary(true);
	pass(UNDONE_S);
	assert_true(has_image(BERLIN WEB, "2"));
	relapse(UNDONE_S, SETTLE_S);
	assert_berlin("RolledBack");
}

static void skipping_does_not_excuse_a_canary_that_goes_silent_afterwards(void **state)
{
	(void)state;
	put_site("oslo", "'labels':{'canary':'yes'},'annotations':{'kedge.dev/window':'never'}",
		 "twin");
	put_stages(",'soak':'5m','minReady':2", "");
	release("2");
	assert_true(approve_as(APPROVE_SKIP_AWAY));
	pass(SETTLE_S);
	put_canary(false);
	leap(400);
	assert_string_equal(status("phase"), "NeedsSites");
	assert_true(approve_as(APPROVE_SKIP_AWAY));
	pass(SETTLE_S);
	assert_string_equal(status("phase"), "Complete");
}

static void an_incompatible_canary_does_not_pass_by_going_away(void **state)
{
	(void)state;
	put_stages(",'minReady':0", ",'onIncompatible':'Continue'");
	hub_put(BERLIN "minions/a",
		object_of("Node", SITE_UID, "",
			  "'status':{'nodeInfo':{'kubeletVersion':'v1.30.0'}}"));
	release("2");
	assert_berlin("Blocked");
	assert_string_equal(status("phase"), "NeedsSites");
	put_stages("", ",'onIncompatible':'Continue'");
	pass(SETTLE_S);
	assert_true(approve_as(APPROVE_SKIP_AWAY));
	put_canary(false);
	hub_restart_controller();
	leap(100);
	assert_status("The site is disconnected. ");
	assert_true(has_image(OSLO WEB, "1"));
}

static void a_failure_of_a_local_change_names_the_reset(void **state)
{
	(void)state;
	release("bad");
	pass(UNDONE_S);
	assert_berlin("Failed");
	assert_null(strstr(site_summary("berlin"), "kedge fleet reset"));
	hub_put(BERLIN WEB,
		object_of("Deployment", field_of(hub_get(BERLIN WEB), "metadata.uid"),
			  "'annotations':{'sync.kedge.dev/owner':'site'},'generation':3,",
			  "'spec':{'template':{'spec':{'containers':[{'image':'bad'}]}}}"));
	release("2");
	pass(UNDONE_S);
	assert_status("kedge fleet reset shop --site berlin");
	assert_true(request("berlin", REQUEST_RESET));
	pass(UNDONE_S);
	assert_berlin("Ready");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_replaced_pod_gets_the_deadline_again_across_restarts,
				       begin_web),
		cmocka_unit_test_setup(a_site_must_stay_ready_after_a_relapse, begin_web),
		cmocka_unit_test_setup(scaling_neither_fails_a_site_nor_extends_the_soak_time,
				       begin_web),
		cmocka_unit_test_setup(a_relapse_that_is_seen_just_after_the_soak_time_still_counts,
				       begin_web),
		cmocka_unit_test_setup(the_relapses_of_one_incident_count_once, begin_web),
		cmocka_unit_test_setup(a_workload_that_keeps_crashing_fails_until_it_is_calm,
				       begin_web),
		cmocka_unit_test_setup(a_workload_that_keeps_crashing_is_rolled_back, begin_web),
		cmocka_unit_test_setup(no_later_site_gets_the_revision_while_the_canary_recovers,
				       begin_web),
		cmocka_unit_test_setup(a_disconnected_canary_can_be_skipped_for_one_release,
				       begin_web),
		cmocka_unit_test_setup(a_site_that_left_with_a_failed_release_stays_a_problem,
				       begin_web),
		cmocka_unit_test_setup(a_workload_that_keeps_crashing_fails_without_a_soak_time_too,
				       begin_web),
		cmocka_unit_test_setup(a_site_that_never_recovers_from_scaling_is_rolled_back,
				       begin_web),
		cmocka_unit_test_setup(a_site_that_comes_after_its_stage_has_its_own_soak_time,
				       begin_web),
		cmocka_unit_test_setup(
			skipping_does_not_excuse_a_canary_that_goes_silent_afterwards, begin_web),
		cmocka_unit_test_setup(an_incompatible_canary_does_not_pass_by_going_away,
				       begin_web),
		cmocka_unit_test_setup(a_failure_of_a_local_change_names_the_reset, begin_web),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
