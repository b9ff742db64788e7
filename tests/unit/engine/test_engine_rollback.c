/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_rollback.c - a snapshot that is restored to undo what came after it. */
#include "sync/core/engine/internal.h"
#include "sync/core/rules/gates.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#define KEY(name) "/registry/example.com/widgets/default/" name
#define WIDGET(name, text)                                                                         \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"" name    \
	"\",\"namespace\":\"default\",\"uid\":\"" name "\"},\"spec\":{\"text\":\"" text "\"}}\n"
#define RECEIPT_KEY "/registry/replicasets/kedge-system/shop"
#define RECEIPT(revision) \
	"{\"apiVersion\":\"apps/v1\",\"kind\":\"ReplicaSet\",\"metadata\":{\"annotations\":{" \
	"\"revision\":\"" revision "\"},\"name\":\"shop\",\"namespace\":\"kedge-system\"," \
	"\"uid\":\"shop\"}}\n"

static void save(const struct rig_site *site, char path[512])
{
	char problem[STORE_PROBLEM_BYTES];

	snprintf(path, 512, "%s.snapshot", site->dir);
	if (store_snapshot_save(site->dir, path, problem))
		fail_msg("%s", problem);
}

/* In place of what the site has; without a watermark, as in a folder that is new. */
static void restore(struct rig_site *site, const char *path, bool rolls_back)
{
	const struct restore_how how = {.rolls_back = rolls_back};
	char problem[STORE_PROBLEM_BYTES];

	rig_stop(site);
	rig_remove_folder(site->dir);
	if (store_snapshot_restore(path, site->dir, &how, problem))
		fail_msg("%s", problem);
	remove(path);
	site->watermark_bytes = 0;
	rig_start(site);
}

static void expect(struct rig_site *site, const char *key, const char *value)
{
	const char *found = rig_get(site, key);

	if (value)
		assert_non_null(found);
	if (value)
		assert_string_equal(found, value);
	else
		assert_null(found);
}

/* Site 0 is the hub, 1 is set back, 2 another one; all wrote after the snapshot. */
static void set_back(struct engine_rig *rig, size_t number, bool rolls_back)
{
	char path[512];

	rig_new(rig, 3, true);
	rig_connect(rig, 0, 1);
	rig_connect(rig, 0, 2);
	rig_put(&rig->sites[1], KEY("same"), WIDGET("same", "old"));
	rig_put(&rig->sites[1], KEY("changed"), WIDGET("changed", "old"));
	rig_put(&rig->sites[0], KEY("deleted"), WIDGET("deleted", "old"));
	rig_settle(rig);
	save(&rig->sites[number], path);
	rig_put(&rig->sites[1], KEY("changed"), WIDGET("changed", "new"));
	rig_put(&rig->sites[2], KEY("created"), WIDGET("created", "new"));
	rig_delete(&rig->sites[0], KEY("deleted"));
	rig_settle(rig);
	rig_disconnect(rig, 0, 1);
	rig_disconnect(rig, 0, 2);
	restore(&rig->sites[number], path, rolls_back);
}

static void meet(struct engine_rig *rig)
{
	rig_connect(rig, 0, 1);
	rig_settle(rig);
	rig_connect(rig, 0, 2);
	rig_settle(rig);
	rig_expect_equal(rig);
	rig_expect_equal_vectors(rig);
}

static void expect_old(struct engine_rig *rig)
{
	for (size_t i = 0; i < rig->site_count; i++) {
		expect(&rig->sites[i], KEY("same"), WIDGET("same", "old"));
		expect(&rig->sites[i], KEY("changed"), WIDGET("changed", "old"));
		expect(&rig->sites[i], KEY("deleted"), WIDGET("deleted", "old"));
		expect(&rig->sites[i], KEY("created"), NULL);
	}
}

static void test_by_default_what_came_after_comes_back(void **state)
{
	struct engine_rig rig;

	(void)state;
	set_back(&rig, 1, false);
	meet(&rig);
	for (size_t i = 0; i < rig.site_count; i++) {
		expect(&rig.sites[i], KEY("changed"), WIDGET("changed", "new"));
		expect(&rig.sites[i], KEY("deleted"), NULL);
		expect(&rig.sites[i], KEY("created"), WIDGET("created", "new"));
	}
	rig_free(&rig);
}

