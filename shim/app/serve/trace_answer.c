/* SPDX-License-Identifier: Apache-2.0 */
/* trace_answer.c - `kedge trace`, the server's side. */
#include "shim/serve/internal.h"

#include "shim/base/exit.h"
#include "shim/base/plural.h"
#include "sync/daemon/trace.h"

#include <stdio.h>
#include <stdlib.h>

struct tracing {
	struct trace *trace;
	struct control_call *call;
	size_t left_out; /* lines that the client had no room for */
};

static void on_line(void *context, struct bytes line)
{
	struct tracing *tracing = context;
	char text[64];

	if (tracing->left_out) {
		snprintf(text, sizeof(text), "... dropped %s\n",
			 COUNTED(tracing->left_out, "line"));
		if (!control_say(tracing->call, bytes_of_string(text))) {
			tracing->left_out++;
			return;
		}
		tracing->left_out = 0;
	}
	if (!control_say(tracing->call, line))
		tracing->left_out++;
}

static void on_gone(void *context)
{
	struct tracing *tracing = context;

	trace_stop(tracing->trace);
	control_answer(tracing->call, EXIT_OK, bytes_of("", 0));
	free(tracing);
}

void trace_answer(struct sync_daemon *sync, const struct answer_to *to)
{
	struct tracing *tracing = calloc(1, sizeof(*tracing));
	char problem[SYNC_PROBLEM_BYTES] = "out of memory";

	if (tracing)
		tracing->call = to->call;
	if (!tracing || trace_start(sync, on_line, tracing, &tracing->trace, problem)) {
		answer_error(to, EXIT_FAILED, problem);
		free(tracing);
		return;
	}
	control_on_gone(to->call, on_gone, tracing);
}
