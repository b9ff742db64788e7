/* SPDX-License-Identifier: Apache-2.0 */
/* test_row_queue.c - rows that wait for others are there for whoever asks, or nothing commits. */
#include "tests/unit/store/fixture.h"

#define ROWS_MAX (2 * ROWS_AT_ONCE + 3)
#define LARGE_BYTES 5000

static uint8_t values[LARGE_BYTES + ROWS_MAX];

/* Of all kinds: deleted, empty, large, with a meta. */
static struct row row_of(int number)
{
	bool is_deleted = number % 7 == 6;
	size_t size = number == 2 * ROWS_AT_ONCE + 1 ? LARGE_BYTES : (size_t)number;

	return (struct row){
		.rev = ROW_OF(2 + number, 0),
		.key = bytes_of(values, 1 + (size_t)number),
		.version = is_deleted ? 0 : number,
		.lease = is_deleted ? 0 : 100 + number,
		.flags = is_deleted ? ROW_TOMBSTONE : 0,
		.meta = bytes_of(values + 9, (size_t)number % 3),
		.value = bytes_of(values + number, is_deleted ? 0 : size),
	};
}

static enum err queue(struct conn *conn, int first, int count)
{
	enum err e = ERR_OK;

	for (int i = first; i < first + count && !e; i++) {
		struct row row = row_of(i);

		e = conn_row_queue(conn, &row);
	}
	return e;
}

static int64_t newest_row(struct conn *conn)
{
	sqlite3_stmt *stmt = conn_stmt(conn, STMT_ROW_NEWEST);
	int64_t row;

	sqlite3_bind_int64(stmt, 1, 0);
	sqlite3_bind_int64(stmt, 2, INT64_MAX);
	assert_int_equal(conn_number(conn, stmt, 0, &row), ERR_OK);
	return row;
}

static void expect_rows(struct conn *conn, int count)
{
	struct arena arena;

	arena_init(&arena, SIZE_MAX);
	for (int i = 0; i < count; i++) {
		struct row row, wanted = row_of(i);

		assert_int_equal(conn_row_at(conn, wanted.rev, true, &arena, &row), ERR_OK);
		assert_true(bytes_equal(row.key, wanted.key) && bytes_equal(row.meta, wanted.meta));
		assert_true(bytes_equal(row.value, wanted.value));
		assert_true(row.lease == wanted.lease && row.flags == wanted.flags);
	}
	assert_int_equal(newest_row(conn), count ? row_of(count - 1).rev : 0);
	arena_fini(&arena);
}

static void test_any_number_of_rows_is_there_for_the_next_statement(void **state)
{
	struct fixture *fixture = *state;

	for (int count = 1; count <= ROWS_MAX; count++) {
		fixture_begin(fixture);
		assert_int_equal(queue(&fixture->writer, 0, count), ERR_OK);
		expect_rows(&fixture->writer, count);
		assert_int_equal(conn_do(&fixture->writer, STMT_ROLLBACK), ERR_OK);
	}
	fixture_begin(fixture);
	assert_int_equal(queue(&fixture->writer, 0, ROWS_MAX), ERR_OK);
	fixture_commit(fixture);
	expect_rows(&fixture->reader.conn, ROWS_MAX);
}

/* These are read without a statement. */
static void test_many_values_are_read_of_rows_that_wait(void **state)
{
	struct fixture *fixture = *state;
	struct value_wish wishes[5];
	uint8_t room[16];

	fixture_begin(fixture);
	assert_int_equal(queue(&fixture->writer, 1, 5), ERR_OK);
	for (int i = 0; i < 5; i++)
		wishes[i] = (struct value_wish){row_of(1 + i).rev, row_of(1 + i).value.size};
	assert_int_equal(conn_values_read(&fixture->writer, wishes, 5, room), ERR_OK);
	assert_memory_equal(room + 10, row_of(5).value.data, 5);
	fixture_commit(fixture);
}

static void test_nothing_commits_after_a_row_did_not_go_in(void **state)
{
	struct fixture *fixture = *state;
	struct conn *conn = &fixture->writer;

	for (int behind = 0; behind < ROWS_AT_ONCE; behind++) {
		fixture_begin(fixture);
		assert_int_equal(queue(conn, 0, 1), ERR_OK);
		queue(conn, 0, 1 + behind); /* the first is there already */
		assert_null(conn_stmt(conn, STMT_ROW_NEWEST));
		assert_int_equal(queue(conn, 20, 1), ERR_STORAGE);
		assert_int_equal(conn_do(conn, STMT_COMMIT), ERR_STORAGE);
		conn_rows_forget(conn);
		assert_int_equal(conn_do(conn, STMT_ROLLBACK), ERR_OK);
		expect_rows(conn, 0);
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, fixture_setup, fixture_teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_any_number_of_rows_is_there_for_the_next_statement),
		TEST(test_many_values_are_read_of_rows_that_wait),
		TEST(test_nothing_commits_after_a_row_did_not_go_in),
	};

	for (size_t i = 0; i < sizeof(values); i++)
		values[i] = (uint8_t)(i * 7);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
