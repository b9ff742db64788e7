/* SPDX-License-Identifier: Apache-2.0 */
/* test_deferred.c - heartbeats that clients see before the disk has them: what a crash takes,
 * and that nothing else notices. */
#include "shim/store/internal.h"
#include "shim/store/replica.h"
#include "shim/store/sync.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* "beat/": always; "lease/": as long as the first letter, its holder, stays.  "endpoint" is the
 * endpoint heartbeat of an apiserver. */
static enum deferred_answer judge(struct bytes key, struct bytes value, const struct bytes *old)
{
	if (key.size > 5 && !memcmp(key.data, "beat/", 5))
		return DEFERRED_YES;
	if (bytes_equal(key, BYTES_LITERAL("endpoint")))
		return DEFERRED_YES_WITH_LEASE;
	if (key.size < 6 || memcmp(key.data, "lease/", 6) != 0)
		return DEFERRED_NO;
	if (!old)
		return DEFERRED_ASKS_OLD;
	return old->size && value.size && old->data[0] == value.data[0] ? DEFERRED_YES
									: DEFERRED_NO;
}

static int setup(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));

	rig_open(rig);
	rig_down(rig);
	rig->config.light = judge;
	rig_reopen(rig);
	rig_put(rig, "beat/a", "old"); /* the first one is committed, with room for others */
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rig_close(*state);
	free(*state);
	return 0;
}

static int64_t unsettled(const struct rig *rig)
{
	return store_head(rig->store) - store_settled(rig->store);
}

static void assert_value(struct rig *rig, const char *key, const char *value)
{
	const struct kv *kv = rig_get(rig, key, 0);

	assert_non_null(kv);
	assert_true(bytes_equal(kv->value, bytes_of_string(value)));
}

/* --- a crash ---------------------------------------------------------------------------------- */

static void test_a_crash_takes_heartbeats_and_no_revision_comes_again(void **state)
{
	struct rig *rig = *state;
	int64_t seen;

	rig_put(rig, "pod", "here");
	rig_put(rig, "beat/a", "new");
	seen = rig_put(rig, "beat/b", "new");
	assert_int_equal(unsettled(rig), 2);
	rig_crash(rig);
	assert_value(rig, "pod", "here");
	assert_value(rig, "beat/a", "old");
	assert_null(rig_get(rig, "beat/b", 0));
	assert_true(store_head(rig->store) > seen);
	assert_int_equal(store_compacted(rig->store), store_head(rig->store));
	assert_int_equal(store_moved(rig->store), 0); /* to other sites it is the same store */
	assert_true(rig_put(rig, "pod", "there") > seen);
}

static void test_a_store_that_was_closed_goes_on_where_it_was(void **state)
{
	struct rig *rig = *state;
	int64_t seen = rig_put(rig, "beat/a", "new");

	rig_reopen(rig);
	assert_int_equal(store_head(rig->store), seen);
	assert_value(rig, "beat/a", "new");
	rig->config.light = NULL;
	rig_reopen(rig);
	assert_int_equal(store_head(rig->store), seen);
}

static void test_whoever_switches_it_off_after_a_crash_loses_no_more(void **state)
{
	struct rig *rig = *state;
	int64_t seen = rig_put(rig, "beat/a", "new");

	rig->config.light = NULL;
	rig_crash(rig);
	assert_true(store_head(rig->store) > seen);
	assert_value(rig, "beat/a", "old");
}

/* --- when they come to the disk --------------------------------------------------------------- */

static void test_the_next_commit_takes_them_along(void **state)
{
	struct rig *rig = *state;

	rig_put(rig, "beat/a", "new");
	assert_int_equal(unsettled(rig), 1);
	rig_put(rig, "pod", "here");
	assert_int_equal(unsettled(rig), 0);
	rig_crash(rig);
	assert_value(rig, "beat/a", "new");
	assert_value(rig, "pod", "here");
}

static void test_after_some_seconds_they_come_alone(void **state)
{
	struct rig *rig = *state;

	rig_put(rig, "beat/a", "new");
	rig_advance(rig, DEFERRED_HOLD_NS - NS_PER_SECOND);
	assert_int_equal(unsettled(rig), 1);
	rig_advance(rig, NS_PER_SECOND);
	assert_int_equal(unsettled(rig), 0);
	rig_crash(rig);
	assert_value(rig, "beat/a", "new");
}

static void test_no_more_than_a_bound_are_held_back(void **state)
{
	struct rig *rig = *state;

	for (int i = 0; i < DEFERRED_ROWS_MAX + 10; i++)
		rig_put(rig, "beat/a", "new");
	assert_int_equal(unsettled(rig), 9);
}

