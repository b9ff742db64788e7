/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/repair/rig.h"

#include "shim/base/loss_note.h"
#include "shim/repair/install.h"
#include "shim/repair/repair_log.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/store/files/set_aside.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_setup, site_teardown)

static const uint8_t zeros[DB_PAGE_BYTES];

static void scratch(const char *path, const char *text)
{
	overwrite(path, find(path, text), "####", 4);
}

static void destroy_page(const char *path, const char *text)
{
	overwrite(path, find(path, text) / DB_PAGE_BYTES * DB_PAGE_BYTES, zeros, DB_PAGE_BYTES);
}

static void swap_with_copy(struct site *site)
{
	rig_down(&site->rig);
	assert_int_equal(renameat2(AT_FDCWD, site->db, AT_FDCWD, site->copy, RENAME_EXCHANGE), 0);
}

static void assert_refused(struct site *site, unsigned losses)
{
	struct stat before, after;

	assert_int_equal(stat(site->db, &before), 0);
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_int_equal(site->outcome.losses, losses);
	assert_int_equal(stat(site->db, &after), 0);
	assert_int_equal(before.st_ino, after.st_ino);
}

/* The donor still has a key that the destroyed page had lost to a compaction. */
static void lose_page_after_delete(struct site *site, bool keeps_index)
{
	fill(site);
	site_copy(site);
	site_write(site, 20, 0);
	site_write(site, 0, 300);
	rig_compact(&site->rig, site->head, true);
	if (keeps_index)
		site_stop_with_index(site);
	else
		rig_down(&site->rig);
	destroy_page(site->db, "value-23-");
}

static void test_damaged_history_is_dropped_and_counts_as_compacted(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 20, 300);
	rig_down(&site->rig);
	scratch(site->db, "value-22-");
	assert_exact(site);
	assert_int_equal(site->outcome.dropped_rows, 1);
	assert_int_equal(site_read(site, 20, site->head - 1), ERR_COMPACTED);
}

static void test_a_lost_value_fails_until_a_donor_has_it(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 20, 300);
	site_copy(site);
	rig_down(&site->rig);
	scratch(site->db, "value-62-");
	site->options.donor_count = 0;
	assert_refused(site, LOSS_VALUES);
	site->options.accepted = LOSS_VALUES;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_verify(site);
	assert_int_equal(site_read(site, 20, 0), ERR_DAMAGED);
	rig_down(&site->rig);
	assert_refused(site, LOSS_VALUES); /* nothing would change */
	site->options.donor_count = 1;
	assert_exact(site);
}

static void test_a_key_is_given_up_only_if_its_value_is_lost(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 20, 300);
	rig_down(&site->rig);
	scratch(site->db, "value-62-");
	site->options.accepted = LOSS_GIVEN_UP;
	site->options.given_up = (const char *[]){"key-2", NULL};
	assert_int_equal(site_rebuild(site), ERR_KEY_NOT_FOUND);
	site->options.given_up = (const char *[]){"key-20", "key-21", NULL};
	assert_int_equal(site_rebuild(site), ERR_OK);
	site->written[site->head][20] = 0;
	site_verify(site);
	assert_int_equal(access(inside(site, LOSS_NOTE_NAME), F_OK), 0);
}

static void test_a_donor_from_another_history_gives_nothing(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_put(&site->rig, "key-20", "ABANDONED!!");
	rig_put(&site->rig, "key-21", "abandoned");
	rig_put(&site->rig, "key-22", "value-64-64");
	swap_with_copy(site);
	assert_int_equal(unlink(inside(site, SEEN_NAME)), 0);
	site_up(site);
	for (int key = 20; key <= 22; key++)
		site_write(site, key, 1);
	rig_down(&site->rig);
	scratch(site->db, "value-62-");
	assert_refused(site, LOSS_VALUES);
}

