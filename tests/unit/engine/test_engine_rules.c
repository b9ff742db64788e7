/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_rules.c - what travels, and what a change of that does to what is there. */
#include "sync/core/engine/internal.h"
#include "sync/core/rules/gates.h"
#include "tests/unit/engine/engine_rig.h"
#include "tests/unit/sync/random.h"

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define BLOB "/registry/example.com/blobs/default/b"
#define OTHER "/registry/configmaps/default/c"

static struct rules *rules_of(const char *text)
{
	char problem[RULES_PROBLEM_BYTES] = "";
	struct rules *rules;

	if (rules_parse(bytes_of_string(text), &rules, problem))
		fail_msg("%s", problem);
	return rules;
}

static const char never[] = "rules:\n  - {key: example.com/blobs, flow: never}\n";
static const char never_there[] = "namespaces:\n  - {namespace: default, flow: never}\n";

static const char clouds[] =
	"rules:\n  - {key: example.com/blobs, identity: cloud, winners: {\"*\": cloud}}\n";

static void compare(struct engine_rig *rig)
{
	engine_compare(rig->sites[0].engine, rig->links[0].peer);
	engine_compare(rig->sites[1].engine, rig->links[1].peer);
	rig_settle(rig);
}

static void test_what_only_the_hub_keeps_local_is_not_deleted_at_the_site(void **state)
{
	struct rules *rules = rules_of(never);
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[1], BLOB, "of the site");
	rig_settle(&rig);
	assert_int_equal(engine_set_rules(rig.sites[0].engine, rules), ERR_OK);
	rig_settle(&rig);
	rig_delete(&rig.sites[0], BLOB);
	compare(&rig);
	assert_non_null(rig_get(&rig.sites[1], BLOB));
	rig_free(&rig);
	rules_free(rules);
}

/* --- keys that begin to travel ---------------------------------------------------------------- */

/* The other site's vector counts the revision at which it was written. */
static void test_what_begins_to_travel_is_not_taken_for_deleted(void **state)
{
	struct rules *narrow = rules_of(never);
	struct engine_rig rig;

	(void)state;
	for (unsigned first = 0; first < 3; first++) {
		rig_new(&rig, 2, true);
		for (unsigned i = 0; i < 2; i++)
			assert_int_equal(engine_set_rules(rig.sites[i].engine, narrow), ERR_OK);
		rig_connect(&rig, 0, 1);
		rig_settle(&rig);
		rig_put(&rig.sites[0], BLOB, "kept");
		rig_put(&rig.sites[0], OTHER, "other");
		rig_settle(&rig);
		assert_null(rig_get(&rig.sites[1], BLOB));
		if (first < 2) {
			engine_set_rules(rig.sites[first].engine, rig.rules);
			rig_settle(&rig);
			engine_set_rules(rig.sites[!first].engine, rig.rules);
		} else { /* while they are down */
			rig_disconnect(&rig, 0, 1);
			for (unsigned i = 0; i < 2; i++) {
				rig_stop(&rig.sites[i]);
				rig_start(&rig.sites[i]);
			}
			rig.link_count = 0;
			rig_connect(&rig, 0, 1);
		}
		rig_settle(&rig);
		compare(&rig);
		assert_string_equal(rig_get(&rig.sites[0], BLOB), "kept");
		assert_string_equal(rig_get(&rig.sites[1], BLOB), "kept");
		rig_free(&rig);
	}
	rules_free(narrow);
}

/* Both have one of their own, and both stay to choose from. */
static void test_both_sides_values_are_there_when_they_begin_to_travel(void **state)
{
	struct rules *narrow = rules_of(never), *cloud = rules_of(clouds);
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(engine_set_rules(rig.sites[i].engine, narrow), ERR_OK);
		rig_put(&rig.sites[i], BLOB, i ? "of the site" : "of the hub");
	}
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig.link_count = 0;
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, rig.rules), ERR_OK);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	compare(&rig);
	rig_expect_equal(&rig);
	assert_string_equal(rig_get(&rig.sites[0], BLOB), "of the site");
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, cloud), ERR_OK);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_string_equal(rig_get(&rig.sites[0], BLOB), "of the hub");
	rig_free(&rig);
	rules_free(narrow);
	rules_free(cloud);
}