static void test_a_rollback_undoes_it_everywhere(void **state)
{
	struct engine_rig rig;

	(void)state;
	for (size_t number = 0; number < 2; number++) {
		set_back(&rig, number, true);
		meet(&rig);
		expect_old(&rig);
		assert_int_equal(rig.sites[number].notices[NOTICE_ROLLBACK], 1);
		assert_int_equal(rig.sites[0].notices[NOTICE_SIBLINGS], 0);
		rig_free(&rig);
	}
}

/* After it the site is like any other: others' writes count, also over a restart. */
static void test_a_rollback_is_done_once(void **state)
{
	struct engine_rig rig;

	(void)state;
	set_back(&rig, 1, true);
	meet(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_put(&rig.sites[2], KEY("changed"), WIDGET("changed", "newest"));
	rig_stop(&rig.sites[1]);
	rig_start(&rig.sites[1]);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	for (size_t i = 0; i < rig.site_count; i++)
		expect(&rig.sites[i], KEY("changed"), WIDGET("changed", "newest"));
	rig_free(&rig);
}

/* What its clients write before it meets anybody is newer than the backup. */
static void test_what_is_written_before_they_meet_stays(void **state)
{
	struct engine_rig rig;

	(void)state;
	set_back(&rig, 1, true);
	rig_put(&rig.sites[1], KEY("changed"), WIDGET("changed", "newest"));
	rig_put(&rig.sites[1], KEY("more"), WIDGET("more", "newest"));
	rig_delete(&rig.sites[1], KEY("deleted"));
	meet(&rig);
	for (size_t i = 0; i < rig.site_count; i++) {
		expect(&rig.sites[i], KEY("changed"), WIDGET("changed", "newest"));
		expect(&rig.sites[i], KEY("more"), WIDGET("more", "newest"));
		expect(&rig.sites[i], KEY("deleted"), NULL);
		expect(&rig.sites[i], KEY("created"), NULL);
	}
	rig_free(&rig);
}

/* What the site's clients had not seen when the backup was taken is not theirs to delete. */
static void test_what_waited_for_a_person_is_not_undone(void **state)
{
	const struct gates gates = {
		.on_reconnect = RECONNECT_HOLD, .breaker_deletes = 1000, .breaker_permille = 1000};
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char path[512];

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(site);
	site->config.ledger.gates = &gates;
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_put(site, KEY("changed"), WIDGET("changed", "old"));
	rig_put(&rig.sites[0], RECEIPT_KEY, RECEIPT("1"));
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_put(&rig.sites[0], KEY("waiting"), WIDGET("waiting", "old"));
	rig_put(&rig.sites[0], RECEIPT_KEY, RECEIPT("2"));
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	expect(site, KEY("waiting"), NULL);
	expect(site, RECEIPT_KEY, RECEIPT("1"));
	save(site, path);
	rig_put(site, KEY("changed"), WIDGET("changed", "new"));
	rig_put(&rig.sites[0], KEY("waiting"), WIDGET("waiting", "new"));
	rig_put(&rig.sites[0], RECEIPT_KEY, RECEIPT("3"));
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	restore(site, path, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	expect(&rig.sites[0], KEY("changed"), WIDGET("changed", "old"));
	expect(&rig.sites[0], KEY("waiting"), WIDGET("waiting", "new"));
	expect(site, KEY("waiting"), NULL);
	/* The newer receipt would claim deliveries that the rollback has undone. */
	expect(&rig.sites[0], RECEIPT_KEY, RECEIPT("1"));
	rig_free(&rig);
}

/* The link breaks after each number of steps, and the site is started anew: it begins again. */
static void test_a_rollback_that_breaks_off_begins_anew(void **state)
{
	struct engine_rig rig;

	(void)state;
	for (size_t steps = 1; steps <= 12; steps++) {
		set_back(&rig, 1, true);
		rig.is_slow = true;
		rig_connect(&rig, 0, 1);
		for (size_t i = 0; i < steps; i++)
			rig_step(&rig);
		rig_disconnect(&rig, 0, 1);
		rig.is_slow = false;
		rig_put(&rig.sites[1], KEY("other"), WIDGET("other", "-")); /* its store turns */
		rig_stop(&rig.sites[1]);
		rig_start(&rig.sites[1]);
		meet(&rig);
		expect_old(&rig);
		rig_free(&rig);
	}
}

static enum message_kind kind_of(struct bytes bytes)
{
	struct message message;
	struct arena arena;
	enum message_kind kind;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	kind = message.kind;
	message_fini(&message);
	arena_fini(&arena);
	return kind;
}

static void fail_next_commit_of_reveal(struct rig_site *site)
{
	site->refused = site->engine->reveal && site->engine->running;
}

/* The second commit of the rollback fails.  The hub receives nothing of the first one. */
static void test_nobody_hears_of_half_a_rollback(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];

	(void)state;
	for (int restarts = 0; restarts < 2; restarts++) {
		set_back(&rig, 1, true);
		site->engine->config.reveal_keys = 1;
		site->beside = fail_next_commit_of_reveal;
		rig_connect(&rig, 0, 1);
		while (rig_step(&rig))
			;
		site->beside = NULL;
		assert_int_equal(rig_count_staged(site), 2);
		expect(&rig.sites[0], KEY("changed"), WIDGET("changed", "new"));
		expect(&rig.sites[0], KEY("created"), WIDGET("created", "new"));
		expect(&rig.sites[0], KEY("deleted"), NULL);
		assert_int_equal(rig.sites[0].notices[NOTICE_SIBLINGS], 0);
		rig_disconnect(&rig, 0, 1);
		if (restarts) {
			rig_stop(site);
			rig_start(site);
		}
		meet(&rig);
		expect_old(&rig);
		rig_free(&rig);
	}
}

#define EVENT "/registry/events/default/e"

/* Site 0 has an event when its state is pinned: a window brings it while keys are compared. */
static bool write_an_event(struct rig_link *link, struct bytes message)
{
	if (link->to->number != 1 || kind_of(message) != MESSAGE_SESSION_OPENED)
		return false;
	link->from->rig->spy = NULL;
	rig_put(link->from, EVENT, "-");
	return false;
}

static int64_t version_of(struct rig_site *site, const char *key)
{
	struct range_op range = {.key = bytes_of_string(key)};
	struct range_result result;
	struct arena arena;
	int64_t version;

	arena_init(&arena, MIB);
	assert_int_equal(store_range(site->reader, &range, &arena, &result), ERR_OK);
	assert_int_equal(result.kv_count, 1);
	version = result.kvs[0].version;
	arena_fini(&arena);
	return version;
}

static void test_events_that_come_meanwhile_are_not_written_anew(void **state)
{
	struct engine_rig rig;
	char path[512];

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[1], KEY("changed"), WIDGET("changed", "old"));
	rig_settle(&rig);
	save(&rig.sites[1], path);
	rig_put(&rig.sites[0], KEY("changed"), WIDGET("changed", "new"));
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	restore(&rig.sites[1], path, true);
	rig.spy = write_an_event;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_null(rig.spy);
	rig_expect_equal(&rig);
	expect(&rig.sites[0], KEY("changed"), WIDGET("changed", "old"));
	assert_int_equal(version_of(&rig.sites[1], EVENT), 1);
	rig_free(&rig);
}