static void test_a_donor_gives_no_row_that_it_lacks_or_has_lost_too(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	site_write(site, 0, 300);
	rig_down(&site->rig);
	scratch(site->db, "value-22-");
	scratch(site->copy, "value-22-");
	scratch(site->db, "value-62-");
	assert_refused(site, LOSS_VALUES);
	assert_true(site->outcome.lost_values == 2 && !site->report.rows_repaired);
}

static void test_a_peer_closes_gaps_only_up_to_the_proven_revision(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	destroy_page(site->db, "value-22-");
	destroy_page(site->db, "value-42-");
	site->donor.is_peer = true;
	site->donor.common_revision = 32;
	assert_refused(site, LOSS_ROWS);
	assert_in_range(site->outcome.lost_from, 33, 42);
	site->donor.common_revision = site->head;
	assert_exact(site);
}

static void test_a_damaged_header_is_recognized_by_the_checksum_of_its_value(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	site_write(site, 0, 300);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	scratch(site->db, "key-20");
	assert_exact(site);
}

static void test_an_old_donor_cannot_prove_what_a_destroyed_page_held(void **state)
{
	struct site *site = *state;

	lose_page_after_delete(site, false);
	assert_refused(site, LOSS_ROWS);
}

static void test_the_index_of_a_running_server_proves_what_a_destroyed_page_held(void **state)
{
	struct site *site = *state;

	lose_page_after_delete(site, true);
	assert_exact(site);
}

static void test_a_destroyed_tombstone_that_the_donor_has_swept_revives_nothing(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 20, 0);
	for (int key = 30; key < KEYS; key++)
		site_write(site, key, 300);
	site_copy(site);
	rig_compact(&site->rig, site->head, true);
	swap_with_copy(site);
	destroy_page(site->db, "value-61-");
	destroy_page(site->db, "value-63-");
	assert_exact(site);
}

static void test_two_databases_with_different_destroyed_pages_repair_each_other(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	destroy_page(site->db, "value-22-");
	destroy_page(site->copy, "value-42-");
	assert_exact(site);
}

static void test_the_header_and_the_root_hold_no_data(void **state)
{
	struct site *site = *state;

	fill(site);
	for (int key = 10; key < 50; key++)
		site_write(site, key, 0);
	site_write(site, 0, 300);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	overwrite(site->db, 0, zeros, DB_PAGE_BYTES);
	overwrite(site->db, DB_PAGE_BYTES, zeros, DB_PAGE_BYTES);
	assert_exact(site);
}

static void test_repairs_are_limited_and_keep_one_damaged_file(void **state)
{
	struct site *site = *state;

	fill(site);
	rig_down(&site->rig);
	for (int i = 0; i <= REPAIRS_PER_DAY_MAX; i++) {
		overwrite(site->db, find(site->db, "value-22-"), "w", 1);
		assert_int_equal(site_rebuild(site),
				 i < REPAIRS_PER_DAY_MAX ? ERR_OK : ERR_DAMAGED);
	}
	assert_int_equal(set_aside_usage(site->rig.dir, NULL).count, 0);
	find(inside(site, "kedge.db.repaired/kedge.db"), "walue-22-");
	site->options.is_automatic = false;
	assert_exact(site);
	assert_int_equal(site->outcome.corrected_pages, 1);
}

static void test_only_three_databases_with_losses_are_kept(void **state)
{
	struct site *site = *state;

	fill(site);
	rig_down(&site->rig);
	site->options.accepted = LOSS_VALUES;
	for (int i = 0; i <= INSTALL_LOSSY_MAX; i++) {
		scratch(site->db, value_of(site, 22 + i));
		assert_int_equal(site_rebuild(site), i < INSTALL_LOSSY_MAX ? ERR_OK : ERR_DAMAGED);
	}
	find(inside(site, "kedge.db.corrupt-3/" INSTALL_REPORT_NAME), "key-22");
}

static void test_an_interrupted_replacement_is_refused_and_then_completed(void **state)
{
	struct site *site = *state;
	char problem[PROBLEM_BYTES];

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	assert_int_equal(install_replace(site->rig.dir, problem), ERR_STORAGE);
	assert_int_equal(rename(site->copy, inside(site, INSTALL_NEW_NAME)), 0);
	assert_int_equal(rig_up(&site->rig, problem), ERR_DAMAGED);
	assert_exact(site);
}

