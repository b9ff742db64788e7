/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/serve/http_hooks.h"

#include "shim/app/pair/paired.h"
#include "shim/app/runtime/program.h"
#include "shim/app/runtime/unfinished_merge.h"
#include "shim/app/status/server_problems.h"
#include "shim/base/limits.h"
#include "shim/base/list.h"
#include "shim/metrics/vars_page.h"
#include "shim/pair/pair.h"
#include "shim/rpc/downgrade.h"
#include "shim/rpc/http.h"
#include "shim/store/client_wait.h"
#include "shim/store/obstacle.h"
#include "sync/host/journal_events.h"
#include "sync/service/sync_problems.h"

#include <stdlib.h>
#include <string.h>

/* One request: its answer may wait for the writer. */
struct asking {
	struct program *program;
	enum err writer; /* what it had to say */

	/* While it waits. */
	struct watchdog_wait wait;
	struct http_later later;
	struct http_request request; /* its strings are in text */
	char text[];
};

/* --- what the paths ask ----------------------------------------------------------------------- */

static const char *cluster_version(void *context)
{
	const struct asking *asking = context;

	return downgrade_version(&asking->program->rpc.cluster);
}

static enum lockout_level lockout_level(struct program *program)
{
	struct lockout_report report;

	lockout_report(&program->lockout, &report);
	return report.level;
}

static bool locks_out(void *context)
{
	const struct asking *asking = context;

	return lockout_level(asking->program) != LOCKOUT_NONE;
}

static bool write_lockout(struct program *program, struct buffer *out)
{
	return buffer_append_format(
		out,
		"# HELP kedge_auth_lockout Whether authentication locks out clients: 0 no, 1"
		" possibly, 2 a client is refused repeatedly.\n"
		"# TYPE kedge_auth_lockout gauge\nkedge_auth_lockout %d\n",
		(int)lockout_level(program));
}

static bool write_problems(struct program *program, struct buffer *out)
{
	const struct problem_list problems = server_problems_for_metrics(program);
	struct listed_problem problem;
	bool fits = buffer_append_format(
		out, "# HELP kedge_problem 1 for each problem of this server. The labels are "
		     "severity and problem, which names an alert.\n# TYPE kedge_problem gauge\n");

	for (size_t at = 0; fits && problem_list_next(&problems, &at, &problem);)
		fits = buffer_append_format(out,
					    "kedge_problem{problem=\"%s\",severity=\"%s\"} 1\n",
					    problem.name, severity_name(problem.severity));
	return fits;
}

static bool write_metrics(void *context, struct buffer *out)
{
	const struct asking *asking = context;
	struct program *program = asking->program;
	struct leader_metrics leader;
	const struct metrics_sources sources = {
		.store = program->store,
		.hub = program->hub,
		.server = program->server,
		.calls = &program->calls,
		.health = &program->health,
		.vitals = &program->vitals,
		.cluster_version = cluster_version(context),
		.leader = paired_leader(program, &leader) ? &leader : NULL,
		.extensive = !strcmp(program->config.metrics, "extensive"),
	};

	return metrics_page_write(&sources, out) && write_lockout(program, out) &&
	       write_problems(program, out) && paired_write_metrics(program, out) &&
	       journal_events_write_metrics(out) &&
	       (!program->sync || sync_daemon_write_metrics(program->sync, out));
}

static bool has_alarm(void *context, enum alarm alarm)
{
	const struct asking *asking = context;

	return store_alarms(asking->program->store) & 1u << alarm;
}

static bool is_leaderless(const struct program *program)
{
	struct leader_metrics leader;

	return paired_leader(program, &leader) && !leader.has_leader;
}

/* etcd's own probe: a read of one key that need not exist. */
static enum err read_one(void *context, bool is_serializable)
{
	const struct asking *asking = context;
	const struct range_op op = {.key = BYTES_LITERAL("a"), .limit = 1};
	struct store_obstacle obstacle;
	struct range_result result;
	struct arena arena;
	enum err e;

