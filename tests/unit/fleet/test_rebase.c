/* SPDX-License-Identifier: Apache-2.0 */
/* test_rebase.c - the objects and hooks of a site whose lost release is not repeated exactly. */
#include "sync/fleet/records/lineage.h"
#include "tests/unit/fleet/hub_backup.h"

static void put_workload(int version)
{
	hub_put(FLEET_OBJECTS "cronjobs/shop/web",
		object_of("CronJob", FLEET_UID,
			  "'annotations':{'meta.helm.sh/release-name':'app'},",
			  TEXT("'spec':{'template':{'spec':{'image':'web%d'}}}", version)));
	pass(2 * SETTLE_S);
}

static void put_claim(const char *size)
{
	hub_put(FLEET_OBJECTS "persistentvolumeclaims/shop/data",
		object_of("PersistentVolumeClaim", new_uid(), "",
			  TEXT("'spec':{'resources':{'requests':{'storage':'%s'}}}", size)));
	pass(SETTLE_S);
}

static void a_generated_hook_object_needs_a_decision(void **state)
{
	const char *hook = "'annotations':{'helm.sh/hook':'pre-upgrade'},";

	(void)state;
	begin_with_backup();
	hub_put(FLEET_OBJECTS SETTINGS, config_map(new_uid(), hook, "'v':'first'"));
	set_app(2);
	restore();
	hub_put(FLEET_OBJECTS SETTINGS, config_map(new_uid(), hook, "'v':'second'"));
	set_app(2);
	assert_string_equal(setting_at(BERLIN), "first");
	assert_contains(recover(0), "{'action':'update','key':'" SETTINGS "'}");
}

static void replayed_hooks_bring_no_earlier_version(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(7);
	restore();
	upgrade(3);
	upgrade(8);
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "8", "migrate3(7) patch3(7) migrate8(7) patch8(8) ");
}

static void a_site_with_the_final_pods_runs_no_earlier_hook(void **state)
{
	(void)state;
	begin_with_backup();
	put_workload(1);
	back_up();
	put_app(7);
	put_workload(2);
	restore();
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	put_workload(2);
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "1", "");
}

static void pods_from_before_the_backup_skip_no_hook(void **state)
{
	(void)state;
	begin_with_backup();
	put_workload(1);
	back_up();
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	restore();
	put_workload(2);
	finish_hook(put_hook("migrate", 3, "pre-upgrade", "upgrade"));
	put_app(3);
	put_workload(1);
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "3", "migrate3(1) ");
}

static void a_failed_hook_runs_again_after_a_decision(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(7);
	failing = BERLIN;
	put_hook("convert", 8, "pre-upgrade", "upgrade");
	pass(SETTLE_S);
	restore();
	failing = "";
	finish_hook(put_hook("convert", 8, "pre-upgrade", "upgrade"));
	set_app(8);
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "8", "convert8(7) ");
	assert_ready(AT_OSLO, "8", "");
}

static void an_install_of_a_later_version_runs_no_install_hook(void **state)
{
	(void)state;
	begin_with_helm();
	back_up();
	install(1);
	set_app(2);
	restore();
	app_uid = new_uid();
	set_app(2);
	connect_berlin(false);
	finish_hook(put_hook("patch", 2, "post-install", "install"));
	reconnect();
	assert_ready(AT_OSLO, "2", "");
	assert_ready(AT_BERLIN, "2", "");
}

static void a_decision_does_not_cover_the_objects_of_later_releases(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(2);
	put_setting(BERLIN, "a", "local");
	restore_without_berlin();
	recover(RECOVER_DECIDES);
	put_setting(FLEET_OBJECTS, "a", "1");
	pass(SETTLE_S);
	return_berlin();
	assert_contains(site_summary("berlin"), "already exists");
}

static void a_decision_outlasts_the_list_of_releases(void **state)
{
	(void)state;
	begin_with_backup();
	put_setting(FLEET_OBJECTS, "b", "random");
	upgrade(2);
	restore_without_berlin();
	upgrade(2);
	recover(RECOVER_DECIDES);
	for (int i = LINEAGE_MAX; i >= 0; i--)
		set_app(3 + i % 2);
	return_berlin();
	assert_ready(AT_BERLIN, "3", "");
}

static void a_late_site_with_an_earlier_release_skips_no_hook(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(7);
	connect_berlin(false);
	set_app(8);
	restore_without_berlin();
	upgrade(9);
	recover(RECOVER_DECIDES | RECOVER_SKIPS_HOOKS);
	assert_ready(AT_OSLO, "9", "");
	return_berlin();
	assert_ready(AT_BERLIN, "9", "migrate9(7) patch9(9) ");
}

static void a_rejected_release_stays_rejected(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(2);
	set_app(1);
	annotate_receipt("kedge.dev/rejected", "5");
	restore();
	set_app(2);
	recover(RECOVER_DECIDES);
	assert_contains(site_summary("berlin"), "RolledBack");
	assert_string_equal(app_at(AT_BERLIN), "1");
}

static void a_site_that_went_back_to_a_version_keeps_its_hooks(void **state)
{
	(void)state;
	begin_with_backup();
	upgrade(3);
	set_app(4);
	set_app(3);
	restore();
	upgrade(3);
	assert_ready(AT_BERLIN, "3", "");
}

static void a_claim_that_has_grown_is_a_change(void **state)
{
	(void)state;
	begin_with_backup();
	put_claim("1Gi");
	restore();
	put_claim("2Gi");
	assert_contains(recover(RECOVER_DECIDES), "'update','key':'persistentvolumeclaims/");
	assert_contains(site_summary("berlin"), "cannot be expanded");
}

static void a_site_that_joins_during_an_upgrade_runs_its_migration(void **state)
{
	(void)state;
	begin_with_backup();
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	add_rome();
	assert_ready(AT_ROME, "1", "prepare1() patch1(1) migrate2(1) ");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_generated_hook_object_needs_a_decision),
		cmocka_unit_test(replayed_hooks_bring_no_earlier_version),
		cmocka_unit_test(a_site_with_the_final_pods_runs_no_earlier_hook),
		cmocka_unit_test(pods_from_before_the_backup_skip_no_hook),
		cmocka_unit_test(a_failed_hook_runs_again_after_a_decision),
		cmocka_unit_test(an_install_of_a_later_version_runs_no_install_hook),
		cmocka_unit_test(a_decision_does_not_cover_the_objects_of_later_releases),
		cmocka_unit_test(a_decision_outlasts_the_list_of_releases),
		cmocka_unit_test(a_late_site_with_an_earlier_release_skips_no_hook),
		cmocka_unit_test(a_rejected_release_stays_rejected),
		cmocka_unit_test(a_site_that_went_back_to_a_version_keeps_its_hooks),
		cmocka_unit_test(a_claim_that_has_grown_is_a_change),
		cmocka_unit_test(a_site_that_joins_during_an_upgrade_runs_its_migration),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
