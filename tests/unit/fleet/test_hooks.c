/* SPDX-License-Identifier: Apache-2.0 */
/* test_hooks.c - the results of Jobs, and Helm's hooks at connected, late and returning sites. */
#include "sync/fleet/helm/hook_log.h"
#include "tests/unit/fleet/helm_app.h"

static void a_failed_job_stays_failed_until_it_has_run_again(void **state)
{
	(void)state;
	begin_with_helm();
	failing = BERLIN;
	put_job("once", 1, "'a':'b'", ",'ttlSecondsAfterFinished':0");
	pass(60);
	assert_contains(site_summary("berlin"), "Failed");
	assert_contains(site_summary("oslo"), "Ready");
	assert_int_equal(hub_get(OSLO "jobs/shop/once").size, 0);
	hub_put(BERLIN "jobs/shop/once", NO_OBJECT);
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "Failed");
	failing = "";
	assert_true(request("berlin", REQUEST_RESET));
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "Ready");
	assert_string_equal(runs[AT_BERLIN], "once1() once1() ");
}

static void a_returning_site_runs_the_upgrade_hooks_in_order(void **state)
{
	(void)state;
	install_and_disconnect();
	upgrade(2);
	upgrade(3);
	reconnect();
	assert_string_equal(runs[AT_BERLIN], "migrate2(1) patch2(2) migrate3(2) patch3(3) ");
	assert_contains(site_summary("berlin"), "Ready");
}

static void a_hook_is_replayed_even_if_nothing_else_has_changed(void **state)
{
	(void)state;
	install_and_disconnect();
	finish_hook(put_hook("check", 2, "pre-upgrade", "upgrade"));
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "Away");
	reconnect();
	assert_string_equal(runs[AT_BERLIN], "check2(1) ");
}

static void a_failed_hook_holds_its_site_until_it_succeeds_or_is_skipped(void **state)
{
	(void)state;
	install_and_disconnect();
	upgrade(2);
	failing = BERLIN;
	reconnect();
	assert_contains(site_summary("berlin"), "Failed: jobs/shop/migrate");
	assert_true(request("berlin", REQUEST_RESET));
	pass(SETTLE_S);
	assert_string_equal(app_at(AT_BERLIN), "1");
	assert_true(request("berlin", REQUEST_SKIP_HOOKS));
	pass(SETTLE_S);
	assert_string_equal(runs[AT_BERLIN], "migrate2(1) migrate2(1) ");
	assert_string_equal(app_at(AT_BERLIN), "2");
	assert_contains(site_summary("berlin"), "Ready");
}

static void a_new_site_runs_only_the_install_hooks_and_only_once(void **state)
{
	(void)state;
	install_and_disconnect();
	upgrade(2);
	upgrade(3);
	add_rome();
	assert_string_equal(runs[AT_ROME], "prepare1() patch3(3) ");
	assert_true(request("rome", REQUEST_RESET));
	pass(SETTLE_S);
	/* The site is restored to a time before its first delivery. */
	for (size_t i = hub.count; i--;)
		if (key_starts_with(hub.kvs[i].key, ROME))
			hub_put((const char *)hub.kvs[i].key.data, NO_OBJECT);
	add_rome();
	assert_string_equal(runs[AT_ROME], "prepare1() patch3(3) ");
	assert_string_equal(app_at(AT_ROME), "3");
	hub_put(FLEET_OBJECTS SITE_CARDS "rome", NO_OBJECT);
	assert_int_not_equal(hub_get(FLEET_INSTALLED "shop/rome").size, 0);
	pass(150);
	assert_int_equal(hub_get(FLEET_INSTALLED "shop/rome").size, 0);
}

static void a_new_site_that_has_the_release_runs_no_install_hook(void **state)
{
	(void)state;
	install_and_disconnect();
	hub_put(ROME APP, hub_get(OSLO APP));
	add_rome();
	assert_string_equal(runs[AT_ROME], "");
}

static void one_approval_covers_the_delete_hook_and_the_uninstall_at_all_sites(void **state)
{
	(void)state;
	install_and_disconnect();
	uninstall();
	reconnect();
	add_rome();
	assert_string_equal(runs[AT_BERLIN], "wipe1(1) ");
	assert_string_equal(app_at(AT_BERLIN), "");
	assert_string_equal(runs[AT_ROME], "");
	install(2);
	hub_put(FLEET_OBJECTS APP, NO_OBJECT);
	assert_string_equal(settle(), "NeedsApproval");
}

static void a_site_that_missed_an_uninstall_and_a_reinstall_keeps_its_objects(void **state)
{
	const char *uid;

	(void)state;
	install_and_disconnect();
	uid = field_of(hub_get(BERLIN APP), "metadata.uid");
	uninstall();
	install(2);
	reconnect();
	assert_string_equal(runs[AT_BERLIN], "");
	assert_string_equal(app_at(AT_BERLIN), "2");
	assert_string_equal(field_of(hub_get(BERLIN APP), "metadata.uid"), uid);
}

