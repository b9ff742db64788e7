/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_spaces.c - a hub that keeps several sites in one store, each below its prefix and
 * with an engine of its own. */
#include "sync/core/engine/succession.h"
#include "sync/core/ledger/space.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/rules/gates.h"
#include "tests/unit/engine/engine_rig.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY "/registry/example.com/widgets/default/w"
#define SITES 2
#define HUB(site) ((site) + SITES) /* what the hub has of it */

static const char *widget(const char *uid, const char *spec, const char *status)
{
	static char text[4096];

	snprintf(text, sizeof(text),
		 "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{"
		 "\"creationTimestamp\":\"2026-01-01T00:00:00Z\",\"generation\":1,\"name\":\"w\","
		 "\"namespace\":\"default\",\"uid\":\"%s\"},\"spec\":{\"text\":\"%s\"},"
		 "\"status\":{\"text\":\"%s\"}}\n",
		 uid, spec, status);
	return text;
}

static void connect(struct engine_rig *rig)
{
	rig->link_count = 0;
	for (size_t i = 0; i < SITES; i++)
		if (rig->sites[i].engine && rig->sites[HUB(i)].engine)
			rig_connect(rig, i, HUB(i));
}

static void disconnect(struct engine_rig *rig)
{
	for (size_t i = 0; i < SITES; i++)
		rig_disconnect(rig, i, HUB(i));
}

static void expect_same(struct engine_rig *rig)
{
	for (size_t i = 0; i < SITES; i++)
		rig_expect_same(&rig->sites[i], &rig->sites[HUB(i)]);
}

/* --- one list of stampers --------------------------------------------------------------------- */

static struct stamper *stamper_at(struct engine_rig *rig, const char *space)
{
	struct ledger_config config = rig->sites[0].config.ledger;
	struct stamper *stamper;

	config.space = bytes_of_string(space);
	config.is_hub = true;
	assert_int_equal(stamper_new(&config, &stamper), ERR_OK);
	stamper->has_identity = true;
	return stamper;
}

static void test_each_key_finds_its_own_stamper(void **state)
{
	static const char *const names[] = {"/sites/a.b", "/sites/a", "/sites/a0", "/sites/a-b",
					    "/other/a"};
	static const char *const none[] = {"/sites/b/registry/pods/x", "/sites/a", "/sites/",
					   "/registry/pods/x", "/sites/a00/registry/pods/x"};
	struct stamper *stampers[5];
	struct stampers *all;
	struct store_stamp hook;
	struct engine_rig rig;
	char key[64];

	(void)state;
	rig_new(&rig, 1, false);
	assert_int_equal(stampers_new(&all), ERR_OK);
	hook = stampers_hook(all);
	for (size_t i = 0; i < 5; i++)
		stampers[i] = stamper_at(&rig, names[i]);
	for (size_t left = 5; left > 0; left--) {
		for (size_t i = 0; i < left; i++)
			assert_int_equal(stampers_add(all, stampers[i]), ERR_OK);
		for (size_t i = 0; i < 5; i++) {
			snprintf(key, sizeof(key), "%s/registry/pods/x", names[i]);
			assert_int_equal(hook.in_scope(hook.context, bytes_of_string(key)) != NULL,
					 i < left);
			snprintf(key, sizeof(key), "%s/other/x", names[i]);
			assert_null(hook.in_scope(hook.context, bytes_of_string(key)));
		}
		for (size_t i = 0; i < 5; i++)
			assert_null(hook.in_scope(hook.context, bytes_of_string(none[i])));
		for (size_t i = 0; i < left; i++)
			stampers_remove(all, stampers[i]);
	}
	stampers_free(all);
	for (size_t i = 0; i < 5; i++)
		stamper_free(stampers[i]);
	rig_free(&rig);
}

