/* SPDX-License-Identifier: Apache-2.0 */
/* test_recovery.c - a restored hub moves no site backwards, and repeats no hook. */
#include "tests/unit/fleet/hub_backup.h"
#include "tests/unit/fleet/wire_objects.h"

#define WEB "services/specs/shop/web"

static int64_t written_at(const char *key)
{
	return hub_find(bytes_of_string(key)).mod_revision;
}

/* Stops before the controller has seen the answer. */
static void step_until_answered(void)
{
	for (int64_t written = written_at(RECEIPT); written == written_at(RECEIPT);)
		pass(1);
	hub_answer(hub_find(BYTES_LITERAL(RECEIPT)));
}

static void put_service(const char *ip, int node_port, const char *affinity)
{
	struct bytes port = MESSAGE(1, STRING(2, "TCP"), workspace_number(&work, 3, 80),
				    workspace_number(&work, 5, node_port));

	hub_put(FLEET_OBJECTS WEB,
		wire_object("v1", "Service", "{\"f:spec\":{}}",
			    MESSAGE(2, port, STRING(3, ip), STRING(7, affinity), STRING(18, ip))));
	pass(SETTLE_S);
}

static void a_withdrawn_release_does_not_return(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(2);
	back_up();
	set_app(1);
	restore();
	assert_string_equal(status("phase"), "NeedsRecovery");
	assert_held(AT_BERLIN, "1");
	assert_false(request("berlin", REQUEST_RESET));
	assert_contains(recover(0),
			"{'sites':['berlin','oslo'],'changes':[{'action':'update','key':'" APP
			"'}]}");
	assert_held(AT_BERLIN, "1");
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "2", "");
}

static void a_site_that_missed_a_withdrawn_release_does_not_get_it(void **state)
{
	(void)state;
	begin_with_backup();
	connect_berlin(false);
	set_app(2);
	back_up();
	set_app(1);
	restore();
	reconnect();
	assert_string_equal(app_at(AT_BERLIN), "1");
	set_app(1);
	assert_string_equal(status("phase"), "Complete");
}

static void a_new_release_does_not_hide_that_a_site_is_ahead(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(2);
	back_up();
	set_app(1);
	restore_without_berlin();
	set_app(3);
	return_berlin();
	assert_held(AT_BERLIN, "1");
}

static void repeated_upgrades_reach_only_the_sites_that_lack_them(void **state)
{
	int64_t written;

	(void)state;
	begin_with_backup();
	upgrade(2);
	connect_berlin(false);
	upgrade(3);
	restore();
	reconnect();
	written = written_at(OSLO APP);
	upgrade(2);
	assert_held(AT_OSLO, "3");
	upgrade(3);
	assert_ready(AT_OSLO, "3", "");
	assert_int_equal(written_at(OSLO APP), written);
	assert_ready(AT_BERLIN, "3", "migrate3(2) patch3(3) ");
	upgrade(3);
	assert_ready(AT_OSLO, "3", "migrate3(3) patch3(3) ");
}

static void a_site_in_the_middle_of_an_upgrade_finishes_it(void **state)
{
	(void)state;
	begin_with_backup();
	finish_hook(put_hook("migrate", 2, "pre-upgrade", "upgrade"));
	restore();
	upgrade(2);
	assert_ready(AT_BERLIN, "2", "patch2(2) ");
}

static void a_hook_that_failed_before_the_restore_is_still_failed(void **state)
{
	(void)state;
	begin_with_backup();
	failing = BERLIN;
	put_hook("migrate", 2, "pre-upgrade", "upgrade");
	pass(SETTLE_S);
	restore();
	put_hook("migrate", 2, "pre-upgrade", "upgrade");
	pass(60);
	assert_contains(site_summary("berlin"), "Failed");
	assert_string_equal(runs[AT_BERLIN], "");
}

