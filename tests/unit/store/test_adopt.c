/* SPDX-License-Identifier: Apache-2.0 */
/* test_adopt.c - whatever a sound SQLite program does to the database, the store opens it with all
 * that was in it; and what is damage stays damage. */
#include "shim/snapshot/check.h"
#include "shim/store/files/adopt.h"
#include "shim/store/files/backup.h"
#include "shim/store/internal.h"
#include "shim/store/vfs/page_sum.h"
#include "shim/store/vfs/seal.h"
#include "tests/lib/store_rig.h"

#include <sqlite3.h>

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define KEYS 60
#define LEASE 77

/* --- files ------------------------------------------------------------------------------------ */

struct content {
	uint8_t *bytes;
	size_t size;
};

static void path_of(const struct rig *rig, const char *end, char path[256])
{
	snprintf(path, 256, "%s/%s%s", rig->dir, STORE_DB_NAME, end);
}

static struct content read_file(const struct rig *rig, const char *end)
{
	struct content content = {0};
	struct stat status;
	char path[256];
	int fd;

	path_of(rig, end, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0 && !fstat(fd, &status));
	content.size = (size_t)status.st_size;
	content.bytes = malloc(content.size + 1);
	assert_non_null(content.bytes);
	assert_int_equal(read(fd, content.bytes, content.size), content.size);
	close(fd);
	return content;
}

static void write_file(const struct rig *rig, const char *end, const struct content *content)
{
	char path[256];
	int fd;

	path_of(rig, end, path);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	assert_true(fd >= 0);
	assert_int_equal(write(fd, content->bytes, content->size), content->size);
	close(fd);
}

/* --- a store and another program -------------------------------------------------------------- */

static void value_of(int key, char value[6000])
{
	size_t size = 20 + (size_t)(key * 97 % 5900);

	memset(value, 'a' + key % 26, size);
	value[size] = 0;
}

static int setup(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));
	char key[16], value[6000];

	rig_open(rig);
	assert_int_equal(rig_grant(rig, LEASE, 1000), ERR_OK);
	for (int round = 0; round < 2; round++) {
		for (int i = 0; i < KEYS; i++) {
			snprintf(key, sizeof(key), "k%02d", i);
			value_of(i, value);
			rig_put(rig, key, value);
		}
		assert_int_equal(rig_compact(rig, store_head(rig->store), true), ERR_OK);
		if (!round)
			rig_reopen(rig);
	}
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rig_close(*state);
	free(*state);
	return 0;
}

