/* SPDX-License-Identifier: Apache-2.0 */
/* test_checkpoint_io.c - what a checkpoint writes, in how many calls, and what readers see. */
#include "shim/store/db/conn.h"
#include "shim/store/vfs/pages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define ROWS 400 /* a page each */
#define STEPS 3000

/* --- SQLite's own files, which count ---------------------------------------------------------- */

static sqlite3_vfs *system_vfs;
static sqlite3_vfs vfs;
static sqlite3_io_methods methods;
static const sqlite3_io_methods *system_methods;
static int writes, pages_written, fails_in;

static int file_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	writes++;
	pages_written += size / DB_PAGE_BYTES;
	if (fails_in && !--fails_in)
		return SQLITE_FULL;
	return system_methods->xWrite(file, from, size, offset);
}

static int vfs_open(sqlite3_vfs *own, const char *name, sqlite3_file *file, int flags,
		    int *ret_flags)
{
	int code = system_vfs->xOpen(system_vfs, name, file, flags, ret_flags);

	(void)own;
	if (code != SQLITE_OK || !(flags & SQLITE_OPEN_MAIN_DB))
		return code;
	system_methods = file->pMethods;
	methods = *system_methods;
	methods.xWrite = file_write;
	file->pMethods = &methods;
	return SQLITE_OK;
}

/* --- a table of numbers, and what it should have ---------------------------------------------- */

struct table {
	char folder[32];
	char path[64];
	sqlite3 *writer, *reader;
	int numbers[ROWS];
};

static void run(sqlite3 *db, const char *sql)
{
	char *problem = NULL;

	if (sqlite3_exec(db, sql, NULL, NULL, &problem) != SQLITE_OK)
		fail_msg("%s: %s", sql, problem);
}

static sqlite3 *open_table(const char *path)
{
	sqlite3 *db;

	assert_int_equal(
		sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, PAGES_VFS),
		SQLITE_OK);
	assert_int_equal(pages_reserve(db), SQLITE_OK);
	run(db, "PRAGMA page_size=2048; PRAGMA journal_mode=WAL; PRAGMA wal_autocheckpoint=0;"
		"PRAGMA synchronous=OFF");
	return db;
}

/* In one transaction; rows keep their size, and so their pages. */
static void change(struct table *table, int first, int count, int step)
{
	char sql[128];

	snprintf(sql, sizeof(sql),
		 "UPDATE t SET n = n + 1 WHERE a >= %d AND a < %d AND a %% %d = 0", first,
		 first + count, step);
	run(table->writer, sql);
	for (int i = first; i < first + count && i < ROWS; i++)
		table->numbers[i] += i % step == 0;
}

static int fold(struct table *table, int mode)
{
	writes = pages_written = 0;
	return sqlite3_wal_checkpoint_v2(table->writer, NULL, mode, NULL, NULL);
}

/* From the files, not from its cache. */
static void expect_numbers(sqlite3 *db, const int *numbers)
{
	sqlite3_stmt *stmt;

	sqlite3_db_release_memory(db);
	assert_int_equal(sqlite3_prepare_v2(db, "SELECT n FROM t ORDER BY a", -1, &stmt, NULL),
			 SQLITE_OK);
	for (int i = 0; i < ROWS; i++) {
		assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
		assert_int_equal(sqlite3_column_int(stmt, 0), numbers[i]);
	}
	assert_int_equal(sqlite3_step(stmt), SQLITE_DONE);
	sqlite3_finalize(stmt);
}

static int setup(void **state)
{
	struct table *table = calloc(1, sizeof(*table));
	char sql[256];

	snprintf(table->folder, sizeof(table->folder), "/tmp/kedge-run-XXXXXX");
	assert_non_null(mkdtemp(table->folder));
	snprintf(table->path, sizeof(table->path), "%s/db", table->folder);
	table->writer = open_table(table->path);
	snprintf(sql, sizeof(sql),
		 "CREATE TABLE t(a INTEGER PRIMARY KEY, n, b); INSERT INTO t WITH RECURSIVE r(a) AS"
		 " (SELECT 0 UNION ALL SELECT a + 1 FROM r WHERE a < %d)"
		 " SELECT a, 1000, zeroblob(1500) FROM r",
		 ROWS - 1);
	run(table->writer, sql);
	for (int i = 0; i < ROWS; i++)
		table->numbers[i] = 1000;
	table->reader = open_table(table->path);
	*state = table;
	return 0;
}