/* The server ends in the middle of a change of the rules, and starts with the old ones. */
static void test_an_interrupted_change_of_rules_is_undone(void **state)
{
	struct rules *cloud = rules_of(clouds);
	struct engine_rig rig;

	(void)state;
	for (unsigned last_op = 1; last_op <= 4; last_op++) {
		struct rig_site *site = &rig.sites[1];

		rig_new(&rig, 2, true);
		for (unsigned i = 0; i < 2; i++)
			rig_put(&rig.sites[i], BLOB, i ? "of the site" : "of the hub");
		rig_connect(&rig, 0, 1);
		rig_settle(&rig);
		rig_disconnect(&rig, 0, 1);
		site->takes_back = last_op;
		assert_int_equal(engine_set_rules(site->engine, cloud), ERR_OK);
		rig_step(&rig);
		rig_stop(site);
		site->takes_back = 0;
		rig_start(site);
		rig_settle(&rig);
		assert_string_equal(rig_get(site, BLOB), "of the site");
		rig_free(&rig);
	}
	rules_free(cloud);
}

/* The site's own value is shown; by other rules it would be the hub's, which may not write there.
 */
static void test_other_rules_show_nothing_that_others_may_not_write(void **state)
{
	struct rules *cloud = rules_of(clouds);
	struct gates gates = {.limits_writes = true};
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_stop(&rig.sites[1]);
	rig.sites[1].config.ledger.gates = &gates;
	rig_start(&rig.sites[1]);
	for (unsigned i = 0; i < 2; i++)
		rig_put(&rig.sites[i], BLOB, i ? "of the site" : "of the hub");
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[1], BLOB), "of the site");
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, cloud), ERR_OK);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], BLOB), "of the hub");
	assert_string_equal(rig_get(&rig.sites[1], BLOB), "of the site");
	rig_free(&rig);
	rules_free(cloud);
}

#define WIDGET(text)                                                                               \
	"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{\"name\":\"w\","     \
	"\"namespace\":\"default\",\"uid\":\"u\"},\"spec\":{\"text\":\"" text "\"}}\n"

/* Site 1 holds what the hub wrote.  Its copy, which has no gates, changes a part of it: to site 1
 * that is news of its own, in an object that it was never to show. */
static void test_a_copys_write_does_not_show_what_is_held(void **state)
{
	struct rules *cloud = rules_of(clouds);
	struct gates gates = {.limits_writes = true};
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[1], *copy = &rig.sites[2];

	(void)state;
	rig_new(&rig, 3, false);
	rig_stop(site);
	site->config.ledger.gates = &gates;
	rig_start(site);
	rig_put(&rig.sites[0], BLOB, WIDGET("of the hub"));
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_null(rig_get(site, BLOB));
	rig_disconnect(&rig, 0, 1);
	rig_stop(site);
	rig_stop(copy);
	rig_copy_folder(site->dir, copy->dir);
	copy->watermark_bytes = 0;
	rig_start(site);
	rig_start(copy);
	assert_int_equal(engine_set_rules(copy->engine, cloud), ERR_OK);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	assert_string_equal(rig_get(copy, BLOB), WIDGET("of the hub"));
	rig_put(copy, BLOB, WIDGET("of the copy"));
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], BLOB), WIDGET("of the copy"));
	rig_disconnect(&rig, 0, 2);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_null(rig_get(site, BLOB));
	rig_free(&rig);
	rules_free(cloud);
}

/* A client writes the key when the writer knows the new rules and the key has no new dot yet; the
 * same after a start with other rules. */