static void test_spaces_do_not_overlap(void **state)
{
	static const char *const pairs[][2] = {
		{"/sites/a", "/sites/a"}, {"/sites", "/sites/a"}, {"", ""}};
	struct stamper *one, *other;
	struct ledger_config config;
	struct stampers *all;
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 1, false);
	for (size_t i = 0; i < 6; i++) {
		assert_int_equal(stampers_new(&all), ERR_OK);
		one = stamper_at(&rig, pairs[i / 2][i % 2]);
		other = stamper_at(&rig, pairs[i / 2][1 - i % 2]);
		assert_int_equal(stampers_add(all, one), ERR_OK);
		assert_int_equal(stampers_add(all, other), ERR_BUSY);
		stampers_free(all);
		stamper_free(one);
		stamper_free(other);
	}
	config = rig.sites[0].config.ledger;
	config.space = BYTES_LITERAL("/sites/a/");
	assert_int_equal(stamper_new(&config, &one), ERR_MALFORMED);
	config.space = BYTES_LITERAL("sites");
	assert_int_equal(stamper_new(&config, &one), ERR_MALFORMED);
	rig_free(&rig);
}

/* --- two sites and a hub ---------------------------------------------------------------------- */

static void test_writes_come_to_the_other_side_under_its_own_name(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	rig_settle(&rig);
	rig_put(&rig.sites[0], KEY, widget("u", "zero", "-"));
	rig_put(&rig.sites[HUB(1)], KEY, widget("v", "one", "-"));
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[HUB(0)], KEY), widget("u", "zero", "-"));
	assert_string_equal(rig_get(&rig.sites[1], KEY), widget("v", "one", "-"));
	rig_delete(&rig.sites[HUB(0)], KEY);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[0], KEY));
	assert_string_equal(rig_get(&rig.sites[HUB(1)], KEY), widget("v", "one", "-"));
	rig_delete(&rig.sites[1], KEY);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[HUB(1)], KEY));
	rig_free(&rig);
}

static void test_what_was_written_apart_is_merged_in_each_space(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	for (size_t i = 0; i < SITES; i++)
		rig_put(&rig.sites[i], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	disconnect(&rig);
	for (size_t i = 0; i < SITES; i++) {
		rig_put(&rig.sites[i], KEY, widget("u", "one", i ? "ready" : "gone"));
		rig_put(&rig.sites[HUB(i)], KEY, widget("u", i ? "two" : "three", "-"));
	}
	connect(&rig);
	rig_settle(&rig);
	expect_same(&rig);
	assert_string_equal(rig_get(&rig.sites[0], KEY), widget("u", "three", "gone"));
	assert_string_equal(rig_get(&rig.sites[1], KEY), widget("u", "two", "ready"));
	rig_free(&rig);
}

/* Everything that the hub has, all spaces together. */
static int64_t hub_keys(struct engine_rig *rig)
{
	struct store_stats stats;

	store_stats(rig->hub.store, &stats);
	return stats.key_count;
}

static void put_outside(struct engine_rig *rig, const char *key)
{
	struct rig_site nobody = rig->sites[HUB(0)];

	nobody.space[0] = 0;
	rig_put(&nobody, key, widget("u", "outside", "-"));
}

static void test_keys_of_no_space_stay(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	rig_settle(&rig);
	put_outside(&rig, KEY);
	put_outside(&rig, "/sites/s00" KEY);
	put_outside(&rig, "/sites/s0");
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[0], KEY));
	assert_null(rig_get(&rig.sites[1], KEY));
	engine_compare(rig.sites[0].engine, rig.links[0].peer);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[0], KEY));
	assert_int_equal(hub_keys(&rig), 3);
	rig_free(&rig);
}

/* --- who is silent ---------------------------------------------------------------------------- */

static uint64_t bytes_of_link(const struct rig_link *link)
{
	struct peer_status there, back;

	engine_peer_status(link->peer, &there);
	engine_peer_status(link->back->peer, &back);
	return there.bytes_sent + back.bytes_sent;
}

