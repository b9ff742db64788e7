/* SPDX-License-Identifier: Apache-2.0 */
/* test_dropped_write.c - blocks that keep an earlier content, whose checksums are right. */
#include "tests/unit/repair/rig.h"

#include "shim/store/db/conn.h"
#include "shim/store/files/seen.h"
#include "shim/store/live_sum.h"
#include "shim/store/sync.h"

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_setup, site_teardown)
#define BLOCK_BYTES 4096
#define HISTORIES 4

struct file_image {
	uint8_t data[MIB];
	size_t size;
};

static struct file_image before, after, marker;

static void save(struct file_image *image, const char *path)
{
	struct bytes contents = file_contents(path);

	assert_in_range(contents.size, 1, sizeof(image->data));
	memset(image->data, 0, sizeof(image->data));
	memcpy(image->data, contents.data, contents.size);
	image->size = contents.size;
}

static void put_back(const struct file_image *image, const char *path)
{
	assert_int_equal(truncate(path, 0), 0);
	overwrite(path, 0, image->data, image->size);
}

static void run_sql(struct site *site, const char *sql)
{
	struct conn conn;

	assert_int_equal(conn_open(&conn, site->db, CONN_WRITE, true), ERR_OK);
	assert_int_equal(conn_exec(&conn, sql), ERR_OK);
	conn_close(&conn);
}

static struct live_sum stored_sum(struct site *site)
{
	struct live_sum sum = {0};
	struct conn conn;

	assert_int_equal(conn_open(&conn, site->db, CONN_READ, true), ERR_OK);
	assert_int_equal(live_sum_read(&conn, &sum), ERR_OK);
	conn_close(&conn);
	return sum;
}

static enum err check(struct site *site)
{
	char problem[PROBLEM_BYTES];

	return store_check(site->rig.dir, &(struct check_report){0}, problem);
}

/* Neither a start nor a refused repair may renew the sum. */
static void assert_rows_lost(struct site *site)
{
	char problem[PROBLEM_BYTES];

	for (int attempt = 0; attempt < 2; attempt++) {
		assert_int_equal(check(site), ERR_DAMAGED);
		assert_int_equal(rig_up(&site->rig, problem), ERR_DAMAGED);
		assert_int_equal(site_rebuild(site), ERR_DAMAGED);
		assert_int_equal(site->outcome.losses, LOSS_ROWS);
	}
}

static void fill_and_compact(struct site *site)
{
	fill(site);
	assert_int_equal(rig_compact(&site->rig, site->head, true), ERR_OK);
}

/* --- the sum ---------------------------------------------------------------------------------- */

static void test_a_missing_row_below_the_compaction_is_a_loss(void **state)
{
	struct site *site = *state;

	fill_and_compact(site);
	rig_down(&site->rig);
	run_sql(site, "DELETE FROM log WHERE key = CAST('key-07' AS BLOB)");
	assert_rows_lost(site);
	site->options.accepted = LOSS_ROWS;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site->written[site->head][7] = 0;
	site_verify(site);
}

static void test_a_lost_end_of_the_log_hides_no_older_loss(void **state)
{
	struct site *site = *state;

	fill_and_compact(site);
	rig_down(&site->rig);
	run_sql(site, "CREATE TABLE old AS SELECT * FROM settings WHERE name LIKE 'live_%'");
	site_up(site);
	site_write(site, 20, 100);
	rig_down(&site->rig);
	run_sql(site,
		"REPLACE INTO settings SELECT * FROM old; DROP TABLE old; DELETE FROM log WHERE"
		" key = CAST('key-07' AS BLOB) OR rev = (SELECT max(rev) FROM log)");
	assert_rows_lost(site);
	assert_int_equal(site->outcome.lost_from, 1);
}

static void test_a_deleted_key_that_is_back_is_a_loss(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 7, 0);
	site_write(site, 8, 100);
	rig_down(&site->rig);
	run_sql(site, "CREATE TABLE old AS SELECT * FROM log WHERE rev = 9 << 23");
	site_up(site);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	run_sql(site, "INSERT INTO log SELECT * FROM old; DROP TABLE old");
	assert_rows_lost(site);
}

