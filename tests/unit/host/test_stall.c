/* SPDX-License-Identifier: Apache-2.0 */
/* The stall detector reports missing progress, and does not report slow progress. */
#include "sync/host/backlog_age.h"
#include "sync/host/flapping.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct stall stall;
static struct flapping flapping;
static struct peer_progress progress;
static struct direction_progress *const in = &progress.directions[DIRECTION_IN];
static struct direction_progress *const out = &progress.directions[DIRECTION_OUT];
static int64_t now_ms;

static int setup(void **state)
{
	(void)state;
	progress = (struct peer_progress){.is_ready = true};
	flapping = (struct flapping){0};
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

static enum stall_cause after_connections(int count, int seconds)
{
	for (; count--; now_ms += seconds * 1000LL)
		flapping_end(&flapping, &progress, now_ms, now_ms + seconds * 1000LL);
	return flapping_stall(&flapping) ? flapping_stall(&flapping)->cause : STALL_NONE;
}

static void three_connections_without_progress_are_a_stall(void **state)
{
	(void)state;
	assert_int_equal(after_connections(10, 40), STALL_NONE);
	out->is_pending[GROUP_CORE] = true;
	assert_int_equal(after_connections(2, 40), STALL_NONE);
	assert_int_equal(after_connections(1, 40), STALL_RECONNECTING);
	out->position[GROUP_CORE]++;
	flapping_update(&flapping, &progress);
	assert_null(flapping_stall(&flapping));
	assert_int_equal(after_connections(3, 40), STALL_NONE);
}

static void handshakes_that_are_cut_for_a_minute_are_a_stall(void **state)
{
	(void)state;
	progress.is_ready = false;
	assert_int_equal(after_connections(59, 1), STALL_NONE);
	assert_int_equal(after_connections(1, 1), STALL_RECONNECTING);
}

static void stored_pages_are_progress(void **state)
{
	(void)state;
	in->is_pending[GROUP_CORE] = in->is_pending[GROUP_EVENTS] = true;
	in->pages = 1;
	out->is_pending[GROUP_CORE] = true; /* the opposite resync */
	assert_int_equal(after_connections(10, 20), STALL_NONE);
	out->is_pending[GROUP_CORE] = false;
	for (int i = 0; i < 100; i++) {
		in->pages++;
		assert_int_equal(after(1, false), STALL_NONE);
	}
}

static void a_growing_message_is_progress_but_a_repeated_one_is_not(void **state)
{
	(void)state;
	in->is_pending[GROUP_CORE] = true;
	for (unsigned i = 0; i < 20; i++) {
		in->partial_bytes[GROUP_CORE] = 1 + i % 10;
		after(18, false);
		after_connections(1, 20);
		assert_int_equal(stall.cause != STALL_NONE, i >= 12);
		assert_int_equal(flapping_stall(&flapping) != NULL, i >= 12);
	}
}

static void other_traffic_does_not_hide_connections_without_progress(void **state)
{
	(void)state;
	in->is_pending[GROUP_CORE] = true;
	for (int i = 0; i < 3; i++) {
		in->position[GROUP_EVENTS]++;
		out->position[GROUP_CORE]++;
		after_connections(1, 20);
	}
	assert_non_null(flapping_stall(&flapping));
	progress.refusal = ERR_NO_SPACE;
	assert_int_equal(after_connections(1, 20), STALL_STORE_FULL);
}

static void lag_is_the_age_of_the_oldest_unacknowledged_revision(void **state)
{
	struct backlog_age age = {0};

	(void)state;
	for (int64_t second = 1; second <= 1000; second++)
		backlog_age_extend(&age, second, second * 1000);
	assert_int_equal(backlog_age_ms(&age, 1001000), 1000000);
	backlog_age_acknowledge(&age, 500);
	assert_in_range(backlog_age_ms(&age, 1001000), 370000, 500000);
	backlog_age_acknowledge(&age, 1000);
	assert_int_equal(backlog_age_ms(&age, 1001000), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_minute_without_progress_is_a_stall, setup),
		cmocka_unit_test_setup(other_traffic_does_not_hide_a_stall, setup),
		cmocka_unit_test_setup(a_slow_network_is_no_stall_but_repetition_is, setup),
		cmocka_unit_test_setup(a_long_resync_is_no_stall_but_a_failing_one_is, setup),
		cmocka_unit_test_setup(time_in_which_the_process_was_stopped_does_not_count, setup),
		cmocka_unit_test_setup(three_connections_without_progress_are_a_stall, setup),
		cmocka_unit_test_setup(handshakes_that_are_cut_for_a_minute_are_a_stall, setup),
		cmocka_unit_test_setup(stored_pages_are_progress, setup),
		cmocka_unit_test_setup(other_traffic_does_not_hide_connections_without_progress,
				       setup),
		cmocka_unit_test_setup(lag_is_the_age_of_the_oldest_unacknowledged_revision, setup),
		cmocka_unit_test_setup(a_growing_message_is_progress_but_a_repeated_one_is_not,
				       setup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
