/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_replacement.c - a new machine tries what its site had not admitted. */
#include "tests/unit/inspect/policy_server.h"

#define IGNORE ",'failurePolicy':'Ignore'"

#define APPS "/registry/deployments/shop/"

static bool has_control_plane;

static bool lacks_control_plane(void *context)
{
	(void)context;
	return !has_control_plane;
}

static void put_app(struct rig_site *server, const char *key, const char *image)
{
	char spec[64];

	snprintf(spec, sizeof(spec), "'spec':{'image':'%s'}", image);
	store(server, key, "'kind':'Deployment','apiVersion':'apps/v1'", "1", "", spec);
}

static void destroy_machine(void)
{
	part();
	inspect_free(inspects[BERLIN]);
	rig_stop(site);
	rig_remove_folder(site->dir);
	site->watermark_bytes = 0;
}

static void lose_machine(void)
{
	serve();
	destroy_machine();
}

/* The new machine has no control plane yet. */
static void replace_machine(void)
{
	site->config.reveal_keys = transfer == BY_MANY_COMMITS;
	site->config.host.lacks_control_plane = lacks_control_plane;
	has_control_plane = false;
	api.state = API_ABSENT;
	api.is_called = false;
	policy.requests = 0;
	rig_start(site);
	begin_inspect(BERLIN);
	reconnect();
	sweep();
}

static void start_control_plane(void)
{
	has_control_plane = true;
	api.state = API_READY;
	sweep();
	sweep();
}

static void start_site(const char *more)
{
	start_policy(NULL);
	put_map(hub, MAPS "old", "", "bad");
	serve();
	put_webhook(hub, POLICY, "'configmaps','namespaces','deployments','services'", more);
	serve();
}

static void test_only_what_was_admitted_returns_without_a_trial(void **state)
{
	(void)state;
	for (int commits = BY_ONE_COMMIT; commits <= BY_MANY_COMMITS; commits++) {
		start_site("");
		put_map(site, MAPS "own", "", "bad");
		put_app(site, APPS "edited", "good");
		put_app(site, APPS "edited-later", "good");
		put_map(hub, MAPS "denied", "", "bad");
		serve();
		put_app(hub, APPS "edited", "bad");
		lose_machine();
		put_app(hub, APPS "edited-later", "bad");
		put_map(hub, MAPS "later", "", "bad");
		put_map(hub, MAP, "", "good");
		put(SECRET, "");
		transfer = commits;
		replace_machine();
		assert_non_null(rig_get(site, MAPS "old"));
		assert_non_null(rig_get(site, MAPS "own"));
		assert_non_null(rig_get(site, SECRET));
		expect_reason("when the site's control plane runs");
		put_map(hub, MAPS "meanwhile", "", "bad");
		serve();
		has_control_plane = true; /* It has no credential yet. */
		put_map(hub, MAPS "later", LABEL, "bad");
		serve();
		part();
		restart_site();
		reconnect();
		expect_held(6);
		start_control_plane();
		assert_non_null(rig_get(site, MAP));
		expect_reason("no bad things");
		expect_held(5);
		end();
	}
}

static void test_a_second_replacement_knows_as_much_as_the_first(void **state)
{
	(void)state;
	start_site("");
	put_map(hub, MAP, "", "bad");
	for (int i = 0; i < 2; i++) {
		lose_machine();
		replace_machine();
		assert_non_null(rig_get(site, MAPS "old"));
		expect_held(1);
	}
	end();
}

static void test_an_interrupted_replacement_keeps_the_report(void **state)
{
	(void)state;
	for (unsigned steps = 1; steps < 40; steps += 2) {
		start_site("");
		put_map(hub, MAP, "", "bad");
		lose_machine();
		rig_start(site);
		begin_inspect(BERLIN);
		rig.link_count = 0;
		rig_connect(&rig, HUB, BERLIN);
		for (unsigned i = 0; i < steps; i++) {
			rig_step(&rig);
			engine_tick(site->engine);
			engine_tick(hub->engine);
		}
		destroy_machine();
		replace_machine();
		assert_null(rig_get(site, MAP));
		end();
	}
}

static void test_a_denial_stays_while_its_webhook_may_be_skipped(void **state)
{
	(void)state;
	start_site(IGNORE);
	put_map(hub, MAP, "", "bad");
	for (int i = 0; i < 2; i++) {
		lose_machine();
		put_map(hub, numbered(MAPS, (unsigned)i), "", "good");
		replace_machine();
		policy = (struct policy_server){.status = 201, .message = "skipped"};
		start_control_plane();
		assert_non_null(rig_get(site, numbered(MAPS, (unsigned)i)));
		assert_null(rig_get(site, MAP));
		expect_reason("had denied the change before the site was replaced");
	}
	put_map(hub, MAP, "", "good");
	conclude();
}

static void test_a_webhook_that_the_site_has_created_counts(void **state)
{
	(void)state;
	start_policy(NULL);
	put_webhook(site, POLICY, "'configmaps'", "");
	lose_machine();
	put_map(hub, MAP, "", "bad");
	replace_machine();
	assert_null(rig_get(site, MAP));
	end();
}

