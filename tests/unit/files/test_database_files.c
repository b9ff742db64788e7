/* SPDX-License-Identifier: Apache-2.0 */
/* test_database_files.c - a database that is moved or replaced stays with its own WAL, whichever
 * call fails.  The database and the WAL are text files with the same contents. */
#include "shim/base/loss_note.h"
#include "shim/pair/repair/files.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/repair/install.h"
#include "shim/store/files/backup.h"
#include "shim/store/files/datadir.h"
#include "shim/store/files/saved_db.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/set_aside.h"
#include "tests/unit/files/failing.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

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

static void test_the_note_of_a_loss_follows_the_kept_database(void **state)
{
	char kept[PATH_MAX];

	(void)state;
	failing_new_directory();
	for (int i = 0; i < 3; i++) {
		text_write("kedge.db", "old");
		assert_int_equal(install_keep(".", KEEP_MANUAL, BYTES_LITERAL(""), kept, problem),
				 ERR_OK);
		loss_note_add(".", "kedge.db.damaged");
		assert_false(unlink("kedge.db"));
	}
	assert_true(text_is(LOSS_NOTE_NAME, "kedge.db.damaged-1\nkedge.db.damaged-2\n"
					    "kedge.db.damaged\n"));
}

/* --- the copy of a deleted database ----------------------------------------------------------- */

#define SAVED "kedge.db.former-2"

/* An earlier restore has kept another database.  The deleted one has left its WAL. */
static void stop_with_deleted_database(const char *wal)
{
	assert_false(mkdir("kedge.db.former-1", 0700) || mkdir(SAVED, 0700));
	database_write("kedge.db.former-1/kedge.db", "restored over");
	text_write(SEEN_NAME, "revision 7");
	text_write("kedge.db-wal", wal);
	text_write("kedge.db-shm", "index");
	saved_db_record(".", "./" SAVED);
	database_write(SAVED "/kedge.db", "saved");
}

static void start(void)
{
	assert_int_equal(saved_db_lock_and_put_back(".", problem), ERR_OK);
	assert_true(text_is(SAVED_DB_NAME, NULL));
	assert_true(database_is("kedge.db.former-1/kedge.db", "restored over"));
}

static void put_back_with_failures(unsigned calls, const char *wal)
{
	for (failing_start(calls); failing_next();) {
		stop_with_deleted_database(wal);
		if (FAILING(saved_db_lock_and_put_back(".", problem)))
			start();
		assert_true(database_is("kedge.db", "saved"));
		assert_true(text_is("kedge.db-shm", NULL) && text_is(SAVED "/kedge.db", NULL));
		if (strcmp(wal, "saved") != 0)
			assert_true(text_is("kedge.db.left-1-wal", wal));
	}
}

static void test_the_saved_copy_returns_whichever_call_fails(void **state)
{
	(void)state;
	put_back_with_failures(FAIL_ANY, "saved");
	put_back_with_failures(FAIL_FILES | FAIL_FOREVER, "saved");
}

static void test_the_wal_of_another_database_is_kept(void **state)
{
	(void)state;
	put_back_with_failures(FAIL_ANY, "saved, and more");
	put_back_with_failures(FAIL_FILES | FAIL_FOREVER, "other");
}

static void test_the_saved_copy_leaves_no_other_file(void **state)
{
	(void)state;
	failing_new_directory();
	stop_with_deleted_database("saved");
	text_write("kedge.db", "");
	start();
	assert_true(database_is("kedge.db", "saved"));
	assert_int_equal(set_aside_usage(".", NULL).count, 1);
	assert_int_equal(set_aside_usage(".", "left").newest, 0);
}

static void assert_saved_copy_stays(void)
{
	start();
	assert_true(text_is("kedge.db", NULL) && database_is(SAVED "/kedge.db", "saved"));
}

static void test_the_saved_copy_does_not_undo_a_reset(void **state)
{
	(void)state;
	failing_new_directory();
	stop_with_deleted_database("saved");
	assert_false(unlink(SEEN_NAME));
	assert_saved_copy_stays();
}

static void test_the_saved_copy_is_not_used_after_a_run_of_an_older_release(void **state)
{
	(void)state;
	failing_new_directory();
	stop_with_deleted_database("saved");
	text_write(SEEN_NAME, "revision 8");
	assert_saved_copy_stays();
}

static void test_the_saved_copy_is_only_for_the_next_start(void **state)
{
	(void)state;
	failing_new_directory();
	stop_with_deleted_database("saved");
	database_write("kedge.db", "chosen");
	start();
	assert_true(database_is("kedge.db", "chosen"));
	assert_false(unlink("kedge.db"));
	assert_saved_copy_stays();
}

static void test_an_incomplete_copy_is_not_used(void **state)
{
	(void)state;
	failing_new_directory();
	stop_with_deleted_database("original");
	assert_false(unlink(SAVED "/kedge.db"));
	start();
	assert_true(text_is("kedge.db", NULL) && text_is("kedge.db-wal", "original"));
}

/* Otherwise a power cut after `kedge pair leave` makes the next start report a lost database. */
static void test_giving_up_the_database_is_recorded_durably(void **state)
{
	struct seen seen;

	(void)state;
	failing_start(0); /* No call fails, but the syncs are counted. */
	failing_new_directory();
	seen_open(&seen, ".");
	seen_set(&seen, 1, 2);
	seen_close(&seen);
	FAILING((seen_release("."), 0));
	assert_int_equal(failing_syncs(), 1);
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
		failing_test(test_the_note_of_a_loss_follows_the_kept_database),
		failing_test(test_the_saved_copy_returns_whichever_call_fails),
		failing_test(test_the_wal_of_another_database_is_kept),
		failing_test(test_the_saved_copy_leaves_no_other_file),
		failing_test(test_the_saved_copy_does_not_undo_a_reset),
		failing_test(test_the_saved_copy_is_not_used_after_a_run_of_an_older_release),
		failing_test(test_the_saved_copy_is_only_for_the_next_start),
		failing_test(test_an_incomplete_copy_is_not_used),
		failing_test(test_giving_up_the_database_is_recorded_durably),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
