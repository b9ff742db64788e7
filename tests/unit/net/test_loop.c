/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/net/loop.h"

#include "shim/base/block_cache.h"
#include "shim/base/limits.h"
#include "shim/base/list.h"
#include "shim/net/loop_cache.h"

#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define POSTERS 4
#define POSTS 2000
#define TIMERS 500

/* --- tasks ------------------------------------------------------------------------------------ */

struct posts {
	struct loop *loop;
	struct loop_timer keep; /* keeps the loop alive until all have come */
	int came;		/* loop thread only */
};

struct post {
	struct loop_task task;
	struct posts *posts;
};

static void on_keep(struct loop_timer *timer)
{
	(void)timer;
}

static void on_post(struct loop_task *task)
{
	struct post *post = container_of(task, struct post, task);
	struct posts *posts = post->posts;

	assert_true(loop_is_current(posts->loop));
	free(post);
	if (++posts->came == POSTERS * POSTS)
		loop_timer_stop(&posts->keep);
}

static void *poster(void *argument)
{
	struct posts *posts = argument;

	for (int i = 0; i < POSTS; i++) {
		struct post *post = calloc(1, sizeof(*post));

		if (!post)
			abort();
		post->task.fn = on_post;
		post->posts = posts;
		loop_post(posts->loop, &post->task);
	}
	return NULL;
}

static void test_every_post_runs_on_the_loop(void **state)
{
	struct posts posts = {.keep.fn = on_keep};
	pthread_t threads[POSTERS];

	(void)state;
	assert_int_equal(loop_new(&posts.loop), ERR_OK);
	loop_timer_start(posts.loop, &posts.keep, 50, 50);
	assert_int_equal(loop_start(posts.loop), ERR_OK);
	assert_false(loop_is_current(posts.loop));
	for (int i = 0; i < POSTERS; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, poster, &posts), 0);
	for (int i = 0; i < POSTERS; i++)
		pthread_join(threads[i], NULL);
	loop_join(posts.loop);
	assert_int_equal(posts.came, POSTERS * POSTS);
	loop_free(posts.loop);
}

static _Atomic int yields;

/* Replaces the C library's function, also for libuv. */
__attribute__((visibility("default"))) int sched_yield(void)
{
	yields++;
	return 0;
}

/* On one core, the woken loop preempts the thread that wakes it. */
static void test_the_loop_never_yields_to_a_thread_that_posts(void **state)
{
	cpu_set_t all, one;

	CPU_ZERO(&one);
	CPU_SET((size_t)sched_getcpu(), &one);
	assert_int_equal(sched_getaffinity(0, sizeof(all), &all), 0);
	assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
	yields = 0;
	for (int i = 0; i < 10 && !yields; i++)
		test_every_post_runs_on_the_loop(state);
	assert_int_equal(sched_setaffinity(0, sizeof(all), &all), 0);
	assert_int_equal(yields, 0);
}

struct flagged_task {
	struct loop_task task;
	int runs;
};

static void on_flagged(struct loop_task *task)
{
	container_of(task, struct flagged_task, task)->runs++;
}

/* A thread that hands back its work after the loop has ended must not lose it. */
static void test_post_after_the_end_runs_at_free(void **state)
{
	struct flagged_task late = {.task.fn = on_flagged};
	struct loop *loop;

	(void)state;
	assert_int_equal(loop_new(&loop), ERR_OK);
	assert_int_equal(loop_start(loop), ERR_OK);
	loop_join(loop);
	loop_post(loop, &late.task);
	loop_free(loop);
	assert_int_equal(late.runs, 1);
}

struct sliced_task {
	struct loop_task task;
	struct loop *loop;
	int slices_left;
	int *other_left;
	int widest_gap;
};

