/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/time_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define NOW_S INT64_C(1800000000) /* 2027-01-15T08:00:00Z */
#define FIRST_S INT64_C(-62167219200)
#define LAST_S INT64_C(253402300799)

static void a_time_is_printed_in_utc_with_fixed_widths(void **state)
{
	char text[TIME_TEXT_BYTES];

	(void)state;
	assert_string_equal(time_print(NOW_S, text), "2027-01-15T08:00:00Z");
	assert_string_equal(time_print(FIRST_S, text), "0000-01-01T00:00:00Z");
	assert_true(time_format(NOW_S, 0, text));
	assert_string_equal(text, "2027-01-15T08:00:00.000000Z");
	assert_true(time_format(LAST_S, 999999, text));
	assert_string_equal(text, "9999-12-31T23:59:59.999999Z");
}

static void a_year_out_of_range_is_reported_and_still_gives_a_valid_text(void **state)
{
	static const int64_t times_s[] = {LAST_S + 1, FIRST_S - 1, INT64_MAX, INT64_MIN};
	char text[TIME_TEXT_BYTES];

	(void)state;
	for (size_t i = 0; i < sizeof(times_s) / sizeof(*times_s); i++) {
		assert_false(time_format(times_s[i], TIME_NO_FRACTION, text));
		assert_string_equal(text, "1970-01-01T00:00:00Z");
	}
}

static void offsets_and_fractions_give_the_same_second(void **state)
{
	static const char *const texts[] = {"2027-01-15T08:00:00Z", "2027-01-15T08:00:00.999999Z",
					    "2027-01-15T13:30:00+05:30",
					    "2027-01-14T23:00:00.5-09:00"};

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
		int64_t time_s = 0;

		assert_true(time_parse(texts[i], &time_s));
		assert_int_equal(time_s, NOW_S);
	}
}

static void other_texts_are_refused_and_leave_the_result_unchanged(void **state)
{
	static const char *const texts[] = {NULL,
					    "",
					    "2027-01-15",
					    "2027-01-15T08:00:00",
					    "2027-13-15T08:00:00Z",
					    "2027-01-15T08:00:00Z later"};
	int64_t time_s = 7;

	(void)state;
	for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
		assert_false(time_parse(texts[i], &time_s));
	assert_int_equal(time_s, 7);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_time_is_printed_in_utc_with_fixed_widths),
		cmocka_unit_test(a_year_out_of_range_is_reported_and_still_gives_a_valid_text),
		cmocka_unit_test(offsets_and_fractions_give_the_same_second),
		cmocka_unit_test(other_texts_are_refused_and_leave_the_result_unchanged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
