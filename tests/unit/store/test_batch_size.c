/* SPDX-License-Identifier: Apache-2.0 */
/* test_batch_size.c - many concurrent clients are committed in two groups of equal size. */
#include "shim/store/write/batch_size.h"

#include "shim/store/write/writer.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define QUICK BATCH_SIZE_COMMIT_NS_MAX
#define SLOW (BATCH_SIZE_COMMIT_NS_MAX + 1)

static void note_times(struct batch_size *sizing, int groups, size_t ops, int64_t commit_ns)
{
	while (groups--)
		batch_size_note(sizing, ops, commit_ns);
}

static void test_a_few_are_not_parted(void **state)
{
	struct batch_size sizing = {0};

	(void)state;
	assert_int_equal(batch_size_share(&sizing), 0);
	batch_size_note(&sizing, BATCH_SIZE_OPS_MIN - 1, QUICK);
	assert_int_equal(batch_size_share(&sizing), 0);
	batch_size_note(&sizing, BATCH_SIZE_OPS_MIN + 1, QUICK);
	assert_int_equal(batch_size_share(&sizing), BATCH_SIZE_OPS_MIN / 2 + 1);
}

static void test_a_crowd_is_remembered_for_a_while(void **state)
{
	struct batch_size sizing = {0};

	(void)state;
	batch_size_note(&sizing, 1000, QUICK);
	note_times(&sizing, 2 * BATCH_SIZE_SPAN_GROUPS - 1, 600, QUICK);
	assert_int_equal(batch_size_share(&sizing), 500);
	batch_size_note(&sizing, 600, QUICK);
	assert_int_equal(batch_size_share(&sizing), 300);
}

static void test_a_slow_disk_gets_no_commit_more(void **state)
{
	struct batch_size sizing = {0};

	(void)state;
	note_times(&sizing, 3, 1000, SLOW);
	assert_int_equal(batch_size_share(&sizing), 0);
	batch_size_note(&sizing, 1000, QUICK);
	note_times(&sizing, BATCH_SIZE_SPAN_GROUPS, 1000, SLOW);
	assert_int_equal(batch_size_share(&sizing), 500);
	note_times(&sizing, BATCH_SIZE_SPAN_GROUPS, 1000, SLOW);
	assert_int_equal(batch_size_share(&sizing), 0);
}

/* --- in a store ------------------------------------------------------------------------------- */

#define CLIENTS 300

struct scene {
	struct rig rig;
	struct rig_op puts[CLIENTS];
	size_t rows[CLIENTS]; /* of each group */
	size_t group_count;
};

static enum err note_rows(void *context, const struct store_group *group)
{
	struct scene *scene = context;

	if (group->row_count)
		scene->rows[scene->group_count++] = group->row_count;
	return ERR_OK;
}

/* It is not started, and has seen 400 clients. */
static struct scene *scene_new(int64_t commit_delay_ns)
{
	struct scene *scene = calloc(1, sizeof(*scene));
	char problem[STORE_PROBLEM_BYTES];

	assert_non_null(scene);
	rig_open(&scene->rig);
	rig_down(&scene->rig);
	scene->rig.config.commit_delay_ns = commit_delay_ns;
	scene->rig.config.consent =
		(struct store_consent){.before_commit = note_rows, .context = scene};
	assert_int_equal(store_open(&scene->rig.config, &scene->rig.store, problem), ERR_OK);
	batch_size_note(&scene->rig.store->writer->sizing, 400, QUICK);
	return scene;
}

static enum err submit_all(struct apply *apply, void *context)
{
	struct scene *scene = context;
	enum err e = ERR_OK;

	(void)apply;
	for (size_t i = 0; i < CLIENTS && !e; i++) {
		scene->puts[i].op = (struct op){.kind = OP_PUT, .in.put.key = BYTES_LITERAL("k")};
		e = rig_submit(&scene->rig, &scene->puts[i]);
	}
	return e;
}

