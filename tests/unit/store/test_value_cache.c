/* SPDX-License-Identifier: Apache-2.0 */
/* The cache of values: what it gives is what was put, and it never holds more than it may. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "shim/base/limits.h"
#include "shim/store/read/value_cache.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define CACHE_BYTES ((size_t)64 * KIB)

static struct value_cache *new_cache(size_t bytes_max)
{
	struct value_cache *cache;

	assert_int_equal(value_cache_new(bytes_max, &cache), ERR_OK);
	return cache;
}

/* A value that its row number decides. */
static struct bytes value_of(int64_t row, uint8_t *room)
{
	size_t size = 1 + (size_t)(row * 7) % 600;

	memset(room, (int)(row % 251), size);
	return bytes_of(room, size);
}

static void put_row(struct value_cache *cache, int64_t row, struct bytes value, struct bytes meta)
{
	value_cache_put_rows(cache, &(struct value_row){row, value, meta, 0}, 1);
}

/* By a deletion, which has nothing to keep. */
static void replace(struct value_cache *cache, int64_t row)
{
	value_cache_put_rows(cache, &(struct value_row){.row = INT64_MAX, .replaces = row}, 1);
}

static bool has(struct value_cache *cache, int64_t row)
{
	uint8_t wanted[1024], got[1024];
	struct bytes value = value_of(row, wanted);

	if (!value_cache_get(cache, row, value.size, got))
		return false;
	assert_memory_equal(got, wanted, value.size);
	return true;
}

static void test_a_value_comes_back_as_it_was_put(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	uint8_t room[1024], other[1024];
	struct bytes value = value_of(5, room);

	(void)state;
	assert_false(has(cache, 5));
	value_cache_put(cache, 5, value);
	value_cache_put(cache, 5, value);
	assert_true(has(cache, 5));
	assert_false(has(cache, 6));
	assert_false(value_cache_get(cache, 5, value.size - 1, other));
	assert_int_equal(value_cache_stats(cache).hits, 1);
	assert_int_equal(value_cache_stats(cache).misses, 3);
	value_cache_free(cache);
}

static void test_a_row_comes_with_its_meta(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	struct arena arena, none;
	uint8_t room[1024];
	struct bytes value, meta;

	(void)state;
	arena_init(&arena, 4096);
	arena_init(&none, 0);
	value_cache_put(cache, 4, value_of(4, room));
	assert_false(value_cache_get_row(cache, 4, &arena, &value, &meta)); /* nobody knows it */
	put_row(cache, 5, value_of(5, room), BYTES_LITERAL("meta"));
	put_row(cache, 6, bytes_of(NULL, 0), BYTES_LITERAL("of a deletion"));
	put_row(cache, 7, value_of(7, room), bytes_of(NULL, 0));
	assert_true(has(cache, 5));
	assert_true(value_cache_get_row(cache, 5, &arena, &value, &meta));
	assert_true(bytes_equal(value, value_of(5, room)));
	assert_true(bytes_equal(meta, BYTES_LITERAL("meta")));
	assert_true(value_cache_get_row(cache, 6, &arena, NULL, &meta));
	assert_true(bytes_equal(meta, BYTES_LITERAL("of a deletion")));
	assert_true(value_cache_get_row(cache, 7, &arena, &value, &meta));
	assert_int_equal(meta.size, 0);
	assert_false(value_cache_get_row(cache, 5, &none, &value, &meta));
	arena_fini(&arena);
	arena_fini(&none);
	value_cache_free(cache);
}

static void test_the_cache_stays_within_its_bytes(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	uint8_t room[1024];
	size_t kept = 0;

	(void)state;
	for (int64_t row = 1; row <= 5000; row++) {
		value_cache_put(cache, row, value_of(row, room));
		assert_true(value_cache_stats(cache).bytes <= CACHE_BYTES);
	}
	for (int64_t row = 1; row <= 5000; row++)
		kept += has(cache, row);
	assert_in_range(kept, 50, 1000);
	assert_true(has(cache, 5000));
	value_cache_free(cache);
}

static void test_a_value_that_is_asked_for_outlives_others(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	uint8_t room[1024];

	(void)state;
	for (int64_t row = 1; row <= 5000; row++) {
		value_cache_put(cache, row, value_of(row, room));
		assert_true(has(cache, 1));
	}
	assert_false(has(cache, 2));
	value_cache_free(cache);
}

