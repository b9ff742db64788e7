/* SPDX-License-Identifier: Apache-2.0 */
/* A site combines its edit with that of its twin through its API server. */
#include "sync/core/engine/combine/combiner.h"
#include "tests/unit/inspect/edited_web.h"

static void wait_ms(int64_t ms)
{
	rig.now_ms += ms;
	settle();
}

static bool is_in_sync(void)
{
	struct peer_status peer;

	rig_connect(&rig, HUB, BERLIN);
	settle();
	engine_peer_status(rig.links[rig.links[0].from != site].peer, &peer);
	part();
	rig.link_count = 0;
	return peer.is_even;
}

/* --- combinations ----------------------------------------------------------------------------- */

static void test_the_site_shows_its_own_edit_until_the_combination(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++)
		for (size_t creator = 0; creator < 2; creator++) {
			edit_apart("{}", &rig.sites[creator]);
			restart_site();
			deliver();
			restart_site();
			assert_false(is_in_sync());
			assert_true(shows(site, WEB, "paused") && shows(site, WEB, "app:1"));
			expect_held(0);
			assert_int_equal(count_listed(BERLIN), 1);
			ask(BERLIN, "pending reject --all");
			serve_api();
			assert_non_null(strstr(api.path, "/api/v1/namespaces/shop/events"));
			assert_true(shows(site, WEB, "\"generation\":4"));
			assert_int_equal(site->notices[NOTICE_SIBLINGS], 0);
			assert_true(is_in_sync());
			assert_int_equal(api.events, 1);
			expect_combined();
		}
}

static void test_a_write_of_the_site_meanwhile_is_combined_too(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_apart("{}", hub);
	deliver();
	assert_true(answer_api());
	rig_settle(&rig);
	assert_non_null(strstr(api.path, "/apis/apps/v1/namespaces/shop/deployments/web?"));
	put_web(site, "", "app:1", PAUSED ",\"minReadySeconds\":5");
	serve_api();
	assert_true(shows(site, WEB, "minReadySeconds"));
	expect_combined();
}

#define READY ",\"minReadySeconds\":5"

static void expect_three_edits(void)
{
	serve_api();
	deliver();
	assert_true(shows(hub, WEB, "app:2") && shows(hub, WEB, "paused") &&
		    shows(hub, WEB, "minReadySeconds"));
	assert_int_equal(count_open(site) + count_open(hub), 0);
	rig_connect(&rig, HUB, BERLIN);
	for (unsigned i = 0; i < 4; i++) /* The tables of lost edits follow the objects. */
		run();
	part();
	rig.link_count = 0;
	expect_no_lost_edit();
	finish();
}

/* The twin's client starts from the version that has won there. */
static void edit_again_in_twin(size_t creator)
{
	put_web(hub, "", creator == HUB ? "app:2" : "app:1", creator == HUB ? READY : PAUSED READY);
	deliver();
}

static void test_a_write_of_the_twin_meanwhile_is_combined_too(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++)
		for (size_t creator = 0; creator < 2; creator++) {
			edit_apart("{}", &rig.sites[creator]);
			deliver();
			edit_again_in_twin(creator);
			assert_true(shows(site, WEB, "paused") && shows(site, WEB, "app:1"));
			expect_three_edits();
		}
}

static void test_the_site_can_write_after_the_twin_meanwhile(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_apart("{}", hub);
	deliver();
	edit_again_in_twin(HUB);
	put_web(site, "", "app:1", PAUSED ",\"revisionHistoryLimit\":1");
	serve_api();
	assert_true(shows(site, WEB, "revisionHistoryLimit"));
	expect_three_edits();
}

static void test_a_write_of_the_twin_before_the_combination_arrives_is_combined(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++)
		for (size_t creator = 0; creator < 2; creator++) {
			edit_apart("{}", &rig.sites[creator]);
			deliver();
			serve_api();
			edit_again_in_twin(creator);
			expect_three_edits();
		}
}

static struct rig_site *muted;

