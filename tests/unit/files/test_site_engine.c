/* SPDX-License-Identifier: Apache-2.0 */
/* test_site_engine.c - a site's engine, with its real host, writes nothing while writes are blocked
 * or after a failed read, and is restarted after a pause.  The test runs the loop itself. */
#include "shim/store/client_wait.h"
#include "sync/core/engine/decision/hub_decision.h"
#include "sync/core/engine/life.h"
#include "sync/host/internal.h"
#include "tests/lib/store_rig.h"
#include "tests/unit/files/failing.h"

static struct rig rig;
static struct loop *loop;
static struct rules *rules;
static struct stampers *stampers;
static struct sync_site *site;
static enum err decode_error;
static unsigned decided; /* the number of outcomes that have been committed */

WRAP(message_decode, enum err, (struct bytes bytes, struct arena *arena, struct message *message))
{
	return decode_error ? decode_error : real_message_decode(bytes, arena, message);
}

WRAP(decision_audit, void, (void *context, const struct held_decision *decision))
{
	(void)context, (void)decision;
	decided++;
}

static void on_ready(void *context)
{
	(void)context;
}

static void finish_jobs(void)
{
	while (site->op)
		loop_turn(loop);
}

static int site_setup(void **state)
{
	struct sync_site_config config = {
		.data_dir = rig.dir, .database = rig.dir, .name = "shop", .ready = on_ready};

	(void)state;
	assert_false(loop_new(&loop) || stampers_new(&stampers));
	assert_int_equal(rules_builtin(&rules), ERR_OK);
	rig.config.stamp = stampers_hook(stampers);
	rig_open(&rig);
	config.loop = loop;
	config.rules = rules;
	assert_int_equal(sync_site_open(&config, rig.store, stampers, &site), ERR_OK);
	finish_jobs();
	decode_error = ERR_OK;
	decided = 0;
	return !engine_is_ready(site->engine);
}

static int site_teardown(void **state)
{
	(void)state;
	sync_site_stop(site);
	store_stop(rig.store);
	stampers_free(stampers);
	sync_site_free(site);
	rig_close(&rig);
	loop_free(loop);
	rules_free(rules);
	return 0;
}

/* The site refuses the decisions of its hub, and writes that outcome to a record. */
static void receive_decision(void)
{
	const struct held_decision decision = {.number = 1,
					       .set = {.count = 1, .key = BYTES_LITERAL("a")}};

	hub_decision_advance(&(struct engine_peer){.engine = site->engine}, &decision);
	finish_jobs();
}

static void test_blocked_watermarks_block_the_records_too(void **state)
{
	(void)state;
	watermark_block_writes(true);
	receive_decision();
	watermark_block_writes(false);
	assert_int_equal(decided, 0);
	receive_decision();
	assert_int_equal(decided, 1);
}

static void test_only_a_malformed_decision_counts_as_missing(void **state)
{
	(void)state;
	receive_decision();
	decode_error = ERR_MALFORMED;
	receive_decision();
	assert_true(decided == 2 && !sync_site_failure(site));
	decode_error = ERR_NOMEM;
	receive_decision();
	assert_true(decided == 2 && sync_site_failure(site));
}

/* Returns the pause after a failure of the engine. */
static int64_t next_pause_ms(int64_t previous_ms)
{
	static struct sync_daemon daemon;
	struct daemon_site entry = {.site = site, .pause_ms = previous_ms};

	daemon.store = rig.store;
	list_init(&daemon.sites);
	list_init(&daemon.left);
	list_init(&daemon.missing);
	list_append(&daemon.sites, &entry.node);
	retry_tick(&daemon);
	list_remove(&entry.node);
	return entry.pause_ms;
}

static void test_an_engine_restarts_quickly_after_a_new_term(void **state)
{
	(void)state;
	engine_die(site->engine, ERR_NOT_LEADER);
	assert_in_range(next_pause_ms(0), 1, 1000);
	assert_int_equal(next_pause_ms(1000), 2000);
}

static enum err begin_wait(struct apply *apply, void *context)
{
	(void)context;
	return client_wait_begin(apply, CLIENT_WAIT_RESYNC);
}

static void test_an_engine_pauses_after_a_full_disk(void **state)
{
	struct op wait = {.kind = OP_APPLY, .in.apply.fn = begin_wait};

	(void)state;
	engine_die(site->engine, ERR_NO_SPACE);
	assert_int_equal(next_pause_ms(0), 10000);
	assert_int_equal(next_pause_ms(40000), 80000);
	assert_int_equal(rig_do(&rig, &wait), ERR_OK);
	assert_int_equal(next_pause_ms(40000), 30000);
}

#define site_test(test) cmocka_unit_test_setup_teardown(test, site_setup, site_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		site_test(test_blocked_watermarks_block_the_records_too),
		site_test(test_only_a_malformed_decision_counts_as_missing),
		site_test(test_an_engine_restarts_quickly_after_a_new_term),
		site_test(test_an_engine_pauses_after_a_full_disk),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
