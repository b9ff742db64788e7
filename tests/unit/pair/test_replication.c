/* SPDX-License-Identifier: Apache-2.0 */
/* test_replication.c - two stores keep one history despite faults of the link or of either
 * member. */
#include "shim/pair/replication/replication_internal.h"
#include "shim/store/internal.h"
#include "tests/lib/twin_rig.h"

#include <limits.h>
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
	struct replication_status state;

	replication_status(heads->twin->stream, &state);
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

/* --- failures at each stage of a group -------------------------------------------------------- */

/* The group or its confirmation is lost, so the write is neither acknowledged nor published.  The
 * follower then leads, and the former leader takes its history. */
static void lose_the_leader(void **state, int holed, bool follower_has_group)
{
	struct twins *twins = *state;
	struct twin *old = &twins->twin[0], *new = &twins->twin[1];
	int64_t head = rig_put(&old->rig, "a", "1");
	struct rig_op put;

	twins_compare(twins);
	twin_set_role(old, PAIR_LEADER, 1);
	atomic_store(&twins->cable.is_holed[holed], true);
	put_later(old, &put, "b");
	until_on_disk(old, head + 1);
	if (follower_has_group)
		until_on_disk(new, head + 1);
	nap();
	assert_false(atomic_load(&put.done));
	assert_int_equal(store_head(old->rig.store), head);
	assert_int_equal(store_head(new->rig.store), head);
	twin_stop(old);
	assert_int_equal(rig_wait(&put), ERR_STOPPED);
	atomic_store(&old->leads, false);
	twin_set_role(new, PAIR_WAITING, 1);
	twin_set_role(new, PAIR_DEGRADED, 2);
	rig_put(&new->rig, "c", "3");
	assert_true((rig_get(&new->rig, "b", 0) != NULL) == follower_has_group);
	atomic_store(&twins->cable.is_holed[holed], false);
	twin_start(old);
	if (!follower_has_group) { /* it has a group that the new leader lacks */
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

/* A degraded leader stops waiting for its follower when the session ends, and not before. */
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

/* Writes without a pair, as an older release would. */
static void write_without_the_pair(struct twin *twin, int count)
{
	char problem[STORE_PROBLEM_BYTES];

	twin_stop(twin);
	twin->rig.config.consent = (struct store_consent){0};
	assert_int_equal(rig_up(&twin->rig, problem), ERR_OK);
	twin->foreign_from = store_head(twin->rig.store) + 1;
	while (count--)
		rig_put(&twin->rig, "strange", "value");
	rig_down(&twin->rig);
}

static bool has_copy(void *context)
{
	return atomic_load(&((struct twin *)context)->copies);
}

/* The members have different writes at the same revisions, and the leader has more of them. */
static void connect_after_foreign_writes(struct twins *twins, int leads)
{
	struct twin *leader = &twins->twin[leads], *other = &twins->twin[!leads];
	unsigned steps;

	rig_put(&twins->twin[0].rig, "a", "1");
	twins_compare(twins);
	write_without_the_pair(&twins->twin[1], 3);
	for (int i = leads ? 2 : 5; i; i--)
		rig_put(&twins->twin[0].rig, "b", "2");
	if (leads) {
		twin_stop(other);
		atomic_store(&other->leads, false);
		atomic_store(&leader->leads, true);
		atomic_store(&leader->epoch, 2);
		twin_start(leader);
	}
	atomic_store(&other->copies, 0);
	twin_start(other);
	rig_until(has_copy, other, "the boxes count a stranger's rows as common");
	twin_stop(other);
	other->foreign_from = 0;
	steps = atomic_load(&leader->in_steps);
	twin_start(other);
	twin_until_in_step(leader, steps);
	twins_compare(twins);
}

static void test_rows_of_a_stranger_are_no_common_history(void **state)
{
	connect_after_foreign_writes(*state, 0);
}

static void test_nor_where_their_member_leads(void **state)
{
	connect_after_foreign_writes(*state, 1);
}

#define RECORD_BYTES 100000
#define MANY_RECORDS (REPLICATION_CATCH_UP_BYTES / RECORD_BYTES + 10)

struct record_range {
	int first, end;
	char fill; /* 0 deletes the records */
};

static enum err write_range(struct apply *apply, void *context)
{
	static char value[RECORD_BYTES];
	const struct record_range *range = context;
	enum err e = ERR_OK;

	memset(value, range->fill, sizeof(value));
	for (int i = range->first; i < range->end && !e; i++) {
		char name[32];

		snprintf(name, sizeof(name), "staged/%04d", i);
		e = range->fill ? apply_set_state(apply, bytes_of_string(name),
						  bytes_of(value, sizeof(value)))
				: apply_delete_state(apply, bytes_of_string(name));
	}
	return e;
}

static void write_records(struct twins *twins, struct record_range range)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {.fn = write_range, .context = &range}};

	assert_int_equal(rig_do(&twins->twin[0].rig, &op), ERR_OK);
}