static bool drop_windows(struct rig_link *link, struct bytes bytes)
{
	struct message message;
	struct arena arena;
	bool is_dropped;

	arena_init(&arena, MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_dropped = link->from == muted && message.kind == MESSAGE_WINDOW;
	message_fini(&message);
	arena_fini(&arena);
	return is_dropped;
}

static void test_a_conflict_that_only_the_twin_had_is_combined(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_apart("{}", hub);
	muted = hub;
	rig.spy = drop_windows;
	deliver();
	rig.spy = NULL;
	assert_int_equal(count_open(hub), 1);
	edit_again_in_twin(HUB);
	assert_true(shows(site, WEB, "paused"));
	expect_three_edits();
}

static void test_a_resolution_at_the_hub_meanwhile_stands(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_apart("{}", hub);
	deliver();
	ask(HUB, "conflicts resolve " WEB " --take hub");
	deliver();
	serve_api();
	deliver();
	assert_false(shows(site, WEB, "paused"));
	finish();
}

/* The twin has taken back a part of its edit, which the outstanding request still has. */
static void test_an_outdated_combination_is_not_stored(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	create_web("{}", hub, "");
	put_web(hub, "", "app:2", ",\"mistake\":1");
	put_web(site, "", "app:1", PAUSED);
	muted = site;
	rig.spy = drop_windows;
	deliver();
	assert_true(answer_api());
	rig_settle(&rig);
	assert_non_null(strstr(api.body, "mistake"));
	put_web(hub, "", "app:2", "");
	deliver();
	rig.spy = NULL;
	serve_api();
	assert_false(shows(site, WEB, "mistake"));
	expect_combined();
}

static void test_a_removed_list_and_an_absent_one_are_combined(void **state)
{
	static const char *const lists[][3] = {
		{",\"hooks\":[{\"name\":\"a\"}]", "",
		 ",\"hooks\":[{\"name\":\"a\"},{\"name\":\"c\"}]"},
		{"", ",\"hooks\":[{\"name\":\"b\"}]", ",\"hooks\":[{\"name\":\"c\"}]"},
	};
	char text[512];

	(void)state;
	transfer = BY_WINDOW;
	for (size_t i = 0; i < 2; i++) {
		start_twin("{}");
		start_api(WEB);
		for (size_t step = 0; step < 3; step++) {
			snprintf(
				text, sizeof(text),
				"{\"kind\":\"Deployment\",\"apiVersion\":\"apps/v1\",\"metadata\":{"
				"\"uid\":\"w\"" MANAGERS(MANAGER(
					"m", "Update", "1",
					"\"f:hooks\":{\"k:{\\\"name\\\":\\\"z\\\"}\":{}}")) "}%s}",
				lists[i][step]);
			rig_put(step == 2 ? site : hub, WEB, text);
			if (step != 1)
				deliver();
		}
		serve_api();
		assert_true(
			shows(site, WEB,
			      i ? "[{\"name\":\"c\"},{\"name\":\"b\"}]" : "[{\"name\":\"c\"}]"));
		assert_int_equal(count_listed(BERLIN), 0);
		finish();
	}
}

/* --- what stays a conflict -------------------------------------------------------------------- */

static void test_two_applied_manifests_stay_a_conflict(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_managed(MANAGERS(HELM("3", OWNS("a") "," OWNS("b") "," OWNS("paused"))));
	expect_conflict("applied a manifest");
	finish();
	create_web("{}", site, "");
	put_web(hub, APPLIED("2"), "app:2", "");
	put_web(site, APPLIED("1"), "app:1", PAUSED);
	deliver();
	expect_conflict("applied a manifest");
	finish();
}

static void test_a_collision_ends_the_hold(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	create_web("{}", hub, "");
	put_web(hub, "", "app:2", "");
	put_web(site, "", "app:3", "");
	deliver();
	expect_conflict("spec.template.spec.containers[{\"name\":\"app\"}].image");
	assert_true(shows(site, WEB, "app:2"));
	assert_int_equal(site->notices[NOTICE_SIBLINGS], 1);
	finish();
}

static void test_an_invalid_combination_is_final_and_a_forbidden_one_is_not(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	for (int is_invalid = 0; is_invalid < 2; is_invalid++) {
		edit_apart("{}", hub);
		api.refusal = is_invalid ? 422 : 403;
		deliver();
		expect_conflict("the server's reason");
		assert_false(shows(site, WEB, "paused"));
		api.refusal = 0;
		wait_ms(COMBINER_PATIENCE_MS);
		if (is_invalid) {
			expect_conflict("the server's reason");
			finish();
		} else {
			expect_combined();
		}
	}
}

static void test_a_combination_does_not_pass_a_gate(void **state)
{
	(void)state;
	for (transfer = BY_WINDOW; transfer <= BY_ONE_COMMIT; transfer++)
		for (int gate = 0; gate < 2; gate++) {
			edit_apart(gate ? FORBID("deployments") : HOLD("deployments"), site);
			deliver();
			ask(BERLIN, "pending approve --all");
			expect_conflict("applies to the twin's change");
			assert_true(shows(site, WEB, "app:1") && shows(hub, WEB, "app:1"));
			end();
		}
}

static void test_a_gate_that_is_added_later_judges_the_combination(void **state)
{
	static const char *const gates[] = {FORBID("deployments"), "{hub-manages: [other]}"};

	(void)state;
	transfer = BY_WINDOW;
	for (size_t i = 0; i < 2; i++) {
		edit_apart("{}", site);
		api.state = API_ABSENT;
		deliver();
		set_gates(BERLIN, gates[i]);
		api.state = API_READY;
		expect_conflict("does not allow the result");
		end();
	}
}

static void test_rights_are_never_combined(void **state)
{
	static const char *const key = "/registry/rolebindings/shop/reader";

	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	start_api(key);
	put_at(site, key, "RoleBinding", "", "\"a\":0,\"b\":0");
	deliver();
	put_at(site, key, "RoleBinding", "", "\"a\":1,\"b\":0");
	put_at(hub, key, "RoleBinding", "", "\"a\":0,\"b\":1");
	deliver();
	assert_false(api.is_called);
	ask(BERLIN, "conflicts explain rolebindings/shop/reader");
	says("never combines");
	finish();
}

static void test_a_value_of_another_api_group_is_not_sent(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	start_twin("{}");
	start_api(WEB);
	put_at(site, WEB, "Deployment", "", "\"a\":0,\"b\":0");
	deliver();
	put_at(site, WEB, "Deployment", "", "\"a\":1,\"b\":0");
	put_at(hub, WEB, "Deployment", "", "\"a\":0,\"b\":1");
	deliver();
	expect_conflict("the key is not that of");
	finish();
}

/* --- without an answer ------------------------------------------------------------------------ */

static void test_the_hold_ends_without_an_answer_and_the_site_combines_later(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_apart("{}", hub);
	deliver();
	api.is_called = false;
	engine_api_answered(site->engine, 0, BYTES_LITERAL("connection refused"));
	wait_ms(COMBINER_PATIENCE_MS / 2);
	assert_true(shows(site, WEB, "paused"));
	wait_ms(COMBINER_PATIENCE_MS / 2);
	assert_false(shows(site, WEB, "paused"));
	assert_int_equal(site->notices[NOTICE_SIBLINGS], 1);
	ask(BERLIN, "conflicts explain " WEB);
	says("connection refused");
	restart_site();
	expect_combined();
}

static void test_nothing_is_held_without_a_credential(void **state)
{
	(void)state;
	transfer = BY_WINDOW;
	edit_apart("{}", hub);
	api.state = API_ABSENT;
	deliver();
	assert_false(shows(site, WEB, "paused"));
	expect_conflict("no credential");
	api.state = API_READY;
	expect_combined();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_site_shows_its_own_edit_until_the_combination),
		cmocka_unit_test(test_a_write_of_the_site_meanwhile_is_combined_too),
		cmocka_unit_test(test_a_write_of_the_twin_meanwhile_is_combined_too),
		cmocka_unit_test(
			test_a_write_of_the_twin_before_the_combination_arrives_is_combined),
		cmocka_unit_test(test_a_conflict_that_only_the_twin_had_is_combined),
		cmocka_unit_test(test_the_site_can_write_after_the_twin_meanwhile),
		cmocka_unit_test(test_a_resolution_at_the_hub_meanwhile_stands),
		cmocka_unit_test(test_an_outdated_combination_is_not_stored),
		cmocka_unit_test(test_a_removed_list_and_an_absent_one_are_combined),
		cmocka_unit_test(test_two_applied_manifests_stay_a_conflict),
		cmocka_unit_test(test_a_collision_ends_the_hold),
		cmocka_unit_test(test_an_invalid_combination_is_final_and_a_forbidden_one_is_not),
		cmocka_unit_test(test_a_combination_does_not_pass_a_gate),
		cmocka_unit_test(test_a_gate_that_is_added_later_judges_the_combination),
		cmocka_unit_test(test_rights_are_never_combined),
		cmocka_unit_test(test_a_value_of_another_api_group_is_not_sent),
		cmocka_unit_test(test_the_hold_ends_without_an_answer_and_the_site_combines_later),
		cmocka_unit_test(test_nothing_is_held_without_a_credential),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