static void an_unfinished_lost_delivery_is_finished(void **state)
{
	(void)state;
	begin_with_backup();
	put_app(2);
	put_setting(FLEET_OBJECTS, "b", "2");
	put_setting(FLEET_OBJECTS, "c", "2");
	step_until_answered();
	while (strcmp(app_at(AT_BERLIN), "2") != 0)
		hub_step();
	restore();
	assert_string_equal(field_of(hub_get(BERLIN "configmaps/shop/c"), "data.v"), "1");
	assert_held(AT_BERLIN, "2");
	put_setting(FLEET_OBJECTS, "b", "2");
	put_setting(FLEET_OBJECTS, "c", "2");
	set_app(2);
	assert_ready(AT_BERLIN, "2", "");
	assert_string_equal(field_of(hub_get(BERLIN "configmaps/shop/c"), "data.v"), "2");
}

static void an_answer_in_the_backup_starts_no_delivery(void **state)
{
	(void)state;
	begin_with_backup();
	put_app(2);
	step_until_answered();
	hub.disconnected = BERLIN;
	hub_restart_controller();
	pass(SETTLE_S);
	assert_string_equal(app_at(AT_BERLIN), "1");
	assert_string_equal(app_at(AT_OSLO), "2");
}

static void a_late_site_runs_only_the_hooks_that_are_new(void **state)
{
	(void)state;
	begin_with_backup();
	upgrade(2);
	restore_without_berlin();
	upgrade(2);
	for (int version = 10; version < 10 + REVISION_HISTORY; version++)
		set_app(version);
	upgrade(3);
	return_berlin();
	assert_ready(AT_BERLIN, "3", "migrate3(19) patch3(3) ");
}

static void a_decision_covers_late_sites_but_not_the_next_restore(void **state)
{
	(void)state;
	begin_with_backup();
	put_setting(FLEET_OBJECTS, "b", "random");
	upgrade(2);
	restore_without_berlin();
	upgrade(2);
	assert_held(AT_OSLO, "2");
	assert_contains(recover(RECOVER_DECIDES), "'away':['berlin']");
	assert_ready(AT_OSLO, "2", "");
	return_berlin();
	assert_ready(AT_BERLIN, "2", "");
	assert_contains((const char *)report("berlin", fleet_report_replaced).data, "random");
	back_up();
	upgrade(3);
	restore();
	assert_held(AT_BERLIN, "3");
}

static void a_missed_hook_does_not_bring_the_workloads_of_the_backup(void **state)
{
	const char *hook;

	(void)state;
	begin_with_backup();
	set_app(2);
	restore();
	hook = put_hook("migrate", 3, "pre-upgrade", "upgrade");
	assert_contains(recover(RECOVER_DECIDES), "not been released");
	finish_hook(hook);
	set_app(3);
	assert_contains(recover(RECOVER_DECIDES), "{'action':'run','key':'jobs/shop/migrate'}");
	assert_ready(AT_BERLIN, "3", "migrate3(2) ");
}

static void a_closed_stage_does_not_deliver_what_it_passed_before(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(2);
	restore();
	finish_hook(put_hook("migrate", 3, "pre-upgrade", "upgrade"));
	put_placement("shop", "'siteSelector':{},'stages':[{'name':'all','approval':'Manual'}]");
	set_app(3);
	recover(RECOVER_DECIDES);
	assert_string_equal(app_at(AT_BERLIN), "2");
	assert_true(approve());
	pass(2 * SETTLE_S);
	assert_ready(AT_BERLIN, "3", "migrate3(2) ");
}

static void a_canary_that_is_ahead_passes_only_what_it_has_been_through(void **state)
{
	(void)state;
	begin_with_backup();
	put_site("oslo", "'labels':{'ring':'canary'}", "twin");
	put_placement("shop", "'siteSelector':{},'stages':[{'name':'canary','siteSelector':{'"
			      "matchLabels':{'ring':'canary'}}},{'name':'rest','minReady':0}]");
	connect_berlin(false);
	pass(SETTLE_S);
	back_up();
	upgrade(3);
	upgrade(4);
	restore();
	reconnect();
	upgrade(3);
	assert_ready(AT_BERLIN, "3", "migrate3(1) patch3(3) ");
	put_hook("migrate", 9, "pre-upgrade", "upgrade");
	pass(2 * SETTLE_S);
	assert_string_equal(status("phase"), "NeedsRecovery");
	assert_contains(recover(RECOVER_DECIDES), "hook has not passed");
	assert_string_equal(runs[AT_BERLIN], "migrate3(1) patch3(3) ");
}

