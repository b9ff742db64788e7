/* SPDX-License-Identifier: Apache-2.0 */
/* test_quota.c - a store that Kubernetes or sync uses makes room in its quota by itself. */
#include "shim/store/obstacle.h"
#include "shim/store/replica.h"
#include "shim/store/sync.h"
#include "shim/store/write/reclaim.h"
#include "tests/lib/store_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define QUOTA_BYTES (4 * (int64_t)MIB)
#define VALUE_BYTES 20000
#define TURN_NS (20 * NS_PER_MS)
#define LONG_NS (3 * RECLAIM_EXHAUSTED_AGE_NS)
#define NOSPACE (1u << ALARM_NOSPACE)

static const struct asker client = {.name = ""};

static int setup(void **state)
{
	struct rig *rig = calloc(1, sizeof(*rig));

	assert_non_null(rig);
	rig->config.quota_bytes = QUOTA_BYTES;
	rig->config.quota.is_synced = true;
	rig_open(rig);
	*state = rig;
	return 0;
}

static int teardown(void **state)
{
	rig_close(*state);
	free(*state);
	return 0;
}

static void reopen_as(struct rig *rig, struct quota_policy policy)
{
	rig->config.quota = policy;
	rig_reopen(rig);
}

/* Each step gives the writer at least one turn. */
static void pass(struct rig *rig, int64_t ns)
{
	for (; ns > 0; ns -= TURN_NS)
		rig_advance(rig, TURN_NS);
}

static const char *key_name(int number)
{
	static char name[24];

	snprintf(name, sizeof(name), "key-%04d", number);
	return name;
}

static bool put(struct rig *rig, int number)
{
	static char value[VALUE_BYTES + 1];

	if (store_quota_check(rig->store, VALUE_BYTES))
		return false;
	memset(value, 'x', VALUE_BYTES);
	assert_true(rig_put(rig, key_name(number), value) > 0);
	return true;
}

/* Writes the first key_count keys in turn until the quota refuses, and returns how often. */
static int fill(struct rig *rig, int key_count)
{
	int count = 0;

	while (put(rig, count % key_count))
		count++;
	assert_int_equal(store_alarms(rig->store), NOSPACE);
	return count;
}

static struct store_stats stats_of(const struct rig *rig)
{
	struct store_stats stats;

	store_stats(rig->store, &stats);
	return stats;
}

static void change_alarm(struct rig *rig, enum op_kind kind, enum alarm alarm,
			 const struct asker *asker)
{
	struct op op = {.kind = kind, .in.alarm = alarm, .asker = asker};

	assert_int_equal(rig_do(rig, &op), ERR_OK);
}

static void assert_recovers(struct rig *rig)
{
	pass(rig, LONG_NS);
	assert_int_equal(store_alarms(rig->store), 0);
	assert_true(put(rig, 0));
}

static void assert_untouched(struct rig *rig, unsigned alarms)
{
	pass(rig, LONG_NS);
	assert_int_equal(store_alarms(rig->store), alarms);
	assert_int_equal(store_compacted(rig->store), NEVER_COMPACTED);
}

static bool advises(const struct rig *rig, const char *command)
{
	struct store_obstacle obstacle;

	assert_true(store_refuses(rig->store, &obstacle));
	assert_string_equal(obstacle.cause, "quota");
	return strstr(obstacle.mend, command);
}

static void test_a_burst_is_compacted_only_as_far_as_needed(void **state)
{
	struct rig *rig = *state;
	int count = fill(rig, 1);
	int64_t file_bytes = stats_of(rig).file_bytes;

	assert_false(advises(rig, "etcdctl"));
	assert_recovers(rig);
	assert_in_range(store_compacted(rig->store), count / 5, count / 2);
	assert_in_range(stats_of(rig).used_bytes, QUOTA_BYTES / 2, QUOTA_BYTES * 4 / 5);
	assert_true(stats_of(rig).file_bytes >= file_bytes);
	assert_true(fill(rig, 1) > count / 5);
	assert_recovers(rig);
	assert_true(stats_of(rig).file_bytes <= QUOTA_BYTES + 2 * VALUE_BYTES);
}

