/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/waits.h"

#include "shim/app/runtime/program.h"
#include "shim/base/clock.h"
#include "shim/base/exit.h"
#include "shim/base/list.h"
#include "sync/inspect/inspect.h"
#include "sync/service/asks.h"

#include <stdlib.h>
#include <string.h>

struct waiting {
	struct sync_daemon *sync;
	struct answer_to to;
	const char *site; /* NULL: not said */
	struct question question;
	int64_t deadline_ms;
	struct loop_timer timer;
};

static int64_t now_ms(void)
{
	return clock_now_ns(&clock_system) / NS_PER_MS;
}

/* --- a token ---------------------------------------------------------------------------------- */

static void on_known(void *context, enum err e)
{
	struct answer_to *to = context;

	if (!e)
		answer_say(to, "state", "here");
	else
		answer_error(to, EXIT_FAILED,
			     e == ERR_TIMEOUT
				     ? "timed out: this server has not reached the position yet"
				     : "the server is shutting down");
	free(to);
}

static void wait_for_token(struct sync_daemon *sync, const struct answer_to *to, const char *site,
			   const char *token, int64_t timeout_ms)
{
	struct answer_to *kept = malloc(sizeof(*kept));
	char problem[SYNC_PROBLEM_BYTES];

	if (!kept) {
		answer_error(to, EXIT_FAILED, "out of memory");
		return;
	}
	*kept = *to;
	if (!sync_daemon_wait(sync, site,
			      &(struct position_wait){token, timeout_ms, on_known, kept}, problem))
		return;
	answer_error(to, EXIT_FAILED, problem);
	free(kept);
}

/* --- an object -------------------------------------------------------------------------------- */

static void end(struct waiting *waiting)
{
	loop_timer_stop(&waiting->timer);
	free(waiting);
}

static void on_looked(void *context, enum answer_status status, struct bytes answer)
{
	struct waiting *waiting = context;

	if (status == ANSWER_NOT_YET && now_ms() < waiting->deadline_ms)
		return;
	control_answer(waiting->to.call, answer_exit_status(status), answer);
	end(waiting);
}

static void look(struct waiting *waiting)
{
	struct inspect *inspect = sync_daemon_inspect(waiting->sync, waiting->site);

	if (inspect) {
		inspect_ask(inspect, &waiting->question, on_looked, waiting);
		return;
	}
	answer_no_site(waiting->sync, &waiting->to, waiting->site);
	end(waiting);
}

static void on_timer(struct loop_timer *timer)
{
	look(container_of(timer, struct waiting, timer));
}

/* The client has hung up, or the server stops. */
static void on_gone(void *context)
{
	struct waiting *waiting = context;

	answer_error(&waiting->to, EXIT_FAILED, "the server is shutting down");
	end(waiting);
}

static void wait_for_object(struct sync_daemon *sync, const struct control_request *request)
{
	struct waiting *waiting = malloc(sizeof(*waiting));

	if (!waiting) {
		answer_error(&request->to, EXIT_FAILED, "out of memory");
		return;
	}
	*waiting = (struct waiting){sync, request->to, request->site, request->question,
				    .deadline_ms = now_ms() + request->timeout_ns / NS_PER_MS};
	waiting->question.action =
		request->waits_for_delivery ? QUESTION_DELIVERED : QUESTION_VISIBLE;
	waiting->timer.fn = on_timer;
	loop_timer_start(sync_daemon_loop(waiting->sync), &waiting->timer, 0, WAIT_LOOK_MS);
	control_on_gone(waiting->to.call, on_gone, waiting);
}

/* --- which ------------------------------------------------------------------------------------ */

void wait_answer(struct program *program, const struct control_request *request)
{
	if (strchr(request->argument, '/'))
		wait_for_object(program->sync, request);
	else
		wait_for_token(program->sync, &request->to, request->site, request->argument,
			       request->timeout_ns / NS_PER_MS);
}