/* A hub's store has an engine for each site: each undoes what its own site has.  A site that is
 * added after the restore has nothing to undo. */
static void test_a_hub_rolls_back_the_sites_that_it_had(void **state)
{
	const struct restore_how how = {.rolls_back = true};
	char problem[STORE_PROBLEM_BYTES], path[512];
	struct engine_rig rig;

	(void)state;
	rig_new_twin(&rig, 3, 2);
	for (size_t i = 0; i < 2; i++) {
		rig_connect(&rig, i, i + 3);
		rig_put(&rig.sites[i], KEY("changed"), WIDGET("changed", "old"));
	}
	rig_settle(&rig);
	snprintf(path, sizeof(path), "%s.snapshot", rig.hub.dir);
	assert_int_equal(store_snapshot_save(rig.hub.dir, path, problem), ERR_OK);
	for (size_t i = 0; i < 2; i++) {
		rig_put(&rig.sites[i], KEY("changed"), WIDGET("changed", "new"));
		rig_put(&rig.sites[i], KEY("created"), WIDGET("created", "new"));
	}
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++)
		rig_disconnect(&rig, i, i + 3);
	rig_hub_stop(&rig);
	rig_remove_folder(rig.hub.dir);
	assert_int_equal(store_snapshot_restore(path, rig.hub.dir, &how, problem), ERR_OK);
	remove(path);
	for (size_t i = 3; i < 6; i++)
		rig.sites[i].watermark_bytes = 0;
	rig_hub_start(&rig);
	rig_start(&rig.sites[5]);
	rig_new_dir(&rig.sites[2]);
	rig_start(&rig.sites[2]);
	rig_put(&rig.sites[2], KEY("created"), WIDGET("created", "new"));
	for (size_t i = 0; i < 3; i++)
		rig_connect(&rig, i, i + 3);
	rig_settle(&rig);
	for (size_t i = 0; i < 3; i++)
		rig_expect_same(&rig.sites[i], &rig.sites[i + 3]);
	for (size_t i = 0; i < 2; i++) {
		expect(&rig.sites[i], KEY("changed"), WIDGET("changed", "old"));
		expect(&rig.sites[i], KEY("created"), NULL);
	}
	expect(&rig.sites[5], KEY("created"), WIDGET("created", "new"));
	rig_free(&rig);
}

