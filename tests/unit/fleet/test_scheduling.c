/* SPDX-License-Identifier: Apache-2.0 */
/* test_scheduling.c - deliveries to a site with a maintenance window. */
#include "tests/unit/fleet/web.h"

#define NIGHT "02:00-04:00 UTC"
#define DAY_S 86400

static void set_window(const char *window)
{
	berlin_window = window;
	put_canary(true);
}

static void leap_to(int64_t hour)
{
	leap((hour * 3600 + DAY_S - hub.now_ms / 1000 % DAY_S) % DAY_S);
}

static void a_site_and_its_stage_wait_for_the_window(void **state)
{
	(void)state;
	set_window(NIGHT);
	release("2");
	leap_to(1);
	assert_berlin("Scheduled");
	assert_berlin("T02:00:00Z");
	assert_string_equal(status("phase"), "Progressing");
	assert_string_equal(status("sites.waiting"), "2");
	assert_string_equal(status("sitesScheduled"), "1");
	assert_true(has_image(BERLIN WEB, "1") && has_image(OSLO WEB, "1"));
	leap_to(2);
	leap_to(12);
	assert_string_equal(status("phase"), "Complete");
	assert_status("\"problems\":[]");
}

static void a_scheduled_site_takes_no_place_in_max_concurrent(void **state)
{
	(void)state;
	set_window(NIGHT);
	put_site("oslo", "'labels':{'canary':'yes'}", "twin");
	put_stages(",'maxConcurrent':1", "");
	release("2");
	assert_true(has_image(OSLO WEB, "2"));
}

static void a_site_that_is_off_at_night_gets_nothing_and_is_reported(void **state)
{
	(void)state;
	set_window(NIGHT);
	release("2");
	for (int night = 0; night < 3; night++) {
		assert_string_equal(status("sitesWithWindowProblems"), "");
		put_canary(false);
		leap_to(2);
		leap_to(8);
		put_canary(true);
		hub_restart_controller();
		pass(SETTLE_S);
	}
	assert_status("has missed 3 or more windows");
	assert_true(has_image(BERLIN WEB, "1"));
	release("1");
	release("3");
	assert_string_equal(status("sitesWithWindowProblems"), "");
}

static void a_late_arrival_is_reported(void **state)
{
	(void)state;
	set_window(NIGHT);
	leap_to(3);
	release_into_twin("2");
	put_canary(false);
	leap_to(11);
	put_canary(true);
	pass(SETTLE_S);
	assert_berlin("Ready");
	assert_status("after the window's end");
}

static void an_urgent_revision_ignores_the_hours_but_the_next_one_does_not(void **state)
{
	(void)state;
	set_window(NIGHT);
	put_workload(WEB, "2", "");
	assert_true(approve_as(APPROVE_NOW));
	pass(SETTLE_S);
	assert_true(has_image(BERLIN WEB, "2"));
	release("3");
	assert_berlin("Scheduled");
	leap_to(2);
	leap_to(12);
	release("2");
	assert_berlin("Scheduled");
}

static void only_a_reset_reaches_a_frozen_site(void **state)
{
	(void)state;
	set_window("never");
	release("2");
	assert_true(approve_as(APPROVE_NOW));
	pass(SETTLE_S);
	assert_berlin("Away: The site is frozen");
	assert_true(has_image(BERLIN WEB, "1"));
	assert_true(request("berlin", REQUEST_RESET));
	pass(SETTLE_S);
	assert_true(has_image(BERLIN WEB, "2"));
}

static void an_invalid_window_blocks_only_its_site(void **state)
{
	(void)state;
	set_window("at night");
	put_site("oslo", "'labels':{'canary':'yes'}", "twin");
	release("2");
	assert_berlin("Blocked: The site gets no updates");
	assert_true(has_image(BERLIN WEB, "1") && has_image(OSLO WEB, "2"));
	set_window(NULL);
	pass(SETTLE_S);
	assert_berlin("Ready");
}

static void a_rollback_ignores_the_hours(void **state)
{
	(void)state;
	put_stages("", ROLL_BACK);
	release("bad");
	set_window(NIGHT);
	pass(UNDONE_S);
	assert_berlin("RolledBack");
}

static void a_failed_site_gets_its_good_revision_at_any_hour_but_no_other(void **state)
{
	(void)state;
	release("bad");
	set_window(NIGHT);
	pass(UNDONE_S);
	release("2");
	assert_berlin("Scheduled");
	release("1");
	assert_berlin("Ready");
}

static void a_release_that_fails_after_it_has_passed_can_be_reverted_at_any_hour(void **state)
{
	(void)state;
	put_stages("", ROLL_BACK);
	release("2");
	set_window(NIGHT);
	is_berlin_down = true;
	pass(UNDONE_S);
	release("1");
	assert_true(has_image(BERLIN WEB, "1"));
}

static void remove_workload(void)
{
	hub_put(FLEET_OBJECTS WEB, NO_OBJECT);
	pass(SETTLE_S);
	assert_true(approve());
	pass(SETTLE_S);
}

static void the_first_workload_is_an_installation(void **state)
{
	(void)state;
	remove_workload();
	set_window(NIGHT);
	release("2");
	assert_true(has_image(BERLIN WEB, "2"));
	put_workload(EXTRA, "1", "");
	pass(SETTLE_S);
	assert_berlin("Scheduled");
}

static void a_first_workload_waits_if_its_release_removes_an_object(void **state)
{
	(void)state;
	remove_workload();
	set_window(NIGHT);
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT);
	release("2");
	assert_true(approve());
	pass(SETTLE_S);
	assert_berlin("Scheduled");
	assert_string_equal(setting_at(BERLIN), "1");
	leap_to(2);
	assert_true(has_image(BERLIN WEB, "2"));
	assert_int_equal(hub_get(BERLIN SETTINGS).size, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_site_and_its_stage_wait_for_the_window, begin_web),
		cmocka_unit_test_setup(a_scheduled_site_takes_no_place_in_max_concurrent,
				       begin_web),
		cmocka_unit_test_setup(a_site_that_is_off_at_night_gets_nothing_and_is_reported,
				       begin_web),
		cmocka_unit_test_setup(a_late_arrival_is_reported, begin_web),
		cmocka_unit_test_setup(
			an_urgent_revision_ignores_the_hours_but_the_next_one_does_not, begin_web),
		cmocka_unit_test_setup(only_a_reset_reaches_a_frozen_site, begin_web),
		cmocka_unit_test_setup(an_invalid_window_blocks_only_its_site, begin_web),
		cmocka_unit_test_setup(a_rollback_ignores_the_hours, begin_web),
		cmocka_unit_test_setup(
			a_failed_site_gets_its_good_revision_at_any_hour_but_no_other, begin_web),
		cmocka_unit_test_setup(
			a_release_that_fails_after_it_has_passed_can_be_reverted_at_any_hour,
			begin_web),
		cmocka_unit_test_setup(the_first_workload_is_an_installation, begin_web),
		cmocka_unit_test_setup(a_first_workload_waits_if_its_release_removes_an_object,
				       begin_web),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
