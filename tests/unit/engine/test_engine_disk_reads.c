/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_disk_reads.c - work of a twin that must not read the rows of all its keys. */
#include "sync/core/engine/incarnation/memory.h"
#include "sync/core/engine/incarnation/own_end.h"
#include "sync/core/ledger/purge.h"
#include "tests/unit/engine/read_count.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define FOLDER "/registry/configmaps/shop/"
#define EVENT "/registry/events/shop/event"
#define LOCAL "/registry/masterleases/hub"
#define KEYS 200
#define FEW_ROWS 20 /* records of the engine, and the changed keys */

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[0], *const twin = &rig.sites[1];

static void fill(struct rig_site *server)
{
	char key[64];

	for (int i = 0; i < KEYS; i++) {
		snprintf(key, sizeof(key), FOLDER "%03d", i);
		rig_put(server, key, "value");
	}
}

static int set_up(void **state)
{
	(void)state;
	rig_new_twin(&rig, 1, 1);
	fill(twin);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

static bool doubts_cursor(int64_t point, int64_t cursor)
{
	uint32_t incarnation = engine_self(twin->engine).incarnation;
	struct hello hello = {
		.cursor_incarnation = incarnation,
		.cursors = {[GROUP_CORE] = cursor},
		.points = &(struct chain_point){.revision = point, .incarnation = incarnation},
		.point_count = 1};

	return memory_compare(twin->engine, &hello).is_lost;
}

static void test_a_handshake_finds_unread_rows_in_the_index(void **state)
{
	int64_t point = store_head(twin->store), cursor;

	(void)state;
	for (int i = 0; i < KEYS; i++)
		rig_put(twin, i % 2 ? EVENT : LOCAL, "value");
	cursor = store_head(twin->store);
	rig_put(twin, FOLDER "000", "after the cursor");
	rig_put(twin, FOLDER "199", "after the cursor");
	count_reads(twin);
	assert_false(doubts_cursor(point, cursor));
	assert_true(doubts_cursor(point - 1, cursor));
	assert_true(doubts_cursor(point, cursor + 1));
	assert_int_equal(rows_read, 0);
}

static void test_the_newest_own_row_comes_from_the_index(void **state)
{
	int64_t newest = store_head(twin->store), end;

	(void)state;
	rig_put(twin, LOCAL, "value");
	count_reads(twin);
	assert_int_equal(own_end_find(twin->engine, &end), ERR_OK);
	assert_int_equal(end, newest);
	assert_int_equal(rows_read, 0);
}

static void test_a_purge_takes_its_keys_from_the_index(void **state)
{
	struct purge_batch batch;
	struct arena arena;

	(void)state;
	arena_init(&arena, MIB);
	count_reads(twin);
	assert_int_equal(purge_read_batch(&twin->engine->reader, bytes_of(NULL, 0), &arena, &batch),
			 ERR_OK);
	assert_int_equal(batch.count, PURGE_BATCH_KEYS);
	assert_int_equal(rows_read, 0);
	arena_fini(&arena);
}

/* Begins an incarnation without the log, and returns the number of rows that it has read. */
static unsigned heal(struct rig_site *server, int64_t common)
{
	rig_put(server, FOLDER "new", "value");
	rig_compact(server);
	count_reads(server);
	heal_begin(server->engine, common, store_head(server->store), "a test");
	rig_settle(&rig);
	return rows_read;
}

static void test_a_new_incarnation_reads_only_the_changed_keys(void **state)
{
	(void)state;
	fill(site);
	assert_in_range(heal(site, store_head(site->store)), 1, FEW_ROWS);
	twin->store->restored = store_head(twin->store);
	assert_in_range(heal(twin, store_head(twin->store)), 1, FEW_ROWS);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_same(site, twin);
}

static void test_a_twin_that_may_have_been_imported_reads_all_keys(void **state)
{
	(void)state;
	assert_true(heal(twin, store_head(twin->store)) >= KEYS);
	twin->store->restored = store_head(twin->store);
	assert_true(heal(twin, store_head(twin->store) - 1) >= KEYS);
}

/* The twin reads the rows that it has merged, and finds that the site has them. */
static void test_rows_that_need_no_window_are_read_in_slices(void **state)
{
	struct push *push;

	(void)state;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	push = &rig.links[1].peer->pushes[GROUP_CORE];
	push->on = false;
	fill(site);
	while (rig_step(&rig))
		continue;
	push->on = true;
	push->scanned = push->sent;
	twin->engine->config.slice_reads = 1;
	twin->engine->config.window_bytes = 1;
	count_reads(twin);
	engine_continue(twin->engine);
	assert_in_range(rows_read, 1, FEW_ROWS);

	/* A peer that has asked for a window gets one before it asks again. */
	push_retry(rig.links[1].peer, &(struct retry){.group = GROUP_CORE, .cursor = push->acked});
	engine_continue(twin->engine);
	assert_true(push->sent > push->acked);
	rig_settle(&rig);
	rig_expect_same(site, twin);
}

#define TWIN(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TWIN(test_a_handshake_finds_unread_rows_in_the_index),
		TWIN(test_the_newest_own_row_comes_from_the_index),
		TWIN(test_a_purge_takes_its_keys_from_the_index),
		TWIN(test_a_new_incarnation_reads_only_the_changed_keys),
		TWIN(test_a_twin_that_may_have_been_imported_reads_all_keys),
		TWIN(test_rows_that_need_no_window_are_read_in_slices),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
