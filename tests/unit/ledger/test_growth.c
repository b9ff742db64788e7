/* SPDX-License-Identifier: Apache-2.0 */
/* test_growth.c - which changes a hub admits, and how much of its reserve is then left. */
#include "sync/core/ledger/growth.h"

#include "shim/base/limits.h"
#include "sync/hub/etcd/etcd_usage.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MB ((int64_t)MIB)
#define QUOTA_BYTES (2048 * MB)
#define RESERVE_BYTES (QUOTA_BYTES / 8)

static struct headroom room_with(int64_t free_bytes)
{
	return (struct headroom){QUOTA_BYTES - free_bytes, free_bytes, .head = 1};
}

/* Nothing is compacted, so each write takes space. */
static bool try_write(struct growth *growth, struct headroom *room, int64_t written_bytes,
		      int64_t replaced_bytes)
{
	struct growth_request request = {{written_bytes, replaced_bytes, 0, 0}, written_bytes, 0};

	if (!growth_admits(growth, room, &request))
		return false;
	growth_add(growth, room, request.change);
	room->used_bytes += written_bytes;
	room->free_bytes -= written_bytes;
	room->head++;
	return true;
}

static void write_until_refused(struct growth *growth, struct headroom *room,
				int64_t replaced_bytes)
{
	while (try_write(growth, room, MB, replaced_bytes))
		assert_true(room->free_bytes > 0);
}

static void test_one_site_takes_a_fifth_of_the_reserve(void **state)
{
	const int64_t replaced_bytes[] = {0, MB, MB + 1};

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		struct headroom room = room_with(QUOTA_BYTES);
		struct growth growth = {0};

		write_until_refused(&growth, &room, replaced_bytes[i]);
		assert_in_range(room.free_bytes, RESERVE_BYTES * 79 / 100,
				RESERVE_BYTES * 81 / 100);
	}
}

static void test_many_growing_sites_leave_room_for_a_small_write(void **state)
{
	struct headroom room = room_with(QUOTA_BYTES);

	(void)state;
	for (int site = 0; site < 1000; site++)
		write_until_refused(&(struct growth){0}, &room, 0);
	assert_true(try_write(&(struct growth){0}, &room, 100 * KIB, 0));
}

static void test_creating_and_deleting_counts_as_growth(void **state)
{
	struct headroom room = room_with(RESERVE_BYTES);
	struct growth growth = {0};

	(void)state;
	while (try_write(&growth, &room, MB, 0)) {
		assert_true(try_write(&growth, &room, 0, MB));
		assert_true(room.free_bytes > RESERVE_BYTES * 3 / 4);
	}
}

static void test_a_compaction_ends_history_but_not_live_growth(void **state)
{
	struct headroom room = room_with(RESERVE_BYTES), other = room;
	struct growth history = {0}, live = {0};

	(void)state;
	write_until_refused(&history, &room, MB);
	room.compacted = room.head - 5;
	assert_false(try_write(&history, &room, 10 * MB, 10 * MB));
	room.compacted = room.head;
	assert_true(try_write(&history, &room, 10 * MB, 10 * MB));

	write_until_refused(&live, &other, 0);
	other.compacted = other.head;
	assert_false(try_write(&live, &other, MB, 0));
}

static void test_shrinking_takes_a_third_of_the_reserve_until_a_compaction(void **state)
{
	struct headroom room = room_with(RESERVE_BYTES);
	struct growth growth = {0};

	(void)state;
	write_until_refused(&growth, &room, 2 * MB);
	assert_in_range(room.free_bytes, RESERVE_BYTES * 66 / 100, RESERVE_BYTES * 68 / 100);
	room.compacted = room.head;
	assert_true(try_write(&growth, &room, MB, 2 * MB));
}

static void test_a_site_that_has_used_its_share_can_still_shrink_slowly(void **state)
{
	struct headroom room = room_with(RESERVE_BYTES);
	struct growth growth = {0};

	(void)state;
	write_until_refused(&growth, &room, 0);
	assert_false(growth_awaits_compaction(&growth, &room));
	write_until_refused(&growth, &room, MB + 1);
	assert_in_range(room.free_bytes, RESERVE_BYTES * 63 / 100, RESERVE_BYTES * 65 / 100);
	assert_true(growth_awaits_compaction(&growth, &room));
}

static void test_the_forecast_for_small_steps_matches_their_admission(void **state)
{
	(void)state;
	for (int64_t free_bytes = 100 * MB; free_bytes < QUOTA_BYTES; free_bytes *= 2) {
		struct headroom before = room_with(free_bytes), room = before;
		struct growth growth = {0};
		int64_t bytes;

		write_until_refused(&growth, &room, 0);
		bytes = free_bytes - room.free_bytes;
		assert_true(growth_admits_in_steps(&(struct growth){0}, &before, bytes - MB));
		assert_false(growth_admits_in_steps(&(struct growth){0}, &before, bytes + 2 * MB));
		assert_false(growth_admits_in_steps(&growth, &room, 2 * MB));
		assert_true(growth_admits_in_steps(&growth, &room, 0));
	}
}

