/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_slow_disk.c - full resyncs whose scans take minutes, in simulated time.
 *
 * A slow site reads one key in each slice, and gets one slice each second. */
#include "sync/core/engine/resync/answer.h"
#include "sync/core/engine/resync/asking.h"
#include "sync/host/stall.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define FOLDER "/registry/example.com/widgets/shop/"
#define KEYS 200
#define SCAN_S (KEYS + 10) /* with the rows of the log */

enum { HUB, SITE };

static struct engine_rig rig;
static struct rig_site *const hub = &rig.sites[HUB], *const site = &rig.sites[SITE];
static unsigned opens[2], fetched[2]; /* in GROUP_CORE, by the side that asks */
static bool hides_progress;	      /* as release 0.7.0 does */
static bool is_hub_impatient;	      /* the same: it asks again every 30 s */
static bool loses_answers;	      /* of the site */
static struct stall stalls[2];
static bool has_stalled[2];

static bool spy(struct rig_link *link, struct bytes bytes)
{
	struct buffer changed = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct message message;
	struct arena arena;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	if (message.kind == MESSAGE_SESSION_OPEN) {
		opens[link->from != hub] += message.as.session_open.group == GROUP_CORE;
		message.as.session_open.takes_progress &= !hides_progress;
	}
	if (message.kind == MESSAGE_SESSION_FETCH)
		fetched[link->from != hub] += (unsigned)message.as.session_fetch.key_count;
	assert_int_equal(message_encode(&message, &changed), ERR_OK);
	if (!(loses_answers && link->from == site && message.kind == MESSAGE_SESSION_OPENED))
		rig_deliver(link, buffer_bytes(&changed));
	message_fini(&message);
	arena_fini(&arena);
	buffer_fini(&changed);
	return true;
}

static void watch_stalls(void)
{
	for (size_t i = 0; rig.link_count == 2 && i < 2; i++) {
		struct peer_progress progress;

		engine_peer_progress(rig.links[i].peer, &progress);
		stall_update(&stalls[i], &progress, false, rig.now_ms);
		has_stalled[i] |= stalls[i].cause != STALL_NONE;
	}
}

static void tick(void)
{
	rig.now_ms += 1000;
	if (is_hub_impatient)
		rig.links[HUB].peer->resync_timeouts = 0;
	for (size_t i = 0; i < rig.site_count; i++)
		engine_tick(rig.sites[i].engine);
}

static void pass_seconds(int seconds)
{
	for (int i = 0; i < seconds; i++) {
		tick();
		while (rig_step(&rig))
			continue;
		watch_stalls();
	}
}

static const char *key_of(int number)
{
	static char key[64];

	snprintf(key, sizeof(key), FOLDER "%03d", number);
	return key;
}

static void fill(struct rig_site *server)
{
	for (int i = 0; i < KEYS; i++)
		rig_put(server, key_of(i), "old");
}

static void slow_down(struct rig_site *server)
{
	server->engine->config.slice_reads = 1;
}

static void disconnect(void)
{
	rig_disconnect(&rig, HUB, SITE);
	rig.link_count = 0;
}

static void reconnect(void)
{
	disconnect();
	pass_seconds(2);
	rig_connect(&rig, HUB, SITE);
}