/* As the sqlite3 shell runs it, whose last act is to fold the WAL. */
static void run_elsewhere(const struct rig *rig, const char *sql)
{
	char path[256], *error = NULL;
	sqlite3 *db;

	path_of(rig, "", path);
	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	if (sqlite3_exec(db, sql, NULL, NULL, &error) != SQLITE_OK)
		fail_msg("%s: %s", sql, error);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

static enum err check(const struct rig *rig)
{
	struct check_report report = {0};
	char problem[STORE_PROBLEM_BYTES];

	return store_check(rig->dir, &report, problem);
}

static void check_contents(struct rig *rig)
{
	struct lease_info info;
	char key[16], value[6000];

	for (int i = 0; i < KEYS; i++) {
		const struct kv *kv;

		snprintf(key, sizeof(key), "k%02d", i);
		value_of(i, value);
		kv = rig_get(rig, key, 0);
		assert_non_null(kv);
		assert_true(bytes_equal(kv->value, bytes_of_string(value)));
	}
	assert_int_equal(store_lease_info(rig->store, LEASE, false, &rig->arena, &info), ERR_OK);
	assert_int_equal(info.granted_seconds, 1000);
	rig_forget(rig);
}

/* It has everything, goes on, and is kedge's alone again. */
static void opens(struct rig *rig)
{
	char problem[STORE_PROBLEM_BYTES] = "", path[256];

	assert_int_equal(check(rig), ERR_OK);
	if (rig_up(rig, problem))
		fail_msg("%s", problem);
	check_contents(rig);
	rig_put(rig, "new", "1");
	rig_reopen(rig);
	check_contents(rig);
	rig_down(rig);
	path_of(rig, "", path);
	assert_true(seal_is_whole(path));
	assert_int_equal(check(rig), ERR_OK);
}

/* The files as a kill leaves them, with a WAL. */
static void kill_store(struct rig *rig)
{
	struct content db = read_file(rig, ""), wal = read_file(rig, "-wal");

	rig_down(rig);
	write_file(rig, "", &db);
	write_file(rig, "-wal", &wal);
	free(db.bytes);
	free(wal.bytes);
}

/* --- what others do --------------------------------------------------------------------------- */

static const char *const deeds[] = {
	"SELECT count(*) FROM log",
	"VACUUM",
	"ANALYZE",
	"REINDEX",
	"PRAGMA journal_mode=DELETE",
	"PRAGMA journal_mode=DELETE; PRAGMA journal_mode=PERSIST; CREATE TABLE notes(text)",
	"PRAGMA journal_mode=DELETE; PRAGMA page_size=4096; VACUUM",
	"PRAGMA journal_mode=DELETE; PRAGMA page_size=512; VACUUM; PRAGMA journal_mode=WAL;"
	"CREATE TABLE notes(text)",
	"PRAGMA auto_vacuum=FULL; VACUUM",
	"PRAGMA auto_vacuum=INCREMENTAL; VACUUM; CREATE TABLE notes(text);"
	"INSERT INTO notes VALUES(zeroblob(90000)); DROP TABLE notes; PRAGMA incremental_vacuum",
	"PRAGMA secure_delete=ON; CREATE TABLE notes(text); INSERT INTO notes VALUES('x');"
	"DELETE FROM notes",
	"CREATE INDEX by_key ON log(key); CREATE VIEW keys AS SELECT key FROM log",
	"PRAGMA application_id=0; PRAGMA user_version=0", /* like a .dump that was read again */
};

static void test_what_other_programs_do_is_taken_over(void **state)
{
	struct rig *rig = *state;
	struct content before;

	rig_down(rig);
	before = read_file(rig, "");
	for (size_t i = 0; i < sizeof(deeds) / sizeof(*deeds); i++) {
		write_file(rig, "", &before);
		run_elsewhere(rig, deeds[i]);
		opens(rig);
	}
	free(before.bytes);
}

static void test_a_wal_that_others_folded_after_a_kill_is_taken_over(void **state)
{
	struct rig *rig = *state;

	for (size_t i = 0; i < 3; i++) {
		kill_store(rig);
		run_elsewhere(rig, deeds[i]);
		opens(rig);
		rig_reopen(rig);
	}
}

/* Checksums are renewed page by page; a kill or a power cut leaves some, in whatever order. */
static void test_what_was_half_taken_over_is_taken_over(void **state)
{
	struct rig *rig = *state;
	struct rig_random random = {rig_seed()};
	struct content foreign, mixed, whole;

	rig_down(rig);
	run_elsewhere(rig, "VACUUM");
	foreign = read_file(rig, "");
	mixed = read_file(rig, "");
	whole = read_file(rig, "");
	for (size_t page = 0; page < whole.size / DB_PAGE_BYTES; page++)
		page_sum_set(whole.bytes + page * DB_PAGE_BYTES, (int64_t)page + 1);
	for (int round = 0; round < 5; round++) {
		for (size_t at = 0; at < mixed.size; at += DB_PAGE_BYTES)
			memcpy(mixed.bytes + at,
			       (rig_random(&random, 2) ? whole.bytes : foreign.bytes) + at,
			       DB_PAGE_BYTES);
		write_file(rig, "", &mixed);
		opens(rig);
	}
	free(foreign.bytes);
	free(mixed.bytes);
	free(whole.bytes);
}

/* A database that an older kedge made has no checksums beside its log. */
static void test_tables_of_an_older_kedge_are_taken_over(void **state)
{
	struct rig *rig = *state;

	rig_down(rig);
	run_elsewhere(rig,
		      "ALTER TABLE alarms DROP COLUMN crc; ALTER TABLE leases DROP COLUMN crc;"
		      "ALTER TABLE settings DROP COLUMN crc; ALTER TABLE state DROP COLUMN crc");
	opens(rig);
}

static void test_a_snapshot_that_others_wrote_to_is_read(void **state)
{
	struct rig *rig = *state;
	struct snapshot_status before, after;
	char path[160], problem[STORE_PROBLEM_BYTES];
	sqlite3 *db;

	snprintf(path, sizeof(path), "%s/snapshot", rig->dir);
	assert_int_equal(store_snapshot_save(rig->dir, path, problem), ERR_OK);
	assert_int_equal(store_snapshot_status(path, &before, problem), ERR_OK);
	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "PRAGMA page_size=4096; VACUUM", NULL, NULL, NULL),
			 SQLITE_OK);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	assert_int_equal(store_snapshot_status(path, &after, problem), ERR_OK);
	assert_int_equal(after.hash, before.hash);
}

/* --- what is damage --------------------------------------------------------------------------- */

static void test_a_flipped_bit_is_not_taken_for_the_work_of_others(void **state)
{
	struct rig *rig = *state;
	struct rig_random random = {rig_seed()};
	struct content db;

	rig_down(rig);
	run_elsewhere(rig, "CREATE TABLE notes(text)");
	db = read_file(rig, "");
	for (int i = 0; i < 100; i++) {
		size_t page = rig_random(&random, db.size / DB_PAGE_BYTES), byte;

		byte = page * DB_PAGE_BYTES + rig_random(&random, DB_PAGE_BYTES);
		/* Only a page that has a sum can tell. */
		if (!page_sum_fits(db.bytes + page * DB_PAGE_BYTES, (int64_t)page + 1))
			continue;
		db.bytes[byte] ^= (uint8_t)(1u << i % 8);
		assert_int_equal(page_state(db.bytes + page * DB_PAGE_BYTES, (int64_t)page + 1),
				 PAGE_FLIPPED);
		db.bytes[byte] ^= (uint8_t)(1u << i % 8);
	}
	free(db.bytes);
}

