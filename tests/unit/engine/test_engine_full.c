/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_full.c - what a full disk keeps off comes later: work that nobody asks for again. */
#include "sync/core/engine/gate/after_cut.h"
#include "sync/core/engine/gate/verdict.h"
#include "sync/core/engine/internal.h"
#include "sync/core/engine/succession.h"
#include "sync/core/rules/gates.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define SITE 0
#define HUB 1
#define NODE "/registry/minions/n"
#define KEY "/registry/example.com/widgets/default/w"

static const char *const node =
	"{\"kind\":\"Node\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"n\",\"uid\":\"u\"},"
	"\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}]}}\n";

static const char *widget(const char *finalizers)
{
	static char text[512];

	snprintf(text, sizeof(text),
		 "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":"
		 "\"w\",\"namespace\":\"default\",\"uid\":\"u\",\"deletionTimestamp\":"
		 "\"2026-01-01T00:00:00Z\",\"deletionGracePeriodSeconds\":0%s},\"spec\":{\"a\":1}}"
		 "\n",
		 finalizers);
	return text;
}

/* Seconds go by, in which the disk has room again. */
static void wait(struct engine_rig *rig, size_t site)
{
	for (int second = 0; second < 3; second++) {
		rig->now_ms += 1000;
		engine_tick(rig->sites[site].engine);
		rig_settle(rig);
	}
	assert_int_equal(rig->sites[site].refused, 0);
}

static void test_nodes_of_a_site_that_is_away_are_unknown_later(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, 1, 1);
	rig_connect(&rig, SITE, HUB);
	rig_put(&rig.sites[SITE], NODE, node);
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_settle(&rig);
	rig.sites[HUB].refused = 2;
	engine_overlay(rig.sites[HUB].engine, true, 0);
	rig_settle(&rig);
	wait(&rig, HUB);
	assert_non_null(strstr(rig_get(&rig.sites[HUB], NODE), "SiteNotLinked"));

	/* What was kept off is not done when the site is back meanwhile. */
	rig.sites[HUB].refused = 1;
	engine_overlay(rig.sites[HUB].engine, true, 1700000000000);
	engine_overlay(rig.sites[HUB].engine, false, 0);
	rig_settle(&rig);
	wait(&rig, HUB);
	assert_string_equal(rig_get(&rig.sites[HUB], NODE), node);
	rig_free(&rig);
}

static void test_what_is_to_be_held_outlives_a_restart(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 1, false);
	rig_settle(&rig);
	rig.sites[SITE].refused = 2;
	engine_hold_next(rig.sites[SITE].engine);
	rig_settle(&rig);
	wait(&rig, SITE);
	rig_stop(&rig.sites[SITE]);
	rig_start(&rig.sites[SITE]);
	rig_settle(&rig);
	assert_int_equal(rig.sites[SITE].engine->holds, HOLDS_ASKED);
	rig_free(&rig);
}

/* A person pauses, mends what ended sync, and wants to see first what comes in. */
static void test_what_a_dead_engine_is_to_hold_the_next_one_holds(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[HUB];
	struct engine *former;
	struct stamper *stamper;

	(void)state;
	rig_new_twin(&rig, 1, 1);
	former = site->engine;
	stamper = site->stamper;
	engine_die(former, ERR_NO_SPACE);
	engine_hold_next(former);
	assert_true(engine_leave(former));
	rig_open_engine(site);
	assert_int_equal(engine_start(site->engine), ERR_OK);
	engine_take_over(site->engine, former);
	assert_int_equal(site->engine->holds, HOLDS_ASKED); /* before anybody links */
	rig_settle(&rig);
	assert_true(engine_is_succeeded(former));
	engine_close(former);
	stamper_free(stamper);
	rig_hub_stop(&rig);
	rig_hub_start(&rig);
	assert_int_equal(site->engine->holds, HOLDS_ASKED);
	rig_free(&rig);
}

static void note_answer(void *context, enum err e)
{
	*(enum err *)context = e;
}

static void test_who_waits_for_a_token_is_answered_in_time_by_a_dead_engine(void **state)
{
	const struct actor other = {.incarnation = 1};
	struct vector token = {0};
	enum err answer = ERR_OK;
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 1, false);
	assert_int_equal(vector_add(&token, &other, 1, 5), ERR_OK);
	assert_int_equal(engine_wait(rig.sites[SITE].engine, GROUP_CORE, &token, rig.now_ms + 1000,
				     note_answer, &answer),
			 ERR_OK);
	engine_die(rig.sites[SITE].engine, ERR_NO_SPACE);
	rig.now_ms += 1000;
	engine_tick(rig.sites[SITE].engine);
	assert_int_equal(answer, ERR_TIMEOUT);
	vector_fini(&token);
	rig_free(&rig);
}

