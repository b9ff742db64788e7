/* SPDX-License-Identifier: Apache-2.0 */
/* test_divergence_log.c - the changes that a member sends after a split brain. */
#include "shim/pair/divergence/divergence_log.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SINCE 7

static struct divergence_log_changes read_changes(struct rig *rig)
{
	struct divergence_log_changes changes;

	assert_int_equal(divergence_log_read(rig->reader,
					     &(struct divergence_cursor){.since = SINCE}, SIZE_MAX,
					     &rig->arena, &changes),
			 ERR_OK);
	assert_true(changes.is_all);
	return changes;
}

static enum err settle(struct apply *apply, void *context)
{
	return divergence_log_settle(apply, SINCE, context);
}

/* The peer may have merged an intermediate value, in a batch whose answer was lost. */
static void test_a_key_that_returned_to_its_base_is_sent(void **state)
{
	struct divergence_log log = {0};
	const struct store_stamp none = {0};
	struct rig rig = {0};
	struct divergence_log_changes changes;
	Kedge__Stream__PairMergeBatch sent = KEDGE__STREAM__PAIR_MERGE_BATCH__INIT;
	struct op op = {.kind = OP_APPLY, .in.apply = {settle, &sent}};
	char problem[STORE_PROBLEM_BYTES];

	(void)state;
	rig_open(&rig);
	rig_down(&rig);
	rig.config.stamp = divergence_log_hook(&log, &none);
	assert_int_equal(rig_up(&rig, problem), ERR_OK);
	divergence_log_set_split(&log, SINCE);
	rig_put(&rig, "a", "1");
	assert_int_equal(read_changes(&rig).count, 1);
	rig_delete(&rig, "a", NULL);
	changes = read_changes(&rig);
	assert_int_equal(changes.count, 1);
	assert_false(changes.list[0]->was);
	assert_false(changes.list[0]->is);
	sent.changes = changes.list;
	sent.n_changes = changes.count;
	assert_int_equal(rig_do(&rig, &op), ERR_OK);
	assert_int_equal(read_changes(&rig).count, 0);
	rig_close(&rig);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_key_that_returned_to_its_base_is_sent),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
