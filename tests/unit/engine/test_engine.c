/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine.c - sites that write apart and meet, over the real store. */
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/records.h"
#include "sync/core/ledger/stamper.h"
#include "sync/core/limits.h"
#include "tests/unit/engine/engine_rig.h"
#include "tests/unit/sync/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY "/registry/example.com/widgets/default/w"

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

static void test_a_put_comes_to_the_other_site(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[0], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	assert_string_equal(rig_get(&rig.sites[1], KEY), widget("u", "one", "-"));
	rig_delete(&rig.sites[1], KEY);
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[0], KEY));
	rig_free(&rig);
}

/* The message that brought it is gone then, before who received it is done with it. */
static void test_what_a_full_store_refuses_comes_later(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig.sites[1].refused = 3;
	rig_put(&rig.sites[0], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	assert_int_equal(rig.sites[1].refused, 0);
	assert_string_equal(rig_get(&rig.sites[1], KEY), widget("u", "one", "-"));
	rig_free(&rig);
}

/* Not after the other side's patience with who says nothing, which is longer. */
static void test_what_a_busy_store_refuses_is_asked_for_again(void **state)
{
	struct engine_rig rig;
	int64_t from_ms;

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig.sites[1].refused = 1;
	rig.sites[1].refusal = ERR_BUSY;
	from_ms = rig.now_ms;
	rig_put(&rig.sites[0], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	assert_int_equal(rig.sites[1].refused, 0);
	assert_string_equal(rig_get(&rig.sites[1], KEY), widget("u", "one", "-"));
	assert_true(rig.now_ms - from_ms < 10000);
	rig_free(&rig);
}

static int64_t open_conflicts(struct rig_site *site)
{
	struct conflict_counts counts;

	assert_int_equal(engine_conflicts(site->engine, &counts), ERR_OK);
	return counts.open + counts.quiet;
}

static void count_beside(struct rig_site *site)
{
	open_conflicts(site);
}

/* What a write has noted and not committed is not in the records yet. */
static void test_conflicts_counted_during_a_write_are_counted_again(void **state)
{
	struct request puts[] = {
		{REQUEST_PUT, {.put.key = BYTES_LITERAL(KEY)}},
		{REQUEST_PUT, {.put.key = BYTES_LITERAL(KEY "2")}},
	};
	struct engine_rig rig;
	struct arena arena;
	struct op op = {
		.kind = OP_TXN, .arena = &arena, .in.txn = {.success = puts, .success_count = 2}};

	(void)state;
	arena_init(&arena, MIB);
	rig_new(&rig, 2, false);
	rig_put(&rig.sites[0], KEY, widget("u", "one", "-"));
	rig_put(&rig.sites[1], KEY, widget("u", "two", "-"));
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	assert_int_equal(open_conflicts(&rig.sites[0]), 1);
	puts[0].as.put.value = puts[1].as.put.value = bytes_of_string(widget("u", "both", "-"));
	rig.sites[0].beside = count_beside;
	rig_do(&rig.sites[0], &op);
	rig.sites[0].beside = NULL;
	assert_int_equal(open_conflicts(&rig.sites[0]), 0);
	arena_fini(&arena);
	rig_free(&rig);
}

static void test_spec_and_status_written_apart_are_both_there(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_put(&rig.sites[0], KEY, widget("u", "one", "-"));
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	rig_put(&rig.sites[0], KEY, widget("u", "two", "-"));
	rig_put(&rig.sites[1], KEY, widget("u", "one", "ready"));
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	assert_string_equal(rig_get(&rig.sites[0], KEY), widget("u", "two", "ready"));
	rig_free(&rig);
}

/* --- a store that is slow -------------------------------------------------------------------- */

static bool note_page(struct rig_link *link, struct bytes bytes)
{
	struct message message;
	struct arena arena;

	arena_init(&arena, MESSAGE_ARENA_BYTES_MAX + MIB);
	assert_int_equal(message_decode(bytes, &arena, &message), ERR_OK);
	if (!link->to->number && message.kind == MESSAGE_SESSION_PAGE)
		link->from->rig->spy = NULL;
	message_fini(&message);
	arena_fini(&arena);
	return false;
}

/* Site 0 has waited too long for its store and compares anew: what the first comparison brought
 * comes into the store after the second has looked at it, and the key is deleted by then. */
static void test_a_page_that_comes_late_brings_nothing_back(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, false);
	rig_put(&rig.sites[1], KEY, widget("u", "one", "-"));
	rig.is_slow = true;
	rig.spy = note_page;
	rig_connect(&rig, 0, 1);
	while (rig.spy)
		rig_step(&rig);
	rig_delete(&rig.sites[1], KEY);
	rig.now_ms += 60000;
	engine_tick(rig.sites[0].engine);
	while (rig_pass(&rig))
		continue;
	rig.is_slow = false;
	rig_settle(&rig);
	assert_true(rig.sites[0].notices[NOTICE_SESSION_DONE] > 0);
	assert_null(rig_get(&rig.sites[0], KEY));
	rig_expect_equal(&rig);
	rig_free(&rig);
}

/* --- health ----------------------------------------------------------------------------------- */

static int64_t heard_keys;

static void hear(void *context, struct engine_peer *peer, const struct health *health)
{
	(void)context;
	(void)peer;
	heard_keys = health->keys;
	assert_true(bytes_equal(health->version, BYTES_LITERAL("1.0")));
}

static void test_only_who_takes_it_is_told_of_health(void **state)
{
	const struct health health = {.version = BYTES_LITERAL("1.0"), .keys = 7};
	struct engine_rig rig;

	(void)state;
	heard_keys = 0;
	rig_new(&rig, 2, true);
	rig_stop(&rig.sites[0]);
	rig.sites[0].config.host.health = hear;
	rig_start(&rig.sites[0]);
	rig_connect(&rig, 0, 1);
	engine_tell_health(rig.links[1].peer, &health); /* nobody has said a word yet */
	rig_settle(&rig);
	assert_int_equal(heard_keys, 0);
	engine_tell_health(rig.links[1].peer, &health);
	engine_tell_health(rig.links[0].peer, &health); /* an older site: a message would be bad */
	rig_settle(&rig);
	assert_int_equal(heard_keys, 7);
	assert_int_equal(rig.sites[1].notices[NOTICE_BAD_MESSAGE], 0);
	rig_free(&rig);
}

static void test_never_synced_keys_stay(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, false);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_put(&rig.sites[0], "/registry/leases/kube-system/kube-scheduler", "x");
	rig_put(&rig.sites[0], "/other", "x");
	rig_settle(&rig);
	assert_null(rig_get(&rig.sites[1], "/registry/leases/kube-system/kube-scheduler"));
	assert_null(rig_get(&rig.sites[1], "/other"));
	rig_free(&rig);
}

