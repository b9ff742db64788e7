/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/repair/rig.h"

#include "shim/base/loss_note.h"
#include "shim/repair/install.h"
#include "shim/repair/repair_log.h"
#include "shim/snapshot/local_snapshots.h"
#include "shim/store/files/set_aside.h"
#include "shim/store/sync.h"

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

/* The sum of the live rows and the stored head would reveal the same damage, but an older
 * database may have neither. */
static void remove_sum(const char *path)
{
	struct conn conn;

	assert_int_equal(conn_open(&conn, path, CONN_WRITE, true), ERR_OK);
	assert_int_equal(
		conn_exec(
			&conn,
			"DELETE FROM settings WHERE name LIKE 'live_%' OR name = 'head_revision'"),
		ERR_OK);
	conn_close(&conn);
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

static void test_a_donor_that_replaces_the_header_of_the_newest_row_restores_the_head(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	remove_sum(site->db);
	scratch(site->db, key_name(KEYS - 1));
	site->options.accepted = LOSSES_SERVED;
	assert_exact(site);
	assert_int_equal(site->outcome.head, site->head);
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
	assert_int_equal(set_aside_usage(site->rig.dir, "corrupt").count, 0);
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
	/* The order is that of the numbers, not of the names. */
	assert_int_equal(mkdir(inside(site, "kedge.db.corrupt-7"), 0700), 0);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME);
	assert_int_equal(rename(site->copy, inside(site, "kedge.db.apart-1")), 0);
	for (int i = 0; i <= INSTALL_LOSSY_MAX; i++) {
		scratch(site->db, value_of(site, 22 + i));
		assert_int_equal(site_rebuild(site), ERR_OK);
	}
	assert_int_equal(set_aside_usage(site->rig.dir, "corrupt").count, INSTALL_LOSSY_MAX);
	assert_int_equal(access(inside(site, "kedge.db.corrupt-8"), F_OK), -1);
	find(inside(site, "kedge.db.corrupt-9/" INSTALL_REPORT_NAME), "key-21");
	find(inside(site, "kedge.db.corrupt-11/" INSTALL_REPORT_NAME), "key-23");
	assert_int_equal(access(inside(site, "kedge.db.apart-1"), F_OK), 0);

	/* A refused repair deletes nothing. */
	site->options.accepted = 0;
	scratch(site->db, value_of(site, 30));
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_int_equal(set_aside_usage(site->rig.dir, "corrupt").count, INSTALL_LOSSY_MAX);
}

static void test_a_refusal_leaves_a_missing_database_missing(void **state)
{
	struct site *site = *state;

	fill(site);
	rig_down(&site->rig);
	assert_int_equal(unlink(site->db), 0);
	site->options.is_automatic = false;
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_int_equal(access(site->db, F_OK), -1);
	site->options.accepted = ~0u;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(access(site->db, F_OK), 0);
}

static void assert_dry_run_after(struct site *site, const char *sql)
{
	struct stat before, after;
	sqlite3 *db;

	fill(site);
	rig_down(&site->rig);
	assert_int_equal(sqlite3_open(site->db, &db), SQLITE_OK);
	assert_int_equal(sqlite3_exec(db, sql, NULL, NULL, NULL), 0);
	sqlite3_close(db);
	assert_int_equal(stat(site->db, &before), 0);
	site->options.is_automatic = false;
	site->options.is_dry_run = true;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.losses, 0);
	assert_int_equal(stat(site->db, &after), 0);
	assert_memory_equal(&before.st_mtim, &after.st_mtim, sizeof(after.st_mtim));
	assert_int_equal(access(inside(site, STORE_DB_NAME "-wal"), F_OK), -1);
	site->options.is_dry_run = false;
	assert_exact(site);
}

static void test_a_dry_run_reads_the_pages_of_another_program_as_they_are(void **state)
{
	assert_dry_run_after(*state, "VACUUM; ANALYZE");
}

static void test_a_dry_run_does_not_convert_another_page_layout(void **state)
{
	assert_dry_run_after(*state, "PRAGMA auto_vacuum=FULL; VACUUM");
}

static void test_a_refusal_does_not_checkpoint_the_wal(void **state)
{
	struct site *site = *state;
	char wal[PATH_BYTES + 8];
	size_t wal_bytes;

	fill(site);
	rig_down(&site->rig);
	site_up(site);
	site_write(site, 0, 300);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME "-wal");
	destroy_page(site->copy, "value-22-");
	snprintf(wal, sizeof(wal), "%s-wal", site->copy);
	wal_bytes = file_contents(wal).size;
	site->options = (struct rebuild_options){.data_dir = site->copy_dir};
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_true(wal_bytes > 0);
	assert_int_equal(file_contents(wal).size, wal_bytes);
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

