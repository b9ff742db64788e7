/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_readmit.c - a site that is restored from a backup, removed and added again. */
#include "sync/core/engine/internal.h"
#include "sync/core/ledger/purge.h"
#include "sync/core/ledger/unacked.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#define FOLDER "/registry/example.com/widgets/default/"
#define BY_SITE FOLDER "deleted-by-site"
#define BY_HUB FOLDER "deleted-by-hub"
#define REPLACED FOLDER "replaced"
#define CLEANED FOLDER "cleaned"
#define WIDGET(uid)                                                                                \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"" uid "\"},\"spec\":{\"text\":\"-\"}}\n"

static struct engine_rig rig;
static struct rig_site *const site = &rig.sites[0], *const hub = &rig.sites[1];
static char backup[sizeof(rig.sites[0].dir) + 8];

static void connect_and_settle(void)
{
	rig.link_count = 0;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	engine_tick(hub->engine);
	rig_settle(&rig);
}

/* Leaves the site stopped, with all deletes acknowledged, and a backup from before them. */
static int back_up_and_delete(void **state)
{
	static const char *const keys[] = {BY_SITE, BY_HUB, REPLACED, CLEANED};

	(void)state;
	rig_new_twin(&rig, 1, 1);
	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
		rig_put(site, keys[i], WIDGET("old"));
	connect_and_settle();
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	snprintf(backup, sizeof(backup), "%s.backup", site->dir);
	rig_copy_folder(site->dir, backup);
	rig_start(site);
	rig_delete(site, BY_SITE);
	rig_delete(hub, BY_HUB);
	rig_delete(hub, REPLACED);
	rig_put(hub, REPLACED, WIDGET("new"));
	connect_and_settle();
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	return 0;
}

static int free_all(void **state)
{
	(void)state;
	rig_free(&rig);
	rig_remove_folder(backup);
	return 0;
}

/* The hub restarts and compacts, so that no row of a delete is left. */
static void add_again(void)
{
	rig_hub_stop(&rig);
	site->config.cluster.bytes[0]++;
	hub->config.cluster = site->config.cluster;
	rig_hub_start(&rig);
	rig_put(hub, FOLDER "later", WIDGET("later"));
	store_hold_move(hub->engine->hold, INT64_MAX);
	rig_compact(hub);
	rig_start(site);
	connect_and_settle();
	rig_expect_same(site, hub);
}

static void restore_and_add_again(void)
{
	rig_copy_folder(backup, site->dir);
	site->watermark_bytes = 0;
	add_again();
}

static void test_real_deletes_stay_and_a_clean_up_does_not_reach_the_site(void **state)
{
	struct conflict_counts counts;

	(void)state;
	rig_delete(hub, CLEANED);
	restore_and_add_again();
	assert_null(rig_get(site, BY_SITE));
	assert_null(rig_get(site, BY_HUB));
	assert_string_equal(rig_get(site, REPLACED), WIDGET("new"));
	assert_non_null(rig_get(site, CLEANED));
	assert_int_equal(engine_conflicts(hub->engine, &counts), ERR_OK);
	assert_int_equal(counts.open + counts.quiet, 0);
}

static void test_acknowledged_deletes_leave_no_records(void **state)
{
	struct unacked_batch batch = {.acked = INT64_MAX};

	(void)state;
	rig_delete(hub, CLEANED);
	assert_int_equal(unacked_find_obsolete(&hub->engine->reader, &batch), ERR_OK);
	assert_int_equal(batch.count, 1);
}

/* The other server acknowledged the clean-up without ever having the object. */
static void test_a_site_keeps_its_objects_after_another_server_had_its_name(void **state)
{
	(void)state;
	rig_delete(hub, CLEANED);
	rig_remove_folder(site->dir);
	rig_new_dir(site);
	site->watermark_bytes = 0;
	add_again();
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	restore_and_add_again();
	assert_non_null(rig_get(site, CLEANED));
}

static enum err purge_one_key(struct apply *store, void *context)
{
	struct space_apply apply = {&hub->stamper->space, store};
	const struct purge_batch batch = {.keys = {BYTES_LITERAL(CLEANED)}, .count = 1};

	(void)context;
	return purge_keys(&apply, &batch);
}

static void test_an_interrupted_purge_does_not_reach_the_site(void **state)
{
	struct op op = {.kind = OP_APPLY, .in.apply.fn = purge_one_key};

	(void)state;
	rig_do(hub, &op);
	assert_null(rig_get(hub, CLEANED));
	restore_and_add_again();
	assert_non_null(rig_get(site, CLEANED));
}

#define AFTER_DELETES(test) cmocka_unit_test_setup_teardown(test, back_up_and_delete, free_all)

int main(void)
{
	const struct CMUnitTest tests[] = {
		AFTER_DELETES(test_real_deletes_stay_and_a_clean_up_does_not_reach_the_site),
		AFTER_DELETES(test_acknowledged_deletes_leave_no_records),
		AFTER_DELETES(test_a_site_keeps_its_objects_after_another_server_had_its_name),
		AFTER_DELETES(test_an_interrupted_purge_does_not_reach_the_site),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