/* Asked for once, as by a watcher; then there is room for the newer ones. */
static void test_what_was_replaced_goes_first(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	uint8_t room[1024];

	(void)state;
	for (int64_t row = 1; row <= 40; row++)
		value_cache_put(cache, row, value_of(row, room));
	for (int64_t row = 41; row <= 5000; row++) {
		value_cache_put(cache, row, value_of(row, room));
		assert_true(has(cache, row));
		replace(cache, row);
		replace(cache, row);
		assert_true(has(cache, row));
		assert_true(value_cache_stats(cache).bytes <= CACHE_BYTES);
	}
	for (int64_t row = 1; row <= 40; row++)
		assert_true(has(cache, row));
	assert_false(has(cache, 4000));
	value_cache_free(cache);
}

/* The second half of each call replaces the first. */
static void test_rows_that_come_together_are_kept_and_replace(void **state)
{
	struct value_cache *cache = new_cache(8 * CACHE_BYTES);
	static uint8_t rooms[VALUE_ROWS_MAX][1024];
	struct value_row rows[VALUE_ROWS_MAX];
	const int64_t half = VALUE_ROWS_MAX / 2, end = 1 + 14 * VALUE_ROWS_MAX;

	(void)state;
	for (int64_t first = 1; first < end; first += VALUE_ROWS_MAX) {
		for (int64_t i = 0; i < VALUE_ROWS_MAX; i++)
			rows[i] = (struct value_row){.row = first + i,
						     .value = value_of(first + i, rooms[i]),
						     .replaces = i < half ? 0 : first + i - half};
		value_cache_put_rows(cache, rows, VALUE_ROWS_MAX);
	}
	for (int64_t row = 1; row < end; row++)
		if ((row - 1) % VALUE_ROWS_MAX >= half || row > end - VALUE_ROWS_MAX)
			assert_true(has(cache, row));
	for (int64_t row = 1; row <= half; row++)
		assert_false(has(cache, row));
	value_cache_free(cache);
}

/* Writes rows 1 to `writes` to `keys` keys in turn. */
static void update_keys(struct value_cache *cache, int64_t keys, int64_t writes, struct bytes value)
{
	for (int64_t row = 1; row <= writes; row++) {
		struct value_row written = {
			.row = row, .value = value, .replaces = row > keys ? row - keys : 0};

		value_cache_put_rows(cache, &written, 1);
	}
}

static int64_t count_cached(struct value_cache *cache, int64_t from, int64_t to, size_t value_bytes)
{
	uint8_t *room = malloc(value_bytes);
	int64_t count = 0;

	assert_non_null(room);
	for (int64_t row = from; row <= to; row++)
		count += value_cache_get(cache, row, value_bytes, room);
	free(room);
	return count;
}

static void test_small_replaced_values_are_limited_by_count(void **state)
{
	struct value_cache *cache = new_cache((size_t)16 * MIB);

	(void)state;
	update_keys(cache, 1000, 50000, BYTES_LITERAL("small"));
	assert_int_equal(count_cached(cache, 46001, 50000, 5), 4000); /* 3,000 are replaced */
	assert_in_range(count_cached(cache, 1, 49000, 5), 3000, WRITER_BATCH_OPS_MAX + 100);
	value_cache_free(cache);
}

static void test_large_replaced_values_are_limited_by_bytes(void **state)
{
	static const uint8_t value[5000];
	struct value_cache *cache = new_cache((size_t)16 * MIB);

	(void)state;
	update_keys(cache, 100, 10000, bytes_of(value, sizeof(value)));
	assert_int_equal(count_cached(cache, 9401, 10000, sizeof(value)), 600);
	assert_true(value_cache_stats(cache).bytes < (size_t)5 * MIB);
	value_cache_free(cache);
}

/* Each of these values exceeds the share that replaced values have in a part. */
static void test_a_few_huge_replaced_values_stay_while_there_is_room(void **state)
{
	static const uint8_t value[CACHE_BYTES / 8 / 4];
	struct value_cache *cache = new_cache(CACHE_BYTES);

	(void)state;
	update_keys(cache, 1, 16, bytes_of(value, sizeof(value)));
	assert_int_equal(count_cached(cache, 1, 16, sizeof(value)), 16);
	value_cache_free(cache);
}

static void test_the_values_of_a_large_deletion_outlive_the_next_writes(void **state)
{
	struct value_cache *cache = new_cache((size_t)16 * MIB);

	(void)state;
	update_keys(cache, 20000, 20000, BYTES_LITERAL("small"));
	for (int64_t row = 1; row <= 20000; row++)
		replace(cache, row);
	put_row(cache, 20001, BYTES_LITERAL("small"), bytes_of(NULL, 0));
	assert_in_range(count_cached(cache, 1, 20000, 5), 19990, 20000);
	value_cache_free(cache);
}

