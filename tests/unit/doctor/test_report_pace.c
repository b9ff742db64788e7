/* SPDX-License-Identifier: Apache-2.0 */
/* test_report_pace.c - how often a machine calls its hub, on a simulated clock. */
#include "deploy/machine/doctor/report_pace.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define PERIOD_S 25
#define DAY_S 86400

static struct report_pace pace;
static struct report_occasion occasion;

static void boot(bool is_metered)
{
	pace = (struct report_pace){0};
	occasion = (struct report_occasion){.digest = 2, .is_metered = is_metered};
}

static int calls_within(int seconds, enum report_outcome outcome)
{
	int calls = 0;

	for (int i = 0; i < seconds / PERIOD_S; i++) {
		occasion.now_s += PERIOD_S;
		if (!report_pace_is_due(&pace, &occasion))
			continue;
		report_pace_note(&pace, &occasion, outcome);
		calls++;
	}
	return calls;
}

static void test_an_unchanged_report_is_repeated_rarely(void **state)
{
	(void)state;
	boot(false);
	assert_int_equal(calls_within(DAY_S, REPORT_SENT), 96);
	boot(true);
	assert_int_equal(calls_within(DAY_S, REPORT_SENT), 2);
	occasion.critical = 1;
	assert_int_equal(calls_within(DAY_S, REPORT_SENT), 24);
}

static void test_a_flapping_finding_is_limited_and_delays_no_other(void **state)
{
	int calls = 0;

	(void)state;
	boot(true);
	for (int i = 0; i < (DAY_S + 600) / PERIOD_S; i++) {
		occasion.critical ^= 1;
		occasion.digest ^= 1;
		calls += calls_within(PERIOD_S, REPORT_SENT);
	}
	assert_in_range(calls, 24, 48);
	occasion.digest = occasion.critical = 4;
	assert_int_equal(calls_within(PERIOD_S, REPORT_SENT), 1);
	occasion.digest = 5;
	occasion.critical = 0;
	assert_int_equal(calls_within(3600, REPORT_SENT), 1);
}

static void test_a_report_follows_soon_after_a_long_outage(void **state)
{
	(void)state;
	boot(false);
	calls_within(DAY_S, REPORT_UNREACHABLE);
	assert_int_equal(calls_within(PERIOD_S, REPORT_SENT), 1);
	boot(true);
	assert_in_range(calls_within(DAY_S, REPORT_UNREACHABLE), 1, 720);
	assert_int_equal(calls_within(125, REPORT_SENT), 1);
}

static void test_the_former_report_is_sent_again_after_a_lost_answer(void **state)
{
	(void)state;
	boot(true);
	calls_within(PERIOD_S, REPORT_SENT);
	occasion.digest++;
	calls_within(PERIOD_S, REPORT_REFUSED);
	occasion.digest--;
	assert_int_equal(calls_within(PERIOD_S, REPORT_SENT), 1);
}

static void test_a_hub_that_does_not_accept_reports_is_called_rarely(void **state)
{
	(void)state;
	boot(true);
	occasion.is_waiting = true;
	assert_in_range(calls_within(DAY_S, REPORT_REVOKED), 2, 15);
	boot(true);
	assert_in_range(calls_within(DAY_S, REPORT_REFUSED), 24, 35);
}

static void test_a_waiting_member_keeps_calling(void **state)
{
	(void)state;
	boot(false);
	occasion.is_waiting = true;
	assert_int_equal(calls_within(DAY_S, REPORT_SENT), DAY_S / PERIOD_S);
	boot(true);
	occasion.is_waiting = true;
	assert_int_equal(calls_within(500, REPORT_SENT), 20);
	assert_int_equal(calls_within(3600, REPORT_SENT), 12);
	pace.budget_s = occasion.now_s + DAY_S;
	occasion.is_waiting = false;
	occasion.digest++;
	assert_int_equal(calls_within(500, REPORT_SENT), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_unchanged_report_is_repeated_rarely),
		cmocka_unit_test(test_a_flapping_finding_is_limited_and_delays_no_other),
		cmocka_unit_test(test_a_report_follows_soon_after_a_long_outage),
		cmocka_unit_test(test_the_former_report_is_sent_again_after_a_lost_answer),
		cmocka_unit_test(test_a_hub_that_does_not_accept_reports_is_called_rarely),
		cmocka_unit_test(test_a_waiting_member_keeps_calling),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
