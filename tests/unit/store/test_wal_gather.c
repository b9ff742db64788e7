/* SPDX-License-Identifier: Apache-2.0 */
/* test_wal_gather.c - what reaches the WAL, when, and in how many calls. */
#include "shim/store/db/conn.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/wal_format.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

/* --- SQLite's own files, which count ---------------------------------------------------------- */

static sqlite3_vfs *system_vfs;
static sqlite3_vfs vfs;
static sqlite3_io_methods methods;
static const sqlite3_io_methods *system_methods;
static int writes, fails_in;
static bool has_new_header; /* which is not synced */
static int writes_behind_it;

static int file_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	writes++;
	writes_behind_it += has_new_header;
	has_new_header |= !offset;
	if (fails_in && !--fails_in)
		return SQLITE_FULL;
	return system_methods->xWrite(file, from, size, offset);
}

static int file_sync(sqlite3_file *file, int flags)
{
	has_new_header = false;
	return system_methods->xSync(file, flags);
}

static int vfs_open(sqlite3_vfs *own, const char *name, sqlite3_file *file, int flags,
		    int *ret_flags)
{
	int code = system_vfs->xOpen(system_vfs, name, file, flags, ret_flags);

	(void)own;
	if (code != SQLITE_OK || !(flags & SQLITE_OPEN_WAL))
		return code;
	system_methods = file->pMethods;
	methods = *system_methods;
	methods.xWrite = file_write;
	methods.xSync = file_sync;
	file->pMethods = &methods;
	return SQLITE_OK;
}

/* --- other orders in which SQLite could write a frame ----------------------------------------- */

#define FRAME_BYTES (FRAME_HEADER_BYTES + DB_PAGE_BYTES)

struct piece {
	int first, end;
};

static const struct order {
	const char *name;
	struct piece pieces[5]; /* up to an empty one */
	bool is_one_write;
} orders[] = {
	{"header first", {{0, FRAME_HEADER_BYTES}, {FRAME_HEADER_BYTES, FRAME_BYTES}}, true},
	{"page first", {{FRAME_HEADER_BYTES, FRAME_BYTES}, {0, FRAME_HEADER_BYTES}}, true},
	{"whole frames", {{0, FRAME_BYTES}}, true},
	{"pieces", {{0, 7}, {7, 30}, {30, 54}, {54, FRAME_BYTES}}, true},
	{"pieces backwards", {{54, FRAME_BYTES}, {30, 54}, {7, 30}, {0, 7}}, false},
	{"middle last", {{0, 24}, {1000, FRAME_BYTES}, {24, 1000}}, false},
};

static const struct order *order;
static sqlite3_vfs *pages_vfs;
static const sqlite3_io_methods *gather_methods;

/* The first half of a frame, in whichever order the linked library writes. */
static struct {
	sqlite3_file *file;
	uint8_t frame[FRAME_BYTES];
	sqlite3_int64 start, offset, read_offset;
	int size;
} held;

static int release(void)
{
	int size = held.size;

	held.size = 0;
	return size ? gather_methods->xWrite(held.file, held.frame + (held.offset - held.start),
					     size, held.offset)
		    : SQLITE_OK;
}

static int reorder_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	sqlite3_int64 start = offset - (offset - WAL_HEADER_BYTES) % FRAME_BYTES;
	bool completes = held.size && held.start == start && held.size + size == FRAME_BYTES;
	bool is_correction = offset == held.read_offset; /* of a checksum, without the page */
	int code = completes ? SQLITE_OK : release();

	held.read_offset = 0;
	if (code != SQLITE_OK || offset < WAL_HEADER_BYTES || is_correction)
		return code ? code : gather_methods->xWrite(file, from, size, offset);
	assert_true(size == FRAME_HEADER_BYTES || size == DB_PAGE_BYTES);
	memcpy(held.frame + (offset - start), from, (size_t)size);
	held.file = file;
	held.start = start;
	held.offset = offset;
	held.size = completes ? 0 : size;
	for (const struct piece *piece = order->pieces; completes && piece->end && !code; piece++)
		code = gather_methods->xWrite(file, held.frame + piece->first,
					      piece->end - piece->first, start + piece->first);
	return code;
}

static int reorder_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset)
{
	int code = release();

	held.read_offset = size == FRAME_BYTES ? offset : 0;
	return code ? code : gather_methods->xRead(file, to, size, offset);
}

static int reorder_open(sqlite3_vfs *own, const char *name, sqlite3_file *file, int flags,
			int *ret_flags)
{
	static sqlite3_io_methods reordering;
	int code = pages_vfs->xOpen(pages_vfs, name, file, flags, ret_flags);

	(void)own;
	if (code != SQLITE_OK || !(flags & SQLITE_OPEN_WAL) || !order)
		return code;
	gather_methods = file->pMethods;
	reordering = *gather_methods;
	reordering.xWrite = reorder_write;
	reordering.xRead = reorder_read;
	file->pMethods = &reordering;
	return SQLITE_OK;
}

/* --- two connections -------------------------------------------------------------------------- */