/* A lone server that was restored so, and joins later, undoes nobody's work. */
static void test_who_had_no_peer_before_the_restore_undoes_nothing(void **state)
{
	const struct restore_how how = {.rolls_back = true};
	char problem[STORE_PROBLEM_BYTES], path[512];
	struct engine_rig rig;
	struct store_config config = {.no_fsync = true, .clock = &clock_system};
	struct store *store;

	(void)state;
	rig_new(&rig, 2, true);
	rig_put(&rig.sites[0], KEY("created"), WIDGET("created", "new"));
	rig_stop(&rig.sites[1]);
	rig_remove_folder(rig.sites[1].dir);
	config.data_dir = rig.sites[1].dir;
	assert_int_equal(mkdir(rig.sites[1].dir, 0700), 0);
	assert_int_equal(store_open(&config, &store, problem), ERR_OK);
	save(&rig.sites[1], path);
	store_close(store);
	rig_remove_folder(rig.sites[1].dir);
	assert_int_equal(store_snapshot_restore(path, rig.sites[1].dir, &how, problem), ERR_OK);
	remove(path);
	for (int i = 0; i < 2; i++) {
		rig.sites[1].watermark_bytes = i ? rig.sites[1].watermark_bytes : 0;
		rig_start(&rig.sites[1]);
		rig_connect(&rig, 0, 1);
		rig_settle(&rig);
		expect(&rig.sites[0], KEY("created"), WIDGET("created", "new"));
		expect(&rig.sites[1], KEY("created"), WIDGET("created", "new"));
		rig_disconnect(&rig, 0, 1);
		rig_stop(&rig.sites[1]);
	}
	rig_free(&rig);
}

/* --- nobody asked for it ---------------------------------------------------------------------- */

static void copy_database(const char *from, const char *to)
{
	char *command;

	assert_true(asprintf(&command, "cp %s/" STORE_DB_NAME " %s", from, to) > 0);
	assert_int_equal(system(command), 0);
	free(command);
}

/* An older copy of the database in place of a site's, in a file that is still the same one to its
 * disk, so that the watermark knows of nothing.  The store notices, and the site takes back what it
 * had given away. */
