/* SPDX-License-Identifier: Apache-2.0 */
/* test_prev_kv_preload.c - previous values enter the cache while the writer syncs. */
#include "tests/lib/store_rig.h"

#include "shim/store/write/prev_kv_preload.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEYS 100

static struct event_batch *newest;

static void on_commit(void *context, const struct store_commit *commit)
{
	(void)context;
	store_commit_publish(commit);
	event_batch_unref(newest);
	newest = event_batch_ref(commit->batches[commit->batch_count - 1]);
}

static void name(char key[16], int number)
{
	snprintf(key, 16, "k%03d", number);
}

/* After a restart no value is in the cache. */
static int setup(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));
	char key[16];

	rig->config.listener.on_commit = on_commit;
	rig_open(rig);
	for (int i = 0; i < KEYS; i++) {
		name(key, i);
		rig_put(rig, key, key);
	}
	event_batch_unref(newest);
	newest = NULL;
	rig_reopen(rig);
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	event_batch_unref(newest);
	newest = NULL;
	rig_close(*state);
	free(*state);
	return 0;
}

/* As a server does it. */
static void write(struct rig *rig, struct op *op)
{
	struct rig_op given = {.op = *op};

	store_preload_note(rig->reader, &given.op);
	assert_int_equal(rig_submit(rig, &given), ERR_OK);
	store_preload(rig->reader);
	assert_int_equal(rig_wait(&given), ERR_OK);
}

/* What a watcher is told of the newest event; returns how many values had to be read for that. */
static uint64_t misses_of_prev(struct rig *rig, const char *preload)
{
	struct store_stats before, after;
	struct kv prev;
	bool found = false;

	store_stats(rig->store, &before);
	assert_int_equal(event_prev(newest, 0, rig->reader, &prev, &found), ERR_OK);
	store_stats(rig->store, &after);
	assert_true(found);
	assert_true(bytes_equal(prev.value, bytes_of_string(preload)));
	return after.value_cache_misses - before.value_cache_misses;
}

static void put(struct rig *rig, int number)
{
	char key[16];

	name(key, number);
	write(rig,
	      &(struct op){.kind = OP_PUT,
			   .in.put = {.key = bytes_of_string(key), .value = BYTES_LITERAL("new")}});
}

static void test_one_value_that_was_missing_brings_the_next_ones(void **state)
{
	struct rig *rig = *state;
	char key[16];

	put(rig, 0);
	assert_true(misses_of_prev(rig, "k000") > 0);
	for (int i = 1; i <= PRELOAD_WRITES; i++) {
		put(rig, i);
		name(key, i);
		assert_int_equal(misses_of_prev(rig, key), 0);
	}
	/* Nobody may have asked since. */
	put(rig, PRELOAD_WRITES + 1);
	name(key, PRELOAD_WRITES + 1);
	assert_true(misses_of_prev(rig, key) > 0);
}

static void test_transactions_and_deletions_count_as_puts_do(void **state)
{
	struct rig *rig = *state;
	struct request update = {
		.kind = REQUEST_PUT,
		.as.put = {.key = BYTES_LITERAL("k001"), .value = BYTES_LITERAL("new")}};

	put(rig, 0);
	assert_true(misses_of_prev(rig, "k000") > 0);
	write(rig, &(struct op){.kind = OP_TXN,
				.arena = &rig->arena,
				.in.txn = {.success = &update, .success_count = 1}});
	assert_int_equal(misses_of_prev(rig, "k001"), 0);
	write(rig,
	      &(struct op){.kind = OP_DELETE, .in.delete_range = {.key = BYTES_LITERAL("k002")}});
	assert_int_equal(misses_of_prev(rig, "k002"), 0);
}

/* Nothing is read, and no revision stays pinned, where no watcher asks. */
static void test_without_such_watchers_nothing_is_read(void **state)
{
	struct rig *rig = *state;
	struct store_stats stats;

	for (int i = 0; i < KEYS; i++)
		put(rig, i);
	store_stats(rig->store, &stats);
	assert_int_equal(stats.value_cache_misses, 0);
	assert_int_equal(rig_compact(rig, store_head(rig->store), true), ERR_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			test_one_value_that_was_missing_brings_the_next_ones, setup, teardown),
		cmocka_unit_test_setup_teardown(test_transactions_and_deletions_count_as_puts_do,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_without_such_watchers_nothing_is_read, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