static void test_a_write_while_a_key_begins_to_travel_is_not_lost(void **state)
{
	struct rules *narrow = rules_of(never);
	struct engine_rig rig;

	(void)state;
	for (unsigned down = 0; down < 2; down++) {
		rig_new(&rig, 2, true);
		for (unsigned i = 0; i < 2; i++)
			assert_int_equal(engine_set_rules(rig.sites[i].engine, narrow), ERR_OK);
		rig_connect(&rig, 0, 1);
		rig_settle(&rig);
		rig_put(&rig.sites[0], BLOB, "before");
		rig_put(&rig.sites[0], OTHER, "other");
		rig_settle(&rig);
		assert_int_equal(engine_set_rules(rig.sites[1].engine, rig.rules), ERR_OK);
		rig_settle(&rig);
		if (down) {
			rig_disconnect(&rig, 0, 1);
			rig.link_count = 0;
			rig_stop(&rig.sites[0]);
			rig_open_engine(&rig.sites[0]);
			assert_int_equal(engine_start(rig.sites[0].engine), ERR_OK);
		} else {
			assert_int_equal(engine_set_rules(rig.sites[0].engine, rig.rules), ERR_OK);
		}
		rig_put(&rig.sites[0], BLOB, "after");
		if (down)
			rig_connect(&rig, 0, 1);
		rig_settle(&rig);
		compare(&rig);
		assert_non_null(rig_get(&rig.sites[0], BLOB));
		assert_string_equal(rig_get(&rig.sites[0], BLOB), "after");
		assert_non_null(rig_get(&rig.sites[1], BLOB));
		assert_string_equal(rig_get(&rig.sites[1], BLOB), "after");
		rig_free(&rig);
	}
	rules_free(narrow);
}

/* Nobody deletes anything, so nothing may be gone, whoever had which rules when. */
static void run_random_rules(struct rules *narrow)
{
	bool written[4] = {false};
	struct engine_rig rig;
	char key[64], text[32];
	bool up = false;

	rig_new(&rig, 2, true);
	for (unsigned step = 0; step < 16; step++) {
		struct rig_site *site = &rig.sites[random_below(2)];
		unsigned number = random_below(4);

		switch (random_below(8)) {
		case 0:
			assert_int_equal(engine_set_rules(site->engine,
							  random_below(2) ? narrow : rig.rules),
					 ERR_OK);
			break;
		case 1:
			rig_settle(&rig);
			break;
		case 2:
			if (up)
				rig_disconnect(&rig, 0, 1);
			rig.link_count = 0;
			if (!up)
				rig_connect(&rig, 0, 1);
			up = !up;
			break;
		case 3:
			if (up)
				compare(&rig);
			break;
		case 4:
			rig_put(site, OTHER, "other");
			break;
		default:
			snprintf(key, sizeof(key), BLOB "%u", number);
			snprintf(text, sizeof(text), "%u at %zu", step, site->number);
			rig_put(site, key, text);
			written[number] = true;
		}
	}
	if (!up)
		rig_connect(&rig, 0, 1);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, rig.rules), ERR_OK);
	rig_settle(&rig);
	compare(&rig);
	rig_expect_equal(&rig);
	for (unsigned number = 0; number < 4; number++) {
		snprintf(key, sizeof(key), BLOB "%u", number);
		assert_int_equal(rig_get(&rig.sites[0], key) != NULL, written[number]);
	}
	rig_free(&rig);
}

static void test_random_changes_of_rules_lose_no_key(void **state)
{
	struct rules *narrow[] = {rules_of(never), rules_of(never_there)};

	(void)state;
	random_start("rules");
	for (unsigned i = 0; i < random_runs(50); i++)
		run_random_rules(narrow[i % 2]);
	for (unsigned i = 0; i < 2; i++)
		rules_free(narrow[i]);
}

/* --- what never leaves its side -------------------------------------------------------------- */

static bool has_text(const char *path, const char *text)
{
	struct bytes wanted = bytes_of_string(text);
	FILE *file = fopen(path, "rb");
	struct buffer buffer = BUFFER_INIT(64 * MIB);
	uint8_t part[4096];
	size_t size;
	bool has;

	assert_non_null(file);
	while ((size = fread(part, 1, sizeof(part), file)) > 0)
		assert_true(buffer_append(&buffer, bytes_of(part, size)));
	fclose(file);
	has = memmem(buffer_bytes(&buffer).data, buffer_bytes(&buffer).size, wanted.data,
		     wanted.size) != NULL;
	buffer_fini(&buffer);
	return has;
}

/* Shown or not. */
static bool is_on_disk(const struct rig_site *site, const char *text)
{
	struct dirent *entry;
	DIR *folder = opendir(site->dir);
	bool found = false;
	char path[600];

	assert_non_null(folder);
	while ((entry = readdir(folder)) != NULL) {
		snprintf(path, sizeof(path), "%s/%s", site->dir, entry->d_name);
		if (entry->d_type == DT_REG)
			found |= has_text(path, text);
	}
	closedir(folder);
	return found;
}