/* While a merge is on the writer: the job after it is refused. */
static void fill_disk(struct rig_site *site)
{
	site->refused = 1;
}

static void test_a_deletion_that_no_apiserver_completes_is_completed_later(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, SITE, HUB);
	rig_put(&rig.sites[SITE], KEY, widget(",\"finalizers\":[\"a\",\"b\"]"));
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_put(&rig.sites[SITE], KEY, widget(",\"finalizers\":[\"a\"]"));
	rig_put(&rig.sites[HUB], KEY, widget(",\"finalizers\":[\"b\"]"));
	for (size_t i = 0; i < 2; i++)
		rig.sites[i].beside = fill_disk;
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++) {
		rig.sites[i].beside = NULL;
		rig.sites[i].refused = 0;
	}
	wait(&rig, SITE);
	wait(&rig, HUB);
	assert_null(rig_get(&rig.sites[SITE], KEY));
	assert_null(rig_get(&rig.sites[HUB], KEY));
	assert_int_equal(rig.sites[SITE].notices[NOTICE_COMPLETED] +
				 rig.sites[HUB].notices[NOTICE_COMPLETED],
			 1);
	rig_free(&rig);
}

static void pass_seconds(struct engine_rig *rig, int seconds)
{
	for (; seconds; seconds--) {
		while (rig_step(rig))
			;
		rig->now_ms += 1000;
		for (size_t i = 0; i < 2; i++)
			engine_tick(rig->sites[i].engine);
	}
}

/* The last finalizers have gone at two sites, and the disk keeps off what completes that. */
static void make_due(struct engine_rig *rig)
{
	rig_new(rig, 2, true);
	rig_connect(rig, SITE, HUB);
	rig_put(&rig->sites[SITE], KEY, widget(",\"finalizers\":[\"a\",\"b\"]"));
	rig_settle(rig);
	rig_disconnect(rig, SITE, HUB);
	rig_put(&rig->sites[SITE], KEY, widget(",\"finalizers\":[\"a\"]"));
	rig_put(&rig->sites[HUB], KEY,
		widget(",\"finalizers\":[\"b\"],\"labels\":{\"by\":\"hub\"}"));
	rig->sites[SITE].completes_nothing = true;
	rig_connect(rig, SITE, HUB);
	pass_seconds(rig, 5);
	rig_disconnect(rig, SITE, HUB);
	assert_null(strstr(rig_get(&rig->sites[SITE], KEY), "finalizers"));
}

/* in_doubt: it begins an incarnation, and tells all that it wrote anew. */
static void expect_completion_after_restart(struct engine_rig *rig, bool in_doubt)
{
	struct rig_site *site = &rig->sites[SITE];

	rig_stop(site);
	site->completes_nothing = false;
	rig_start(site);
	if (in_doubt)
		heal_begin(site->engine, 1, store_head(site->store), "in doubt");
	assert_non_null(rig_get(site, KEY));
	rig_settle(rig);
	wait(rig, SITE);
	assert_null(rig_get(&rig->sites[SITE], KEY));
}

static void test_a_restart_completes_it_too(void **state)
{
	struct engine_rig rig;

	(void)state;
	for (int in_doubt = 0; in_doubt < 2; in_doubt++) {
		make_due(&rig);
		expect_completion_after_restart(&rig, in_doubt);
		rig_free(&rig);
	}
}

/* The other site begins an incarnation, and tells the object anew: clients see no other version. */
static void test_what_is_told_anew_meanwhile_is_completed(void **state)
{
	struct engine_rig rig;
	struct rig_site *other = &rig.sites[HUB];
	int64_t head;

	(void)state;
	make_due(&rig);
	heal_begin(other->engine, 1, store_head(other->store), "in doubt");
	pass_seconds(&rig, 2);
	head = store_head(rig.sites[SITE].store);
	rig_connect(&rig, SITE, HUB);
	pass_seconds(&rig, 5);
	rig_disconnect(&rig, SITE, HUB);
	assert_true(store_head(rig.sites[SITE].store) > head);
	expect_completion_after_restart(&rig, false);
	rig_free(&rig);
}

static void approved(void *context, enum err e, const enum err *results)
{
	(void)context;
	assert_int_equal(e, ERR_OK);
	assert_int_equal(results[0], ERR_OK);
}

