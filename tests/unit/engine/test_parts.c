/* SPDX-License-Identifier: Apache-2.0 */
/* Windows in parts: what one write touched stays together, and each part names its own dots. */
#include "sync/core/engine/window/parts.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define KEYS 8

static struct arena arena;
static struct dot dots[KEYS][3];
static struct entry entries[KEYS];

static int setup(void **state)
{
	(void)state;
	arena_init(&arena, 1 << 20);
	memset(entries, 0, sizeof(entries));
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	arena_fini(&arena);
	return 0;
}

/* revisions: ended by 0 */
static void touched(size_t entry, const int64_t *revisions)
{
	entries[entry].touches = dots[entry];
	for (size_t i = 0; revisions[i]; i++)
		dots[entry][entries[entry].touch_count++] =
			(struct dot){.actor = {.incarnation = 1}, .revision = revisions[i]};
}

static void check(size_t count, const size_t *wanted, size_t wanted_count)
{
	struct window_parts parts;

	assert_int_equal(parts_split(entries, count, &arena, &parts), ERR_OK);
	assert_true(parts.fits);
	assert_int_equal(parts.count, wanted_count);
	for (size_t i = 0; i < parts.count; i++)
		assert_int_equal(parts.ends[i], wanted[i]);
}

static void writes_of_one_key_each_are_parts_of_their_own(void **state)
{
	(void)state;
	touched(0, (const int64_t[]){5, 0});
	touched(1, (const int64_t[]){7, 6, 0});
	touched(2, (const int64_t[]){8, 0});
	check(3, (const size_t[]){1, 2, 3}, 3);
}

static void keys_of_one_write_stay_together(void **state)
{
	(void)state;
	touched(0, (const int64_t[]){5, 0});
	touched(1, (const int64_t[]){6, 0});
	touched(2, (const int64_t[]){7, 0});
	touched(3, (const int64_t[]){6, 8, 0}); /* with the second, and all between */
	touched(4, (const int64_t[]){9, 0});
	check(5, (const size_t[]){1, 4, 5}, 3);
}

static void chains_of_writes_are_one_part(void **state)
{
	(void)state;
	touched(0, (const int64_t[]){5, 0});
	touched(1, (const int64_t[]){5, 6, 0});
	touched(2, (const int64_t[]){6, 7, 0});
	touched(3, (const int64_t[]){7, 0});
	check(4, (const size_t[]){4}, 1);
}

static void a_row_that_stands_for_more_cannot_be_parted(void **state)
{
	struct window_parts parts;

	(void)state;
	touched(0, (const int64_t[]){5, 0});
	entries[1].wildcard = true;
	assert_int_equal(parts_split(entries, 2, &arena, &parts), ERR_OK);
	assert_false(parts.fits);
}

static void a_part_names_its_own_dots(void **state)
{
	struct vector vector;

	(void)state;
	touched(0, (const int64_t[]){5, 0});
	touched(1, (const int64_t[]){7, 6, 0});
	assert_int_equal(parts_dots(entries + 1, 1, &vector), ERR_OK);
	assert_false(vector_has(&vector, &dots[0][0]));
	assert_true(vector_has(&vector, &dots[1][0]));
	assert_true(vector_has(&vector, &dots[1][1]));
	vector_fini(&vector);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		CASE(writes_of_one_key_each_are_parts_of_their_own),
		CASE(keys_of_one_write_stay_together),
		CASE(chains_of_writes_are_one_part),
		CASE(a_row_that_stands_for_more_cannot_be_parted),
		CASE(a_part_names_its_own_dots),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