static void random_write(struct rig_site *site, unsigned keys)
{
	char key[128], text[32];

	snprintf(key, sizeof(key), KEY "%u", random_below(keys));
	snprintf(text, sizeof(text), "%u", random_below(1000));
	if (random_below(5) == 0)
		rig_delete(site, key);
	else if (random_below(2))
		rig_put(site, key, widget("u", text, "-"));
	else
		rig_put(site, key, widget("u", "-", text));
}

static void connect_all(struct engine_rig *rig)
{
	for (size_t i = 1; i < rig->site_count; i++)
		rig_connect(rig, 0, i);
}

static void disconnect_all(struct engine_rig *rig)
{
	for (size_t i = 0; i < rig->site_count; i++)
		for (size_t j = i + 1; j < rig->site_count; j++)
			rig_disconnect(rig, i, j);
	rig->link_count = 0;
}

static void run_random(size_t sites)
{
	struct engine_rig rig;

	rig_new(&rig, sites, true);
	for (unsigned round = 0; round < 6; round++) {
		connect_all(&rig);
		for (unsigned i = 0; i < 10; i++)
			random_write(&rig.sites[random_below((unsigned)sites)], 5);
		if (random_below(2))
			rig_settle(&rig);
		disconnect_all(&rig);
		for (unsigned i = 0; i < 10; i++)
			random_write(&rig.sites[random_below((unsigned)sites)], 5);
		if (random_below(3) == 0)
			rig_compact(&rig.sites[random_below((unsigned)sites)]);
		if (random_below(3) == 0) {
			struct rig_site *site = &rig.sites[random_below((unsigned)sites)];

			rig_stop(site);
			rig_start(site);
		}
	}
	connect_all(&rig);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_free(&rig);
}

static enum err count_revisions(void *context, const struct log_row *row)
{
	int64_t *last_and_count = context;

	assert_true(row->invisible || row->revision > last_and_count[0]);
	last_and_count[0] = row->revision;
	last_and_count[1] += !row->invisible;
	return ERR_OK;
}

/* More than are a job each. */
static void test_where_each_change_is_one_revision_many_come_together(void **state)
{
	const struct log_op all = {.to = INT64_MAX, .rows_max = 1000, .bytes_max = MIB};
	int64_t last_and_count[2] = {0, 0}, to;
	struct engine_rig rig;
	char key[128];

	(void)state;
	rig_new(&rig, 2, false);
	rig_stop(&rig.sites[1]);
	rig.sites[1].config.one_change = true;
	rig_start(&rig.sites[1]);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_disconnect(&rig, 0, 1);
	for (int i = 0; i < 100; i++) {
		snprintf(key, sizeof(key), KEY "%d", i);
		rig_put(&rig.sites[0], key, widget("u", "one", "-"));
	}
	rig_put(&rig.sites[1], KEY "7", widget("u", "two", "-")); /* a conflict among them */
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_expect_equal_vectors(&rig);
	assert_int_equal(store_log(rig.sites[1].reader, &all, count_revisions, last_and_count, &to),
			 ERR_OK);
	assert_true(last_and_count[1] >= 100);
	rig_free(&rig);
}

