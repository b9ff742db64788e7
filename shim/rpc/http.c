/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/rpc/http.h"

#include "shim/base/log.h"
#include "shim/base/version.h"
#include "shim/net/query.h"
#include "shim/rpc/access.h"
#include "shim/rpc/redirect.h"
#include "shim/rpc/rpc.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

static const char text_plain[] = "text/plain; charset=utf-8";
static const char text_metrics[] = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

#define HEADER_NOSNIFF                                                                             \
	{                                                                                          \
		"x-content-type-options", "nosniff"                                                \
	}

/* Where a web page may read the answer; on the metrics port etcd says nothing about that. */
static const struct http_header nosniff_only[] = {HEADER_NOSNIFF, {0}};
static const struct http_header cors_only[] = {HEADERS_CORS, {0}};
static const struct http_header cors_and_nosniff[] = {HEADERS_CORS, HEADER_NOSNIFF, {0}};

/* One request and what its answer needs. */
struct exchange {
	const struct http_endpoints *endpoints;
	const struct http_request *request;
	struct http_reply *reply;
	bool is_out_of_memory;
};

/* --- small tools ------------------------------------------------------------------------------ */

static void append(struct exchange *exchange, const char *text)
{
	if (!buffer_append(&exchange->reply->body, bytes_of_string(text)))
		exchange->is_out_of_memory = true;
}

static void set_nosniff(struct exchange *exchange)
{
	exchange->reply->content_type = text_plain;
	exchange->reply->headers = exchange->reply->allow_origin ? cors_and_nosniff : nosniff_only;
}

/* As Go's http.Error: the caller's text and a newline. */
static void set_error(struct exchange *exchange, int status, const char *text)
{
	exchange->reply->status = status;
	set_nosniff(exchange);
	append(exchange, text);
	append(exchange, "\n");
}

static bool is_get(struct exchange *exchange)
{
	if (!strcmp(exchange->request->method, "GET"))
		return true;
	exchange->reply->allow = "GET";
	set_error(exchange, 405, "Method Not Allowed");
	return false;
}

/* --- /version --------------------------------------------------------------------------------- */

static void serve_version(struct exchange *exchange)
{
	const struct http_endpoints *endpoints = exchange->endpoints;
	const char *version;

	if (!is_get(exchange))
		return;
	version =
		endpoints->version ? endpoints->version(endpoints->context) : ETCD_CLUSTER_VERSION;
	exchange->reply->content_type = "application/json";
	exchange->is_out_of_memory = !buffer_append_format(
		&exchange->reply->body,
		"{\"etcdserver\":\"%s\",\"etcdcluster\":\"%s\",\"storage\":\"%s\"}",
		ETCD_API_VERSION, version, version);
}

/* --- /health ---------------------------------------------------------------------------------- */

/* Among those that clients raised; to leave one out is to give its number. */
static bool has_unknown_alarm(const struct exchange *exchange)
{
	const struct rpc_alarms *alarms = exchange->endpoints->alarms;

	for (size_t i = 0; alarms && i < alarms->foreign_count; i++) {
		int32_t alarm = alarms->foreign[i].alarm;
		char name[16];

		snprintf(name, sizeof(name), "%" PRId32, alarm);
		if (alarm != ALARM_NOSPACE && alarm != ALARM_CORRUPT &&
		    !query_has(exchange->request->query, "exclude", name))
			return true;
	}
	return false;
}