static void test_a_database_of_another_version_or_program_is_not_rewritten(void **state)
{
	static const char *const changes[] = {
		"PRAGMA auto_vacuum=FULL; VACUUM; PRAGMA user_version=3",
		"PRAGMA auto_vacuum=FULL; VACUUM; PRAGMA user_version=0",
		"PRAGMA application_id=7; PRAGMA user_version=0",
		"PRAGMA application_id=0; PRAGMA user_version=7",
	};
	struct rig *rig = *state;
	char problem[STORE_PROBLEM_BYTES] = "", path[256];
	struct content original;

	rig_down(rig);
	path_of(rig, "", path);
	original = read_file(rig, "");
	for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
		struct content before, after;

		write_file(rig, "", &original);
		run_elsewhere(rig, changes[i]);
		before = read_file(rig, "");
		assert_int_equal(adopt(path, problem), ERR_OK);
		after = read_file(rig, "");
		assert_true(bytes_equal(bytes_of(before.bytes, before.size),
					bytes_of(after.bytes, after.size)));
		free(before.bytes);
		free(after.bytes);
	}
	free(original.bytes);
}

/* The other program would continue to write to a file that is no longer the database. */
static void test_a_database_that_another_program_has_open_is_not_replaced(void **state)
{
	struct rig *rig = *state;
	char problem[STORE_PROBLEM_BYTES] = "", path[256], part[256];
	sqlite3 *db;

	rig_down(rig);
	path_of(rig, "", path);
	path_of(rig, FRESH_PART, part);
	run_elsewhere(rig, "PRAGMA auto_vacuum=FULL; VACUUM");
	assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, "SELECT count(*) FROM log", NULL, NULL, NULL), SQLITE_OK);
	assert_int_equal(adopt(path, problem), ERR_STORAGE);
	assert_int_not_equal(access(part, F_OK), 0);
	assert_int_equal(sqlite3_close(db), SQLITE_OK);
	opens(rig);
}

/* No file is sealed after this test, so it must follow all tests that call opens(). */
static void test_a_flipped_bit_stays_visible_when_other_pages_get_checksums(void **state)
{
	struct rig *rig = *state;
	char problem[STORE_PROBLEM_BYTES] = "", path[256];
	struct content db;
	uint8_t *value;

	rig_put(rig, "new", "a current value");
	rig_down(rig);
	path_of(rig, "", path);
	run_elsewhere(rig, "CREATE TABLE notes(text)");
	db = read_file(rig, "");
	value = memmem(db.bytes, db.size, "a current value", 15);
	assert_non_null(value);
	*value ^= 1;
	write_file(rig, "", &db);
	free(db.bytes);
	assert_int_equal(adopt(path, problem), ERR_OK);
	assert_false(seal_is_whole(path));
	assert_int_equal(check(rig), ERR_DAMAGED);
}

/* Pages that others wrote cannot tell, so the rows must. */
static void test_small_tables_that_were_changed_are_not_taken_over(void **state)
{
	static const char *const changes[] = {
		"UPDATE settings SET value = value + 1 WHERE name = 'cluster_id'",
		"UPDATE settings SET value = value - 1 WHERE name = 'compact_revision'",
		"UPDATE leases SET ttl = 999",
		"UPDATE leases SET id = 78",
	};
	struct rig *rig = *state;
	char problem[STORE_PROBLEM_BYTES] = "";
	struct content before;

	rig_down(rig);
	before = read_file(rig, "");
	for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++) {
		write_file(rig, "", &before);
		run_elsewhere(rig, changes[i]);
		assert_int_equal(check(rig), ERR_DAMAGED);
		assert_int_equal(rig_up(rig, problem), ERR_DAMAGED);
	}
	write_file(rig, "", &before);
	free(before.bytes);
	assert_int_equal(rig_up(rig, problem), ERR_OK);
	check_contents(rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(test_what_other_programs_do_is_taken_over),
		TEST(test_a_wal_that_others_folded_after_a_kill_is_taken_over),
		TEST(test_what_was_half_taken_over_is_taken_over),
		TEST(test_tables_of_an_older_kedge_are_taken_over),
		TEST(test_a_snapshot_that_others_wrote_to_is_read),
		TEST(test_a_flipped_bit_is_not_taken_for_the_work_of_others),
		TEST(test_a_database_of_another_version_or_program_is_not_rewritten),
		TEST(test_a_database_that_another_program_has_open_is_not_replaced),
		TEST(test_a_flipped_bit_stays_visible_when_other_pages_get_checksums),
		TEST(test_small_tables_that_were_changed_are_not_taken_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
