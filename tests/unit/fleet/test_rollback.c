/* SPDX-License-Identifier: Apache-2.0 */
/* test_rollback.c - the return of a failed site to its last good revision. */
#include "sync/fleet/objects/object_kind.h"
#include "tests/unit/fleet/web.h"

static void fail_release(void)
{
	put_stages("", ROLL_BACK);
	release("bad");
	pass(UNDONE_S);
}

static void assert_refused(const char *reason)
{
	assert_berlin("Failed");
	assert_true(has_image(BERLIN WEB, "bad"));
	assert_berlin(reason);
}

static void put_job(const char *metadata)
{
	hub_put(FLEET_OBJECTS "jobs/shop/migrate",
		JSON("{'apiVersion':'batch/"
		     "v1','kind':'Job','metadata':{%s'name':'migrate','uid':'%s'},'spec':{}}",
		     metadata, new_uid()));
	pass(SETTLE_S);
}

static void complete_job(const char *key)
{
	struct bytes job = hub_get(key);

	assert_true(job.size);
	hub_put(key, JSON("%.*s,'status':{'conditions':[{'status':'True','type':'Complete'}]}}",
			  (int)job.size - 1, job.data));
	pass(SETTLE_S);
}

static void nothing_is_rolled_back_by_default(void **state)
{
	(void)state;
	release("bad");
	pass(2 * UNDONE_S);
	assert_refused("within the progress deadline");
}

static void a_rollback_deletes_nothing_and_keeps_the_stage_halted(void **state)
{
	(void)state;
	put_workload(EXTRA, "bad", "");
	fail_release();
	leap(600);
	hub_restart_controller();
	leap(600);
	assert_berlin("RolledBack");
	assert_berlin("deployments/shop/extra was not ready");
	assert_string_equal(status("phase"), "Halted");
	assert_string_equal(status("sites.failed"), "1");
	assert_string_equal(status("sitesRolledBack"), "1");
	assert_true(has_image(BERLIN WEB, "1") && has_image(BERLIN EXTRA, "bad") &&
		    has_image(OSLO WEB, "1"));
	put_workload(EXTRA, "2", "");
	release("2");
	pass(SETTLE_S);
	assert_string_equal(status("phase"), "Complete");
}

static void report_hold(enum receipt_hold hold)
{
	struct bytes value = hub_get(BERLIN RECEIPT_KEYS "shop");
	struct receipt receipt;

	assert_true(receipt_read(&work, value, &receipt));
	receipt.hold = hold;
	hub_put(BERLIN RECEIPT_KEYS "shop", receipt_write_check(&work, &receipt, value));
}

static void only_a_hold_of_the_placement_itself_delays_a_rollback(void **state)
{
	(void)state;
	put_stages("", ROLL_BACK);
	release("bad");
	report_hold(HOLD_OWN);
	pass(2 * UNDONE_S);
	assert_refused("Failed: The site holds changes of this Placement. See");
	assert_berlin("waits, because the site holds");
	report_hold(HOLD_UNATTRIBUTED);
	pass(UNDONE_S);
	assert_true(has_image(BERLIN WEB, "1"));
}

static void put_hook_setting(const char *name, const char *events, const char *value)
{
	hub_put(TEXT(FLEET_OBJECTS "configmaps/shop/%s", name),
		config_map(new_uid(), TEXT("'annotations':{'helm.sh/hook':'%s'},", events),
			   TEXT("'v':'%s'", value)));
}

static void a_rollback_restores_configuration_that_is_a_hook(void **state)
{
	(void)state;
	put_hook_setting("hooked", "pre-install,pre-upgrade", "1");
	put_stages("", ROLL_BACK);
	pass(2 * SETTLE_S);
	put_hook_setting("hooked", "pre-install,pre-upgrade", "2");
	release("bad");
	assert_string_equal(field_of(hub_get(BERLIN "configmaps/shop/hooked"), "data.v"), "2");
	pass(UNDONE_S);
	assert_berlin("RolledBack");
	assert_string_equal(field_of(hub_get(BERLIN "configmaps/shop/hooked"), "data.v"), "1");
}

static void an_open_stage_does_not_try_again(void **state)
{
	(void)state;
	fail_release();
	put_stages(",'maxFailed':1", ROLL_BACK);
	pass(SETTLE_S);
	assert_berlin("RolledBack");
	assert_true(has_image(BERLIN WEB, "1"));
}

static void a_reset_tries_again_once(void **state)
{
	(void)state;
	fail_release();
	assert_true(request("berlin", REQUEST_RESET));
	pass(SETTLE_S);
	assert_true(has_image(BERLIN WEB, "bad"));
	pass(UNDONE_S);
	assert_berlin("RolledBack");
}

static void reverting_the_manifests_ends_the_halt(void **state)
{
	(void)state;
	fail_release();
	release("1");
	assert_string_equal(status("phase"), "Complete");
	put_canary(false);
	release("2");
	assert_berlin("Away");
	put_canary(true);
	fail_release();
	assert_berlin("RolledBack");
}