/* By a row, and by what is said of a namespace.  What the hub has had before stays as it is there,
 * and no later value of it comes. */
static void test_what_never_travels_is_not_on_the_hubs_disk(void **state)
{
	static const char *const texts[] = {never, never_there};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct rules *rules = rules_of(texts[i]);
		struct engine_rig rig;

		rig_new(&rig, 2, true);
		rig_connect(&rig, 0, 1);
		rig_put(&rig.sites[1], BLOB, "from before");
		rig_settle(&rig);
		assert_true(is_on_disk(&rig.sites[0], "from before"));
		for (size_t j = 0; j < 2; j++)
			assert_int_equal(engine_set_rules(rig.sites[j].engine, rules), ERR_OK);
		rig_settle(&rig);
		rig_put(&rig.sites[1], BLOB, "a secret");
		rig_put(&rig.sites[1], BLOB "2", "another one");
		rig_settle(&rig);
		compare(&rig);
		for (size_t j = 0; j < 2; j++) { /* that is no reason for an alarm */
			struct peer_status status;

			engine_peer_status(rig.links[j].peer, &status);
			assert_true(status.check.count > 0 && status.check.is_equal);
		}
		assert_false(is_on_disk(&rig.sites[0], "another one"));
		assert_false(is_on_disk(&rig.sites[0], "a secret"));
		assert_string_equal(rig_get(&rig.sites[0], BLOB), "from before");
		assert_string_equal(rig_get(&rig.sites[1], BLOB), "a secret");
		rig_free(&rig);
		rules_free(rules);
	}
}

/* As a release does that heeds a namespace's flow only where things arrive. */
static void test_what_comes_all_the_same_is_shown_when_the_rules_let_it(void **state)
{
	struct rules *rules = rules_of(never_there);
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	assert_int_equal(engine_set_rules(rig.sites[0].engine, rules), ERR_OK);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[1], BLOB, "of the site");
	rig_put(&rig.sites[0], BLOB "2", "of the hub");
	rig_settle(&rig);
	compare(&rig);
	assert_null(rig_get(&rig.sites[0], BLOB));
	assert_null(rig_get(&rig.sites[1], BLOB "2"));
	assert_int_equal(engine_set_rules(rig.sites[0].engine, rig.rules), ERR_OK);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], BLOB), "of the site");
	assert_string_equal(rig_get(&rig.sites[1], BLOB "2"), "of the hub");
	rig_free(&rig);
	rules_free(rules);
}

/* --- directions ------------------------------------------------------------------------------- */

#define EVENT "/registry/events/default/e"

static void test_what_only_goes_up_is_not_shown_below(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 3, true);
	rig_connect(&rig, 0, 1);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	rig_put(&rig.sites[1], EVENT, "of the site");
	rig_put(&rig.sites[0], EVENT "2", "of the hub");
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], EVENT), "of the site");
	assert_null(rig_get(&rig.sites[2], EVENT));
	assert_null(rig_get(&rig.sites[1], EVENT "2"));
	rig_put(&rig.sites[0], EVENT, "changed at the hub");
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[1], EVENT), "of the site");
	rig_delete(&rig.sites[0], EVENT);
	rig_settle(&rig);
	compare(&rig);
	assert_string_equal(rig_get(&rig.sites[1], EVENT), "of the site");
	assert_null(rig_get(&rig.sites[0], EVENT));
	rig_put(&rig.sites[1], EVENT, "once more");
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], EVENT), "once more");
	assert_null(rig_get(&rig.sites[2], EVENT));
	rig_free(&rig);
}

static void test_what_only_goes_down_is_not_shown_above(void **state)
{
	struct rules *down = rules_of("rules:\n  - {key: example.com/blobs, flow: down}\n");
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, down), ERR_OK);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[0], BLOB, "of the hub");
	rig_settle(&rig);
	rig_put(&rig.sites[1], BLOB, "of the site");
	rig_put(&rig.sites[1], BLOB "2", "of the site");
	rig_settle(&rig);
	compare(&rig);
	assert_string_equal(rig_get(&rig.sites[0], BLOB), "of the hub");
	assert_null(rig_get(&rig.sites[0], BLOB "2"));
	rig_free(&rig);
	rules_free(down);
}

