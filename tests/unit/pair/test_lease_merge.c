/* SPDX-License-Identifier: Apache-2.0 */
/* test_lease_merge.c - leases in the merge after a split brain, between two real stores. */
#include "shim/pair/divergence/lease_merge.h"
#include "sync/core/ledger/divergence_write.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SINCE 7
#define LEASE 16
#define OTHER_LEASE 17
#define TTL 10

static struct world {
	struct rig sender, receiver;
	struct divergence_log log;
	struct rules *rules;
	Kedge__Stream__PairMergeBatch batch;
} world;

static void put(struct rig *rig, const char *key, const char *value, int64_t lease)
{
	struct op op = {.kind = OP_PUT};

	op.in.put.key = bytes_of_string(key);
	op.in.put.value = bytes_of_string(value);
	op.in.put.lease = lease;
	assert_int_equal(rig_do(rig, &op), ERR_OK);
}

static bool has_lease(struct rig *rig, int64_t id)
{
	struct lease_info info = {0};

	return !store_lease_info(rig->store, id, false, &rig->arena, &info) &&
	       info.granted_seconds > 0;
}

static void end_lease(struct rig *rig, int64_t id, enum op_kind kind)
{
	struct op op = {.kind = kind, .in.lease_revoke.id = id};

	if (kind == OP_LEASE_EXPIRE)
		rig_advance(rig, (TTL + 1) * NS_PER_SECOND);
	assert_int_equal(rig_do(rig, &op), ERR_OK);
	assert_false(has_lease(rig, id));
}

/* Both stores have the keys "lock" and "info" on LEASE when the split begins. */
static int setup(void **state)
{
	const struct store_stamp none = {0};
	struct rig *both[] = {&world.sender, &world.receiver};
	char problem[STORE_PROBLEM_BYTES];

	(void)state;
	memset(&world, 0, sizeof(world));
	assert_int_equal(rules_builtin(&world.rules), ERR_OK);
	rig_open(&world.receiver);
	rig_open(&world.sender);
	rig_down(&world.sender);
	world.sender.config.stamp = divergence_log_hook(&world.log, &none);
	assert_int_equal(rig_up(&world.sender, problem), ERR_OK);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(rig_grant(both[i], LEASE, TTL), ERR_OK);
		put(both[i], "lock", "1", LEASE);
		put(both[i], "info", "1", LEASE);
	}
	divergence_log_set_split(&world.log, SINCE);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	rig_close(&world.sender);
	rig_close(&world.receiver);
	rules_free(world.rules);
	return 0;
}

static void read_batch(void)
{
	struct rig *rig = &world.sender;
	struct divergence_log_changes changes;

	assert_int_equal(divergence_log_read(rig->reader,
					     &(struct divergence_cursor){.since = SINCE}, SIZE_MAX,
					     &rig->arena, &changes),
			 ERR_OK);
	kedge__stream__pair_merge_batch__init(&world.batch);
	world.batch.fork = SINCE;
	world.batch.changes = changes.list;
	world.batch.n_changes = changes.count;
	assert_int_equal(lease_merge_list(rig->store, rig->reader, &rig->arena, &world.batch),
			 ERR_OK);
}

static enum err take(struct apply *apply, const Kedge__Stream__PairChange *change)
{
	struct divergence_write reunion = {.rules = world.rules};
	struct pair_change taken = {
		.key = bytes_of(change->key.data, change->key.len),
		.was = change->was,
		.before = bytes_of(change->before.data, change->before.len),
		.is = change->is,
		.after = bytes_of(change->after.data, change->after.len),
		.lease = change->lease,
	};
	bool is_ignored;
	enum err e = lease_merge_judge(apply, &world.batch, change, &taken, &is_ignored);
	const struct divergence_write_change merged = {
		.key = taken.key,
		.before = {.present = taken.was, .value = taken.before},
		.there = {.present = taken.is, .value = taken.after},
		.lease = taken.lease,
	};

	return e || is_ignored ? e : divergence_write_merge(&reunion, apply, &merged);
}

static enum err take_all(struct apply *apply, void *context)
{
	struct ended_leases ended = {0};
	enum err e = lease_merge_begin(apply, &world.batch, &ended);

	(void)context;
	for (size_t i = 0; i < world.batch.n_changes && !e; i++)
		e = take(apply, world.batch.changes[i]);
	return lease_merge_end(apply, &ended, e);
}

static void send_batch(void)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {take_all, NULL}};

	assert_int_equal(rig_do(&world.receiver, &op), ERR_OK);
}

static void merge(void)
{
	read_batch();
	send_batch();
}

static void assert_key(const char *key, const char *value, int64_t lease)
{
	const struct kv *kv = rig_get(&world.receiver, key, 0);

	assert_int_equal(kv != NULL, value != NULL);
	if (!kv || !value)
		return;
	assert_true(bytes_equal(kv->value, bytes_of_string(value)));
	assert_int_equal(kv->lease, lease);
}