static void a_site_that_missed_too_many_hooks_is_blocked_and_a_new_one_is_not(void **state)
{
	(void)state;
	install_and_disconnect();
	for (int i = 0; i <= HOOK_LOG_MAX / 2; i++)
		upgrade(2);
	reconnect();
	assert_contains(site_summary("berlin"), "Blocked: The site has missed Helm hooks");
	assert_string_equal(app_at(AT_BERLIN), "1");
	add_rome();
	assert_string_equal(runs[AT_ROME], "prepare1() patch2(2) ");
	assert_true(request("berlin", REQUEST_SKIP_HOOKS));
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "Ready");
}

static void the_hooks_of_a_site_do_not_depend_on_when_it_was_connected(void **state)
{
	const char *seeds = getenv("HOOK_SEEDS");

	(void)state;
	for (unsigned seed = 1; seed <= (seeds ? strtoul(seeds, NULL, 10) : 10); seed++) {
		begin_with_helm();
		put_placement("shop", "'siteSelector':{},'progressDeadline':'5s','stages':[{'name':"
				      "'all','maxFailed':1}]");
		chaos = seed;
		install(1);
		for (int version = 2; version < 5; version++)
			upgrade(version);
		chaos = 0;
		reconnect();
		if (strcmp(runs[AT_BERLIN], runs[AT_OSLO]) != 0 ||
		    strcmp(status("sites.ready"), "2") != 0)
			fail_msg("seed %u: berlin ran %s, oslo ran %s", seed, runs[AT_BERLIN],
				 runs[AT_OSLO]);
	}
}

/* `helm template` prints such a hook, and release 0.4.0 delivered those that Helm left behind. */
static void a_delete_hook_without_an_operation_runs_only_when_it_is_approved(void **state)
{
	(void)state;
	begin_with_helm();
	hub_put(RECORD, NO_OBJECT);
	put_job("wipe", 1, "'helm.sh/hook':'pre-delete'", ",'ttlSecondsAfterFinished':0");
	assert_string_equal(settle(), "NeedsApproval");
	assert_true(approve());
	pass(SETTLE_S);
	assert_true(request("oslo", REQUEST_RESET));
	add_rome();
	assert_string_equal(runs[AT_OSLO], "wipe1() ");
	assert_string_equal(runs[AT_ROME], "");
}

static void a_returning_site_does_not_run_a_delete_hook_that_was_withdrawn(void **state)
{
	const char *key;

	(void)state;
	install_and_disconnect();
	put_placement("shop", "'siteSelector':{},'stages':[{'name':'all','approval':'Manual','"
			      "siteSelector':{}},{'name':'last','approval':'Manual'}]");
	key = put_hook("wipe", 1, "pre-delete", "delete");
	for (int i = 0; i < 2; i++) {
		assert_string_equal(settle(), "NeedsApproval");
		assert_true(approve());
	}
	pass(SETTLE_S);
	assert_contains(runs[AT_OSLO], "wipe1");
	hub_put(key, NO_OBJECT);
	put_setting(FLEET_OBJECTS, "b", "2");
	pass(SETTLE_S);
	reconnect();
	assert_string_equal(runs[AT_BERLIN], "");
}

static void make_ready(const char *registry)
{
	const char *key = TEXT("%sdeployments/shop/web", registry);
	struct bytes value = hub_get(key);

	assert_int_not_equal(value.size, 0);
	hub_put(key,
		JSON("%.*s,'status':{'observedGeneration':1}}", (int)value.size - 1, value.data));
	pass(SETTLE_S);
}

static void a_missed_hook_waits_for_the_workloads_if_helm_did(void **state)
{
	(void)state;
	install_and_disconnect();
	hub_put(FLEET_OBJECTS "deployments/shop/web",
		object_of("Deployment", new_uid(),
			  "'annotations':{'meta.helm.sh/release-name':'app'},'generation':1,",
			  "'spec':{'replicas':0}"));
	pass(SETTLE_S);
	make_ready(OSLO);
	finish_hook(put_hook("patch", 2, "post-install,post-upgrade", "upgrade"));
	pass(SETTLE_S);
	put_site("rome", "", "twin");
	reconnect();
	assert_string_equal(runs[AT_BERLIN], "");
	assert_string_equal(runs[AT_ROME], "prepare1() ");
	make_ready(BERLIN);
	assert_string_equal(runs[AT_BERLIN], "patch2(1) ");
	pass(HOOK_S_MAX); /* The workload may need the hook, so the wait ends at the deadline. */
	assert_string_equal(runs[AT_ROME], "prepare1() patch2(1) ");
}