static void test_writes_in_one_space_cost_the_other_nothing(void **state)
{
	const int writes = 3000;
	struct engine_rig rig;
	int64_t head, still;
	uint64_t before, busy;
	char text[32];

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	rig_settle(&rig);
	head = store_head(rig.hub.store);
	still = store_head(rig.sites[0].store);
	before = bytes_of_link(&rig.links[0]);
	busy = bytes_of_link(&rig.links[2]);
	for (int i = 0; i < writes; i++) {
		snprintf(text, sizeof(text), "%d", i);
		rig_put(&rig.sites[HUB(1)], KEY, widget("u", text, "-"));
		if (i % 20 == 0)
			rig_settle(&rig);
	}
	rig_settle(&rig);
	printf("%d writes beside it: %llu bytes; their own: %llu\n", writes,
	       (unsigned long long)(bytes_of_link(&rig.links[0]) - before),
	       (unsigned long long)(bytes_of_link(&rig.links[2]) - busy));
	assert_int_equal(bytes_of_link(&rig.links[0]), before);
	assert_int_equal(store_head(rig.hub.store), head + writes); /* nobody else wrote */
	assert_int_equal(store_head(rig.sites[0].store), still);
	rig_free(&rig);
}

static void write_row(struct stamper *stamper, int64_t revision)
{
	struct row_meta row = {.tag = 0};
	struct bytes meta;
	struct arena arena;

	arena_init(&arena, 64 * KIB);
	assert_int_equal(stamper_row(stamper, &row, revision, BYTES_LITERAL(KEY),
				     BYTES_LITERAL("x"), &arena, &meta),
			 ERR_OK);
	arena_fini(&arena);
}

static void test_a_stretch_that_others_wrote_is_not_read(void **state)
{
	struct engine_rig rig;
	struct stamper *stamper;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	stamper = stamper_at(&rig, "/sites/a");
	write_row(stamper, 10);
	write_row(stamper, 1000);
	write_row(stamper, 1001);
	assert_int_equal(stamper_next(stamper, 5), 6);
	assert_int_equal(stamper_next(stamper, 10), 1000);
	assert_int_equal(stamper_next(stamper, 999), 1000);
	assert_int_equal(stamper_next(stamper, 1000), 1001);
	assert_int_equal(stamper_next(stamper, 1001), INT64_MAX);
	write_row(stamper, 500); /* those from 1000 on were taken back, and revisions come again */
	assert_int_equal(stamper_next(stamper, 10), 11);
	write_row(stamper, 1000);
	stamper_note_all(stamper, 2000); /* there may be some, then */
	assert_int_equal(stamper_next(stamper, 500), 501);
	stamper_free(stamper);
	rig_free(&rig);
}

static void test_a_silent_site_follows_a_long_log(void **state)
{
	struct engine_rig rig;
	struct peer_status status;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	rig_settle(&rig);
	for (int i = 0; i < 12000; i++)
		rig_put(&rig.sites[HUB(1)], KEY, widget("u", i % 2 ? "x" : "y", "-"));
	rig_settle(&rig);
	engine_peer_status(rig.links[1].peer, &status);
	assert_int_not_equal(status.windows_sent, 0);
	assert_true(status.acked[GROUP_CORE] > store_head(rig.hub.store) - 10000);
	rig_put(&rig.sites[HUB(0)], KEY, widget("u", "late", "-"));
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], KEY), widget("u", "late", "-"));
	engine_peer_status(rig.links[0].peer, &status);
	assert_true(status.sessions <= GROUPS); /* of the first contact */
	rig_free(&rig);
}

/* --- restarts, sites that come and go --------------------------------------------------------- */

