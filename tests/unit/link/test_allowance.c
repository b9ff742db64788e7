/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/link/allowance.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FRAME_BYTES 300
#define HOUR_MS 3600000

/* How much goes in an hour where somebody looks each `step_ms`, as he does who always has more. */
static int64_t sent_in_an_hour(int64_t rate, int64_t step_ms)
{
	struct allowance allowance = {.rate = rate};
	int64_t sent = 0;

	for (int64_t now_ms = 0; now_ms < HOUR_MS; now_ms += step_ms)
		while (!allowance_wait_ms(&allowance, now_ms)) {
			allowance_use(&allowance, FRAME_BYTES);
			sent += FRAME_BYTES;
		}
	return sent;
}

static void test_a_slow_link_gets_its_rate_however_often_it_looks(void **state)
{
	static const int64_t rates[] = {50, 999, 1500, 200000};

	(void)state;
	for (int i = 0; i < 4; i++)
		for (int64_t step_ms = 1; step_ms <= 7; step_ms += 3) {
			int64_t wanted = rates[i] * 3600;

			assert_in_range(sent_in_an_hour(rates[i], step_ms),
					wanted - rates[i] * step_ms / 1000 - FRAME_BYTES,
					wanted + rates[i] + FRAME_BYTES);
		}
}

static void test_the_wait_is_as_long_as_it_takes(void **state)
{
	struct allowance allowance = {.rate = 1000, .at_ms = 5};
	int64_t wait_ms;

	(void)state;
	assert_int_equal(allowance_wait_ms(&allowance, 5), 0);
	allowance_use(&allowance, 500);
	wait_ms = allowance_wait_ms(&allowance, 5);
	assert_in_range(wait_ms, 500, 501);
	assert_int_equal(allowance_wait_ms(&allowance, 5 + wait_ms), 0);
	assert_int_equal(allowance_wait_ms(&allowance, INT64_MAX / 2), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_slow_link_gets_its_rate_however_often_it_looks),
		cmocka_unit_test(test_the_wait_is_as_long_as_it_takes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
