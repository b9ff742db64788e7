/* SPDX-License-Identifier: Apache-2.0 */
/* test_link_pacing.c - when a site connects again, gives up a connection and reports its health. */
#include "sync/host/health_pace.h"
#include "sync/link/backoff.h"
#include "sync/link/liveness.h"
#include "sync/link/metered.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define DAY_MS 86400000
#define TIMEOUT_MS 20000

/* Also checks that no wait exceeds most_ms, or is long compared with the time that has passed. */
static int attempts_in_a_day(struct dial_backoff *backoff, enum dial_failure failure,
			     int64_t most_ms)
{
	int attempts = 0;

	for (int64_t now_ms = 0; now_ms < DAY_MS; attempts++) {
		int64_t wait_ms =
			backoff_next_ms(backoff, failure, attempts * UINT64_C(2654435761));

		assert_in_range(wait_ms, 500, most_ms);
		assert_true(wait_ms <= 10000 || wait_ms <= now_ms / 4 || failure == DIAL_REVOKED);
		now_ms += wait_ms;
	}
	return attempts;
}

static void test_a_refused_site_connects_rarely_but_within_minutes(void **state)
{
	(void)state;
	for (enum dial_failure failure = DIAL_REFUSED; failure <= DIAL_REVOKED; failure++) {
		struct dial_backoff normal = {.is_metered = false}, metered = {.is_metered = true};

		assert_in_range(attempts_in_a_day(&normal, failure, 300000), 1, 430);
		assert_in_range(attempts_in_a_day(&metered, failure, 600000), 1, 240);
		backoff_reset(&normal);
		assert_int_equal(backoff_next_ms(&normal, failure, 0), 500);
	}
}

static void test_only_a_metered_site_backs_off_in_an_outage(void **state)
{
	struct dial_backoff normal = {.is_metered = false}, metered = {.is_metered = true};

	(void)state;
	attempts_in_a_day(&normal, DIAL_NETWORK, 10000);
	assert_in_range(attempts_in_a_day(&metered, DIAL_NETWORK, 120000), 1, 1050);
	/* A hub that has just started may refuse the first attempt. */
	assert_int_equal(backoff_next_ms(&metered, DIAL_REFUSED, 0), 5000);
}

/* Adds `step` every second.  Returns the second of the verdict, or 0 if it never comes. */
static int seconds_until(enum liveness_verdict verdict, struct tcp_sample step)
{
	struct liveness liveness = {.before = step};
	struct tcp_sample now = step;

	for (int second = 1; second < 1000; second++) {
		now.acked_bytes += step.acked_bytes;
		now.received_bytes += step.received_bytes;
		if (liveness_update(&liveness, &now, TIMEOUT_MS) == verdict)
			return second;
	}
	return 0;
}

static void test_a_connection_is_dead_only_without_progress(void **state)
{
	const struct tcp_sample upload = {.acked_bytes = 1400, .segments_in_flight = 9};
	const struct tcp_sample download = {.received_bytes = 1400};
	const struct tcp_sample hung_hub = {.acked_bytes = 39, .segments_in_flight = 1};
	const struct tcp_sample cut = {.segments_in_flight = 9, .round_trip_ms = 800};
	const struct tcp_sample bloated = {.segments_in_flight = 9, .round_trip_ms = 30000};

	(void)state;
	assert_int_equal(seconds_until(LIVENESS_DEAD, upload), 0);
	assert_int_equal(seconds_until(LIVENESS_DEAD, download), 0);
	assert_int_equal(seconds_until(LIVENESS_DEAD, hung_hub), 20);
	assert_int_equal(seconds_until(LIVENESS_DEAD, cut), 20);
	assert_int_equal(seconds_until(LIVENESS_DEAD, bloated), 60);
	assert_int_equal(seconds_until(LIVENESS_ONLY_RECEIVING, download), 4);
	assert_int_equal(seconds_until(LIVENESS_ONLY_RECEIVING, upload), 0);
}

static void test_a_metered_site_reports_early_only_what_is_urgent(void **state)
{
	struct health_pace pace = {.due_ms = 0};
	struct health health = {.revision = 1};

	(void)state;
	assert_true(health_pace_allows(&pace, &health, 0));
	health.revision++;
	assert_false(health_pace_allows(&pace, &health, 1));
	health.problems = BYTES_LITERAL("KedgeDiskSlow");
	assert_true(health_pace_allows(&pace, &health, 2));
	health.held++;
	assert_true(health_pace_allows(&pace, &health, 3));
	assert_false(health_pace_allows(&pace, &health, 2 + METERED_HEALTH_MS));
	assert_true(health_pace_allows(&pace, &health, 3 + METERED_HEALTH_MS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_refused_site_connects_rarely_but_within_minutes),
		cmocka_unit_test(test_only_a_metered_site_backs_off_in_an_outage),
		cmocka_unit_test(test_a_connection_is_dead_only_without_progress),
		cmocka_unit_test(test_a_metered_site_reports_early_only_what_is_urgent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
