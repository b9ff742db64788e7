/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_reserve.c - a hub stalls the site that would fill it, and no other. */
#include "sync/engine/peer/reserve.h"

#include "sync/engine/gate/gate.h"
#include "sync/engine/peer/twin_state.h"
#include "sync/engine/resync/asking.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

#define SITES 2
#define BIG 0 /* the site that grows */
#define QUIET 1
#define HUB(site) ((site) + SITES)
#define QUOTA_BYTES (8 * (int64_t)MIB)
#define RESERVE_BYTES (QUOTA_BYTES / 4)
#define VALUE_BYTES (64 * KIB)
#define TOO_MANY 200 /* values */
#define PAUSE_S_MAX 300

static struct engine_rig rig;
static int64_t quota_bytes;
static int64_t free_bytes_min;

static bool read_headroom(void *context, struct headroom *ret_room)
{
	(void)context;
	*ret_room = store_headroom(rig.hub.store);
	ret_room->free_bytes = quota_bytes - ret_room->used_bytes;
	return true;
}

static int64_t free_bytes(void)
{
	return quota_bytes - store_headroom(rig.hub.store).used_bytes;
}

static void pass_seconds(int seconds)
{
	for (int i = 0; i < seconds; i++) {
		rig.now_ms += 1000;
		for (size_t site = 0; site < rig.site_count; site++)
			engine_tick(rig.sites[site].engine);
		for (int steps = 0; rig_step(&rig); steps++) {
			assert_in_range(steps, 0, 100000);
			free_bytes_min = MIN(free_bytes_min, free_bytes());
		}
	}
}

static void connect_all(void)
{
	rig.link_count = 0;
	for (size_t site = 0; site < SITES; site++)
		rig_connect(&rig, site, HUB(site));
	pass_seconds(2);
}

static void restart_hub(void)
{
	for (size_t site = 0; site < SITES; site++)
		rig_disconnect(&rig, site, HUB(site));
	rig_hub_stop(&rig);
	rig_hub_start(&rig);
	connect_all();
}

static void begin(bool one_change)
{
	free_bytes_min = quota_bytes = QUOTA_BYTES;
	rig_new_twin(&rig, SITES, SITES);
	rig_hub_stop(&rig);
	for (size_t site = 0; site < SITES; site++) {
		rig.sites[HUB(site)].config.host.headroom = read_headroom;
		rig.sites[HUB(site)].config.one_change = one_change;
		rig.sites[HUB(site)].config.hold_revisions =
			1; /* The store's own quota is larger. */
	}
	rig_hub_start(&rig);
}