static bool has_copy_or_caught_up(void *context)
{
	struct twins *twins = context;

	return has_copy(&twins->twin[1]) || atomic_load(&twins->twin[0].in_steps);
}

/* Runs the follower until it has the leader's data.  Returns whether that took a full copy. */
static bool rejoins_by_copy(struct twins *twins)
{
	struct twin *follower = &twins->twin[1];

	atomic_store(&follower->copies, 0);
	atomic_store(&twins->twin[0].in_steps, 0);
	twin_start(follower);
	rig_until(has_copy_or_caught_up, twins, "the follower did not get the data");
	if (!has_copy(follower))
		twins_compare(twins);
	twin_stop(follower);
	return has_copy(follower);
}

static void test_only_records_that_differ_count_for_the_limit(void **state)
{
	struct twins *twins = *state;

	twin_stop(&twins->twin[1]);
	write_records(twins, (struct record_range){5, MANY_RECORDS, 'a'});
	assert_true(rejoins_by_copy(twins));

	write_records(twins, (struct record_range){0, 10, 'b'});
	write_records(twins, (struct record_range){100, 110, 0});
	write_records(twins, (struct record_range){MANY_RECORDS - 2, MANY_RECORDS, 0});
	assert_false(rejoins_by_copy(twins));

	write_records(twins, (struct record_range){MANY_RECORDS, MANY_RECORDS + 10, 'c'});
	assert_false(rejoins_by_copy(twins));

	write_records(twins, (struct record_range){0, MANY_RECORDS + 10, 0});
	assert_true(rejoins_by_copy(twins));
	assert_false(rejoins_by_copy(twins));
}

static void test_a_transport_that_breaks_while_all_write(void **state)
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

/* The follower starts to apply a group whose ops still run.  If the rows arrive slowly, it applies
 * the group when it is complete. */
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
		before = atomic_load(&leader->member.silences);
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
	} while (atomic_load(&leader->member.silences) > before);
}

static void test_many_puts_at_once(void **state)
{
	put_many(*state, 0);
}

static void test_many_puts_on_a_slow_transport(void **state)
{
	put_many(*state, 400000);
}

/* --- deferred groups -------------------------------------------------------------------------- */

static enum deferred_answer defer_all(struct bytes key, struct bytes value, const struct bytes *old)
{
	(void)key;
	(void)value;
	(void)old;
	return DEFERRED_YES;
}

static bool has_published(void *context)
{
	const struct heads *heads = context;

	return store_head(heads->twin->rig.store) >= heads->head;
}

/* Leaves one write in the memory of both members. */
static void defer_a_write(struct twins *twins)
{
	struct twin *leader = &twins->twin[0];
	struct heads follower = {.twin = &twins->twin[1]};
	unsigned steps = atomic_load(&leader->in_steps);

	for (int i = 1; i >= 0; i--)
		twin_stop(&twins->twin[i]);
	for (int i = 0; i < 2; i++) {
		twins->twin[i].rig.config.light = defer_all;
		twin_start(&twins->twin[i]);
	}
	twin_until_in_step(leader, steps);
	twin_set_role(leader, PAIR_LEADER, 1);
	rig_put(&leader->rig, "a", "reserves revisions");
	follower.head = rig_put(&leader->rig, "a", "deferred");
	rig_until(has_published, &follower, "the follower did not publish the write");
	assert_int_equal(store_settled(follower.twin->rig.store), follower.head - 1);
}

/* --- a local batch that resembles the leader's group ------------------------------------------ */

/* Holds the follower's writer after the ops of each batch, until the test lets that batch pass. */
static struct {
	atomic_uint arrived, passed;
	struct store_consent consent; /* the follower's own */
} gate;

static bool is_gate_open(void *context)
{
	(void)context;
	return atomic_load(&gate.passed) >= atomic_load(&gate.arrived);
}

static bool is_gate_holding(void *context)
{
	return !is_gate_open(context);
}

static enum err before_commit_after_gate(void *context, const struct store_group *group)
{
	atomic_fetch_add(&gate.arrived, 1);
	rig_until(is_gate_open, NULL, "the gate did not open");
	return gate.consent.before_commit(context, group);
}

static bool has_queued_group(void *context)
{
	struct replication *stream = context;
	bool has;

	pthread_mutex_lock(&stream->lock);
	has = stream->current;
	pthread_mutex_unlock(&stream->lock);
	return has;
}

static bool has_no_queued_group(void *context)
{
	return !has_queued_group(context);
}

static enum err do_nothing(struct apply *apply, void *context)
{
	(void)apply;
	(void)context;
	return ERR_OK;
}

/* Whether the writer has confirmed its last batch to the leader. */
static bool has_confirmed(struct replication *stream)
{
	bool has;

	pthread_mutex_lock(&stream->lock);
	has = stream->is_taking;
	pthread_mutex_unlock(&stream->lock);
	return has;
}

