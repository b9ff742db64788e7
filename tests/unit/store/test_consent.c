/* SPDX-License-Identifier: Apache-2.0 */
/* test_consent.c - others who must agree to each group: every answer, on either side of COMMIT. */
#include "shim/store/replica.h"
#include "tests/lib/shadow.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

/* What the next questions are answered with. */
struct others {
	enum err before;
	enum err after;
	unsigned asked_before;
	unsigned asked_after;
	enum err committed; /* as after_commit() was told */
	int64_t head;	    /* of the group */
	size_t rows;
};

struct scene {
	struct rig rig; /* its store has no thread */
	struct others others;
	unsigned faults;
	unsigned answered;
};

static enum err before_commit(void *context, const struct store_group *group)
{
	struct others *others = context;

	others->asked_before++;
	others->head = group->head;
	others->rows = group->row_count;
	return others->before;
}

static enum err after_commit(void *context, enum err committed)
{
	struct others *others = context;

	others->asked_after++;
	others->committed = committed;
	return others->after;
}

static void on_fault(void *context, enum err e)
{
	struct scene *scene = context;

	(void)e;
	scene->faults++;
}

static void on_done(struct op *op)
{
	struct scene *scene = op->owner;

	scene->answered++;
}

static int set_up(void **state)
{
	struct scene *scene = calloc(1, sizeof(*scene));
	char problem[STORE_PROBLEM_BYTES];

	assert_non_null(scene);
	rig_open(&scene->rig);
	rig_down(&scene->rig);
	scene->rig.config.consent = (struct store_consent){.before_commit = before_commit,
							   .after_commit = after_commit,
							   .context = &scene->others};
	scene->rig.config.listener.on_fault = on_fault;
	scene->rig.config.listener.context = scene;
	assert_int_equal(store_open(&scene->rig.config, &scene->rig.store, problem), ERR_OK);
	assert_int_equal(store_reader_new(scene->rig.store, &scene->rig.reader), ERR_OK);
	*state = scene;
	return 0;
}

static int tear_down(void **state)
{
	struct scene *scene = *state;

	rig_close(&scene->rig);
	free(scene);
	return 0;
}

/* Submits a put of one letter. */
static void submit(struct scene *scene, struct op *op, const char *key)
{
	*op = (struct op){
		.kind = OP_PUT,
		.owner = scene,
		.on_done = on_done,
		.in.put = {.key = bytes_of_string(key), .value = BYTES_LITERAL("v")},
	};
	assert_int_equal(store_submit(scene->rig.store, op), ERR_OK);
}

static void test_a_yes_on_both_sides(void **state)
{
	struct scene *scene = *state;
	struct op op;

	submit(scene, &op, "a");
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(scene->answered, 1);
	assert_int_equal(op.err, ERR_OK);
	assert_int_equal(scene->others.asked_before, 1);
	assert_int_equal(scene->others.asked_after, 1);
	assert_int_equal(scene->others.head, 2);
	assert_int_equal(scene->others.rows, 1);
	assert_int_equal(scene->others.committed, ERR_OK);
	assert_non_null(rig_get(&scene->rig, "a", 0));
}

/* Nothing is seen or answered meanwhile, and nothing else is written.  The values that are on the
 * disk go into the cache then. */
static void test_no_answer_yet(void **state)
{
	struct scene *scene = *state;
	struct store_stats stats;
	struct op first, second;

	scene->others.before = scene->others.after = ERR_AGAIN;
	submit(scene, &first, "a");
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	submit(scene, &second, "b");
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(scene->others.asked_before, 2);
	assert_int_equal(scene->others.asked_after, 0);
	scene->others.before = ERR_OK;
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(scene->others.asked_after, 2);
	assert_int_equal(scene->answered, 0);
	store_stats(scene->rig.store, &stats);
	assert_int_not_equal(stats.value_cache_bytes, 0);
	assert_int_equal(store_head(scene->rig.store), 1);
	assert_null(rig_get(&scene->rig, "a", 0));
	scene->others.after = ERR_OK;
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(scene->answered, 2);
	assert_int_equal(first.revision, 2);
	assert_int_equal(second.revision, 3);
	assert_non_null(rig_get(&scene->rig, "a", 0));
}