static void test_nothing_is_compacted_while_writes_are_accepted(void **state)
{
	struct rig *rig = *state;

	while (stats_of(rig).used_bytes < QUOTA_BYTES - 3 * VALUE_BYTES)
		assert_true(put(rig, 0));
	assert_untouched(rig, 0);
}

static void test_the_newest_history_stays(void **state)
{
	struct rig *rig = *state;

	fill(rig, 1);
	pass(rig, RECLAIM_AGE_NS - NS_PER_SECOND);
	assert_int_equal(store_compacted(rig->store), NEVER_COMPACTED);
}

static void test_any_other_store_behaves_like_etcd(void **state)
{
	struct rig *rig = *state;

	reopen_as(rig, (struct quota_policy){0});
	fill(rig, 1);
	assert_untouched(rig, NOSPACE);
	assert_true(advises(rig, "etcdctl defrag"));
	assert_int_equal(rig_compact(rig, store_head(rig->store), true), ERR_OK);
	change_alarm(rig, OP_ALARM_CLEAR, ALARM_NOSPACE, &client);
	assert_false(put(rig, 0));
	assert_int_equal(stats_of(rig).used_bytes, stats_of(rig).file_bytes);
}

static void recovers_with_key(struct rig *rig, const char *key)
{
	reopen_as(rig, (struct quota_policy){0});
	rig_put(rig, key, "0");
	fill(rig, 1);
	assert_recovers(rig);
}

static void test_kubernetes_is_recognized_by_its_namespace(void **state)
{
	recovers_with_key(*state, "/registry/namespaces/kube-system");
}

static void test_kubernetes_is_recognized_by_its_compactor(void **state)
{
	recovers_with_key(*state, "compact_rev_key");
}

static void test_a_stored_alarm_ends_after_a_restart(void **state)
{
	struct rig *rig = *state;

	fill(rig, 1);
	rig_reopen(rig);
	assert_int_equal(store_alarms(rig->store), NOSPACE);
	assert_recovers(rig);
	rig_reopen(rig);
	assert_int_equal(store_alarms(rig->store), 0);
}

static void test_a_chosen_retention_is_respected(void **state)
{
	struct rig *rig = *state;

	reopen_as(rig, (struct quota_policy){.is_synced = true, .keeps_history = true});
	fill(rig, 1);
	assert_untouched(rig, NOSPACE);
	assert_true(advises(rig, "etcdctl compact"));
	assert_false(advises(rig, "defrag") || advises(rig, "disarm"));
	assert_int_equal(rig_compact(rig, 30, false), ERR_OK);
	assert_recovers(rig);
	assert_int_equal(store_compacted(rig->store), 30);
}

static void test_the_alarm_stays_until_deletes_leave_a_margin(void **state)
{
	struct rig *rig = *state;
	uint64_t rows;

	fill(rig, INT32_MAX);
	pass(rig, LONG_NS);
	rows = stats_of(rig).compacted_rows;
	assert_int_equal(rig_delete(rig, "key-0000", "key-0004"), 4);
	pass(rig, RECLAIM_EXHAUSTED_AGE_NS - NS_PER_SECOND);
	assert_int_equal(stats_of(rig).compacted_rows, rows);
	pass(rig, LONG_NS);
	assert_true(stats_of(rig).used_bytes < QUOTA_BYTES - 2 * VALUE_BYTES);
	assert_int_equal(store_alarms(rig->store), NOSPACE);
	assert_int_equal(rig_delete(rig, "key-0004", "key-0020"), 16);
	assert_recovers(rig);
}

/* A member of a pair submits this op when it takes over. */
static void test_only_a_client_clears_the_alarm_of_a_full_store(void **state)
{
	struct rig *rig = *state;

	fill(rig, INT32_MAX);
	change_alarm(rig, OP_ALARM_CLEAR, ALARM_NOSPACE, NULL);
	assert_int_equal(store_alarms(rig->store), NOSPACE);
	change_alarm(rig, OP_ALARM_CLEAR, ALARM_NOSPACE, &client);
	assert_int_equal(store_alarms(rig->store), 0);
}

