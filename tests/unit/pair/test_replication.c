/* SPDX-License-Identifier: Apache-2.0 */
/* test_stream.c - two stores keep one history, whatever happens to the line and to either box. */
#include "tests/harness/twin_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static int set_up(void **state)
{
	struct twins *twins = calloc(1, sizeof(*twins));

	assert_non_null(twins);
	twins_open(twins, true);
	*state = twins;
	return 0;
}

static int tear_down(void **state)
{
	twins_close(*state);
	free(*state);
	return 0;
}

static void test_what_one_commits_the_other_has(void **state)
{
	struct twins *twins = *state;
	struct rig *leader = &twins->twin[0].rig, *follower = &twins->twin[1].rig;

	for (int i = 0; i < 100; i++) {
		char key[16];

		snprintf(key, sizeof(key), "key-%d", i % 30);
		rig_put(leader, key, "value");
	}
	assert_int_equal(rig_grant(leader, 7, 100), ERR_OK);
	rig_delete(leader, "key-1", "key-2");
	assert_int_equal(rig_compact(leader, 50, false), ERR_OK);
	twins_compare(twins);
	assert_non_null(rig_get(follower, "key-5", 0));
}

/* --- a put that waits ------------------------------------------------------------------------- */

static void put_later(struct twin *twin, struct rig_op *put, const char *key)
{
	*put = (struct rig_op){
		.op = {.kind = OP_PUT,
		       .in.put = {.key = bytes_of_string(key), .value = BYTES_LITERAL("later")}}};
	assert_int_equal(rig_submit(&twin->rig, put), ERR_OK);
}

struct heads {
	struct twin *twin;
	int64_t head;
};

static bool has_on_disk(void *context)
{
	const struct heads *heads = context;
	struct stream_state state;

	stream_state(heads->twin->stream, &state);
	return state.head >= heads->head;
}

static void until_on_disk(struct twin *twin, int64_t head)
{
	struct heads heads = {twin, head};

	rig_until(has_on_disk, &heads, "a group did not get to the disk");
}

static void nap(void)
{
	nanosleep(&(struct timespec){.tv_nsec = 100000000}, NULL);
}

/* --- breaks at each point of a group's life --------------------------------------------------- */

/* The group does not get to the follower, or its answer does not come back: nobody is answered,
 * nobody sees it.  Then the other one leads, and this one takes its history. */
static void lose_the_leader(void **state, int holed, bool other_has_it)
{
	struct twins *twins = *state;
	struct twin *old = &twins->twin[0], *new = &twins->twin[1];
	int64_t head = rig_put(&old->rig, "a", "1");
	struct rig_op put;

	twins_compare(twins);
	twin_set_role(old, PAIR_LEADS, 1);
	atomic_store(&twins->cable.is_holed[holed], true);
	put_later(old, &put, "b");
	until_on_disk(old, head + 1);
	if (other_has_it)
		until_on_disk(new, head + 1);
	nap();
	assert_false(atomic_load(&put.done));
	assert_int_equal(store_head(old->rig.store), head);
	assert_int_equal(store_head(new->rig.store), head);
	twin_stop(old);
	assert_int_equal(rig_wait(&put), ERR_STOPPED);
	atomic_store(&old->leads, false);
	twin_set_role(new, PAIR_WAITS, 1);
	twin_set_role(new, PAIR_ALONE, 2);
	rig_put(&new->rig, "c", "3");
	assert_true((rig_get(&new->rig, "b", 0) != NULL) == other_has_it);
	atomic_store(&twins->cable.is_holed[holed], false);
	twin_start(old);
	if (!other_has_it) { /* a group that nobody else has */
		while (!atomic_load(&old->copies))
			nap();
		twin_stop(old);
		twin_start(old);
	}
	twin_until_in_step(new, 0);
	rig_put(&new->rig, "d", "4");
	twins_compare(twins);
}

static void test_a_group_that_did_not_arrive(void **state)
{
	lose_the_leader(state, 0, false);
}