static void test_a_no_before_the_commit_takes_back(void **state)
{
	struct scene *scene = *state;
	struct op op;

	scene->others.before = ERR_TIMEOUT;
	submit(scene, &op, "a");
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op.err, ERR_TIMEOUT);
	assert_int_equal(op.revision, 1);
	assert_int_equal(scene->others.asked_after, 0);
	assert_null(rig_get(&scene->rig, "a", 0));
	scene->others.before = ERR_OK;
	submit(scene, &op, "a");
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op.revision, 2); /* nobody has seen the one that was taken back */
	assert_int_equal(scene->faults, 0);
}

static void test_nobody_knows_who_has_the_group(void **state)
{
	struct scene *scene = *state;
	struct op op;

	scene->others.before = ERR_STOPPED;
	submit(scene, &op, "a");
	assert_int_equal(store_turn(scene->rig.store), ERR_STOPPED);
	assert_int_equal(op.err, ERR_STOPPED);
	assert_int_equal(scene->faults, 1);
}

static void test_a_no_after_the_commit_stops_the_store(void **state)
{
	struct scene *scene = *state;
	struct op op;
	char problem[STORE_PROBLEM_BYTES];

	scene->others.after = ERR_TIMEOUT;
	submit(scene, &op, "a");
	assert_int_equal(store_turn(scene->rig.store), ERR_STOPPED);
	assert_int_equal(op.err, ERR_STOPPED);
	assert_int_equal(scene->faults, 1);
	assert_null(rig_get(&scene->rig, "a", 0));
	scene->others.after = ERR_OK;
	rig_down(&scene->rig);
	assert_int_equal(rig_up(&scene->rig, problem), ERR_OK);
	assert_non_null(rig_get(&scene->rig, "a", 0)); /* it was on the disk */
}

/* A stop waits for nobody; with a thread and without one. */
static void stop_while_asking(struct scene *scene, enum err before, bool is_kept)
{
	char problem[STORE_PROBLEM_BYTES];
	struct rig_op put = {
		.op = {.kind = OP_PUT,
		       .in.put = {.key = BYTES_LITERAL("a"), .value = BYTES_LITERAL("v")}}};

	scene->others.before = before;
	scene->others.after = ERR_AGAIN;
	assert_int_equal(rig_submit(&scene->rig, &put), ERR_OK);
	rig_down(&scene->rig);
	assert_int_equal(rig_wait(&put), ERR_STOPPED);
	assert_int_equal(scene->faults, 0);
	scene->others.before = scene->others.after = ERR_OK;
	assert_int_equal(rig_up(&scene->rig, problem), ERR_OK);
	assert_true((rig_get(&scene->rig, "a", 0) != NULL) == is_kept);
}

static void test_a_stop_before_the_commit(void **state)
{
	stop_while_asking(*state, ERR_AGAIN, false);
	stop_while_asking(*state, ERR_AGAIN, false); /* now with a thread */
}

static void test_a_stop_after_the_commit(void **state)
{
	stop_while_asking(*state, ERR_OK, true);
}

static bool may_defer(void *context)
{
	(void)context;
	return true;
}

static enum deferred_answer defer_all_but_a(struct bytes key, struct bytes value,
					    const struct bytes *old)
{
	(void)value;
	(void)old;
	return bytes_equal(key, BYTES_LITERAL("a")) ? DEFERRED_NO : DEFERRED_YES;
}

