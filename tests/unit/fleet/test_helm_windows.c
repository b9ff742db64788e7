/* SPDX-License-Identifier: Apache-2.0 */
/* test_helm_windows.c - which steps of an upgrade or a recovery wait for a maintenance window. */
#include "tests/unit/fleet/hub_backup.h"

static void end_night(void)
{
	int hour = (int)((hub.now_ms / 3600000 + 12) % 24);

	put_site("berlin",
		 TEXT("'annotations':{'kedge.dev/window':'%02d:00-%02d:30 UTC'}", hour, hour),
		 "twin");
}

static void assert_scheduled_with(const char *version)
{
	pass(SETTLE_S);
	assert_string_equal(app_at(AT_BERLIN), version);
	assert_contains(site_summary("berlin"), "Scheduled");
}

static int begin_installed(void **state)
{
	(void)state;
	begin_with_helm();
	install(1);
	back_up();
	return 0;
}

static void the_application_follows_its_migration_after_the_window(void **state)
{
	(void)state;
	/* The hook arrives together with a workload. */
	hub_put(FLEET_OBJECTS "cronjobs/shop/report",
		object_of("CronJob", FLEET_UID, "", "'spec':{}"));
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	end_night();
	put_app(2);
	pass(SETTLE_S);
	put_app(3);
	assert_scheduled_with("2");
}

static void a_post_upgrade_hook_does_not_keep_the_window_open(void **state)
{
	(void)state;
	finish_hook(put_hook("patch", 1, "post-upgrade", "upgrade"));
	end_night();
	put_app(2);
	assert_scheduled_with("1");
}

static void a_repeated_hook_does_not_open_the_window(void **state)
{
	(void)state;
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	restore();
	end_night();
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	put_app(2);
	assert_scheduled_with("1");
}

static void put_web(int version)
{
	hub_put(FLEET_OBJECTS "deployments/shop/web",
		object_of("Deployment", FLEET_UID, "",
			  TEXT("'spec':{'minReadySeconds':%d}", version)));
	put_app(version);
	pass(SETTLE_S);
}

static void the_delivery_after_a_decision_is_no_installation(void **state)
{
	(void)state;
	put_web(2);
	restore();
	end_night();
	put_web(3);
	recover(RECOVER_DECIDES);
	assert_scheduled_with("2");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(the_application_follows_its_migration_after_the_window,
				       begin_installed),
		cmocka_unit_test_setup(a_post_upgrade_hook_does_not_keep_the_window_open,
				       begin_installed),
		cmocka_unit_test_setup(a_repeated_hook_does_not_open_the_window, begin_installed),
		cmocka_unit_test_setup(the_delivery_after_a_decision_is_no_installation,
				       begin_installed),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
