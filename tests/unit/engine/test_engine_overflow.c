/* SPDX-License-Identifier: Apache-2.0 */
/* test_engine_overflow.c - a key whose conflicting versions exceed what a row can store. */
#include "sync/core/engine/internal.h"
#include "sync/core/engine/key_report.h"
#include "sync/core/ledger/journal.h"
#include "tests/unit/engine/engine_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY "/registry/example.com/widgets/default/w"
#define OTHER_KEY "/registry/example.com/widgets/default/other"
#define SITES 5 /* and the hub, which has the number 0 */
#define VERSION_BYTES (4 * MIB + 64 * KIB)

/* The text consists of the site's letter.  A UID of zero is the same object at all sites. */
static char *widget_new(size_t uid, size_t site, size_t size)
{
	char *value = malloc(size + KIB);
	int at;

	assert_non_null(value);
	at = snprintf(value, KIB,
		      "{\"apiVersion\":\"example.com/v1\",\"kind\":\"Widget\",\"metadata\":{"
		      "\"name\":\"w\",\"namespace\":\"default\",\"uid\":\"u%zu\"},"
		      "\"spec\":{\"text\":\"",
		      uid);
	memset(value + at, 'a' + (int)site, size);
	memcpy(value + at + size, "\"}}\n", sizeof("\"}}\n"));
	return value;
}

static void put_widget(struct rig_site *site, const char *key, size_t uid, size_t size)
{
	char *value = widget_new(uid, site->number, size);

	rig_put(site, key, value);
	free(value);
}

/* One bit for each site whose large text is among the values. */
static unsigned bit_of(struct bytes value)
{
	return value.size >= VERSION_BYTES ? 1U << (value.data[value.size / 2] - 'a') : 0;
}

static bool add_closed(void *context, struct bytes name, struct bytes value)
{
	struct journal_entry closed;

	(void)name;
	assert_true(journal_decode(value, &closed));
	*(unsigned *)context |= bit_of(closed.sibling.value);
	return true;
}

/* The versions that the site has in the key's state or in its journal. */
static unsigned versions_at(struct rig_site *site)
{
	struct space_reader *reader = &site->engine->reader;
	struct apply_row row;
	struct row_meta meta;
	struct state state;
	struct arena arena;
	unsigned bits = 0;

	arena_init(&arena, KEY_ARENA_BYTES);
	assert_int_equal(
		space_key_at(reader, BYTES_LITERAL(KEY), store_head(site->store), &arena, &row), 0);
	assert_int_equal(key_decode(site->stamper, &row, &arena, &meta, &state), ERR_OK);
	for (size_t i = 0; i < state.count; i++)
		for (size_t j = 0; j < state.births[i].count; j++)
			for (size_t k = 0; k < state.births[i].cells[j].count; k++)
				bits |= bit_of(state.births[i].cells[j].siblings[k].value);
	arena_fini(&arena);
	assert_int_equal(records_scan(reader, RECORD_JOURNAL, add_closed, &bits), ERR_OK);
	return bits;
}

static void count_key(void *context, struct bytes key)
{
	assert_true(bytes_equal(key, BYTES_LITERAL(KEY)));
	++*(size_t *)context;
}

static void expect_shed_keys(struct rig_site *site, size_t expected)
{
	size_t count = 0;

	assert_int_equal(engine_shed_keys(site->engine, count_key, &count), ERR_OK);
	assert_int_equal(count, expected);
}

static void expect_unsendable_keys(struct rig_site *site, size_t expected)
{
	size_t count = 0;

	assert_int_equal(engine_unsendable_keys(site->engine, count_key, &count), ERR_OK);
	assert_int_equal(count, expected);
}

static void expect_sync_to_continue(struct engine_rig *rig)
{
	/* The sites return one by one, so that no site has too many versions before the hub has. */
	for (size_t i = 1; i <= SITES; i++) {
		rig_connect(rig, 0, i);
		rig_settle(rig);
	}
	put_widget(&rig->sites[SITES], OTHER_KEY, 0, 1);
	rig_settle(rig);
	assert_non_null(rig_get(&rig->sites[1], OTHER_KEY));
	rig_expect_equal(rig);
	rig_expect_equal_vectors(rig);
	assert_true(rig->sites[0].notices[NOTICE_TOO_LARGE] > 0);
	assert_int_equal(versions_at(&rig->sites[0]), (2U << SITES) - 2);
	for (size_t i = 1; i <= SITES; i++)
		assert_true(versions_at(&rig->sites[i]) & 1U << i);
	expect_shed_keys(&rig->sites[0], 1);
	rig->ahead_ms += SHED_KEYS_AGE_MS;
	expect_shed_keys(&rig->sites[0], 0);
	rig_free(rig);
}