/* Two that go on in slices take turns. */
static void on_slice(struct loop_task *task)
{
	struct sliced_task *sliced = container_of(task, struct sliced_task, task);
	int gap = *sliced->other_left - --sliced->slices_left;

	sliced->widest_gap = gap > sliced->widest_gap ? gap : sliced->widest_gap;
	if (sliced->slices_left)
		loop_later(sliced->loop, task);
}

static void test_later_tasks_take_turns(void **state)
{
	struct sliced_task a = {.task.fn = on_slice, .slices_left = 100};
	struct sliced_task b = {.task.fn = on_slice, .slices_left = 100};

	(void)state;
	a.other_left = &b.slices_left;
	b.other_left = &a.slices_left;
	assert_int_equal(loop_new(&a.loop), ERR_OK);
	b.loop = a.loop;
	loop_later(a.loop, &a.task);
	loop_later(a.loop, &b.task);
	assert_int_equal(loop_start(a.loop), ERR_OK);
	loop_join(a.loop);
	assert_int_equal(a.slices_left + b.slices_left, 0);
	assert_true(a.widest_gap <= 1 && b.widest_gap <= 1);
	loop_free(a.loop);
}

struct answer {
	struct loop_task task;
	struct loop *loop;
	bool is_owed;
	int given;
};

struct long_slice {
	struct loop_task task;
	struct answer *answer;
};

static void on_answer(struct loop_task *task)
{
	struct answer *answer = container_of(task, struct answer, task);

	answer->is_owed = false;
	answer->given++;
}

/* Takes all the time that a turn has for slices, and has something to say. */
static void on_long_slice(struct loop_task *task)
{
	struct answer *answer = container_of(task, struct long_slice, task)->answer;
	uint64_t end_ns = uv_hrtime() + LOOP_SLICES_NS;

	while (uv_hrtime() < end_ns)
		continue;
	assert_false(answer->is_owed);
	answer->is_owed = true;
	loop_soon(answer->loop, &answer->task);
}

static void test_what_is_due_soon_does_not_wait_for_slices(void **state)
{
	struct answer answer = {.task.fn = on_answer};
	struct long_slice slices[10];

	(void)state;
	assert_int_equal(loop_new(&answer.loop), ERR_OK);
	for (size_t i = 0; i < 10; i++) {
		slices[i] = (struct long_slice){.task.fn = on_long_slice, .answer = &answer};
		loop_later(answer.loop, &slices[i].task);
	}
	while (loop_turn(answer.loop))
		continue;
	assert_int_equal(answer.given, 10);
	loop_free(answer.loop);
}

struct commit {
	struct loop_task task;
	struct answer answer;
	uv_check_t sockets; /* libuv calls it when it has been through all of them */
};

static void on_committed(struct loop_task *task)
{
	struct commit *commit = container_of(task, struct commit, task);

	commit->answer.is_owed = true;
	loop_soon(commit->answer.loop, &commit->answer.task);
}

static void on_sockets_served(uv_check_t *sockets)
{
	struct commit *commit = container_of(sockets, struct commit, sockets);

	if (!commit->answer.is_owed && !commit->answer.given)
		return; /* a turn before the commit */
	assert_int_equal(commit->answer.given, 1);
	uv_close((uv_handle_t *)sockets, NULL);
}

static void test_answers_to_a_commit_go_ahead_of_what_sockets_brought(void **state)
{
	struct commit commit = {.task.fn = on_committed, .answer.task.fn = on_answer};

	(void)state;
	assert_int_equal(loop_new(&commit.answer.loop), ERR_OK);
	uv_check_init(loop_uv(commit.answer.loop), &commit.sockets);
	uv_check_start(&commit.sockets, on_sockets_served);
	assert_int_equal(loop_start(commit.answer.loop), ERR_OK);
	loop_post(commit.answer.loop, &commit.task);
	loop_join(commit.answer.loop);
	loop_free(commit.answer.loop);
}

/* --- timers ----------------------------------------------------------------------------------- */