/* Why the server is not healthy, as JSON may carry it unchanged; "" when it is. */
static void find_illness(struct exchange *exchange, char *reason, size_t reason_bytes)
{
	const struct http_endpoints *endpoints = exchange->endpoints;
	const char *query = exchange->request->query;
	enum err e;

	reason[0] = 0;
	if (endpoints->has_alarm(endpoints->context, ALARM_NOSPACE) &&
	    !query_has(query, "exclude", "NOSPACE")) {
		snprintf(reason, reason_bytes, "ALARM NOSPACE");
	} else if (endpoints->has_alarm(endpoints->context, ALARM_CORRUPT) &&
		   !query_has(query, "exclude", "CORRUPT")) {
		snprintf(reason, reason_bytes, "ALARM CORRUPT");
	} else if (has_unknown_alarm(exchange)) {
		snprintf(reason, reason_bytes, "ALARM UNKNOWN");
	} else {
		e = endpoints->read(endpoints->context, query_has(query, "serializable", "true"));
		/* The reasons are etcd's, whose probe ends before its request timeout. */
		if (e == ERR_NO_LEADER)
			snprintf(reason, reason_bytes, "RAFT NO LEADER");
		else if (e)
			snprintf(reason, reason_bytes, "RANGE ERROR:%s",
				 e == ERR_TIMEOUT ? "context deadline exceeded" : err_text(e));
	}
}

/* etcd's two members, and behind them what kedge knows of the cause.  All are texts of ours, which
 * need no escapes; names of processes and files are for `kedge status`. */
static void write_health(struct exchange *exchange, const char *reason, char *json, size_t bytes)
{
	const struct http_endpoints *endpoints = exchange->endpoints;
	struct store_obstacle obstacle;

	if (reason[0] && endpoints->refuses && endpoints->refuses(endpoints->context, &obstacle))
		snprintf(json, bytes,
			 "{\"health\":\"false\",\"reason\":\"%s\",\"cause\":\"%s\",\"do\":\"%s\"}",
			 reason, obstacle.cause, obstacle.mend);
	else
		snprintf(json, bytes, "{\"health\":\"%s\",\"reason\":\"%s\"}",
			 reason[0] ? "false" : "true", reason);
}

static void serve_health(struct exchange *exchange)
{
	const struct http_endpoints *endpoints = exchange->endpoints;
	char reason[256];
	char json[768];

	if (!is_get(exchange))
		return;
	find_illness(exchange, reason, sizeof(reason));
	if (endpoints->on_health)
		endpoints->on_health(endpoints->context, !reason[0]);
	write_health(exchange, reason, json, sizeof(json));
	if (reason[0]) {
		set_error(exchange, 503, json);
		log_warn("/health error", LOG_STRING("output", json), LOG_INT("status-code", 503));
		return;
	}
	exchange->reply->content_type = text_plain;
	append(exchange, json);
}

/* --- /livez and /readyz ----------------------------------------------------------------------- */

struct check {
	const char *type; /* "livez" or "readyz" */
	const char *name;
	const char *(*run)(const struct http_endpoints *endpoints); /* what is wrong, or NULL */
};

static const char *check_corruption(const struct http_endpoints *endpoints)
{
	if (endpoints->has_alarm(endpoints->context, ALARM_CORRUPT))
		return "alarm activated: CORRUPT";
	return NULL;
}

static const char *check_serializable_read(const struct http_endpoints *endpoints)
{
	enum err e = endpoints->read(endpoints->context, true);

	return e ? err_text(e) : NULL;
}

static const char *check_linearizable_read(const struct http_endpoints *endpoints)
{
	enum err e = endpoints->read(endpoints->context, false);

	return e ? err_text(e) : NULL;
}

/* There are no learners here. */
static const char *check_non_learner(const struct http_endpoints *endpoints)
{
	(void)endpoints;
	return NULL;
}

/* At once, and of this disk alone: linearizable_read waits, also for the other box of a pair. */
static const char *check_disk(const struct http_endpoints *endpoints)
{
	return endpoints->is_stalled(endpoints->context) ? "a commit is stalled on the disk" : NULL;
}

/* A later outage passes, because it would take all hubs out of their load balancer at once. */
static const char *check_hub_etcd(const struct http_endpoints *endpoints)
{
	return endpoints->awaits_etcd(endpoints->context) ? "this hub has not reached its etcd yet"
							  : NULL;
}

static bool is_offered(const struct check *check, const struct http_endpoints *endpoints)
{
	return (check->run != check_disk || endpoints->is_stalled) &&
	       (check->run != check_hub_etcd || endpoints->awaits_etcd);
}