static void a_lost_placement_is_installed_again_without_a_change(void **state)
{
	int64_t written;

	(void)state;
	begin_with_helm();
	back_up();
	install(1);
	put_job("once", 1, "'a':'b'", ",'ttlSecondsAfterFinished':0");
	pass(SETTLE_S);
	restore();
	hub_put(FLEET_ROLLOUTS "shop", NO_OBJECT);
	written = written_at(BERLIN APP);
	install(1);
	put_job("once", 1, "'a':'b'", ",'ttlSecondsAfterFinished':0");
	pass(SETTLE_S);
	assert_ready(AT_BERLIN, "1", "");
	assert_int_equal(written_at(BERLIN APP), written);
	put_job("once", 1, "'a':'b'", ",'ttlSecondsAfterFinished':0");
	pass(SETTLE_S);
	assert_ready(AT_BERLIN, "1", "once1(1) ");
}

static void a_site_keeps_the_addresses_of_a_service(void **state)
{
	(void)state;
	begin_with_backup();
	put_service("10.0.0.1", 30001, "None");
	restore();
	put_service("10.0.0.2", 30002, "None");
	assert_ready(AT_BERLIN, "1", "");
	put_service("10.0.0.2", 30002, "ClientIP");
	assert_ready(AT_BERLIN, "1", "");
	assert_string_equal(field_of(hub_get(BERLIN WEB), "spec.sessionAffinity"), "ClientIP");
	assert_string_equal(field_of(hub_get(BERLIN WEB), "spec.clusterIP"), "10.0.0.1");
	assert_contains(json_at(hub_get(BERLIN WEB), "spec.ports"), "30001");
	hub_put(FLEET_OBJECTS WEB "2", hub_get(BERLIN WEB));
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "already uses at the site");
}

static void a_new_receipt_does_not_displace_that_of_the_site(void **state)
{
	const char *uid;

	(void)state;
	begin_with_backup();
	uid = field_of(hub_get(RECEIPT), "metadata.uid");
	connect_berlin(false);
	hub_put(RECEIPT, NO_OBJECT);
	pass(SETTLE_S);
	assert_int_equal(written_at(RECEIPT), 0);
	reconnect();
	assert_string_equal(field_of(hub_get(RECEIPT), "metadata.uid"), uid);
}

/* Returns the value that the site then has. */
static const char *set_currency(const char *value)
{
	put_site("oslo", TEXT("'annotations':{'values.kedge.dev/CUR':'%s'}", value), "twin");
	pass(SETTLE_S);
	return field_of(hub_get(OSLO "configmaps/shop/site"), "data.CUR");
}

static void a_site_keeps_values_that_the_hub_has_lost(void **state)
{
	(void)state;
	begin_with_backup();
	set_currency("LIRA");
	back_up();
	assert_string_equal(set_currency("EUR"), "EUR");
	restore();
	assert_string_equal(set_currency("LIRA"), "EUR");
	assert_string_equal(status("phase"), "NeedsRecovery");
	set_currency("EUR");
	assert_string_equal(set_currency("NOK"), "NOK");
	restore();
	assert_contains(recover(RECOVER_DECIDES), "'key':'configmaps/*/site'");
	assert_string_equal(set_currency("LIRA"), "LIRA");
}

