/* SPDX-License-Identifier: Apache-2.0 */
/* test_wal_undo.c - a write that fails after its commit frame has reached the WAL is either absent
 * after a crash, or answered with an error that leaves its outcome open. */
#include "shim/store/internal.h"
#include "shim/store/vfs/wal_format.h"
#include "tests/lib/store_rig.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define LARGE_BYTES 12000000 /* more frames than the first region of the WAL index holds */

/* --- files that fail -------------------------------------------------------------------------- */

static struct {
	_Atomic int index_growth; /* the result of mapping a second region of the WAL index */
	_Atomic bool tears_write; /* a write of frames lacks its last byte, as on a full disk */
	_Atomic bool refuses_overwrite;
	_Atomic bool refuses_truncate;
	_Atomic int commits_until_full; /* 0: never full; 1: full */
} faults;

static _Atomic bool is_wal_synced;
static sqlite3_vfs *system_vfs;
static const sqlite3_io_methods *database_real, *wal_real;

static int shm_map(sqlite3_file *file, int region, int size, int extend, void volatile **ret_memory)
{
	if (!region || !faults.index_growth)
		return database_real->xShmMap(file, region, size, extend, ret_memory);
	*ret_memory = NULL;
	errno = ENOSPC;
	return faults.index_growth;
}

static int wal_write(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
	if (faults.commits_until_full == 1 ||
	    (faults.refuses_overwrite && size == FRAME_HEADER_BYTES))
		return SQLITE_FULL;
	is_wal_synced = false;
	if (!faults.tears_write || size < DB_PAGE_BYTES)
		return wal_real->xWrite(file, from, size, offset);
	wal_real->xWrite(file, from, size - 1, offset);
	return SQLITE_FULL;
}

static int wal_truncate(sqlite3_file *file, sqlite3_int64 size)
{
	is_wal_synced = false;
	return faults.refuses_truncate ? SQLITE_IOERR_TRUNCATE : wal_real->xTruncate(file, size);
}

static int wal_sync(sqlite3_file *file, int flags)
{
	(void)file;
	(void)flags;
	is_wal_synced = true;
	if (faults.commits_until_full > 1)
		faults.commits_until_full--;
	return SQLITE_OK;
}

static int vfs_open(sqlite3_vfs *vfs, const char *name, sqlite3_file *file, int flags,
		    int *ret_flags)
{
	static sqlite3_io_methods database, wal;
	int code = system_vfs->xOpen(system_vfs, name, file, flags, ret_flags);

	(void)vfs;
	if (code == SQLITE_OK && flags & SQLITE_OPEN_MAIN_DB) {
		if (!database_real) {
			database_real = file->pMethods;
			database = *database_real;
			database.xShmMap = shm_map;
		}
		file->pMethods = &database;
	} else if (code == SQLITE_OK && flags & SQLITE_OPEN_WAL) {
		if (!wal_real) {
			wal_real = file->pMethods;
			wal = *wal_real;
			wal.xWrite = wal_write;
			wal.xTruncate = wal_truncate;
			wal.xSync = wal_sync;
		}
		file->pMethods = &wal;
	}
	return code;
}

static void end_faults(void)
{
	faults.index_growth = faults.commits_until_full = 0;
	faults.tears_write = faults.refuses_overwrite = faults.refuses_truncate = false;
}

/* --- a store ---------------------------------------------------------------------------------- */

static int setup(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));

	rig_open(rig);
	rig->config.no_fsync = false;
	rig_reopen(rig);
	rig_put(rig, "a", "1");
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	end_faults();
	rig_close(*state);
	free(*state);
	return 0;
}

static enum err put(struct rig *rig, size_t bytes)
{
	static const uint8_t value[LARGE_BYTES];
	struct op op = {.kind = OP_PUT,
			.in.put = {.key = BYTES_LITERAL("b"), .value = bytes_of(value, bytes)}};

	return rig_do(rig, &op);
}

