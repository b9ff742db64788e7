/* SPDX-License-Identifier: Apache-2.0 */
/* test_catchup_retry.c - when a member declines or postpones the leader's data.  The loop never
 * runs: the tests set the deadline and fire the timer. */
#include "shim/pair/replication/replication_internal.h"
#include "shim/pair/replication/snapshot_install.h"
#include "shim/store/files/backup.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define TOO_LARGE INT64_MAX
#define CHEAP_BYTES (4 << 20)

static char directory[64], copy_path[96], part_path[96];
static struct replication member;
static int position_calls, declines;
static int64_t free_page_bytes;

/* These three replace the library's functions. */
void store_stats(const struct store *store, struct store_stats *ret_stats)
{
	(void)store;
	*ret_stats = (struct store_stats){.file_bytes = free_page_bytes};
}

void follower_send_position(struct replication *stream)
{
	(void)stream;
	position_calls++;
}

enum err replication_send_number(struct replication *stream, uint64_t session, uint32_t field,
				 int64_t number)
{
	(void)stream;
	(void)session;
	declines += field == STREAM_FIELD_DECLINED && number;
	return ERR_OK;
}

static int set_up(void **state)
{
	(void)state;
	snprintf(directory, sizeof(directory), "/tmp/kedge-catchup-XXXXXX");
	assert_non_null(mkdtemp(directory));
	snprintf(copy_path, sizeof(copy_path), "%s/" COPY_NAME, directory);
	snprintf(part_path, sizeof(part_path), "%s/" COPY_NAME FRESH_PART, directory);
	member = (struct replication){.config.data_dir = directory, .role = PAIR_CATCHING_UP};
	position_calls = declines = 0;
	free_page_bytes = 0;
	return pthread_mutex_init(&member.lock, NULL) || loop_new(&member.loop);
}

static int tear_down(void **state)
{
	(void)state;
	loop_timer_stop(&member.retry.timer);
	loop_free(member.loop);
	pthread_mutex_destroy(&member.lock);
	unlink(copy_path);
	unlink(part_path);
	return rmdir(directory);
}

static bool accepts(bool is_copy, int64_t bytes)
{
	const Kedge__Stream__PairBegin begin = {.is_copy = is_copy, .needed_bytes = bytes};

	return catchup_retry_accepts(&member, &begin);
}

static bool timer_sends_position(void)
{
	int before = position_calls;

	assert_non_null(member.retry.timer.loop);
	member.retry.timer.fn(&member.retry.timer);
	return position_calls > before;
}

static int64_t delay_after_interruption(bool is_copy, int64_t copied_bytes)
{
	assert_true(accepts(is_copy, 1));
	member.copied_bytes = copied_bytes;
	catchup_retry_stop(&member);
	return member.retry.delay.ms;
}

static void data_is_declined_until_it_fits(void **state)
{
	(void)state;
	assert_int_equal(close(creat(part_path, 0600)), 0);
	assert_false(accepts(true, TOO_LARGE));
	assert_int_equal(access(part_path, F_OK), -1);
	assert_int_equal(position_calls, 1);
	assert_int_equal(member.retry.delay.needed_bytes, TOO_LARGE);
	assert_true(catchup_retry_postpones(&member));
	assert_int_equal(declines, 1);
	assert_false(timer_sends_position());

	member.retry.delay.needed_bytes = 1;
	assert_true(timer_sends_position());
	assert_false(catchup_retry_postpones(&member));
	assert_int_equal(member.retry.delay.ms, 0);
}

static void free_pages_count_for_rows_but_not_for_a_copy(void **state)
{
	(void)state;
	assert_false(accepts(false, TOO_LARGE));
	free_page_bytes = TOO_LARGE;
	assert_true(accepts(false, TOO_LARGE));
	assert_false(accepts(true, TOO_LARGE));
}

static void the_file_of_a_running_copy_is_not_removed(void **state)
{
	member.snapshot = (struct snapshot_receiver *)state; /* never dereferenced */
	assert_int_equal(close(creat(part_path, 0600)), 0);
	assert_false(accepts(true, TOO_LARGE));
	assert_int_equal(access(part_path, F_OK), 0);
}

/* The leader's commits wait for such a member. */
static void a_follower_in_sync_never_waits(void **state)
{
	(void)state;
	member.role = PAIR_FOLLOWER;
	member.retry.until_ns = INT64_MAX;
	assert_false(catchup_retry_postpones(&member));
	assert_true(accepts(false, TOO_LARGE));
}

static void each_failed_copy_doubles_the_delay_once(void **state)
{
	(void)state;
	for (int i = 0; i < 3; i++) {
		assert_true(accepts(true, 0)); /* release 0.5.0 announces no size */
		catchup_retry_after_error(&member, ERR_STORAGE);
		catchup_retry_after_error(&member, ERR_STORAGE);
		catchup_retry_stop(&member);
		assert_int_equal(member.retry.delay.ms, 1000 << i);
		assert_int_equal(member.retry.delay.error, ERR_STORAGE);
		assert_int_equal(position_calls, i + 1);
	}
}

static void the_timer_waits_for_the_deadline(void **state)
{
	(void)state;
	member.retry.until_ns = INT64_MAX;
	assert_true(catchup_retry_postpones(&member));
	assert_false(timer_sends_position());
	member.retry.until_ns = 0;
	assert_true(timer_sends_position());
	catchup_retry_stop(&member);
	assert_null(member.retry.timer.loop);
}

static void only_a_large_incomplete_copy_counts_as_interrupted(void **state)
{
	(void)state;
	assert_int_equal(delay_after_interruption(false, CHEAP_BYTES + 1), 0);
	assert_int_equal(delay_after_interruption(true, CHEAP_BYTES), 0);
	assert_int_equal(delay_after_interruption(true, CHEAP_BYTES + 1), 1000);
	member.retry.failures = 99;
	assert_int_equal(delay_after_interruption(true, 9 << 20), 120000);
	assert_int_equal(close(creat(copy_path, 0600)), 0);
	assert_int_equal(delay_after_interruption(true, CHEAP_BYTES + 1), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(data_is_declined_until_it_fits),
		TEST(free_pages_count_for_rows_but_not_for_a_copy),
		TEST(the_file_of_a_running_copy_is_not_removed),
		TEST(a_follower_in_sync_never_waits),
		TEST(each_failed_copy_doubles_the_delay_once),
		TEST(the_timer_waits_for_the_deadline),
		TEST(only_a_large_incomplete_copy_counts_as_interrupted),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