static void test_a_replaced_version_that_is_back_is_harmless(void **state)
{
	struct site *site = *state;

	fill(site);
	site_write(site, 7, 100);
	rig_down(&site->rig);
	run_sql(site, "CREATE TABLE old AS SELECT * FROM log WHERE rev = 9 << 23");
	site_up(site);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	run_sql(site, "INSERT INTO log SELECT * FROM old; DROP TABLE old");
	site_verify(site);
}

static enum err merge_invisibly(struct apply *apply, void *context)
{
	struct kv kv = {.key = BYTES_LITERAL("key-07")};
	enum err e = apply_put(apply, &kv, BYTES_LITERAL("meta"), false);

	return e ? e : *(enum err *)context;
}

static void test_a_missing_invisible_row_is_a_loss(void **state)
{
	struct site *site = *state;
	enum err result = ERR_OK;
	struct op op = {.kind = OP_APPLY, .in.apply = {merge_invisibly, &result}};

	fill(site);
	assert_int_equal(rig_do(&site->rig, &op), ERR_OK);
	rig_compact(&site->rig, rig_put(&site->rig, "other", "value"), true);
	rig_reopen(&site->rig);
	rig_down(&site->rig);
	run_sql(site, "DELETE FROM log WHERE flags & 2");
	assert_rows_lost(site);
}

static void test_a_write_that_is_taken_back_leaves_the_sum(void **state)
{
	struct site *site = *state;
	enum err result = ERR_KEY_NOT_FOUND;
	struct op op = {.kind = OP_APPLY, .in.apply = {merge_invisibly, &result}};

	fill(site);
	assert_int_equal(rig_do(&site->rig, &op), result);
	site_write(site, 0, 100);
	rig_down(&site->rig);
	site_verify(site);
}

static void test_the_sum_is_stored_after_a_checkpoint_and_not_with_each_commit(void **state)
{
	struct site *site = *state;

	fill(site);
	assert_int_equal(stored_sum(site).revision, 2);
	rig_compact(&site->rig, 10, false);
	assert_int_equal(stored_sum(site).revision, site->head);
	site_write(site, 0, 100);
	assert_int_equal(stored_sum(site).revision, site->head - 1);
	rig_reopen(&site->rig);
	assert_int_equal(stored_sum(site).revision, site->head);
	site_write(site, 1, 100);
	site_write(site, 2, 100);
	assert_int_equal(stored_sum(site).revision, site->head - 1);
	rig_crash(&site->rig);
	site_write(site, 3, 100);
	rig_down(&site->rig);
	site_verify(site);
}

/* Release 0.6.0 leaves the two settings as they are. */
static void test_a_sum_from_before_the_compaction_is_ignored(void **state)
{
	struct site *site = *state;

	fill(site);
	rig_down(&site->rig);
	run_sql(site, "CREATE TABLE old AS SELECT * FROM settings WHERE name LIKE 'live_%'");
	site_up(site);
	site_write(site, 7, 100);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	run_sql(site, "REPLACE INTO settings SELECT * FROM old; DROP TABLE old");
	site->options.is_confirmed = true;
	assert_int_equal(check(site), ERR_OK);
	assert_exact(site);
}

static void delete_and_compact(struct site *site, int from, int to)
{
	for (int key = from; key < to; key++)
		site_write(site, key, 0);
	site_write(site, KEYS - 1, 100);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
}

static void test_an_outdated_list_of_free_pages_loses_and_revives_nothing(void **state)
{
	enum { FIRST_TRUNK_OFFSET = 32 };
	struct site *site = *state;
	size_t trunk;

	fill(site);
	delete_and_compact(site, 0, 15);
	save(&before, site->db);
	site_up(site);
	delete_and_compact(site, 20, 50);
	trunk = (before.data[FIRST_TRUNK_OFFSET + 3] - 1u) * DB_PAGE_BYTES;
	overwrite(site->db, (off_t)trunk, before.data + trunk, DB_PAGE_BYTES);
	assert_int_equal(check(site), ERR_DAMAGED);
	assert_exact(site);
}

/* --- donors ----------------------------------------------------------------------------------- */

