/* SPDX-License-Identifier: Apache-2.0 */
/* The order in which a hub on etcd runs its mirrors. */
#include "sync/mirror/run_queue.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define TICKETS 1000

static struct run_queue queue;
static struct run_ticket tickets[TICKETS];

static int set_up(void **state)
{
	(void)state;
	run_queue_init(&queue);
	for (size_t i = 0; i < TICKETS; i++) {
		tickets[i] = (struct run_ticket){0};
		assert_true(run_queue_add(&queue));
	}
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	run_queue_fini(&queue);
	return 0;
}

static void test_tickets_are_taken_in_the_order_of_their_times(void **state)
{
	(void)state;
	for (int64_t i = 0; i < TICKETS; i++)
		assert_true(run_queue_request(&queue, &tickets[i], i * 7 % TICKETS));
	for (int64_t time = 0; time < TICKETS; time++) {
		assert_int_equal(run_queue_next_ns(&queue), time);
		assert_int_equal((run_queue_take(&queue) - tickets) * 7 % TICKETS, time);
	}
	assert_int_equal(run_queue_next_ns(&queue), INT64_MAX);
	assert_int_equal(queue.running_count, TICKETS);
}

static void test_more_work_does_not_cost_a_site_its_place(void **state)
{
	(void)state;
	run_queue_request(&queue, &tickets[0], 1);
	run_queue_request(&queue, &tickets[1], 2);
	run_queue_request(&queue, &tickets[2], 600);
	assert_false(run_queue_request(&queue, &tickets[0], 3));
	assert_true(run_queue_request(&queue, &tickets[2], 0));
	assert_ptr_equal(run_queue_take(&queue), &tickets[2]);
	assert_ptr_equal(run_queue_take(&queue), &tickets[0]);
}

static void test_a_request_during_a_run_waits_for_its_end(void **state)
{
	(void)state;
	run_queue_request(&queue, &tickets[0], 1);
	run_queue_take(&queue);
	assert_false(run_queue_request(&queue, &tickets[0], 2));
	assert_int_equal(run_queue_next_ns(&queue), INT64_MAX);
	run_queue_finish(&queue, &tickets[0]);
	assert_int_equal(run_queue_next_ns(&queue), 2);
	assert_int_equal(queue.running_count, 0);
}

static void test_a_stopped_or_removed_ticket_is_never_taken(void **state)
{
	(void)state;
	run_queue_request(&queue, &tickets[0], 1);
	run_queue_request(&queue, &tickets[1], 1);
	run_queue_stop(&queue, &tickets[0]);
	run_queue_remove(&queue, &tickets[1]);
	assert_false(run_queue_request(&queue, &tickets[0], 0));
	assert_int_equal(run_queue_next_ns(&queue), INT64_MAX);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_tickets_are_taken_in_the_order_of_their_times),
		TEST(test_more_work_does_not_cost_a_site_its_place),
		TEST(test_a_request_during_a_run_waits_for_its_end),
		TEST(test_a_stopped_or_removed_ticket_is_never_taken),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
