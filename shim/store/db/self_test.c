/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/store/db/self_test.h"

#include "shim/store/db/conn.h"
#include "shim/store/vfs/memory_vfs.h"
#include "shim/store/vfs/pages.h"
#include "shim/store/vfs/wal_format.h"

#include <stdio.h>
#include <stdlib.h>

#define VFS_NAME "kedge-self-test"
#define DATABASE_NAME "/dev/null/self-test" /* no library can create a real file here */
#define VALUE_BYTES_MAX 9000
#define HEADER_RESERVED 20 /* https://www.sqlite.org/fileformat2.html, section 1.3 */

/* One value fits in its leaf page; the others end early or late in an overflow page. */
static const int value_sizes[] = {100, 2100, 3000, VALUE_BYTES_MAX};
#define VALUE_COUNT ((int)(sizeof(value_sizes) / sizeof(*value_sizes)))

struct self_test {
	struct memory_vfs memory;
	struct pages_vfs pages;
	sqlite3 *db;
	uint8_t value[VALUE_BYTES_MAX]; /* each row holds a prefix of this */
	uint8_t found[VALUE_BYTES_MAX];
	char cause[96];
};

/* --- results ---------------------------------------------------------------------------------- */

static bool require(struct self_test *test, bool holds, const char *cause)
{
	if (!holds)
		snprintf(test->cause, sizeof(test->cause), "%s", cause);
	return holds;
}

/* Reports only the number: SQLite's text for it may claim that a database is corrupt. */
static bool succeeds(struct self_test *test, int code)
{
	bool is_good = code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE;

	if (!is_good)
		snprintf(test->cause, sizeof(test->cause), "SQLite result code %d", code);
	return is_good;
}

static bool run(struct self_test *test, const char *sql)
{
	return succeeds(test, sqlite3_exec(test->db, sql, NULL, NULL, NULL));
}

/* Closing leaves the WAL as a crash would, so the next connection has to recover it. */
static bool reopen(struct self_test *test)
{
	int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;

	sqlite3_close(test->db);
	test->db = NULL;
	return succeeds(test, sqlite3_open_v2(DATABASE_NAME, &test->db, flags, VFS_NAME)) &&
	       succeeds(test, sqlite3_extended_result_codes(test->db, 1)) &&
	       succeeds(test,
			sqlite3_db_config(test->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL));
}

/* --- values ----------------------------------------------------------------------------------- */

static bool insert_value(struct self_test *test, int row)
{
	static const char sql[] = "INSERT INTO log VALUES(?1, x'6b', 1, 1, 0, 0, 0, NULL, ?2)";
	sqlite3_stmt *stmt = NULL;
	bool is_good = succeeds(test, sqlite3_prepare_v2(test->db, sql, -1, &stmt, NULL)) &&
		       succeeds(test, sqlite3_bind_int(stmt, 1, row)) &&
		       succeeds(test, sqlite3_bind_blob(stmt, 2, test->value, value_sizes[row],
							SQLITE_STATIC)) &&
		       succeeds(test, sqlite3_step(stmt));

	sqlite3_finalize(stmt);
	return is_good;
}

static bool is_value(struct self_test *test, int row, const void *found, int bytes)
{
	return require(test,
		       found && bytes == value_sizes[row] &&
			       !memcmp(found, test->value, (size_t)bytes),
		       "a value differs from what was written");
}

static int read_blob(struct self_test *test, int row)
{
	sqlite3_blob *blob = NULL;
	int code = sqlite3_blob_open(test->db, "main", "log", "value", row, 0, &blob);

	memset(test->found, 0, sizeof(test->found));
	if (code == SQLITE_OK)
		code = sqlite3_blob_read(blob, test->found, value_sizes[row], 0);
	sqlite3_blob_close(blob);
	return code;
}

/* The store reads values both as blobs and as columns. */
static bool has_value(struct self_test *test, int row)
{
	static const char sql[] = "SELECT value FROM log WHERE rev = ?1";
	sqlite3_stmt *stmt = NULL;
	bool is_good =
		succeeds(test, read_blob(test, row)) &&
		is_value(test, row, test->found, value_sizes[row]) &&
		succeeds(test, sqlite3_prepare_v2(test->db, sql, -1, &stmt, NULL)) &&
		succeeds(test, sqlite3_bind_int(stmt, 1, row)) &&
		succeeds(test, sqlite3_step(stmt)) &&
		is_value(test, row, sqlite3_column_blob(stmt, 0), sqlite3_column_bytes(stmt, 0));

	sqlite3_finalize(stmt);
	return is_good;
}

/* --- steps ------------------------------------------------------------------------------------ */

static bool check_threads(struct self_test *test)
{
	return require(test, sqlite3_threadsafe(), "it was built with SQLITE_THREADSAFE=0");
}

