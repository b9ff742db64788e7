/* SPDX-License-Identifier: Apache-2.0 */
/* test_renewal.c - when a site asks for a new certificate, whatever clock and network do. */
#include "sync/host/renewal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define DAY_MS INT64_C(86400000)
#define DATE_MS INT64_C(1800000000000)

struct fixture {
	struct renewal renewal;
	struct renewal_seen seen;
	bool has_jumped;
};

static const struct fixture start = {
	.seen = {.now_ms = 20000, .wall_ms = DATE_MS, .words = ""},
};

static bool look(struct fixture *fixture)
{
	bool jumped;
	bool wanted = renewal_is_wanted(&fixture->renewal, &fixture->seen, &jumped);

	fixture->has_jumped |= jumped;
	return wanted;
}

/* So many seconds until a new one is asked for, which ends like this; -1: not within a day. */
static int wait_for_try(struct fixture *fixture, enum err e)
{
	for (int second = 0; second <= 86401; second++) {
		bool is_wanted = look(fixture);

		if (is_wanted) {
			renewal_begin(&fixture->renewal, fixture->seen.now_ms);
			renewal_end(&fixture->renewal, fixture->seen.now_ms, e, "no");
		}
		fixture->seen.now_ms += 1000;
		fixture->seen.wall_ms += 1000;
		if (is_wanted)
			return second;
	}
	return -1;
}

static void test_one_that_is_due_is_asked_for_at_once_with_growing_pauses(void **state)
{
	static const int waits[] = {0, 9, 19, 39, 79, 159, 319, 599, 599};
	struct fixture fixture = start;

	(void)state;
	fixture.seen.is_due = true;
	for (size_t i = 0; i < sizeof(waits) / sizeof(*waits); i++)
		assert_int_equal(wait_for_try(&fixture, ERR_TIMEOUT), waits[i]);
	assert_false(fixture.has_jumped);
}

static void test_other_words_of_the_link_end_the_pause(void **state)
{
	struct fixture fixture = start;

	(void)state;
	fixture.seen.is_due = true;
	fixture.seen.words = "offline";
	for (int i = 0; i < 8; i++)
		wait_for_try(&fixture, ERR_TIMEOUT);
	fixture.seen.words = "it does not trust this site's certificate";
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 9);
	fixture.seen.words = "the connection broke"; /* it has just been renewed */
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 86399);
}

/* A year ahead at boot, then right: what was done by the wrong date holds up nothing. */
static void test_a_date_that_is_set_ends_the_pause(void **state)
{
	struct fixture fixture = start;

	(void)state;
	fixture.seen.wall_ms += 400 * DAY_MS;
	fixture.seen.is_due = true;
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 0);
	assert_false(look(&fixture));
	fixture.seen.wall_ms -= 400 * DAY_MS;
	fixture.seen.is_due = false;
	fixture.seen.is_linked = true;
	assert_false(look(&fixture));
	assert_true(fixture.has_jumped);
	assert_int_equal(wait_for_try(&fixture, ERR_OK), -1);
	fixture.seen.is_due = true; /* months later */
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 0);
}

static void test_a_site_that_is_refused_by_the_hubs_date_asks_too(void **state)
{
	struct fixture fixture = start;

	(void)state;
	fixture.seen.is_linked = true;
	for (int i = 0; i < 1000; i++) {
		assert_false(look(&fixture));
		fixture.seen.now_ms += 1000;
		fixture.seen.wall_ms += 1000;
	}
	fixture.seen.is_linked = false;
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 60);
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 86399);
}

static void test_the_cause_is_said(void **state)
{
	struct fixture fixture = start;
	const char *said;

	(void)state;
	fixture.seen.words = "h:1: offline";
	look(&fixture);
	assert_string_equal(renewal_say(&fixture.renewal, 1000, 2000), "h:1: offline");
	said = renewal_say(&fixture.renewal, 1700000001, 1700000000);
	assert_non_null(
		strstr(said, "h:1: offline; this site's certificate expired at 2023-11-14"));
	fixture.seen.words = said; /* as the daemon keeps it */
	look(&fixture);
	assert_string_equal(fixture.renewal.words, "h:1: offline");
	renewal_begin(&fixture.renewal, 0);
	assert_true(renewal_end(&fixture.renewal, 0, ERR_STORAGE, "the hub at h:1 says: removed"));
	renewal_begin(&fixture.renewal, 0);
	assert_false(renewal_end(&fixture.renewal, 0, ERR_STORAGE, "the hub at h:1 says: removed"));
	said = renewal_say(&fixture.renewal, 1000, 2000);
	assert_non_null(strstr(said, "the hub at h:1 says: removed"));
	renewal_begin(&fixture.renewal, 0);
	assert_true(renewal_end(&fixture.renewal, 0, ERR_OK, ""));
	assert_string_equal(renewal_say(&fixture.renewal, 1000, 2000), "h:1: offline");
}

static void test_a_site_that_the_hub_does_not_admit_asks_rarely(void **state)
{
	struct fixture fixture = start;

	(void)state;
	fixture.seen.is_refused = true;
	fixture.seen.words = "removed";
	wait_for_try(&fixture, ERR_AUTH_DENIED);
	assert_int_equal(wait_for_try(&fixture, ERR_AUTH_DENIED), 1799);
	fixture.seen.words = "the certificate was replaced";
	assert_int_equal(wait_for_try(&fixture, ERR_OK), 9);
}

static void test_a_repeated_reason_is_reported_again(void **state)
{
	struct renewal renewal = {0};
	bool jumped;

	(void)state;
	for (int outage = 0; outage < 2; outage++) {
		renewal_is_wanted(&renewal, &(struct renewal_seen){.is_linked = true, .words = ""},
				  &jumped);
		renewal_is_wanted(&renewal, &(struct renewal_seen){.words = "no route"}, &jumped);
		assert_string_equal(renewal_say(&renewal, 0, 1), "no route");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_repeated_reason_is_reported_again),
		cmocka_unit_test(test_one_that_is_due_is_asked_for_at_once_with_growing_pauses),
		cmocka_unit_test(test_other_words_of_the_link_end_the_pause),
		cmocka_unit_test(test_a_date_that_is_set_ends_the_pause),
		cmocka_unit_test(test_a_site_that_is_refused_by_the_hubs_date_asks_too),
		cmocka_unit_test(test_a_site_that_the_hub_does_not_admit_asks_rarely),
		cmocka_unit_test(test_the_cause_is_said),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