static int teardown(void **state)
{
	struct table *table = *state;

	fails_in = 0;
	assert_int_equal(sqlite3_close(table->reader), SQLITE_OK);
	assert_int_equal(sqlite3_close(table->writer), SQLITE_OK);
	unlink(table->path);
	rmdir(table->folder);
	free(table);
	return 0;
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_pages_in_a_row_take_few_writes(void **state)
{
	struct table *table = *state;

	assert_int_equal(fold(table, SQLITE_CHECKPOINT_TRUNCATE), SQLITE_OK);
	assert_in_range(pages_written, ROWS, ROWS + 10);
	assert_in_range(writes, 1, ROWS / 10);
	expect_numbers(table->reader, table->numbers);
}

static void test_runs_that_later_frames_break_are_not_written_over_and_over(void **state)
{
	struct table *table = *state;

	change(table, 0, ROWS, 2);
	assert_int_equal(fold(table, SQLITE_CHECKPOINT_TRUNCATE), SQLITE_OK);
	assert_in_range(pages_written, ROWS, 2 * ROWS);
	expect_numbers(table->reader, table->numbers);
}

static void test_a_write_that_fails_leaves_all_in_the_wal(void **state)
{
	struct table *table = *state;
	int failing = 1;

	for (;; failing++) {
		int code;

		fails_in = failing;
		code = fold(table, SQLITE_CHECKPOINT_PASSIVE);
		assert_int_equal(code, fails_in ? SQLITE_OK : SQLITE_FULL);
		expect_numbers(table->reader, table->numbers);
		if (code == SQLITE_OK)
			break;
	}
	assert_true(failing > ROWS / 32);
}

/* Small transactions one after the other often have pages in a row. */
static void test_a_reader_sees_nothing_of_later_transactions(void **state)
{
	struct table *table = *state;
	unsigned seed = 1;
	int seen[ROWS], at = 0;

	for (int i = 0; i < STEPS; i++) {
		int count = 1 + rand_r(&seed) % (rand_r(&seed) % 8 ? 3 : 60);

		if (i % 6 == 0) {
			run(table->reader, i ? "COMMIT; BEGIN" : "BEGIN");
			memcpy(seen, table->numbers, sizeof(seen));
			expect_numbers(table->reader, seen);
		}
		if (at >= ROWS || rand_r(&seed) % 4 == 0)
			at = rand_r(&seed) % ROWS;
		change(table, at, count, 1);
		at += count;
		if (rand_r(&seed) % 4)
			continue;
		assert_int_equal(fold(table, SQLITE_CHECKPOINT_PASSIVE), SQLITE_OK);
		expect_numbers(table->reader, seen);
	}
	run(table->reader, "COMMIT");
	assert_int_equal(fold(table, SQLITE_CHECKPOINT_TRUNCATE), SQLITE_OK);
	expect_numbers(table->reader, table->numbers);
}

static int register_vfs(void **state)
{
	(void)state;
	system_vfs = sqlite3_vfs_find(NULL);
	vfs = *system_vfs;
	vfs.zName = "counting";
	vfs.xOpen = vfs_open;
	sqlite3_vfs_register(&vfs, 1);
	conn_configure_library();
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_pages_in_a_row_take_few_writes),
		TEST(test_runs_that_later_frames_break_are_not_written_over_and_over),
		TEST(test_a_write_that_fails_leaves_all_in_the_wal),
		TEST(test_a_reader_sees_nothing_of_later_transactions),
	};

	return cmocka_run_group_tests(tests, register_vfs, NULL);
}