/* What the other site wrote during the cut waits; an object that is let in may be free to go. */
static void test_what_a_person_lets_in_is_completed(void **state)
{
	const struct gates gates = {
		.on_reconnect = RECONNECT_HOLD, .breaker_deletes = 1000, .breaker_permille = 1000};
	const struct bytes key = BYTES_LITERAL(KEY);
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[SITE];

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(site);
	site->config.ledger.gates = &gates;
	rig_start(site);
	rig_connect(&rig, SITE, HUB);
	rig_put(site, KEY, widget(",\"finalizers\":[\"a\",\"b\"]"));
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_put(site, KEY, widget(",\"finalizers\":[\"a\"]"));
	rig_put(&rig.sites[HUB], KEY, widget(",\"finalizers\":[\"b\"]"));
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	assert_non_null(strstr(rig_get(site, KEY), "finalizers"));
	assert_int_equal(
		engine_give_verdict(site->engine, VERDICT_APPROVE, &key, 1, approved, NULL),
		ERR_OK);
	rig_settle(&rig);
	wait(&rig, SITE);
	assert_null(rig_get(site, KEY));
	assert_null(rig_get(&rig.sites[HUB], KEY));
	rig_free(&rig);
}

static void note_verdict(void *context, enum err e, const enum err *results)
{
	enum err *verdict = context;

	*verdict = e ? e : results[0];
}

static enum err verdict_between;

/* The window that brings the object waits for the store when the person speaks. */
static bool reject_behind_a_window(struct rig_link *link, struct bytes message)
{
	const struct bytes key = BYTES_LITERAL(KEY);

	if (link->to->number != SITE || !memmem(message.data, message.size, "Widget", 6))
		return false;
	link->from->rig->spy = NULL;
	rig_deliver(link, message);
	assert_int_equal(engine_give_verdict(link->to->engine, VERDICT_REJECT, &key, 1,
					     note_verdict, &verdict_between),
			 ERR_OK);
	return true;
}

/* What arrives between a person's word and its commit was seen by nobody. */
static void test_a_verdict_is_on_what_was_there(void **state)
{
	const struct gates gates = {
		.on_reconnect = RECONNECT_HOLD, .breaker_deletes = 1000, .breaker_permille = 1000};
	const struct bytes key = BYTES_LITERAL(KEY);
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[SITE];
	enum err verdict = ERR_OK;

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(site);
	site->config.ledger.gates = &gates;
	rig_start(site);
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_put(&rig.sites[HUB], KEY, widget(",\"finalizers\":[\"a\"]"));
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	assert_null(rig_get(site, KEY));
	rig.is_slow = true;
	rig.spy = reject_behind_a_window;
	rig_put(&rig.sites[HUB], KEY, widget(",\"finalizers\":[\"b\"]"));
	rig_settle(&rig);
	assert_null(rig.spy);
	assert_int_equal(verdict_between, ERR_AGAIN);
	assert_non_null(rig_get(&rig.sites[HUB], KEY));
	assert_int_equal(
		engine_give_verdict(site->engine, VERDICT_REJECT, &key, 1, note_verdict, &verdict),
		ERR_OK);
	rig_settle(&rig);
	assert_int_equal(verdict, ERR_OK);
	assert_null(rig_get(&rig.sites[HUB], KEY));
	rig_free(&rig);
}

/* Both were away for so long that the log is gone: they compare states. */
static void test_a_comparison_completes_deletions_too(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, SITE, HUB);
	rig_put(&rig.sites[SITE], KEY, widget(",\"finalizers\":[\"a\",\"b\"]"));
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, HUB);
	rig_put(&rig.sites[SITE], KEY, widget(",\"finalizers\":[\"a\"]"));
	rig_put(&rig.sites[HUB], KEY, widget(",\"finalizers\":[\"b\"]"));
	for (size_t i = 0; i < 2; i++)
		for (size_t j = 0; j < rig.sites[i].engine->record_count; j++)
			memset(rig.sites[i].engine->records[j].cursors, 0,
			       sizeof(rig.sites[i].engine->records[j].cursors));
	rig_connect(&rig, SITE, HUB);
	rig_settle(&rig);
	assert_true(rig.sites[SITE].notices[NOTICE_SESSION_DONE] > 0);
	assert_null(rig_get(&rig.sites[SITE], KEY));
	assert_null(rig_get(&rig.sites[HUB], KEY));
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nodes_of_a_site_that_is_away_are_unknown_later),
		cmocka_unit_test(test_what_is_to_be_held_outlives_a_restart),
		cmocka_unit_test(test_what_a_dead_engine_is_to_hold_the_next_one_holds),
		cmocka_unit_test(test_who_waits_for_a_token_is_answered_in_time_by_a_dead_engine),
		cmocka_unit_test(test_a_deletion_that_no_apiserver_completes_is_completed_later),
		cmocka_unit_test(test_a_restart_completes_it_too),
		cmocka_unit_test(test_what_is_told_anew_meanwhile_is_completed),
		cmocka_unit_test(test_what_a_person_lets_in_is_completed),
		cmocka_unit_test(test_a_verdict_is_on_what_was_there),
		cmocka_unit_test(test_a_comparison_completes_deletions_too),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