static void a_hold_stops_the_rollout_of_the_backup(void **state)
{
	struct fleet_controller *command = hub_new_controller("");
	char message[FLEET_MESSAGE_BYTES];

	(void)state;
	begin_with_backup();
	connect_berlin(false);
	set_app(2);
	assert_true(fleet_hold(command, NULL, message));
	reconnect();
	assert_string_equal(app_at(AT_BERLIN), "1");
	assert_string_equal(status("phase"), "NeedsRecovery");
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "2", "");
	assert_true(fleet_hold(command, NULL, message));
	set_app(3);
	assert_ready(AT_BERLIN, "3", "");
	put_placement("team", "'siteSelector':{}");
	hub_put(FLEET_OBJECTS "configmaps/team/a", config_map(FLEET_UID, "", "'v':'1'"));
	pass(SETTLE_S);
	put_app(4);
	assert_contains(recover(RECOVER_DECIDES), "1 of 2 Placements");
	fleet_controller_free(command);
}

static void put_stages(const char *canary, const char *rest)
{
	put_site("berlin", "'labels':{'canary':'yes'}", "twin");
	put_placement("shop", TEXT("'siteSelector':{},'stages':[{'name':'canary','siteSelector':{"
				   "'matchLabels':{'canary':'yes'}}%s},{'name':'rest'%s}]",
				   canary, rest));
	pass(SETTLE_S);
}

static void the_deliveries_of_a_decision_follow_the_stages(void **state)
{
	(void)state;
	begin_with_backup();
	put_stages("", "");
	back_up();
	set_app(2);
	pass(SETTLE_S);
	restore();
	put_stages(",'soak':'1m'", ",'approval':'Manual'");
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "1", "");
	assert_string_equal(status("phase"), "Soaking");
	pass(60);
	recover(RECOVER_DECIDES); /* A repetition does not start the soak time again. */
	assert_string_equal(status("phase"), "NeedsApproval");
	assert_contains(site_summary("oslo"), "has not opened the site's stage");
	assert_string_equal(app_at(AT_OSLO), "2");
	assert_true(approve());
	pass(SETTLE_S);
	assert_ready(AT_OSLO, "1", "");
	/* A decision that changes no site needs no second approval. */
	recover(RECOVER_DECIDES);
	assert_string_equal(status("phase"), "Complete");
}

static void the_status_of_a_site_that_is_ahead_is_not_copied(void **state)
{
	const char *web = "deployments/shop/web";

	(void)state;
	begin_with_backup();
	set_app(2);
	for (int site = AT_BERLIN; site <= AT_OSLO; site++)
		hub_put(TEXT("%s%s", registries[site], web),
			object_of("Deployment", SITE_UID, "'generation':1,",
				  "'spec':{'replicas':1},'status':{'observedGeneration':1,"
				  "'updatedReplicas':1,'availableReplicas':1}"));
	restore();
	hub_put(TEXT(FLEET_OBJECTS "%s", web),
		object_of("Deployment", FLEET_UID, "'generation':1,", "'spec':{'paused':true}"));
	pass(2 * SETTLE_S);
	assert_string_equal(status("phase"), "NeedsRecovery");
	assert_string_equal(
		field_of(hub_get(TEXT(FLEET_OBJECTS "%s", web)), "status.availableReplicas"), "");
}

static void a_restored_site_is_updated_again(void **state)
{
	(void)state;
	begin_with_backup();
	set_app(2);
	copy_keys(&backup, BERLIN);
	pass(SETTLE_S);
	assert_ready(AT_BERLIN, "2", "");
}

static void a_nonsense_receipt_stops_only_its_site(void **state)
{
	(void)state;
	begin_with_backup();
	put_placement("shop", "'siteSelector':{}");
	annotate_receipt("kedge.dev/sequence", "999999999999999");
	set_app(2);
	assert_string_equal(status("phase"), "Complete");
	assert_held(AT_BERLIN, "1");
	assert_ready(AT_OSLO, "2", "");
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "2", "");
}