static void a_site_whose_good_revision_fails_too_is_failed(void **state)
{
	(void)state;
	is_berlin_down = true;
	fail_release();
	assert_berlin("is returning");
	pass(UNDONE_S);
	assert_berlin("Failed");
	assert_berlin("has failed too");
	assert_true(has_image(BERLIN WEB, "1"));
}

static void a_failure_days_later_is_not_undone_even_if_the_stage_has_not_passed(void **state)
{
	(void)state;
	put_site("oslo", "'labels':{'canary':'yes'},'annotations':{'kedge.dev/window':'never'}",
		 "twin");
	put_stages(",'soak':'5m','minReady':2", ROLL_BACK);
	release("2");
	leap(200000);
	is_berlin_down = true;
	run_deployment(BERLIN WEB, true);
	hub_restart_controller();
	pass(2 * UNDONE_S);
	assert_berlin("it has been ready with this revision");
	assert_true(has_image(BERLIN WEB, "2"));
}

static void a_late_arrival_gets_the_whole_deadline(void **state)
{
	(void)state;
	put_stages("", ROLL_BACK);
	release_into_twin("bad");
	put_canary(false);
	leap(3600);
	put_canary(true);
	pass(DEADLINE_S - 10);
	assert_refused("is pending");
	pass(2 * SETTLE_S);
	assert_berlin("RolledBack");
}

static void a_workload_with_storage_is_not_rolled_back(void **state)
{
	(void)state;
	for (int i = 0; i < 2; i++) {
		begin_web(NULL);
		put_workload(EXTRA, "1",
			     TEXT(",'volumes':[{'name':'data','%s':{}}]",
				  i ? "hostPath" : "persistentVolumeClaim"));
		fail_release();
		assert_refused("added deployments/shop/extra, which mounts persistent storage");
	}
}

static void put_database(const char *key, int label, int version)
{
	hub_put(TEXT(FLEET_OBJECTS "%s", key),
		object_of("Database", FLEET_UID, TEXT("'labels':{'chart':'%d'},", label),
			  TEXT("'spec':{'replicas':%d}", version)));
}

static void only_the_content_of_a_stateful_object_prevents_a_rollback(void **state)
{
	(void)state;
	put_database("statefulsets/shop/db", 1, 1);
	pass(2 * SETTLE_S);
	put_database("statefulsets/shop/db", 2, 1);
	fail_release();
	assert_berlin("RolledBack");
	put_database("statefulsets/shop/db", 3, 2);
	fail_release();
	assert_refused("changed statefulsets/shop/db");
}

static void a_job_of_a_release_in_between_prevents_a_rollback(void **state)
{
	(void)state;
	put_job("");
	hub_put(FLEET_OBJECTS "jobs/shop/migrate", NO_OBJECT);
	release("bad");
	assert_true(approve());
	fail_release();
	assert_refused("ran jobs/shop/migrate");
}

static void a_pre_upgrade_hook_that_has_passed_prevents_a_rollback(void **state)
{
	(void)state;
	put_stages("", ROLL_BACK);
	hub_put(FLEET_OBJECTS "secrets/shop/sh.helm.release.v1.app.v1",
		object_of("Secret", FLEET_UID, "'labels':{'name':'app','owner':'helm'},",
			  "'type':'helm.sh/release.v1'"));
	put_job("'annotations':{'helm.sh/hook':'pre-upgrade','kedge.dev/hook':'upgrade app "
		"migrate'},");
	complete_job(BERLIN "jobs/shop/migrate");
	complete_job(OSLO "jobs/shop/migrate");
	hub_put(FLEET_OBJECTS "jobs/shop/migrate", NO_OBJECT);
	pass(2 * SETTLE_S);
	assert_string_equal(status("phase"), "Complete");
	fail_release();
	assert_refused("ran jobs/shop/migrate");
}

static void annotate_receipt(const char *name, const char *value)
{
	struct stored_object object;
	struct stored_edit edit;

	stored_open(&work, hub_get(BERLIN RECEIPT_KEYS "shop"), &object);
	edit = stored_edit_copy(&work, &object);
	stored_edit_annotate(&edit, name, bytes_of_string(value));
	hub_put(BERLIN RECEIPT_KEYS "shop", stored_edit_finish(&edit));
}

/* A stored receipt has such notes if release 0.5.0 made its last delivery. */
static void the_good_revision_of_an_earlier_delivery_does_not_count(void **state)
{
	(void)state;
	release("bad");
	annotate_receipt("kedge.dev/noted-generation", "1");
	fail_release();
	assert_refused("knows no earlier revision");
}

static void a_job_that_was_released_before_the_workloads_prevents_one_rollback(void **state)
{
	(void)state;
	put_job("");
	complete_job(BERLIN "jobs/shop/migrate");
	complete_job(OSLO "jobs/shop/migrate");
	fail_release();
	assert_refused("ran jobs/shop/migrate");
	release("2");
	fail_release();
	assert_berlin("RolledBack");
}