static void test_a_hub_goes_on_after_a_restart(void **state)
{
	struct engine_rig rig;
	struct peer_status status;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	for (size_t i = 0; i < SITES; i++)
		rig_put(&rig.sites[i], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	disconnect(&rig);
	rig_hub_stop(&rig);
	for (size_t i = 0; i < SITES; i++)
		rig_put(&rig.sites[i], KEY, widget("u", "two", "-"));
	rig_hub_start(&rig);
	rig_put(&rig.sites[HUB(1)], KEY "2", widget("v", "at the hub", "-"));
	rig_compact(&rig.sites[HUB(1)]);
	connect(&rig);
	rig_settle(&rig);
	expect_same(&rig);
	assert_string_equal(rig_get(&rig.sites[HUB(0)], KEY), widget("u", "two", "-"));
	for (size_t i = 0; i < rig.link_count; i++) {
		engine_peer_status(rig.links[i].peer, &status);
		assert_int_equal(status.sessions, 0); /* the log was enough */
	}
	rig_free(&rig);
}

static void write_as_yet_unknown(struct engine_rig *rig, const char *key, const char *value)
{
	struct rig_site guest = rig->sites[HUB(1)];

	guest.store = rig->hub.store;
	guest.engine = rig->sites[HUB(0)].engine;
	rig_put(&guest, key, value);
}

static void test_a_site_comes_while_the_hub_runs(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, 1);
	connect(&rig);
	write_as_yet_unknown(&rig, KEY "1", widget("a", "before", "-"));
	write_as_yet_unknown(&rig, KEY "2", widget("b", "before", "-"));
	rig_settle(&rig);
	rig_open_engine(&rig.sites[HUB(1)]);
	write_as_yet_unknown(&rig, KEY "3", widget("c", "meanwhile", "-"));
	write_as_yet_unknown(&rig, KEY "2", widget("b", "meanwhile", "-"));
	rig_start_engine(&rig.sites[HUB(1)]);
	rig_put(&rig.sites[HUB(1)], KEY "1", widget("a", "after", "-"));
	rig_new_dir(&rig.sites[1]);
	rig_start(&rig.sites[1]);
	rig_put(&rig.sites[1], KEY "4", widget("d", "there", "-"));
	disconnect(&rig);
	connect(&rig);
	rig_settle(&rig);
	expect_same(&rig);
	assert_string_equal(rig_get(&rig.sites[1], KEY "1"), widget("a", "after", "-"));
	assert_string_equal(rig_get(&rig.sites[1], KEY "2"), widget("b", "meanwhile", "-"));
	assert_string_equal(rig_get(&rig.sites[1], KEY "3"), widget("c", "meanwhile", "-"));
	assert_string_equal(rig_get(&rig.sites[HUB(1)], KEY "4"), widget("d", "there", "-"));
	assert_null(rig_get(&rig.sites[0], KEY "1"));
	rig_free(&rig);
}

static void test_a_site_goes_and_comes_back(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	rig_put(&rig.sites[1], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	rig_disconnect(&rig, 1, HUB(1));
	rig_stop(&rig.sites[HUB(1)]);
	write_as_yet_unknown(&rig, KEY, widget("u", "away", "-"));
	write_as_yet_unknown(&rig, KEY "2", widget("v", "away", "-"));
	rig_put(&rig.sites[1], KEY, widget("u", "one", "ready"));
	rig_put(&rig.sites[0], KEY, widget("w", "goes on", "-"));
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[HUB(0)], KEY), widget("w", "goes on", "-"));
	rig_start(&rig.sites[HUB(1)]);
	rig_connect(&rig, 1, HUB(1));
	rig_settle(&rig);
	expect_same(&rig);
	assert_string_equal(rig_get(&rig.sites[1], KEY "2"), widget("v", "away", "-"));
	rig_free(&rig);
}

