/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_reserve.c - a hub stalls the site that would fill it, and no other. */
#include "tests/unit/engine/reserve_rig.h"

static void test_a_growing_site_stalls_alone_until_there_is_room(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	pass_seconds(3 * PAUSE_S_MAX);
	expect_only_big_stalled();
	quota_bytes *= 4;
	pass_seconds(3);
	expect_in_sync(BIG);
}

static void test_deletions_pass_the_backlog_of_a_stalled_site(void **state)
{
	for (int one_change = 0; one_change < 2; one_change++) {
		if (one_change)
			end(state);
		stall_by_new_objects(one_change);
		pass_seconds(60); /* A resync stages a part of the backlog. */
		assert_true(rig_count_staged(&rig.sites[HUB(BIG)]) > 0);
		delete_keys(10, TOO_MANY - 12);
		pass_seconds(PAUSE_S_MAX);
		expect_in_sync(BIG);
		assert_int_equal(rig_count_staged(&rig.sites[HUB(BIG)]), 0);
		create(TOO_MANY, 1); /* Nothing has compacted the hub. */
		pass_seconds(1);
		expect_in_sync(BIG);
	}
}

static void test_deletions_reach_a_hub_that_is_over_its_quota(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	quota_bytes /= 2;
	delete_keys(0, TOO_MANY);
	put(BIG, TOO_MANY, KIB);
	pass_seconds(PAUSE_S_MAX);
	expect_in_sync(BIG);
}

static void test_a_site_that_rewrites_one_object_stalls_until_a_compaction(void **state)
{
	(void)state;
	begin(false);
	connect_all();
	for (int i = 0; i < 2 * TOO_MANY; i++) {
		put(BIG, 0, VALUE_BYTES);
		pass_seconds(5);
	}
	expect_only_big_stalled();
	compact_hub();
	pass_seconds(3);
	expect_in_sync(BIG);
}

/* Returns whether a hub on etcd merges a first resync of 1.5 MiB in one step. */
static bool first_resync_fits_etcd(size_t value_bytes)
{
	bool fits;

	begin(true);
	for (int i = 0; i < (int)(3 * MIB / 2 / value_bytes); i++)
		put(BIG, i, value_bytes);
	connect_all();
	fits = is_even(at_hub(BIG));
	pass_seconds(PAUSE_S_MAX);
	expect_in_sync(BIG);
	return fits;
}

static void test_a_resync_on_etcd_leaves_space_to_copy_large_objects(void **state)
{
	assert_true(first_resync_fits_etcd(VALUE_BYTES / 4));
	end(state);
	assert_false(first_resync_fits_etcd(VALUE_BYTES));
}

static void test_a_steady_site_never_stalls_in_a_hub_that_is_compacted(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	for (int i = 0; i < 200; i++) {
		put(QUIET, 0, 8 * KIB);
		pass_seconds(1);
		expect_in_sync(QUIET);
		if (i % 5 == 0)
			compact_hub();
	}
	expect_only_big_stalled();
}

static int64_t newest_write_of_hub(void)
{
	return atomic_load(&rig.sites[HUB(BIG)].engine->stamper->written[GROUP_CORE]);
}

static void test_a_first_resync_that_does_not_fit_waits_until_the_site_shrinks(void **state)
{
	int64_t before;

	(void)state;
	begin(false);
	create(0, TOO_MANY);
	connect_all();
	expect_only_big_stalled();
	assert_null(rig_get(&rig.sites[HUB(BIG)], key_of(0)));
	put(BIG, 0, VALUE_BYTES); /* This staged key is fetched again before the deletions. */
	delete_keys(40, TOO_MANY - 40);
	quota_bytes -= MIB;
	before = newest_write_of_hub();
	pass_seconds(PAUSE_S_MAX);
	expect_in_sync(BIG);
	assert_int_equal(newest_write_of_hub(), before); /* It needed no early merge. */
}

static void test_restarts_give_a_stalled_site_no_more_room(void **state)
{
	int64_t before_bytes;

	(void)state;
	stall_by_new_objects(false);
	before_bytes = free_bytes();
	for (int i = 0; i < 20; i++)
		restart_hub();
	expect_only_big_stalled();
	assert_true(free_bytes() > before_bytes * 3 / 4);
}

static void test_a_stalled_site_causes_little_traffic_and_no_notices(void **state)
{
	unsigned notices[NOTICE_KINDS];
	uint64_t bytes;

	(void)state;
	stall_by_new_objects(false);
	pass_seconds(2 * PAUSE_S_MAX);
	memcpy(notices, rig.sites[HUB(BIG)].notices, sizeof(notices));
	bytes = rig.bytes;
	pass_seconds(10 * PAUSE_S_MAX);
	assert_in_range(rig.bytes - bytes, 1, 10 * MIB);
	assert_memory_equal(notices, rig.sites[HUB(BIG)].notices, sizeof(notices));
}

static void test_a_report_of_fewer_keys_ends_the_pause(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	pass_seconds(250); /* The longest pause has begun. */
	reserve_receive_health(at_hub(BIG), &(struct health){.keys = TOO_MANY});
	delete_keys(0, TOO_MANY);
	pass_seconds(20);
	assert_true(reserve_is_refusing(at_hub(BIG)));
	reserve_receive_health(at_hub(BIG), &(struct health){.keys = 1});
	pass_seconds(2);
	expect_in_sync(BIG);
}

