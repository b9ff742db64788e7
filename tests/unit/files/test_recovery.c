/* SPDX-License-Identifier: Apache-2.0 */
/* test_recovery.c - backups, restores and repairs lose no data, whichever call fails. */
#include "shim/app/commands/snapshot_keep.h"
#include "shim/app/repair/sync_recovery.h"
#include "shim/base/small_file.h"
#include "shim/pair/membership/unused_store.h"
#include "shim/repair/donor.h"
#include "shim/repair/install.h"
#include "shim/snapshot/etcd_image.h"
#include "shim/snapshot/save.h"
#include "shim/store/files/seen.h"
#include "shim/store/files/users_copy.h"
#include "shim/store/internal.h"
#include "shim/store/vfs/page_sum.h"
#include "tests/unit/files/failing.h"
#include "tests/unit/repair/rig.h"

#include <openssl/sha.h>

#define OLDER "kedge-20200101T000000Z.db"
#define NEWER "kedge-20200102T000000Z.db"

static char problem[PROBLEM_BYTES];
static struct rig source; /* is stopped, and has the snapshots OLDER and NEWER in its directory */

static void save_as_etcd(const char *path)
{
	struct buffer file = BUFFER_INIT(MIB);
	uint8_t sum[SHA256_DIGEST_LENGTH];
	struct etcd_image *image;
	struct bytes piece;

	assert_int_equal(etcd_image_open(source.store, source.dir, &image), ERR_OK);
	while (!etcd_image_next(image, &piece) && piece.size)
		assert_true(buffer_append(&file, piece));
	etcd_image_close(image);
	SHA256(buffer_bytes(&file).data, file.size, sum);
	assert_true(buffer_append(&file, bytes_of(sum, sizeof(sum))));
	assert_true(small_file_replace(path, buffer_bytes(&file), 0600));
	buffer_fini(&file);
}

static int source_setup(void **state)
{
	(void)state;
	rig_open(&source);
	rig_put(&source, "a", "first-value");
	rig_put(&source, "b", "second-value");
	assert_int_equal(rig_grant(&source, 7, 60), ERR_OK);
	assert_int_equal(chdir(source.dir), 0);
	save_as_etcd("etcd.db");
	rig_down(&source);
	return store_snapshot_save(".", OLDER, problem) || store_snapshot_save(".", NEWER, problem);
}

static int source_teardown(void **state)
{
	(void)state;
	rig_close(&source);
	return 0;
}

static void assert_has_all_data(const char *data_dir)
{
	struct rig rig = {.config = source.config};
	const struct kv *a, *b;

	rig.config.data_dir = data_dir;
	arena_init(&rig.arena, MIB);
	assert_int_equal(rig_up(&rig, problem), ERR_OK);
	a = rig_get(&rig, "a", 0);
	b = rig_get(&rig, "b", 0);
	assert_true(a && bytes_equal(a->value, BYTES_LITERAL("first-value")));
	assert_true(b && bytes_equal(b->value, BYTES_LITERAL("second-value")));
	assert_int_equal(rig_grant(&rig, 7, 60), ERR_LEASE_EXISTS);
	rig_down(&rig);
	arena_fini(&rig.arena);
}

static bool is_snapshot(const char *path)
{
	struct snapshot_status status;

	return !store_snapshot_status(path, &status, problem) && status.revision == 3;
}

static void test_a_restore_leaves_all_data_or_no_database(void **state)
{
	const struct restore_how how = {.rolls_back = true};

	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		rig_copy_file(source.dir, ".", NEWER);
		if (FAILING(store_snapshot_restore(NEWER, "data", &how, problem)))
			assert_true(problem[0] && text_is("data/kedge.db", NULL));
		else
			assert_has_all_data("data");
	}
}

static void test_a_restore_never_touches_an_existing_database(void **state)
{
	const struct restore_how how = {0};

	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		rig_copy_file(source.dir, ".", NEWER);
		assert_int_equal(mkdir("data", 0700), 0);
		text_write("data/kedge.db", "old");
		assert_false(FAILING(!store_snapshot_restore(NEWER, "data", &how, problem)));
		assert_true(text_is("data/kedge.db", "old") && text_is("data/kedge.lock", NULL));
	}
}

static void test_a_rotation_always_leaves_an_intact_snapshot(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		struct snapshot_rotation rotation = {
			.directory = ".", .data_dir = "data", .keep = 1};
		struct snapshot_status status;
		struct out out;

		rig_copy_file(source.dir, "data", "kedge.db");
		rig_copy_file(source.dir, ".", OLDER);
		rig_copy_file(source.dir, ".", NEWER);
		out_init(&out);
		if (FAILING(!snapshot_rotation_begin(&rotation, 0) ||
			    save_snapshot("data", rotation.path, &status, problem) ||
			    !snapshot_rotation_finish(&rotation, &out)))
			assert_true(is_snapshot(NEWER) || is_snapshot(rotation.path));
		else
			assert_true(is_snapshot(rotation.path) && text_is(OLDER, NULL));
		out_fini(&out);
		snapshot_rotation_fini(&rotation);
	}
}