/* Other rules show it, and the same rules once more do not. */
static void test_what_came_the_wrong_way_stays_held_until_the_rules_let_it(void **state)
{
	struct rules *both = rules_of("rules:\n  - {key: events, flow: both}\n");
	struct rules *other = rules_of("rules:\n  - {key: configmaps, existence: update-wins}\n");
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[0], EVENT, "of the hub");
	rig_settle(&rig);
	assert_int_equal(engine_set_rules(rig.sites[1].engine, other), ERR_OK);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[1], EVENT));
	assert_int_equal(engine_set_rules(rig.sites[1].engine, both), ERR_OK);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[1], EVENT), "of the hub");
	rig_free(&rig);
	rules_free(both);
	rules_free(other);
}

/* One side's file says where its apiserver has its objects, the other side's does not. */
static void test_what_is_below_another_registry_is_held_and_not_taken_for_deleted(void **state)
{
	static const char *const keys[] = {"/k0s/configmaps/shop/a", "/k0s/events/shop/e"};
	struct rules *k0s = rules_of("registry: /k0s\nrules:\n  - {key: events, flow: both}\n");
	struct rules *usual = rules_of("rules:\n  - {key: events, flow: both}\n");
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	for (size_t i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, i ? k0s : usual), ERR_OK);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	for (size_t i = 0; i < 2; i++)
		rig_put(&rig.sites[1], keys[i], "of the site");
	rig_settle(&rig);
	for (size_t round = 0; round < 3; round++) {
		for (size_t i = 0; i < rig.link_count; i++)
			engine_compare(rig.links[i].from->engine, rig.links[i].peer);
		rig_settle(&rig);
		for (size_t i = 0; i < 2; i++) {
			assert_non_null(rig_get(&rig.sites[1], keys[i]));
			assert_true(!rig_get(&rig.sites[0], keys[i]) == (round < 1));
		}
		assert_int_equal(engine_set_rules(rig.sites[0].engine, k0s), ERR_OK);
		rig_settle(&rig);
	}
	rig_free(&rig);
	rules_free(k0s);
	rules_free(usual);
}

static void copy_dir(const char *from, const char *to)
{
	char command[1000];

	snprintf(command, sizeof(command), "rm -rf %s && cp -a %s %s", to, from, to);
	assert_int_equal(system(command), 0);
}

/* It is told what it lost, though from the hub. */
static void test_a_restored_site_is_told_its_own(void **state)
{
	struct engine_rig rig;
	char backup[300];

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[1], EVENT, "before");
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(&rig.sites[1]);
	snprintf(backup, sizeof(backup), "%s.backup", rig.sites[1].dir);
	copy_dir(rig.sites[1].dir, backup);
	rig_start(&rig.sites[1]);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[1], EVENT, "after");
	rig_put(&rig.sites[1], EVENT "2", "after");
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_stop(&rig.sites[1]);
	copy_dir(backup, rig.sites[1].dir);
	rig_start(&rig.sites[1]);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[1], EVENT "2"), "after");
	assert_string_equal(rig_get(&rig.sites[1], EVENT), "after");
	copy_dir("/dev/null", backup);
	assert_int_equal(remove(backup), 0);
	rig_free(&rig);
}

static const char secret[] = "{\"apiVersion\":\"v1\",\"data\":{\"token\":\"%s\"},\"kind\":"
			     "\"Secret\",\"metadata\":{\"name\":\"s\",\"namespace\":\"default\","
			     "\"uid\":\"u\"},\"type\":\"%s\"}\n";

static void put_secret(struct rig_site *site, const char *key, const char *token, const char *type)
{
	char text[1024];

	snprintf(text, sizeof(text), secret, token, type);
	rig_put(site, key, text);
}

#define SECRET "/registry/secrets/default/s"

