/* SPDX-License-Identifier: Apache-2.0 */
/* test_wal_lock.c - who folds the WAL, and that SQLite's WAL-reset bug does not strike.
 *
 * For that bug a commit has to come between two instructions of a fold.  Here it comes when SQLite
 * has read one of the two copies of the index' header, and the other one is shown as it was. */
#include "shim/store/db/conn.h"
#include "shim/store/vfs/pages.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define ROWS 30
#define HEADER_BYTES 48 /* one copy, of two: https://www.sqlite.org/walformat.html */

/* --- SQLite's own files, which call us now and then ------------------------------------------- */

struct moment {
	sqlite3_file *folds; /* at its next look at the header ... */
	void (*commit)(void);
	uint8_t *index;
	uint8_t header[HEADER_BYTES]; /* ... that others see already; NULL where it is in place */
	bool is_hidden;
};

static sqlite3_vfs *system_vfs;
static sqlite3_vfs vfs;
static sqlite3_io_methods methods;
static const sqlite3_io_methods *system_methods;
static struct moment moment;
static sqlite3_file *opened_last;

static void file_barrier(sqlite3_file *file)
{
	uint8_t before[HEADER_BYTES];

	system_methods->xShmBarrier(file);
	if (file != moment.folds)
		return;
	moment.folds = NULL;
	memcpy(before, moment.index, HEADER_BYTES);
	moment.commit();
	memcpy(moment.header, moment.index + HEADER_BYTES, HEADER_BYTES);
	memcpy(moment.index + HEADER_BYTES, before, HEADER_BYTES);
	moment.is_hidden = true;
}

static int file_shm_lock(sqlite3_file *file, int offset, int count, int flags)
{
	if (moment.is_hidden)
		memcpy(moment.index + HEADER_BYTES, moment.header, HEADER_BYTES);
	moment.is_hidden = false;
	return system_methods->xShmLock(file, offset, count, flags);
}

static int file_shm_map(sqlite3_file *file, int region, int size, int extend,
			void volatile **ret_memory)
{
	int code = system_methods->xShmMap(file, region, size, extend, ret_memory);

	if (!region)
		moment.index = (uint8_t *)*ret_memory;
	return code;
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
	methods.xShmBarrier = file_barrier;
	methods.xShmLock = file_shm_lock;
	methods.xShmMap = file_shm_map;
	file->pMethods = &methods;
	opened_last = file;
	return SQLITE_OK;
}

/* Before the store finds SQLite's default. */
static void install(void)
{
	sqlite3_initialize();
	system_vfs = sqlite3_vfs_find(NULL);
	vfs = *system_vfs;
	vfs.pNext = NULL;
	vfs.zName = "moments";
	vfs.xOpen = vfs_open;
	sqlite3_vfs_register(&vfs, 1);
}

/* --- a database with its writer --------------------------------------------------------------- */

static char path[64];
static struct conn writer;
static int64_t written[ROWS + 1];

static void write_row(int row)
{
	char sql[80];

	snprintf(sql, sizeof(sql), "UPDATE t SET n = n + 1 WHERE id = %d", row);
	assert_int_equal(conn_exec(&writer, sql), ERR_OK);
	written[row]++;
}

/* Each row has a page of its own, so that a commit is one frame. */
static int setup(void **state)
{
	int fd;

	(void)state;
	snprintf(path, sizeof(path), "/tmp/kedge-wal-lock-XXXXXX");
	fd = mkstemp(path);
	assert_true(fd >= 0);
	close(fd);
	assert_int_equal(conn_open(&writer, path, CONN_WRITE, true), ERR_OK);
	assert_int_equal(
		conn_exec(&writer,
			  "PRAGMA wal_autocheckpoint=0;"
			  "CREATE TABLE t(id INTEGER PRIMARY KEY, n INTEGER, filler BLOB);"
			  "WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < 30)"
			  " INSERT INTO t SELECT i, 0, zeroblob(1500) FROM c"),
		ERR_OK);
	memset(written, 0, sizeof(written));
	return 0;
}

static int teardown(void **state)
{
	char name[80];

	(void)state;
	conn_close(&writer);
	unlink(path);
	snprintf(name, sizeof(name), "%s-wal", path);
	unlink(name);
	snprintf(name, sizeof(name), "%s-shm", path);
	unlink(name);
	return 0;
}

static int fold(sqlite3 *db, int *ret_in_wal, int *ret_folded)
{
	return sqlite3_wal_checkpoint_v2(db, NULL, SQLITE_CHECKPOINT_PASSIVE, ret_in_wal,
					 ret_folded);
}

static void check_all(void)
{
	struct conn reader;

	assert_int_equal(conn_open(&reader, path, CONN_READ, true), ERR_OK);
	for (int row = 1; row <= ROWS; row++) {
		sqlite3_stmt *stmt = NULL;
		char sql[80];
		int64_t number = -1;

		snprintf(sql, sizeof(sql), "SELECT n FROM t WHERE id = %d", row);
		assert_int_equal(sqlite3_prepare_v2(reader.db, sql, -1, &stmt, NULL), SQLITE_OK);
		assert_int_equal(conn_number(&reader, stmt, -1, &number), ERR_OK);
		sqlite3_finalize(stmt);
		assert_int_equal(number, written[row]);
	}
	conn_close(&reader);
}

/* --- tests ------------------------------------------------------------------------------------ */

static void commit_one(void)
{
	write_row(1);
}

/* What is noted wrongly in that moment shows when the new WAL is as long as the old one was: then
 * the next commit takes all of it for folded, and begins anew. */
static void test_a_commit_in_the_middle_of_a_fold_loses_nothing(void **state)
{
	struct conn beside;
	int in_wal = 0, folded = 0;

	(void)state;
	assert_int_equal(conn_open(&beside, path, CONN_READ, true), ERR_OK);
	assert_int_equal(conn_exec(&beside, "SELECT count(*) FROM t"), ERR_OK);
	moment.folds = opened_last;
	moment.commit = commit_one;
	assert_int_equal(fold(writer.db, &in_wal, &folded), SQLITE_OK);
	assert_true(in_wal > ROWS);
	assert_int_equal(folded, in_wal);
	assert_int_equal(fold(beside.db, NULL, NULL), SQLITE_OK);
	assert_null(moment.folds); /* it came to that */
	conn_close(&beside);
	for (int i = 0; i < 2 * in_wal; i++) {
		write_row(1 + i % ROWS);
		check_all();
	}
}

static void test_nobody_else_folds_while_the_writer_is_open(void **state)
{
	struct pages_survey survey = {0};
	sqlite3 *other;
	int folded = 0;

	(void)state;
	write_row(1);
	assert_int_equal(sqlite3_open(path, &other), SQLITE_OK);
	assert_int_equal(sqlite3_exec(other, "SELECT count(*) FROM t", NULL, NULL, NULL),
			 SQLITE_OK);
	assert_int_equal(fold(other, NULL, NULL), SQLITE_BUSY);
	assert_int_equal(fold(writer.db, NULL, &folded), SQLITE_OK);
	assert_true(folded > 0);
	assert_int_equal(pages_survey(writer.db, &survey), SQLITE_OK);
	assert_int_equal(survey.foreign, 0);
	write_row(2);
	conn_close(&writer);
	assert_int_equal(fold(other, NULL, &folded), SQLITE_OK);
	assert_true(folded > 0);
	assert_int_equal(sqlite3_close(other), SQLITE_OK);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(test_a_commit_in_the_middle_of_a_fold_loses_nothing),
		TEST(test_nobody_else_folds_while_the_writer_is_open),
	};

	install();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
