/* SPDX-License-Identifier: Apache-2.0 */
/* The stall detector reports missing progress, and does not report slow progress. */
#include "sync/daemon/stall.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct stall stall;
static struct peer_progress progress;
static struct direction_progress *const in = &progress.directions[DIRECTION_IN];
static struct direction_progress *const out = &progress.directions[DIRECTION_OUT];
static int64_t now_ms;

static int setup(void **state)
{
	(void)state;
	progress = (struct peer_progress){.is_ready = true};
	stall_update(&stall, NULL, false, now_ms);
	return 0;
}

static enum stall_cause after(int seconds, bool is_network_busy)
{
	while (seconds--)
		stall_update(&stall, &progress, is_network_busy, now_ms += 1000);
	return stall.cause;
}

static void a_minute_without_progress_is_a_stall(void **state)
{
	(void)state;
	out->is_pending[GROUP_CORE] = true;
	assert_int_equal(after(59, false), STALL_NONE);
	assert_int_equal(after(1, false), STALL_NOT_ACKNOWLEDGED);
	progress.has_huge_key = true;
	assert_int_equal(after(1, false), STALL_KEY_TOO_LARGE);
	out->position[GROUP_CORE]++;
	assert_int_equal(after(1, false), STALL_NONE);
}

static void other_traffic_does_not_hide_a_stall(void **state)
{
	(void)state;
	in->is_pending[GROUP_CORE] = in->is_pending[GROUP_EVENTS] = true;
	out->is_pending[GROUP_CORE] = true;
	progress.refusal = ERR_NO_SPACE;
	for (int i = 0; i < 60; i++) {
		in->position[GROUP_EVENTS]++;
		out->position[GROUP_CORE]++;
		after(1, true);
	}
	assert_int_equal(stall.cause, STALL_STORE_FULL);
}

static void a_slow_network_is_no_stall_but_repetition_is(void **state)
{
	(void)state;
	out->is_pending[GROUP_CORE] = true;
	assert_int_equal(after(600, true), STALL_NONE);
	for (int i = 0; i < 5; i++) {
		out->attempt[GROUP_CORE]++;
		after(30, true);
	}
	assert_int_equal(stall.cause, STALL_NOT_ACKNOWLEDGED);
}

static void a_long_resync_is_no_stall_but_a_failing_one_is(void **state)
{
	(void)state;
	in->is_pending[GROUP_CORE] = true;
	in->resync = 1;
	for (int i = 0; i < 600; i++) {
		in->resync_position++;
		assert_int_equal(after(1, false), STALL_NONE);
	}
	for (int i = 0; i < 60; i++) {
		in->resync += i % 5 == 0;
		in->resync_position++;
		after(1, false);
	}
	assert_int_equal(stall.cause, STALL_NOT_RECEIVED);
}

static void time_in_which_the_process_was_stopped_does_not_count(void **state)
{
	(void)state;
	in->is_pending[GROUP_CORE] = true;
	now_ms += 10 * STALL_MS;
	assert_int_equal(after(1, false), STALL_NONE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_minute_without_progress_is_a_stall, setup),
		cmocka_unit_test_setup(other_traffic_does_not_hide_a_stall, setup),
		cmocka_unit_test_setup(a_slow_network_is_no_stall_but_repetition_is, setup),
		cmocka_unit_test_setup(a_long_resync_is_no_stall_but_a_failing_one_is, setup),
		cmocka_unit_test_setup(time_in_which_the_process_was_stopped_does_not_count, setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
