/* SPDX-License-Identifier: Apache-2.0 */
/* test_window_times.c - when a maintenance window is open, with the time zones of the system. */
#include "shim/base/small_file.h"
#include "sync/fleet/service/time_zones.h"
#include "sync/fleet/service/zone_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>

#define BERLIN " Europe/Berlin"

/* All times are UTC, in 2024.  That year began on a Monday.  Berlin changed its clocks at 01:00 UTC
 * on March 31 and on October 27. */
static int64_t ms_of(const char *time)
{
	struct tm date = {.tm_year = 124};

	assert_non_null(strptime(time, "%b %d %H:%M", &date));
	return timegm(&date) * 1000;
}

static struct window_verdict judge(const char *text, int64_t now_ms)
{
	struct time_zones zones = time_zones_of_system();

	return window_judge(text, &zones, now_ms);
}

static void expect_state(const char *text, enum window_state state, const char *from,
			 const char *to)
{
	const int64_t times[] = {ms_of(from), (ms_of(from) + ms_of(to)) / 2, ms_of(to) - 1};

	for (int i = 0; i < 3; i++) {
		struct window_verdict verdict = judge(text, times[i]);

		if (verdict.state != state || verdict.until_ms != ms_of(to))
			fail_msg("'%s' is not in state %d from %s to %s", text, state, from, to);
	}
}

static void expect_next(const char *text, const char *now, const char *opens, const char *closes)
{
	expect_state(text, WINDOW_CLOSED, now, opens);
	expect_state(text, WINDOW_OPEN, opens, closes);
}

static int count(const char *text, const char *from, const char *to)
{
	struct time_zones zones = time_zones_of_system();

	return window_count_between(text, &zones, ms_of(from), ms_of(to), 5);
}

static void days_and_hours_are_those_of_the_zone(void **state)
{
	(void)state;
	expect_next("02:00-04:00" BERLIN, "Jan 1 03:00", "Jan 2 01:00", "Jan 2 03:00");
	expect_next("02:00-04:00" BERLIN, "Jul 1 02:00", "Jul 2 00:00", "Jul 2 02:00");
	expect_next("Wed 02:00-04:00 Asia/Kathmandu", "Jan 1 00:00", "Jan 2 20:15", "Jan 2 22:15");
	expect_next("Wed 22:00-23:00 America/Denver", "Jan 1 00:00", "Jan 4 05:00", "Jan 4 06:00");
}

/* Debian 13 has the name "Singapore" only in the package tzdata-legacy. */
static void a_zone_needs_no_slash(void **state)
{
	(void)state;
	setenv("TZDIR", "/usr/share/zoneinfo/Asia", 1);
	expect_next("02:00-04:00 Singapore", "Jan 1 00:00", "Jan 1 18:00", "Jan 1 20:00");
	unsetenv("TZDIR");
}

static void a_range_past_midnight_belongs_to_its_first_day(void **state)
{
	(void)state;
	expect_next("Sun 22:00-02:00 UTC", "Jan 1 02:00", "Jan 7 22:00", "Jan 8 02:00");
	expect_next("Fri 22:00-00:00 UTC", "Jan 1 00:00", "Jan 5 22:00", "Jan 6 00:00");
	expect_next("Sat,Sun 00:00-24:00 UTC", "Jan 1 00:00", "Jan 6 00:00", "Jan 8 00:00");
	assert_int_equal(judge("00:00-24:00 UTC", 0).state, WINDOW_OPEN);
}