static void test_the_alarm_of_a_client_stays(void **state)
{
	struct rig *rig = *state;

	change_alarm(rig, OP_ALARM_SET, ALARM_NOSPACE, &client);
	assert_untouched(rig, NOSPACE);
	change_alarm(rig, OP_ALARM_CLEAR, ALARM_NOSPACE, &client);
	fill(rig, 1);
	assert_recovers(rig);
}

static void test_no_alarm_ends_beside_a_corruption_alarm(void **state)
{
	struct rig *rig = *state;
	struct op op = {.kind = OP_SETTLE};

	change_alarm(rig, OP_ALARM_SET, ALARM_CORRUPT, NULL);
	change_alarm(rig, OP_ALARM_SET, ALARM_NOSPACE, NULL);
	for (int i = 0; i < 60; i++) {
		atomic_fetch_add(&rig->now_ns, NS_PER_SECOND);
		assert_int_equal(rig_do(rig, &op), ERR_OK);
	}
	assert_int_equal(store_alarms(rig->store), NOSPACE | 1u << ALARM_CORRUPT);
}

static void test_a_follower_waits_until_it_leads(void **state)
{
	struct rig *rig = *state;

	store_follow(rig->store);
	fill(rig, 1);
	assert_untouched(rig, NOSPACE);
	store_lead(rig->store);
	assert_recovers(rig);
}

/* Writes the first key_count keys in turn until so many percent of the quota are in use. */
static void fill_to(struct rig *rig, int key_count, int percent)
{
	for (int i = 0; stats_of(rig).used_bytes < QUOTA_BYTES * percent / 100; i++)
		assert_true(put(rig, i % key_count));
}

/* 96% is within the margin, so an alarm would not end by itself. */
static void test_a_large_write_does_not_stop_small_ones(void **state)
{
	struct rig *rig = *state;

	fill_to(rig, INT32_MAX, 96);
	assert_int_equal(store_quota_check(rig->store, QUOTA_BYTES / 20), ERR_NO_SPACE);
	assert_int_equal(store_alarms(rig->store), 0);
	assert_recovers(rig);
}

static void test_the_alarm_ends_although_the_refused_write_does_not_fit(void **state)
{
	struct rig *rig = *state;

	fill_to(rig, INT32_MAX, 98);
	assert_int_equal(store_quota_check(rig->store, QUOTA_BYTES / 10), ERR_NO_SPACE);
	assert_int_equal(store_alarms(rig->store), NOSPACE);
	assert_int_equal(rig_delete(rig, "key-0000", "key-0012"), 12);
	assert_recovers(rig);
	assert_int_equal(store_quota_check(rig->store, QUOTA_BYTES / 10), ERR_NO_SPACE);
	assert_int_equal(store_alarms(rig->store), 0);
}

static void test_history_makes_room_for_a_large_write(void **state)
{
	struct rig *rig = *state;

	fill_to(rig, 1, 91);
	assert_int_equal(store_quota_check(rig->store, QUOTA_BYTES), ERR_NO_SPACE);
	assert_untouched(rig, 0);
	assert_int_equal(store_quota_check(rig->store, QUOTA_BYTES / 10), ERR_NO_SPACE);
	pass(rig, LONG_NS);
	assert_int_equal(store_quota_check(rig->store, QUOTA_BYTES / 10), ERR_OK);
}

/* A smaller request must not displace the larger one. */
static void wait_for_room(struct rig *rig, int64_t bytes, int64_t ns)
{
	for (; ns > 0; ns -= NS_PER_SECOND) {
		store_request_room(rig->store, bytes);
		store_request_room(rig->store, 1);
		pass(rig, NS_PER_SECOND);
		assert_int_equal(store_alarms(rig->store), 0);
	}
}

static void test_a_request_is_met_without_an_alarm(void **state)
{
	struct rig *rig = *state;

	fill_to(rig, 1, 70);
	wait_for_room(rig, QUOTA_BYTES * 2 / 5, LONG_NS);
	assert_in_range(stats_of(rig).used_bytes, QUOTA_BYTES / 5, QUOTA_BYTES * 35 / 100);
}