/* One engine alone loses its watermark: it begins an incarnation, and the head jumps for all. */
static void test_another_engine_s_jump_does_no_harm(void **state)
{
	struct engine_rig rig;
	struct peer_status status;
	int64_t head;

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	for (size_t i = 0; i < SITES; i++)
		rig_put(&rig.sites[i], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	disconnect(&rig);
	rig_put(&rig.sites[HUB(1)], KEY, widget("u", "two", "-"));
	rig_hub_stop(&rig);
	rig.sites[HUB(0)].watermark_bytes = 0;
	rig_hub_start(&rig);
	head = store_head(rig.hub.store);
	assert_true(head > INCARNATION_JUMP);
	assert_true(store_swept(rig.hub.store) < 20); /* site 1 still needs the log */
	connect(&rig);
	rig_settle(&rig);
	expect_same(&rig);
	assert_string_equal(rig_get(&rig.sites[1], KEY), widget("u", "two", "-"));
	engine_peer_status(rig.links[2].peer, &status);
	assert_int_equal(status.sessions, 0);
	assert_int_equal(rig.sites[HUB(0)].notices[NOTICE_INCARNATION], 2);
	assert_int_equal(rig.sites[HUB(1)].notices[NOTICE_INCARNATION], 0);
	rig_free(&rig);
}

static void copy_dir(const char *from, const char *to)
{
	char command[600];

	snprintf(command, sizeof(command), "cp -a %s/. %s/", from, to);
	assert_int_equal(system(command), 0);
}

static void test_a_hub_that_was_restored_heals_every_space(void **state)
{
	char backup[256] = "/dev/shm/kedge-backup.XXXXXX", command[600];
	struct engine_rig rig;
	char key[128];

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	for (size_t i = 0; i < SITES; i++)
		rig_put(&rig.sites[i], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	disconnect(&rig);
	rig_hub_stop(&rig);
	assert_non_null(mkdtemp(backup));
	copy_dir(rig.hub.dir, backup);
	rig_hub_start(&rig);
	connect(&rig);
	for (int i = 0; i < 20; i++) {
		snprintf(key, sizeof(key), KEY "%d", i);
		rig_put(&rig.sites[HUB((size_t)i % SITES)], key, widget("u", "lost", "-"));
	}
	rig_settle(&rig);
	disconnect(&rig);
	rig_hub_stop(&rig);
	snprintf(command, sizeof(command), "rm -f %s/*", rig.hub.dir);
	assert_int_equal(system(command), 0);
	copy_dir(backup, rig.hub.dir);
	rig_hub_start(&rig);
	rig_put(&rig.sites[HUB(0)], KEY "new", widget("u", "new", "-"));
	connect(&rig);
	rig_settle(&rig);
	expect_same(&rig);
	assert_string_equal(rig_get(&rig.sites[HUB(1)], KEY "19"), widget("u", "lost", "-"));
	for (size_t i = 0; i < SITES; i++)
		assert_int_not_equal(rig.sites[HUB(i)].notices[NOTICE_INCARNATION], 0);
	snprintf(command, sizeof(command), "rm -r %s", backup);
	assert_int_equal(system(command), 0);
	rig_free(&rig);
}

/* --- one engine after the other --------------------------------------------------------------- */

#define MOMENTS 5 /* of a succession; each has a key of its own */

static const char *key_of(int moment)
{
	static char key[128];

	snprintf(key, sizeof(key), KEY "%d", moment);
	return key;
}

/* A client at the hub, which has not heard of the site's new spec. */
static void write_status(struct engine_rig *rig, int moment)
{
	rig_put(&rig->sites[HUB(0)], key_of(moment), widget("u", "old", "new"));
}

static void succeed(struct engine_rig *rig)
{
	struct rig_site *site = &rig->sites[HUB(0)];
	struct engine *former = site->engine;
	struct stamper *former_stamper = site->stamper;

	write_status(rig, 0);
	assert_true(engine_leave(former));
	write_status(rig, 1);
	rig_open_engine(site);
	write_status(rig, 2);
	assert_false(engine_is_succeeded(former));
	assert_int_equal(engine_start(site->engine), ERR_OK);
	write_status(rig, 3); /* in one commit with the change */
	assert_true(engine_is_succeeded(former));
	engine_close(former);
	stamper_free(former_stamper);
	write_status(rig, 4);
}

/* A write without a stamper would be one of the whole object, the old spec with it. */
static void test_what_is_written_during_a_succession_replaces_no_more_than_it_says(void **state)
{
	struct conflict_counts counts;
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, 1);
	connect(&rig);
	for (int i = 0; i < MOMENTS; i++)
		rig_put(&rig.sites[0], key_of(i), widget("u", "old", "old"));
	rig_settle(&rig);
	disconnect(&rig);
	for (int i = 0; i < MOMENTS; i++)
		rig_put(&rig.sites[0], key_of(i), widget("u", "new", "old"));
	succeed(&rig);
	connect(&rig);
	rig_settle(&rig);
	for (int i = 0; i < MOMENTS; i++)
		assert_string_equal(rig_get(&rig.sites[HUB(0)], key_of(i)),
				    widget("u", "new", "new"));
	rig_expect_same(&rig.sites[0], &rig.sites[HUB(0)]);
	assert_int_equal(engine_conflicts(rig.sites[HUB(0)].engine, &counts), ERR_OK);
	assert_int_equal(counts.open + counts.quiet, 0);
	rig_free(&rig);
}

/* --- the breaker ------------------------------------------------------------------------------ */

static void test_the_breaker_counts_the_space_s_own_keys(void **state)
{
	struct gates gates = {.breaker_deletes = 2, .breaker_permille = 500};
	struct conflict_counts counts;
	struct engine_rig rig;
	char key[128];

	(void)state;
	rig_new_twin(&rig, SITES, 1);
	rig.sites[HUB(0)].config.ledger.gates = &gates;
	rig_hub_stop(&rig);
	rig_hub_start(&rig);
	connect(&rig);
	for (int i = 0; i < 10; i++) {
		snprintf(key, sizeof(key), KEY "%d", i);
		rig_put(&rig.sites[HUB(0)], key, widget("u", "-", "-"));
	}
	for (int i = 0; i < 2000; i++) { /* of a space that is nobody's yet */
		snprintf(key, sizeof(key), KEY "%d", i);
		write_as_yet_unknown(&rig, key, "other");
	}
	rig_settle(&rig);
	for (int i = 0; i < 7; i++) { /* half of the ten may go */
		snprintf(key, sizeof(key), KEY "%d", i);
		rig_delete(&rig.sites[0], key);
	}
	rig_settle(&rig);
	assert_int_equal(engine_conflicts(rig.sites[HUB(0)].engine, &counts), ERR_OK);
	assert_int_equal(counts.deletes, 2);
	rig_free(&rig);
}

/* --- long keys -------------------------------------------------------------------------------- */

/* Longer than the name of a record may be. */
static void test_a_long_key_is_held_like_any(void **state)
{
	static char key[100000];
	struct op op = {.kind = OP_PUT, .in.put.value = BYTES_LITERAL("value")};
	struct gates gates = {.limits_writes = true};
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, 1);
	rig.sites[HUB(0)].config.ledger.gates = &gates;
	rig_hub_stop(&rig);
	rig_hub_start(&rig);
	connect(&rig); /* one comes with the comparison, one after it */
	for (char last = 'a'; last <= 'b'; last++) {
		memset(key, 'k', sizeof(key));
		memcpy(key, KEY, sizeof(KEY) - 1);
		key[sizeof(key) - 1] = last;
		op.in.put.key = bytes_of(key, sizeof(key));
		rig_do(&rig.sites[0], &op);
		rig_settle(&rig);
		assert_int_equal(rig.sites[HUB(0)].notices[NOTICE_HELD], 1 + last - 'a');
	}
	assert_int_equal(hub_keys(&rig), 0);
	rig_free(&rig);
}