static void test_a_new_holder_is_on_the_disk_at_once(void **state)
{
	struct rig *rig = *state;

	rig_put(rig, "lease/x", "a1");
	assert_int_equal(unsettled(rig), 0);
	rig_put(rig, "lease/x", "a2");
	assert_int_equal(unsettled(rig), 1);
	rig_put(rig, "lease/x", "b1");
	assert_int_equal(unsettled(rig), 0);
}

static void put_with_lease(struct rig *rig, const char *key, const char *value, int64_t lease)
{
	struct op put = {.kind = OP_PUT,
			 .in.put = {bytes_of_string(key), bytes_of_string(value), .lease = lease}};

	assert_int_equal(rig_do(rig, &put), ERR_OK);
}

static uint64_t lease_count(struct rig *rig)
{
	struct store_stats stats;

	store_stats(rig->store, &stats);
	return stats.lease_count;
}

static void test_a_short_lease_survives_a_crash(void **state)
{
	struct rig *rig = *state;

	assert_int_equal(rig_grant(rig, 7, 15), ERR_OK);
	rig_crash(rig);
	assert_int_equal(lease_count(rig), 1);
}

/* The next heartbeat leaves lease 7 without a key, five seconds before that lease expires. */
static void send_two_endpoint_heartbeats(struct rig *rig)
{
	assert_int_equal(rig_grant(rig, 7, 5), ERR_OK);
	put_with_lease(rig, "endpoint", "first", 7);
	assert_int_equal(rig_grant(rig, 8, 15), ERR_OK);
	put_with_lease(rig, "endpoint", "second", 8);
	assert_int_equal(unsettled(rig), 1);
}

static void test_the_expiry_of_an_endpoint_heartbeats_empty_lease_is_deferred(void **state)
{
	struct rig *rig = *state;

	send_two_endpoint_heartbeats(rig);
	rig_advance(rig, 6 * NS_PER_SECOND);
	assert_int_equal(lease_count(rig), 1);
	assert_int_equal(unsettled(rig), 1);
	rig_put(rig, "pod", "here");
	rig_crash(rig);
	assert_int_equal(lease_count(rig), 1);
	assert_int_equal(rig_get(rig, "endpoint", 0)->lease, 8);
}

static void test_another_expired_lease_does_not_return_after_a_crash(void **state)
{
	struct rig *rig = *state;

	assert_int_equal(rig_grant(rig, 7, 5), ERR_OK);
	rig_put(rig, "pod", "here");
	rig_advance(rig, 6 * NS_PER_SECOND);
	rig_crash(rig);
	assert_int_equal(lease_count(rig), 0);
}

static void test_a_reused_lease_id_does_not_belong_to_the_heartbeat(void **state)
{
	struct rig *rig = *state;
	struct op revoke = {.kind = OP_LEASE_REVOKE, .in.lease_revoke.id = 7};

	send_two_endpoint_heartbeats(rig);
	assert_int_equal(rig_do(rig, &revoke), ERR_OK);
	assert_int_equal(rig_grant(rig, 7, 5), ERR_OK);
	rig_advance(rig, 6 * NS_PER_SECOND);
	rig_crash(rig);
	assert_int_equal(lease_count(rig), 1);
}

static void test_an_expiry_that_deletes_a_key_is_committed(void **state)
{
	struct rig *rig = *state;

	assert_int_equal(rig_grant(rig, 7, 5), ERR_OK);
	put_with_lease(rig, "endpoint", "last", 7);
	rig_advance(rig, 6 * NS_PER_SECOND);
	assert_null(rig_get(rig, "endpoint", 0));
	assert_int_equal(unsettled(rig), 0);
}

static void test_a_put_with_an_unexpected_lease_is_committed(void **state)
{
	struct rig *rig = *state;

	rig_put(rig, "endpoint", "without a lease");
	assert_int_equal(unsettled(rig), 0);
	assert_int_equal(rig_grant(rig, 7, 600), ERR_OK);
	rig_put(rig, "lease/x", "a1");
	put_with_lease(rig, "lease/x", "a2", 7);
	assert_int_equal(unsettled(rig), 0);
}

static void defer_grants(struct rig *rig)
{
	rig->config.defers_grants = true;
	rig_reopen(rig);
	rig_put(rig, "pod", "here");
}