static int end(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

/* The site's peer at the hub, and the hub's peer at the site. */
static struct engine_peer *at_hub(size_t site)
{
	return rig.links[2 * site + 1].peer;
}

static struct engine_peer *at_site(size_t site)
{
	return rig.links[2 * site].peer;
}

static const char *key_of(int number)
{
	static char key[64];

	snprintf(key, sizeof(key), "/registry/configmaps/shop/c%04d", number);
	return key;
}

static void put(size_t site, int number, size_t bytes)
{
	static char value[VALUE_BYTES + 1];
	static unsigned version;

	memset(value, 'x', bytes);
	value[snprintf(value, bytes, "%08u", version++)] = 'x';
	value[bytes] = 0;
	rig_put(&rig.sites[site], key_of(number), value);
}

static void create(int first, int count)
{
	for (int i = first; i < first + count; i++)
		put(BIG, i, VALUE_BYTES);
}

static void delete_keys(int first, int count)
{
	for (int i = first; i < first + count; i++)
		rig_delete(&rig.sites[BIG], key_of(i));
}

static void compact_hub(void)
{
	pass_seconds(1);
	rig_compact(&rig.sites[HUB(BIG)]);
}

static bool is_even(const struct engine_peer *peer)
{
	struct peer_status status;

	engine_peer_status(peer, &status);
	return status.is_even;
}

static void expect_in_sync(size_t site)
{
	assert_false(reserve_is_refusing(at_hub(site)));
	assert_true(is_even(at_hub(site)) && is_even(at_site(site)));
	rig_expect_same(&rig.sites[site], &rig.sites[HUB(site)]);
}

static void expect_only_big_stalled(void)
{
	assert_true(reserve_is_refusing(at_hub(BIG)));
	assert_false(is_even(at_hub(BIG)) || is_even(at_site(BIG)));
	assert_true(free_bytes() > RESERVE_BYTES / 3);
	put(QUIET, 1, KIB);
	put(HUB(QUIET), 2, KIB);
	put(HUB(BIG), 9999, KIB);
	pass_seconds(2);
	expect_in_sync(QUIET);
	assert_non_null(rig_get(&rig.sites[BIG], key_of(9999)));
}

static void stall_by_new_objects(bool one_change)
{
	begin(one_change);
	connect_all();
	create(0, TOO_MANY);
	pass_seconds(2);
	expect_only_big_stalled();
}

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

static void test_a_first_resync_that_does_not_fit_waits_until_the_site_shrinks(void **state)
{
	(void)state;
	begin(false);
	create(0, TOO_MANY);
	connect_all();
	expect_only_big_stalled();
	assert_null(rig_get(&rig.sites[HUB(BIG)], key_of(0)));
	put(BIG, 0, VALUE_BYTES); /* This staged key is fetched again before the deletions. */
	delete_keys(40, TOO_MANY - 40);
	quota_bytes -= MIB;
	pass_seconds(PAUSE_S_MAX);
	expect_in_sync(BIG);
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

static enum twin_state twin_state(void)
{
	return twin_state_of(rig.sites[HUB(BIG)].engine);
}

static bool twin_has(int number)
{
	struct arena arena;
	struct apply_row row;

	arena_init(&arena, MIB);
	assert_false(gate_read_row(rig.sites[HUB(BIG)].engine, bytes_of_string(key_of(number)),
				   &arena, &row));
	arena_fini(&arena);
	return row.live;
}

static void expect_in_sync_after_compactions(void)
{
	for (int i = 0; i < 30 && !(is_even(at_hub(BIG)) && is_even(at_site(BIG))); i++) {
		compact_hub();
		pass_seconds(20);
	}
	expect_in_sync(BIG);
	assert_int_equal(twin_state(), TWIN_WHOLE);
	assert_int_equal(rig_count_staged(&rig.sites[HUB(BIG)]), 0);
	assert_in_range(free_bytes_min, quota_bytes / 16, quota_bytes);
}

static const char *long_key_of(int number)
{
	static char key[256];

	snprintf(key, sizeof(key), "/registry/configmaps/shop/%0200d", number);
	return key;
}

/* Their tombstones are larger than the space that is left. */
static int fill_with_small_objects(bool one_change)
{
	int count = 0;

	begin(one_change);
	connect_all();
	quota_bytes = MIB;
	for (; free_bytes() > quota_bytes * 3 / 10; pass_seconds(1))
		for (int i = 0; i < 20; i++)
			rig_put(&rig.sites[BIG], long_key_of(count++), "x");
	expect_in_sync(BIG);
	return count;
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
		rig.sites[BIG].engine->config.hold_revisions = 1;
		pass_seconds(2);
		rig_compact(&rig.sites[BIG]);
		rig_disconnect(&rig, QUIET, HUB(QUIET));
		connect_all();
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
	    !rig.sites[HUB(BIG)].engine->asking->early.has_begun)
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
	const struct engine *hub;
	int64_t before;

	(void)state;
	stall_by_new_objects(false);
	hub = rig.sites[HUB(BIG)].engine;
	before = atomic_load(&hub->stamper->written[GROUP_CORE]);
	delete_keys(0, TOO_MANY - 40);
	pass_seconds(PAUSE_S_MAX);
	assert_true(atomic_load(&hub->stamper->written[GROUP_CORE]) > before);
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
		TEST(test_a_steady_site_never_stalls_in_a_hub_that_is_compacted),
		TEST(test_a_first_resync_that_does_not_fit_waits_until_the_site_shrinks),
		TEST(test_restarts_give_a_stalled_site_no_more_room),
		TEST(test_a_stalled_site_causes_little_traffic_and_no_notices),
		TEST(test_a_report_of_fewer_keys_ends_the_pause),
		TEST(test_deletions_in_windows_wait_for_compactions),
		TEST(test_deletions_in_a_resync_wait_for_compactions),
		TEST(test_a_site_that_has_replaced_its_data_continues),
		TEST(test_an_early_deletion_spares_an_object_that_was_created_again),
		TEST(test_early_deletions_are_writes_of_the_hub),
		TEST(test_a_few_deletions_leave_the_twin_of_a_stalled_site_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