/* The leader's group arrives while the follower's writer has the empty batch of a watchdog's probe.
 * Returns whether that batch was confirmed in place of the group. */
static bool is_confirmed_by_probe(struct twins *twins, struct op op)
{
	struct twin *leader = &twins->twin[0], *follower = &twins->twin[1];
	struct store_consent *consent = &follower->rig.store->config.consent;
	struct rig_op probe = {.op = {.kind = OP_APPLY, .in.apply.fn = do_nothing}};
	struct rig_op write = {.op = op};
	bool is_confirmed;

	rig_until(has_no_queued_group, follower->stream, "the follower did not finish the write");
	atomic_store(&gate.arrived, 0);
	atomic_store(&gate.passed, 0);
	if (consent->before_commit != before_commit_after_gate) {
		gate.consent = *consent;
		consent->before_commit = before_commit_after_gate;
	}
	assert_int_equal(rig_submit(&follower->rig, &probe), ERR_OK);
	rig_until(is_gate_holding, NULL, "the probe did not run");
	assert_int_equal(rig_submit(&leader->rig, &write), ERR_OK);
	rig_until(has_queued_group, follower->stream, "the group did not arrive");
	atomic_store(&gate.passed, 1);
	rig_until(is_gate_holding, NULL, "the group did not run");
	nap();
	is_confirmed = has_confirmed(follower->stream) || atomic_load(&write.done);
	atomic_store(&gate.passed, UINT_MAX);
	assert_int_equal(rig_wait(&probe), ERR_OK);
	assert_int_equal(rig_wait(&write), ERR_OK);
	return is_confirmed;
}

/* The leader's flush is an empty group too, but it commits the deferred writes. */
static void test_a_probe_does_not_confirm_a_flush(void **state)
{
	defer_a_write(*state);
	assert_false(is_confirmed_by_probe(*state, (struct op){.kind = OP_SETTLE}));
}

/* Users and roles are stored as such records. */
static enum err write_record(struct apply *apply, void *context)
{
	(void)context;
	return apply_set_state(apply, BYTES_LITERAL("record"), BYTES_LITERAL("value"));
}

static void test_a_probe_does_not_confirm_a_group_without_revisions(void **state)
{
	struct twins *twins = *state;
	int64_t head = rig_put(&twins->twin[0].rig, "a", "1");
	const struct {
		const char *name;
		struct op op;
	} writes[] = {
		{"a compaction", {.kind = OP_COMPACT, .in.compact.revision = head}},
		{"a raised alarm", {.kind = OP_ALARM_SET, .in.alarm = ALARM_NOSPACE}},
		{"a cleared alarm", {.kind = OP_ALARM_CLEAR, .in.alarm = ALARM_NOSPACE}},
		{"a grant",
		 {.kind = OP_LEASE_GRANT, .in.lease_grant = {.id = 7, .ttl_seconds = 600}}},
		{"a revocation", {.kind = OP_LEASE_REVOKE, .in.lease_revoke.id = 7}},
		{"a record", {.kind = OP_APPLY, .in.apply.fn = write_record}},
	};
	int early = 0;

	for (size_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
		if (!is_confirmed_by_probe(twins, writes[i].op))
			continue;
		print_error("%s was confirmed before the follower had it\n", writes[i].name);
		early++;
	}
	assert_int_equal(early, 0);
	assert_int_equal(store_head(twins->twin[0].rig.store), head);
	twins_compare(twins);
}

/* --- sizes and speeds ------------------------------------------------------------------------- */

/* ROWS=800000 for as many as a big cluster has; it takes a minute. */
static void test_a_group_of_many_rows(void **state)
{
	enum { IN_ONE = 100 };
	const char *intent = getenv("ROWS");
	int count = intent ? (int)strtol(intent, NULL, 10) : 50000;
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

/* If heartbeats queued behind the data, every attempt would lose the peer.  On an overloaded
 * machine, a few attempts may do so anyway. */
static void test_a_slow_transport(void **state)
{
	static char value[100001];
	struct twins *twins = *state;
	const atomic_uint *silences = &twins->twin[0].member.silences;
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
		WITH_TWINS(test_nor_where_their_member_leads),
		WITH_TWINS(test_only_records_that_differ_count_for_the_limit),
		WITH_TWINS(test_a_transport_that_breaks_while_all_write),
		WITH_TWINS(test_many_puts_at_once),
		WITH_TWINS(test_many_puts_on_a_slow_transport),
		WITH_TWINS(test_a_probe_does_not_confirm_a_flush),
		WITH_TWINS(test_a_probe_does_not_confirm_a_group_without_revisions),
		WITH_TWINS(test_a_group_of_many_rows),
		WITH_TWINS(test_a_slow_transport),
	};

#ifdef __SANITIZE_THREAD__
	/* With this sanitizer, copying 64 MiB several times takes minutes. */
	cmocka_set_skip_filter("*records_that_differ*");
#endif
	return cmocka_run_group_tests(tests, NULL, NULL);
}