static void test_objects_of_one_transaction_at_the_hub_get_separate_revisions(void **state)
{
	const struct log_op all = {.to = INT64_MAX, .rows_max = 1000, .bytes_max = MIB};
	struct request puts[] = {
		{REQUEST_PUT, {.put.key = BYTES_LITERAL("/sites/s0" KEY)}},
		{REQUEST_PUT, {.put.key = BYTES_LITERAL("/sites/s0" KEY "2")}},
	};
	int64_t last_and_count[2] = {0, 0}, to;
	struct engine_rig rig;
	struct arena arena;
	struct op op = {
		.kind = OP_TXN, .arena = &arena, .in.txn = {.success = puts, .success_count = 2}};

	(void)state;
	arena_init(&arena, MIB);
	rig_new_twin(&rig, 1, 1);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	puts[0].as.put.value = puts[1].as.put.value = bytes_of_string(widget("u", "one", "-"));
	rig_do(&rig.sites[1], &op);
	rig_settle(&rig);
	assert_int_equal(store_log(rig.sites[0].reader, &all, count_revisions, last_and_count, &to),
			 ERR_OK);
	assert_int_equal(last_and_count[1], 2);
	arena_fini(&arena);
	rig_free(&rig);
}

#define JOURNALED_BYTES (MIB / 2)
#define JOURNALED (JOURNAL_BYTES_MAX / JOURNALED_BYTES + 1)

static enum err fill_journal(struct apply *store, void *context)
{
	static uint8_t value[JOURNALED_BYTES];
	struct rig_site *site = context;
	const struct space space = space_of(&site->config.ledger);
	struct space_apply apply = {&space, store};
	enum err e = ERR_OK;

	for (int64_t revision = 1; !e && revision <= JOURNALED; revision++) {
		const struct journal_entry entry = {.key = BYTES_LITERAL(KEY),
						    .id.part = PART_ENTRY,
						    .sibling.value = {value, sizeof(value)}};

		e = journal_add(&apply, revision, &entry);
	}
	return e;
}

struct journaled {
	size_t bytes;
	struct record_name last;
};

static bool visit_journal(void *context, struct bytes name, struct bytes value)
{
	struct journaled *journaled = context;

	assert_true(name.size <= sizeof(journaled->last.data));
	memcpy(journaled->last.data, name.data, name.size);
	journaled->last.size = name.size;
	journaled->bytes += name.size + value.size;
	return true;
}

static void test_of_a_full_journal_the_oldest_entries_go(void **state)
{
	const struct record_name newest = record_journal(JOURNALED, 0);
	struct journaled journaled = {0};
	struct record_name from, end;
	struct engine_rig rig;
	struct rig_site *site = &rig.sites[0];
	struct op op = {.kind = OP_APPLY, .in.apply = {fill_journal, site}};

	(void)state;
	rig_new(&rig, 1, false);
	rig_do(site, &op);
	rig_stop(site);
	rig_start(site); /* it counts them */
	engine_tick(site->engine);
	rig_settle(&rig);
	record_range(RECORD_JOURNAL, &from, &end);
	assert_int_equal(store_state_scan(site->reader, record_bytes(&from), record_bytes(&end),
					  visit_journal, &journaled),
			 ERR_OK);
	assert_int_equal(site->notices[NOTICE_JOURNAL_FULL], 1);
	assert_true(journaled.bytes <= JOURNAL_BYTES_MAX);
	assert_true(journaled.bytes > JOURNAL_BYTES_MAX / 4 * 3);
	assert_true(bytes_equal(record_bytes(&journaled.last), record_bytes(&newest)));
	assert_int_equal(atomic_load(&site->stamper->journal_bytes), journaled.bytes);
	rig_free(&rig);
}

static void test_random_stars_come_to_rest_equal(void **state)
{
	(void)state;
	random_start("stars");
	for (unsigned i = 0; i < random_runs(10); i++)
		run_random(2 + random_below(3));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_put_comes_to_the_other_site),
		cmocka_unit_test(test_what_a_full_store_refuses_comes_later),
		cmocka_unit_test(test_what_a_busy_store_refuses_is_asked_for_again),
		cmocka_unit_test(test_conflicts_counted_during_a_write_are_counted_again),
		cmocka_unit_test(test_spec_and_status_written_apart_are_both_there),
		cmocka_unit_test(test_a_page_that_comes_late_brings_nothing_back),
		cmocka_unit_test(test_only_who_takes_it_is_told_of_health),
		cmocka_unit_test(test_never_synced_keys_stay),
		cmocka_unit_test(test_objects_of_one_transaction_at_the_hub_get_separate_revisions),
		cmocka_unit_test(test_where_each_change_is_one_revision_many_come_together),
		cmocka_unit_test(test_of_a_full_journal_the_oldest_entries_go),
		cmocka_unit_test(test_random_stars_come_to_rest_equal),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
