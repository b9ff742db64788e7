/* SPDX-License-Identifier: Apache-2.0 */
/* The file is of this test's own: each page says its number and how often the file was written. */
#include "shim/store/vfs/ahead.h"

#include "shim/base/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

struct fake_file {
	sqlite3_file base;
	int64_t pages;
	uint32_t writes;
	int reads;
	int64_t broken; /* a page that cannot be read; -1: none */
};

static int fake_read(sqlite3_file *file, void *to, int size, sqlite3_int64 offset)
{
	struct fake_file *fake = (struct fake_file *)(void *)file;
	int64_t first = offset / DB_PAGE_BYTES, end = first + size / DB_PAGE_BYTES;

	assert_int_equal(offset % DB_PAGE_BYTES, 0);
	fake->reads++;
	if (end > fake->pages)
		return SQLITE_IOERR_SHORT_READ;
	if (fake->broken >= first && fake->broken < end)
		return SQLITE_IOERR_READ;
	for (int64_t page = first; page < end; page++) {
		uint8_t *at = (uint8_t *)to + (page - first) * DB_PAGE_BYTES;

		memset(at, (int)fake->writes, DB_PAGE_BYTES);
		memcpy(at, &page, sizeof(page));
	}
	return SQLITE_OK;
}

static int fake_size(sqlite3_file *file, sqlite3_int64 *ret_bytes)
{
	*ret_bytes = ((struct fake_file *)(void *)file)->pages * DB_PAGE_BYTES;
	return SQLITE_OK;
}

static const sqlite3_io_methods fake_methods = {.xRead = fake_read, .xFileSize = fake_size};

static struct fake_file fake_of(int64_t pages)
{
	return (struct fake_file){.base = {&fake_methods}, .pages = pages, .broken = -1};
}

/* What pages_read() does; the page must be the one asked for, as it is now. */
static void ask(struct ahead *ahead, struct fake_file *fake, int64_t page)
{
	uint8_t got[DB_PAGE_BYTES];
	int64_t number;

	if (!ahead_read(ahead, &fake->base, page, got))
		assert_int_equal(fake_read(&fake->base, got, DB_PAGE_BYTES, page * DB_PAGE_BYTES),
				 SQLITE_OK);
	memcpy(&number, got, sizeof(number));
	assert_int_equal(number, page);
	assert_int_equal(got[DB_PAGE_BYTES - 1], fake->writes);
}

static void a_run_takes_few_reads(void **state)
{
	struct fake_file fake = fake_of(1000);
	struct ahead ahead = {0};

	(void)state;
	for (int64_t page = 0; page < 1000; page++)
		ask(&ahead, &fake, page);
	assert_in_range(fake.reads, 1000 / AHEAD_PAGES_MAX, 1000 / AHEAD_PAGES_MAX + 8);
	ahead_fini(&ahead);
}

/* The order in which SQLite reads values of ten pages: the leaf behind a value comes before it. */
static void leaves_do_not_end_a_run(void **state)
{
	struct fake_file fake = fake_of(1000);
	struct ahead ahead = {0};

	(void)state;
	for (int64_t value = 0; value < 90; value++) {
		ask(&ahead, &fake, 11 * value + 10);
		for (int64_t page = 0; page < 10; page++)
			ask(&ahead, &fake, 11 * value + page);
	}
	assert_in_range(fake.reads, 1000 / AHEAD_PAGES_MAX, 80);
	ahead_fini(&ahead);
}

static void scattered_pages_are_read_alone(void **state)
{
	struct fake_file fake = fake_of(100000);
	struct ahead ahead = {0};

	(void)state;
	for (int64_t i = 1; i <= 1000; i++)
		ask(&ahead, &fake, i * 7919 % 100000);
	assert_int_equal(fake.reads, 1000);
	assert_null(ahead.window);
}

static void a_new_transaction_sees_what_was_written(void **state)
{
	struct fake_file fake = fake_of(1000);
	struct ahead ahead = {0};

	(void)state;
	for (int64_t page = 0; page < 1000; page++) {
		ask(&ahead, &fake, page);
		if (page % 10 == 9) {
			fake.writes = (fake.writes + 1) % 200;
			ahead_forget(&ahead);
		}
	}
	assert_in_range(fake.reads, 100, 110); /* the run went on */
	ahead_fini(&ahead);
}

/* The end of the file moves, and a bad page is the concern of its own readers only. */
static void ends_and_bad_pages(void **state)
{
	struct fake_file fake = fake_of(100);
	struct ahead ahead = {0};

	(void)state;
	for (int64_t page = 0; page < 100; page++)
		ask(&ahead, &fake, page);
	fake.pages = 200;
	for (int64_t page = 100; page < 200; page++)
		ask(&ahead, &fake, page);
	ahead_forget(&ahead);
	fake.pages = 50; /* file_pages is stale now */
	for (int64_t page = 0; page < 50; page++)
		ask(&ahead, &fake, page);
	ahead_forget(&ahead);
	fake.broken = 40;
	for (int64_t page = 0; page < 50; page++)
		if (page != fake.broken)
			ask(&ahead, &fake, page);
	ahead_fini(&ahead);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_run_takes_few_reads),
		cmocka_unit_test(leaves_do_not_end_a_run),
		cmocka_unit_test(scattered_pages_are_read_alone),
		cmocka_unit_test(a_new_transaction_sees_what_was_written),
		cmocka_unit_test(ends_and_bad_pages),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