static void test_keys_of_destroyed_leases_still_expire(void **state)
{
	struct site *site = *state;
	struct op put = {.kind = OP_PUT, .in.put = {.key = BYTES_LITERAL("leased"), .lease = 7}};

	assert_int_equal(rig_grant(&site->rig, 7, 60), ERR_OK);
	assert_int_equal(rig_do(&site->rig, &put), ERR_OK);
	rig_down(&site->rig);
	overwrite(site->db, 3 * DB_PAGE_BYTES, zeros, DB_PAGE_BYTES);
	site->options.accepted = LOSS_LEASES;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_up(site);
	assert_non_null(rig_get(&site->rig, "leased", 0));
	rig_advance(&site->rig, 3700 * NS_PER_SECOND);
	assert_null(rig_get(&site->rig, "leased", 0));
}

static void test_a_newer_donor_supplies_a_log_whose_end_is_destroyed(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 5, 0);
	site_write(site, 6, 300);
	site_copy(site);
	rig_compact(&site->rig, site->head, true);
	swap_with_copy(site);
	assert_int_equal(truncate(site->db, find(site->db, "value-42-")), 0);
	site->options.accepted = LOSSES_SERVED;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.losses, LOSS_OUTDATED);
	site_verify(site);
}

static void test_a_placeholder_that_was_replaced_is_no_damage(void **state)
{
	struct site *site = *state;
	struct check_report report = {0};
	char problem[PROBLEM_BYTES];

	fill(site);
	rig_down(&site->rig);
	scratch(site->db, "value-22-");
	site->options.accepted = LOSS_VALUES;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_verify(site);
	site_write(site, 20, 300);
	rig_down(&site->rig);
	assert_int_equal(store_check(site->rig.dir, &report, problem), ERR_OK);
}

/* The donor has the deleted key's row but not its tombstone, and the other side has neither. */
static void test_a_donor_that_may_have_lost_a_deletion_closes_no_gap(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 20, 0);
	for (int key = 40; key < KEYS; key++)
		site_write(site, key, 300);
	site_copy(site);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	destroy_page(site->db, "value-23-");
	destroy_page(site->copy, "value-61-");
	destroy_page(site->copy, "value-63-");
	assert_refused(site, LOSS_ROWS);
}

static void test_a_page_that_hides_one_of_its_rows_is_a_gap(void **state)
{
	struct site *site = *state;
	uint8_t cell_count;
	off_t at;

	fill(site);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	at = find(site->db, "value-22-") / DB_PAGE_BYTES * DB_PAGE_BYTES;
	cell_count = file_contents(site->db).data[at + 4] - 1;
	overwrite(site->db, at + 4, &cell_count, 1);
	overwrite(site->db, at + PAGE_SUMMED_BYTES, zeros, PAGE_SUM_BYTES);
	assert_refused(site, LOSS_ROWS);
}

/* The page's rows are valid, but it may be an outdated copy that was meant for a free page. */
static void test_a_page_that_belongs_elsewhere_is_not_used(void **state)
{
	struct site *site = *state;
	uint8_t page[DB_PAGE_BYTES];
	off_t index;

	fill(site);
	rig_down(&site->rig);
	index = find(site->db, "value-22-") / DB_PAGE_BYTES;
	memcpy(page, file_contents(site->db).data + index * DB_PAGE_BYTES, sizeof(page));
	page_sum_set(page, index + 2);
	overwrite(site->db, index * DB_PAGE_BYTES, page, sizeof(page));
	assert_refused(site, LOSS_ROWS);
}

static void zero_page_with(const char *path, const char *text)
{
	struct bytes file = file_contents(path);

	for (size_t at = 0; at < file.size; at += DB_PAGE_BYTES)
		if (memmem(file.data + at, DB_PAGE_BYTES, text, strlen(text)))
			overwrite(path, (off_t)at, zeros, sizeof(zeros));
}