static void days_are_read_as_people_type_them(void **state)
{
	static const char *const cases[][2] = {
		{"Mon-Fri 02:00-04:00 UTC", "xxxxx.."},
		{"Fri-Mon 02:00-04:00 UTC", "x...xxx"},
		{"Tue,Thu,Sat-Sun 02:00-04:00 UTC", ".x.x.xx"},
		{"  sunday - TUES, Th,  2:00 - 4:00, utc\n", "xx.x..x"},
		{"Mon Wed 02:00\xe2\x80\x93"
		 "04:00 UTC",
		 "x.x...."},
		{"daily 02:00-04:00 Etc/UTC", "xxxxxxx"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
		for (int64_t day = 0; day < 7; day++)
			assert_int_equal(
				judge(cases[i][0], ms_of("Jan 1 03:00") + day * 86400000).state,
				cases[i][1][day] == 'x' ? WINDOW_OPEN : WINDOW_CLOSED);
	assert_int_equal(judge(" Never\n", 0).state, WINDOW_FROZEN);
}

static void the_skipped_hour_is_missing_from_a_window(void **state)
{
	(void)state;
	expect_next("01:00-04:00" BERLIN, "Mar 30 12:00", "Mar 31 00:00", "Mar 31 02:00");
	expect_next("02:30-04:00" BERLIN, "Mar 30 12:00", "Mar 31 01:00", "Mar 31 02:00");
	expect_next("23:00-02:30" BERLIN, "Mar 30 12:00", "Mar 30 22:00", "Mar 31 01:00");
	expect_next("02:15-02:45" BERLIN, "Mar 30 12:00", "Apr 1 00:15", "Apr 1 00:45");
	expect_next("Sun 02:00-03:00" BERLIN, "Mar 24 02:00", "Apr 7 00:00", "Apr 7 01:00");
	assert_int_equal(count("02:00-03:00" BERLIN, "Mar 30 12:00", "Apr 1 12:00"), 1);
}

static void the_repeated_hour_is_in_a_window_twice(void **state)
{
	(void)state;
	expect_next("02:00-03:00" BERLIN, "Oct 26 12:00", "Oct 27 00:00", "Oct 27 02:00");
	expect_next("03:00-04:00" BERLIN, "Oct 26 12:00", "Oct 27 02:00", "Oct 27 03:00");
	expect_next("02:15-02:45" BERLIN, "Oct 26 12:00", "Oct 27 00:15", "Oct 27 00:45");
	expect_next("02:15-02:45" BERLIN, "Oct 27 00:45", "Oct 27 01:15", "Oct 27 01:45");
	assert_int_equal(count("02:15-02:45" BERLIN, "Oct 26 12:00", "Oct 27 12:00"), 1);
	assert_int_equal(count("01:00-04:00" BERLIN, "Oct 26 12:00", "Oct 27 02:00"), 0);
}

static void only_whole_windows_are_counted(void **state)
{
	(void)state;
	assert_int_equal(count("02:00-04:00 UTC", "Jan 1 02:00", "Jan 3 04:00"), 3);
	assert_int_equal(count("02:00-04:00 UTC", "Jan 1 02:01", "Jan 3 03:59"), 1);
	assert_int_equal(count("00:00-24:00 UTC", "Jan 1 12:00", "Jan 4 12:00"), 2);
	assert_int_equal(count("02:00-04:00 UTC", "Jan 1 00:00", "Dec 1 00:00"), 5);
	assert_int_equal(count("02:00-04:00 UTC", "Dec 1 00:00", "Jan 1 00:00"), 0);
	assert_int_equal(count("never", "Jan 1 00:00", "Dec 1 00:00"), 0);
}

static void an_invalid_window_names_the_part_that_is_wrong(void **state)
{
	static const char *const cases[][2] = {
		{"", "empty"},
		{" \n", "empty"},
		{"always", "days"},
		{"never again", "days"},
		{"Mon- 02:00-04:00 UTC", "days"},
		{"S 02:00-04:00 UTC", "days"},
		{"Mon-Fri", "24-hour"},
		{"2am-4am UTC", "24-hour"},
		{"02:00 UTC", "24-hour"},
		{"02:60-04:00 UTC", "24-hour"},
		{"02:00-24:01 UTC", "24-hour"},
		{"02:00-04:00:00 UTC", "24-hour"},
		{"24:00-00:00 UTC", "24:00"},
		{"02:00-02:00 UTC", "same time"},
		{"02:00-04:00", "missing"},
		{"02:00-04:00,13:00-14:00 UTC", "one range"},
		{"2:00-4:00 pm UTC", "follow"},
		{"02:00-04:00 UTC+2", "offset"},
		{"02:00-04:00 EST", "abbreviation"},
		{"02:00-04:00 Factory", "name"},
		{"02:00-04:00 Europe/Berln", "not known"},
		{"02:00-04:00 America/Indiana", "not known"},
		{"02:00-04:00 Asia/../Europe/Berlin", "not known"},
		{"02:00-04:00 /Factory", "not known"},
	};
	char text[100];

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct window_verdict verdict = judge(cases[i][0], 0);

		if (verdict.state != WINDOW_INVALID || !strstr(verdict.problem, cases[i][1]))
			fail_msg("'%s' is not refused with '%s'", cases[i][0], cases[i][1]);
	}
	snprintf(text, sizeof(text), "02:00-04:00 %0*d", TIME_ZONE_NAME_BYTES, 0);
	assert_non_null(strstr(judge(text, 0).problem, "long"));
	assert_int_equal(window_judge("02:00-04:00" BERLIN, &(struct time_zones){0}, 0).state,
			 WINDOW_INVALID);
}

static void a_zone_is_known_as_soon_as_it_is_installed(void **state)
{
	char directory[] = "/tmp/kedge-zones-XXXXXX", area[64];
	enum window_state before, after;

	(void)state;
	assert_non_null(mkdtemp(directory));
	snprintf(area, sizeof(area), "%s/Asia", directory);
	setenv("TZDIR", directory, 1);
	before = judge("09:00-10:00 Asia/Tokyo", 0).state;
	assert_int_equal(symlink("/usr/share/zoneinfo/Asia", area), 0);
	after = judge("09:00-10:00 Asia/Tokyo", 0).state;
	unsetenv("TZDIR");
	unlink(area);
	rmdir(directory);
	assert_int_equal(before, WINDOW_INVALID);
	assert_int_equal(after, WINDOW_OPEN);
}

static void a_damaged_zone_file_is_refused(void **state)
{
	uint8_t contents[8192];
	ssize_t size =
		small_file_read("/usr/share/zoneinfo/Europe/Berlin", contents, sizeof(contents));
	struct zone_file file;

	(void)state;
	assert_true(size > 0);
	for (ssize_t part = 0; part <= size; part++)
		assert_int_equal(zone_file_parse(bytes_of(contents, (size_t)part), &file),
				 part == size);
	contents[file.type_indexes - contents] = 200;
	assert_false(zone_file_parse(bytes_of(contents, (size_t)size), &file));
}

/* Debian lists the transitions until 2037, and the file's rule applies from 2038. */
static void offsets_equal_those_of_the_c_library(void **state)
{
	static const char *const names[] = {
		"Europe/Berlin",     "Europe/Dublin",	 "America/Nuuk",
		"America/Santiago",  "America/St_Johns", "Australia/Lord_Howe",
		"Africa/Casablanca", "Asia/Jerusalem",	 "Asia/Kolkata"};
	const time_t start_of_2037 = 2114380800, start_of_2039 = 2177452800;
	struct time_zones zones = time_zones_of_system();

	(void)state;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
		setenv("TZ", names[i], 1);
		tzset();
		for (time_t time = start_of_2037; time < start_of_2039; time += 1800) {
			struct tm local;
			int offset;

			assert_true(zones.offset(zones.context, names[i], time * 1000, &offset));
			assert_int_equal(offset, localtime_r(&time, &local)->tm_gmtoff);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(days_and_hours_are_those_of_the_zone),
		cmocka_unit_test(a_zone_needs_no_slash),
		cmocka_unit_test(a_range_past_midnight_belongs_to_its_first_day),
		cmocka_unit_test(days_are_read_as_people_type_them),
		cmocka_unit_test(the_skipped_hour_is_missing_from_a_window),
		cmocka_unit_test(the_repeated_hour_is_in_a_window_twice),
		cmocka_unit_test(only_whole_windows_are_counted),
		cmocka_unit_test(an_invalid_window_names_the_part_that_is_wrong),
		cmocka_unit_test(a_zone_is_known_as_soon_as_it_is_installed),
		cmocka_unit_test(a_damaged_zone_file_is_refused),
		cmocka_unit_test(offsets_equal_those_of_the_c_library),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
