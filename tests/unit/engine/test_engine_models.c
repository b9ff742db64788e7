/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_models.c - what the models found (docs/internals/simulator.md), on the engine
 * itself. */
#include "sync/core/message/message.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY "/registry/example.com/widgets/default/w"
#define OTHER_KEY "/registry/example.com/widgets/default/other"
#define WIDGET                                                                                     \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{\"text\":\"-\"}}\n"

/* --- backups ---------------------------------------------------------------------------------- */

static void back_up(struct rig_site *site, const char *folder)
{
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
}

/* Files copied back: the watermark stays, and the disk is another. */
static void put_back(struct rig_site *site, const char *folder)
{
	rig_stop(site);
	rig_copy_folder(folder, site->dir);
	site->disk[0]++;
	rig_start(site);
}

/* Model run restored-reads-on.  The hub hears of a put and a delete by a comparison with the site
 * that made both, without a row; that site is set back to before the delete, its cursor with it. */
static void test_a_restored_site_hears_of_its_own_delete(void **state)
{
	struct engine_rig rig;
	struct rig_site *leaf = &rig.sites[1];
	char folder[sizeof(leaf->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", leaf->dir);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[0], OTHER_KEY, WIDGET);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	back_up(leaf, folder);
	rig_connect(&rig, 0, 1);
	rig_put(leaf, OTHER_KEY, WIDGET);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	put_back(leaf, folder); /* so that the hub compares when it comes back */
	rig_put(leaf, KEY, WIDGET);
	back_up(leaf, folder);
	rig_delete(leaf, KEY);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	put_back(leaf, folder);
	assert_non_null(rig_get(leaf, KEY));
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_null(rig_get(leaf, KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
	rig_remove_folder(folder);
}

/* --- two machines of one site ----------------------------------------------------------------- */

/* Site 0 is the hub.  Machine 1 deletes a key that machine 2 has and the hub lacks. */

static bool drop_resyncs_of_the_hub(struct rig_link *link, struct bytes bytes)
{
	struct message message;
	struct arena arena;
	bool is_dropped;

	arena_init(&arena, MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	is_dropped = !link->from->number && message.kind == MESSAGE_SESSION_OPEN;
	message_fini(&message);
	arena_fini(&arena);
	return is_dropped;
}

/* The machine gets a cursor at the head of the hub's log, and the hub gets nothing. */
static void connect_one_way(struct engine_rig *rig, size_t machine)
{
	rig->spy = drop_resyncs_of_the_hub;
	rig_connect(rig, 0, machine);
	for (int i = 0; i < 200; i++)
		rig_step(rig);
	rig->spy = NULL;
}

static void visit(struct engine_rig *rig, size_t machine)
{
	rig_connect(rig, 0, machine);
	rig_settle(rig);
	rig_disconnect(rig, 0, machine);
}

static void expect_deleted_at_2(struct engine_rig *rig)
{
	assert_non_null(rig_get(&rig->sites[2], KEY));
	rig_connect(rig, 0, 2);
	rig_settle(rig);
	assert_null(rig_get(&rig->sites[2], KEY));
	rig_free(rig);
}

/* Model runs restored-spares and barrier-spares-head.  The hub gains only machine 1's own dots. */
static void test_a_restored_hub_passes_on_a_delete_of_a_key_that_it_lacks(void **state)
{
	struct engine_rig rig;
	char folder[sizeof(rig.sites[0].dir) + 8];

	(void)state;
	rig_new(&rig, 3, true);
	snprintf(folder, sizeof(folder), "%s.saved", rig.sites[0].dir);
	rig_put(&rig.sites[1], OTHER_KEY, WIDGET);
	visit(&rig, 1);
	back_up(&rig.sites[0], folder);
	rig_put(&rig.sites[1], KEY, WIDGET);
	visit(&rig, 1);
	visit(&rig, 2);
	put_back(&rig.sites[0], folder);
	rig_remove_folder(folder);
	connect_one_way(&rig, 2);
	rig_disconnect(&rig, 0, 2);
	rig_delete(&rig.sites[1], KEY);
	visit(&rig, 1);
	expect_deleted_at_2(&rig);
}

/* The new hub gains the dot of machine 2 from machine 1. */
static void test_a_new_hub_passes_on_a_delete_of_a_key_that_it_lacks(void **state)
{
	struct engine_rig rig;
	struct rig_site *hub = &rig.sites[0];

	(void)state;
	rig_new(&rig, 3, true);
	rig_put(&rig.sites[2], KEY, WIDGET);
	visit(&rig, 2);
	visit(&rig, 1);
	rig_stop(hub);
	rig_remove_folder(hub->dir);
	rig_new_dir(hub);
	hub->watermark_bytes = 0;
	rig_start(hub);
	rig_put(hub, OTHER_KEY, WIDGET);
	connect_one_way(&rig, 2);
	rig_disconnect(&rig, 0, 2);
	rig_delete(&rig.sites[1], KEY);
	visit(&rig, 1);
	expect_deleted_at_2(&rig);
}

/* The copy has the key from its original's disk, so the hub gains only the original's own dots. */
static void test_a_copy_learns_of_a_delete_of_a_key_that_the_hub_lacks(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *copy = &rig.sites[2];

	(void)state;
	rig_new(&rig, 3, true);
	rig_put(&rig.sites[0], OTHER_KEY, WIDGET);
	rig_put(site, KEY, WIDGET);
	rig_stop(site);
	rig_stop(copy);
	rig_copy_folder(site->dir, copy->dir);
	copy->watermark_bytes = 0;
	rig_start(site);
	rig_start(copy);
	rig_delete(site, KEY);
	connect_one_way(&rig, 1);
	connect_one_way(&rig, 2);
	rig_disconnect(&rig, 0, 2);
	rig_settle(&rig);
	expect_deleted_at_2(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_restored_hub_passes_on_a_delete_of_a_key_that_it_lacks),
		cmocka_unit_test(test_a_new_hub_passes_on_a_delete_of_a_key_that_it_lacks),
		cmocka_unit_test(test_a_copy_learns_of_a_delete_of_a_key_that_the_hub_lacks),
		cmocka_unit_test(test_a_restored_site_hears_of_its_own_delete),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