static void a_custom_resource_prevents_a_rollback(void **state)
{
	(void)state;
	hub_put(BERLIN KEYS_OF_DEFINITIONS "databases.example.com",
		object_of("CustomResourceDefinition", SITE_UID, "",
			  "'spec':{'versions':[{'name':'v1','served':true,'storage':true}]}"));
	hub_put(FLEET_OBJECTS "example.com/databases/shop/db",
		JSON("{'apiVersion':'example.com/"
		     "v1','kind':'Database','metadata':{'name':'db','uid':'%s'}}",
		     FLEET_UID));
	fail_release();
	assert_refused("added example.com/databases/shop/db");
}

static void put_single_stage(const char *fields)
{
	put_placement("shop", TEXT("'siteSelector':{},'progressDeadline':'%ds'" ROLL_BACK
				   ",'stages':[{'name':'all','maxFailed':1%s}]",
				   DEADLINE_S, fields));
}

static void report_failure(const char *key)
{
	json_t *object = stored_json_parse(hub_get(key));

	json_object_set_new(json_object_get(object, "status"), "conditions",
			    json_pack("[{ss ss ss}]", "type", "Progressing", "status", "False",
				      "reason", "ProgressDeadlineExceeded"));
	hub_put(key, stored_json_print(&work, object));
	json_decref(object);
}

/* The site gets the passed revision first, because the hook that it has missed follows that one. */
static void a_rollback_on_the_way_to_a_release_rejects_that_release(void **state)
{
	(void)state;
	put_single_stage("");
	hub_put(FLEET_OBJECTS "secrets/shop/sh.helm.release.v1.app.v1",
		object_of("Secret", FLEET_UID, "'labels':{'name':'app','owner':'helm'},",
			  "'type':'helm.sh/release.v1'"));
	pass(2 * SETTLE_S);
	put_canary(false);
	release("2");
	put_job("'annotations':{'helm.sh/hook':'post-upgrade','kedge.dev/hook':'upgrade app "
		"migrate'},");
	complete_job(OSLO "jobs/shop/migrate");
	hub_put(FLEET_OBJECTS "jobs/shop/migrate", NO_OBJECT);
	pass(2 * SETTLE_S);
	put_single_stage(",'soak':'1h'");
	put_setting(FLEET_OBJECTS, "a", "2");
	pass(SETTLE_S);

	is_berlin_down = true;
	put_canary(true);
	pass(SETTLE_S);
	assert_true(has_image(BERLIN WEB, "2"));
	report_failure(BERLIN WEB);
	for (int i = 0; !has_image(BERLIN WEB, "1"); i++) {
		if (i == UNDONE_S)
			fail_msg("berlin is not rolled back: %s", site_summary("berlin"));
		hub_run(1);
	}
	is_berlin_down = false;
	pass(SETTLE_S);
	assert_true(has_image(BERLIN WEB, "1"));
	assert_berlin("RolledBack");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(nothing_is_rolled_back_by_default, begin_web),
		cmocka_unit_test_setup(a_rollback_deletes_nothing_and_keeps_the_stage_halted,
				       begin_web),
		cmocka_unit_test_setup(only_a_hold_of_the_placement_itself_delays_a_rollback,
				       begin_web),
		cmocka_unit_test_setup(a_rollback_restores_configuration_that_is_a_hook, begin_web),
		cmocka_unit_test_setup(an_open_stage_does_not_try_again, begin_web),
		cmocka_unit_test_setup(a_reset_tries_again_once, begin_web),
		cmocka_unit_test_setup(reverting_the_manifests_ends_the_halt, begin_web),
		cmocka_unit_test_setup(a_site_whose_good_revision_fails_too_is_failed, begin_web),
		cmocka_unit_test_setup(
			a_failure_days_later_is_not_undone_even_if_the_stage_has_not_passed,
			begin_web),
		cmocka_unit_test_setup(a_late_arrival_gets_the_whole_deadline, begin_web),
		cmocka_unit_test_setup(a_workload_with_storage_is_not_rolled_back, begin_web),
		cmocka_unit_test_setup(only_the_content_of_a_stateful_object_prevents_a_rollback,
				       begin_web),
		cmocka_unit_test_setup(a_job_of_a_release_in_between_prevents_a_rollback,
				       begin_web),
		cmocka_unit_test_setup(a_pre_upgrade_hook_that_has_passed_prevents_a_rollback,
				       begin_web),
		cmocka_unit_test_setup(the_good_revision_of_an_earlier_delivery_does_not_count,
				       begin_web),
		cmocka_unit_test_setup(
			a_job_that_was_released_before_the_workloads_prevents_one_rollback,
			begin_web),
		cmocka_unit_test_setup(a_custom_resource_prevents_a_rollback, begin_web),
		cmocka_unit_test_setup(a_rollback_on_the_way_to_a_release_rejects_that_release,
				       begin_web),
	};

	return cmocka_run_group_tests(tests, objects_setup, teardown);
}