/* The key of its definition is as long. */
static void test_a_key_of_a_long_resource_is_merged(void **state)
{
	static const char group[] = "/registry/example.com/", rest[] = "/shop/web";
	static char key[100000];
	struct op op = {.kind = OP_PUT, .in.put.value = BYTES_LITERAL("value")};
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, SITES, 1);
	connect(&rig);
	memset(key, 'k', sizeof(key));
	memcpy(key, group, sizeof(group) - 1);
	memcpy(key + sizeof(key) - sizeof(rest), rest, sizeof(rest));
	op.in.put.key = bytes_of_string(key);
	rig_do(&rig.sites[0], &op);
	rig_settle(&rig);
	assert_false(engine_is_dead(rig.sites[HUB(0)].engine));
	assert_int_equal(hub_keys(&rig), 1);
	rig_free(&rig);
}

/* --- at random -------------------------------------------------------------------------------- */

static void random_write(struct rig_site *site)
{
	char key[128], text[32];

	snprintf(key, sizeof(key), KEY "%u", random_below(5));
	snprintf(text, sizeof(text), "%u", random_below(1000));
	if (random_below(5) == 0)
		rig_delete(site, key);
	else if (random_below(2))
		rig_put(site, key, widget("u", text, "-"));
	else
		rig_put(site, key, widget("u", "-", text));
}