/* The store stops while a put of `key` has no answer, and an earlier put is only in memory. */
static void stop_with_deferred_write(struct scene *scene, enum err before, const char *key)
{
	struct rig *rig = &scene->rig;
	char problem[STORE_PROBLEM_BYTES];
	struct op op;
	int64_t seen;

	rig_down(rig);
	rig->config.light = defer_all_but_a;
	rig->config.consent.may_defer = may_defer;
	assert_int_equal(rig_up(rig, problem), ERR_OK);
	rig_put(rig, "first", "reserves revisions");
	seen = rig_put(rig, "deferred", "v");
	assert_int_equal(store_settled(rig->store), seen - 1);
	scene->others.before = before;
	scene->others.after = ERR_AGAIN;
	submit(scene, &op, key);
	rig_down(rig);
	assert_int_equal(op.err, ERR_STOPPED);
	assert_int_equal(scene->faults, 0);
	scene->others.before = scene->others.after = ERR_OK;
	assert_int_equal(rig_up(rig, problem), ERR_OK);
	assert_non_null(rig_get(rig, "deferred", 0));
	/* Once the others have agreed to a group, they may have acknowledged it. */
	assert_true((rig_get(rig, key, 0) != NULL) == (before == ERR_OK));
	assert_int_equal(store_head(rig->store), seen + (before == ERR_OK));
	assert_int_equal(store_lost_until(rig->store), 0);
}

static void test_a_stop_before_a_commit_keeps_deferred_writes(void **state)
{
	stop_with_deferred_write(*state, ERR_AGAIN, "a");
}

static void test_a_stop_before_a_deferral_keeps_deferred_writes(void **state)
{
	stop_with_deferred_write(*state, ERR_AGAIN, "b");
}

static void test_a_stop_after_a_commit_ends_the_reservation(void **state)
{
	stop_with_deferred_write(*state, ERR_OK, "a");
}

static void test_a_stop_after_a_deferral_keeps_deferred_writes(void **state)
{
	stop_with_deferred_write(*state, ERR_OK, "b");
}

/* --- the same history elsewhere --------------------------------------------------------------- */

static void test_a_group_that_does_not_follow_is_refused(void **state)
{
	struct scene *scene = *state;
	struct store_group early = {.before = 5, .head = 5}, late = {.before = 0, .head = 1};
	struct op op = {.kind = OP_REPLAY, .owner = scene, .on_done = on_done, .in.replay = &early};

	assert_int_equal(store_submit(scene->rig.store, &op), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op.err, ERR_FUTURE_REVISION);
	op.in.replay = &late;
	assert_int_equal(store_submit(scene->rig.store, &op), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op.err, ERR_COMPACTED);
}

static void row_of_a(const struct store_group *group, size_t index, struct log_row *ret_row)
{
	*ret_row = (struct log_row){.revision = group->before + 1 + (int64_t)index,
				    .key = BYTES_LITERAL("a"),
				    .value = BYTES_LITERAL("v")};
}

static enum err never_comes(const struct store_group *group)
{
	(void)group;
	return ERR_TIMEOUT;
}

static void test_a_group_whose_rest_does_not_come_is_taken_back(void **state)
{
	struct scene *scene = *state;
	struct store_group group = {
		.before = 1, .head = 3, .row_count = 2, .row = row_of_a, .go_on = never_comes};
	struct op op = {.kind = OP_REPLAY, .owner = scene, .on_done = on_done, .in.replay = &group};

	group.compacted = NEVER_COMPACTED;
	assert_int_equal(store_submit(scene->rig.store, &op), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op.err, ERR_TIMEOUT);
	assert_int_equal(store_head(scene->rig.store), 1);
	assert_int_equal(scene->others.rows, 0);
	group.go_on = NULL;
	assert_int_equal(store_submit(scene->rig.store, &op), ERR_OK);
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(op.err, ERR_OK);
	assert_int_equal(store_head(scene->rig.store), 3);
}