static void test_only_a_full_hub_admits_more_than_is_free(void **state)
{
	struct headroom almost_full = room_with(MB / 2), full = room_with(0);

	(void)state;
	assert_false(try_write(&(struct growth){0}, &almost_full, MB, 2 * MB));
	assert_true(try_write(&(struct growth){0}, &full, MB, 2 * MB));
}

static void test_a_record_keeps_the_growth(void **state)
{
	const struct growth growth = {1, {{{2, 3}, {4, 5}}}, {{{6, 7}, {8, 9}}}, 10};
	struct buffer buffer = BUFFER_INIT(KIB);
	struct growth decoded;

	(void)state;
	assert_true(growth_encode(&growth, &buffer));
	decoded = growth_decode(buffer_bytes(&buffer));
	assert_memory_equal(&decoded, &growth, sizeof(growth));
	buffer.size--;
	decoded = growth_decode(buffer_bytes(&buffer));
	assert_true(growth_is_empty(&decoded));
	buffer_fini(&buffer);
}

static int64_t etcd_free_bytes(const struct etcd_usage *usage, int64_t disk_free_bytes)
{
	struct headroom room;

	assert_true(etcd_usage_headroom(usage, 100 * MB, disk_free_bytes, &room));
	return room.free_bytes;
}

static struct etcd_health health_of(int64_t file_bytes, int64_t quota_bytes)
{
	return (struct etcd_health){.database_bytes = file_bytes,
				    .in_use_bytes = file_bytes,
				    .quota_bytes = quota_bytes};
}

static void test_writes_count_until_etcd_reports_them(void **state)
{
	struct etcd_health health = health_of(MB, 50 * MB);
	struct etcd_usage usage = {0};

	(void)state;
	etcd_usage_tick(&usage, &health, 0);
	etcd_usage_add(&usage, 9 * MB);
	etcd_usage_tick(&usage, &health, 0);
	assert_int_equal(etcd_free_bytes(&usage, QUOTA_BYTES), 40 * MB);
	health = health_of(5 * MB, 50 * MB);
	for (int i = 0; i < ETCD_USAGE_SAMPLES; i++)
		etcd_usage_tick(&usage, &health, 0);
	assert_int_equal(etcd_free_bytes(&usage, QUOTA_BYTES), 45 * MB);
	assert_int_equal(etcd_free_bytes(&usage, MB), MB);
}

static void test_an_unreported_quota_is_assumed_until_etcd_outgrows_it(void **state)
{
	struct etcd_health health = health_of(10 * MB, 0);
	struct etcd_usage usage = {0};
	struct headroom room;

	(void)state;
	assert_false(etcd_usage_headroom(&usage, 100 * MB, QUOTA_BYTES, &room));
	etcd_usage_tick(&usage, &health, 0);
	assert_int_equal(etcd_free_bytes(&usage, QUOTA_BYTES), 90 * MB);
	health.database_bytes = 101 * MB;
	etcd_usage_tick(&usage, &health, 0);
	assert_int_equal(etcd_free_bytes(&usage, QUOTA_BYTES), QUOTA_BYTES);
}

static struct headroom room_with_free_pages(int64_t file_bytes, int64_t in_use_bytes)
{
	struct etcd_health health = health_of(file_bytes, 2048 * MB);
	struct etcd_usage usage = {0};
	struct headroom room;

	health.in_use_bytes = in_use_bytes;
	etcd_usage_tick(&usage, &health, 0);
	assert_true(etcd_usage_headroom(&usage, 0, INT64_MAX, &room));
	assert_int_equal(headroom_capacity_bytes(&room), 2048 * MB);
	return room;
}

static void test_free_pages_of_etcd_count_little(void **state)
{
	const struct headroom filled = room_with_free_pages(1848 * MB, 1838 * MB),
			      shrunk = room_with_free_pages(1848 * MB, 500 * MB);

	(void)state;
	assert_true(growth_is_limited(&filled));
	assert_false(growth_is_limited(&shrunk));
	assert_int_equal(shrunk.free_bytes, 300 * MB);
	assert_true(growth_admits_in_steps(&(struct growth){0}, &shrunk, 1200 * MB));
	assert_false(growth_admits_in_steps(&(struct growth){0}, &shrunk, 1400 * MB));
	assert_int_equal(room_with_free_pages(1048 * MB, 500 * MB).free_bytes, 1128 * MB);
	assert_int_equal(room_with_free_pages(2044 * MB, 500 * MB).free_bytes, 6 * MB);
	assert_int_equal(room_with_free_pages(2049 * MB, 500 * MB).free_bytes, -MB);
}