static void run_random(void)
{
	struct engine_rig rig;

	rig_new_twin(&rig, SITES, SITES);
	for (unsigned round = 0; round < 6; round++) {
		size_t one = random_below(SITES);

		connect(&rig);
		for (unsigned i = 0; i < 10; i++)
			random_write(&rig.sites[random_below(2 * SITES)]);
		if (random_below(2))
			rig_settle(&rig);
		disconnect(&rig);
		for (unsigned i = 0; i < 10; i++)
			random_write(&rig.sites[random_below(2 * SITES)]);
		if (random_below(3) == 0)
			rig_compact(&rig.sites[HUB(0)]);
		if (random_below(3) == 0) {
			rig_stop(&rig.sites[one]);
			rig_start(&rig.sites[one]);
		} else if (random_below(3) == 0) {
			rig_stop(&rig.sites[HUB(one)]);
			rig_start(&rig.sites[HUB(one)]);
		} else if (random_below(3) == 0) {
			rig_hub_stop(&rig);
			if (random_below(2))
				rig.sites[HUB(one)].watermark_bytes = 0;
			rig_hub_start(&rig);
		}
	}
	connect(&rig);
	rig_settle(&rig);
	expect_same(&rig);
	rig_free(&rig);
}

static void test_random_twins_come_to_rest_equal(void **state)
{
	(void)state;
	random_start("twins");
	for (unsigned i = 0; i < random_runs(10); i++)
		run_random();
}

/* --- an apiserver with another prefix --------------------------------------------------------- */

static const char *config_map(const char *name, const char *data)
{
	static char text[512];

	snprintf(text, sizeof(text),
		 "{\"kind\":\"ConfigMap\",\"apiVersion\":\"v1\",\"metadata\":{\"name\":\"%s\","
		 "\"namespace\":\"shop\",\"uid\":\"%s\"},\"data\":{\"a\":\"%s\"}}",
		 name, name, data);
	return text;
}

/* As a start does that finds the prefix. */
static void move_to(struct rig_site *site, const char *prefix, const char *records)
{
	rig_disconnect(site->rig, site->number, HUB(site->number));
	rig_stop(site);
	site->config.ledger.space = bytes_of_string(prefix);
	site->config.ledger.records = bytes_of_string(records);
	site->watermark_bytes = 0; /* another file */
	rig_start(site);
	connect(site->rig);
	rig_settle(site->rig);
}

static void test_objects_below_another_prefix_travel_by_the_usual_names(void **state)
{
	struct engine_rig rig;
	struct rig_site *edge = &rig.sites[0], *hub = &rig.sites[HUB(0)];
	char far[1200];

	(void)state;
	rig_new_twin(&rig, SITES, SITES);
	connect(&rig);
	memset(far, 'x', sizeof(far));
	memcpy(far, "/k0s/configmaps/shop/", 21);
	far[sizeof(far) - 1] = 0;
	rig_put(edge, "/k0s/configmaps/shop/old", config_map("old", "1"));
	rig_put(edge, far, config_map("far", "1"));
	rig_put(hub, "/registry/configmaps/shop/cloud", config_map("cloud", "1"));
	rig_settle(&rig);
	assert_null(rig_get(hub, "/registry/configmaps/shop/old"));
	move_to(edge, "/k0s", "/k0s/");
	assert_string_equal(rig_get(hub, "/registry/configmaps/shop/old"), config_map("old", "1"));
	assert_string_equal(rig_get(edge, "/k0s/configmaps/shop/cloud"), config_map("cloud", "1"));

	rig_put(edge, "/k0s/configmaps/shop/new", config_map("new", "1"));
	rig_put(edge, far, config_map("far", "2"));
	rig_put(hub, "/registry/configmaps/shop/old", config_map("old", "2"));
	rig_delete(hub, "/registry/configmaps/shop/cloud");
	rig_settle(&rig);
	assert_non_null(rig_get(hub, "/registry/configmaps/shop/new"));
	assert_string_equal(rig_get(edge, "/k0s/configmaps/shop/old"), config_map("old", "2"));
	assert_null(rig_get(edge, "/k0s/configmaps/shop/cloud"));

	/* States are compared, too, with the ranges of the other side. */
	rig_disconnect(&rig, 0, HUB(0));
	rig_delete(edge, "/k0s/configmaps/shop/old");
	rig_put(edge, "/k0s/secrets/shop/s", config_map("s", "1"));
	connect(&rig);
	for (size_t i = 0; i < rig.link_count; i++)
		engine_compare(rig.links[i].from->engine, rig.links[i].peer);
	rig_settle(&rig);
	assert_null(rig_get(hub, "/registry/configmaps/shop/old"));
	assert_non_null(rig_get(hub, "/registry/secrets/shop/s"));
	assert_non_null(rig_get(edge, "/k0s/configmaps/shop/new"));
	assert_non_null(rig_get(edge, far));
	rig_free(&rig);
}