static void test_an_older_copy_in_place_of_the_database_is_healed(void **state)
{
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1];
	char folder[sizeof(site->dir) + 8];

	(void)state;
	rig_new(&rig, 2, true);
	snprintf(folder, sizeof(folder), "%s.saved", site->dir);
	rig_connect(&rig, 0, 1);
	rig_put(site, KEY("same"), WIDGET("same", "old"));
	rig_put(site, KEY("changed"), WIDGET("changed", "old"));
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_copy_folder(site->dir, folder);
	rig_start(site);
	rig_connect(&rig, 0, 1);
	rig_put(site, KEY("changed"), WIDGET("changed", "new"));
	rig_put(site, KEY("created"), WIDGET("created", "new"));
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	copy_database(folder, site->dir);
	rig_start(site);
	expect(site, KEY("created"), NULL);
	rig_put(site, KEY("later"), WIDGET("later", "new"));
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	for (size_t i = 0; i < rig.site_count; i++) {
		expect(&rig.sites[i], KEY("same"), WIDGET("same", "old"));
		expect(&rig.sites[i], KEY("changed"), WIDGET("changed", "new"));
		expect(&rig.sites[i], KEY("created"), WIDGET("created", "new"));
		expect(&rig.sites[i], KEY("later"), WIDGET("later", "new"));
	}
	rig_expect_equal(&rig);
	assert_true(site->notices[NOTICE_INCARNATION] > 0);
	rig_disconnect(&rig, 0, 1);
	memset(site->notices, 0, sizeof(site->notices));
	rig_stop(site);
	rig_start(site);
	assert_int_equal(site->notices[NOTICE_INCARNATION], 0);
	rig_free(&rig);
	rig_remove_folder(folder);
}

/* The same at a hub, whose store has an engine for each site. */
static void test_a_hub_whose_database_is_older_is_healed_for_all_sites(void **state)
{
	struct engine_rig rig;
	char folder[sizeof(rig.hub.dir) + 8];

	(void)state;
	rig_new_twin(&rig, 2, 2);
	snprintf(folder, sizeof(folder), "%s.saved", rig.hub.dir);
	for (size_t i = 0; i < 2; i++) {
		rig_connect(&rig, i, i + 2);
		rig_put(&rig.sites[i], KEY("changed"), WIDGET("changed", "old"));
	}
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++)
		rig_disconnect(&rig, i, i + 2);
	rig_hub_stop(&rig);
	rig_copy_folder(rig.hub.dir, folder);
	rig_hub_start(&rig);
	for (size_t i = 0; i < 2; i++) {
		rig_connect(&rig, i, i + 2);
		rig_put(&rig.sites[i], KEY("changed"), WIDGET("changed", "new"));
		rig_put(&rig.sites[i + 2], KEY("created"), WIDGET("created", "new"));
	}
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++)
		rig_disconnect(&rig, i, i + 2);
	rig_hub_stop(&rig);
	copy_database(folder, rig.hub.dir);
	rig_hub_start(&rig);
	for (size_t i = 0; i < 2; i++)
		rig_connect(&rig, i, i + 2);
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++) {
		rig_expect_same(&rig.sites[i], &rig.sites[i + 2]);
		expect(&rig.sites[i + 2], KEY("changed"), WIDGET("changed", "new"));
		expect(&rig.sites[i + 2], KEY("created"), WIDGET("created", "new"));
	}
	rig_free(&rig);
	rig_remove_folder(folder);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_by_default_what_came_after_comes_back),
		cmocka_unit_test(test_a_rollback_undoes_it_everywhere),
		cmocka_unit_test(test_a_rollback_is_done_once),
		cmocka_unit_test(test_what_is_written_before_they_meet_stays),
		cmocka_unit_test(test_what_waited_for_a_person_is_not_undone),
		cmocka_unit_test(test_a_rollback_that_breaks_off_begins_anew),
		cmocka_unit_test(test_nobody_hears_of_half_a_rollback),
		cmocka_unit_test(test_events_that_come_meanwhile_are_not_written_anew),
		cmocka_unit_test(test_a_hub_rolls_back_the_sites_that_it_had),
		cmocka_unit_test(test_who_had_no_peer_before_the_restore_undoes_nothing),
		cmocka_unit_test(test_an_older_copy_in_place_of_the_database_is_healed),
		cmocka_unit_test(test_a_hub_whose_database_is_older_is_healed_for_all_sites),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