static void test_a_current_donor_supplies_a_missing_row(void **state)
{
	struct site *site = *state;

	fill_and_compact(site);
	site_copy(site);
	rig_down(&site->rig);
	run_sql(site, "DELETE FROM log WHERE key = CAST('key-07' AS BLOB)");
	assert_exact(site);
}

static void test_the_index_of_a_running_server_names_a_missing_row(void **state)
{
	struct site *site = *state;

	fill_and_compact(site);
	site_stop_with_index(site);
	run_sql(site, "DELETE FROM log WHERE key = CAST('key-07' AS BLOB)");
	site->options.accepted = LOSS_VALUES;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_int_equal(site->outcome.lost_values, 1);
	site_verify(site);
}

static void test_a_gap_that_a_donor_closes_hides_no_other_missing_row(void **state)
{
	static const uint8_t zeros[DB_PAGE_BYTES];
	struct site *site = *state;

	fill_and_compact(site);
	site_copy(site);
	rig_down(&site->rig);
	run_sql(site, "DELETE FROM log WHERE key = CAST('key-07' AS BLOB)");
	overwrite(site->db, find(site->db, "value-40-") / DB_PAGE_BYTES * DB_PAGE_BYTES, zeros,
		  sizeof(zeros));
	assert_int_equal(site_rebuild(site), ERR_DAMAGED);
	assert_int_equal(site->outcome.losses, LOSS_ROWS);
}

static void test_without_a_sum_a_donor_also_supplies_missing_rows_below_the_compaction(void **state)
{
	struct site *site = *state;

	fill_and_compact(site);
	for (int key = 20; key < 23; key++)
		site_write(site, key, 100);
	site_copy(site);
	rig_down(&site->rig);
	run_sql(site, "DELETE FROM settings WHERE name LIKE 'live_%'; DELETE FROM log WHERE key IN"
		      " (CAST('key-07' AS BLOB), CAST('key-21' AS BLOB))");
	assert_exact(site);
}

static void test_only_an_operator_takes_rows_of_an_old_snapshot(void **state)
{
	struct site *site = *state;

	fill(site);
	site_copy(site);
	site_write(site, 20, 0);
	site_write(site, 0, 100);
	rig_compact(&site->rig, site->head, true);
	rig_down(&site->rig);
	run_sql(site, "DELETE FROM log WHERE key = CAST('key-07' AS BLOB)");
	site->options.accepted = LOSS_ROWS;
	site->options.is_dry_run = site->donor.is_required = true;
	assert_int_equal(site_rebuild(site), ERR_OK);
	assert_true(site->report.rows_repaired > 0);
	site->options.is_dry_run = site->donor.is_required = false;
	assert_int_equal(site_rebuild(site), ERR_OK);
	site->written[site->head][7] = 0;
	site_verify(site);
}

/* --- every block ------------------------------------------------------------------------------ */

static void work(struct site *site, struct rig_random *random, int count)
{
	for (int i = 0; i < count; i++) {
		int size = 1 + (int)rig_random(random, rig_random(random, 8) ? 700 : 6000);

		site_write(site, (int)rig_random(random, KEYS), rig_random(random, 4) ? size : 0);
	}
}

/* Returns whether the store starts and answers every read.  site_read() fails on a wrong answer. */
static bool serves_everything(struct site *site)
{
	char problem[PROBLEM_BYTES];
	enum err e = rig_up(&site->rig, problem);

	for (int key = 0; key < KEYS && !e; key++)
		e = site_read(site, key, 0);
	if (site->rig.store)
		assert_int_equal(store_head(site->rig.store), site->head);
	rig_down(&site->rig);
	if (e)
		assert_int_equal(e, ERR_DAMAGED);
	return !e;
}

static void drop_block(struct site *site, size_t at)
{
	put_back(&after, site->db);
	put_back(&marker, inside(site, SEEN_NAME));
	unlink(inside(site, STORE_DB_NAME "-wal"));
	unlink(inside(site, STORE_DB_NAME "-shm"));
	overwrite(site->db, (off_t)at, before.data + at,
		  after.size - at < BLOCK_BYTES ? after.size - at : BLOCK_BYTES);
}

