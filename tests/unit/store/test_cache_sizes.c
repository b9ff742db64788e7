/* SPDX-License-Identifier: Apache-2.0 */
/* test_cache_sizes.c - an open store has the caches that its configuration calls for. */
#include "tests/lib/store_rig.h"

#include "shim/store/cache_sizes.h"
#include "shim/store/write/writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static size_t value_bytes_with(uint64_t memory_bytes)
{
	return cache_sizes_for(&(struct store_config){.memory_bytes = memory_bytes}).value_bytes;
}

static void test_only_a_small_machine_shrinks_the_value_cache(void **state)
{
	(void)state;
	assert_int_equal(value_bytes_with(0), 16 * MIB);
	assert_int_equal(value_bytes_with(UINT64_MAX), 16 * MIB);
	assert_int_equal(value_bytes_with((uint64_t)512 * MIB), 16 * MIB);
	assert_int_equal(value_bytes_with((uint64_t)128 * MIB), 4 * MIB);
}

static void test_a_store_keeps_its_value_cache_within_its_share(void **state)
{
	struct rig rig = {.config.memory_bytes = (uint64_t)4 * MIB};
	struct store_stats stats;
	char key[16], value[4000] = {0};

	(void)state;
	memset(value, 'v', sizeof(value) - 1);
	rig_open(&rig);
	for (int i = 0; i < 100; i++) {
		snprintf(key, sizeof(key), "k%03d", i);
		rig_put(&rig, key, value);
	}
	store_stats(rig.store, &stats);
	assert_in_range(stats.value_cache_bytes, 64 * KIB, 128 * KIB);
	rig_close(&rig);
}

static const void *stamps_no_key(void *context, struct bytes key)
{
	(void)context;
	(void)key;
	return NULL;
}

static enum err stamps_nothing(void *context, struct apply *apply, const struct stamp_row *row,
			       struct bytes *ret_meta)
{
	(void)context;
	(void)apply;
	(void)row;
	*ret_meta = bytes_of(NULL, 0);
	return ERR_OK;
}

static int writer_kib_with(struct store_stamp stamp)
{
	struct rig rig = {.config.stamp = stamp};
	sqlite3_stmt *stmt;
	int kib;

	rig_open(&rig);
	store_stop(rig.store); /* the writer's connection is free now */
	assert_int_equal(sqlite3_prepare_v2(rig.store->writer->conn.db, "PRAGMA cache_size", -1,
					    &stmt, NULL),
			 SQLITE_OK);
	assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
	kib = -sqlite3_column_int(stmt, 0);
	sqlite3_finalize(stmt);
	rig_close(&rig);
	return kib;
}

static void test_only_a_writer_with_sync_has_a_large_page_cache(void **state)
{
	const struct store_stamp sync = {.in_scope = stamps_no_key, .stamp = stamps_nothing};

	(void)state;
	assert_int_equal(writer_kib_with((struct store_stamp){0}), 1000);
	assert_int_equal(writer_kib_with(sync), 4000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_a_small_machine_shrinks_the_value_cache),
		cmocka_unit_test(test_a_store_keeps_its_value_cache_within_its_share),
		cmocka_unit_test(test_only_a_writer_with_sync_has_a_large_page_cache),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
