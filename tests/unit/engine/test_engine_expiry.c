/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_expiry.c - the Events and heartbeats of a machine that was replaced. */
#include "sync/core/engine/internal.h"
#include "sync/core/rules/site_secrets.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define OLD_EVENT "/registry/events/shop/old"
#define NEW_EVENT "/registry/events/shop/new"
#define OLD_LEASE "/registry/leases/kube-node-lease/old"
#define RENEWED_LEASE "/registry/leases/kube-node-lease/renewed"
#define CONFIG "/registry/configmaps/shop/app"

static void connect_site(struct engine_rig *rig)
{
	rig->link_count = 0;
	rig_connect(rig, 0, 1);
	rig_settle(rig);
}

static void pass_time(struct engine_rig *rig, int64_t duration_ms)
{
	rig->now_ms += duration_ms;
	engine_tick(rig->sites[1].engine);
	rig_settle(rig);
}

static void replace_site(struct engine_rig *rig)
{
	struct rig_site *site = &rig->sites[0];

	rig_disconnect(rig, 0, 1);
	rig_stop(site);
	rig_remove_folder(site->dir);
	site->watermark_bytes = 0;
	rig_new_dir(site);
	rig_start(site);
	connect_site(rig);
}

static void test_a_hub_deletes_only_what_the_replaced_machine_left(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[0], *hub = &rig.sites[1];
	struct conflict_counts counts;

	(void)state;
	rig_new_twin(&rig, 1, 0);
	rules_set_role(rig.rules, RULES_ROLE_HUB);
	rig_start(hub);
	rig_new_dir(site);
	rig_start(site);
	rig_put(site, OLD_EVENT, "1");
	rig_put(site, OLD_LEASE, "1");
	rig_put(site, RENEWED_LEASE, "1");
	rig_put(site, CONFIG, "1");
	connect_site(&rig);

	replace_site(&rig);
	rig_put(site, NEW_EVENT, "2");
	rig_put(site, RENEWED_LEASE, "2");
	pass_time(&rig, REVIEW_ORPHAN_AGE_MS / 3);
	assert_non_null(rig_get(hub, OLD_EVENT));
	assert_null(rig_get(site, OLD_EVENT));
	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	assert_int_equal(counts.held, 0);
	assert_int_equal(site->notices[NOTICE_HELD], 0);

	/* The search reads one key in each slice, and the site's changes do not wait for it. */
	hub->engine->config.slice_reads = 1;
	rig.now_ms += 4 * REVIEW_ORPHAN_AGE_MS;
	engine_tick(hub->engine);
	rig_put(site, CONFIG, "2");
	while (rig_step(&rig))
		continue;
	assert_string_equal(rig_get(hub, CONFIG), "2");
	assert_non_null(rig_get(hub, OLD_EVENT));

	rig_settle(&rig);
	assert_null(rig_get(hub, OLD_EVENT));
	assert_null(rig_get(hub, OLD_LEASE));
	assert_non_null(rig_get(hub, NEW_EVENT));
	assert_non_null(rig_get(hub, RENEWED_LEASE));
	assert_non_null(rig_get(hub, CONFIG));
	rig_expect_same(site, hub);
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_hub_deletes_only_what_the_replaced_machine_left),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