struct pair {
	char folder[32];
	char path[64];
	sqlite3 *db[2];
};

static void run(sqlite3 *db, const char *sql)
{
	char *problem = NULL;

	if (sqlite3_exec(db, sql, NULL, NULL, &problem) != SQLITE_OK)
		fail_msg("%s: %s", sql, problem);
}

static int number(sqlite3 *db, const char *sql)
{
	sqlite3_stmt *stmt;
	int result;

	assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &stmt, NULL), SQLITE_OK);
	assert_int_equal(sqlite3_step(stmt), SQLITE_ROW);
	result = sqlite3_column_int(stmt, 0);
	sqlite3_finalize(stmt);
	return result;
}

static int setup(void **state)
{
	struct pair *pair = calloc(1, sizeof(*pair));

	snprintf(pair->folder, sizeof(pair->folder), "/tmp/kedge-gather-XXXXXX");
	assert_non_null(mkdtemp(pair->folder));
	snprintf(pair->path, sizeof(pair->path), "%s/db", pair->folder);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(sqlite3_open_v2(pair->path, &pair->db[i],
						 SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
						 "reordering"),
				 SQLITE_OK);
		if (!i)
			assert_int_equal(pages_reserve(pair->db[i]), SQLITE_OK);
		run(pair->db[i], "PRAGMA page_size=2048; PRAGMA journal_mode=WAL;"
				 "PRAGMA wal_autocheckpoint=0; PRAGMA synchronous=FULL;");
	}
	run(pair->db[0], "CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX i ON t(b);"
			 "INSERT INTO t VALUES(0, 'begin')");
	*state = pair;
	return 0;
}

static int teardown(void **state)
{
	struct pair *pair = *state;

	fails_in = held.size = 0;
	for (int i = 0; i < 2; i++)
		assert_int_equal(sqlite3_close(pair->db[i]), SQLITE_OK);
	unlink(pair->path);
	rmdir(pair->folder);
	free(pair);
	return 0;
}

static void test_a_commit_is_one_write(void **state)
{
	struct pair *pair = *state;

	writes = 0;
	run(pair->db[0], "INSERT INTO t VALUES(1, 'x')");
	if (!order || order->is_one_write)
		assert_int_equal(writes, 1);
	assert_int_equal(number(pair->db[1], "SELECT count(*) FROM t"), 2);
}

static off_t wal_bytes(const struct pair *pair)
{
	char path[80];
	struct stat status;

	snprintf(path, sizeof(path), "%s-wal", pair->path);
	assert_int_equal(stat(path, &status), 0);
	return status.st_size;
}

/* Which a sync would have to note; and another connection finds the room that this one made. */
static void test_few_commits_change_the_length_of_the_file(void **state)
{
	struct pair *pair = *state;
	int changes = 0;
	off_t before = wal_bytes(pair);

	for (int i = 1; i <= 200; i++) {
		char sql[80];

		snprintf(sql, sizeof(sql), "INSERT INTO t VALUES(%d, randomblob(1500))", i);
		run(pair->db[i % 2], sql);
		changes += wal_bytes(pair) != before;
		before = wal_bytes(pair);
	}
	assert_in_range(changes, 2, 20);
	assert_int_equal(number(pair->db[0], "SELECT count(*) FROM t"), 201);
}

/* Until then the frames of the round before count. */
static void test_nothing_follows_a_header_that_is_not_synced(void **state)
{
	struct pair *pair = *state;

	run(pair->db[0],
	    "INSERT INTO t VALUES(1, zeroblob(9000)); PRAGMA wal_checkpoint(TRUNCATE)");
	writes = writes_behind_it = 0;
	run(pair->db[0], "INSERT INTO t VALUES(2, zeroblob(9000))");
	assert_true(writes > 2);
	assert_int_equal(writes_behind_it, 0);
}

/* Without a sync nothing but the frame itself says that it is over. */
static void test_others_see_a_commit_that_is_not_synced(void **state)
{
	struct pair *pair = *state;

	run(pair->db[0], "PRAGMA synchronous=OFF");
	for (int i = 1; i <= 50; i++) {
		char sql[80];

		snprintf(sql, sizeof(sql), "INSERT INTO t VALUES(%d, randomblob(3000))", i);
		run(pair->db[0], sql);
		assert_int_equal(number(pair->db[1], "SELECT max(a) FROM t"), i);
		assert_int_equal(number(pair->db[1], "SELECT length(b) FROM t ORDER BY a DESC"),
				 3000);
	}
}

/* The store takes it from here, which spares it a statement for each commit. */
static void test_the_size_of_the_database_is_known_after_a_commit(void **state)
{
	struct pair *pair = *state;

	assert_int_equal(pages_committed(pair->db[1]), 0);
	for (int i = 1; i <= 20; i++) {
		char sql[80];

		snprintf(sql, sizeof(sql), "INSERT INTO t VALUES(%d, randomblob(%d))", i, i * 5000);
		run(pair->db[i % 2], sql);
		assert_int_equal(pages_committed(pair->db[i % 2]),
				 number(pair->db[0], "PRAGMA page_count"));
	}
	run(pair->db[0], "BEGIN; INSERT INTO t VALUES(21, zeroblob(90000)); ROLLBACK");
	assert_int_equal(pages_committed(pair->db[0]), number(pair->db[0], "PRAGMA page_count"));
}