static void test_a_damaged_donor_that_has_swept_less_closes_a_gap(void **state)
{
	struct site *site = *state;

	for (int key = 0; key < KEYS; key++)
		site_write(site, key, 300);
	site_write(site, 20, 0);
	site_write(site, 0, 300);
	site_copy(site);
	assert_int_equal(rig_compact(&site->rig, site->head, true), ERR_OK);
	rig_down(&site->rig);
	zero_page_with(site->db, key_name(21));
	zero_page_with(site->copy, key_name(40));
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_true(site->report.rows_repaired > 0);
	site_verify(site);
}

static int never_stop(void *context)
{
	(void)context;
	return 0;
}

static void test_a_running_server_repairs_a_page_whose_rows_are_all_valid(void **state)
{
	struct site *site = *state;
	struct check_report report = {.should_stop = never_stop};
	char problem[PROBLEM_BYTES];

	fill(site);
	rig_down(&site->rig);
	overwrite(site->db, 4 * DB_PAGE_BYTES + 1000, "####", 4);
	assert_int_equal(store_check(site->rig.dir, &report, problem), ERR_DAMAGED);
	assert_exact(site);
}

/* The disk has dropped a write, so the page is an older version with a valid checksum. */
static void test_a_local_snapshot_closes_a_gap_between_valid_pages(void **state)
{
	struct site *site = *state;
	uint8_t page[DB_PAGE_BYTES];
	off_t at;

	for (int key = 0; key < 20; key++)
		site_write(site, key, 300);
	rig_down(&site->rig);
	at = find(site->db, "value-21-") / DB_PAGE_BYTES * DB_PAGE_BYTES;
	memcpy(page, file_contents(site->db).data + at, sizeof(page));
	site_up(site);
	for (int key = 20; key < KEYS; key++)
		site_write(site, key, 100);
	site_copy(site);
	site->options.donor_count = 0;
	rig_down(&site->rig);
	overwrite(site->db, at, page, sizeof(page));
	assert_refused(site, LOSS_ROWS);
	local_snapshots_remember(site->rig.dir, site->copy);
	assert_exact(site);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_damaged_history_is_dropped_and_counts_as_compacted),
		TEST(test_a_damaged_donor_that_has_swept_less_closes_a_gap),
		TEST(test_a_lost_value_fails_until_a_donor_has_it),
		TEST(test_a_key_is_given_up_only_if_its_value_is_lost),
		TEST(test_a_donor_from_another_history_gives_nothing),
		TEST(test_a_donor_gives_no_row_that_it_lacks_or_has_lost_too),
		TEST(test_a_peer_closes_gaps_only_up_to_the_proven_revision),
		TEST(test_a_damaged_header_is_recognized_by_the_checksum_of_its_value),
		TEST(test_an_old_donor_cannot_prove_what_a_destroyed_page_held),
		TEST(test_the_index_of_a_running_server_proves_what_a_destroyed_page_held),
		TEST(test_a_destroyed_tombstone_that_the_donor_has_swept_revives_nothing),
		TEST(test_two_databases_with_different_destroyed_pages_repair_each_other),
		TEST(test_a_newer_donor_supplies_a_log_whose_end_is_destroyed),
		TEST(test_a_placeholder_that_was_replaced_is_no_damage),
		TEST(test_a_donor_that_may_have_lost_a_deletion_closes_no_gap),
		TEST(test_a_page_that_hides_one_of_its_rows_is_a_gap),
		TEST(test_a_page_that_belongs_elsewhere_is_not_used),
		TEST(test_a_running_server_repairs_a_page_whose_rows_are_all_valid),
		TEST(test_a_local_snapshot_closes_a_gap_between_valid_pages),
		TEST(test_the_header_and_the_root_hold_no_data),
		TEST(test_repairs_are_limited_and_keep_one_damaged_file),
		TEST(test_only_three_databases_with_losses_are_kept),
		TEST(test_an_interrupted_replacement_is_refused_and_then_completed),
		TEST(test_keys_of_destroyed_leases_still_expire),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