/* Like sync, rig_put() does not check the quota. */
static void test_a_store_beyond_its_quota_compacts_without_an_alarm(void **state)
{
	static char value[10 * VALUE_BYTES];
	struct rig *rig = *state;

	fill_to(rig, 1, 98);
	memset(value, 'x', sizeof(value) - 1);
	rig_put(rig, "from-sync", value);
	pass(rig, LONG_NS);
	assert_true(stats_of(rig).used_bytes < QUOTA_BYTES * 3 / 4);
}

static void test_a_request_expires(void **state)
{
	struct rig *rig = *state;

	store_request_room(rig->store, QUOTA_BYTES / 2);
	pass(rig, LONG_NS);
	fill_to(rig, 1, 90);
	assert_untouched(rig, 0);
}

static void test_a_request_respects_a_chosen_retention(void **state)
{
	struct rig *rig = *state;

	reopen_as(rig, (struct quota_policy){.is_synced = true, .keeps_history = true});
	fill_to(rig, 1, 90);
	wait_for_room(rig, QUOTA_BYTES / 2, 3 * RECLAIM_AGE_NS);
	assert_int_equal(store_compacted(rig->store), NEVER_COMPACTED);
}

static void test_a_request_that_cannot_be_met_leaves_a_minute_of_history(void **state)
{
	struct rig *rig = *state;
	int64_t revision;

	fill_to(rig, INT32_MAX, 80);
	wait_for_room(rig, QUOTA_BYTES / 2, 4 * RECLAIM_AGE_NS);
	revision = rig_put(rig, "new", "1");
	wait_for_room(rig, QUOTA_BYTES / 2, RECLAIM_REQUEST_AGE_NS - NS_PER_SECOND);
	assert_true(store_compacted(rig->store) < revision);
	wait_for_room(rig, QUOTA_BYTES / 2, 2 * RECLAIM_REQUEST_AGE_NS);
	assert_int_equal(store_compacted(rig->store), revision);
}

static void count_call(void *context, int64_t revision)
{
	(void)revision;
	atomic_fetch_add((atomic_int *)context, 1);
}

static void test_held_rows_cause_reminders_instead_of_more_compactions(void **state)
{
	static atomic_int calls;
	struct rig *rig = *state;
	struct log_hold *hold;
	int count;

	rig->config.listener = (struct store_listener){.on_compact = count_call, .context = &calls};
	rig_reopen(rig);
	assert_int_equal(store_hold_open(rig->store, &hold), ERR_OK);
	store_hold_move(hold, 1);
	count = fill(rig, 1);
	pass(rig, LONG_NS);
	store_hold_close(hold);
	assert_true(atomic_load(&calls) > 30);
	assert_recovers(rig);
	assert_in_range(store_compacted(rig->store), 2, count / 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_burst_is_compacted_only_as_far_as_needed),
		TEST(test_nothing_is_compacted_while_writes_are_accepted),
		TEST(test_the_newest_history_stays),
		TEST(test_any_other_store_behaves_like_etcd),
		TEST(test_kubernetes_is_recognized_by_its_namespace),
		TEST(test_kubernetes_is_recognized_by_its_compactor),
		TEST(test_a_stored_alarm_ends_after_a_restart),
		TEST(test_a_chosen_retention_is_respected),
		TEST(test_the_alarm_stays_until_deletes_leave_a_margin),
		TEST(test_only_a_client_clears_the_alarm_of_a_full_store),
		TEST(test_the_alarm_of_a_client_stays),
		TEST(test_no_alarm_ends_beside_a_corruption_alarm),
		TEST(test_a_follower_waits_until_it_leads),
		TEST(test_a_large_write_does_not_stop_small_ones),
		TEST(test_the_alarm_ends_although_the_refused_write_does_not_fit),
		TEST(test_history_makes_room_for_a_large_write),
		TEST(test_a_request_is_met_without_an_alarm),
		TEST(test_a_store_beyond_its_quota_compacts_without_an_alarm),
		TEST(test_a_request_expires),
		TEST(test_a_request_respects_a_chosen_retention),
		TEST(test_a_request_that_cannot_be_met_leaves_a_minute_of_history),
		TEST(test_held_rows_cause_reminders_instead_of_more_compactions),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