#define ROWS(first, count)                                                                         \
	"WITH RECURSIVE n(x) AS (SELECT " #first " UNION ALL SELECT x + 1 FROM n LIMIT " #count    \
	") INSERT INTO t SELECT x, zeroblob(1500) FROM n;"

/* The small cache makes SQLite write frames early, overwrite them, and correct their checksums. */
static void test_a_transaction_that_spills_is_recovered_without_a_sync(void **state)
{
	struct pair *pair = *state;
	char index[80];

	run(pair->db[0], "PRAGMA synchronous=OFF; PRAGMA cache_size=10; PRAGMA cache_spill=ON;"
			 "BEGIN; " ROWS(1, 200) "UPDATE t SET b = randomblob(1400); COMMIT");
	for (int i = 0; i < 2; i++) {
		sqlite3_db_config(pair->db[i], SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
		assert_int_equal(sqlite3_close(pair->db[i]), SQLITE_OK);
		pair->db[i] = NULL;
	}
	snprintf(index, sizeof(index), "%s-shm", pair->path);
	unlink(index);
	assert_int_equal(sqlite3_open_v2(pair->path, pair->db, SQLITE_OPEN_READWRITE, PAGES_VFS),
			 SQLITE_OK);
	assert_int_equal(number(pair->db[0], "SELECT sum(length(b) = 1400) FROM t"), 201);
}

/* Frames that were written ahead of a commit which did not come, where others put theirs. */
static void test_what_was_taken_back_is_not_written_over_others(void **state)
{
	struct pair *pair = *state;

	run(pair->db[0], "PRAGMA wal_checkpoint(TRUNCATE);"
			 "PRAGMA cache_size=10; PRAGMA cache_spill=ON;"
			 "BEGIN; " ROWS(1, 25) "ROLLBACK");
	run(pair->db[1], ROWS(1000, 60));
	run(pair->db[0], "INSERT INTO t VALUES(1, 'own')");
	run(pair->db[0], "PRAGMA wal_checkpoint(TRUNCATE)");
	for (int i = 0; i < 2; i++) {
		assert_int_equal(number(pair->db[i], "SELECT count(*) FROM t"), 62);
		assert_int_equal(number(pair->db[i], "SELECT sum(length(b) = 1500) FROM t"), 60);
		assert_int_equal(number(pair->db[i], "SELECT count(*) FROM"
						     " pragma_integrity_check WHERE"
						     " integrity_check <> 'ok'"),
				 0);
	}
}

static void test_a_write_that_fails_is_not_made_later(void **state)
{
	struct pair *pair = *state;

	fails_in = 1;
	assert_int_equal(
		sqlite3_exec(pair->db[0], "INSERT INTO t VALUES(1, 'x')", NULL, NULL, NULL),
		SQLITE_FULL);
	assert_int_equal(number(pair->db[1], "SELECT count(*) FROM t"), 1);
	writes = 0;
	run(pair->db[1], "INSERT INTO t VALUES(2, 'y')");
	run(pair->db[0], "INSERT INTO t VALUES(3, 'z')");
	if (!order || order->is_one_write)
		assert_int_equal(writes, 2);
	assert_int_equal(number(pair->db[1], "SELECT sum(a) FROM t"), 5);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_a_commit_is_one_write),
		TEST(test_the_size_of_the_database_is_known_after_a_commit),
		TEST(test_few_commits_change_the_length_of_the_file),
		TEST(test_nothing_follows_a_header_that_is_not_synced),
		TEST(test_others_see_a_commit_that_is_not_synced),
		TEST(test_a_transaction_that_spills_is_recovered_without_a_sync),
		TEST(test_what_was_taken_back_is_not_written_over_others),
		TEST(test_a_write_that_fails_is_not_made_later),
	};
	static struct pages_vfs reordering;
	int failures;

	sqlite3_initialize();
	system_vfs = sqlite3_vfs_find(NULL);
	vfs = *system_vfs;
	vfs.pNext = NULL;
	vfs.zName = "counting";
	vfs.xOpen = vfs_open;
	sqlite3_vfs_register(&vfs, 1);
	conn_configure_library();
	pages_vfs = sqlite3_vfs_find(PAGES_VFS);
	reordering = *(struct pages_vfs *)(void *)pages_vfs;
	reordering.base.zName = "reordering";
	reordering.base.xOpen = reorder_open;
	sqlite3_vfs_register(&reordering.base, 0);
	failures = cmocka_run_group_tests(tests, NULL, NULL);
	for (order = orders; order < orders + sizeof(orders) / sizeof(*orders); order++)
		failures += cmocka_run_group_tests_name(order->name, tests, NULL, NULL);
	return failures != 0;
}
