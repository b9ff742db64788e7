/* SPDX-License-Identifier: Apache-2.0 */
/* test_lost_value.c - a value that cannot be read fails only the requests that need it. */
#include "shim/store/internal.h"
#include "shim/store/sync.h"
#include "tests/lib/store_rig.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#define LOST BYTES_LITERAL("a lost")
#define STAMPED BYTES_LITERAL("stamped")
#define LOST_REVISION 2

static struct rig rig;
static char db_path[200];

static const void *in_scope(void *context, struct bytes key)
{
	return bytes_equal(key, STAMPED) ? context : NULL;
}

static enum err stamp(void *context, struct apply *apply, const struct stamp_row *row,
		      struct bytes *ret_meta)
{
	(void)context;
	(void)apply;
	(void)row;
	*ret_meta = BYTES_LITERAL("meta");
	return ERR_OK;
}

static enum err run(struct op op)
{
	op.arena = &rig.arena;
	return rig_do(&rig, &op);
}

static enum err put(struct put_op op)
{
	return run((struct op){.kind = OP_PUT, .in.put = op});
}

static enum err delete_range(struct delete_op op)
{
	return run((struct op){.kind = OP_DELETE, .in.delete_range = op});
}

static enum err txn(struct txn_op op)
{
	return run((struct op){.kind = OP_TXN, .in.txn = op});
}

static void put_leased(struct bytes key, const char *value, int64_t lease)
{
	assert_int_equal(
		put((struct put_op){.key = key, .value = bytes_of_string(value), .lease = lease}),
		ERR_OK);
}

/* LOST becomes a placeholder, and the value of STAMPED is overwritten. */
static int setup(void **state)
{
	char problem[STORE_PROBLEM_BYTES];
	struct conn conn = {0};

	(void)state;
	rig_open(&rig);
	snprintf(db_path, sizeof(db_path), "%s/" STORE_DB_NAME, rig.dir);
	assert_int_equal(rig_grant(&rig, 1, 10), ERR_OK);
	assert_int_equal(rig_grant(&rig, 2, 10), ERR_OK);
	put_leased(LOST, "lost", 2);
	put_leased(STAMPED, "lost", 1);
	put_leased(BYTES_LITERAL("b"), "intact", 1);
	put_leased(BYTES_LITERAL("z"), "intact", 1);
	rig_down(&rig);
	assert_int_equal(conn_open(&conn, db_path, CONN_WRITE, true), ERR_OK);
	assert_int_equal(conn_exec(&conn, "UPDATE log SET value = iif(lease = 2, zeroblob(8), "
					  "x'0102030405060708') WHERE length(value) = 8"),
			 ERR_OK);
	conn_close(&conn);
	rig.config.stamp =
		(struct store_stamp){.in_scope = in_scope, .stamp = stamp, .context = &rig};
	assert_int_equal(rig_up(&rig, problem), ERR_OK);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	rig_close(&rig);
	return 0;
}

/* This test comes first, because the limit on log lines is shared by the whole process. */
static void test_reads_fail_and_the_log_names_the_key_once(void **state)
{
	const struct range_op reads[] = {{.key = LOST}, {.key = LOST, .end = BYTES_LITERAL("zz")}};
	unsigned faults = fault_count(ERR_DAMAGED);
	int saved = dup(STDERR_FILENO), failed = 0, lines = 0;
	FILE *log = tmpfile();
	struct range_result result;
	char line[1024];

	(void)state;
	assert_non_null(log);
	dup2(fileno(log), STDERR_FILENO);
	for (int i = 0; i < 10; i++)
		failed +=
			store_range(rig.reader, &reads[i % 2], &rig.arena, &result) == ERR_DAMAGED;
	dup2(saved, STDERR_FILENO);
	close(saved);
	assert_int_equal(fseek(log, 0, SEEK_SET), 0);
	for (; fgets(line, sizeof(line), log); lines++)
		assert_non_null(strstr(line, "`kedge repair --give-up 'a lost'`"));
	fclose(log);
	assert_int_equal(lines, 1);
	assert_int_equal(failed, 10);
	assert_int_equal(fault_count(ERR_DAMAGED), faults + 10);
}

