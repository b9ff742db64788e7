/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_early_merge.c - a stalled site continues in steps if its twin will fit afterwards. */
#include "tests/unit/engine/reserve_rig.h"

#define KEPT 80 /* The twin of a stalled site has at least so many of its objects. */
#define HALF_BYTES (VALUE_BYTES / 2)
#define NAMESPACE_KEY "/registry/namespaces/shop"
#define RECEIPT_KEY "/registry/replicasets/kedge-system/receipt"

static struct engine *hub_engine(void)
{
	return rig.sites[HUB(BIG)].engine;
}

static size_t bytes_at(size_t site, int number)
{
	struct arena arena;
	struct apply_row row;

	arena_init(&arena, MIB);
	assert_false(gate_read_row(rig.sites[site].engine, bytes_of_string(key_of(number)), &arena,
				   &row));
	arena_fini(&arena);
	return row.live ? row.kv.value.size : 0;
}

static void resize(int first, int count, size_t bytes)
{
	for (int i = first; i < first + count; i++)
		put(BIG, i, bytes);
}

/* The new versions are larger than the hub's free space. */
static void stall_and_shrink(bool one_change, size_t bytes)
{
	stall_by_new_objects(one_change);
	assert_int_equal(bytes_at(HUB(BIG), KEPT - 1), VALUE_BYTES);
	delete_keys(KEPT, TOO_MANY - KEPT);
	resize(0, KEPT, bytes);
	assert_true((int64_t)(KEPT * bytes) > free_bytes());
}

static void wait_for_first_step(void)
{
	pass_seconds(20);
	assert_int_equal(twin_state(), TWIN_PARTIAL);
	assert_int_equal(bytes_at(HUB(BIG), 1), HALF_BYTES);
	assert_int_equal(bytes_at(HUB(BIG), KEPT - 1), VALUE_BYTES);
}

static void expect_conflicts(unsigned count)
{
	assert_int_equal(rig.sites[BIG].notices[NOTICE_SIBLINGS], count);
	assert_int_equal(rig.sites[HUB(BIG)].notices[NOTICE_SIBLINGS], count);
}

static void commit(struct request *requests, size_t count)
{
	struct arena arena;
	struct op op = {.kind = OP_TXN,
			.arena = &arena,
			.in.txn = {.success = requests, .success_count = count}};

	arena_init(&arena, MIB);
	rig_do(&rig.sites[BIG], &op);
	assert_false(op.err);
	arena_fini(&arena);
}

static void test_a_site_whose_objects_have_become_smaller_continues(void **state)
{
	for (int i = 0; i < 4; i++) {
		size_t bytes = i / 2 ? VALUE_BYTES * 9 / 10 : HALF_BYTES;

		if (i)
			end(state);
		stall_and_shrink(i % 2, bytes);
		expect_in_sync_after_compactions();
		expect_conflicts(0);
		assert_int_equal(bytes_at(BIG, 0), bytes);
	}
}

static void test_smaller_and_deleted_objects_free_the_space_for_new_ones(void **state)
{
	for (int one_change = 0; one_change < 2; one_change++) {
		if (one_change)
			end(state);
		stall_and_shrink(one_change, HALF_BYTES);
		delete_keys(0, 4);
		create(-40, one_change ? 20 : 40); /* These come first in the order of the keys. */
		expect_in_sync_after_compactions();
		expect_conflicts(0);
		assert_true(twin_has(-40));
	}
}

static void test_a_site_that_is_still_too_large_keeps_its_twin_whole(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	resize(0, KEPT, HALF_BYTES);
	pass_seconds(PAUSE_S_MAX);
	compact_hub();
	pass_seconds(PAUSE_S_MAX);
	expect_only_big_stalled();
	assert_int_equal(twin_state(), TWIN_WHOLE);
}

static void test_the_wait_for_a_compaction_causes_little_traffic(void **state)
{
	uint64_t bytes;

	(void)state;
	stall_and_shrink(false, HALF_BYTES);
	wait_for_first_step();
	pass_seconds(2 * PAUSE_S_MAX);
	expect_only_big_stalled();
	bytes = rig.bytes;
	pass_seconds(10 * PAUSE_S_MAX);
	assert_in_range(rig.bytes - bytes, 1, 10 * MIB);
}

