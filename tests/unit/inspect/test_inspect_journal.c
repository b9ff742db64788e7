/* SPDX-License-Identifier: Apache-2.0 */
/* test_inspect_journal.c - a site keeps the values that its hub supersedes, and lists each once. */
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/unseen.h"
#include "tests/unit/inspect/inspect_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static struct rig_site *const hub = &rig.sites[HUB], *const berlin = &rig.sites[BERLIN];

static void put_app(struct rig_site *site, const char *color, const char *size)
{
	rig.now_ms += 5000;
	rig_put(site, APP, config_map("u", color, size));
}

/* Both sides have both colors, and show that of the site, which created the object. */
static void let_the_hub_lose(void)
{
	put_app(berlin, "white", "small");
	meet();
	part();
	put_app(hub, "lost", "small");
	put_app(berlin, "won", "small");
	meet();
	assert_non_null(strstr(rig_get(hub, APP), "won"));
}

struct value_count {
	const char *text;
	size_t count;
};

static bool count_value(void *context, struct bytes name, struct bytes value)
{
	struct value_count *wanted = context;

	(void)name;
	wanted->count += memmem(value.data, value.size, wanted->text, strlen(wanted->text)) != NULL;
	return true;
}

static size_t saved(struct rig_site *site, const char *text)
{
	struct space_reader reader = engine_reader(site->engine, site->reader);
	struct value_count wanted = {text, 0};

	assert_int_equal(records_scan(&reader, RECORD_JOURNAL, count_value, &wanted), ERR_OK);
	return wanted.count;
}

static size_t listed(size_t site, const char *options)
{
	char question[128];

	snprintf(question, sizeof(question), "conflicts list --output json%s", options);
	ask(site, question);
	assert_int_equal(status, ANSWER_OK);
	return count_in("conflicts");
}

static size_t shown(size_t site, const char *text)
{
	size_t count = 0;

	ask(site, "conflicts show configmaps/shop/app --full --output json");
	for (const char *at = answer; (at = strstr(at, text)); at++)
		count++;
	return count;
}

static void restore_first(size_t site)
{
	char question[100];
	json_t *tree;

	assert_int_equal(listed(site, ""), 1);
	tree = parsed();
	snprintf(question, sizeof(question), "conflicts restore %s",
		 json_string_value(json_object_get(
			 json_array_get(json_object_get(tree, "conflicts"), 0), "id")));
	json_decref(tree);
	ask(site, question);
	assert_int_equal(status, ANSWER_OK);
	rig_settle(&rig);
}

static void test_a_superseded_value_survives_a_restore_of_the_hub(void **state)
{
	char image[300];

	(void)state;
	begin();
	snprintf(image, sizeof(image), "%s-image", hub->dir);
	inspect_free(inspects[HUB]);
	rig_stop(hub);
	rig_copy_folder(hub->dir, image);
	rig_start(hub);
	let_the_hub_lose();
	put_app(hub, "next", "small");
	rig_settle(&rig);
	part();
	rig_stop(hub);
	rig_copy_folder(image, hub->dir);
	rig_remove_folder(image);
	rig_start(hub);
	begin_inspect(HUB);
	meet();
	assert_int_equal(saved(hub, "lost"), 0);
	restore_first(BERLIN);
	assert_non_null(strstr(rig_get(hub, APP), "lost"));
	end();
}

static void test_only_the_hub_counts_a_value_that_the_site_copies(void **state)
{
	(void)state;
	begin();
	let_the_hub_lose();
	put_app(hub, "next", "large");
	rig_settle(&rig);
	for (size_t site = HUB; site <= BERLIN; site++) {
		engine_tick(rig.sites[site].engine);
		assert_int_equal(saved(&rig.sites[site], ""), 1);
		assert_int_equal(listed(site, ""), 1);
		assert_int_equal(rig.sites[site].notices[NOTICE_CLOSED], site == HUB);
	}
	end();
}

static void test_the_site_keeps_a_deleted_object_whole(void **state)
{
	(void)state;
	begin();
	let_the_hub_lose();
	rig_delete(hub, APP);
	rig_settle(&rig);
	assert_int_equal(saved(berlin, "lost"), 1);
	assert_int_equal(atomic_load(&berlin->stamper->closed_siblings), 0);
	restore_first(BERLIN);
	assert_non_null(strstr(rig_get(hub, APP), "small"));
	end();
}

static void test_the_hub_does_not_copy_the_sites_own_values(void **state)
{
	(void)state;
	begin();
	put_app(hub, "white", "small");
	meet();
	part();
	put_app(berlin, "lost", "small");
	put_app(hub, "won", "small");
	meet();
	put_app(berlin, "next", "small");
	rig_settle(&rig);
	assert_int_equal(saved(berlin, "lost"), 1);
	assert_int_equal(saved(hub, ""), 0);
	end();
}

