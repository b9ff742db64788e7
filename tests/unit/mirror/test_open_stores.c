/* SPDX-License-Identifier: Apache-2.0 */
/* test_open_stores.c - which mirrors keep their stores open. */
#include "shim/base/clock.h"
#include "sync/mirror/open_stores.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define IDLE_NS (OPEN_STORES_IDLE_MS * NS_PER_MS)
#define MANY (OPEN_STORES_MAX + 2)

struct hub {
	struct open_stores stores;
	struct open_store each[MANY];
};

/* Ends a run that has used the store.  Returns whether the store stays open. */
static bool run(struct hub *hub, size_t i, int64_t now_ns)
{
	bool stays = !open_stores_is_due(&hub->stores, &hub->each[i], now_ns);

	open_stores_update(&hub->stores, &hub->each[i], stays, now_ns);
	return stays;
}

static void test_a_small_hub_keeps_all_stores_open(void **state)
{
	struct hub hub = {0};

	(void)state;
	for (size_t i = 0; i < OPEN_STORES_MAX; i++)
		open_stores_add(&hub.stores);
	for (int round = 0; round < 3; round++)
		for (size_t i = 0; i < OPEN_STORES_MAX; i++)
			assert_true(run(&hub, i, 2 * IDLE_NS * round));
}

static void test_idle_and_removed_stores_make_room(void **state)
{
	struct hub hub = {0};

	(void)state;
	for (size_t i = 0; i < MANY; i++)
		open_stores_add(&hub.stores);
	for (int64_t now_ns = 0; now_ns < IDLE_NS; now_ns += IDLE_NS / 2)
		for (size_t i = 0; i < MANY; i++)
			assert_int_equal(run(&hub, i, now_ns), i < OPEN_STORES_MAX);
	assert_true(run(&hub, 0, IDLE_NS));
	assert_int_equal(hub.each[0].idle_ns, 2 * IDLE_NS);
	assert_false(run(&hub, 0, 2 * IDLE_NS));
	assert_true(run(&hub, MANY - 1, 2 * IDLE_NS));
	assert_false(run(&hub, MANY - 2, 2 * IDLE_NS));
	open_stores_remove(&hub.stores, &hub.each[1]);
	assert_true(run(&hub, MANY - 2, 2 * IDLE_NS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_small_hub_keeps_all_stores_open),
		cmocka_unit_test(test_idle_and_removed_stores_make_room),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