static void test_excepted_types_are_not_shown_elsewhere(void **state)
{
	struct rules *rules = rules_of("rules:\n  - {key: secrets, except-types: "
				       "[kubernetes.io/service-account-token]}\n");
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	for (unsigned i = 0; i < 2; i++)
		assert_int_equal(engine_set_rules(rig.sites[i].engine, rules), ERR_OK);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	put_secret(&rig.sites[1], SECRET, "a", "Opaque");
	put_secret(&rig.sites[1], SECRET "2", "b", "kubernetes.io/service-account-token");
	rig_settle(&rig);
	assert_non_null(rig_get(&rig.sites[0], SECRET));
	assert_null(rig_get(&rig.sites[0], SECRET "2"));
	put_secret(&rig.sites[0], SECRET "2", "c", "kubernetes.io/service-account-token");
	rig_settle(&rig);
	compare(&rig);
	assert_non_null(strstr(rig_get(&rig.sites[0], SECRET "2"), "\"c\""));
	assert_non_null(strstr(rig_get(&rig.sites[1], SECRET "2"), "\"b\""));
	rig_free(&rig);
	rules_free(rules);
}

/* --- what travels seldom ---------------------------------------------------------------------- */

#define LEASE "/registry/leases/kube-node-lease/n"

static void pass_second(struct engine_rig *rig)
{
	rig->now_ms += 1000;
	for (size_t i = 0; i < rig->site_count; i++)
		engine_tick(rig->sites[i].engine);
	while (rig_step(rig))
		;
}

static void test_heartbeats_alone_travel_every_ten_seconds(void **state)
{
	struct peer_status before, now, after;
	struct engine_rig rig;
	char text[32];
	int evens = 0;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[1], OTHER, "first"); /* with the whole vector */
	rig_settle(&rig);
	engine_peer_status(rig.links[1].peer, &before);
	for (int second = 1; second <= 60; second++) {
		snprintf(text, sizeof(text), "%d", second);
		rig_put(&rig.sites[1], LEASE, text);
		rig_put(&rig.sites[1], LEASE "2", text);
		pass_second(&rig);
		engine_peer_status(rig.links[1].peer, &now);
		evens += now.is_even && !now.lag_revisions;
	}
	assert_in_range(evens, 50, 60); /* what may wait is no lag */
	engine_peer_status(rig.links[1].peer, &after);
	assert_in_range(after.windows_sent - before.windows_sent, 5, 7);
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[0], LEASE), "60");
	assert_string_equal(rig_get(&rig.sites[0], LEASE "2"), "60");
	rig_free(&rig);
}

static void assert_both_in_sync(struct engine_rig *rig)
{
	for (int link = 0; link < 2; link++) {
		struct peer_status status;

		engine_peer_status(rig->links[link].peer, &status);
		assert_true(status.is_even);
		assert_int_equal(status.lag_revisions, 0);
	}
}

static void begin_with_waiting_heartbeat(struct engine_rig *rig)
{
	rig_new(rig, 2, true);
	rig_connect(rig, 0, 1);
	rig_settle(rig);
	rig_put(&rig->sites[1], OTHER, "first"); /* with the whole vector */
	rig_settle(rig);
	rig_put(&rig->sites[1], LEASE, "beat");
	pass_second(rig);
}

/* Returns the number of windows that come back while a key is written every 10 s for 2 minutes. */
static uint64_t count_echoes(const char *key, bool is_mirror)
{
	struct peer_status before, after;
	struct engine_rig rig;
	char text[32];

	rig_new(&rig, 2, true);
	rig.sites[0].engine->config.one_change = is_mirror;
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[1], OTHER, "first");
	rig_settle(&rig);
	engine_peer_status(rig.links[0].peer, &before);
	for (int write = 0; write < 12; write++) {
		snprintf(text, sizeof(text), "%d", write);
		rig.now_ms += 9000;
		rig_put(&rig.sites[1], key, text);
		pass_second(&rig);
		assert_string_equal(rig_get(&rig.sites[0], key), text);
		assert_both_in_sync(&rig);
	}
	engine_peer_status(rig.links[0].peer, &after);
	rig_expect_equal_vectors(&rig);
	rig_free(&rig);
	return after.windows_sent - before.windows_sent;
}

static void test_heartbeats_are_echoed_once_a_minute(void **state)
{
	(void)state;
	assert_int_equal(count_echoes(LEASE, false), 2);
	assert_int_equal(count_echoes(LEASE, true), 12);
	assert_int_equal(count_echoes(OTHER, false), 12);
}

static void test_a_write_that_never_replicates_is_no_lag(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin_with_waiting_heartbeat(&rig);
	rig_put(&rig.sites[1], "/registry/masterleases/one", "renewed");
	pass_second(&rig);
	assert_null(rig_get(&rig.sites[0], LEASE));
	assert_both_in_sync(&rig);
	rig_free(&rig);
}

