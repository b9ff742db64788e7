/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_gates.c - what waits for a person: after a cut, deletes, Secrets; and that clients
 * work on meanwhile. */
#include "sync/core/rules/gates.h"
#include "tests/unit/inspect/inspect_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define SHOP "/registry/namespaces/shop"
#define WIDGETS "/registry/apiextensions.k8s.io/customresourcedefinitions/widgets.example.com"

static const char *object(const char *kind, const char *name, const char *meta, const char *rest)
{
	static char text[2048];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"%s\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\",\"uid\":\"%s"
		 "\",\"creationTimestamp\":\"2026-01-01T00:00:00Z\"%s}%s}",
		 kind, name, name, meta, rest);
	return text;
}

/* Both have the Deployment, then the link is cut. */
static void begin_apart(const char *gates)
{
	begin();
	set_gates(BERLIN, gates);
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	rig_put(&rig.sites[HUB], APP, config_map("u", "blue", "1"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	expect_counts(BERLIN, 0, 0, 0); /* the first link brings all */
	part();
}

static void meet_unequal(void)
{
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
}

static void expect_shown(size_t site, const char *key, const char *text)
{
	const char *value = rig_get(&rig.sites[site], key);

	if (!value || !strstr(value, text))
		fail_msg("%s has no %s: %s", key, text, value ? value : "(none)");
}

/* --- after a cut ------------------------------------------------------------------------------ */

static void test_what_was_written_during_a_cut_waits(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	meet_unequal();
	expect_shown(BERLIN, WEB, "app:1");
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	rig_settle(&rig);
	expect_shown(BERLIN, APP, "green"); /* written since */
	part();				    /* and all of it also without a link */
	ask(BERLIN, "pending list");
	says("deployments/shop/web");
	says("while the peer was disconnected");
	ask(BERLIN, "pending diff deployments/shop/web");
	says("app:1  app:2");
	ask(BERLIN, "pending approve deployments/shop/web");
	says("approved: 1");
	expect_shown(BERLIN, WEB, "app:2");
	meet();
	end();
}

static void test_what_clients_write_meanwhile_takes_nothing_away(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	meet_unequal();
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge"));
	rig_settle(&rig);
	expect_shown(BERLIN, WEB, "app:1");
	expect_shown(BERLIN, WEB, "edge");
	expect_shown(HUB, WEB, "app:2"); /* not overruled by who did not see it */
	expect_shown(HUB, WEB, "edge");
	expect_counts(BERLIN, 0, 0, 1);
	ask(BERLIN, "pending approve --all");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	expect_shown(BERLIN, WEB, "app:2");
	expect_shown(BERLIN, WEB, "edge");
	end();
}

static void test_a_deletion_that_waits_is_not_undone_by_a_write(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_delete(&rig.sites[HUB], WEB);
	meet_unequal();
	expect_shown(BERLIN, WEB, "app:1");
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge"));
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge-2"));
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[HUB], WEB));
	expect_shown(BERLIN, WEB, "edge-2");
	ask(BERLIN, "pending list");
	says(" delete ");
	ask(BERLIN, "pending approve deployments/shop/web");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_null(rig_get(&rig.sites[BERLIN], WEB));
	ask(BERLIN, "conflicts list"); /* what clients wrote can be had back */
	says("superseded");
	end();
}

static void test_a_deletion_is_rejected_for_all_sites(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_delete(&rig.sites[HUB], WEB);
	meet_unequal();
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge"));
	ask(BERLIN, "pending reject --all");
	says("rejected: 1");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	expect_shown(HUB, WEB, "edge");
	end();
}

static void test_what_waits_outlives_a_restart_and_other_rules(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	meet_unequal();
	part();
	set_gates(BERLIN, "{on-reconnect: auto}");
	assert_int_equal(engine_set_rules(rig.sites[BERLIN].engine, rig.rules), ERR_OK);
	rig_settle(&rig);
	expect_shown(BERLIN, WEB, "app:1");
	expect_counts(BERLIN, 0, 0, 1);
	rig_put(&rig.sites[HUB], WEB, deployment(3, 1, "app:1", "web")); /* taken back there */
	meet_unequal();
	ask(BERLIN, "pending approve --all");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	end();
}

static void test_nothing_waits_that_differs_no_more(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	meet_unequal();
	expect_counts(BERLIN, 0, 0, 1);
	rig_put(&rig.sites[HUB], APP, config_map("u", "blue", "1"));
	rig_settle(&rig);
	expect_counts(BERLIN, 0, 0, 0);
	rig_expect_equal(&rig);
	end();
}