static void test_writes_that_need_the_value_fail_without_effect(void **state)
{
	struct compare compare = {.key = LOST, .target = COMPARE_VALUE};
	struct request requests[] = {
		{.kind = REQUEST_DELETE, .as.delete_range.key = BYTES_LITERAL("b")},
		{.kind = REQUEST_RANGE, .as.range.key = LOST}};
	int64_t head = store_head(rig.store);

	(void)state;
	assert_int_equal(put((struct put_op){.key = LOST, .prev_kv = true}), ERR_DAMAGED);
	assert_int_equal(put((struct put_op){.key = LOST, .ignore_value = true}), ERR_DAMAGED);
	assert_int_equal(put((struct put_op){.key = STAMPED}), ERR_DAMAGED);
	assert_int_equal(delete_range((struct delete_op){.key = LOST, .prev_kv = true}),
			 ERR_DAMAGED);
	assert_int_equal(delete_range((struct delete_op){.key = LOST, .end = BYTES_LITERAL("zz")}),
			 ERR_DAMAGED);
	assert_int_equal(txn((struct txn_op){.compares = &compare, .compare_count = 1}),
			 ERR_DAMAGED);
	assert_int_equal(txn((struct txn_op){.success = requests, .success_count = 2}),
			 ERR_DAMAGED);
	assert_int_equal(run((struct op){.kind = OP_LEASE_REVOKE, .in.lease_revoke.id = 1}),
			 ERR_DAMAGED);
	assert_int_equal(rig_put(&rig, "c", "new"), head + 1);
	rig_reopen(&rig);
	assert_non_null(rig_get(&rig, "b", 0));
}

static void test_maintenance_keeps_the_row_and_a_delete_removes_it(void **state)
{
	(void)state;
	assert_int_equal(rig_compact(&rig, store_head(rig.store), true), ERR_OK);
	assert_int_equal(run((struct op){.kind = OP_DEFRAGMENT}), ERR_OK);
	assert_int_equal(put((struct put_op){.key = LOST, .prev_kv = true}), ERR_DAMAGED);
	assert_int_equal(rig_delete(&rig, "a lost", ""), 1);
	assert_int_equal(rig_compact(&rig, store_head(rig.store), true), ERR_OK);
	assert_null(rig_get(&rig, "a lost", 0));
}

static void test_a_watch_fails_instead_of_skipping_the_value(void **state)
{
	struct history_op op = {.key = LOST,
				.from = LOST_REVISION,
				.to = rig_put(&rig, "a lost", "new"),
				.rows_max = 100,
				.bytes_max = 1000};
	struct event_batch *batches[4];
	struct kv prev;
	size_t count;
	int64_t next;
	bool found;

	(void)state;
	assert_int_equal(store_history(rig.reader, &op, batches, 4, &count, &next), ERR_DAMAGED);
	op.from++; /* the next lost value is of another key */
	assert_int_equal(store_history(rig.reader, &op, batches, 4, &count, &next), ERR_OK);
	assert_int_equal(count, 1);
	assert_int_equal(event_prev(batches[0], 0, rig.reader, &prev, &found), ERR_DAMAGED);
	event_batch_unref(batches[0]);
}

static void test_an_expiry_deletes_all_other_keys_and_retries_rarely(void **state)
{
	unsigned faults;

	(void)state;
	rig_advance(&rig, 12 * NS_PER_SECOND);
	assert_null(rig_get(&rig, "a lost", 0));
	assert_null(rig_get(&rig, "b", 0));
	assert_null(rig_get(&rig, "z", 0));
	faults = fault_count(ERR_DAMAGED);
	rig_advance(&rig, 30 * NS_PER_SECOND);
	assert_int_equal(fault_count(ERR_DAMAGED), faults);
	rig_advance(&rig, 31 * NS_PER_SECOND);
	assert_true(fault_count(ERR_DAMAGED) > faults);
	/* A renewal of an expired lease runs this op. */
	assert_int_equal(run((struct op){.kind = OP_LEASE_EXPIRE, .in.lease_revoke.id = 1}),
			 ERR_DAMAGED);
}

static enum deferred_answer judge(struct bytes key, struct bytes value, const struct bytes *old)
{
	(void)key;
	(void)value;
	return old ? DEFERRED_YES : DEFERRED_ASKS_OLD;
}