/* Returns how many values of 1 MiB a site may add to an etcd whose file has 1,900 MiB, of which 100
 * are in use.  Each value makes the file larger by file_bytes. */
static int count_admitted(int64_t file_bytes)
{
	const struct growth_request request = {.change.written_bytes = MB, .peak_bytes = MB};
	struct growth growth = {0};

	for (int count = 0;; count++) {
		struct headroom room =
			room_with_free_pages(1900 * MB + count * file_bytes, (100 + count) * MB);

		assert_true(growth_is_limited(&room));
		if (!growth_admits(&growth, &room, &request))
			return count;
		growth_add(&growth, &room, request.change);
	}
}

static void test_values_that_reuse_free_pages_are_no_growth(void **state)
{
	(void)state;
	assert_in_range(count_admitted(0), 1700, 1790);
	assert_in_range(count_admitted(MB), 30, 50);
}

static void replace_values(struct etcd_usage *usage, struct value_sizes *sizes, int count,
			   uint32_t old_bytes, uint32_t new_bytes)
{
	for (int i = 0; i < count; i++)
		value_sizes_replace(sizes, old_bytes, new_bytes);
	etcd_usage_note_values(usage, sizes);
}

static void test_etcd_keeps_space_to_copy_its_largest_values(void **state)
{
	const struct etcd_health health = health_of(1000 * MB, 2000 * MB);
	struct value_sizes sizes = {0};
	struct etcd_usage usage = {0};

	(void)state;
	etcd_usage_tick(&usage, &health, 0);
	replace_values(&usage, &sizes, 100000, 0, 4 * KIB);
	assert_int_equal(etcd_free_bytes(&usage, INT64_MAX), 1000 * MB - 3000 * (int64_t)KIB);
	replace_values(&usage, &sizes, 125, 4 * KIB, MIB);
	assert_int_equal(etcd_free_bytes(&usage, INT64_MAX), 750 * MB - 2000 * (int64_t)KIB);
	replace_values(&usage, &sizes, 300, 4 * KIB, MIB);
	assert_int_equal(etcd_free_bytes(&usage, INT64_MAX), 250 * MB);
	assert_int_equal(etcd_usage_peak_bytes(&usage), 1750 * MB);
	replace_values(&usage, &sizes, 425, MIB, 3 * MIB / 2);
	assert_int_equal(etcd_free_bytes(&usage, INT64_MAX), 125 * MB);
}

static void test_deleted_values_may_be_copied_until_etcd_is_compacted(void **state)
{
	struct etcd_health health = health_of(20 * MB, 0);
	struct value_sizes sizes = {0};
	struct etcd_usage usage = {0};

	(void)state;
	health.revision = 10;
	etcd_usage_tick(&usage, &health, 0);
	replace_values(&usage, &sizes, 10, 0, MIB);
	health.revision = 20;
	etcd_usage_tick(&usage, &health, 10);
	replace_values(&usage, &sizes, 10, MIB, 0);
	assert_int_equal(etcd_free_bytes(&usage, INT64_MAX), 60 * MB);
	etcd_usage_tick(&usage, &health, 20);
	etcd_usage_note_values(&usage, &sizes);
	assert_int_equal(etcd_free_bytes(&usage, INT64_MAX), 80 * MB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_one_site_takes_a_fifth_of_the_reserve),
		cmocka_unit_test(test_many_growing_sites_leave_room_for_a_small_write),
		cmocka_unit_test(test_creating_and_deleting_counts_as_growth),
		cmocka_unit_test(test_a_compaction_ends_history_but_not_live_growth),
		cmocka_unit_test(test_shrinking_takes_a_third_of_the_reserve_until_a_compaction),
		cmocka_unit_test(test_a_site_that_has_used_its_share_can_still_shrink_slowly),
		cmocka_unit_test(test_the_forecast_for_small_steps_matches_their_admission),
		cmocka_unit_test(test_only_a_full_hub_admits_more_than_is_free),
		cmocka_unit_test(test_a_record_keeps_the_growth),
		cmocka_unit_test(test_writes_count_until_etcd_reports_them),
		cmocka_unit_test(test_free_pages_of_etcd_count_little),
		cmocka_unit_test(test_values_that_reuse_free_pages_are_no_growth),
		cmocka_unit_test(test_etcd_keeps_space_to_copy_its_largest_values),
		cmocka_unit_test(test_deleted_values_may_be_copied_until_etcd_is_compacted),
		cmocka_unit_test(test_an_unreported_quota_is_assumed_until_etcd_outgrows_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
