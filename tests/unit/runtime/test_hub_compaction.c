/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/runtime/hub_compaction.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MINUTE_MS INT64_C(60000)
#define QUOTA_BYTES INT64_C(8000000)

struct fake_hub {
	struct hub_compaction compaction;
	struct store_sample store;
	int own_compactions;
};

static struct fake_hub hub_using(int64_t bytes)
{
	return (struct fake_hub){.store = {.head = 1,
					   .compacted = -1,
					   .in_use_bytes = bytes,
					   .quota_bytes = QUOTA_BYTES}};
}

/* Each minute brings one revision of so many bytes. */
static void run_minutes(struct fake_hub *hub, int minutes, int64_t bytes)
{
	for (int i = 0; i < minutes; i++) {
		int64_t revision;

		hub->store.now_ms += MINUTE_MS;
		hub->store.head++;
		hub->store.in_use_bytes += bytes;
		revision = hub_compaction_next(&hub->compaction, &hub->store);
		if (!revision)
			continue;
		hub->store.in_use_bytes -= (revision - hub->store.compacted) * bytes;
		hub->store.compacted = revision;
		hub->own_compactions++;
	}
}

static void test_a_quiet_hub_keeps_one_to_two_hours(void **state)
{
	struct fake_hub hub = hub_using(1000);

	(void)state;
	run_minutes(&hub, 61, 10);
	for (int minute = 0; minute < 600; minute++) {
		run_minutes(&hub, 1, 10);
		assert_in_range(hub.store.head - hub.store.compacted, 60, 120);
	}
}

static void test_a_busy_hub_stays_far_below_its_quota(void **state)
{
	struct fake_hub hub = hub_using(QUOTA_BYTES / 10);

	(void)state;
	for (int minute = 0; minute < 600; minute++) {
		run_minutes(&hub, 1, QUOTA_BYTES / 50);
		assert_true(hub.store.in_use_bytes < QUOTA_BYTES / 2);
	}
}

static void test_a_hub_on_a_small_disk_stays_far_below_its_capacity(void **state)
{
	struct fake_hub hub = hub_using(0);

	(void)state;
	hub.store.capacity_bytes = QUOTA_BYTES / 10;
	for (int minute = 0; minute < 600; minute++) {
		run_minutes(&hub, 1, hub.store.capacity_bytes / 50);
		assert_true(hub.store.in_use_bytes < hub.store.capacity_bytes / 2);
	}
}

static void test_a_hub_leaves_compaction_to_a_client_that_does_it(void **state)
{
	struct fake_hub hub = hub_using(1000);

	(void)state;
	for (int round = 0; round < 100; round++) {
		run_minutes(&hub, 5, QUOTA_BYTES / 500);
		hub.store.compacted = hub.store.head - 5;
	}
	assert_true(hub.store.in_use_bytes > QUOTA_BYTES / 2);
	assert_int_equal(hub.own_compactions, 0);
	run_minutes(&hub, 62, 0);
	assert_int_not_equal(hub.own_compactions, 0);
}

static void test_a_hub_that_starts_half_full_compacts_soon(void **state)
{
	struct fake_hub hub = hub_using(QUOTA_BYTES * 3 / 4);

	(void)state;
	run_minutes(&hub, 2, 10);
	assert_int_equal(hub.own_compactions, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_quiet_hub_keeps_one_to_two_hours),
		cmocka_unit_test(test_a_busy_hub_stays_far_below_its_quota),
		cmocka_unit_test(test_a_hub_on_a_small_disk_stays_far_below_its_capacity),
		cmocka_unit_test(test_a_hub_leaves_compaction_to_a_client_that_does_it),
		cmocka_unit_test(test_a_hub_that_starts_half_full_compacts_soon),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