static void test_too_many_objects_of_one_name_are_set_aside(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, SITES + 1, true);
	for (size_t i = 1; i <= SITES; i++)
		put_widget(&rig.sites[i], KEY, i, VERSION_BYTES);
	expect_sync_to_continue(&rig);
}

static void test_too_many_values_of_one_field_are_set_aside(void **state)
{
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, SITES + 1, true);
	put_widget(&rig.sites[0], KEY, 0, 1);
	for (size_t i = 1; i <= SITES; i++)
		rig_connect(&rig, 0, i);
	rig_settle(&rig);
	for (size_t i = 1; i <= SITES; i++)
		rig_disconnect(&rig, 0, i);
	rig.link_count = 0;
	for (size_t i = 1; i <= SITES; i++)
		put_widget(&rig.sites[i], KEY, 0, VERSION_BYTES);
	expect_sync_to_continue(&rig);
}

static void on_refused(struct op *op)
{
	(void)op;
}

static void test_a_site_refuses_a_write_that_no_peer_could_receive(void **state)
{
	char *value = widget_new(0, 1, PAGE_BYTES_MAX);
	struct op op = {.kind = OP_PUT,
			.in.put = {.key = BYTES_LITERAL(KEY), .value = bytes_of_string(value)}};
	struct engine_rig rig;

	(void)state;
	rig_new(&rig, 2, true);
	op.on_done = on_refused;
	assert_int_equal(store_submit(rig.sites[1].store, &op), ERR_OK);
	assert_int_equal(store_turn(rig.sites[1].store), ERR_OK);
	assert_int_equal(op.err, ERR_REQUEST_TOO_LARGE);
	put_widget(&rig.sites[1], OTHER_KEY, 0, 1);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	rig_expect_equal(&rig);
	rig_free(&rig);
	free(value);
}

static void expect_size(struct rig_site *site, size_t size)
{
	char *value = widget_new(0, 0, size);
	const struct range_op op = {.key = BYTES_LITERAL(KEY)};
	struct range_result result;
	struct arena arena;

	arena_init(&arena, KEY_ARENA_BYTES);
	assert_int_equal(store_range(site->reader, &op, &arena, &result), ERR_OK);
	assert_int_equal(result.kv_count, 1);
	assert_int_equal(result.kvs[0].value.size, strlen(value));
	arena_fini(&arena);
	free(value);
}

static void test_a_hub_sets_a_write_aside_that_no_peer_could_receive(void **state)
{
	struct engine_rig rig;
	struct rig_site *hub = &rig.sites[0], *site = &rig.sites[1];

	(void)state;
	rig_new(&rig, 3, true);
	put_widget(hub, KEY, 0, 1);
	rig_connect(&rig, 0, 1);
	rig_settle(&rig);
	put_widget(hub, KEY, 0, PAGE_BYTES_MAX);
	put_widget(hub, OTHER_KEY, 0, 1);
	rig_settle(&rig);
	assert_non_null(rig_get(site, OTHER_KEY));
	expect_size(site, 1);
	expect_unsendable_keys(hub, 1);

	/* The hub keeps the only copy of its value, and passes the site's change on. */
	put_widget(site, KEY, 0, 2);
	rig_connect(&rig, 0, 2);
	rig_settle(&rig);
	expect_size(hub, PAGE_BYTES_MAX);
	expect_size(&rig.sites[2], 2);

	put_widget(hub, KEY, 0, 3);
	rig_settle(&rig);
	expect_size(site, 3);
	expect_unsendable_keys(hub, 0);
	rig_expect_equal(&rig);
	rig_expect_equal_vectors(&rig);
	rig_free(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_too_many_objects_of_one_name_are_set_aside),
		cmocka_unit_test(test_too_many_values_of_one_field_are_set_aside),
		cmocka_unit_test(test_a_site_refuses_a_write_that_no_peer_could_receive),
		cmocka_unit_test(test_a_hub_sets_a_write_aside_that_no_peer_could_receive),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
