/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/passwords.h"

#include "shim/base/clock.h"

static void start_next(struct passwords *passwords);

static void finish(struct password_job *job, enum err e)
{
	struct call *call = job->call;

	if (!call_is_ended(call))
		job->on_done(call, e); /* may submit the job again */
	call_release(call);
}

static void work(struct loop_job *loop_job) /* pool thread */
{
	struct password_job *job = container_of(loop_job, struct password_job, job);

	job->err = job->is_new ? password_hash(job->password, job->passwords->cost, job->hash)
			       : password_check(job->password, job->hash);
}

static void on_worked(struct loop_job *loop_job)
{
	struct password_job *job = container_of(loop_job, struct password_job, job);
	struct passwords *passwords = job->passwords;

	passwords->running--;
	finish(job, job->err);
	start_next(passwords);
}

static enum err start(struct passwords *passwords, struct password_job *job)
{
	enum err e;

	if (job->since_ns + passwords->timeout_ns < clock_now_ns(&clock_system))
		return ERR_TIMEOUT;
	job->job = (struct loop_job){.work = work, .done = on_worked};
	e = loop_offload(call_loop(job->call), &job->job);
	passwords->running += !e;
	return e;
}

static void start_next(struct passwords *passwords)
{
	while (passwords->running < PASSWORDS_AT_ONCE && !list_is_empty(&passwords->waiting)) {
		struct password_job *job =
			container_of(passwords->waiting.next, struct password_job, node);
		enum err e = ERR_OK;

		list_remove(&job->node);
		passwords->waiting_count--;
		if (!call_is_ended(job->call))
			e = start(passwords, job);
		if (e || call_is_ended(job->call))
			finish(job, e);
	}
}

void passwords_init(struct passwords *passwords, int cost, int64_t timeout_ms)
{
	*passwords = (struct passwords){
		.cost = cost ? cost : PASSWORD_COST_DEFAULT,
		.timeout_ns = timeout_ms * NS_PER_MS,
	};
	list_init(&passwords->waiting);
}

void passwords_do(struct passwords *passwords, struct password_job *job)
{
	job->passwords = passwords;
	job->is_new = !job->hash[0];
	job->since_ns = clock_now_ns(&clock_system);
	list_init(&job->node);
	call_hold(job->call);
	if (passwords->waiting_count == PASSWORDS_MAX) {
		finish(job, ERR_BUSY);
		return;
	}
	list_append(&passwords->waiting, &job->node);
	passwords->waiting_count++;
	start_next(passwords);
}
