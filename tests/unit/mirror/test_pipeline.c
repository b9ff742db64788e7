/* SPDX-License-Identifier: Apache-2.0 */
/* Where a group of a mirror's store is cut into transactions of the etcd. */
#include "sync/mirror/commit.h"

#include "sync/core/ledger/records.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define STATES_MAX 16
#define ROWS_MAX 16

static struct arena arena;
static struct mirror mirror = {.records = "berlin/"};
static struct log_row rows[ROWS_MAX];
static struct group_state states[STATES_MAX];
static struct store_group group;
static struct group_part *parts;
static size_t part_count;

static void row_of(const struct store_group *of, size_t index, struct log_row *ret_row)
{
	(void)of;
	*ret_row = rows[index];
}

static int setup(void **state)
{
	(void)state;
	arena_init(&arena, 1 << 20);
	group = (struct store_group){.before = 10, .row = row_of, .states = states};
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	arena_fini(&arena);
	return 0;
}

static void add_row(int64_t revision, const char *key, bool tombstone)
{
	rows[group.row_count++] = (struct log_row){
		.revision = revision, .key = bytes_of_string(key), .tombstone = tombstone};
	group.head = revision;
}

static void add_state(struct bytes name)
{
	uint8_t *whole = arena_alloc(&arena, name.size + 8);

	assert_non_null(whole);
	memcpy(whole, "berlin/", 8);
	memcpy(whole + 7, name.data, name.size);
	states[group.state_count++] = (struct group_state){.name = bytes_of(whole, name.size + 7)};
}

static void add_step(int64_t revision)
{
	struct record_name name = record_step(GROUP_CORE, revision);

	add_state(record_bytes(&name));
}

static void cut(void)
{
	assert_int_equal(pipeline_split(&mirror, &group, &arena, &parts, &part_count), ERR_OK);
}

static void a_group_with_one_step_is_whole(void **state)
{
	(void)state;
	add_row(11, "a", false);
	add_state(BYTES_LITERAL("held/a"));
	add_step(11);
	add_state(BYTES_LITERAL("peer/x"));
	cut();
	assert_int_equal(part_count, 1);
	assert_int_equal(parts[0].row_end, 1);
	assert_int_equal(parts[0].state_end, 3);
}

static void each_step_ends_a_part_and_the_last_has_the_rest(void **state)
{
	(void)state;
	add_row(11, "a", false);
	add_row(12, "b", false);
	add_row(12, "c", false);
	add_row(13, "d", false);
	add_state(BYTES_LITERAL("held/a"));
	add_step(11);
	add_step(12);
	add_step(13);
	add_state(BYTES_LITERAL("peer/x"));
	cut();
	assert_int_equal(part_count, 3);
	assert_int_equal(parts[0].row_end, 1);
	assert_int_equal(parts[0].state_end, 2);
	assert_int_equal(parts[1].row, 1);
	assert_int_equal(parts[1].row_end, 3);
	assert_int_equal(parts[1].state, 2);
	assert_int_equal(parts[1].state_end, 3);
	assert_int_equal(parts[2].row, 3);
	assert_int_equal(parts[2].row_end, 4);
	assert_int_equal(parts[2].state_end, 5);
	assert_false(parts[0].is_sequential);
	assert_false(parts[1].is_sequential);
	assert_true(parts[2].is_sequential);
}

/* It is noted at the revision that was there. */
static void a_step_without_rows_belongs_to_what_came_before(void **state)
{
	(void)state;
	add_step(10);
	add_row(11, "a", false);
	add_step(11);
	add_step(11);
	add_row(12, "b", false);
	add_step(12);
	cut();
	assert_int_equal(part_count, 2);
	assert_int_equal(parts[0].state_end, 3);
	assert_int_equal(parts[1].state_end, 4);
}

static void what_has_an_order_keeps_it(void **state)
{
	(void)state;
	add_row(11, "a", true);
	add_row(12, "a", false);
	add_step(12);
	add_row(13, "b", false);
	add_state(BYTES_LITERAL("stamp"));
	add_step(13);
	add_row(14, "c", false);
	add_step(14);
	add_row(15, "d", false);
	add_state(BYTES_LITERAL("stamp"));
	add_step(15);
	add_row(16, "e", false);
	add_step(16);
	cut();
	assert_int_equal(part_count, 5);
	assert_true(
		parts[0].is_sequential); /* one object goes, and another one comes in its place */
	assert_true(parts[1].is_sequential);
	assert_false(parts[2].is_sequential);
	assert_true(parts[3].is_sequential);
	assert_true(parts[4].is_sequential);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_group_with_one_step_is_whole, setup, teardown),
		cmocka_unit_test_setup_teardown(each_step_ends_a_part_and_the_last_has_the_rest,
						setup, teardown),
		cmocka_unit_test_setup_teardown(a_step_without_rows_belongs_to_what_came_before,
						setup, teardown),
		cmocka_unit_test_setup_teardown(what_has_an_order_keeps_it, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