/* The twin that starts first moves the head of the store over the other one's lost writes. */
static void test_a_twin_that_starts_late_after_a_restore_gets_its_writes_back(void **state)
{
	struct engine_rig rig;
	struct rig_site *late = &rig.sites[3];
	char backup[sizeof(rig.hub.dir) + 8];

	(void)state;
	rig_new_twin(&rig, 2, 2);
	rig_settle(&rig);
	rig_hub_stop(&rig);
	snprintf(backup, sizeof(backup), "%s.backup", rig.hub.dir);
	rig_copy_folder(rig.hub.dir, backup);
	rig_hub_start(&rig);
	rig_connect(&rig, 1, 3);
	rig_put(late, KEY, widget("u", "after the backup", "-"));
	rig_settle(&rig);
	rig_disconnect(&rig, 1, 3);
	rig.link_count = 0;
	rig_hub_stop(&rig);
	rig_copy_folder(backup, rig.hub.dir);
	rig_remove_folder(backup);
	rig.sites[2].watermark_bytes = late->watermark_bytes = 0;
	late->is_enrolled = false;
	rig_hub_start(&rig);
	rig_settle(&rig);
	rig_start(late);
	rig_connect(&rig, 1, 3);
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[1], KEY));
	rig_expect_same(&rig.sites[1], late);
	rig_free(&rig);
}

/* A deposed leader stops its store and its engines at the same time. */
static void test_a_stopped_store_keeps_the_stamper(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];

	(void)state;
	rig_new_twin(&rig, 1, 1);
	rig_settle(&rig);
	assert_non_null(site->hub);
	site->refusal = ERR_STOPPED;
	site->refused = 1;
	engine_stop(site->engine);
	assert_int_equal(site->refused, 0);
	assert_false(engine_is_stopped(site->engine));
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_stopped_store_keeps_the_stamper),
		cmocka_unit_test(test_each_key_finds_its_own_stamper),
		cmocka_unit_test(test_spaces_do_not_overlap),
		cmocka_unit_test(test_writes_come_to_the_other_side_under_its_own_name),
		cmocka_unit_test(test_what_was_written_apart_is_merged_in_each_space),
		cmocka_unit_test(test_keys_of_no_space_stay),
		cmocka_unit_test(test_writes_in_one_space_cost_the_other_nothing),
		cmocka_unit_test(test_a_stretch_that_others_wrote_is_not_read),
		cmocka_unit_test(test_a_silent_site_follows_a_long_log),
		cmocka_unit_test(test_a_hub_goes_on_after_a_restart),
		cmocka_unit_test(test_a_site_comes_while_the_hub_runs),
		cmocka_unit_test(test_a_site_goes_and_comes_back),
		cmocka_unit_test(test_another_engine_s_jump_does_no_harm),
		cmocka_unit_test(test_a_hub_that_was_restored_heals_every_space),
		cmocka_unit_test(
			test_what_is_written_during_a_succession_replaces_no_more_than_it_says),
		cmocka_unit_test(test_the_breaker_counts_the_space_s_own_keys),
		cmocka_unit_test(test_a_long_key_is_held_like_any),
		cmocka_unit_test(test_a_key_of_a_long_resource_is_merged),
		cmocka_unit_test(test_a_twin_that_starts_late_after_a_restore_gets_its_writes_back),
		cmocka_unit_test(test_random_twins_come_to_rest_equal),
		cmocka_unit_test(test_objects_below_another_prefix_travel_by_the_usual_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