/* --- which donors are trusted ----------------------------------------------------------------- */

/* What was written since site_copy() becomes the donor, and the store returns to that point. */
static void abandon_history(struct site *site)
{
	swap_with_copy(site);
	assert_int_equal(unlink(inside(site, SEEN_NAME)), 0);
	site_up(site);
}

/* The histories differ in the values of revisions 62 to 120, and have the same last row. */
static void diverge_in_values(struct site *site)
{
	char value[400];

	fill(site);
	site_copy(site);
	for (int key = 0; key < KEYS; key++) {
		site->sizes[KEYS + 2 + key] = 300;
		snprintf(value, sizeof(value), "%.399s", value_of(site, KEYS + 2 + key));
		if (key < KEYS - 1)
			value[0] = 'V';
		rig_put(&site->rig, key_name(key), value);
	}
	abandon_history(site);
	fill(site);
	rig_down(&site->rig);
}

static void test_a_donor_with_other_values_under_the_same_headers_closes_no_gap(void **state)
{
	struct site *site = *state;

	diverge_in_values(site);
	destroy_page(site->db, "value-92-");
	assert_refused(site, LOSS_ROWS);
	assert_int_equal(site->report.rows_repaired, 0);
}

/* The rows after the last identical one are in the same gap as those that the donor shares. */
static void test_a_diverged_donor_gives_no_uncertain_row_of_its_own_history(void **state)
{
	struct site *site = *state;

	diverge_in_values(site);
	destroy_page(site->db, "value-22-");
	destroy_page(site->copy, "value-23-");
	destroy_page(site->db, "value-92-");
	site->options.accepted = LOSS_ROWS;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_null(
		memmem(file_contents(site->db).data, file_contents(site->db).size, "Value-", 6));
}

static void test_a_diverged_donor_replaces_a_damaged_header_only_in_the_shared_history(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_put(&site->rig, "abandoned", "1");
	rig_put(&site->rig, "their-key", "the same value");
	abandon_history(site);
	site_write(site, 0, 300);
	rig_put(&site->rig, "our-key", "the same value");
	rig_put(&site->rig, "last", "1");
	rig_down(&site->rig);
	scratch(site->db, "key-20");
	scratch(site->db, "our-key");
	assert_refused(site, LOSS_ROWS);
	assert_true(site->report.rows_repaired == 1 && site->outcome.lost_from >= 62);
}

static void test_a_damaged_header_is_not_replaced_by_a_row_with_another_value(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_put(&site->rig, "their-key", "their value");
	abandon_history(site);
	rig_put(&site->rig, "our-key", "our value");
	rig_put(&site->rig, "last", "1");
	rig_down(&site->rig);
	scratch(site->db, "our-key");
	assert_refused(site, LOSS_ROWS);
}

static const void *always_syncs(void *context, struct bytes key)
{
	(void)context, (void)key;
	return "a rule";
}

static enum err stamp_with_context(void *context, struct apply *apply, const struct stamp_row *row,
				   struct bytes *ret_meta)
{
	(void)apply, (void)row;
	*ret_meta = bytes_of_string(context);
	return ERR_OK;
}

/* The checksum at the end of the value is destroyed, and no later row proves the history. */
static void test_sync_metadata_identifies_a_write_whose_checksum_is_destroyed(void **state)
{
	struct site *site = *state;
	char meta[] = "write-1";

	site->rig.config.stamp = (struct store_stamp){
		.in_scope = always_syncs, .stamp = stamp_with_context, .context = meta};
	rig_reopen(&site->rig);
	fill(site);
	site_write(site, 20, 3 * DB_PAGE_BYTES);
	site_copy(site);
	site_write(site, 21, 1);
	rig_down(&site->rig);
	destroy_page(site->db, "0000062");
	assert_exact(site);
}

static void test_a_row_with_other_sync_metadata_is_another_write(void **state)
{
	struct site *site = *state;
	char meta[] = "write-1";

	site->rig.config.stamp = (struct store_stamp){
		.in_scope = always_syncs, .stamp = stamp_with_context, .context = meta};
	rig_reopen(&site->rig);
	fill(site);
	site_copy(site);
	rig_put(&site->rig, key_name(20), "VALUE-62-62");
	abandon_history(site);
	meta[6] = '2';
	site_write(site, 20, 1);
	rig_down(&site->rig);
	scratch(site->db, "value-62-");
	assert_refused(site, LOSS_VALUES);
}

