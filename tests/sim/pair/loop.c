/* SPDX-License-Identifier: Apache-2.0 */
/* loop.c - shim/net/loop.h on simulated time, for one member.  The real loop is not linked. */
#include "shim/net/loop.h"

#include "shim/base/list.h"
#include "tests/sim/pair/boxes.h"

#include <stdlib.h>
#include <string.h>

#define TASK_MS_MAX 2
#define JOB_MS_MAX 50
#define JOBS_MAX 4

struct loop {
	struct member *member;
	struct inbox_chain tasks;
	struct loop_timer *timers;
	struct loop_job *jobs[JOBS_MAX]; /* one after the other */
	unsigned job_count;
};

enum err loop_new(struct loop **ret_loop)
{
	struct loop *loop = calloc(1, sizeof(*loop));

	assert(loop && boxes_current);
	loop->member = boxes_current;
	loop->member->loop = loop;
	*ret_loop = loop;
	return ERR_OK;
}

enum err loop_start(struct loop *loop)
{
	(void)loop;
	return ERR_OK;
}

bool loop_is_current(const struct loop *loop)
{
	(void)loop;
	return true;
}

/* --- tasks ------------------------------------------------------------------------------------ */

void loop_post(struct loop *loop, struct loop_task *task)
{
	if (!loop->tasks.count)
		member_later(loop->member, DUE_TASKS,
			     chance_between(&loop->member->chance, 0, TASK_MS_MAX));
	inbox_chain_add(&loop->tasks, &task->node);
}

void loop_do_tasks(struct loop *loop)
{
	struct inbox_node *node = loop->tasks.first;

	loop->tasks = (struct inbox_chain){0};
	while (node) {
		struct loop_task *task = container_of(node, struct loop_task, node);

		node = node->next;
		task->fn(task);
	}
}

enum err loop_offload(struct loop *loop, struct loop_job *job)
{
	assert(loop->job_count < JOBS_MAX);
	loop->jobs[loop->job_count++] = job;
	member_later(loop->member, DUE_JOB, chance_between(&loop->member->chance, 1, JOB_MS_MAX));
	return ERR_OK;
}

void loop_do_job(struct loop *loop)
{
	struct loop_job *job = loop->jobs[0];

	if (!loop->job_count)
		return;
	memmove(loop->jobs, loop->jobs + 1, --loop->job_count * sizeof(job));
	job->work(job);
	job->done(job);
}

void loop_join(struct loop *loop)
{
	while (loop->tasks.count || loop->job_count) {
		loop_do_tasks(loop);
		loop_do_job(loop);
	}
}

void loop_free(struct loop *loop)
{
	if (!loop)
		return;
	loop_join(loop);
	assert(!loop->timers);
	loop->member->loop = NULL;
	free(loop);
}

/* --- timers ----------------------------------------------------------------------------------- */

static void put(struct loop *loop, struct loop_timer *timer, uint64_t wait_ms)
{
	struct loop_timer **at = &loop->timers;

	wait_ms = wait_ms ? wait_ms : 1;
	timer->loop = loop;
	timer->due_ms = (uint64_t)loop->member->world->now_ms + member_lasts(loop->member, wait_ms);
	while (*at && (*at)->due_ms <= timer->due_ms)
		at = &(*at)->next;
	timer->next = *at;
	*at = timer;
	member_later(loop->member, DUE_TIMER, (int64_t)member_lasts(loop->member, wait_ms));
}

void loop_timer_stop(struct loop_timer *timer)
{
	struct loop_timer **at;

	if (!timer->loop)
		return;
	for (at = &timer->loop->timers; *at != timer;)
		at = &(*at)->next;
	*at = timer->next;
	timer->loop = NULL;
}

void loop_timer_start(struct loop *loop, struct loop_timer *timer, uint64_t first_ms,
		      uint64_t repeat_ms)
{
	loop_timer_stop(timer);
	timer->repeat_ms = repeat_ms;
	put(loop, timer, first_ms);
}

/* Fires the first due timer.  After a pause, a repeating timer fires only once. */
void loop_do_timer(struct loop *loop)
{
	struct loop_timer *timer = loop->timers;

	if (!timer || timer->due_ms > (uint64_t)loop->member->world->now_ms)
		return;
	loop_timer_stop(timer);
	if (timer->repeat_ms)
		put(loop, timer, timer->repeat_ms);
	timer->fn(timer);
	if (loop->timers && loop->timers->due_ms <= (uint64_t)loop->member->world->now_ms)
		member_later(loop->member, DUE_TIMER, 0);
}
