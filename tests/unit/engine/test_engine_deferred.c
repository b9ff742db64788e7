/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_deferred.c - sync does not force a commit for each heartbeat of a node. */
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static enum deferred_answer defer_all(struct bytes key, struct bytes value, const struct bytes *old)
{
	(void)key;
	(void)value;
	(void)old;
	return DEFERRED_YES;
}

static bool is_deferred_after(struct rig_site *site, int64_t pause_ms)
{
	site->rig->now_ms += pause_ms;
	rig_put(site, "/registry/leases/kube-node-lease/till", "renewed");
	return store_settled(site->store) < store_head(site->store);
}

static void test_only_every_third_heartbeat_stores_the_clock(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[0];

	(void)state;
	rig_new_twin(&rig, 1, 1);
	rig_stop(site);
	site->light = defer_all;
	rig_start(site);
	assert_false(is_deferred_after(site, 60000));
	assert_true(is_deferred_after(site, 10100));
	assert_true(is_deferred_after(site, 10100));
	assert_false(is_deferred_after(site, 10100));
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_every_third_heartbeat_stores_the_clock),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
