/* SPDX-License-Identifier: Apache-2.0 */
/* hooks.c - what store and server call back; for HTTP's paths see http_hooks.c. */
#include "shim/app/pair/paired.h"
#include "shim/app/runtime/stop_signals.h"
#include "shim/app/serve/http_hooks.h"
#include "shim/app/serve/internal.h"
#include "shim/base/list.h"
#include "shim/rpc/gateway.h"

/* --- what the layers below call back --- */

static void on_commit(void *context, const struct store_commit *commit)
{
	struct program *program = context;

	hub_on_commit(program->hub, commit);
	if (program->sync)
		sync_daemon_head_moved(program->sync);
}

static bool is_watched(void *context)
{
	struct program *program = context;

	return hub_is_watched(program->hub);
}

static void on_compact(void *context, int64_t revision)
{
	struct program *program = context;

	hub_on_compact(program->hub, revision);
}

static void on_answered(void *context)
{
	struct program *program = context;

	rpc_server_answered(&program->rpc);
}

static void on_fault(void *context, enum err e)
{
	struct program *program = context;

	if (paired_handle_fault(program, e))
		return;
	atomic_store(&program->fault, (int)e);
	stop_signals_end_run();
}

/* net hands its hooks the context of the handlers, which is the rpc_server. */
static struct program *program_of(void *handler_context)
{
	return container_of(handler_context, struct program, rpc);
}

static void on_call_started(void *context, const struct method *method)
{
	call_metrics_started(&program_of(context)->calls, method);
}

static void on_call_ended(void *context, const struct call *call, enum status status,
			  int64_t took_ns)
{
	struct program *program = program_of(context);
	const struct ended_call ended = {
		.method = call_method(call),
		.request = call_request(call),
		.peer = call_peer(call).address,
		.status = status,
		.took_ns = took_ns,
	};

	call_metrics_ended(&program->calls, call_method(call), status, took_ns);
	lockout_call_ended(&program->lockout, call, status);
	slowest_add(&program->slowest, &ended, clock_now_ns(&clock_system));
}

static void on_message(void *context, const struct method *method, bool sent)
{
	call_metrics_message(&program_of(context)->calls, method, sent);
}

/* --- what they hang on --- */

struct store_listener program_listener(struct program *program)
{
	return (struct store_listener){.on_commit = on_commit,
				       .is_watched = is_watched,
				       .on_compact = on_compact,
				       .on_answered = on_answered,
				       .on_fault = on_fault,
				       .context = program};
}

void program_hook(struct server_config *server)
{
	server->on_http = http_hooks_serve;
	server->http_keeps_body = gateway_keeps_body;
	server->on_call_started = on_call_started;
	server->on_call_ended = on_call_ended;
	server->on_message = on_message;
}