/* A repair either reports a loss, or restores every key. */
static void repair_or_refuse(struct site *site)
{
	enum err e = site_rebuild(site);

	if (e) {
		assert_int_equal(e, ERR_DAMAGED);
		assert_int_not_equal(site->outcome.losses, 0);
	} else {
		assert_true(serves_everything(site));
	}
}

/* Without a sum, a block may look intact.  It may also look like ordinary corruption: a damaged
 * value, or a page of zeros where the earlier file ended within the block. */
static bool shows_dropped_write(struct site *site, size_t at)
{
	struct check_report report = {0};
	char problem[PROBLEM_BYTES];

	return store_check(site->rig.dir, &report, problem) &&
	       report.findings > report.rows_damaged && at + DB_PAGE_BYTES != before.size;
}

static int drop_each_block(struct site *site, bool has_sum)
{
	int noticed = 0;

	site->options.is_automatic = false;
	for (size_t at = 0; at < after.size; at += BLOCK_BYTES) {
		if (!memcmp(before.data + at, after.data + at, BLOCK_BYTES))
			continue;
		drop_block(site, at);
		if (!has_sum && !shows_dropped_write(site, at))
			continue;
		if (!serves_everything(site)) {
			assert_int_equal(check(site), ERR_DAMAGED);
			noticed++;
		}
		for (size_t donors = 0; donors < 2; donors++) {
			drop_block(site, at);
			site->options.donor_count = donors;
			repair_or_refuse(site);
		}
	}
	return noticed;
}

static void stop_and_save(struct site *site, struct file_image *image, bool has_sum)
{
	rig_down(&site->rig);
	if (!has_sum)
		run_sql(site, "DELETE FROM settings WHERE name LIKE 'live_%'");
	save(image, site->db);
}

static void drop_blocks_of_histories(bool has_sum)
{
	struct rig_random random = {rig_seed()};
	int noticed = 0;

	for (int history = 0; history < HISTORIES; history++) {
		void *fresh = NULL;
		struct site *site;

		site_setup(&fresh);
		site = fresh;
		work(site, &random, 100);
		if (history % 2)
			rig_compact(&site->rig, site->head, true);
		stop_and_save(site, &before, has_sum);
		site_up(site);
		work(site, &random, 1 + (int)rig_random(&random, 60));
		rig_compact(&site->rig, site->head - (int64_t)rig_random(&random, 10), true);
		work(site, &random, (int)rig_random(&random, 10));
		site_copy(site);
		stop_and_save(site, &after, has_sum);
		save(&marker, inside(site, SEEN_NAME));
		noticed += drop_each_block(site, has_sum);
		site_teardown(&fresh);
	}
	assert_true(noticed > 0);
}

static void test_no_dropped_block_changes_an_answer(void **state)
{
	(void)state;
	drop_blocks_of_histories(true);
}

static void test_without_a_sum_the_structure_shows_a_dropped_block(void **state)
{
	(void)state;
	drop_blocks_of_histories(false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_missing_row_below_the_compaction_is_a_loss),
		TEST(test_a_lost_end_of_the_log_hides_no_older_loss),
		TEST(test_a_deleted_key_that_is_back_is_a_loss),
		TEST(test_a_replaced_version_that_is_back_is_harmless),
		TEST(test_a_missing_invisible_row_is_a_loss),
		TEST(test_a_write_that_is_taken_back_leaves_the_sum),
		TEST(test_the_sum_is_stored_after_a_checkpoint_and_not_with_each_commit),
		TEST(test_a_sum_from_before_the_compaction_is_ignored),
		TEST(test_an_outdated_list_of_free_pages_loses_and_revives_nothing),
		TEST(test_a_current_donor_supplies_a_missing_row),
		TEST(test_the_index_of_a_running_server_names_a_missing_row),
		TEST(test_a_gap_that_a_donor_closes_hides_no_other_missing_row),
		TEST(test_without_a_sum_a_donor_also_supplies_missing_rows_below_the_compaction),
		TEST(test_only_an_operator_takes_rows_of_an_old_snapshot),
		cmocka_unit_test(test_no_dropped_block_changes_an_answer),
		cmocka_unit_test(test_without_a_sum_the_structure_shows_a_dropped_block),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
