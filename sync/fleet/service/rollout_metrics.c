/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/fleet/service/rollout_metrics.h"

#include "shim/app/cli/verb.h"
#include "shim/base/exit.h"
#include "shim/net/loop.h"
#include "shim/net/server.h"
#include "sync/etcd/keys.h"
#include "sync/fleet/edit/stored.h"
#include "sync/host/site_metric.h"

#include <stdlib.h>

#define FAMILY "kedge_fleet_"
#define METRICS_BYTES_MAX (16 * 1024 * 1024) /* more than 10,000 Placements */
#define URLS_MAX 4
#define CONNECTIONS_MAX 32
#define LABEL_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-."

struct rollout_metrics {
	struct loop *loop;
	struct server *server;
	bool is_running;
	uv_mutex_t lock; /* guards the page */
	struct buffer page;
};

/* --- the page --------------------------------------------------------------------------------- */

enum {
	PHASE,
	STALLED,
	WARNING,
	SITES,
	DOWNLOADING,
	SCHEDULED,
	ROLLED_BACK,
	WINDOWS,
	PLACEMENT_METRICS
};

static const struct metric_row heads[PLACEMENT_METRICS] = {
	[PHASE] = {"placement_phase", "Always 1. The label gives the phase of the Placement.", 0},
	[STALLED] = {"placement_stalled",
		     "1 if the Placement's rollout is halted, or cannot begin because of an error.",
		     0},
	[WARNING] = {"placement_warning", "1 if the Placement's status has a warning.", 0},
	[SITES] = {"placement_sites", "The Placement's selected sites in each state.", 0},
	[DOWNLOADING] = {"placement_downloading_sites",
			 "The Placement's waiting sites that are downloading images.", 0},
	[SCHEDULED] = {"placement_scheduled_sites",
		       "The Placement's waiting sites whose maintenance window is closed.", 0},
	[ROLLED_BACK] = {"placement_rolled_back_sites",
			 "The Placement's failed sites that run their last good revision again.",
			 0},
	[WINDOWS] =
		{"placement_window_problem_sites",
		 "The Placement's sites that have an invalid window, or have missed three windows.",
		 0},
};

static const char *const count_paths[PLACEMENT_METRICS] = {
	[DOWNLOADING] = "status.sitesDownloading",
	[SCHEDULED] = "status.sitesScheduled",
	[ROLLED_BACK] = "status.sitesRolledBack",
	[WINDOWS] = "status.sitesWithWindowProblems",
};

/* A client can write any text into a status, which must not make the whole page unreadable. */
static bool is_label(const char *text)
{
	return *text && strlen(text) < FLEET_NAME_BYTES && !text[strspn(text, LABEL_CHARACTERS)];
}

static bool write_placement(struct buffer *parts, const char *name, const json_t *placement)
{
	const char *phase = object_json_text(placement, "status.phase");
	const json_t *stalled = object_json_condition(placement, "Stalled");
	json_t *sites = object_json_at(placement, "status.sites");
	bool fits = buffer_append_format(
		&parts[PHASE], FAMILY "placement_phase{placement=\"%s\",phase=\"%s\"} 1\n", name,
		is_label(phase) ? phase : "Unknown");

	fits &= buffer_append_format(&parts[STALLED],
				     FAMILY "placement_stalled{placement=\"%s\"} %d\n", name,
				     object_json_is(stalled, "status", "True"));
	fits &= buffer_append_format(&parts[WARNING],
				     FAMILY "placement_warning{placement=\"%s\"} %d\n", name,
				     *object_json_text(placement, "status.warning") != 0);
	for (size_t i = DOWNLOADING; i < PLACEMENT_METRICS; i++)
		fits &= buffer_append_format(
			&parts[i], FAMILY "%s{placement=\"%s\"} %lld\n", heads[i].name, name,
			(long long)object_json_integer(placement, count_paths[i]));
	for (void *at = json_object_iter(sites); at; at = json_object_iter_next(sites, at)) {
		const char *state = json_object_iter_key(at);

		if (is_label(state) && strcmp(state, "selected") != 0)
			fits &= buffer_append_format(
				&parts[SITES],
				FAMILY "placement_sites{placement=\"%s\",state=\"%s\"} %lld\n",
				name, state, json_integer_value(json_object_iter_value(at)));
	}
	return fits;
}

static enum err take_placement(void *context, const struct kv *kv, char *problem)
{
	json_t *placement = stored_json(kv->value);
	const char *name = object_json_text(placement, "metadata.name");
	bool fits = !is_label(name) || write_placement(context, name, placement);

	json_decref(placement);
	return fits ? ERR_OK : problem_say(problem, ERR_NOMEM, "the metrics are too large");
}