static void test_a_heartbeat_over_the_value_is_committed(void **state)
{
	(void)state;
	rig.config.light = judge;
	rig_reopen(&rig);
	rig_put(&rig, "c", "reserves revisions");
	put_leased(LOST, "first", 2);
	assert_int_equal(store_settled(rig.store), store_head(rig.store));
	put_leased(LOST, "second", 2);
	assert_int_equal(store_settled(rig.store), store_head(rig.store) - 1);
}

/* SQLite ends the transaction at a bad page, so the next lease would be removed outside of it. */
static void test_a_bad_page_during_an_expiry_commits_nothing(void **state)
{
	static char value[10 * DB_PAGE_BYTES];
	struct store_stamp hook = rig.config.stamp;
	int fd;

	(void)state;
	rig.config.stamp = (struct store_stamp){0};
	rig_reopen(&rig);
	memset(value, 'v', sizeof(value) - 1);
	assert_int_equal(rig_grant(&rig, 3, 5), ERR_OK);
	put_leased(STAMPED, value, 3);
	rig.config.stamp = hook;
	rig_reopen(&rig);
	fd = open(db_path, O_WRONLY | O_CLOEXEC);
	assert_true(lseek(fd, -9 * DB_PAGE_BYTES / 2, SEEK_END) > 0);
	assert_int_equal(write(fd, "bad", 3), 3);
	atomic_fetch_add(&rig.now_ns, 12 * NS_PER_SECOND);
	run((struct op){.kind = OP_SETTLE});
	assert_int_equal(run((struct op){.kind = OP_SETTLE}), ERR_STOPPED);
	assert_true(lseek(fd, -3, SEEK_CUR) > 0);
	assert_int_equal(write(fd, "vvv", 3), 3);
	close(fd);
	rig_reopen(&rig);
	assert_int_equal(rig_grant(&rig, 1, 10), ERR_LEASE_EXISTS);
}

/* The page gets a valid checksum, so only the value's checksum can reveal the change. */
static void change_byte(int64_t revision, size_t offset)
{
	char problem[STORE_PROBLEM_BYTES];
	struct conn conn = {0};
	sqlite3_blob *blob;

	rig_down(&rig);
	assert_int_equal(conn_open(&conn, db_path, CONN_WRITE, true), ERR_OK);
	assert_int_equal(sqlite3_blob_open(conn.db, "main", "log", "value",
					   revision << REV_SUB_BITS, 1, &blob),
			 SQLITE_OK);
	assert_int_equal(sqlite3_blob_write(blob, "\xff", 1, (int)offset), SQLITE_OK);
	assert_int_equal(sqlite3_blob_close(blob), SQLITE_OK);
	conn_close(&conn);
	assert_int_equal(rig_up(&rig, problem), ERR_OK);
}

static void test_every_piece_of_a_large_value_is_read_and_verified(void **state)
{
	static uint8_t data[192 * KIB + 1];
	const struct range_op get = {.key = BYTES_LITERAL("large")};
	struct range_result result;

	(void)state;
	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)(i % 251);
	for (size_t piece = 0; piece < 3; piece++) {
		struct bytes value = bytes_of(data, sizeof(data) - piece);

		assert_int_equal(put((struct put_op){.key = get.key, .value = value}), ERR_OK);
		rig_reopen(&rig);
		assert_true(bytes_equal(rig_get(&rig, "large", 0)->value, value));
		change_byte(store_head(rig.store), piece * 64 * KIB);
		assert_int_equal(store_range(rig.reader, &get, &rig.arena, &result), ERR_DAMAGED);
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_reads_fail_and_the_log_names_the_key_once),
		TEST(test_writes_that_need_the_value_fail_without_effect),
		TEST(test_maintenance_keeps_the_row_and_a_delete_removes_it),
		TEST(test_a_watch_fails_instead_of_skipping_the_value),
		TEST(test_an_expiry_deletes_all_other_keys_and_retries_rarely),
		TEST(test_a_heartbeat_over_the_value_is_committed),
		TEST(test_a_bad_page_during_an_expiry_commits_nothing),
		TEST(test_every_piece_of_a_large_value_is_read_and_verified),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