struct timed {
	struct loop_timer timer;
	struct loop *loop;
	uint64_t wanted_ms;
	int runs;
	uint64_t *last_due_ms;
	struct timed *victim; /* stopped and freed when this one fires */
};

static void on_timed(struct loop_timer *timer)
{
	struct timed *timed = container_of(timer, struct timed, timer);

	timed->runs++;
	/* In the order of their times, never before. */
	assert_true(uv_now(loop_uv(timed->loop)) >= timed->wanted_ms);
	assert_true(timed->wanted_ms >= *timed->last_due_ms);
	*timed->last_due_ms = timed->wanted_ms;
	if (timed->victim) {
		loop_timer_stop(&timed->victim->timer);
		free(timed->victim);
		timed->victim = NULL;
	}
}

static void test_timers_fire_once_in_order(void **state)
{
	static struct timed timers[TIMERS];
	uint64_t last_due_ms = 0;
	unsigned random = 12345;
	struct loop *loop;

	(void)state;
	assert_int_equal(loop_new(&loop), ERR_OK);
	for (int i = 0; i < TIMERS; i++) {
		struct timed *timed = &timers[i];
		uint64_t wait_ms = 1 + (random >> 16) % 50;

		random = random * 1103515245 + 12345;
		timed->timer.fn = on_timed;
		timed->loop = loop;
		timed->last_due_ms = &last_due_ms;
		timed->wanted_ms = uv_now(loop_uv(loop)) + wait_ms;
		loop_timer_start(loop, &timed->timer, 1000 + wait_ms, 0);
		loop_timer_start(loop, &timed->timer, wait_ms, 0); /* set anew */
		if (i % 5 == 0)
			loop_timer_stop(&timed->timer);
	}
	assert_int_equal(loop_start(loop), ERR_OK);
	loop_join(loop);
	for (int i = 0; i < TIMERS; i++)
		assert_int_equal(timers[i].runs, i % 5 != 0);
	loop_free(loop);
}

static void test_a_stopped_timer_may_be_freed_at_once(void **state)
{
	struct timed *victim = calloc(1, sizeof(*victim));
	uint64_t last_due_ms = 0;
	struct timed first = {.timer.fn = on_timed, .victim = victim, .last_due_ms = &last_due_ms};

	(void)state;
	assert_non_null(victim);
	assert_int_equal(loop_new(&first.loop), ERR_OK);
	victim->timer.fn = on_timed;
	loop_timer_start(first.loop, &first.timer, 1, 0);
	loop_timer_start(first.loop, &victim->timer, 2, 0);
	assert_int_equal(loop_start(first.loop), ERR_OK);
	loop_join(first.loop);
	assert_int_equal(first.runs, 1);
	loop_timer_stop(&first.timer); /* twice is harmless */
	loop_free(first.loop);
}

struct repeating {
	struct loop_timer timer;
	int runs;
};

static void on_repeat(struct loop_timer *timer)
{
	struct repeating *repeating = container_of(timer, struct repeating, timer);

	if (++repeating->runs == 5)
		loop_timer_stop(timer);
}

static void test_repeating_timer_runs_until_stopped(void **state)
{
	struct repeating repeating = {.timer.fn = on_repeat};
	struct loop *loop;

	(void)state;
	assert_int_equal(loop_new(&loop), ERR_OK);
	loop_timer_start(loop, &repeating.timer, 0, 2);
	assert_int_equal(loop_start(loop), ERR_OK);
	loop_join(loop);
	assert_int_equal(repeating.runs, 5);
	loop_free(loop);
}

/* --- jobs ------------------------------------------------------------------------------------- */

struct counted_job {
	struct loop_job job;
	struct loop *loop;
	bool worked_elsewhere;
	bool is_done;
};

static void on_job(struct loop_job *job)
{
	struct counted_job *counted = container_of(job, struct counted_job, job);

	counted->worked_elsewhere = !loop_is_current(counted->loop);
}