static void test_a_group_whose_answer_did_not_arrive(void **state)
{
	lose_the_leader(state, 1, true);
}

/* Who may be alone goes on when it is told that the other is gone, and not before. */
static void test_a_follower_that_dies(void **state)
{
	struct twins *twins = *state;
	struct twin *leader = &twins->twin[0], *follower = &twins->twin[1];
	unsigned steps = atomic_load(&leader->in_steps);
	struct rig_op put;

	rig_put(&leader->rig, "a", "1");
	twin_stop(follower);
	put_later(leader, &put, "b");
	assert_int_equal(rig_wait(&put), ERR_OK);
	for (int i = 0; i < 1000; i++)
		rig_put(&leader->rig, i % 2 ? "c" : "d", "value");
	assert_int_equal(rig_grant(&leader->rig, 9, 100), ERR_OK);
	twin_start(follower);
	twin_until_in_step(leader, steps);
	assert_int_equal(atomic_load(&follower->copies), 1); /* the first one */
	twins_compare(twins);
	rig_put(&leader->rig, "e", "5");
	twins_compare(twins);
}

/* Without a pair, as an older release would. */
static void write_as_a_stranger(struct twin *twin, int count)
{
	char problem[STORE_PROBLEM_BYTES];

	twin_stop(twin);
	twin->rig.config.consent = (struct store_consent){0};
	assert_int_equal(rig_up(&twin->rig, problem), ERR_OK);
	twin->strange = store_head(twin->rig.store) + 1;
	while (count--)
		rig_put(&twin->rig, "strange", "value");
	rig_down(&twin->rig);
}

static bool has_copy(void *context)
{
	return atomic_load(&((struct twin *)context)->copies);
}

/* Both have other writes under the same revisions, and who leads has more of them. */
static void meet_after_a_stranger(struct twins *twins, int leads)
{
	struct twin *leader = &twins->twin[leads], *other = &twins->twin[!leads];
	unsigned steps;

	rig_put(&twins->twin[0].rig, "a", "1");
	twins_compare(twins);
	write_as_a_stranger(&twins->twin[1], 3);
	for (int i = leads ? 2 : 5; i; i--)
		rig_put(&twins->twin[0].rig, "b", "2");
	if (leads) {
		twin_stop(other);
		atomic_store(&other->leads, false);
		atomic_store(&leader->leads, true);
		atomic_store(&leader->turn, 2);
		twin_start(leader);
	}
	atomic_store(&other->copies, 0);
	twin_start(other);
	rig_until(has_copy, other, "the boxes count a stranger's rows as common");
	twin_stop(other);
	other->strange = 0;
	steps = atomic_load(&leader->in_steps);
	twin_start(other);
	twin_until_in_step(leader, steps);
	twins_compare(twins);
}

static void test_rows_of_a_stranger_are_no_common_history(void **state)
{
	meet_after_a_stranger(*state, 0);
}

static void test_nor_where_their_box_leads(void **state)
{
	meet_after_a_stranger(*state, 1);
}

static void test_a_line_that_breaks_while_all_write(void **state)
{
	struct twins *twins = *state;
	struct twin *leader = &twins->twin[0];
	struct rig_op puts[64];

	for (int round = 0; round < 5; round++) {
		unsigned steps = atomic_load(&leader->in_steps);

		for (int i = 0; i < 64; i++)
			put_later(leader, &puts[i], i % 3 ? "x" : "y");
		cable_break(&twins->cable);
		for (int i = 0; i < 64; i++)
			assert_int_equal(rig_wait(&puts[i]), ERR_OK);
		twin_until_in_step(leader, steps);
	}
	twins_compare(twins);
	assert_int_equal(atomic_load(&twins->twin[1].copies), 1);
}

/* The follower begins with rows of a group whose ops still run.  Where they come slowly it does the
 * group when it has all. */