static void test_writes_between_the_steps_have_their_usual_effect(void **state)
{
	(void)state;
	stall_and_shrink(false, HALF_BYTES);
	delete_keys(2, 1);
	put(BIG, 2, HALF_BYTES); /* The twin has not seen this birth. */
	put(BIG, KEPT - 2, HALF_BYTES);
	wait_for_first_step();
	assert_int_equal(bytes_at(HUB(BIG), 2), HALF_BYTES);
	put(HUB(BIG), 1, 101);
	rig_delete(&rig.sites[HUB(BIG)], key_of(2));
	put(BIG, 3, 103);
	delete_keys(4, 1);
	pass_seconds(2);
	expect_conflicts(0);
	put(HUB(BIG), KEPT - 1, 105); /* This one is concurrent with the site's write. */
	expect_in_sync_after_compactions();
	expect_conflicts(1);
	assert_int_equal(bytes_at(BIG, 1), 101);
	assert_int_equal(bytes_at(BIG, 2), 0);
	assert_int_equal(bytes_at(BIG, 3), 103);
	assert_int_equal(bytes_at(BIG, 4), 0);
}

static void test_the_keys_of_a_transaction_arrive_together(void **state)
{
	struct request puts[] = {
		{REQUEST_PUT,
		 {.put = {.key = BYTES_LITERAL("/registry/configmaps/shop/c0000"),
			  .value = BYTES_LITERAL("smaller")}}},
		{REQUEST_PUT,
		 {.put = {.key = BYTES_LITERAL("/registry/configmaps/shop/new"),
			  .value = BYTES_LITERAL("new")}}},
	};

	(void)state;
	stall_and_shrink(false, HALF_BYTES);
	commit(puts, 2);
	put(BIG, KEPT - 2, HALF_BYTES);
	wait_for_first_step();
	assert_int_equal(bytes_at(HUB(BIG), 0), VALUE_BYTES);
	expect_in_sync_after_compactions();
	assert_string_equal(rig_get(&rig.sites[BIG], "/registry/configmaps/shop/new"), "new");
}

/* The namespace is merged first.  The rig fails if the later deletions are reported as damage. */
static void test_the_vector_stays_incomplete_while_a_key_differs(void **state)
{
	struct request only_write[] = {
		{REQUEST_PUT,
		 {.put = {.key = BYTES_LITERAL(NAMESPACE_KEY), .value = BYTES_LITERAL("x")}}},
		{REQUEST_DELETE,
		 {.delete_range = {.key = BYTES_LITERAL("/registry/configmaps/"),
				   .end = BYTES_LITERAL("/registry/configmaps0")}}},
	};
	char value[200] = {0};

	(void)state;
	fill_with_small_objects(false);
	rig_put(&rig.sites[BIG], NAMESPACE_KEY, memset(value, 'x', sizeof(value) - 1));
	pass_seconds(2);
	rig_disconnect(&rig, BIG, HUB(BIG));
	commit(only_write, 2);
	reconnect_without_log();
	pass_seconds(20);
	assert_int_equal(twin_state(), TWIN_PARTIAL);
	expect_in_sync_after_compactions();
}

#define WEB "/registry/deployments/shop/web"
#define DEPLOYMENT(seconds)                                                                        \
	"{\"kind\":\"Deployment\",\"apiVersion\":\"apps/v1\",\"metadata\":{\"name\":\"web\","      \
	"\"uid\":\"u\"},\"spec\":{\"minReadySeconds\":" #seconds "}}\n"

