/* SPDX-License-Identifier: Apache-2.0 */
/* The list of sites in an etcd: a short one is the text that it always was, a long one fits. */
#include "sync/core/limits.h"
#include "sync/hub/etcd/list_value.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define VALUE_OF_ETCD (1536 * 1024)

static struct buffer text, value, back;

static int setup(void **state)
{
	(void)state;
	text = value = back = BUFFER_INIT(ENROL_FILE_BYTES_MAX);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	buffer_fini(&text);
	buffer_fini(&value);
	buffer_fini(&back);
	return 0;
}

/* With chance where a list has names, keys and serials. */
static void write_sites(size_t count)
{
	srandom(7);
	for (size_t i = 0; i < count; i++) {
		assert_true(buffer_append_format(&text, "site-%zu joined twin 2026-12-24T15:%02ld ",
						 i, random() % 60));
		for (int word = 0; word < 17; word++) /* 68 bytes */
			assert_true(buffer_append_format(&text, "%08lx", random() & 0xffffffff));
		assert_true(buffer_append_format(&text, "\n"));
	}
}

static void a_short_one_is_its_text(void **state)
{
	(void)state;
	write_sites(100);
	assert_true(list_value_make(buffer_bytes(&text), &value));
	assert_true(bytes_equal(buffer_bytes(&value), buffer_bytes(&text)));
	assert_true(list_value_read(buffer_bytes(&value), &back));
	assert_true(bytes_equal(buffer_bytes(&back), buffer_bytes(&text)));
}

static void all_sites_of_a_hub_fit(void **state)
{
	(void)state;
	write_sites(ENROL_SITES_MAX);
	assert_true(list_value_make(buffer_bytes(&text), &value));
	assert_true(value.size < VALUE_OF_ETCD);
	assert_true(list_value_read(buffer_bytes(&value), &back));
	assert_true(bytes_equal(buffer_bytes(&back), buffer_bytes(&text)));
}

static void a_damaged_one_is_none(void **state)
{
	(void)state;
	write_sites(ENROL_SITES_MAX);
	assert_true(list_value_make(buffer_bytes(&text), &value));
	value.size /= 2;
	assert_false(list_value_read(buffer_bytes(&value), &back));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define CASE(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		CASE(a_short_one_is_its_text),
		CASE(all_sites_of_a_hub_fit),
		CASE(a_damaged_one_is_none),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