/* Of a group of several ops it has the first rows before the last op runs. */
static void test_a_shadow_begins_early(void **state)
{
	struct scene *scene = *state;
	struct op ops[6], lease = {.kind = OP_LEASE_GRANT, .in.lease_grant = {7, 100}};
	char problem[STORE_PROBLEM_BYTES];
	struct shadow shadow;

	rig_down(&scene->rig);
	shadow_open(&shadow);
	scene->rig.config.consent = shadow_consent(&shadow);
	assert_int_equal(store_open(&scene->rig.config, &scene->rig.store, problem), ERR_OK);
	assert_int_equal(store_reader_new(scene->rig.store, &scene->rig.reader), ERR_OK);
	submit(scene, &ops[0], "a");
	submit(scene, &ops[1], "a");
	submit(scene, &ops[2], "b");
	lease.owner = scene;
	lease.on_done = on_done;
	assert_int_equal(store_submit(scene->rig.store, &lease), ERR_OK);
	submit(scene, &ops[3], "c");
	submit(scene, &ops[4], "a");
	submit(scene, &ops[5], "d");
	ops[3].in.put.lease = 7;
	ops[4].in.put.ignore_value = true;
	ops[4].in.put.value = bytes_of(NULL, 0);
	ops[4].in.put.key = BYTES_LITERAL("missing");
	assert_int_equal(store_turn(scene->rig.store), ERR_OK);
	assert_int_equal(scene->answered, 7);
	assert_int_equal(ops[4].err, ERR_KEY_NOT_FOUND);
	assert_int_equal(shadow.groups, 1);
	assert_int_equal(shadow.beginnings, 1);
	shadow_compare(&shadow, scene->rig.store, scene->rig.reader);
	shadow_close(&shadow);
}

/* Grants, ends, a jump, alarms and a compaction in as few groups as the writer makes of them. */
static void test_a_shadow_holds_the_same(void **state)
{
	static const enum op_kind alarms[] = {OP_ALARM_SET, OP_ALARM_CLEAR};
	struct op jump = {.kind = OP_JUMP, .in.jump.revision = 1000};
	struct op revoke = {.kind = OP_LEASE_REVOKE, .in.lease_revoke.id = 7};
	struct shadow shadow;
	struct rig rig = {0};

	(void)state;
	shadow_open(&shadow);
	rig.config.consent = shadow_consent(&shadow);
	rig_open(&rig);
	assert_int_equal(rig_grant(&rig, 7, 100), ERR_OK);
	for (int i = 0; i < 2; i++) {
		struct op put = {.kind = OP_PUT,
				 .in.put = {.key = BYTES_LITERAL("leased"), .lease = 7}};
		struct op alarm = {.kind = alarms[i], .in.alarm = ALARM_NOSPACE};

		assert_int_equal(rig_do(&rig, &put), ERR_OK);
		rig_put(&rig, "b", "2");
		shadow_compare(&shadow, rig.store, rig.reader);
		assert_int_equal(rig_do(&rig, &alarm), ERR_OK);
		shadow_compare(&shadow, rig.store, rig.reader);
		if (i)
			break;
		alarm.kind = OP_ALARM_CLEAR;
		assert_int_equal(rig_do(&rig, &alarm), ERR_OK);
		assert_int_equal(rig_do(&rig, &jump), ERR_OK);
		shadow_compare(&shadow, rig.store, rig.reader);
	}
	assert_int_equal(rig_do(&rig, &revoke), ERR_OK);
	assert_null(rig_get(&shadow.rig, "leased", 0));
	assert_int_equal(rig_compact(&rig, store_head(rig.store), true), ERR_OK);
	shadow_compare(&shadow, rig.store, rig.reader);
	assert_true(shadow.groups >= 10);
	rig_close(&rig);
	shadow_close(&shadow);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_yes_on_both_sides, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_no_answer_yet, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_no_before_the_commit_takes_back, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_nobody_knows_who_has_the_group, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_a_no_after_the_commit_stops_the_store, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_a_stop_before_the_commit, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_stop_after_the_commit, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_stop_before_a_commit_keeps_deferred_writes,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_stop_before_a_deferral_keeps_deferred_writes,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_stop_after_a_commit_ends_the_reservation,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_stop_after_a_deferral_keeps_deferred_writes,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_group_that_does_not_follow_is_refused,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_group_whose_rest_does_not_come_is_taken_back,
						set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_shadow_begins_early, set_up, tear_down),
		cmocka_unit_test(test_a_shadow_holds_the_same),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