static void an_object_that_returns_before_its_deletion_loses_the_lost_value(void **state)
{
	(void)state;
	begin_with_backup();
	put_setting(FLEET_OBJECTS, "a", "1");
	pass(SETTLE_S);
	back_up();
	put_setting(FLEET_OBJECTS, "a", "lost");
	pass(SETTLE_S);
	restore();
	hub_put(FLEET_OBJECTS SETTINGS, NO_OBJECT);
	pass(SETTLE_S);
	approve();
	close_window();
	pass(SETTLE_S);
	recover(RECOVER_DECIDES);
	assert_string_equal(setting_at(OSLO), "");
	assert_string_equal(setting_at(BERLIN), "lost");
	put_setting(FLEET_OBJECTS, "a", "1");
	pass(SETTLE_S);
	connect_berlin(true); /* This also removes the window. */
	pass(SETTLE_S);
	assert_string_equal(setting_at(BERLIN), "1");
	assert_contains(site_summary("berlin"), "Ready");
}

static void a_trail_that_an_older_hub_did_not_extend_is_ignored(void **state)
{
	(void)state;
	begin_with_backup();
	upgrade(2);
	annotate_receipt("kedge.dev/revision", "abcdef0123");
	restore();
	upgrade(2);
	assert_held(AT_BERLIN, "2");
	recover(RECOVER_DECIDES);
	assert_ready(AT_BERLIN, "2", "");
}

static void a_skipped_site_that_is_ahead_lowers_min_ready_only_once(void **state)
{
	(void)state;
	begin_with_backup();
	put_site("oslo", "'annotations':{'kedge.dev/window':'at night'}", "twin");
	put_placement("shop", "'siteSelector':{},'stages':[{'name':'all','minReady':'100%'}]");
	pass(SETTLE_S);
	back_up();
	set_app(2);
	restore();
	connect_berlin(false);
	set_app(3);
	assert_true(approve_as(APPROVE_SKIP_AWAY));
	pass(SETTLE_S);
	assert_string_equal(app_at(AT_OSLO), "1");
	assert_contains((const char *)hub_get(SHOP).data, "\"phase\":\"NeedsSites\"");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_withdrawn_release_does_not_return),
		cmocka_unit_test(a_site_that_missed_a_withdrawn_release_does_not_get_it),
		cmocka_unit_test(a_new_release_does_not_hide_that_a_site_is_ahead),
		cmocka_unit_test(repeated_upgrades_reach_only_the_sites_that_lack_them),
		cmocka_unit_test(a_site_in_the_middle_of_an_upgrade_finishes_it),
		cmocka_unit_test(a_hook_that_failed_before_the_restore_is_still_failed),
		cmocka_unit_test(an_unfinished_lost_delivery_is_finished),
		cmocka_unit_test(an_answer_in_the_backup_starts_no_delivery),
		cmocka_unit_test(a_late_site_runs_only_the_hooks_that_are_new),
		cmocka_unit_test(a_decision_covers_late_sites_but_not_the_next_restore),
		cmocka_unit_test(a_missed_hook_does_not_bring_the_workloads_of_the_backup),
		cmocka_unit_test(a_closed_stage_does_not_deliver_what_it_passed_before),
		cmocka_unit_test(a_canary_that_is_ahead_passes_only_what_it_has_been_through),
		cmocka_unit_test(a_lost_placement_is_installed_again_without_a_change),
		cmocka_unit_test(a_site_keeps_the_addresses_of_a_service),
		cmocka_unit_test(a_new_receipt_does_not_displace_that_of_the_site),
		cmocka_unit_test(a_site_keeps_values_that_the_hub_has_lost),
		cmocka_unit_test(a_hold_stops_the_rollout_of_the_backup),
		cmocka_unit_test(the_deliveries_of_a_decision_follow_the_stages),
		cmocka_unit_test(the_status_of_a_site_that_is_ahead_is_not_copied),
		cmocka_unit_test(a_restored_site_is_updated_again),
		cmocka_unit_test(a_nonsense_receipt_stops_only_its_site),
		cmocka_unit_test(an_object_that_returns_before_its_deletion_loses_the_lost_value),
		cmocka_unit_test(a_trail_that_an_older_hub_did_not_extend_is_ignored),
		cmocka_unit_test(a_skipped_site_that_is_ahead_lowers_min_ready_only_once),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
