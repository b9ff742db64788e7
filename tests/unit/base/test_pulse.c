/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/base/pulse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define AGO_MS 10000

static struct pulse pulse;

static void be_stuck(void)
{
	pulse = (struct pulse){0};
	pulse_beat(&pulse);
	pulse.beat_ms -= AGO_MS;
	assert_true(pulse_stalled_ms(&pulse) >= AGO_MS);
}

static void test_an_idle_thread_is_not_stalled(void **state)
{
	(void)state;
	be_stuck();
	pulse_idle(&pulse);
	assert_int_equal(pulse_stalled_ms(&pulse), 0);
}

static void test_only_its_own_disk_accesses_count_for_a_thread(void **state)
{
	(void)state;
	be_stuck();
	pulse_attach(NULL);
	pulse_note_access(0);
	assert_true(pulse_stalled_ms(&pulse) >= AGO_MS);
	assert_false(pulse_uses_disk(&pulse, AGO_MS));
	assert_true(pulse_uses_disk(NULL, AGO_MS));
	pulse_attach(&pulse);
	pulse_note_access(0);
	assert_true(pulse_stalled_ms(&pulse) < AGO_MS);
	assert_true(pulse_uses_disk(&pulse, AGO_MS));
}

static void test_computing_is_no_stall_and_no_disk_access(void **state)
{
	(void)state;
	be_stuck();
	while (pulse_stalled_ms(&pulse) >= AGO_MS && clock() < CLOCKS_PER_SEC)
		pulse_sample_cpu(&pulse);
	assert_true(pulse_stalled_ms(&pulse) < AGO_MS);
	assert_false(pulse_uses_disk(&pulse, AGO_MS));
}

/* This test comes last, because the end of a large sync counts for every pulse. */
static void test_a_sync_has_time_by_its_size(void **state)
{
	(void)state;
	be_stuck();
	pulse_attach(NULL);
	pulse_note_access(PULSE_SYNC_BYTES_PER_MS);
	pulse_sync_begin();
	assert_true(pulse_stalled_ms(&pulse) >= AGO_MS - 1);
	pulse_sync_end();
	pulse_note_access(INT64_C(10) * AGO_MS * PULSE_SYNC_BYTES_PER_MS);
	assert_true(pulse_stalled_ms(&pulse) >= AGO_MS);
	pulse_sync_begin();
	assert_int_equal(pulse_stalled_ms(&pulse), 0);
	pulse_sync_end();
	assert_true(pulse_stalled_ms(&pulse) < AGO_MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_idle_thread_is_not_stalled),
		cmocka_unit_test(test_only_its_own_disk_accesses_count_for_a_thread),
		cmocka_unit_test(test_computing_is_no_stall_and_no_disk_access),
		cmocka_unit_test(test_a_sync_has_time_by_its_size),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
