/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_partial.c - transfers to a twin that do not fit into one commit or one window. */
#include "sync/core/engine/peer/twin_state.h"
#include "sync/core/engine/window/cutting.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define WIDGETS "/registry/x.io/w/a/"
#define RECEIPT "/registry/replicasets/kedge-system/shop"

enum { SITE, TWIN };

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[SITE], *const twin = &rig.sites[TWIN];

static void sync_once(void)
{
	rig_connect(&rig, SITE, TWIN);
	rig_settle(&rig);
	rig_disconnect(&rig, SITE, TWIN);
	rig.link_count = 0;
}

static void fill(int count, const char *value)
{
	char key[64];

	for (int i = 0; i < count; i++) {
		snprintf(key, sizeof(key), WIDGETS "%d", i);
		rig_put(site, key, value);
	}
}

static int start_new(void **state)
{
	(void)state;
	rig_new_twin(&rig, 1, 1);
	twin->config.one_change = twin->engine->config.one_change = true;
	assert_int_equal(twin_state_of(twin->engine), TWIN_NEVER_SYNCED);
	return 0;
}

static int start_synced(void **state)
{
	start_new(state);
	rig_put(site, WIDGETS "old", "1");
	sync_once();
	assert_int_equal(twin_state_of(twin->engine), TWIN_WHOLE);
	return 0;
}

static int finish(void **state)
{
	(void)state;
	sync_once();
	rig_expect_same(site, twin);
	assert_int_equal(twin_state_of(twin->engine), TWIN_WHOLE);
	rig_free(&rig);
	return 0;
}

static void expect_the_receipt_last(int count)
{
	struct apply_row row;
	struct arena arena;

	rig_put(site, RECEIPT, "1");
	fill(count, "1");
	sync_once();
	arena_init(&arena, MIB);
	assert_int_equal(space_key_at(&twin->engine->reader, BYTES_LITERAL(RECEIPT),
				      store_head(twin->store), &arena, &row),
			 ERR_OK);
	assert_int_equal(row.visible_revision, store_head(twin->store));
	arena_fini(&arena);
}

static void test_a_receipt_comes_last(void **state)
{
	(void)state;
	expect_the_receipt_last(3);
}

static void test_a_receipt_comes_after_concurrent_parts(void **state)
{
	(void)state;
	expect_the_receipt_last(40);
}

static void test_a_receipt_comes_last_in_a_resync(void **state)
{
	test_a_receipt_comes_last(state);
}

static void test_an_interrupted_window_leaves_a_partial_twin(void **state)
{
	(void)state;
	fill(3, "1");
	rig.is_slow = true;
	rig_connect(&rig, SITE, TWIN);
	while (rig.links[1].peer->pulls[GROUP_CORE].pending < 3)
		assert_true(rig_step(&rig));
	rig_disconnect(&rig, SITE, TWIN);
	rig_settle(&rig);
	assert_non_null(rig_get(twin, WIDGETS "0"));
	assert_null(rig_get(twin, WIDGETS "2"));
	rig_hub_stop(&rig);
	rig_hub_start(&rig);
	assert_int_equal(twin_state_of(twin->engine), TWIN_PARTIAL);
}

static void test_a_twin_is_whole_again_once_a_replacement_has_synced(void **state)
{
	test_an_interrupted_window_leaves_a_partial_twin(state);
	rig_stop(site);
	rig_remove_folder(site->dir);
	rig_new_dir(site);
	site->watermark_bytes = 0;
	rig_start(site);
}

static void test_a_window_gives_up_early_on_a_large_merge(void **state)
{
	static char value[256 * KIB];
	struct engine_peer peer = {.engine = site->engine};
	struct cutting cutting;

	(void)state;
	peer.pushes[GROUP_CORE].sent = peer.pushes[GROUP_CORE].scanned = store_head(site->store);
	memset(value, 'x', sizeof(value) - 1);
	fill(48, value);
	/* As inside a merge, no window may end before this revision. */
	assert_int_equal(clock_fold(&site->engine->clock, GROUP_CORE, store_head(site->store)),
			 ERR_OK);
	cutting_init(&cutting, &peer, GROUP_CORE);
	assert_int_equal(cutting_read(&cutting), ERR_OK);
	assert_int_equal(cutting_add_entries(&cutting), ERR_OK);
	assert_in_range(cutting.arena.used_bytes, 0, 2 * MESSAGE_BYTES_MAX);
	assert_int_equal(cutting_shorten(&cutting), ERR_REQUEST_TOO_LARGE);
	cutting_fini(&cutting);
}

#define SYNCED(test) cmocka_unit_test_setup_teardown(test, start_synced, finish)

int main(void)
{
	const struct CMUnitTest tests[] = {
		SYNCED(test_a_receipt_comes_last),
		SYNCED(test_a_receipt_comes_after_concurrent_parts),
		cmocka_unit_test_setup_teardown(test_a_receipt_comes_last_in_a_resync, start_new,
						finish),
		SYNCED(test_an_interrupted_window_leaves_a_partial_twin),
		SYNCED(test_a_twin_is_whole_again_once_a_replacement_has_synced),
		SYNCED(test_a_window_gives_up_early_on_a_large_merge),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