/* The same happens to a hook that release 0.4.0 delivered, when it gets its annotation. */
static void a_new_annotation_neither_deletes_nor_repeats_a_hook(void **state)
{
	const char *key = FLEET_OBJECTS "jobs/shop/migrate", *before;
	struct stored_object job;
	struct stored_edit edit;

	(void)state;
	install_and_disconnect();
	upgrade(2);
	before = runs[AT_OSLO];
	assert_true(stored_open(&work, hub_get(key), &job));
	edit = stored_edit_copy(&work, &job);
	stored_edit_annotate(&edit, "a", BYTES_LITERAL("b"));
	hub_put(key, stored_edit_finish(&edit));
	pass(SETTLE_S);
	assert_string_equal(field_of(hub_get(OSLO "jobs/shop/migrate"), "metadata.annotations.a"),
			    "b");
	assert_string_equal(runs[AT_OSLO], before);
}

static void an_installation_ignores_the_window_but_an_upgrade_does_not(void **state)
{
	(void)state;
	begin_with_helm();
	hub_put(FLEET_OBJECTS "kedge.dev/sites/berlin", NO_OBJECT);
	install(1);
	for (size_t i = hub.count; i--;)
		if (key_starts_with(hub.kvs[i].key, BERLIN))
			hub_put((const char *)hub.kvs[i].key.data, NO_OBJECT);
	close_window();
	pass(6 * SETTLE_S);
	assert_string_equal(runs[AT_BERLIN], "prepare1() patch1(1) ");
	put_hook("migrate", 2, "pre-upgrade", "upgrade");
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "Scheduled");
	assert_true(approve_as(APPROVE_NOW));
	finish_hook(FLEET_OBJECTS "jobs/shop/migrate");
	hub.now_ms += 3600000;
	put_app(2);
	pass(SETTLE_S);
	assert_string_equal(app_at(AT_BERLIN), "2");
}

static void missed_hooks_that_have_begun_are_finished_after_the_window(void **state)
{
	(void)state;
	install_and_disconnect();
	upgrade(2);
	connect_berlin(true);
	for (int i = 0; i < HOOK_S_MAX && !runs[AT_BERLIN][0]; i++)
		pass(1);
	close_window();
	pass(6 * SETTLE_S);
	assert_string_equal(runs[AT_BERLIN], "migrate2(1) patch2(2) ");
	assert_contains(site_summary("berlin"), "Ready");
}

static void a_site_with_a_window_runs_no_migration_that_helm_has_given_up(void **state)
{
	(void)state;
	begin_with_helm();
	install(1);
	runs[AT_BERLIN] = "";
	close_window();
	put_hook("migrate", 2, "pre-upgrade", "upgrade");
	pass(SETTLE_S);
	hub_put(RECORD, object_of("Secret", FLEET_UID,
				  "'labels':{'name':'app','owner':'helm','status':'failed'},",
				  "'type':'helm.sh/release.v1'"));
	put_placement("shop",
		      "'siteSelector':{},'stages':[{'name':'all','maxFailed':1,'minReady':2}]");
	assert_true(approve_as(APPROVE_NOW));
	pass(SETTLE_S);
	assert_contains(site_summary("berlin"), "Helm no longer waits");
	put_site("berlin", "", "twin");
	hub_restart_controller();
	pass(SETTLE_S);
	assert_string_equal(runs[AT_BERLIN], "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_annotation_neither_deletes_nor_repeats_a_hook),
		cmocka_unit_test(a_missed_hook_waits_for_the_workloads_if_helm_did),
		cmocka_unit_test(a_delete_hook_without_an_operation_runs_only_when_it_is_approved),
		cmocka_unit_test(a_returning_site_does_not_run_a_delete_hook_that_was_withdrawn),
		cmocka_unit_test(a_failed_job_stays_failed_until_it_has_run_again),
		cmocka_unit_test(a_returning_site_runs_the_upgrade_hooks_in_order),
		cmocka_unit_test(a_hook_is_replayed_even_if_nothing_else_has_changed),
		cmocka_unit_test(a_failed_hook_holds_its_site_until_it_succeeds_or_is_skipped),
		cmocka_unit_test(a_new_site_runs_only_the_install_hooks_and_only_once),
		cmocka_unit_test(a_new_site_that_has_the_release_runs_no_install_hook),
		cmocka_unit_test(
			one_approval_covers_the_delete_hook_and_the_uninstall_at_all_sites),
		cmocka_unit_test(a_site_that_missed_an_uninstall_and_a_reinstall_keeps_its_objects),
		cmocka_unit_test(a_site_that_missed_too_many_hooks_is_blocked_and_a_new_one_is_not),
		cmocka_unit_test(the_hooks_of_a_site_do_not_depend_on_when_it_was_connected),
		cmocka_unit_test(an_installation_ignores_the_window_but_an_upgrade_does_not),
		cmocka_unit_test(missed_hooks_that_have_begun_are_finished_after_the_window),
		cmocka_unit_test(a_site_with_a_window_runs_no_migration_that_helm_has_given_up),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
