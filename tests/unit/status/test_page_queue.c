/* SPDX-License-Identifier: Apache-2.0 */
/* test_page_queue.c - requests for the status page leave most of the loop's time to other work. */
#include "shim/app/status/page_queue.h"
#include "shim/base/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <unistd.h>

#include <cmocka.h>

#define SERVE_MS 5
#define CLIENTS 5

static size_t served, answered;
static int64_t served_ns;

/* A busy machine can only lengthen the pause, so its lower bound holds everywhere. */
static void serve(struct page_queue *queue, const struct page_request *request,
		  struct http_reply *reply)
{
	(void)queue;
	(void)reply;
	assert_int_equal(request->offset, served++);
	assert_true(clock_now_ns(&clock_system) - served_ns >= NS_PER_MS * 4 * SERVE_MS);
	usleep(SERVE_MS * 1000);
	served_ns = clock_now_ns(&clock_system);
}

static void answer(struct http_later *later, struct http_reply *reply)
{
	(void)later;
	buffer_fini(&reply->body);
	answered++;
}

static void add(struct page_queue *queue, size_t number, bool has_client)
{
	struct http_later *later = page_queue_add(queue, &(struct page_request){.offset = number});

	assert_non_null(later);
	later->answer = answer;
	later->asker = has_client ? queue : NULL;
}

static void drain(struct page_queue *queue)
{
	while (queue->count)
		loop_turn(queue->loop);
}

static int set_up(void **state)
{
	static struct page_queue queue;
	struct loop *loop;

	assert_int_equal(loop_new(&loop), ERR_OK);
	page_queue_init(&queue, loop, serve);
	served = answered = 0;
	served_ns = 0;
	*state = &queue;
	return 0;
}

static int tear_down(void **state)
{
	loop_free(((struct page_queue *)*state)->loop);
	return 0;
}

static void test_a_pause_follows_each_answer(void **state)
{
	for (size_t i = 0; i < CLIENTS; i++)
		add(*state, i, true);
	drain(*state);
	add(*state, CLIENTS, true);
	drain(*state);
	assert_int_equal(served, CLIENTS + 1);
}

static void test_a_full_queue_refuses_requests_and_drops_abandoned_ones(void **state)
{
	for (size_t i = 0; i < PAGE_QUEUE_MAX; i++)
		add(*state, i, false);
	assert_null(page_queue_add(*state, &(struct page_request){0}));
	drain(*state);
	assert_int_equal(served, 0);
	assert_int_equal(answered, PAGE_QUEUE_MAX);
	add(*state, 0, true);
	drain(*state);
	assert_int_equal(served, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_a_pause_follows_each_answer, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(
			test_a_full_queue_refuses_requests_and_drops_abandoned_ones, set_up,
			tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