static time_t frozen_time;

WRAP(time, time_t, (time_t *ret_now))
{
	return frozen_time && !ret_now ? frozen_time : real_time(ret_now);
}

static void test_a_rotation_never_chooses_the_name_of_an_existing_snapshot(void **state)
{
	(void)state;
	frozen_time = 1577836800; /* the date in the name of OLDER */
	for (failing_start(FAIL_FILES); failing_next();) {
		struct snapshot_rotation rotation = {.directory = ".", .data_dir = "data"};

		rig_copy_file(source.dir, "data", "kedge.db");
		rig_copy_file(source.dir, ".", OLDER);
		if (!FAILING(!snapshot_rotation_begin(&rotation, 0)))
			assert_string_equal(rotation.path, "./kedge-20200101T000001Z.db");
		snapshot_rotation_fini(&rotation);
	}
	frozen_time = 0;
}

static void test_a_disk_error_does_not_hide_damage_from_a_rotation(void **state)
{
	(void)state;
	for (failing_start(FAIL_FILES); failing_next();) {
		struct snapshot_series series;

		rig_copy_file(source.dir, ".", OLDER);
		text_write("kedge.db.corrupt", "set aside by a repair");
		assert_true(snapshot_series_load(&series, "."));
		failing_arm();
		snapshot_series_add(&series, NEWER, ".", series.list[0].cluster_id);
		failing_disarm(0);
		assert_true(series.list[0].is_protected);
		snapshot_series_fini(&series);
	}
}

/* The donor has the damaged value, so no loss is necessary. */
static void repair_with_failures(unsigned calls, unsigned accepted)
{
	const struct rebuild_donor donor = {.path = NEWER, .is_required = true};
	const struct rebuild_options options = {.data_dir = "data",
						.donors = &donor,
						.donor_count = 1,
						.accepted = accepted,
						.is_automatic = true};

	for (failing_start(calls); failing_next();) {
		struct check_report report = {0};
		struct rebuild_outcome outcome;
		struct stat before, after;

		rig_copy_file(source.dir, ".", NEWER);
		rig_copy_file(source.dir, "data", "kedge.db");
		overwrite("data/kedge.db", find("data/kedge.db", "first-value"), "####", 4);
		assert_int_equal(lstat("data/kedge.db", &before), 0);
		if (FAILING(rebuild_database(&options, &report, &outcome, problem))) {
			assert_int_equal(lstat("data/kedge.db", &after), 0);
			if (before.st_ino == after.st_ino)
				continue;
			if (install_was_interrupted("data"))
				assert_int_equal(
					rebuild_database(&options, &report, &outcome, problem),
					ERR_OK);
		}
		assert_int_equal(outcome.losses, 0);
		assert_has_all_data("data");
	}
}

static void test_a_repair_on_a_failing_disk_is_exact_or_keeps_the_database(void **state)
{
	(void)state;
	repair_with_failures(FAIL_FILES | FAIL_SQL, 0);
}

static void test_a_repair_does_not_take_a_lack_of_memory_for_a_loss(void **state)
{
	(void)state;
	repair_with_failures(FAIL_MEMORY, LOSSES_SERVED);
}

static void test_a_donor_in_the_format_of_etcd_is_converted_completely_or_refused(void **state)
{
	(void)state;
	for (failing_start(FAIL_MEMORY | FAIL_SQL); failing_next();) {
		struct remains *own;
		struct donor donor;

		rig_copy_file(source.dir, ".", "etcd.db");
		rig_copy_file(source.dir, ".", "kedge.db");
		overwrite("kedge.db", find("kedge.db", "first-value"), "####", 4);
		assert_false(mkdir("data", 0700));
		assert_int_equal(remains_open("kedge.db", false, &own), ERR_OK);
		if (!FAILING(donor_open(&donor, &(struct rebuild_donor){.path = "etcd.db"}, "data",
					own, problem)))
			assert_true(donor.is_related && donor_replace_rows(&donor, own) == 1);
		assert_int_equal(rmdir("data"), 0);
		donor_close(&donor);
		remains_close(own);
	}
}

static void test_a_failed_read_leaves_no_transaction_open(void **state)
{
	const struct range_op all = {.key = BYTES_LITERAL("a"), .end = BYTES_LITERAL("z")};
	struct range_result result;
	struct rig rig = {0};

	(void)state;
	rig_open(&rig);
	rig_put(&rig, "a", "value");
	rig_put(&rig, "b", "value");
	for (failing_start(FAIL_SQL); failing_next();) {
		rig_reopen(&rig); /* empties the caches */
		FAILING(store_range(rig.reader, &all, &rig.arena, &result));
		assert_false(conn_in_transaction(&rig.reader->conn));
	}
	rig_close(&rig);
}