static void test_only_the_first_renewal_waits_for_a_deferred_grant(void **state)
{
	struct rig *rig = *state;
	struct op wait = {.kind = OP_LEASE_EXPIRE, .in.lease_revoke.id = 7};
	int64_t ttl_seconds;

	defer_grants(rig);
	assert_int_equal(rig_grant(rig, 7, 15), ERR_OK);
	assert_int_equal(store_lease_renew(rig->store, 7, &ttl_seconds), ERR_AGAIN);
	assert_int_equal(rig_do(rig, &wait), ERR_OK);
	assert_int_equal(rig_grant(rig, 8, 15), ERR_OK);
	assert_int_equal(store_lease_renew(rig->store, 7, &ttl_seconds), ERR_OK);
	rig_crash(rig);
	assert_int_equal(store_lease_renew(rig->store, 7, &ttl_seconds), ERR_OK);
	assert_int_equal(store_lease_renew(rig->store, 8, &ttl_seconds), ERR_LEASE_NOT_FOUND);
}

/* A follower that catches up compares this list with the leader's. */
static void test_the_replica_state_has_deferred_grants_in_order(void **state)
{
	struct rig *rig = *state;
	const struct group_lease wanted[] = {{3, 15}, {5, 600}, {9, 15}};
	struct replica_state replica;

	defer_grants(rig);
	assert_int_equal(rig_grant(rig, 5, 600), ERR_OK);
	assert_int_equal(rig_grant(rig, 7, 5), ERR_OK);
	put_with_lease(rig, "endpoint", "first", 7);
	assert_int_equal(rig_grant(rig, 9, 15), ERR_OK);
	put_with_lease(rig, "endpoint", "second", 9);
	assert_int_equal(rig_grant(rig, 3, 15), ERR_OK);
	rig_advance(rig, 6 * NS_PER_SECOND);
	assert_int_equal(unsettled(rig), 2);
	assert_int_equal(replica_state_read(rig->reader, &replica), ERR_OK);
	assert_int_equal(replica.lease_count, 3);
	assert_memory_equal(replica.leases, wanted, sizeof(wanted));
	replica_state_fini(&replica);
}

/* An apiserver hangs all Events of a minute on it. */
static void test_a_lease_that_is_used_again_is_on_the_disk_at_once(void **state)
{
	struct rig *rig = *state;
	struct op put = {.kind = OP_PUT,
			 .in.put = {BYTES_LITERAL("beat/a"), BYTES_LITERAL("new"), .lease = 7}};

	assert_int_equal(rig_grant(rig, 7, 3660), ERR_OK);
	rig_crash(rig);
	assert_int_equal(rig_do(rig, &put), ERR_OK);
}

static void test_a_delete_a_revocation_and_a_mixed_transaction_are_no_heartbeats(void **state)
{
	struct rig *rig = *state;
	struct request puts[] = {
		{.kind = REQUEST_PUT,
		 .as.put = {.key = BYTES_LITERAL("beat/a"), .value = BYTES_LITERAL("1")}},
		{.kind = REQUEST_PUT,
		 .as.put = {.key = BYTES_LITERAL("pod"), .value = BYTES_LITERAL("1")}},
	};
	struct op txn = {.kind = OP_TXN, .arena = &rig->arena, .in.txn = {.success = puts}};
	struct op revoke = {.kind = OP_LEASE_REVOKE, .in.lease_revoke.id = 7};

	assert_int_equal(rig_grant(rig, 7, 15), ERR_OK);
	txn.in.txn.success_count = 1;
	assert_int_equal(rig_do(rig, &txn), ERR_OK);
	assert_int_equal(unsettled(rig), 1);
	assert_int_equal(rig_do(rig, &revoke), ERR_OK);
	assert_int_equal(unsettled(rig), 0);
	txn.in.txn.success_count = 2;
	assert_int_equal(rig_do(rig, &txn), ERR_OK);
	assert_int_equal(unsettled(rig), 0);
	assert_int_equal(rig_delete(rig, "beat/a", ""), 1);
	assert_int_equal(unsettled(rig), 0);
}

/* --- who reads meanwhile ---------------------------------------------------------------------- */