static void put_many(struct twins *twins, int bytes_a_second)
{
	enum { PUTS = 500 };
	static struct rig_op puts[PUTS];
	static char value[1000];
	struct twin *leader = &twins->twin[0];
	int tries = 0;
	unsigned before;

	memset(value, 'v', sizeof(value));
	twins_compare(twins);
	do {
		assert_true(tries++ < 10);
		before = atomic_load(&leader->box.silences);
		atomic_store(&twins->cable.bytes_a_second, bytes_a_second);
		for (int i = 0; i < PUTS; i++) {
			puts[i] = (struct rig_op){
				.op = {.kind = OP_PUT,
				       .in.put = {.key = BYTES_LITERAL("many"),
						  .value = bytes_of(value, sizeof(value))}}};
			assert_int_equal(rig_submit(&leader->rig, &puts[i]), ERR_OK);
		}
		for (int i = 0; i < PUTS; i++)
			assert_int_equal(rig_wait(&puts[i]), ERR_OK);
		atomic_store(&twins->cable.bytes_a_second, 0);
		twins_compare(twins);
	} while (atomic_load(&leader->box.silences) > before);
}

static void test_many_puts_at_once(void **state)
{
	put_many(*state, 0);
}

static void test_many_puts_on_a_slow_line(void **state)
{
	put_many(*state, 400000);
}

/* --- sizes and speeds ------------------------------------------------------------------------- */

/* ROWS=800000 for as many as a big cluster has; it takes a minute. */
static void test_a_group_of_many_rows(void **state)
{
	enum { IN_ONE = 100 };
	const char *wish = getenv("ROWS");
	int count = wish ? (int)strtol(wish, NULL, 10) : 50000;
	struct twins *twins = *state;
	struct rig *leader = &twins->twin[0].rig;
	static struct request requests[IN_ONE];
	static char keys[IN_ONE][16];

	for (int i = 0; i < count; i += IN_ONE) {
		struct op op = {.kind = OP_TXN,
				.arena = &leader->arena,
				.in.txn = {.success = requests, .success_count = IN_ONE}};

		for (int j = 0; j < IN_ONE; j++) {
			snprintf(keys[j], sizeof(keys[j]), "k%07d", i + j);
			requests[j] = (struct request){.kind = REQUEST_PUT,
						       .as.put.key = bytes_of_string(keys[j])};
		}
		assert_int_equal(rig_do(leader, &op), ERR_OK);
		rig_forget(leader);
	}
	assert_int_equal(rig_delete(leader, "k", "l"), count);
	twins_compare(twins);
	assert_int_equal(atomic_load(&twins->twin[0].in_steps), 1);
}

/* Where beats wait behind what is written, each try is silent.  On a machine that has no time for
 * this test some may be. */
static void test_a_slow_line(void **state)
{
	static char value[100001];
	struct twins *twins = *state;
	const atomic_uint *silences = &twins->twin[0].box.silences;
	unsigned before;
	int tries = 0;

	memset(value, 'v', sizeof(value) - 1);
	do {
		assert_true(tries++ < 10);
		before = atomic_load(silences);
		atomic_store(&twins->cable.bytes_a_second, 200000);
		for (int i = 0; i < 5; i++)
			rig_put(&twins->twin[0].rig, "big", value);
		atomic_store(&twins->cable.bytes_a_second, 0);
		twins_compare(twins);
	} while (atomic_load(silences) > before);
}

int main(void)
{
#define WITH_TWINS(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		WITH_TWINS(test_what_one_commits_the_other_has),
		WITH_TWINS(test_a_group_that_did_not_arrive),
		WITH_TWINS(test_a_group_whose_answer_did_not_arrive),
		WITH_TWINS(test_a_follower_that_dies),
		WITH_TWINS(test_rows_of_a_stranger_are_no_common_history),
		WITH_TWINS(test_nor_where_their_box_leads),
		WITH_TWINS(test_a_line_that_breaks_while_all_write),
		WITH_TWINS(test_many_puts_at_once),
		WITH_TWINS(test_many_puts_on_a_slow_line),
		WITH_TWINS(test_a_group_of_many_rows),
		WITH_TWINS(test_a_slow_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
