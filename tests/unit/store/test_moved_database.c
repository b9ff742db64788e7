/* SPDX-License-Identifier: Apache-2.0 */
/* test_moved_database.c - a defragmentation changes nothing in how a moved database is handled. */
#include "shim/base/user_path.h"
#include "shim/pair/state.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/write/writer.h"
#include "tests/lib/store_rig.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#define DATABASE PATH_IN(rig.dir, STORE_DB_NAME)
#define MOVED PATH_IN(rig.dir, "moved")

static struct rig rig;

static enum err defragment(void)
{
	return rig_do(&rig, &(struct op){.kind = OP_DEFRAGMENT});
}

static void assert_reads_from_the_file(const char *key)
{
	struct range_op range = {.key = bytes_of_string(key)};
	struct range_result result;

	rig.reader->conn.values = NULL;
	assert_int_equal(store_range(rig.reader, &range, &rig.arena, &result), ERR_OK);
	assert_int_equal(result.count, 1);
}

static int setup(void **state)
{
	(void)state;
	rig_open(&rig);
	rig_put(&rig, "before", "1");
	rig_reopen(&rig); /* empties the WAL */
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

static void test_the_new_file_is_no_copy_for_a_pair(void **state)
{
	uint8_t before[PAIR_DISK_BYTES], after[PAIR_DISK_BYTES];

	(void)state;
	pair_state_disk(rig.dir, before);
	assert_int_equal(defragment(), ERR_OK);
	pair_state_disk(rig.dir, after);
	assert_memory_equal(after, before, sizeof(before));
}

static void test_an_idle_reader_survives_a_later_deletion(void **state)
{
	(void)state;
	assert_int_equal(defragment(), ERR_OK);
	assert_int_equal(unlink(DATABASE), 0);
	assert_reads_from_the_file("before");
}

/* The verifier keeps a descriptor of the replaced file for some time. */
static void test_a_stop_does_not_save_the_replaced_file(void **state)
{
	const int replaced_fd = open(DATABASE, O_RDONLY);

	(void)state;
	assert_int_equal(defragment(), ERR_OK);
	assert_int_equal(rename(DATABASE, MOVED), 0);
	rig_down(&rig);
	close(replaced_fd);
	assert_false(saved_db_is_due(rig.dir));
	assert_int_equal(rename(MOVED, DATABASE), 0);
	assert_int_equal(rig_up(&rig, (char[STORE_PROBLEM_BYTES]){0}), ERR_OK);
}

static int replace_after_the_copy(unsigned event, void *context, void *stmt, void *duration)
{
	(void)event;
	(void)context;
	(void)duration;
	if (!strncmp(sqlite3_sql(stmt), "VACUUM INTO", strlen("VACUUM INTO")) &&
	    !rename(DATABASE, MOVED))
		rename(PATH_IN(rig.dir, "copy/" STORE_DB_NAME), DATABASE);
	return 0;
}

/* A connection to the other file would reset the index of the WAL, and write to that file. */
static void test_a_file_that_replaces_the_database_during_the_copy_is_not_opened(void **state)
{
	(void)state;
	rig_down(&rig);
	rig_copy_file(rig.dir, PATH_IN(rig.dir, "copy"), STORE_DB_NAME);
	assert_int_equal(rig_up(&rig, (char[STORE_PROBLEM_BYTES]){0}), ERR_OK);
	sqlite3_trace_v2(rig.store->writer->conn.db, SQLITE_TRACE_PROFILE, replace_after_the_copy,
			 NULL);
	assert_int_equal(defragment(), ERR_STORAGE);
	rig_put(&rig, "after", "1");
	assert_reads_from_the_file("before");
	assert_reads_from_the_file("after");
	assert_int_equal(rename(MOVED, DATABASE), 0);
	rig_reopen(&rig);
	assert_reads_from_the_file("after");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(test_the_new_file_is_no_copy_for_a_pair),
		TEST(test_an_idle_reader_survives_a_later_deletion),
		TEST(test_a_stop_does_not_save_the_replaced_file),
		TEST(test_a_file_that_replaces_the_database_during_the_copy_is_not_opened),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
