/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/block_cache.h"

#include <malloc.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

/* NULL unless the program is linked with AddressSanitizer. */
int __asan_address_is_poisoned(const volatile void *address) __attribute__((weak));

static int start(void **unused)
{
	(void)unused;
	block_cache_start();
	return 0;
}

static int tear_down(void **unused)
{
	(void)unused;
	block_cache_stop();
	return 0;
}

static void test_a_freed_block_is_reused_or_poisoned(void **unused)
{
	uint8_t *block = block_cache_alloc(100), zeros[100] = {0};

	(void)unused;
	memset(block, 0xff, 100);
	block_cache_free(block);
	if (__asan_address_is_poisoned) {
		assert_true(__asan_address_is_poisoned(block));
		return;
	}
	assert_in_range(block_cache_bytes(), 100, 128);
	assert_ptr_equal(block_cache_calloc(10, 10), block);
	assert_memory_equal(block, zeros, 100);
	assert_int_equal(block_cache_bytes(), 0);
	free(block);
}

/* The cache also receives blocks of every size from malloc(), and must not overrate them. */
static void test_each_block_is_large_enough(void **unused)
{
	(void)unused;
	for (size_t size = 0; size < BLOCK_CACHE_BLOCK_BYTES_MAX + 64; size++) {
		void *block = block_cache_alloc(size);

		assert_true(malloc_usable_size(block) >= size);
		block_cache_free(malloc(size));
		block_cache_free(block);
	}
	assert_null(block_cache_calloc(SIZE_MAX / 2 + 2, 2));
}

static void test_the_cache_is_bounded(void **unused)
{
	enum { BYTES = 1000, COUNT = 2 * BLOCK_CACHE_BYTES_MAX / BYTES };
	static void *blocks[COUNT];

	(void)unused;
	for (size_t i = 0; i < COUNT; i++)
		blocks[i] = block_cache_alloc(BYTES);
	for (size_t i = 0; i < COUNT; i++)
		block_cache_free(blocks[i]);
	if (!__asan_address_is_poisoned)
		assert_in_range(block_cache_bytes(), BLOCK_CACHE_BYTES_MAX - 2 * BYTES,
				BLOCK_CACHE_BYTES_MAX);
	block_cache_flush();
	assert_int_equal(block_cache_bytes(), 0);
}

static void *replace_block(void *block)
{
	block_cache_free(block);
	return block_cache_alloc(500);
}

static void test_other_threads_do_not_fill_the_cache(void **unused)
{
	pthread_t thread;
	void *foreign;

	(void)unused;
	assert_int_equal(pthread_create(&thread, NULL, replace_block, block_cache_alloc(100)), 0);
	assert_int_equal(pthread_join(thread, &foreign), 0);
	block_cache_free(foreign);
	assert_int_equal(block_cache_bytes(), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_freed_block_is_reused_or_poisoned, start,
						tear_down),
		cmocka_unit_test_setup_teardown(test_each_block_is_large_enough, start, tear_down),
		cmocka_unit_test_setup_teardown(test_the_cache_is_bounded, start, tear_down),
		cmocka_unit_test_setup_teardown(test_other_threads_do_not_fill_the_cache, start,
						tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