/* Where its folder was before, or to there. */
static void copy_berlin(bool back)
{
	struct rig_site *site = &rig.sites[BERLIN];
	char saved[sizeof(site->dir) + 8];

	snprintf(saved, sizeof(saved), "%s.saved", site->dir);
	inspect_free(inspects[BERLIN]);
	rig_stop(site);
	rig_copy_folder(back ? saved : site->dir, back ? site->dir : saved);
	if (back)
		rig_remove_folder(saved);
	rig_start(site);
	begin_inspect(BERLIN);
}

/* The site is set back, writes on and tells that anew as another incarnation's: clients go on
 * writing over what they see, not beside it. */
static void test_a_view_is_told_anew_with_its_key(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	meet_unequal();
	part();
	copy_berlin(false);
	rig_connect(&rig, HUB, BERLIN);
	rig_put(&rig.sites[BERLIN], APP, config_map("u", "green", "1"));
	rig_settle(&rig);
	part();
	copy_berlin(true);
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge"));
	assert_int_equal(rig.sites[BERLIN].notices[NOTICE_INCARNATION], 0);
	meet_unequal();
	assert_true(rig.sites[BERLIN].notices[NOTICE_INCARNATION] > 0);
	rig_put(&rig.sites[BERLIN], WEB, deployment(1, 1, "app:1", "edge-2"));
	rig_settle(&rig);
	expect_shown(BERLIN, WEB, "app:1");
	expect_shown(HUB, WEB, "app:2");
	expect_shown(HUB, WEB, "edge-2");
	expect_counts(HUB, 0, 0, 0);
	ask(BERLIN, "pending approve --all");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

/* --- hold-if ---------------------------------------------------------------------------------- */

static void test_few_changes_are_let_through_and_many_wait(void **state)
{
	char key[64];

	(void)state;
	begin_apart("{on-reconnect: hold-if, hold-if: {changes-more-than: 3}}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	rig_delete(&rig.sites[HUB], APP);
	meet_unequal();
	rig_settle(&rig);
	rig_expect_equal(&rig);
	expect_counts(BERLIN, 0, 0, 0);
	part();
	for (unsigned i = 0; i < 300; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/shop/app%u", i);
		rig_put(&rig.sites[HUB], key, config_map("u", "green", "1"));
	}
	meet_unequal();
	expect_counts(BERLIN, 0, 0, 300);
	ask(BERLIN, "pending list --limit 2");
	says("300 objects changed while the peer was disconnected; the limit is 3");
	ask(BERLIN, "pending approve --all");
	says("approved: 300");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	end();
}

static void test_conditions_may_name_kinds_and_deletes(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold-if, hold-if: {deletes-more-than: 0,"
		    " changes-to: [{kinds: [deployments], namespaces: [sh*]}]}}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	meet_unequal();
	expect_shown(BERLIN, WEB, "app:1");
	expect_shown(BERLIN, APP, "green");
	part();
	rig_delete(&rig.sites[HUB], APP);
	meet_unequal();
	expect_shown(BERLIN, APP, "green");
	ask(BERLIN, "pending list");
	says("the peer deleted 1 object while it was disconnected; the limit is 0");
	end();
}

static void test_after_a_long_cut_all_of_it_waits(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold-if, hold-if: {away-longer-than: 1h}}");
	rig.now_ms += 1800 * 1000;
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	meet();
	part();
	rig.now_ms += 3700 * 1000;
	rig_put(&rig.sites[HUB], APP, config_map("u", "red", "1"));
	meet_unequal();
	expect_shown(BERLIN, APP, "green");
	ask(BERLIN, "pending list");
	says("for longer than away-longer-than");
	end();
}

static void test_after_a_cut_by_a_wrong_date_all_of_it_waits(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold-if, hold-if: {away-longer-than: 1h}}");
	meet();
	rig.ahead_ms = 400 * INT64_C(86400000);
	part();
	rig.ahead_ms = 0;
	rig.now_ms += 3700 * 1000;
	rig_put(&rig.sites[HUB], APP, config_map("u", "red", "1"));
	meet_unequal();
	expect_shown(BERLIN, APP, "blue");
	end();
}

/* The hub is set back to before the cut, notices it when they meet, and says hello anew. */
static void test_what_a_restored_site_wrote_waits(void **state)
{
	struct rig_site *hub = &rig.sites[HUB];
	char folder[sizeof(hub->dir) + 8];

	(void)state;
	begin_apart("{on-reconnect: hold-if, hold-if: {was-restored: true}}");
	rig_put(hub, APP, config_map("u", "green", "1"));
	meet();
	expect_shown(BERLIN, APP, "green"); /* it was not */
	part();
	inspect_free(inspects[HUB]);
	rig_stop(hub);
	snprintf(folder, sizeof(folder), "%s.saved", hub->dir);
	rig_copy_folder(hub->dir, folder);
	rig_start(hub);
	rig_put(hub, WEB, deployment(2, 1, "app:2", "web"));
	rig_connect(&rig, HUB, BERLIN);
	rig_settle(&rig);
	expect_shown(BERLIN, WEB, "app:2");
	part();
	rig_stop(hub);
	rig_copy_folder(folder, hub->dir);
	rig_start(hub);
	begin_inspect(HUB);
	rig_put(hub, APP, config_map("u", "red", "1"));
	meet_unequal();
	expect_shown(BERLIN, APP, "green");
	expect_shown(HUB, WEB, "app:2"); /* what it had forgotten */
	ask(BERLIN, "pending list");
	says("restored or copied");
	ask(BERLIN, "pending approve --all");
	says("approved: 1");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	end();
	rig_remove_folder(folder);
}

static void test_a_person_may_ask_to_look_first(void **state)
{
	(void)state;
	begin_apart("{}");
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	engine_hold_next(rig.sites[BERLIN].engine);
	rig_settle(&rig);
	set_gates(BERLIN, "{}"); /* it outlives a restart */
	meet_unequal();
	expect_shown(BERLIN, APP, "blue");
	ask(BERLIN, "pending approve --all");
	says("approved: 1");
	rig.now_ms += 1000;
	engine_tick(rig.sites[BERLIN].engine);
	rig_settle(&rig);
	part(); /* it was for one link */
	rig_put(&rig.sites[HUB], APP, config_map("u", "red", "1"));
	meet();
	end();
}

/* --- deletes that take much along ------------------------------------------------------------- */

static void test_a_namespace_with_something_in_it_is_guarded(void **state)
{
	(void)state;
	begin_apart("{}");
	rig_put(&rig.sites[HUB], SHOP, object("Namespace", "shop", "", ""));
	rig_put(&rig.sites[HUB], "/registry/namespaces/empty",
		object("Namespace", "empty", "", ""));
	meet();
	rig_put(&rig.sites[HUB], SHOP,
		object("Namespace", "shop", ",\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"", ""));
	rig_delete(&rig.sites[HUB], "/registry/namespaces/empty");
	rig_delete(&rig.sites[HUB], APP);
	rig_settle(&rig);
	assert_null(strstr(rig_get(&rig.sites[BERLIN], SHOP), "deletionTimestamp"));
	assert_null(rig_get(&rig.sites[BERLIN], "/registry/namespaces/empty"));
	expect_shown(BERLIN, APP, "blue"); /* goes with its namespace */
	ask(BERLIN, "pending list");
	says("the objects that it contains (2)");
	ask(BERLIN, "pending approve namespaces/shop");
	says("approved: 2");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_null(rig_get(&rig.sites[BERLIN], APP));
	end();
}

/* An apiserver deletes custom resources before their definition, and all may come at once. */
static void test_a_definition_keeps_its_objects(void **state)
{
	const char *one = "/registry/example.com/widgets/shop/one";

	(void)state;
	begin_apart("{}");
	rig_put(&rig.sites[HUB], WIDGETS, object("CustomResourceDefinition", "widgets", "", ""));
	rig_put(&rig.sites[HUB], one, object("Widget", "one", "", ""));
	meet();
	part();
	rig_delete(&rig.sites[HUB], one);
	rig_delete(&rig.sites[HUB], WIDGETS);
	meet_unequal();
	assert_non_null(rig_get(&rig.sites[BERLIN], one));
	assert_non_null(rig_get(&rig.sites[BERLIN], WIDGETS));
	ask(BERLIN, "pending reject customresourcedefinitions/widgets.example.com");
	says("rejected: 2");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_non_null(rig_get(&rig.sites[HUB], one));
	end();
}

static void test_too_many_deletes_of_a_kind_wait(void **state)
{
	char key[64];

	(void)state;
	begin_apart("{breaker: {deletes: 5, percent: 10}}");
	for (unsigned i = 0; i < 20; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/shop/app%u", i);
		rig_put(&rig.sites[HUB], key, config_map("u", "green", "1"));
	}
	meet();
	for (unsigned i = 0; i < 20; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/shop/app%u", i);
		rig_delete(&rig.sites[HUB], key);
	}
	rig_delete(&rig.sites[HUB], WEB); /* of another kind */
	rig_settle(&rig);
	expect_counts(BERLIN, 0, 0, 15);
	assert_null(rig_get(&rig.sites[BERLIN], WEB));
	ask(BERLIN, "pending list");
	says("mass-deletion breaker");
	ask(BERLIN, "pending approve --all --kind configmaps --namespace shop");
	says("approved: 15");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	end();
}

static void test_what_comes_and_goes_is_not_too_much(void **state)
{
	(void)state;
	begin_apart("{breaker: {deletes: 5, percent: 10}}");
	meet();
	for (unsigned i = 0; i < 20; i++) {
		rig_delete(&rig.sites[HUB], APP);
		rig_settle(&rig);
		rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
		rig_settle(&rig);
	}
	rig_expect_equal(&rig);
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

static void test_other_rules_do_not_show_what_others_may_not_write(void **state)
{
	(void)state;
	begin();
	set_gates(BERLIN, "{others-may-not-write: [{kinds: [configmaps]}]}");
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	meet_unequal();
	assert_null(rig_get(&rig.sites[BERLIN], APP));
	assert_int_equal(engine_set_rules(rig.sites[BERLIN].engine, rig.rules), ERR_OK);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[BERLIN], APP));
	end();
}

/* As when the rule file is read again. */
static void test_other_gates_let_through_what_others_may_write_now(void **state)
{
	(void)state;
	begin();
	set_gates(BERLIN, "{others-may-not-write: [{kinds: [configmaps]}]}");
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	meet_unequal();
	assert_null(rig_get(&rig.sites[BERLIN], APP));
	engine_exchange_rules(rig.sites[BERLIN].engine, rig.rules,
			      rules_gates(rig.rules, bytes_of(NULL, 0)));
	assert_int_equal(engine_set_rules(rig.sites[BERLIN].engine, rig.rules), ERR_OK);
	rig_settle(&rig);
	expect_shown(BERLIN, APP, "green");
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

static void test_a_version_that_the_file_names_is_held(void **state)
{
	(void)state;
	begin();
	set_gates(BERLIN, "{cannot-read: [apps/v1]}");
	rig_put(&rig.sites[HUB], WEB, deployment(1, 1, "app:1", "web"));
	rig_put(&rig.sites[HUB], APP, config_map("u", "green", "1"));
	meet_unequal();
	expect_shown(BERLIN, APP, "green");
	assert_null(rig_get(&rig.sites[BERLIN], WEB));
	ask(BERLIN, "pending list");
	says("stored as apps/v1, which the local apiserver cannot read");
	part();
	set_gates(BERLIN, "{}");
	engine_tick(rig.sites[BERLIN].engine);
	rig_settle(&rig);
	expect_shown(BERLIN, WEB, "app:1");
	expect_counts(BERLIN, 0, 0, 0);
	end();
}

/* --- Secrets ---------------------------------------------------------------------------------- */

static void test_secrets_wait_where_they_are_held(void **state)
{
	const char *key = "/registry/secrets/shop/password";

	(void)state;
	begin_apart("{secrets: hold}");
	rig_put(&rig.sites[HUB], key, object("Secret", "password", "", ",\"type\":\"Opaque\""));
	meet_unequal();
	assert_null(rig_get(&rig.sites[BERLIN], key));
	ask(BERLIN, "pending approve --all --kind secrets");
	rig_settle(&rig);
	rig_expect_equal(&rig);
	end();
}

/* --- what would change, and how far a write has come ------------------------------------------ */

static void test_a_diff_tells_what_both_would_change(void **state)
{
	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	meet_unequal();
	part();
	rig_put(&rig.sites[BERLIN], APP, config_map("u", "red", "1"));
	rig_put(&rig.sites[BERLIN], "/registry/configmaps/shop/new", config_map("n", "red", "1"));
	ask(BERLIN, "diff peer");
	says_row("connected: no");
	says_row("data[color] blue red"); /* there */
	says(" create\n");
	says("app:1  app:2"); /* here, once it is approved */
	ask(BERLIN, "diff peer --kind deployments --output json");
	assert_int_equal(count_in("there"), 0);
	assert_int_equal(count_in("here"), 1);
	meet_unequal();
	ask(BERLIN, "diff peer --output json");
	assert_int_equal(count_in("there"), 0);
	end();
}

static void test_a_write_is_followed_to_the_other_side(void **state)
{
	(void)state;
	begin_apart("{}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:hub", "web"));
	ask(HUB, "wait --for visible deployments/shop/web");
	says("not delivered");
	assert_int_equal(status, ANSWER_NOT_YET);
	meet();
	ask(HUB, "wait --for visible deployments/shop/web");
	assert_int_equal(status, ANSWER_NOT_YET); /* berlin is asked */
	rig_settle(&rig);
	ask(HUB, "wait --for visible deployments/shop/web");
	assert_int_equal(status, ANSWER_OK);
	says_not("note:");
	part();
	rig_put(&rig.sites[HUB], WEB, deployment(3, 1, "app:hub-2", "web"));
	rig_put(&rig.sites[BERLIN], WEB, deployment(3, 1, "app:berlin", "web"));
	meet();
	ask(BERLIN, "wait --for delivered deployments/shop/web");
	assert_int_equal(status, ANSWER_OK);
	ask(BERLIN, "wait --for visible deployments/shop/web");
	assert_int_equal(status, ANSWER_OVERRULED);
	says("lost a conflict");
	says("a rule ranks");
	end();
}

static void ask_until_told(size_t site, const char *question)
{
	ask(site, question);
	rig_settle(&rig);
	ask(site, question);
}

static void test_a_write_that_is_held_there_is_not_visible(void **state)
{
	char key[64];

	(void)state;
	begin_apart("{on-reconnect: hold}");
	rig_put(&rig.sites[HUB], WEB, deployment(2, 1, "app:2", "web"));
	meet_unequal();
	ask_until_told(HUB, "wait --for visible deployments/shop/web");
	assert_int_equal(status, ANSWER_NOT_YET);
	says("pending approval at the peer");
	says("written while the peer was disconnected");
	ask(HUB, "wait --for delivered deployments/shop/web");
	assert_int_equal(status, ANSWER_OK);
	/* An answer that nobody fetched may be wrong by now; and many may ask. */
	ask(HUB, "wait --for visible deployments/shop/web");
	rig_settle(&rig);
	ask(BERLIN, "pending approve --all");
	rig.now_ms += 60000;
	for (unsigned i = 0; i < GATED_QUESTIONS_MAX + 1; i++) {
		snprintf(key, sizeof(key), "/registry/configmaps/shop/app%u", i);
		rig_put(&rig.sites[HUB], key, config_map("u", "green", "1"));
	}
	rig_settle(&rig);
	for (unsigned i = 0; i < GATED_QUESTIONS_MAX + 1; i++) {
		snprintf(key, sizeof(key), "wait --for visible configmaps/shop/app%u", i);
		ask(HUB, key);
	}
	ask_until_told(HUB, "wait --for visible deployments/shop/web");
	assert_int_equal(status, ANSWER_OK);
	ask(HUB, "wait --for visible configmaps/shop/app64");
	assert_int_equal(status, ANSWER_OK);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_was_written_during_a_cut_waits),
		cmocka_unit_test(test_what_clients_write_meanwhile_takes_nothing_away),
		cmocka_unit_test(test_a_deletion_that_waits_is_not_undone_by_a_write),
		cmocka_unit_test(test_a_deletion_is_rejected_for_all_sites),
		cmocka_unit_test(test_what_waits_outlives_a_restart_and_other_rules),
		cmocka_unit_test(test_nothing_waits_that_differs_no_more),
		cmocka_unit_test(test_a_view_is_told_anew_with_its_key),
		cmocka_unit_test(test_few_changes_are_let_through_and_many_wait),
		cmocka_unit_test(test_conditions_may_name_kinds_and_deletes),
		cmocka_unit_test(test_after_a_long_cut_all_of_it_waits),
		cmocka_unit_test(test_after_a_cut_by_a_wrong_date_all_of_it_waits),
		cmocka_unit_test(test_what_a_restored_site_wrote_waits),
		cmocka_unit_test(test_a_person_may_ask_to_look_first),
		cmocka_unit_test(test_a_namespace_with_something_in_it_is_guarded),
		cmocka_unit_test(test_a_definition_keeps_its_objects),
		cmocka_unit_test(test_too_many_deletes_of_a_kind_wait),
		cmocka_unit_test(test_what_comes_and_goes_is_not_too_much),
		cmocka_unit_test(test_other_rules_do_not_show_what_others_may_not_write),
		cmocka_unit_test(test_other_gates_let_through_what_others_may_write_now),
		cmocka_unit_test(test_a_version_that_the_file_names_is_held),
		cmocka_unit_test(test_secrets_wait_where_they_are_held),
		cmocka_unit_test(test_a_diff_tells_what_both_would_change),
		cmocka_unit_test(test_a_write_is_followed_to_the_other_side),
		cmocka_unit_test(test_a_write_that_is_held_there_is_not_visible),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