static void test_changed_specs_and_receipts_wait_for_the_complete_resync(void **state)
{
	(void)state;
	begin(false);
	connect_all();
	rig_put(&rig.sites[BIG], WEB, DEPLOYMENT(1000000));
	rig_put(&rig.sites[BIG], RECEIPT_KEY, "receipt");
	create(0, TOO_MANY);
	pass_seconds(2);
	rig_put(&rig.sites[BIG], WEB, DEPLOYMENT(2));
	rig_delete(&rig.sites[BIG], RECEIPT_KEY);
	delete_keys(1, TOO_MANY - 1);
	create(-KEPT, KEPT);
	pass_seconds(20);
	assert_int_equal(twin_state(), TWIN_PARTIAL);
	assert_string_equal(rig_get(&rig.sites[HUB(BIG)], WEB), DEPLOYMENT(1000000));
	assert_non_null(rig_get(&rig.sites[HUB(BIG)], RECEIPT_KEY));
	expect_in_sync_after_compactions();
}

/* Returns after `steps` steps of the rig in which the hub merges early, or after a minute. */
static void run_into_early_merge(int steps)
{
	for (int second = 0; second < 60; second++) {
		rig.now_ms += 1000;
		for (size_t site = 0; site < rig.site_count; site++)
			engine_tick(rig.sites[site].engine);
		while (rig_step(&rig))
			if (hub_engine()->asking &&
			    hub_engine()->asking->early.phase == EARLY_MERGING && !--steps)
				return;
	}
}

static void test_the_hub_can_restart_in_any_step(void **state)
{
	for (int one_change = 0; one_change < 2; one_change++) {
		if (one_change)
			end(state);
		stall_and_shrink(one_change, HALF_BYTES);
		for (int steps = 1; steps < 12; steps++) {
			run_into_early_merge(steps);
			restart_hub();
			compact_hub();
		}
		expect_in_sync_after_compactions();
		expect_conflicts(0);
		for (int i = 0; i < KEPT; i++)
			assert_int_equal(bytes_at(BIG, i), HALF_BYTES);
	}
}

static void restart_site(const char *copy_from, const char *copy_to)
{
	rig_disconnect(&rig, BIG, HUB(BIG));
	rig_disconnect(&rig, QUIET, HUB(QUIET));
	rig_stop(&rig.sites[BIG]);
	rig_copy_folder(copy_from, copy_to);
	rig_start(&rig.sites[BIG]);
	connect_all();
}

static void test_a_restored_site_can_overwrite_what_was_merged_early(void **state)
{
	char backup[300];

	(void)state;
	stall_by_new_objects(false);
	delete_keys(KEPT, TOO_MANY - KEPT);
	snprintf(backup, sizeof(backup), "%s.saved", rig.sites[BIG].dir);
	resize(0, KEPT, VALUE_BYTES * 3 / 4);
	restart_site(rig.sites[BIG].dir, backup);
	resize(0, KEPT, HALF_BYTES);
	wait_for_first_step();
	restart_site(backup, rig.sites[BIG].dir);
	rig_remove_folder(backup);
	free_bytes_min = quota_bytes *= 4;
	expect_in_sync_after_compactions();
	for (int i = 0; i < KEPT; i++)
		assert_in_range(bytes_at(BIG, i), HALF_BYTES, VALUE_BYTES * 3 / 4);
	put(BIG, 1, 101);
	pass_seconds(2);
	expect_in_sync(BIG);
	assert_int_equal(bytes_at(HUB(BIG), 1), 101);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, end)
	const struct CMUnitTest tests[] = {
		TEST(test_a_site_whose_objects_have_become_smaller_continues),
		TEST(test_smaller_and_deleted_objects_free_the_space_for_new_ones),
		TEST(test_a_site_that_is_still_too_large_keeps_its_twin_whole),
		TEST(test_the_wait_for_a_compaction_causes_little_traffic),
		TEST(test_writes_between_the_steps_have_their_usual_effect),
		TEST(test_the_keys_of_a_transaction_arrive_together),
		TEST(test_the_vector_stays_incomplete_while_a_key_differs),
		TEST(test_changed_specs_and_receipts_wait_for_the_complete_resync),
		TEST(test_the_hub_can_restart_in_any_step),
		TEST(test_a_restored_site_can_overwrite_what_was_merged_early),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