static void test_an_acknowledgment_does_not_announce_a_waiting_heartbeat(void **state)
{
	struct engine_rig rig;

	(void)state;
	begin_with_waiting_heartbeat(&rig);
	rig_put(&rig.sites[0], OTHER, "second");
	pass_second(&rig);
	assert_string_equal(rig_get(&rig.sites[1], OTHER), "second");
	assert_null(rig_get(&rig.sites[0], LEASE));
	assert_both_in_sync(&rig);
	for (int second = 0; second < 10; second++)
		pass_second(&rig);
	assert_string_equal(rig_get(&rig.sites[0], LEASE), "beat");
	assert_both_in_sync(&rig);
	rig_free(&rig);
}

static void test_another_key_takes_heartbeats_along(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[1], OTHER, "first"); /* with the whole vector */
	rig_settle(&rig);
	rig_put(&rig.sites[1], LEASE, "beat");
	pass_second(&rig);
	assert_null(rig_get(&rig.sites[0], LEASE));
	rig_put(&rig.sites[1], OTHER, "second");
	while (rig_step(&rig))
		;
	assert_string_equal(rig_get(&rig.sites[0], OTHER), "second");
	assert_string_equal(rig_get(&rig.sites[0], LEASE), "beat");
	rig_free(&rig);
}

/* A heartbeat is written and waits. */
static void begin_waiting(struct engine_rig *rig, const struct rules *rules)
{
	rig_new(rig, 2, true);
	if (rules)
		assert_int_equal(engine_set_rules(rig->sites[1].engine, rules), ERR_OK);
	rig_connect(rig, 0, 1);
	rig_settle(rig);
	rig_put(&rig->sites[1], OTHER, "first"); /* with the whole vector */
	rig_settle(rig);
	rig_put(&rig->sites[1], LEASE, "beat");
	while (rig_step(rig))
		;
	assert_null(rig_get(&rig->sites[0], LEASE));
}

static void look(struct rig_site *site)
{
	engine_head_moved(site->engine);
}

/* The engine looks at the log when the writer has told of a row and nobody can read it yet. */
static void test_a_write_does_not_wait_for_heartbeats(void **state)
{
	struct request puts[] = {
		{REQUEST_PUT, {.put = {BYTES_LITERAL(OTHER), .value = BYTES_LITERAL("second")}}},
		{REQUEST_PUT, {.put = {BYTES_LITERAL(LEASE), .value = BYTES_LITERAL("again")}}},
	};
	struct engine_rig rig;
	struct arena arena;
	struct op op = {
		.kind = OP_TXN, .arena = &arena, .in.txn = {.success = puts, .success_count = 2}};

	(void)state;
	arena_init(&arena, MIB);
	begin_waiting(&rig, NULL);
	rig.sites[1].beside = look;
	rig_do(&rig.sites[1], &op);
	rig.sites[1].beside = NULL;
	while (rig_step(&rig))
		;
	assert_string_equal(rig_get(&rig.sites[0], OTHER), "second");
	arena_fini(&arena);
	rig_free(&rig);
}

static void test_what_is_asked_for_again_does_not_wait_for_heartbeats(void **state)
{
	struct message message = {.kind = MESSAGE_RETRY};
	struct buffer buffer = BUFFER_INIT(MESSAGE_BYTES_MAX);
	struct peer_status before, after;
	struct engine_rig rig;

	(void)state;
	begin_waiting(&rig, NULL);
	engine_peer_status(rig.links[1].peer, &before);
	message.as.retry = (struct retry){GROUP_CORE, RETRY_OUT_OF_ORDER, before.acked[GROUP_CORE]};
	assert_int_equal(message_encode(&message, &buffer), ERR_OK);
	rig_deliver(&rig.links[0], buffer_bytes(&buffer));
	engine_peer_status(rig.links[1].peer, &after);
	assert_int_equal(after.windows_sent, before.windows_sent + 1);
	buffer_fini(&buffer);
	rig_free(&rig);
}