static void test_a_report_of_fewer_bytes_ends_the_pause(void **state)
{
	struct health health = {.keys = TOO_MANY, .quota_used_bytes = TOO_MANY * VALUE_BYTES};

	(void)state;
	stall_by_new_objects(false);
	pass_seconds(250); /* The longest pause has begun. */
	reserve_receive_health(at_hub(BIG), &health);
	for (int i = 0; i < TOO_MANY; i++)
		put(BIG, i, 16);
	pass_seconds(20);
	assert_true(reserve_is_pausing(at_hub(BIG), GROUP_CORE));
	health.quota_used_bytes = MIB;
	reserve_receive_health(at_hub(BIG), &health);
	assert_false(reserve_is_pausing(at_hub(BIG), GROUP_CORE));
}

static void test_deletions_in_windows_wait_for_compactions(void **state)
{
	int count = fill_with_small_objects(false);

	(void)state;
	for (int i = 0; i < count; i++) {
		rig_delete(&rig.sites[BIG], long_key_of(i));
		if (i % 20 == 0)
			pass_seconds(1);
	}
	assert_true(reserve_is_refusing(at_hub(BIG)));
	assert_true(at_hub(BIG)->pulls[GROUP_CORE].on);
	expect_in_sync_after_compactions();
}

static void test_deletions_in_a_resync_wait_for_compactions(void **state)
{
	for (int one_change = 0; one_change < 2; one_change++) {
		int count;

		if (one_change)
			end(state);
		count = fill_with_small_objects(one_change);
		rig_disconnect(&rig, BIG, HUB(BIG));
		for (int i = 0; i < count; i++)
			rig_delete(&rig.sites[BIG], long_key_of(i));
		reconnect_without_log();
		pass_seconds(60);
		assert_int_equal(twin_state(), TWIN_PARTIAL);
		expect_in_sync_after_compactions();
	}
}

static void test_a_site_that_has_replaced_its_data_continues(void **state)
{
	for (int one_change = 0; one_change < 2; one_change++) {
		if (one_change)
			end(state);
		stall_by_new_objects(one_change);
		delete_keys(1, TOO_MANY - 1);
		create(-24, 24); /* These are fetched before the deletions. */
		pass_seconds(PAUSE_S_MAX);
		assert_true(twin_has(0));
		assert_false(twin_has(1));
		assert_int_equal(twin_state(), TWIN_PARTIAL);
		restart_hub();
		assert_int_equal(twin_state(), TWIN_PARTIAL);
		expect_only_big_stalled();
		expect_in_sync_after_compactions();
		assert_non_null(rig_get(&rig.sites[HUB(BIG)], key_of(9999)));
		restart_hub();
		assert_int_equal(twin_state(), TWIN_WHOLE);
	}
}

static bool recreate_before_early_merge(struct rig_link *link, struct bytes message)
{
	(void)link;
	(void)message;
	if (twin_state() == TWIN_PARTIAL || !rig.sites[HUB(BIG)].engine->asking ||
	    rig.sites[HUB(BIG)].engine->asking->early.phase != EARLY_MERGING)
		return false;
	rig.spy = NULL;
	put(BIG, 1, KIB);
	return false;
}

static void test_an_early_deletion_spares_an_object_that_was_created_again(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	delete_keys(0, TOO_MANY - 40);
	rig.spy = recreate_before_early_merge;
	pass_seconds(PAUSE_S_MAX);
	assert_null(rig.spy);
	assert_false(twin_has(1));
	expect_in_sync_after_compactions();
	assert_non_null(rig_get(&rig.sites[BIG], key_of(1)));
}

/* Without the hub's dots, the two sides would differ although they have the same writes. */
static void test_early_deletions_are_writes_of_the_hub(void **state)
{
	int64_t before;

	(void)state;
	stall_by_new_objects(false);
	before = newest_write_of_hub();
	delete_keys(0, TOO_MANY - 40);
	pass_seconds(PAUSE_S_MAX);
	assert_true(newest_write_of_hub() > before);
}

static void test_a_few_deletions_leave_the_twin_of_a_stalled_site_whole(void **state)
{
	(void)state;
	stall_by_new_objects(false);
	delete_keys(0, 2);
	pass_seconds(2 * PAUSE_S_MAX);
	assert_true(twin_has(0));
	assert_int_equal(twin_state(), TWIN_WHOLE);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, end)
	const struct CMUnitTest tests[] = {
		TEST(test_a_growing_site_stalls_alone_until_there_is_room),
		TEST(test_deletions_pass_the_backlog_of_a_stalled_site),
		TEST(test_deletions_reach_a_hub_that_is_over_its_quota),
		TEST(test_a_site_that_rewrites_one_object_stalls_until_a_compaction),
		TEST(test_a_resync_on_etcd_leaves_space_to_copy_large_objects),
		TEST(test_a_steady_site_never_stalls_in_a_hub_that_is_compacted),
		TEST(test_a_first_resync_that_does_not_fit_waits_until_the_site_shrinks),
		TEST(test_restarts_give_a_stalled_site_no_more_room),
		TEST(test_a_stalled_site_causes_little_traffic_and_no_notices),
		TEST(test_a_report_of_fewer_keys_ends_the_pause),
		TEST(test_a_report_of_fewer_bytes_ends_the_pause),
		TEST(test_deletions_in_windows_wait_for_compactions),
		TEST(test_deletions_in_a_resync_wait_for_compactions),
		TEST(test_a_site_that_has_replaced_its_data_continues),
		TEST(test_an_early_deletion_spares_an_object_that_was_created_again),
		TEST(test_early_deletions_are_writes_of_the_hub),
		TEST(test_a_few_deletions_leave_the_twin_of_a_stalled_site_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