	if (!is_serializable && is_leaderless(asking->program))
		return ERR_NO_LEADER;
	if (!is_serializable && asking->writer)
		return asking->writer;
	/* Alarms are asked for by name. */
	if (!is_serializable && store_refuses(asking->program->store, &obstacle) &&
	    obstacle.err != ERR_NO_SPACE && obstacle.err != ERR_CORRUPT)
		return obstacle.err;
	/* A restart would only delay the merge, and /health is often a liveness probe. */
	if (client_wait_is_on(asking->program->store))
		return is_serializable || !unfinished_merge_remedy(asking->program) ? ERR_OK
										    : ERR_TIMEOUT;
	arena_init(&arena, REQUEST_BYTES_DEFAULT + REQUEST_OVERHEAD_BYTES);
	e = store_range(asking->program->rpc.reader, &op, &arena, &result);
	arena_fini(&arena);
	return e;
}

static bool refuses(void *context, struct store_obstacle *ret_obstacle)
{
	const struct asking *asking = context;

	return store_refuses(asking->program->store, ret_obstacle);
}

static bool is_stalled(void *context)
{
	const struct asking *asking = context;

	return stall_watch_ms(&asking->program->stall_watch) >= PAIR_STALLED_MS;
}

static bool awaits_etcd(void *context)
{
	const struct asking *asking = context;

	return sync_problems_awaits_etcd(asking->program->sync);
}

static void on_health(void *context, bool is_healthy)
{
	const struct asking *asking = context;

	if (is_healthy)
		asking->program->health.success++;
	else
		asking->program->health.failures++;
}

static void serve(struct asking *asking, const struct http_request *request,
		  struct http_reply *ret_reply)
{
	const struct gateway gateway = {asking->program->loop, &asking->program->port};
	const struct http_endpoints endpoints = {
		.has_alarm = has_alarm,
		.alarms = &asking->program->rpc.alarms,
		.version = cluster_version,
		.read = read_one,
		.write_metrics = write_metrics,
		.write_vars = vars_page_write,
		.on_health = on_health,
		.refuses = refuses,
		.is_stalled = asking->program->pair ? is_stalled : NULL,
		.awaits_etcd =
			asking->program->mirrors && asking->program->sync ? awaits_etcd : NULL,
		.locks_out = locks_out,
		.context = asking,
		.gateway = asking->program->config.enable_grpc_gateway ? &gateway : NULL,
		.host_list = asking->program->config.host_whitelist,
		.origin_list = asking->program->config.cors,
	};

	http_endpoints_serve(&endpoints, request, ret_reply);
}

/* --- waiting for the writer ------------------------------------------------------------------- */

static void on_writer(struct watchdog_wait *wait, enum err e)
{
	struct asking *asking = container_of(wait, struct asking, wait);
	struct http_reply reply = {.body = BUFFER_INIT(SIZE_MAX / 4)};

	asking->writer = e;
	serve(asking, &asking->request, &reply);
	http_answer(&asking->later, &reply);
	free(asking);
}

static const char *copy(char **text, const char *string)
{
	const char *begin = *text;

	*text = stpcpy(*text, string) + 1;
	return begin;
}

/* Without memory it is not asked: then the answer is as good as reads are. */
static bool ask_writer(struct program *program, const struct http_request *request,
		       struct http_reply *ret_reply)
{
	struct asking *asking = malloc(sizeof(*asking) + strlen(request->method) +
				       strlen(request->path) + strlen(request->query) +
				       strlen(request->host) + strlen(request->origin) + 5);
	char *text;

	if (!asking)
		return false;
	text = asking->text;
	asking->program = program;
	asking->later = (struct http_later){0};
	asking->request = (struct http_request){
		.method = copy(&text, request->method),
		.path = copy(&text, request->path),
		.query = copy(&text, request->query),
		.host = copy(&text, request->host),
		.origin = copy(&text, request->origin),
		.peer_address = "",
		.on_http_url = request->on_http_url,
		.is_secure = request->is_secure,
	};
	asking->wait.fn = on_writer;
	watchdog_ask(&program->watchdog, &asking->wait);
	ret_reply->later = &asking->later;
	return true;
}

void http_hooks_serve(void *context, const struct http_request *request,
		      struct http_reply *ret_reply)
{
	struct asking asking = {.program = container_of(context, struct program, rpc)};

	if (!http_endpoints_ask_writer(request) || is_leaderless(asking.program) ||
	    watchdog_is_content(&asking.program->watchdog) ||
	    !ask_writer(asking.program, request, ret_reply))
		serve(&asking, request, ret_reply);
}