static const struct check checks[] = {
	{"livez", "serializable_read", check_serializable_read},
	{"readyz", "data_corruption", check_corruption},
	{"readyz", "serializable_read", check_serializable_read},
	{"readyz", "linearizable_read", check_linearizable_read},
	{"readyz", "non_learner", check_non_learner},
	{"readyz", "disk", check_disk},
	{"readyz", "hub_etcd", check_hub_etcd},
};

#define CHECK_COUNT (sizeof(checks) / sizeof(checks[0]))

/* Appends the check's line to report; whether it passed. */
static bool run_check(struct exchange *exchange, const struct check *check, struct buffer *report)
{
	const char *problem = check->run(exchange->endpoints);
	bool ok;

	if (problem)
		ok = buffer_append_format(report, "[-]%s failed: %s\n", check->name, problem);
	else
		ok = buffer_append_format(report, "[+]%s ok\n", check->name);
	if (!ok)
		exchange->is_out_of_memory = true;
	return !problem;
}

/* No failure: a probe that acted on it would take the server from the clients that do get in. */
static void warn_of_lockout(struct exchange *exchange, struct buffer *report)
{
	const struct http_endpoints *endpoints = exchange->endpoints;

	if (endpoints->locks_out && endpoints->locks_out(endpoints->context) &&
	    !buffer_append(report, BYTES_LITERAL("[!]authentication warning: clients without a user"
						 " are locked out; run `kedge status`\n")))
		exchange->is_out_of_memory = true;
}

static void answer_well(struct exchange *exchange, const char *report)
{
	set_nosniff(exchange);
	if (query_has(exchange->request->query, "verbose", NULL))
		append(exchange, report);
	append(exchange, "ok\n");
}

/* Always with the reasons. */
static void answer_ill(struct exchange *exchange, const char *report)
{
	set_error(exchange, 503, report);
	log_error("Health check error", LOG_STRING("path", exchange->request->path),
		  LOG_STRING("reason", report), LOG_INT("status-code", 503));
}

/* All checks of the type but the excluded ones, or the one that is named. */
static void serve_checks(struct exchange *exchange, const char *type, const char *name)
{
	const char *query = exchange->request->query;
	struct buffer report = BUFFER_INIT(4096);
	bool is_well = true;

	if (!is_get(exchange))
		return;
	for (size_t i = 0; i < CHECK_COUNT; i++) {
		if (strcmp(checks[i].type, type) != 0 ||
		    !is_offered(&checks[i], exchange->endpoints))
			continue;
		if (name && strcmp(checks[i].name, name) != 0)
			continue;
		if (!name &&
		    (checks[i].run == check_disk || query_has(query, "exclude", checks[i].name)))
			continue;
		is_well &= run_check(exchange, &checks[i], &report);
	}
	if (!name && !strcmp(type, "readyz"))
		warn_of_lockout(exchange, &report);
	if (!buffer_append(&report, bytes_of("", 1)))
		exchange->is_out_of_memory = true;
	else if (is_well)
		answer_well(exchange, (const char *)buffer_bytes(&report).data);
	else
		answer_ill(exchange, (const char *)buffer_bytes(&report).data);
	buffer_fini(&report);
}

/* Whether the path is /livez, /readyz or one of their checks; then it is served. */
static bool try_checks(struct exchange *exchange, const char *path)
{
	for (size_t i = 0; i < CHECK_COUNT; i++) {
		size_t size = strlen(checks[i].type);

		if (path[0] != '/' || strncmp(path + 1, checks[i].type, size) != 0)
			continue;
		if (!is_offered(&checks[i], exchange->endpoints))
			continue;
		if (!path[1 + size]) {
			serve_checks(exchange, checks[i].type, NULL);
			return true;
		}
		if (path[1 + size] == '/' && !strcmp(path + 2 + size, checks[i].name)) {
			serve_checks(exchange, checks[i].type, checks[i].name);
			return true;
		}
	}
	return false;
}