static bool write_page(struct buffer *page, struct etcd_client *etcd, int64_t step_s,
		       const struct twin_usage *twins)
{
	const struct metric_row rows[] = {
		{"controller_success_timestamp_seconds",
		 "Unix time at which the fleet controller last ran without an error and the "
		 "Placements were readable; 0 if never.",
		 step_s},
		{"twin_servers", "The API servers of twins that are running or starting.",
		 twins->servers},
		{"twin_server_starts_total", "Starts of the API servers of twins.", twins->starts},
		{"twin_connections", "Open requests for twins, including watches.", twins->visits},
	};
	struct buffer parts[PLACEMENT_METRICS];
	const struct keys_taker taker = {.key = take_placement, .context = parts};
	char problem[STORE_PROBLEM_BYTES];
	bool ok;

	for (size_t i = 0; i < PLACEMENT_METRICS; i++)
		parts[i] = BUFFER_INIT(METRICS_BYTES_MAX);
	ok = !keys_read(etcd, FLEET_OBJECTS PLACEMENT_KEYS, 0, &taker, problem) &&
	     metric_rows(page, FAMILY, rows, sizeof(rows) / sizeof(*rows));
	for (size_t i = 0; i < PLACEMENT_METRICS; i++) {
		ok = ok && metric_head(page, FAMILY, heads[i].name, heads[i].help) &&
		     buffer_append(page, buffer_bytes(&parts[i]));
		buffer_fini(&parts[i]);
	}
	return ok;
}

void rollout_metrics_update(struct rollout_metrics *metrics, struct etcd_client *etcd,
			    int64_t step_s, const struct twin_usage *twins)
{
	struct buffer page = BUFFER_INIT(METRICS_BYTES_MAX);

	if (!metrics || !write_page(&page, etcd, step_s, twins)) {
		buffer_fini(&page);
		return;
	}
	uv_mutex_lock(&metrics->lock);
	buffer_fini(&metrics->page);
	metrics->page = page;
	uv_mutex_unlock(&metrics->lock);
}

/* --- the port --------------------------------------------------------------------------------- */

static void on_http(void *context, const struct http_request *request, struct http_reply *ret_reply)
{
	struct rollout_metrics *metrics = context;

	*ret_reply = (struct http_reply){.status = 404, .body = BUFFER_INIT(METRICS_BYTES_MAX)};
	if (strcmp(request->method, "GET") != 0 && strcmp(request->method, "HEAD") != 0) {
		ret_reply->status = 405;
		ret_reply->allow = "GET, HEAD";
	} else if (!strcmp(request->path, "/metrics")) {
		uv_mutex_lock(&metrics->lock);
		buffer_append(&ret_reply->body, buffer_bytes(&metrics->page));
		uv_mutex_unlock(&metrics->lock);
		ret_reply->content_type = "text/plain; version=0.0.4; charset=utf-8";
		ret_reply->status = ret_reply->body.size ? 200 : 503;
	}
}

static int listen_on(struct rollout_metrics *metrics, const char *list)
{
	const char *urls[URLS_MAX + 1] = {0};
	const struct server_config config = {
		.http_urls = urls,
		.on_http = on_http,
		.handler_context = metrics,
		.connections_max = CONNECTIONS_MAX,
	};
	char text[1024], *rest = text, problem[SERVER_PROBLEM_BYTES] = "out of memory";
	bool ok = snprintf(text, sizeof(text), "%s", list) < (int)sizeof(text);

	for (size_t i = 0; ok && rest && i < URLS_MAX; i++) {
		urls[i] = strsep(&rest, ",");
		ok = !strncmp(urls[i], "http://", strlen("http://"));
	}
	if (!ok || rest)
		return verb_cannot("--listen-metrics-urls takes up to 4 URLs such as "
				   "http://127.0.0.1:2395",
				   "serve metrics on \"%.200s\"", list);
	metrics->is_running = !loop_new(&metrics->loop) &&
			      !server_new(metrics->loop, &config, &metrics->server, problem) &&
			      !server_listen(metrics->server, problem) &&
			      !loop_start(metrics->loop);
	return metrics->is_running ? EXIT_OK : verb_cannot(problem, "serve metrics");
}

int rollout_metrics_start(const char *urls, struct rollout_metrics **ret_metrics)
{
	struct rollout_metrics *metrics = calloc(1, sizeof(*metrics));
	int status;

	if (!metrics || uv_mutex_init(&metrics->lock)) {
		free(metrics);
		return verb_cannot("out of memory", "serve metrics");
	}
	status = listen_on(metrics, urls);
	if (status)
		rollout_metrics_stop(metrics);
	else
		*ret_metrics = metrics;
	return status;
}

void rollout_metrics_stop(struct rollout_metrics *metrics)
{
	if (!metrics)
		return;
	if (metrics->is_running) {
		server_stop(metrics->server, 0);
		loop_join(metrics->loop);
	}
	server_free(metrics->server);
	loop_free(metrics->loop);
	buffer_fini(&metrics->page);
	uv_mutex_destroy(&metrics->lock);
	free(metrics);
}