static void test_only_a_peer_is_trusted_without_its_cluster_id(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	destroy_page(site->db, "value-22-");
	destroy_page(site->copy, SETTING_CLUSTER_ID);
	assert_refused(site, LOSS_ROWS);
	site->donor.is_peer = true;
	site->options.accepted = LOSS_ROWS;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_verify(site);
}

static void test_two_databases_without_a_cluster_id_are_not_related(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	assert_int_equal(unlink(inside(site, SEEN_NAME)), 0);
	destroy_page(site->db, "value-22-");
	destroy_page(site->db, SETTING_CLUSTER_ID);
	destroy_page(site->copy, SETTING_CLUSTER_ID);
	assert_refused(site, LOSS_ROWS | LOSS_SETTINGS);
	assert_int_equal(site->report.rows_repaired, 0);
}

static void test_a_required_donor_that_is_no_database_ends_the_repair(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	scratch(site->db, "value-22-");
	assert_int_equal(truncate(site->copy, 0) || truncate(site->copy, 4 * DB_PAGE_BYTES), 0);
	site->options.accepted = LOSS_VALUES;
	site->donor.is_required = true;
	assert_int_equal(site_rebuild(site), ERR_STORAGE);
	assert_string_equal(site->outcome.kept, "");
	site->donor.is_required = false;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site_verify(site);
}

/* The database has the deleted key's row but not its tombstone, and the donor has neither. */
static void test_a_deletion_that_the_database_may_have_lost_keeps_its_gap_open(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 20, 0);
	for (int key = 40; key < KEYS; key++)
		site_write(site, key, 300);
	site_copy(site);
	rig_compact(&site->rig, site->head, true);
	swap_with_copy(site);
	remove_sum(site->db);
	remove_sum(site->copy);
	destroy_page(site->copy, "value-23-");
	destroy_page(site->db, "value-61-");
	destroy_page(site->db, "value-63-");
	assert_refused(site, LOSS_ROWS);
}

/* The index does not close the gaps, because the database has a commit that it does not know. */
static void test_an_accepted_loss_revives_no_key_that_the_index_lacks(void **state)
{
	struct site *site = *state;

	lose_page_after_delete(site, true);
	site->options.known_head--;
	site->options.accepted = LOSS_ROWS;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.losses, LOSS_ROWS);
	site_verify(site);
}

static void test_older_local_snapshots_are_tried_until_one_is_intact(void **state)
{
	static const char *const names[] = {"intact", "placeholder", "bad-page", "empty"};
	struct site *site = *state;

	fill(site);
	rig_down(&site->rig);
	for (time_t i = 0; i < 4; i++) {
		const struct timespec times[2] = {{.tv_sec = i + 1}, {.tv_sec = i + 1}};
		char path[PATH_BYTES];

		snprintf(path, sizeof(path), "%s", inside(site, names[i]));
		rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME);
		assert_int_equal(rename(site->copy, path), 0);
		if (i == 1) { /* A placeholder is a value of zeros on a valid page. */
			off_t index = find(path, "value-22-") / DB_PAGE_BYTES;
			uint8_t page[DB_PAGE_BYTES];

			overwrite(path, find(path, "value-22-"), zeros, strlen(value_of(site, 22)));
			memcpy(page, file_contents(path).data + index * DB_PAGE_BYTES,
			       sizeof(page));
			page_sum_set(page, index + 1);
			overwrite(path, index * DB_PAGE_BYTES, page, sizeof(page));
		}
		if (i == 2)
			destroy_page(path, "value-22-");
		if (i == 3)
			assert_int_equal(truncate(path, 0), 0);
		assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
		local_snapshots_remember(site->rig.dir, path);
	}
	scratch(site->db, "value-22-");
	assert_exact(site);
}

/* --- lost commits and other files ------------------------------------------------------------- */

/* The WAL is gone, and only its index shows that it had commits. */
static void test_a_newer_donor_supplies_the_rows_and_leases_of_a_lost_wal(void **state)
{
	struct site *site = *state;
	struct lease_info lease;

	fill(site);
	site_copy(site);
	site_write(site, 5, 0);
	site_write(site, 6, 300);
	assert_int_equal(rig_grant(&site->rig, 7, 60), ERR_OK);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME "-shm");
	swap_with_copy(site);
	rig_copy_file(site->copy_dir, site->rig.dir, STORE_DB_NAME "-shm");
	assert_int_equal(unlink(inside(site, "copy/" STORE_DB_NAME "-shm")), 0);
	assert_refused(site, LOSS_TAIL);
	site->options.accepted = LOSS_TAIL;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.lost_from, site->head + 1);
	site_verify(site);
	assert_int_equal(store_lease_info(site->rig.store, 7, false, &site->rig.arena, &lease), 0);
	assert_int_equal(lease.granted_seconds, 60);
}

