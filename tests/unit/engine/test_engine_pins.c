/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_pins.c - the pinned revision of a full resync must not keep a store full. */
#include "shim/store/internal.h"
#include "sync/core/engine/resync/answer.h"
#include "sync/core/engine/resync/asking.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define FOLDER "/registry/configmaps/shop/"
#define KEYS 40
#define QUOTA_BYTES (4 * (int64_t)MIB)

static struct engine_rig rig;
static struct rig_site *const hub = &rig.sites[0], *const site = &rig.sites[1];
static int64_t pinned;

static void pass_seconds(int seconds)
{
	for (int i = 0; i < seconds; i++) {
		rig.now_ms += 1000;
		engine_tick(hub->engine);
		engine_tick(site->engine);
		while (rig_step(&rig))
			continue;
	}
}

/* Both directions of the site are in a slow scan, whose revision is then compacted. */
static int begin_resyncs(void **state)
{
	char key[64];

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(site);
	site->quota_bytes = QUOTA_BYTES;
	rig_start(site);
	rig_put(site, "/registry/namespaces/kube-system", "makes the store free its own space");
	for (int i = 0; i < KEYS; i++) {
		snprintf(key, sizeof(key), FOLDER "%d", i);
		rig_put(site, key, "value");
	}
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	site->engine->config.slice_reads = 1;
	for (size_t i = 0; i < 2; i++) {
		rig.links[i].peer->pulls[GROUP_CORE].on = false;
		rig.links[i].peer->pulls[GROUP_CORE].wanted = true;
	}
	pass_seconds(3);
	pinned = store_head(site->store);
	rig_put(site, FOLDER "later", "value");
	rig_compact(site);
	pass_seconds(2);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	rig_free(&rig);
	return 0;
}

static unsigned count_pins(const struct answering *answering)
{
	const struct asking *asking = site->engine->asking;

	return (answering && answering->snapshot->revision <= pinned) +
	       (asking && asking->mine && asking->mine->revision <= pinned);
}

static void test_disconnected_resyncs_end_when_space_is_requested(void **state)
{
	(void)state;
	rig_disconnect(&rig, 0, 1);
	pass_seconds(2);
	assert_int_equal(count_pins(site->engine->suspended_answer), 2);
	store_request_room(site->store, QUOTA_BYTES - 1);
	pass_seconds(1);
	assert_int_equal(count_pins(site->engine->suspended_answer), 0);
}

static void test_connected_resyncs_start_again_only_for_the_alarm(void **state)
{
	(void)state;
	store_request_room(site->store, QUOTA_BYTES - 1);
	pass_seconds(1);
	assert_int_equal(count_pins(rig.links[1].peer->answering), 2);
	atomic_fetch_or(&site->store->alarms, 1u << ALARM_NOSPACE);
	engine_tick(site->engine);
	assert_int_equal(count_pins(rig.links[1].peer->answering), 0);
	atomic_store(&site->store->alarms, 0);
	site->engine->config.slice_reads = 0;
	pass_seconds(5);
	rig_expect_equal(&rig);
}

static void test_a_peer_that_waits_for_a_page_is_told_at_once(void **state)
{
	struct engine_peer *peer = rig.links[1].peer;

	(void)state;
	peer->answering->is_reported = true;
	assert_non_null(hub->engine->asking);
	hub->engine->asking->opened_ms = -1; /* marks this resync */
	atomic_fetch_or(&site->store->alarms, 1u << ALARM_NOSPACE);
	engine_tick(site->engine);
	atomic_store(&site->store->alarms, 0);
	while (rig_step(&rig))
		continue;
	assert_true(!hub->engine->asking || hub->engine->asking->opened_ms != -1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin_resyncs, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_disconnected_resyncs_end_when_space_is_requested),
		TEST(test_connected_resyncs_start_again_only_for_the_alarm),
		TEST(test_a_peer_that_waits_for_a_page_is_told_at_once),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