static void put_rows(struct value_cache *cache, int64_t from, int64_t to)
{
	uint8_t room[1024];

	for (int64_t row = from; row < to; row++) {
		put_row(cache, row, value_of(row, room), bytes_of(NULL, 0));
		replace(cache, row - 1);
	}
}

static void test_a_follower_keeps_what_is_written_while_somebody_asks(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);

	(void)state;
	put_rows(cache, 1, 10000);
	assert_true(has(cache, 9999)); /* who leads keeps all */
	value_cache_follow(cache, true);
	put_rows(cache, 10000, 20000);
	assert_false(has(cache, 19999));
	put_rows(cache, 20000, 20010); /* somebody has asked */
	assert_true(has(cache, 20009));
	put_rows(cache, 20010, 30000);
	value_cache_follow(cache, false);
	put_rows(cache, 30000, 30010);
	assert_true(has(cache, 30009));
	value_cache_free(cache);
}

static void test_a_value_larger_than_a_part_is_not_kept(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	uint8_t *large = calloc(1, CACHE_BYTES);

	(void)state;
	assert_non_null(large);
	value_cache_put(cache, 1, bytes_of(large, CACHE_BYTES));
	assert_false(value_cache_get(cache, 1, CACHE_BYTES, large));
	assert_int_equal(value_cache_stats(cache).bytes, 0);
	free(large);
	value_cache_free(cache);
}

#define THREADS 4
#define TURNS 20000

static void *churn(void *context)
{
	struct value_cache *cache = context;
	uint8_t room[1024];

	for (int64_t i = 0; i < TURNS; i++) {
		int64_t row = 1 + (i * 31) % 700;

		value_cache_expect(cache, &row, 1);
		if (!has(cache, row))
			value_cache_put(cache, row, value_of(row, room));
		if (i % 3 == 0)
			replace(cache, row);
	}
	return NULL;
}

static void test_threads_share_it(void **state)
{
	struct value_cache *cache = new_cache(CACHE_BYTES);
	pthread_t threads[THREADS];
	struct value_cache_stats stats;

	(void)state;
	for (size_t i = 0; i < THREADS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, churn, cache), 0);
	for (size_t i = 0; i < THREADS; i++)
		pthread_join(threads[i], NULL);
	stats = value_cache_stats(cache);
	assert_int_equal(stats.hits + stats.misses, (uint64_t)THREADS * TURNS);
	assert_true(stats.bytes <= CACHE_BYTES);
	value_cache_free(cache);
}

static void test_large_reads_rarely_evict_but_a_popular_value_gets_in(void **state)
{
	static uint8_t large[256 * KIB];
	struct value_cache *cache = new_cache(16 * sizeof(large)); /* one fits into each part */
	int admitted = 0;

	(void)state;
	for (int64_t row = 1; row <= 200; row++) {
		value_cache_put(cache, row, bytes_of(large, sizeof(large)));
		admitted += value_cache_get(cache, row, sizeof(large), large);
		assert_true(admitted > 0);
	}
	assert_in_range(admitted, 8, 8 + 200 / 16);
	for (int i = 0; i < 16; i++)
		value_cache_put(cache, 201, bytes_of(large, sizeof(large)));
	assert_true(value_cache_get(cache, 201, sizeof(large), large));
	value_cache_free(cache);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_value_comes_back_as_it_was_put),
		cmocka_unit_test(test_a_row_comes_with_its_meta),
		cmocka_unit_test(test_the_cache_stays_within_its_bytes),
		cmocka_unit_test(test_a_value_that_is_asked_for_outlives_others),
		cmocka_unit_test(test_what_was_replaced_goes_first),
		cmocka_unit_test(test_rows_that_come_together_are_kept_and_replace),
		cmocka_unit_test(test_small_replaced_values_are_limited_by_count),
		cmocka_unit_test(test_large_replaced_values_are_limited_by_bytes),
		cmocka_unit_test(test_a_few_huge_replaced_values_stay_while_there_is_room),
		cmocka_unit_test(test_the_values_of_a_large_deletion_outlive_the_next_writes),
		cmocka_unit_test(test_a_follower_keeps_what_is_written_while_somebody_asks),
		cmocka_unit_test(test_a_value_larger_than_a_part_is_not_kept),
		cmocka_unit_test(test_large_reads_rarely_evict_but_a_popular_value_gets_in),
		cmocka_unit_test(test_threads_share_it),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