/* Opens a copy of the files as they are now. */
static bool is_there_after_a_crash(struct rig *rig)
{
	char problem[STORE_PROBLEM_BYTES];
	struct rig crashed = {0};
	bool is_there;

	end_faults();
	rig_open(&crashed);
	rig_down(&crashed);
	rig_remove_folder(crashed.dir);
	rig_copy_file(rig->dir, crashed.dir, STORE_DB_NAME);
	rig_copy_file(rig->dir, crashed.dir, STORE_DB_NAME "-wal");
	assert_int_equal(rig_up(&crashed, problem), ERR_OK);
	assert_non_null(rig_get(&crashed, "a", 0));
	is_there = rig_get(&crashed, "b", 0);
	rig_close(&crashed);
	return is_there;
}

static void assert_undone(struct rig *rig)
{
	struct op clear = {.kind = OP_ALARM_CLEAR, .in.alarm = ALARM_NOSPACE};

	assert_false(is_there_after_a_crash(rig));
	assert_int_equal(rig_do(rig, &clear), ERR_OK);
	assert_int_equal(put(rig, 10), ERR_OK);
	assert_true(is_there_after_a_crash(rig));
}

/* --- tests ------------------------------------------------------------------------------------ */

static void test_no_space_for_the_index(void **state)
{
	faults.index_growth = SQLITE_IOERR_SHMSIZE;
	assert_int_equal(put(*state, LARGE_BYTES), ERR_NO_SPACE);
	assert_true(is_wal_synced);
	assert_undone(*state);
}

static void test_no_memory_for_the_index(void **state)
{
	faults.index_growth = SQLITE_NOMEM;
	assert_int_equal(put(*state, LARGE_BYTES), ERR_NOMEM);
	assert_undone(*state);
}

/* The missing byte is a zero, and the WAL was extended with zeros in advance. */
static void test_a_short_write_that_completes_the_commit_frame(void **state)
{
	faults.tears_write = true;
	assert_int_equal(put(*state, 10), ERR_NO_SPACE);
	assert_undone(*state);
}

static void test_the_wal_is_truncated_where_it_cannot_be_overwritten(void **state)
{
	faults.tears_write = faults.refuses_overwrite = true;
	assert_int_equal(put(*state, 10), ERR_NO_SPACE);
	assert_true(is_wal_synced);
	assert_undone(*state);
}

static void test_a_commit_that_cannot_be_removed_stops_the_store(void **state)
{
	faults.tears_write = faults.refuses_overwrite = faults.refuses_truncate = true;
	assert_int_equal(put(*state, 10), ERR_STOPPED);
	assert_true(is_there_after_a_crash(*state));
}

static void test_a_commit_that_was_never_written_is_simply_refused(void **state)
{
	faults.commits_until_full = 1;
	faults.refuses_truncate = true;
	assert_int_equal(put(*state, 10), ERR_NO_SPACE);
	assert_undone(*state);
}

static void test_a_committed_compaction_is_not_refused(void **state)
{
	struct rig *rig = *state;
	int64_t revision = rig_put(rig, "a", "2");

	faults.commits_until_full = 2;
	assert_int_equal(rig_compact(rig, revision, true), ERR_TIMEOUT);
	assert_int_equal(store_compacted(rig->store), revision);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_no_space_for_the_index),
		TEST(test_no_memory_for_the_index),
		TEST(test_a_short_write_that_completes_the_commit_frame),
		TEST(test_the_wal_is_truncated_where_it_cannot_be_overwritten),
		TEST(test_a_commit_that_cannot_be_removed_stops_the_store),
		TEST(test_a_commit_that_was_never_written_is_simply_refused),
		TEST(test_a_committed_compaction_is_not_refused),
	};
	static sqlite3_vfs vfs;

	sqlite3_initialize();
	system_vfs = sqlite3_vfs_find(NULL);
	vfs = *system_vfs;
	vfs.pNext = NULL;
	vfs.zName = "failing";
	vfs.xOpen = vfs_open;
	sqlite3_vfs_register(&vfs, 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
