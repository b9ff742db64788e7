/* SPDX-License-Identifier: Apache-2.0 */
/* test_database_files.c - a database that is moved or replaced stays with its own WAL, whichever
 * call fails.  The database and the WAL are text files with the same contents. */
#include "shim/pair/repair/files.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/repair/install.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/set_aside.h"
#include "tests/unit/files/failing.h"

#include <stdio.h>

static char problem[PROBLEM_BYTES];

static const char *wal_of(const char *path)
{
	static char wal[PATH_MAX + 8];

	snprintf(wal, sizeof(wal), "%s-wal", path);
	return wal;
}

static void database_write(const char *path, const char *text)
{
	text_write(path, text);
	text_write(wal_of(path), text);
}

static bool database_is(const char *path, const char *text)
{
	return text_is(path, text) && text_is(wal_of(path), text);
}

static bool is_replaced(void)
{
	return text_is("kedge.db", "new") && text_is("kedge.db-wal", NULL);
}

static void test_a_joining_member_keeps_its_database(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		database_write("kedge.db.left-1", "older");
		database_write("kedge.db", "old");
		text_write(COPY_NAME, "new");
		if (FAILING(snapshot_install(".", true, problem)))
			assert_int_equal(snapshot_install(".", true, problem), ERR_OK);
		assert_true(is_replaced());
		assert_true(database_is("kedge.db.left-1", "older"));
		assert_true(database_is("kedge.db.left-2", "old"));
	}
}

static void test_a_crash_of_a_joining_member_loses_no_file(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES | FAIL_FOREVER); failing_next();) {
		database_write("kedge.db", "old");
		text_write(COPY_NAME, "new");
		if (FAILING(snapshot_install(".", true, problem)))
			assert_int_equal(snapshot_install(".", true, problem), ERR_OK);
		assert_true(is_replaced());
		assert_true(database_is("kedge.db.left-1", "old") ||
			    database_is("kedge.db.left-2", "old"));
	}
}

static void start_server(void)
{
	int lock_fd = -1;

	assert_int_equal(datadir_lock(".", &lock_fd, problem), ERR_OK);
	datadir_unlock(lock_fd);
}

static void test_a_start_after_a_crash_finds_both_files_or_neither(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES | FAIL_FOREVER); failing_next();) {
		database_write("kedge.db", "old");
		FAILING(repair_files_set_aside(".", problem));
		start_server();
		if (database_is("kedge.db", "old"))
			continue;
		assert_true(database_is("kedge.db", NULL));
		assert_true(database_is("kedge.db.corrupt-1/kedge.db", "old"));
	}
	text_write("kedge.db-wal", "the only copy");
	start_server();
	assert_true(text_is("kedge.db-wal", "the only copy"));
}

static void test_the_copy_of_the_leader_never_gets_the_old_wal(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		database_write("kedge.db", "old");
		text_write(COPY_NAME, "new");
		if (FAILING(snapshot_install(".", false, problem)))
			assert_true(is_replaced() || snapshot_install_is_due("."));
		else
			assert_true(is_replaced());
	}
}

static void test_the_copy_of_the_leader_ends_only_the_reports_about_the_database(void **state)
{
	static const char all[] = "keys\nidentity: a CA\nvalues\nidentity: a site";
	static const char kept[] = "identity: a CA\nidentity: a site";

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		text_write("kedge.loss", all);
		text_write(COPY_NAME, "new");
		(void)FAILING(snapshot_install(".", false, problem));
		assert_true(text_is("kedge.loss", all) || text_is("kedge.loss", kept));
	}
	failing_new_directory();
	text_write("kedge.loss", all);
	text_write(COPY_NAME, "new");
	assert_int_equal(snapshot_install(".", false, problem), ERR_OK);
	assert_true(text_is("kedge.loss", kept));
	text_write("kedge.loss", "keys\n");
	text_write(COPY_NAME, "new");
	assert_int_equal(snapshot_install(".", false, problem), ERR_OK);
	assert_true(text_is("kedge.loss", NULL));
}

static void test_a_corrupt_database_is_set_aside_as_a_whole(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		database_write("kedge.db", "old");
		if (FAILING(repair_files_set_aside(".", problem)) && database_is("kedge.db", "old"))
			assert_int_equal(set_aside_usage(".", REPAIR_KIND).count, 0);
		else
			assert_true(database_is("kedge.db.corrupt-1/kedge.db", "old"));
	}
}

static void test_a_manual_repair_keeps_the_database_of_the_previous_one(void **state)
{
	char kept[PATH_MAX];

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		database_write("kedge.db.damaged", "older");
		database_write("kedge.db", "old");
		if (!FAILING(install_keep(".", KEEP_MANUAL, BYTES_LITERAL(""), kept, problem)))
			assert_true(database_is(kept, "old"));
		assert_true(database_is("kedge.db.damaged", "older") ||
			    database_is("kedge.db.damaged-1", "older"));
	}
}

static void replace_with_failures(unsigned calls)
{
	char kept[PATH_MAX];

	for (failing_start(calls); failing_next();) {
		database_write("kedge.db", "old");
		text_write(INSTALL_NEW_NAME, "new");
		if (FAILING(install_keep(".", KEEP_LOSSY, BYTES_LITERAL("report"), kept, problem) ||
			    install_replace(".", problem))) {
			if (database_is("kedge.db", "old"))
				continue;
			if (install_was_interrupted("."))
				assert_int_equal(install_replace(".", problem), ERR_OK);
		}
		assert_true(is_replaced() && database_is(kept, "old"));
	}
}

static void test_an_interrupted_repair_changes_nothing_or_can_be_completed(void **state)
{
	(void)state;
	replace_with_failures(FAIL_ANY);
	replace_with_failures(FAIL_FILES | FAIL_FOREVER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_joining_member_keeps_its_database),
		failing_test(test_a_crash_of_a_joining_member_loses_no_file),
		failing_test(test_a_start_after_a_crash_finds_both_files_or_neither),
		failing_test(test_the_copy_of_the_leader_never_gets_the_old_wal),
		failing_test(test_the_copy_of_the_leader_ends_only_the_reports_about_the_database),
		failing_test(test_a_corrupt_database_is_set_aside_as_a_whole),
		failing_test(test_a_manual_repair_keeps_the_database_of_the_previous_one),
		failing_test(test_an_interrupted_repair_changes_nothing_or_can_be_completed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