static void test_other_rules_end_a_long_wait(void **state)
{
	struct rules *daily = rules_of("rules:\n  - key: leases/kube-node-lease\n"
				       "    flow: up\n    coalesce-seconds: 86400\n");
	struct engine_rig rig;

	(void)state;
	begin_waiting(&rig, daily);
	for (int second = 0; second < 30; second++)
		pass_second(&rig);
	assert_null(rig_get(&rig.sites[0], LEASE));
	assert_int_equal(engine_set_rules(rig.sites[1].engine, rig.rules), ERR_OK);
	pass_second(&rig);
	assert_string_equal(rig_get(&rig.sites[0], LEASE), "beat");
	rig_free(&rig);
	rules_free(daily);
}

/* --- peers ------------------------------------------------------------------------------------ */

static void test_other_rules_of_a_peer_are_told(void **state)
{
	struct rules *narrow = rules_of(never);
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_int_equal(rig.sites[0].notices[NOTICE_RULES_DIFFER], 0);
	rig_disconnect(&rig, 0, 1);
	assert_int_equal(engine_set_rules(rig.sites[0].engine, narrow), ERR_OK);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_int_equal(rig.sites[0].notices[NOTICE_RULES_DIFFER], 1);
	assert_int_equal(rig.sites[1].notices[NOTICE_RULES_DIFFER], 1);
	rig_free(&rig);
	rules_free(narrow);
}

static void put_blob(struct rig_site *site, const char *key, int uid, int size)
{
	char value[256];

	snprintf(
		value, sizeof(value),
		"{\"apiVersion\":\"example.com/v1\",\"kind\":\"Blob\",\"metadata\":{\"name\":\"b\","
		"\"uid\":\"u%d\"},\"spec\":{\"size\":%d}}\n",
		uid, size);
	rig_put(site, key, value);
}

static void test_equal_objects_that_become_one_are_told_once(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	for (int i = 0; i < 2; i++) {
		put_blob(&rig.sites[i], BLOB, i, 5);
		put_blob(&rig.sites[i], BLOB "-unlike", i, i);
	}
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	compare(&rig);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(rig.sites[i].notices[NOTICE_ADOPTED], 1);
		assert_int_equal(rig.sites[i].notices[NOTICE_SIBLINGS], 1);
	}
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_what_only_the_hub_keeps_local_is_not_deleted_at_the_site),
		cmocka_unit_test(test_equal_objects_that_become_one_are_told_once),
		cmocka_unit_test(test_what_begins_to_travel_is_not_taken_for_deleted),
		cmocka_unit_test(test_both_sides_values_are_there_when_they_begin_to_travel),
		cmocka_unit_test(test_an_interrupted_change_of_rules_is_undone),
		cmocka_unit_test(test_other_rules_show_nothing_that_others_may_not_write),
		cmocka_unit_test(test_a_copys_write_does_not_show_what_is_held),
		cmocka_unit_test(test_a_write_while_a_key_begins_to_travel_is_not_lost),
		cmocka_unit_test(test_random_changes_of_rules_lose_no_key),
		cmocka_unit_test(test_what_never_travels_is_not_on_the_hubs_disk),
		cmocka_unit_test(test_what_comes_all_the_same_is_shown_when_the_rules_let_it),
		cmocka_unit_test(test_what_only_goes_up_is_not_shown_below),
		cmocka_unit_test(test_what_only_goes_down_is_not_shown_above),
		cmocka_unit_test(
			test_what_is_below_another_registry_is_held_and_not_taken_for_deleted),
		cmocka_unit_test(test_what_came_the_wrong_way_stays_held_until_the_rules_let_it),
		cmocka_unit_test(test_a_restored_site_is_told_its_own),
		cmocka_unit_test(test_excepted_types_are_not_shown_elsewhere),
		cmocka_unit_test(test_heartbeats_alone_travel_every_ten_seconds),
		cmocka_unit_test(test_heartbeats_are_echoed_once_a_minute),
		cmocka_unit_test(test_a_write_that_never_replicates_is_no_lag),
		cmocka_unit_test(test_an_acknowledgment_does_not_announce_a_waiting_heartbeat),
		cmocka_unit_test(test_another_key_takes_heartbeats_along),
		cmocka_unit_test(test_a_write_does_not_wait_for_heartbeats),
		cmocka_unit_test(test_what_is_asked_for_again_does_not_wait_for_heartbeats),
		cmocka_unit_test(test_other_rules_end_a_long_wait),
		cmocka_unit_test(test_other_rules_of_a_peer_are_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