/* The writer has ended. */
static void wait_for_all(struct scene *scene)
{
	for (size_t i = 0; i < CLIENTS; i++) {
		assert_int_equal(rig_wait(&scene->puts[i]), ERR_OK);
		assert_int_equal(scene->puts[i].op.revision, i + 2);
	}
	rig_close(&scene->rig);
}

static void test_more_than_half_wait_for_the_next_group(void **state)
{
	struct scene *scene = scene_new(0);

	(void)state;
	assert_int_equal(submit_all(NULL, scene), ERR_OK);
	assert_int_equal(store_start(scene->rig.store), ERR_OK);
	wait_for_all(scene);
	assert_int_equal(scene->rows[0], 200);
	assert_int_equal(scene->rows[1], 100);
	free(scene);
}

static void test_a_small_group_takes_what_comes_while_it_runs(void **state)
{
	struct scene *scene = scene_new(0);
	struct op first = {.kind = OP_APPLY, .in.apply = {.fn = submit_all, .context = scene}};

	(void)state;
	assert_int_equal(store_start(scene->rig.store), ERR_OK);
	assert_int_equal(rig_do(&scene->rig, &first), ERR_OK);
	wait_for_all(scene);
	assert_int_equal(scene->rows[0], 199);
	assert_int_equal(scene->rows[1], 101);
	free(scene);
}

static void test_who_delays_commits_gets_all_in_one(void **state)
{
	struct scene *scene = scene_new(1);

	(void)state;
	assert_int_equal(submit_all(NULL, scene), ERR_OK);
	assert_int_equal(store_start(scene->rig.store), ERR_OK);
	wait_for_all(scene);
	assert_int_equal(scene->rows[0], CLIENTS);
	free(scene);
}

static void test_the_writer_counts_who_waits(void **state)
{
	struct scene *scene = scene_new(0);
	struct batch_size *sizing = &scene->rig.store->writer->sizing;

	(void)state;
	*sizing = (struct batch_size){0};
	assert_int_equal(submit_all(NULL, scene), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(sizing->now.ops_max, CLIENTS);
	wait_for_all(scene);
	free(scene);
}

static size_t next_slice(struct sweeper *sweeper)
{
	size_t before = sweeper->rows_deleted;
	bool worked = true;

	while (worked && sweeper->rows_deleted == before)
		assert_int_equal(sweeper_step(sweeper, &worked), ERR_OK);
	return sweeper->rows_deleted - before;
}

static void test_a_sweep_takes_short_slices_only_between_small_commits(void **state)
{
	struct scene *scene = scene_new(0);
	struct store *store = scene->rig.store;
	struct sweeper *sweeper = &store->writer->sweeper;

	(void)state;
	while (store_head(store) < 4 * SWEEP_SLICE_ROWS) {
		assert_int_equal(submit_all(NULL, scene), ERR_OK);
		assert_int_equal(store_turn(store), ERR_OK);
	}
	pins_compact(&store->pins, store_head(store));
	sweeper_note_commit(sweeper, 1, true);
	assert_int_equal(next_slice(sweeper), SWEEP_SHORT_SLICE_ROWS);
	scene->rig.now_ns += NS_PER_SECOND;
	assert_int_equal(next_slice(sweeper), SWEEP_SLICE_ROWS);
	sweeper_note_commit(sweeper, SWEEP_SHORT_SLICE_ROWS, true);
	assert_int_equal(next_slice(sweeper), SWEEP_SLICE_ROWS);
	sweeper_note_commit(sweeper, 1, false);
	assert_int_equal(next_slice(sweeper), SWEEP_SLICE_ROWS);
	rig_close(&scene->rig);
	free(scene);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_few_are_not_parted),
		cmocka_unit_test(test_a_crowd_is_remembered_for_a_while),
		cmocka_unit_test(test_a_slow_disk_gets_no_commit_more),
		cmocka_unit_test(test_more_than_half_wait_for_the_next_group),
		cmocka_unit_test(test_a_small_group_takes_what_comes_while_it_runs),
		cmocka_unit_test(test_who_delays_commits_gets_all_in_one),
		cmocka_unit_test(test_the_writer_counts_who_waits),
		cmocka_unit_test(test_a_sweep_takes_short_slices_only_between_small_commits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
