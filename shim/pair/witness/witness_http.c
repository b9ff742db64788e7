/* SPDX-License-Identifier: Apache-2.0 */
/* witness_http.c - /health and /metrics of `kedge witness`. Neither waits for the disk. */
#include "shim/pair/witness/witness_service.h"

#include <string.h>

#define BODY_BYTES_MAX (16 * 1024)

struct witness_metric {
	const char *name; /* a counter if it ends in _total, else a gauge */
	const char *help;
	uint64_t value;
};

/* NULL: the witness can vote. */
static const char *find_problem(const struct witness_service *service)
{
	int64_t waited_ns = clock_now_ns(&clock_system) - service->progress_ns;

	if (service->queued && waited_ns >= WITNESS_STALLED_MS * NS_PER_MS)
		return "the disk does not respond. Check the disk of the data directory";
	if (votes_stats(service->votes).cannot_store)
		return "the data directory cannot be written. Check its disk and its permissions";
	return NULL;
}

static bool write_metrics(const struct witness_service *service, const struct server_stats *port,
			  struct buffer *out)
{
	const struct votes_stats votes = votes_stats(service->votes);
	const struct witness_metric metrics[] = {
		{"healthy", "Whether the witness can record votes.", !find_problem(service)},
		{"token_required", "Whether registering a pair requires the token.",
		 service->token[0] != 0},
		{"pairs", "Registered pairs.", votes.pairs},
		{"pairs_limit", "Maximum number of registered pairs.", votes.pairs_max},
		{"evictions_total", "Unused entries evicted to register a new pair.",
		 votes.evictions},
		{"write_errors_total", "Failed writes to the data directory.", votes.write_errors},
		{"requests_total", "Requests received.", service->requests},
		{"requests_malformed_total", "Requests that could not be decoded.",
		 service->malformed},
		{"requests_dropped_total", "Requests dropped under overload.", service->dropped},
		{"votes_granted_total", "Vote requests granted.", service->votes_granted},
		{"votes_denied_total", "Vote requests not granted.", service->votes_denied},
		{"registrations_refused_total", "Registrations refused.",
		 service->registrations_refused},
		{"connections", "Open connections.", port->connections},
		{"connections_rejected_total",
		 "Connections closed because they were slow, invalid or over the limit.",
		 port->connections_refused + port->strangers_closed},
	};
	bool ok = true;

	for (size_t i = 0; ok && i < sizeof(metrics) / sizeof(*metrics); i++) {
		const struct witness_metric *metric = &metrics[i];

		ok = buffer_append_format(out,
					  "# HELP kedge_witness_%s %s\n# TYPE kedge_witness_%s %s\n"
					  "kedge_witness_%s %llu\n",
					  metric->name, metric->help, metric->name,
					  strstr(metric->name, "_total") ? "counter" : "gauge",
					  metric->name, (unsigned long long)metric->value);
	}
	return ok;
}

static void answer_health(const struct witness_service *service, struct http_reply *reply)
{
	const char *problem = find_problem(service);

	reply->content_type = "application/json";
	reply->status = problem ? 503 : 200;
	if (!buffer_append_format(&reply->body, "{\"health\":\"%s\",\"reason\":\"%s\"}\n",
				  problem ? "false" : "true", problem ? problem : ""))
		reply->status = 500;
}

void witness_http(const struct witness_service *service, const struct server_stats *port,
		  const struct http_request *request, struct http_reply *ret_reply)
{
	*ret_reply = (struct http_reply){.status = 404, .body = BUFFER_INIT(BODY_BYTES_MAX)};
	if (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0) {
		ret_reply->status = 405;
		ret_reply->allow = "GET, HEAD";
	} else if (!strcmp(request->path, "/metrics")) {
		ret_reply->content_type = "text/plain; version=0.0.4; charset=utf-8";
		ret_reply->status = write_metrics(service, port, &ret_reply->body) ? 200 : 500;
	} else if (!strcmp(request->path, "/health")) {
		answer_health(service, ret_reply);
	}
}