static void test_expiry_at_the_sender_deletes_nothing(void **state)
{
	(void)state;
	put(&world.sender, "info", "2", LEASE);
	end_lease(&world.sender, LEASE, OP_LEASE_EXPIRE);
	merge();
	assert_true(has_lease(&world.receiver, LEASE));
	assert_key("lock", "1", LEASE);
	assert_key("info", "1", LEASE);
}

static void test_a_delete_before_the_expiry_is_merged(void **state)
{
	(void)state;
	rig_delete(&world.sender, "info", NULL);
	end_lease(&world.sender, LEASE, OP_LEASE_EXPIRE);
	merge();
	assert_key("lock", "1", LEASE);
	assert_key("info", NULL, 0);
}

static void test_a_revocation_ends_the_lease_with_all_its_keys(void **state)
{
	(void)state;
	end_lease(&world.sender, LEASE, OP_LEASE_REVOKE);
	put(&world.receiver, "new", "1", LEASE);
	merge();
	assert_false(has_lease(&world.receiver, LEASE));
	assert_key("lock", NULL, 0);
	assert_key("new", NULL, 0);
}

static void test_a_lease_that_ended_at_the_receiver_is_not_revived(void **state)
{
	(void)state;
	end_lease(&world.receiver, LEASE, OP_LEASE_EXPIRE);
	merge();
	assert_false(has_lease(&world.receiver, LEASE));
	put(&world.sender, "new", "1", LEASE);
	put(&world.sender, "lock", "2", LEASE);
	put(&world.sender, "info", "2", LEASE);
	merge();
	assert_false(has_lease(&world.receiver, LEASE));
	assert_key("new", NULL, 0);
	assert_key("lock", NULL, 0);
}

static void test_a_new_lease_arrives_with_its_keys(void **state)
{
	(void)state;
	assert_int_equal(rig_grant(&world.sender, OTHER_LEASE, TTL), ERR_OK);
	put(&world.sender, "new", "1", OTHER_LEASE);
	merge();
	assert_true(has_lease(&world.receiver, OTHER_LEASE));
	assert_key("new", "1", OTHER_LEASE);
}

static void test_expiry_at_the_receiver_loses_to_a_write_with_another_lease(void **state)
{
	(void)state;
	end_lease(&world.receiver, LEASE, OP_LEASE_EXPIRE);
	assert_int_equal(rig_grant(&world.sender, OTHER_LEASE, TTL), ERR_OK);
	put(&world.sender, "info", "2", OTHER_LEASE);
	merge();
	assert_key("info", "2", OTHER_LEASE);
}

static void test_expiry_at_the_sender_loses_to_a_write_without_a_lease(void **state)
{
	(void)state;
	end_lease(&world.sender, LEASE, OP_LEASE_EXPIRE);
	put(&world.receiver, "info", "2", 0);
	merge();
	assert_key("info", "2", 0);
}

static void test_an_expiry_is_inferred_if_the_sender_reports_no_cause(void **state)
{
	(void)state;
	end_lease(&world.sender, LEASE, OP_LEASE_EXPIRE);
	read_batch();
	for (size_t i = 0; i < world.batch.n_changes; i++)
		world.batch.changes[i]->deletion =
			KEDGE__STREAM__PAIR_DELETION__PAIR_DELETION_UNKNOWN;
	send_batch();
	assert_key("lock", "1", LEASE);
}

static enum err settle(struct apply *apply, void *context)
{
	return divergence_log_settle(apply, SINCE, context);
}

static void test_the_cause_survives_the_answer_to_an_earlier_batch(void **state)
{
	struct op op = {.kind = OP_APPLY, .in.apply = {settle, &world.batch}};

	(void)state;
	put(&world.sender, "info", "2", LEASE);
	merge();
	rig_delete(&world.sender, "info", NULL);
	end_lease(&world.sender, LEASE, OP_LEASE_EXPIRE);
	assert_int_equal(rig_do(&world.sender, &op), ERR_OK);
	merge();
	assert_key("info", NULL, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_expiry_at_the_sender_deletes_nothing),
		TEST(test_a_delete_before_the_expiry_is_merged),
		TEST(test_a_revocation_ends_the_lease_with_all_its_keys),
		TEST(test_a_lease_that_ended_at_the_receiver_is_not_revived),
		TEST(test_a_new_lease_arrives_with_its_keys),
		TEST(test_expiry_at_the_receiver_loses_to_a_write_with_another_lease),
		TEST(test_expiry_at_the_sender_loses_to_a_write_without_a_lease),
		TEST(test_an_expiry_is_inferred_if_the_sender_reports_no_cause),
		TEST(test_the_cause_survives_the_answer_to_an_earlier_batch),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