static void on_job_done(struct loop_job *job)
{
	struct counted_job *counted = container_of(job, struct counted_job, job);

	counted->is_done = loop_is_current(counted->loop);
}

struct offloader {
	struct loop_task task;
	struct counted_job counted;
};

static void on_offload(struct loop_task *task)
{
	struct offloader *offloader = container_of(task, struct offloader, task);

	assert_int_equal(loop_offload(offloader->counted.loop, &offloader->counted.job), ERR_OK);
}

static void test_job_runs_elsewhere_and_comes_back(void **state)
{
	struct offloader offloader = {
		.task.fn = on_offload,
		.counted.job = {.work = on_job, .done = on_job_done},
	};
	struct loop *loop;

	(void)state;
	assert_int_equal(loop_new(&loop), ERR_OK);
	offloader.counted.loop = loop;
	loop_later(loop, &offloader.task);
	assert_int_equal(loop_start(loop), ERR_OK);
	loop_join(loop);
	assert_true(offloader.counted.worked_elsewhere);
	assert_true(offloader.counted.is_done);
	loop_free(loop);
}

/* --- the block cache -------------------------------------------------------------------------- */

#define BURST_BLOCKS 2000
#define CACHE_POLLS_MAX 3000 /* a minute, so that a cache that is never emptied fails the test */

struct burst {
	struct loop_task begin;
	struct loop_timer poll;
	int polls; /* 0 before the burst */
	size_t bytes_after_burst;
	size_t bytes_at_end;
};

static void on_burst(struct loop_task *task)
{
	struct burst *burst = container_of(task, struct burst, begin);
	static void *blocks[BURST_BLOCKS];

	for (int i = 0; i < BURST_BLOCKS; i++)
		blocks[i] = block_cache_alloc(1000);
	for (int i = 0; i < BURST_BLOCKS; i++)
		block_cache_free(blocks[i]);
	burst->bytes_after_burst = block_cache_bytes();
	burst->polls = 1;
}

static void on_burst_poll(struct loop_timer *timer)
{
	struct burst *burst = container_of(timer, struct burst, poll);

	if (!burst->polls)
		return;
	burst->bytes_at_end = block_cache_bytes();
	if (!burst->bytes_at_end || ++burst->polls == CACHE_POLLS_MAX)
		loop_timer_stop(timer);
}

static void test_the_block_cache_is_emptied_after_a_burst(void **state)
{
	struct burst burst = {.begin.fn = on_burst, .poll.fn = on_burst_poll};
	struct loop *loop;

	(void)state;
	assert_int_equal(loop_new(&loop), ERR_OK);
	loop_timer_start(loop, &burst.poll, 20, 20);
	assert_int_equal(loop_start(loop), ERR_OK);
	loop_use_block_cache(loop);
	loop_post(loop, &burst.begin);
	loop_join(loop);
	loop_free(loop);
#ifndef __SANITIZE_ADDRESS__
	assert_true(burst.bytes_after_burst > MIB);
#endif
	assert_int_equal(burst.bytes_at_end, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_post_runs_on_the_loop),
		cmocka_unit_test(test_the_loop_never_yields_to_a_thread_that_posts),
		cmocka_unit_test(test_post_after_the_end_runs_at_free),
		cmocka_unit_test(test_later_tasks_take_turns),
		cmocka_unit_test(test_what_is_due_soon_does_not_wait_for_slices),
		cmocka_unit_test(test_answers_to_a_commit_go_ahead_of_what_sockets_brought),
		cmocka_unit_test(test_timers_fire_once_in_order),
		cmocka_unit_test(test_a_stopped_timer_may_be_freed_at_once),
		cmocka_unit_test(test_repeating_timer_runs_until_stopped),
		cmocka_unit_test(test_job_runs_elsewhere_and_comes_back),
		cmocka_unit_test(test_the_block_cache_is_emptied_after_a_burst),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