static void test_a_changed_webhook_judges_and_a_new_one_waits(void **state)
{
	(void)state;
	start_site("");
	lose_machine();
	put("/registry/namespaces/other", "");
	put_webhook(hub, POLICY, "'configmaps'", "");
	put_webhook(hub, POLICY "-chart", "'*'", "");
	put_map(hub, MAP, "", "bad");
	put(SECRET, "");
	replace_machine();
	assert_non_null(rig_get(site, SECRET));
	assert_non_null(rig_get(site, POLICY "-chart"));
	assert_null(rig_get(site, MAP));
	end();
}

static void test_dependents_wait_for_a_changed_workload(void **state)
{
	(void)state;
	start_site("");
	put_app(site, APPS "web", "good");
	put_at(site, SECRET, "Secret", ",\"ownerReferences\":[{\"name\":\"web\",\"uid\":\"1\"}]",
	       "");
	lose_machine();
	put_app(hub, APPS "web", "better");
	replace_machine();
	assert_null(rig_get(site, SECRET));
	api.state = API_READY;
	for (unsigned i = 0; i < 60; i++) {
		rig.now_ms += 1000;
		engine_tick(site->engine);
		do
			assert_int_equal(!rig_get(site, APPS "web"), !rig_get(site, SECRET));
		while (rig_step(&rig) || answer_request());
	}
	assert_non_null(rig_get(site, SECRET));
	conclude();
}

static void test_a_workload_with_an_owner_never_stays_away(void **state)
{
	(void)state;
	start_policy("'pods'");
	put_pod(site, "1", OWNER("set"), CONTAINER, "");
	lose_machine();
	put_pod(hub, "1", OWNER("set") LABEL, CONTAINER, "");
	replace_machine();
	conclude();
}

static void test_other_objects_that_the_site_had_never_stay_away(void **state)
{
	(void)state;
	start_site("");
	put_map(site, MAP, "", "good");
	put_map(hub, MAPS "held", "", "good");
	put_webhook(site, POLICY "-nodes", "'nodes'", "");
	put_at(site, NODES "0", "Node", "", "");
	serve();
	put_map(hub, MAPS "held", "", "bad");
	lose_machine();
	put_map(hub, MAP, LABEL, "good");
	put_at(hub, NODES "0", "Node", LABEL, "");
	replace_machine();
	conclude();
}

static void test_a_restored_site_keeps_its_verdicts_on_edits(void **state)
{
	char backup[sizeof(site->dir) + 8];

	(void)state;
	start_policy(NULL);
	put_map(hub, MAPS "accepted", "", "good");
	put_map(hub, MAPS "denied", "", "good");
	put_webhook(hub, POLICY, "'configmaps'", IGNORE);
	serve();
	part();
	snprintf(backup, sizeof(backup), "%s.backup", site->dir);
	inspect_free(inspects[BERLIN]);
	rig_stop(site);
	rig_copy_folder(site->dir, backup);
	rig_start(site);
	begin_inspect(BERLIN);
	reconnect();
	put_map(site, MAPS "own", "", "good");
	put_map(hub, MAPS "accepted", "", "better");
	put_map(hub, MAPS "denied", "", "bad");
	lose_machine();
	rig_copy_folder(backup, site->dir);
	rig_remove_folder(backup);
	policy = (struct policy_server){.status = 201, .message = "skipped"};
	rig_start(site);
	begin_inspect(BERLIN);
	reconnect();
	sweep();
	assert_int_equal(policy.requests, 0);
	assert_true(shows(site, MAPS "accepted", "better"));
	assert_true(shows(site, MAPS "denied", "good"));
	end();
}

static void test_a_site_that_tries_nothing_is_replaced_without_trials(void **state)
{
	(void)state;
	start_site("");
	api.state = API_ABSENT;
	put_map(site, MAPS "own", "", "good");
	lose_machine();
	put_map(hub, MAP, "", "bad");
	replace_machine();
	conclude();
}

static void test_a_debugger_does_not_return_with_its_pod(void **state)
{
	(void)state;
	start_policy(NULL);
	put_pod(site, "1", "", CONTAINER, "");
	lose_machine();
	put_pod(hub, "1", "", DEBUGGER, "");
	replace_machine();
	assert_null(rig_get(site, POD));
	put_webhook(site, POLICY, "'pods'", "");
	policy.allows_debugging = true;
	start_control_plane();
	assert_int_equal(policy.requests, 1);
	assert_null(strstr(api.body, "ephemeralContainers"));
	conclude();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_what_was_admitted_returns_without_a_trial),
		cmocka_unit_test(test_a_second_replacement_knows_as_much_as_the_first),
		cmocka_unit_test(test_an_interrupted_replacement_keeps_the_report),
		cmocka_unit_test(test_a_denial_stays_while_its_webhook_may_be_skipped),
		cmocka_unit_test(test_a_webhook_that_the_site_has_created_counts),
		cmocka_unit_test(test_a_changed_webhook_judges_and_a_new_one_waits),
		cmocka_unit_test(test_dependents_wait_for_a_changed_workload),
		cmocka_unit_test(test_a_workload_with_an_owner_never_stays_away),
		cmocka_unit_test(test_other_objects_that_the_site_had_never_stay_away),
		cmocka_unit_test(test_a_restored_site_keeps_its_verdicts_on_edits),
		cmocka_unit_test(test_a_site_that_tries_nothing_is_replaced_without_trials),
		cmocka_unit_test(test_a_debugger_does_not_return_with_its_pod),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