static enum err add_filler(struct apply *store, void *context)
{
	const struct space space = space_of(&hub->config.ledger);
	struct space_apply apply = {&space, store};
	const struct journal_entry entry = {.key = BYTES_LITERAL(APP), .id.part = PART_ENTRY};
	enum err e = ERR_OK;

	(void)context;
	for (int i = 0; !e && i <= UNSEEN_DIGESTS_MAX; i++)
		e = journal_add(&apply, store_head(hub->store) + 1, &entry);
	return e;
}

/* The hub's next window then matches every value of the key. */
static void overfill_the_list(void)
{
	rig_do(hub, &(struct op){.kind = OP_APPLY, .in.apply = {add_filler, NULL}});
}

static void test_an_inexact_list_saves_conflicts_but_no_ordinary_writes(void **state)
{
	(void)state;
	begin();
	let_the_hub_lose();
	put_app(hub, "won", "medium");
	rig_settle(&rig);
	assert_int_equal(saved(hub, ""), 0);
	overfill_the_list();
	put_app(hub, "next", "large");
	rig_settle(&rig);
	assert_int_equal(saved(berlin, "lost"), 1);
	assert_int_equal(saved(berlin, "medium"), 0);
	end();
}

static void test_an_inexact_list_saves_an_object_that_lost_its_name(void **state)
{
	(void)state;
	begin();
	rig_put(berlin, APP, config_map("first", "won", "small"));
	rig.now_ms += 5000;
	rig_put(hub, APP, config_map("second", "lost", "small"));
	meet();
	overfill_the_list();
	rig_delete(hub, APP);
	rig_settle(&rig);
	assert_int_equal(saved(berlin, "lost"), 1);
	end();
}

static void put_terminating(struct rig_site *site)
{
	const char *old = rig_get(site, APP), *uid = strstr(old, "\"uid\"");
	char text[1024];

	snprintf(text, sizeof(text),
		 "%.*s\"deletionTimestamp\":\"2026-01-02T00:00:00Z\","
		 "\"deletionGracePeriodSeconds\":30,\"finalizers\":[\"example.com/keep\"],%s",
		 (int)(uid - old), old, uid);
	rig.now_ms += 5000;
	rig_put(site, APP, text);
}

/* The site saves the object when its deletion begins, and again when the hub reports a value. */
static void test_an_object_that_is_saved_twice_is_listed_once(void **state)
{
	(void)state;
	begin();
	let_the_hub_lose();
	part();
	put_app(berlin, "won", "large");
	put_terminating(hub);
	meet();
	rig_delete(hub, APP);
	rig_settle(&rig);
	assert_int_equal(saved(berlin, "lost"), 2);
	assert_int_equal(listed(BERLIN, ""), 1);
	assert_int_equal(shown(BERLIN, "lost"), 1);
	listed(BERLIN, " --all");
	says("finalizers");
	end();
}

/* Two writes without stamps, and the first of them a second time. */
static enum err add_repeat(struct apply *store, void *context)
{
	const struct space space = space_of(&hub->config.ledger);
	struct journal_entry entry = {.key = BYTES_LITERAL(APP),
				      .id = {.part = PART_VALUE},
				      .sibling.value = BYTES_LITERAL("same")};
	enum err e = ERR_OK;

	(void)context;
	for (int64_t revision = 1; !e && revision <= 3; revision++) {
		entry.sibling.dot.revision = 1 + revision % 2;
		e = journal_add(&(struct space_apply){&space, store}, revision, &entry);
	}
	return e;
}

static void test_a_later_page_does_not_repeat_an_earlier_one(void **state)
{
	(void)state;
	begin();
	rig_do(hub, &(struct op){.kind = OP_APPLY, .in.apply = {add_repeat, NULL}});
	assert_int_equal(listed(HUB, ""), 2);
	assert_int_equal(listed(HUB, " --limit 1"), 1);
	assert_int_equal(listed(HUB, " --from closed:2.0"), 1);
	end();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_superseded_value_survives_a_restore_of_the_hub),
		cmocka_unit_test(test_only_the_hub_counts_a_value_that_the_site_copies),
		cmocka_unit_test(test_the_site_keeps_a_deleted_object_whole),
		cmocka_unit_test(test_the_hub_does_not_copy_the_sites_own_values),
		cmocka_unit_test(test_an_inexact_list_saves_conflicts_but_no_ordinary_writes),
		cmocka_unit_test(test_an_inexact_list_saves_an_object_that_lost_its_name),
		cmocka_unit_test(test_an_object_that_is_saved_twice_is_listed_once),
		cmocka_unit_test(test_a_later_page_does_not_repeat_an_earlier_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
