/* SPDX-License-Identifier: Apache-2.0 */
/* trace_answer.c - the server side of `kedge trace`. */
#include "shim/app/serve/internal.h"

#include "shim/base/exit.h"
#include "shim/base/plural.h"
#include "sync/service/trace.h"

#include <stdio.h>
#include <stdlib.h>

struct trace_subscriber {
	struct trace *trace;
	struct control_call *call;
	size_t left_out; /* lines that were dropped because the client was too slow */
};

static void on_line(void *context, struct bytes line)
{
	struct trace_subscriber *subscriber = context;
	char text[64];

	if (subscriber->left_out) {
		snprintf(text, sizeof(text), "... dropped %s\n",
			 COUNTED(subscriber->left_out, "line"));
		if (!control_say(subscriber->call, bytes_of_string(text))) {
			subscriber->left_out++;
			return;
		}
		subscriber->left_out = 0;
	}
	if (!control_say(subscriber->call, line))
		subscriber->left_out++;
}

static void on_gone(void *context)
{
	struct trace_subscriber *subscriber = context;

	trace_stop(subscriber->trace);
	control_answer(subscriber->call, EXIT_OK, bytes_of("", 0));
	free(subscriber);
}

void trace_answer(struct program *program, const struct control_request *request)
{
	struct trace_subscriber *subscriber = calloc(1, sizeof(*subscriber));
	char problem[SYNC_PROBLEM_BYTES] = "out of memory";

	if (subscriber)
		subscriber->call = request->to.call;
	if (!subscriber ||
	    trace_start(program->sync, on_line, subscriber, &subscriber->trace, problem)) {
		answer_error(&request->to, EXIT_FAILED, problem);
		free(subscriber);
		return;
	}
	control_on_gone(request->to.call, on_gone, subscriber);
}