static void test_values_are_read_without_the_cache(void **state)
{
	struct rig *rig = *state;
	struct range_op all = {.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0")};
	struct range_result found;

	rig->reader->conn.values = NULL;
	for (int i = 0; i < 5; i++)
		rig_put(rig, i % 2 ? "beat/b" : "pod", "on the disk");
	rig_put(rig, "beat/b", "");
	rig_put(rig, "beat/c", "held");
	assert_int_equal(unsettled(rig), 2);
	assert_int_equal(store_range(rig->reader, &all, &rig->arena, &found), ERR_OK);
	assert_int_equal(found.kv_count, 4);
	assert_value(rig, "beat/a", "old");
	assert_value(rig, "beat/b", "");
	assert_value(rig, "beat/c", "held");
	assert_value(rig, "pod", "on the disk");
}

/* Without the cache every value is here or in SQLite, and moves from here to there meanwhile. */
static void *write_all_the_time(void *context)
{
	struct rig *rig = context;
	char key[16];

	for (int i = 0; i < 4000; i++) {
		snprintf(key, sizeof(key), i % 5 ? "beat/%d" : "pod/%d", i % 40);
		rig_put(rig, key, "value");
	}
	return NULL;
}

static void test_lists_are_whole_while_rows_come_to_the_disk(void **state)
{
	struct rig *rig = *state;
	struct range_op all = {.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0")};
	struct arena arena;
	pthread_t writer;
	int lists = 0;

	rig->reader->conn.values = NULL;
	assert_int_equal(pthread_create(&writer, NULL, write_all_the_time, rig), 0);
	while (pthread_tryjoin_np(writer, NULL)) {
		struct range_result found;

		arena_init(&arena, SIZE_MAX);
		assert_int_equal(store_range(rig->reader, &all, &arena, &found), ERR_OK);
		arena_fini(&arena);
		lists++;
	}
	assert_true(lists > 100);
}

static void test_a_hash_waits_for_the_disk_and_is_of_all(void **state)
{
	struct rig *rig = *state;
	struct store_hash with, without;
	int64_t head = rig_put(rig, "beat/a", "new");

	assert_int_equal(store_hash_kv(rig->reader, 0, &with), ERR_OK);
	assert_int_equal(with.hash_revision, head);
	assert_int_equal(unsettled(rig), 0);
	assert_int_equal(store_hash_kv(rig->reader, head - 1, &without), ERR_OK);
	assert_int_not_equal(with.hash, without.hash);
}

static enum err count_row(void *context, const struct log_row *row)
{
	(void)row;
	++*(int *)context;
	return ERR_OK;
}

static void test_other_sites_hear_of_what_is_durable(void **state)
{
	struct rig *rig = *state;
	struct log_op all = {.to = INT64_MAX, .rows_max = 100, .bytes_max = 10000};
	struct keys_op keys_of = {.key = BYTES_LITERAL("\0"), .end = BYTES_LITERAL("\0")};
	struct store_keys *keys;
	int64_t to, revision, settled = store_head(rig->store);
	int rows = 0;

	rig_put(rig, "beat/a", "new");
	assert_int_equal(store_log(rig->reader, &all, count_row, &rows, &to), ERR_OK);
	assert_int_equal(rows, 1);
	assert_int_equal(to, settled);
	assert_int_equal(store_keys_open(rig->reader, &keys_of, &keys, &revision), ERR_OK);
	assert_int_equal(revision, settled);
	store_keys_close(keys);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_a_crash_takes_heartbeats_and_no_revision_comes_again),
		TEST(test_a_store_that_was_closed_goes_on_where_it_was),
		TEST(test_whoever_switches_it_off_after_a_crash_loses_no_more),
		TEST(test_the_next_commit_takes_them_along),
		TEST(test_after_some_seconds_they_come_alone),
		TEST(test_no_more_than_a_bound_are_held_back),
		TEST(test_a_new_holder_is_on_the_disk_at_once),
		TEST(test_a_short_lease_survives_a_crash),
		TEST(test_the_expiry_of_an_endpoint_heartbeats_empty_lease_is_deferred),
		TEST(test_another_expired_lease_does_not_return_after_a_crash),
		TEST(test_a_reused_lease_id_does_not_belong_to_the_heartbeat),
		TEST(test_an_expiry_that_deletes_a_key_is_committed),
		TEST(test_a_put_with_an_unexpected_lease_is_committed),
		TEST(test_only_the_first_renewal_waits_for_a_deferred_grant),
		TEST(test_the_replica_state_has_deferred_grants_in_order),
		TEST(test_a_lease_that_is_used_again_is_on_the_disk_at_once),
		TEST(test_a_delete_a_revocation_and_a_mixed_transaction_are_no_heartbeats),
		TEST(test_values_are_read_without_the_cache),
		TEST(test_lists_are_whole_while_rows_come_to_the_disk),
		TEST(test_a_hash_waits_for_the_disk_and_is_of_all),
		TEST(test_other_sites_hear_of_what_is_durable),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
