/* SPDX-License-Identifier: Apache-2.0 */
/* test_fork.c - what a box tells of what it wrote apart. */
#include "shim/pair/fork.h"
#include "tests/harness/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SINCE 7

static struct fork_changes read_changes(struct rig *rig)
{
	struct fork_changes changes;

	assert_int_equal(fork_read(rig->reader, SINCE, SIZE_MAX, &rig->arena, &changes), ERR_OK);
	assert_true(changes.is_all);
	return changes;
}

static enum err settle(struct apply *apply, void *context)
{
	return fork_settle(apply, SINCE, context);
}

/* The other box may have taken in what the key was between, and its answer was lost. */
static void test_a_key_that_is_as_before_is_told(void **state)
{
	struct fork_log log = {0};
	const struct store_stamp none = {0};
	struct rig rig = {0};
	struct fork_changes changes;
	Kedge__Stream__PairApart told = KEDGE__STREAM__PAIR_APART__INIT;
	struct op op = {.kind = OP_APPLY, .in.apply = {settle, &told}};
	char problem[STORE_PROBLEM_BYTES];

	(void)state;
	rig_open(&rig);
	rig_down(&rig);
	rig.config.stamp = fork_hook(&log, &none);
	assert_int_equal(rig_up(&rig, problem), ERR_OK);
	fork_note_since(&log, SINCE);
	rig_put(&rig, "a", "1");
	assert_int_equal(read_changes(&rig).count, 1);
	rig_delete(&rig, "a", NULL);
	changes = read_changes(&rig);
	assert_int_equal(changes.count, 1);
	assert_false(changes.list[0]->was);
	assert_false(changes.list[0]->is);
	told.changes = changes.list;
	told.n_changes = changes.count;
	assert_int_equal(rig_do(&rig, &op), ERR_OK);
	assert_int_equal(read_changes(&rig).count, 0);
	rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_key_that_is_as_before_is_told),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