static void test_a_database_that_cannot_be_examined_may_have_data(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		rig_copy_file(source.dir, "data", "kedge.db");
		assert_false(
			FAILING(unused_store_is_in("data") || !unused_store_may_have_data("data")));
	}
}

static enum err repair_at_any_loss(bool (*hand_over)(const void *))
{
	const struct rebuild_options options = {.data_dir = ".",
						.accepted = ~0U,
						.is_automatic = true,
						.is_confirmed = true,
						.hand_over = hand_over};
	struct check_report report = {0};
	struct rebuild_outcome outcome;

	return rebuild_database(&options, &report, &outcome, problem);
}

static void test_a_repair_refuses_the_database_of_a_newer_release_or_another_program(void **state)
{
	const size_t offsets[] = {60, 68}; /* of user_version and application_id */
	uint8_t page[DB_PAGE_BYTES];

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		failing_new_directory();
		rig_copy_file(source.dir, ".", "kedge.db");
		memcpy(page, file_contents("kedge.db").data, sizeof(page));
		page[offsets[i]]++;
		page_sum_set(page, 1);
		overwrite("kedge.db", 0, page, sizeof(page));
		assert_int_equal(repair_at_any_loss(NULL), ERR_DAMAGED);
		assert_memory_equal(file_contents("kedge.db").data, page, sizeof(page));
	}
}

static bool refuse(const void *owner)
{
	(void)owner;
	return false;
}

static void test_a_repair_needs_a_database_and_a_successful_hand_over(void **state)
{
	(void)state;
	failing_new_directory();
	assert_int_equal(repair_at_any_loss(NULL), ERR_STORAGE);
	assert_true(text_is("kedge.db", NULL));
	text_write("kedge.db", "destroyed");
	assert_int_equal(repair_at_any_loss(refuse), ERR_STORAGE);
	assert_true(text_is("kedge.db", "destroyed"));
	assert_int_equal(repair_at_any_loss(NULL), ERR_OK);
}

static void test_an_outdated_copy_of_the_users_never_stays_valid(void **state)
{
	(void)state;
	for (failing_start(FAIL_ANY); failing_next();) {
		struct buffer copy = BUFFER_INIT(KIB);
		struct conn conn = {0};

		rig_copy_file(source.dir, ".", "kedge.db");
		assert_int_equal(conn_open(&conn, "kedge.db", CONN_WRITE, true), ERR_OK);
		users_copy_update(".", &conn);
		assert_int_equal(
			conn_exec(&conn,
				  "INSERT INTO state VALUES(CAST('users' AS BLOB), x'01', 0)"),
			ERR_OK);
		failing_arm();
		users_copy_update(".", &conn);
		failing_disarm(0);
		conn_close(&conn);
		assert_true(!users_copy_read(".", &copy) || copy.size == 1);
		buffer_fini(&copy);

		/* In either case, the server must not start empty and without authentication. */
		rig_copy_file(source.dir, ".", SEEN_NAME);
		assert_int_equal(unlink("kedge.db"), 0);
		assert_int_equal(sync_recovery_check_lost(".", problem), ERR_DAMAGED);
	}
}

static void test_a_start_on_unreadable_records_keeps_the_copy_of_the_users(void **state)
{
	struct buffer copy = BUFFER_INIT(KIB);
	struct conn conn = {0};

	(void)state;
	failing_new_directory();
	rig_copy_file(source.dir, ".", "kedge.db");
	assert_int_equal(conn_open(&conn, "kedge.db", CONN_WRITE, true), ERR_OK);
	users_copy_check(".", &conn);
	assert_int_equal(conn_exec(&conn, "DROP TABLE state"), ERR_OK);
	users_copy_check(".", &conn);
	conn_close(&conn);
	assert_true(users_copy_read(".", &copy));
	buffer_fini(&copy);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		failing_test(test_a_restore_leaves_all_data_or_no_database),
		failing_test(test_a_restore_never_touches_an_existing_database),
		failing_test(test_a_rotation_always_leaves_an_intact_snapshot),
		failing_test(test_a_rotation_never_chooses_the_name_of_an_existing_snapshot),
		failing_test(test_a_disk_error_does_not_hide_damage_from_a_rotation),
		failing_test(test_a_repair_on_a_failing_disk_is_exact_or_keeps_the_database),
		failing_test(test_a_repair_does_not_take_a_lack_of_memory_for_a_loss),
		failing_test(test_a_donor_in_the_format_of_etcd_is_converted_completely_or_refused),
		failing_test(test_a_failed_read_leaves_no_transaction_open),
		failing_test(test_a_database_that_cannot_be_examined_may_have_data),
		failing_test(
			test_a_repair_refuses_the_database_of_a_newer_release_or_another_program),
		failing_test(test_a_repair_needs_a_database_and_a_successful_hand_over),
		failing_test(test_an_outdated_copy_of_the_users_never_stays_valid),
		failing_test(test_a_start_on_unreadable_records_keeps_the_copy_of_the_users),
	};

	return cmocka_run_group_tests(tests, source_setup, source_teardown);
}