/* --- /metrics and the rest -------------------------------------------------------------------- */

static void serve_metrics(struct exchange *exchange)
{
	const struct http_endpoints *endpoints = exchange->endpoints;

	exchange->reply->content_type = text_metrics;
	if (!endpoints->write_metrics(endpoints->context, &exchange->reply->body))
		exchange->is_out_of_memory = true;
}

static void serve_vars(struct exchange *exchange)
{
	if (!is_get(exchange))
		return;
	exchange->reply->content_type = "application/json; charset=utf-8";
	if (!exchange->endpoints->write_vars(&exchange->reply->body))
		exchange->is_out_of_memory = true;
}

static void serve_path(struct exchange *exchange)
{
	const struct http_endpoints *endpoints = exchange->endpoints;
	const struct http_request *request = exchange->request;
	char path[PARAMETER_BYTES];

	if (!query_decode(request->path, strlen(request->path), false, path))
		path[0] = 0;
	/* A browser's question before it asks; on the client port any path will do. */
	if (!request->on_http_url && !strcmp(request->method, "OPTIONS"))
		return;
	if (redirect_is_due(request, exchange->reply->location))
		exchange->reply->status = 307;
	else if (!strcmp(path, "/version"))
		serve_version(exchange);
	else if (!strcmp(path, "/health"))
		serve_health(exchange);
	else if (!strcmp(path, "/metrics"))
		serve_metrics(exchange);
	else if (!strcmp(path, "/debug/vars") && endpoints->write_vars && !request->on_http_url)
		serve_vars(exchange);
	else if (gateway_is_path(path) && endpoints->gateway && !request->on_http_url)
		gateway_serve(endpoints->gateway, path, request, exchange->reply);
	else if (!try_checks(exchange, path))
		set_error(exchange, 404, "404 page not found");
}

bool http_endpoints_ask_writer(const struct http_request *request)
{
	char path[PARAMETER_BYTES];

	if (strcmp(request->method, "GET") != 0 ||
	    !query_decode(request->path, strlen(request->path), false, path))
		return false;
	if (!strcmp(path, "/health"))
		return !query_has(request->query, "serializable", "true");
	if (!strcmp(path, "/readyz"))
		return !query_has(request->query, "exclude", "linearizable_read");
	return !strcmp(path, "/readyz/linearizable_read");
}

/* Whether the request is answered at all; the metrics port has no guard. */
static bool is_let_in(struct exchange *exchange)
{
	const struct http_endpoints *endpoints = exchange->endpoints;
	const struct http_request *request = exchange->request;
	struct http_reply *reply = exchange->reply;

	if (request->on_http_url)
		return true;
	if (!access_is_host_allowed(endpoints->host_list, request)) {
		log_warn("rejecting HTTP request to prevent DNS rebinding attacks",
			 LOG_STRING("host", request->host));
		reply->status = 421;
		set_nosniff(exchange);
		exchange->is_out_of_memory = !access_explain(request, &reply->body);
		return false;
	}
	reply->allow_origin = access_origin(endpoints->origin_list, request);
	reply->headers = reply->allow_origin ? cors_only : NULL;
	return true;
}

void http_endpoints_serve(const struct http_endpoints *endpoints,
			  const struct http_request *request, struct http_reply *ret_reply)
{
	struct exchange exchange = {endpoints, request, ret_reply, false};

	assert(endpoints->has_alarm && endpoints->read && endpoints->write_metrics);
	ret_reply->status = 200;
	ret_reply->content_type = NULL;
	ret_reply->allow = NULL;
	ret_reply->allow_origin = NULL;
	ret_reply->headers = NULL;
	ret_reply->location[0] = 0;
	if (is_let_in(&exchange))
		serve_path(&exchange);
	if (!exchange.is_out_of_memory)
		return;
	fault(ERR_NOMEM, "no memory for the answer to %s", request->path);
	buffer_fini(&ret_reply->body);
	ret_reply->status = 503;
	ret_reply->content_type = NULL;
}
