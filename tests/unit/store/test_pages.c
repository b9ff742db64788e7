/* SPDX-License-Identifier: Apache-2.0 */
/* test_pages.c - the checksum VFS serves and verifies reads of any size and offset. */
#include "shim/store/vfs/pages.h"
#include "tests/unit/store/fixture.h"

#include <fcntl.h>

#define PAGE DB_PAGE_BYTES
#define PAGES 6 /* of a new store */

static const int sizes[] = {1, 4, 101, 511, 512, 1000, PAGE - 4, PAGE + 1, 2 * PAGE};
static const int starts[] = {0, 1, 700, PAGE - 1};

static sqlite3_file *checkpointed_file(struct fixture *fixture)
{
	sqlite3_file *file = NULL;

	assert_int_equal(conn_exec(&fixture->writer, "PRAGMA wal_checkpoint(TRUNCATE)"), ERR_OK);
	sqlite3_file_control(fixture->writer.db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
	assert_non_null(file);
	return file;
}

/* Closing the descriptor drops SQLite's locks, which no other process looks at here. */
static void read_raw(const struct fixture *fixture, uint8_t *to, size_t size, off_t offset)
{
	int fd = open(fixture->db_path, O_RDONLY);

	assert_int_equal(pread(fd, to, size, offset), size);
	close(fd);
}

static void flip(const struct fixture *fixture, off_t offset)
{
	int fd = open(fixture->db_path, O_WRONLY);
	uint8_t byte;

	read_raw(fixture, &byte, 1, offset);
	byte ^= 1;
	assert_int_equal(pwrite(fd, &byte, 1, offset), 1);
	close(fd);
}

static void test_any_range_is_read(void **state)
{
	sqlite3_file *file = checkpointed_file(*state);
	uint8_t expected[2 * PAGE], found[2 * PAGE];

	for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++)
		for (size_t j = 0; j < sizeof(starts) / sizeof(*starts); j++) {
			read_raw(*state, expected, (size_t)sizes[i], PAGE + starts[j]);
			assert_int_equal(
				file->pMethods->xRead(file, found, sizes[i], PAGE + starts[j]),
				SQLITE_OK);
			assert_memory_equal(found, expected, sizes[i]);
		}
}

static void test_any_range_of_a_corrupt_page_fails(void **state)
{
	sqlite3_file *file = checkpointed_file(*state);
	uint8_t found[2 * PAGE];

	flip(*state, PAGE + 1500);
	for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++)
		for (size_t j = 0; j < sizeof(starts) / sizeof(*starts); j++)
			assert_int_equal(
				file->pMethods->xRead(file, found, sizes[i], PAGE + starts[j]),
				SQLITE_IOERR_DATA);
	assert_int_equal(file->pMethods->xRead(file, found, 2, PAGE - 1), SQLITE_IOERR_DATA);
	assert_int_equal(file->pMethods->xRead(file, found, 1, PAGE - 1), SQLITE_OK);
}

static void test_a_range_past_the_end_fails(void **state)
{
	sqlite3_file *file = checkpointed_file(*state);
	uint8_t found[8];

	assert_int_equal(file->pMethods->xRead(file, found, 8, PAGES * PAGE - 8), SQLITE_OK);
	assert_int_equal(file->pMethods->xRead(file, found, 8, PAGES * PAGE), SQLITE_IOERR_DATA);
}

/* After a power cut the first page may be torn while the WAL holds its intact version. */
static void test_only_the_file_header_is_read_unverified(void **state)
{
	sqlite3_file *file = checkpointed_file(*state);
	uint8_t found[101];

	flip(*state, 1500);
	assert_int_equal(file->pMethods->xRead(file, found, 100, 0), SQLITE_OK);
	assert_int_equal(file->pMethods->xRead(file, found, 101, 0), SQLITE_IOERR_DATA);
}

/* main() has made memory mapping the library's default. */
static void test_the_database_is_never_mapped(void **state)
{
	const struct fixture *fixture = *state;
	char line[1024], wanted[FIXTURE_PATH_BYTES + 1];
	FILE *maps;

	checkpointed_file(*state);
	snprintf(wanted, sizeof(wanted), "%s\n", fixture->db_path);
	maps = fopen("/proc/self/maps", "r");
	assert_non_null(maps);
	while (fgets(line, sizeof(line), maps))
		assert_null(strstr(line, wanted));
	fclose(maps);
}

/* psow=0 stands for a library that was built without POWERSAFE_OVERWRITE, and pads commits. */
static void test_commits_are_never_padded(void **state)
{
	const struct fixture *fixture = *state;
	char uri[FIXTURE_PATH_BYTES + 16];
	sqlite3_file *file = NULL;
	sqlite3 *db = NULL;

	snprintf(uri, sizeof(uri), "file:%s?psow=0", fixture->db_path);
	assert_int_equal(
		sqlite3_open_v2(uri, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_URI, PAGES_VFS),
		SQLITE_OK);
	sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
	assert_true(file->pMethods->xDeviceCharacteristics(file) &
		    SQLITE_IOCAP_POWERSAFE_OVERWRITE);
	sqlite3_close(db);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_any_range_is_read),
		TEST(test_any_range_of_a_corrupt_page_fails),
		TEST(test_a_range_past_the_end_fails),
		TEST(test_only_the_file_header_is_read_unverified),
		TEST(test_the_database_is_never_mapped),
		TEST(test_commits_are_never_padded),
	};

	sqlite3_config(SQLITE_CONFIG_MMAP_SIZE, (sqlite3_int64)1 << 24, (sqlite3_int64)1 << 24);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