static bool create(struct self_test *test)
{
	char sql[160];

	snprintf(sql, sizeof(sql),
		 "PRAGMA page_size=%d; PRAGMA auto_vacuum=NONE; PRAGMA journal_mode=WAL;"
		 "PRAGMA synchronous=FULL; BEGIN",
		 DB_PAGE_BYTES);
	return reopen(test) && succeeds(test, pages_reserve(test->db)) && run(test, sql) &&
	       run(test, schema_sql) && run(test, "COMMIT") &&
	       require(test, test->memory.database.bytes[HEADER_RESERVED] == PAGE_SUM_BYTES,
		       "it reserves no space for page checksums") &&
	       require(test, test->memory.has_index && test->memory.wal.size,
		       "it does not use a shared WAL");
}

static bool prepare_statements(struct self_test *test)
{
	bool is_good = true;

	for (int id = 0; id < STMT_COUNT && is_good; id++) {
		sqlite3_stmt *stmt = NULL;

		is_good =
			succeeds(test, sqlite3_prepare_v3(test->db, stmt_sql[id], -1,
							  SQLITE_PREPARE_PERSISTENT, &stmt, NULL));
		sqlite3_finalize(stmt);
	}
	return is_good;
}

static bool insert_values(struct self_test *test, int first, int end)
{
	bool is_good = run(test, "BEGIN IMMEDIATE");

	for (int row = first; row < end && is_good; row++)
		is_good = insert_value(test, row);
	return is_good && run(test, "SAVEPOINT s; DELETE FROM log; ROLLBACK TO s; COMMIT");
}

static bool commit(struct self_test *test)
{
	return insert_values(test, 0, VALUE_COUNT / 2) &&
	       require(test, test->memory.wal.is_synced, "it does not sync the WAL");
}

/* A sync would flush the buffer of wal_gather.h, and so hide a commit that stays in it. */
static bool commit_without_sync(struct self_test *test)
{
	return run(test, "PRAGMA synchronous=OFF") &&
	       insert_values(test, VALUE_COUNT / 2, VALUE_COUNT);
}

static bool read_values(struct self_test *test)
{
	bool is_good = reopen(test);

	for (int row = 0; row < VALUE_COUNT && is_good; row++)
		is_good = has_value(test, row);
	return is_good;
}

static bool checkpoint(struct self_test *test)
{
	struct pages_survey survey = {0};

	return run(test, "PRAGMA synchronous=FULL") &&
	       succeeds(test, sqlite3_wal_checkpoint_v2(test->db, NULL, SQLITE_CHECKPOINT_TRUNCATE,
							NULL, NULL)) &&
	       require(test, !test->memory.wal.size && test->memory.database.is_synced,
		       "it does not empty the WAL and sync the database") &&
	       succeeds(test, pages_survey(test->db, &survey)) &&
	       require(test, !survey.foreign && !survey.flipped,
		       "it writes pages without checksums");
}

/* Alters the last overflow page of the last value.  Only such pages start with a zero word. */
static bool detect_flipped_bit(struct self_test *test)
{
	struct memory_contents *database = &test->memory.database;
	sqlite3_int64 offset = database->size - DB_PAGE_BYTES;

	while (offset > 0 && load_be32(database->bytes + offset))
		offset -= DB_PAGE_BYTES;
	database->bytes[offset + DB_PAGE_BYTES / 2] ^= 1;
	return reopen(test) && require(test, read_blob(test, VALUE_COUNT - 1) == SQLITE_IOERR_DATA,
				       "it does not report the failed read");
}

static const struct {
	bool (*run)(struct self_test *test);
	const char *doing;
} steps[] = {
	{check_threads, "checking thread safety"},
	{create, "creating a test database"},
	{prepare_statements, "preparing SQL statements"},
	{commit, "committing a transaction"},
	{commit_without_sync, "committing a transaction without a sync"},
	{read_values, "recovering values from the WAL"},
	{checkpoint, "checkpointing the WAL"},
	{read_values, "reading values"},
	{detect_flipped_bit, "reading a deliberately altered test page"},
};

/* Returns the description of the step that failed, or NULL. */
static const char *run_steps(struct self_test *test)
{
	const char *failed = NULL;

	for (int i = 0; i < VALUE_BYTES_MAX; i++)
		test->value[i] = (uint8_t)(1 + i % 251);
	memory_vfs_init(&test->memory);
	pages_register_scratch(&test->pages, VFS_NAME, &test->memory.base);
	for (size_t i = 0; i < sizeof(steps) / sizeof(*steps) && !failed; i++)
		if (!steps[i].run(test))
			failed = steps[i].doing;
	sqlite3_close(test->db);
	sqlite3_vfs_unregister(&test->pages.base);
	return failed;
}

void self_test_run(char *problem, size_t problem_bytes)
{
	struct self_test *test = calloc(1, sizeof(*test));
	const char *failed;

	if (!test) {
		snprintf(problem, problem_bytes, "cannot test the SQLite library: out of memory");
		return;
	}
	failed = run_steps(test);
	if (failed)
		snprintf(problem, problem_bytes,
			 "the SQLite library (version %s) is incompatible with kedge: the self-test"
			 " failed while %s (%s). No database was opened, and your data is"
			 " unchanged. Install another version of the library, or use the static"
			 " build of kedge",
			 sqlite3_libversion(), failed, test->cause);
	free(test);
}
