/* SPDX-License-Identifier: Apache-2.0 */
/* test_divergence_write.c - what a box of a pair keeps of what it does not show, and what a
 * person puts back. */
#include "sync/core/ledger/divergence_write.h"
#include "sync/core/ledger/journal.h"
#include "sync/core/ledger/records.h"
#include "sync/core/limits.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY "/registry/widgets/w"

static struct divergence_write reunion;

static int setup(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));
	struct rules *rules;

	assert_int_equal(rules_builtin(&rules), ERR_OK);
	reunion = (struct divergence_write){.rules = rules};
	rig_open(rig);
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rules_free((struct rules *)reunion.rules);
	rig_close(*state);
	free(*state);
	return 0;
}

static enum err apply(struct rig *rig, apply_fn *fn, void *context)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {fn, context}};

	return rig_do(rig, &op);
}

static enum err take(struct apply *apply, void *context)
{
	const struct bytes *there = context;
	const struct divergence_write_change change = {
		.key = BYTES_LITERAL(KEY),
		.before = {.present = true, .value = BYTES_LITERAL("before")},
		.there = {.present = true, .value = *there},
	};

	return divergence_write_merge(&reunion, apply, &change);
}

struct journal {
	size_t count;
	size_t bytes;
	uint8_t first; /* of the oldest value */
	struct bytes newest;
	struct arena arena;
};

static bool visit(void *context, struct bytes name, struct bytes value)
{
	struct journal *journal = context;
	struct journal_entry entry;

	assert_true(journal_decode(value, &entry));
	if (!journal->count++)
		journal->first = entry.sibling.value.data[0];
	journal->bytes += name.size + value.size;
	arena_reset(&journal->arena);
	assert_true(arena_copy(&journal->arena, entry.sibling.value, &journal->newest));
	return true;
}

static void read_journal(struct rig *rig, struct journal *journal)
{
	struct record_name from, end;

	arena_fini(&journal->arena);
	*journal = (struct journal){0};
	arena_init(&journal->arena, 4 * MIB);
	record_range(RECORD_JOURNAL, &from, &end);
	assert_int_equal(store_state_scan(rig->reader, record_bytes(&from), record_bytes(&end),
					  visit, journal),
			 ERR_OK);
}

static enum err trim(struct apply *apply, void *context)
{
	const struct rig *rig = context;
	struct store_reader *reader;
	enum err e = store_reader_new(rig->store, &reader);

	if (!e)
		e = divergence_write_trim(reader, apply, &(size_t){0});
	store_reader_free(reader);
	return e;
}

static void test_of_a_full_journal_the_oldest_entries_go(void **state)
{
	struct rig *rig = *state;
	struct journal journal = {0};
	const size_t size = MIB;
	uint8_t *value = malloc(size);
	struct bytes there = bytes_of(value, size);

	rig_put(rig, KEY, "here");
	for (uint8_t i = 0; i < 15; i++) {
		memset(value, i, size);
		assert_int_equal(apply(rig, take, &there), ERR_OK);
	}
	assert_int_equal(apply(rig, trim, rig), ERR_OK);
	read_journal(rig, &journal);
	assert_int_equal(journal.count, 15);
	for (uint8_t i = 15; i < 20; i++) {
		memset(value, i, size);
		assert_int_equal(apply(rig, take, &there), ERR_OK);
	}
	assert_true(reunion.journaled >= 20 * size);
	assert_int_equal(apply(rig, trim, rig), ERR_OK);
	read_journal(rig, &journal);
	assert_true(journal.bytes <= JOURNAL_BYTES_MAX);
	assert_int_equal(journal.count, 13);
	assert_int_equal(journal.first, 7);
	assert_int_equal(journal.newest.data[0], 19);
	assert_true(bytes_equal(rig_get(rig, KEY, 0)->value, BYTES_LITERAL("here")));
	arena_fini(&journal.arena);
	free(value);
}

static enum err add_quiet_entry(struct apply *apply, void *context)
{
	static const struct space all;
	const struct journal_entry entry = {.key = BYTES_LITERAL(KEY "-quiet"),
					    .id.part = PART_ENTRY,
					    .sibling.value = BYTES_LITERAL("quiet")};

	(void)context;
	return journal_add(&(struct space_apply){&all, apply}, 1, &entry);
}

static void test_a_busy_key_does_not_displace_another_key(void **state)
{
	static const uint8_t value[MIB];
	struct rig *rig = *state;
	struct journal journal = {0};
	struct bytes there = bytes_of(value, sizeof(value));

	assert_int_equal(apply(rig, add_quiet_entry, NULL), ERR_OK);
	rig_put(rig, KEY, "here");
	for (int i = 0; i < 17; i++)
		assert_int_equal(apply(rig, take, &there), ERR_OK);
	assert_int_equal(apply(rig, trim, rig), ERR_OK);
	read_journal(rig, &journal);
	assert_int_equal(journal.count, 14);
	assert_int_equal(journal.first, 'q');
	arena_fini(&journal.arena);
}

static enum err decide(struct apply *apply, void *context)
{
	const int64_t *seen = context;

	return divergence_write_decide(&reunion, apply, BYTES_LITERAL(KEY), *seen,
				       BYTES_LITERAL("there"));
}

static void test_what_a_decision_replaces_is_in_the_journal(void **state)
{
	struct rig *rig = *state;
	struct journal journal = {0};
	int64_t seen = rig_put(rig, KEY, "here"), old = seen - 1;

	assert_int_equal(apply(rig, decide, &old), ERR_AGAIN);
	assert_int_equal(apply(rig, decide, &seen), ERR_OK);
	assert_true(bytes_equal(rig_get(rig, KEY, 0)->value, BYTES_LITERAL("there")));
	read_journal(rig, &journal);
	assert_int_equal(journal.count, 1);
	assert_true(bytes_equal(journal.newest, BYTES_LITERAL("here")));
	arena_fini(&journal.arena);
}

/* Not what it is, too, which is nothing. */
static void test_a_value_that_is_no_object_is_one_entry(void **state)
{
	struct rig *rig = *state;
	struct journal journal = {0};
	struct bytes there = BYTES_LITERAL("there");

	assert_int_equal(apply(rig, take, &there), ERR_OK); /* it was deleted here */
	read_journal(rig, &journal);
	assert_int_equal(journal.count, 1);
	assert_true(bytes_equal(journal.newest, there));
	arena_fini(&journal.arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_of_a_full_journal_the_oldest_entries_go, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_a_busy_key_does_not_displace_another_key,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_what_a_decision_replaces_is_in_the_journal,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_a_value_that_is_no_object_is_one_entry, setup,
						teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