/* A checkpoint, as for the pages of another program, would discard the commits after the hole. */
static void test_a_manual_repair_reads_the_commits_after_a_hole_in_the_wal(void **state)
{
	struct site *site = *state;

	fill(site);
	rig_reopen(&site->rig);
	fill(site);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME);
	rig_copy_file(site->rig.dir, site->copy_dir, STORE_DB_NAME "-wal");
	swap_with_copy(site);
	rig_copy_file(site->copy_dir, site->rig.dir, STORE_DB_NAME "-wal");
	scratch(inside(site, STORE_DB_NAME "-wal"), "value-70-");
	scratch(site->db, "value-22-");
	site->options.is_automatic = false;
	site->options.accepted = ~0U;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.head, site->head);
	site_verify(site);
}

static void test_a_manual_repair_completes_a_replacement_and_repairs_its_result(void **state)
{
	struct site *site = *state;
	char problem[PROBLEM_BYTES];

	fill(site);
	site_copy(site);
	rig_down(&site->rig);
	overwrite(site->copy, find(site->copy, "value-22-"), "w", 1);
	assert_int_equal(install_replace(site->rig.dir, problem), ERR_STORAGE);
	assert_int_equal(rename(site->copy, inside(site, INSTALL_NEW_NAME)), 0);
	site->options.is_automatic = false;
	assert_exact(site);
	assert_int_equal(site->outcome.corrected_pages, 1);
}

static void test_a_database_with_tables_but_no_application_id_is_not_rebuilt(void **state)
{
	enum { APPLICATION_OFFSET = 68 };
	struct site *site = *state;
	uint8_t page[DB_PAGE_BYTES];

	fill(site);
	rig_down(&site->rig);
	memcpy(page, file_contents(site->db).data, sizeof(page));
	memset(page + APPLICATION_OFFSET, 0, 4);
	page_sum_set(page, 1);
	overwrite(site->db, 0, page, sizeof(page));
	site->options.is_confirmed = true;
	site->options.accepted = ~0U;
	assert_refused(site, 0);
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
		TEST(test_a_donor_that_replaces_the_header_of_the_newest_row_restores_the_head),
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
		TEST(test_a_refusal_leaves_a_missing_database_missing),
		TEST(test_a_dry_run_reads_the_pages_of_another_program_as_they_are),
		TEST(test_a_dry_run_does_not_convert_another_page_layout),
		TEST(test_a_refusal_does_not_checkpoint_the_wal),
		TEST(test_an_interrupted_replacement_is_refused_and_then_completed),
		TEST(test_keys_of_destroyed_leases_still_expire),
		TEST(test_a_donor_with_other_values_under_the_same_headers_closes_no_gap),
		TEST(test_a_diverged_donor_gives_no_uncertain_row_of_its_own_history),
		TEST(test_a_diverged_donor_replaces_a_damaged_header_only_in_the_shared_history),
		TEST(test_a_damaged_header_is_not_replaced_by_a_row_with_another_value),
		TEST(test_sync_metadata_identifies_a_write_whose_checksum_is_destroyed),
		TEST(test_a_row_with_other_sync_metadata_is_another_write),
		TEST(test_only_a_peer_is_trusted_without_its_cluster_id),
		TEST(test_two_databases_without_a_cluster_id_are_not_related),
		TEST(test_a_required_donor_that_is_no_database_ends_the_repair),
		TEST(test_a_deletion_that_the_database_may_have_lost_keeps_its_gap_open),
		TEST(test_an_accepted_loss_revives_no_key_that_the_index_lacks),
		TEST(test_older_local_snapshots_are_tried_until_one_is_intact),
		TEST(test_a_newer_donor_supplies_the_rows_and_leases_of_a_lost_wal),
		TEST(test_a_manual_repair_reads_the_commits_after_a_hole_in_the_wal),
		TEST(test_a_manual_repair_completes_a_replacement_and_repairs_its_result),
		TEST(test_a_database_with_tables_but_no_application_id_is_not_rebuilt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