static int set_up(void **state)
{
	(void)state;
	rig_new(&rig, 2, true);
	rig.spy = spy;
	hides_progress = is_hub_impatient = loses_answers = false;
	for (int i = 0; i < 2; i++) {
		opens[i] = fetched[i] = 0;
		stalls[i] = (struct stall){0};
		has_stalled[i] = false;
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

/* The site already knows its hub, so that it shows no keys again, but the hub needs a resync. */
static void connect_slow_site(void)
{
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	disconnect();
	site->engine->config.hold_revisions = 1;
	fill(site);
	pass_seconds(1);
	rig_compact(site);
	slow_down(site);
	opens[HUB] = opens[SITE] = 0;
	rig_connect(&rig, HUB, SITE);
}

static void finish_scan_of_site(void)
{
	while (!rig.links[SITE].peer->answering->is_reported)
		engine_continue(site->engine);
}

static void expect_keys_after_one_scan(void)
{
	pass_seconds(SCAN_S / 2);
	assert_null(rig_get(hub, key_of(0)));
	pass_seconds(SCAN_S / 2);
	rig_expect_equal(&rig);
}

/* --- the answering side is slow --------------------------------------------------------------- */

static void test_a_scan_that_reports_progress_is_requested_once(void **state)
{
	(void)state;
	connect_slow_site();
	expect_keys_after_one_scan();
	assert_int_equal(opens[HUB], 1);
	assert_false(has_stalled[HUB] || has_stalled[SITE]);
}

static void test_the_requests_of_an_impatient_peer_take_over_the_scan(void **state)
{
	(void)state;
	connect_slow_site();
	hides_progress = is_hub_impatient = true;
	expect_keys_after_one_scan();
	assert_true(opens[HUB] > 5);
	assert_false(has_stalled[SITE]);
}

static void test_a_result_that_crosses_the_next_request_is_sent_again(void **state)
{
	(void)state;
	connect_slow_site();
	hides_progress = true;
	pass_seconds(1);
	finish_scan_of_site();
	ask_end(hub->engine);
	engine_tick(hub->engine);
	pass_seconds(2);
	rig_expect_equal(&rig);
}

static void test_a_scan_continues_across_short_connections(void **state)
{
	(void)state;
	connect_slow_site();
	for (int seconds = 0; seconds < SCAN_S + 20; seconds += 20) {
		pass_seconds(18);
		reconnect();
	}
	rig_expect_equal(&rig);
}

static void test_a_peer_that_has_fetched_gets_a_new_scan(void **state)
{
	(void)state;
	connect_slow_site();
	pass_seconds(5);
	finish_scan_of_site();
	rig.is_slow = true;
	while (rig_pass(&rig))
		continue;
	assert_true(fetched[HUB]);
	ask_end(hub->engine);
	rig.is_slow = false;
	rig_put(site, key_of(0), "new");
	reconnect();
	pass_seconds(2);
	assert_int_equal(opens[HUB], 2);
	assert_int_equal(rig.links[SITE].peer->answering->snapshot->group, GROUP_CORE);
	assert_int_equal(rig.links[SITE].peer->answering->snapshot->revision,
			 store_head(site->store));
}

static void test_a_new_incarnation_does_not_report_the_old_scan(void **state)
{
	(void)state;
	connect_slow_site();
	pass_seconds(10);
	heal_begin(site->engine, COMMON_ALL, 0, "a test");
	pass_seconds(10);
	assert_int_equal(hub->engine->asking->incarnation, engine_self(site->engine).incarnation);
	rig_settle(&rig);
	rig_expect_equal(&rig);
}

static void test_the_journal_is_read_in_slices_before_the_first_page(void **state)
{
	const struct answering *answering;

	(void)state;
	fill(site);
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	disconnect();
	for (int i = 0; i < KEYS; i++) {
		rig_put(hub, key_of(i), "hub");
		rig_put(site, key_of(i), "site");
	}
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	for (int i = 0; i < KEYS; i++)
		rig_put(site, key_of(i), "ends the conflict");
	rig_settle(&rig);
	slow_down(site);
	engine_check(hub->engine, rig.links[HUB].peer);
	pass_seconds(SCAN_S);
	answering = rig.links[SITE].peer->answering;
	assert_true(answering->snapshot->is_complete && !answering->is_reported);
	finish_scan_of_site();
	assert_int_equal(answering->unseen.count, KEYS);
}

/* --- the asking side is slow ------------------------------------------------------------------ */

static void connect_slow_hub(void)
{
	fill(hub);
	rig_put(site, FOLDER "site", "value");
	slow_down(hub);
	rig_connect(&rig, HUB, SITE);
}

static void test_a_slow_scan_of_the_asking_side_is_no_timeout_and_no_stall(void **state)
{
	(void)state;
	connect_slow_hub();
	pass_seconds(KEYS);
	assert_false(has_stalled[HUB] || has_stalled[SITE]);
	pass_seconds(SCAN_S); /* The reveal reads the differences again. */
	assert_non_null(rig_get(hub, FOLDER "site"));
	assert_int_equal(opens[HUB], 1);
	assert_false(has_stalled[HUB]);
}

static void test_the_peer_keeps_its_revision_for_a_scan_that_outlasts_a_suspension(void **state)
{
	(void)state;
	for (int i = 0; i < SUSPEND_MS_MAX / 1000; i++)
		rig_put(hub, key_of(KEYS + i), "old");
	connect_slow_hub();
	pass_seconds(10);
	reconnect();
	pass_seconds(2 * (SUSPEND_MS_MAX / 1000 + SCAN_S));
	assert_non_null(rig_get(hub, FOLDER "site"));
	assert_int_equal(opens[HUB], 1);
}

static void test_a_slow_commit_of_a_page_is_no_timeout(void **state)
{
	(void)state;
	connect_slow_site();
	pass_seconds(1);
	finish_scan_of_site();
	rig.is_slow = true;
	for (int i = 0; i < 100; i++) {
		rig_pass(&rig);
		tick();
	}
	assert_non_null(hub->engine->running);
	rig.is_slow = false;
	pass_seconds(1);
	assert_int_equal(opens[HUB], 1);
	rig_expect_equal(&rig);
}

static void test_an_answer_that_waits_for_the_thread_is_no_timeout(void **state)
{
	(void)state;
	connect_slow_site();
	pass_seconds(1);
	rig.now_ms += 100000;
	engine_tick(hub->engine);
	engine_tick(site->engine);
	rig_pass(&rig);
	pass_seconds(5);
	assert_int_equal(opens[HUB], 1);
}

static void test_a_reveal_that_is_still_reading_outlasts_its_connection(void **state)
{
	(void)state;
	fill(site);
	slow_down(hub);
	rig_connect(&rig, HUB, SITE);
	pass_seconds(KEYS / 2);
	assert_non_null(hub->engine->reveal);
	assert_null(rig_get(hub, key_of(0)));
	disconnect();
	pass_seconds(KEYS);
	rig_expect_equal(&rig);
}

static void test_a_stage_is_reused_in_slices(void **state)
{
	(void)state;
	fill(site);
	rig_connect(&rig, HUB, SITE);
	slow_down(hub);
	while (!hub->engine->reveal)
		pass_seconds(1);
	disconnect();
	rig_stop(hub);
	rig_start(hub);
	slow_down(hub);
	fetched[HUB] = 0;
	rig_put(site, key_of(KEYS / 2), "new");
	rig_connect(&rig, HUB, SITE);
	pass_seconds(KEYS / 2);
	assert_false(hub->engine->asking->has_begun);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_int_equal(fetched[HUB], 1);
}

static void test_repeated_writes_of_one_key_do_not_end_a_scan(void **state)
{
	(void)state;
	connect_slow_hub();
	pass_seconds(10);
	for (int i = 0; i < SESSION_LATE_KEYS_MAX + 10; i++)
		ask_late(hub->engine, GROUP_CORE, BYTES_LITERAL(FOLDER "heartbeat"));
	assert_non_null(hub->engine->asking);
}

/* --- other work continues --------------------------------------------------------------------- */

static void test_changes_replicate_during_a_periodic_comparison(void **state)
{
	struct peer_status status;

	(void)state;
	fill(site);
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	slow_down(hub);
	slow_down(site);
	engine_check(hub->engine, rig.links[HUB].peer);
	pass_seconds(10);
	rig_put(site, key_of(1), "from the site");
	rig_delete(site, key_of(KEYS - 1));
	rig_put(hub, key_of(KEYS - 2), "from the hub");
	pass_seconds(1);
	rig_expect_equal(&rig);
	assert_false(hub->engine->asking->mine->is_complete);

	pass_seconds(SCAN_S);
	engine_peer_status(rig.links[HUB].peer, &status);
	assert_true(status.check.count && status.check.is_equal);
	assert_null(hub->engine->asking);
	assert_null(rig_get(hub, key_of(KEYS - 1)));
	rig_expect_equal(&rig);
}

static void test_a_change_of_the_rules_scans_in_slices_while_changes_are_sent(void **state)
{
	(void)state;
	fill(site);
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	slow_down(site);
	assert_int_equal(engine_set_rules(site->engine, rig.rules), ERR_OK);
	pass_seconds(10);
	rig_put(site, key_of(1), "new");
	pass_seconds(1);
	assert_string_equal(rig_get(hub, key_of(1)), "new");
	assert_true(site->engine->is_job_scanning);
	pass_seconds(SCAN_S);
	assert_int_equal(site->engine->show, SHOW_DONE);
}

/* --- a new incarnation ------------------------------------------------------------------------ */

static void test_the_log_is_read_in_slices_and_outlasts_a_compaction(void **state)
{
	int64_t common = store_head(site->store);

	(void)state;
	fill(site);
	slow_down(site);
	heal_begin(site->engine, common, store_head(site->store), "a test");
	store_hold_move(site->engine->hold, common);
	while (rig_step(&rig) || site->engine->running)
		continue;
	assert_true(site->engine->is_job_scanning);
	store_hold_move(site->engine->hold, INT64_MAX);
	rig_put(site, key_of(0), "new");
	rig_compact(site);
	pass_seconds(SCAN_S);
	assert_true(engine_is_ready(site->engine));
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	rig_expect_equal(&rig);
}

/* The hub's image has a write that the site receives and deletes later.  After the rollback, only
 * the tag of that row, which is the last one in the scan, proves that the site has received it. */
static void roll_back_slow_hub(void)
{
	char image[sizeof(hub->dir) + 8];

	snprintf(image, sizeof(image), "%s.image", hub->dir);
	hub->config.hold_revisions = 1;
	fill(hub);
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	disconnect();
	rig_put(hub, key_of(KEYS), "deleted later");
	rig_stop(hub);
	rig_copy_folder(hub->dir, image);
	rig_start(hub);
	rig_connect(&rig, HUB, SITE);
	rig_settle(&rig);
	rig_delete(site, key_of(KEYS));
	for (int i = 0; i < 2 * POINTS_MAX; i++) {
		rig_put(hub, key_of(0), i % 2 ? "odd" : "even");
		rig_settle(&rig);
	}
	disconnect();
	rig_stop(hub);
	rig_copy_folder(image, hub->dir);
	rig_remove_folder(image);
	rig_start(hub);
	for (int i = 0; i < 3; i++)
		rig_put(hub, key_of(1), "after the rollback");
	pass_seconds(1);
	rig_compact(hub);
	slow_down(hub);
}

static void test_the_search_for_tags_continues_across_short_connections(void **state)
{
	uint32_t incarnation;

	(void)state;
	roll_back_slow_hub();
	incarnation = engine_self(hub->engine).incarnation;
	rig_connect(&rig, HUB, SITE);
	for (int seconds = 0; seconds < SCAN_S; seconds += 20) {
		if (seconds < KEYS / 2)
			assert_int_equal(engine_self(hub->engine).incarnation, incarnation);
		pass_seconds(18);
		reconnect();
	}
	assert_int_not_equal(engine_self(hub->engine).incarnation, incarnation);
	hub->engine->config.slice_reads = 0;
	rig_settle(&rig);
	assert_null(rig_get(site, key_of(KEYS)));
	assert_string_equal(rig_get(site, key_of(1)), "after the rollback");
	rig_expect_equal(&rig);
}

/* --- a peer that is stuck --------------------------------------------------------------------- */

static void test_a_scan_that_stops_is_a_stall_and_is_requested_again(void **state)
{
	(void)state;
	connect_slow_site();
	pass_seconds(10);
	loses_answers = true;
	pass_seconds(STALL_MS / 1000 + 10);
	assert_true(has_stalled[HUB]);
	assert_true(opens[HUB] > 1);
	loses_answers = false;
	rig_settle(&rig);
	rig_expect_equal(&rig);
}

/* After 30, 60, 120 and 240 seconds.  A peer that starts again each time can thus finish. */
static void test_a_silent_peer_gets_twice_the_time_with_each_request(void **state)
{
	(void)state;
	loses_answers = true;
	rig_connect(&rig, HUB, SITE);
	pass_seconds(600);
	assert_int_equal(opens[HUB], 5);
	assert_true(has_stalled[HUB]);
}

#define SLOW(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		SLOW(test_a_scan_that_reports_progress_is_requested_once),
		SLOW(test_the_requests_of_an_impatient_peer_take_over_the_scan),
		SLOW(test_a_result_that_crosses_the_next_request_is_sent_again),
		SLOW(test_a_scan_continues_across_short_connections),
		SLOW(test_a_peer_that_has_fetched_gets_a_new_scan),
		SLOW(test_a_new_incarnation_does_not_report_the_old_scan),
		SLOW(test_the_journal_is_read_in_slices_before_the_first_page),
		SLOW(test_a_slow_scan_of_the_asking_side_is_no_timeout_and_no_stall),
		SLOW(test_the_peer_keeps_its_revision_for_a_scan_that_outlasts_a_suspension),
		SLOW(test_a_slow_commit_of_a_page_is_no_timeout),
		SLOW(test_an_answer_that_waits_for_the_thread_is_no_timeout),
		SLOW(test_a_reveal_that_is_still_reading_outlasts_its_connection),
		SLOW(test_a_stage_is_reused_in_slices),
		SLOW(test_repeated_writes_of_one_key_do_not_end_a_scan),
		SLOW(test_changes_replicate_during_a_periodic_comparison),
		SLOW(test_a_change_of_the_rules_scans_in_slices_while_changes_are_sent),
		SLOW(test_the_log_is_read_in_slices_and_outlasts_a_compaction),
		SLOW(test_the_search_for_tags_continues_across_short_connections),
		SLOW(test_a_scan_that_stops_is_a_stall_and_is_requested_again),
		SLOW(test_a_silent_peer_gets_twice_the_time_with_each_request),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
