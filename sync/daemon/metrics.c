/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.c - kedge_sync_* for the metrics page.  The text is made by the daemon's tick, once a
 * second, and copied by whoever serves the page on another thread. */
#include "sync/daemon/internal.h"
#include "sync/daemon/others.h"
#include "sync/daemon/site_metric.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define METRICS_BYTES_MAX (96 * MIB) /* some 4 kB a site, and as much for its health */
#define METRICS_SITES_PER_TICK 500   /* of more they are made not every second: 1 ms of CPU */

/* What is told of each site: of its engine, and of its link where it has one. */
struct metric {
	const char *name;
	const char *help;
	double (*value)(struct daemon_site *site, const struct peer_status *status,
			const struct sync_conn *conn);
};

#define METRIC_VALUE(name, expression)                                                             \
	static double name(struct daemon_site *site, const struct peer_status *status,             \
			   const struct sync_conn *conn)                                           \
	{                                                                                          \
		(void)site;                                                                        \
		(void)status;                                                                      \
		(void)conn;                                                                        \
		return (double)(expression);                                                       \
	}

METRIC_VALUE(connected, conn != NULL)
METRIC_VALUE(even, conn && status->is_even)
METRIC_VALUE(lag_revisions, status->lag_revisions)
METRIC_VALUE(lag_seconds, conn ? (double)conn->uneven_ms / 1000 : 0)
METRIC_VALUE(last_even, (double)site->site->counters.even_ms / 1000)
METRIC_VALUE(too_large, status->too_large[0] != 0)
METRIC_VALUE(bytes_sent, status->bytes_sent)
METRIC_VALUE(bytes_received, status->bytes_received)
METRIC_VALUE(windows_sent, status->windows_sent)
METRIC_VALUE(windows_received, status->windows_received)
METRIC_VALUE(queued, conn ? link_queued(conn->link) : 0)
METRIC_VALUE(comparisons, site->site->counters.notices[NOTICE_SESSION_DONE])
METRIC_VALUE(siblings, site->site->counters.notices[NOTICE_SIBLINGS])
METRIC_VALUE(closed, site->site->counters.notices[NOTICE_CLOSED])
METRIC_VALUE(uid_conflicts, site->site->counters.notices[NOTICE_UID_CONFLICT])
METRIC_VALUE(adopted, site->site->counters.notices[NOTICE_ADOPTED])
METRIC_VALUE(held, site->site->counters.notices[NOTICE_HELD])
METRIC_VALUE(completed, site->site->counters.notices[NOTICE_COMPLETED])
METRIC_VALUE(incarnations, site->site->counters.notices[NOTICE_INCARNATION])
METRIC_VALUE(bad_messages, site->site->counters.notices[NOTICE_BAD_MESSAGE])
METRIC_VALUE(refused, site->site->counters.notices[NOTICE_PEER_REFUSED])
METRIC_VALUE(clock_ahead, site->site->counters.notices[NOTICE_CLOCK_AHEAD])
METRIC_VALUE(copy_kept_out, boxes_has_other(&site->site->boxes))
METRIC_VALUE(open_conflicts, site->site->counters.conflicts.open)
METRIC_VALUE(held_records, site->site->counters.conflicts.held)
METRIC_VALUE(held_deletes, site->site->counters.conflicts.deletes)
METRIC_VALUE(root_equal, site->site->counters.root.is_equal)
METRIC_VALUE(root_time, (double)site->site->counters.root.wall_ms / 1000)
METRIC_VALUE(incarnation, engine_self(site->site->engine).incarnation)
METRIC_VALUE(certificate_expiry, site->daemon->identity.expires_s)
METRIC_VALUE(dead, engine_is_dead(site->site->engine))

static const struct metric metrics[] = {
	{"connected", "Whether the site is linked.", connected},
	{"even", "Whether the other side lacks nothing and nothing is under way.", even},
	{"lag_revisions", "Revisions of this store that the other side has not taken in.",
	 lag_revisions},
	{"lag_seconds", "For how long the other side has lacked something.", lag_seconds},
	{"last_even_timestamp_seconds", "When the other side last lacked nothing.", last_even},
	{"too_large",
	 "Whether a key has more than the other side can take, and all after it waits.", too_large},
	{"sent_bytes", "Bytes of messages sent on this link.", bytes_sent},
	{"received_bytes", "Bytes of messages received on this link.", bytes_received},
	{"windows_sent", "Windows of the log sent on this link.", windows_sent},
	{"windows_received", "Windows of the log received on this link.", windows_received},
	{"queued_bytes", "Bytes that wait for the network.", queued},
	{"comparisons_total", "Comparisons of states that were finished.", comparisons},
	{"conflicts", "Keys with values of several sites that somebody should look at.",
	 open_conflicts},
	{"held", "Keys that are merged and not shown.", held_records},
	{"conflicts_total", "Keys that two sides wrote apart: a rule chose.", siblings},
	{"closed_total", "Times that a write superseded what its client had not seen.", closed},
	{"uid_conflicts_total", "Two objects of one name that met.", uid_conflicts},
	{"adopted_total", "Equal objects of one name that became one.", adopted},
	{"held_total", "Keys that were merged and not shown.", held},
	{"deletions_completed_total", "Deletions that no apiserver would have finished.",
	 completed},
	{"incarnations_total", "Times that this side's history was found set back.", incarnations},
	{"bad_messages_total", "Messages that could not be understood.", bad_messages},
	{"refused_total", "Peers that were refused after the link was up.", refused},
	{"clock_ahead_total", "Times that the other side's clock was wrong.", clock_ahead},
	{"copy_kept_out",
	 "Whether another box with the site's certificate is kept out: one of the two is a copy.",
	 copy_kept_out},
	{"state_root_equal",
	 "Whether both sides had the same state root when they last compared; see the next.",
	 root_equal},
	{"state_root_timestamp_seconds", "When they compared; 0: not since the start of this side.",
	 root_time},
	{"breaker_open", "Keys whose deletion waits for approval: it would be too much.",
	 held_deletes},
	{"incarnation", "Grows when this side's history is found set back.", incarnation},
	{"certificate_expiry_timestamp_seconds",
	 "Of a site: when the certificate expires by which it proves its name to its hub.",
	 certificate_expiry},
	{"engine_dead", "Whether a fault ended the engine's work.", dead},
};

/* A site of profile shared has many links: the first one that lags is told of. */
static const struct sync_conn *worst_conn(struct daemon_site *site)
{
	const struct sync_conn *worst = NULL;

	list_for_each (node, &site->site->conns) {
		const struct sync_conn *conn = container_of(node, struct sync_conn, node);

		if (!worst || conn->status.lag_revisions > worst->status.lag_revisions)
			worst = conn;
	}
	return worst;
}

/* Those without an engine are as dead as can be. */
static bool write_missing(struct sync_daemon *daemon, const struct metric *metric,
			  struct buffer *out)
{
	bool fits = true;

	list_for_each (node, &daemon->missing)
		fits = fits &&
		       site_metric(out, "kedge_sync_", metric->name,
				   container_of(node, struct missing_site, node)->enrolled.name, 1);
	return fits;
}

static bool write_metric(struct sync_daemon *daemon, const struct metric *metric,
			 struct buffer *out)
{
	bool fits = metric_head(out, "kedge_sync_", metric->name, metric->help);

	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);
		const struct sync_conn *conn = worst_conn(site);
		static const struct peer_status none;

		fits = fits && site_metric(out, "kedge_sync_", metric->name, site->site->name,
					   metric->value(site, conn ? &conn->status : &none, conn));
	}
	return fits && (metric->value != dead || write_missing(daemon, metric, out));
}

static bool write_links(struct sync_daemon *daemon, struct buffer *out)
{
	const struct links_counters *links = links_counters(daemon->links);

	const struct metric_row rows[] = {
		{"dials_total", "Tries to link to a hub.", links->dials},
		{"dials_failed_total", "Tries that failed.", links->dials_failed},
		{"links_opened_total", "Links that came up.", links->links_opened},
		{"wire_sent_bytes_total", "Bytes of frames sent.", links->traffic.wire_sent},
		{"wire_received_bytes_total", "Bytes of frames received.",
		 links->traffic.wire_received},
		{"unauthenticated_total", "Streams without a verified certificate.",
		 links->refused_unauthenticated},
		{"not_admitted_total", "Streams of sites that may not come.", links->refused_admit},
		{"other_protocol_total", "Streams of another protocol.", links->refused_protocol},
		{"frames_malformed_total", "Frames that were no frames.", links->frames_malformed},
		{"queues_overflowed_total", "Links closed because the peer took nothing.",
		 links->queues_overflowed},
		{"events_written_total", "Kubernetes Events written on conflicts.",
		 daemon->events.written},
		{"events_dropped_total", "Conflicts that no Event was written of.",
		 daemon->events.dropped},
		{"enrols_total", "Certificates that were asked for.", links->enrols},
		{"enrols_refused_total", "Certificates that were not given.",
		 links->enrols_refused},
		{"strangers", "Connections to the port for sites that have shown no certificate.",
		 links->strangers},
		{"strangers_closed_total",
		 "Connections closed because nobody showed a site's certificate in time.",
		 links->strangers_closed},
	};

	return metric_rows(out, "kedge_sync_", rows, sizeof(rows) / sizeof(*rows));
}

/* How many links there are, and for how long the slowest lacks something. */
static void make_summary(struct sync_daemon *daemon, char summary[SUMMARY_BYTES_MAX])
{
	size_t sites = 0, linked = 0;
	int64_t behind_ms = 0;
	int used;

	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);

		sites += !site->is_removed;
		linked += !list_is_empty(&site->site->conns);
		list_for_each (at, &site->site->conns) {
			const struct sync_conn *conn = container_of(at, struct sync_conn, node);

			if (conn->uneven_ms > behind_ms)
				behind_ms = conn->uneven_ms;
		}
	}
	used = daemon->is_hub ? snprintf(summary, SUMMARY_BYTES_MAX, ", %zu of %zu sites linked",
					 linked, sites)
			      : snprintf(summary, SUMMARY_BYTES_MAX, ", %s",
					 linked ? "linked to the hub" : "not linked to the hub");
	if (behind_ms >= 1000)
		snprintf(summary + used, SUMMARY_BYTES_MAX - (size_t)used,
			 ", %s %" PRId64 " s behind", daemon->is_hub ? "the slowest" : "it is",
			 behind_ms / 1000);
}

void metrics_make(struct sync_daemon *daemon)
{
	struct buffer text = BUFFER_INIT(METRICS_BYTES_MAX);
	char summary[SUMMARY_BYTES_MAX];
	bool fits;

	if (daemon->fleet.ticks % (1 + daemon->fleet.count / METRICS_SITES_PER_TICK))
		return;
	fits = write_links(daemon, &text);
	for (size_t i = 0; fits && i < sizeof(metrics) / sizeof(*metrics); i++)
		fits = write_metric(daemon, &metrics[i], &text);
	if (fits && daemon->is_hub)
		fits = fleet_write_metrics(&daemon->fleet, &text) &&
		       others_write_metrics(daemon, &text);
	if (!fits) {
		buffer_fini(&text);
		return;
	}
	make_summary(daemon, summary);
	pthread_mutex_lock(&daemon->lock);
	buffer_fini(&daemon->metrics);
	daemon->metrics = text;
	memcpy(daemon->summary, summary, sizeof(summary));
	pthread_mutex_unlock(&daemon->lock);
}

bool sync_daemon_write_metrics(struct sync_daemon *daemon, struct buffer *out)
{
	bool fits;

	pthread_mutex_lock(&daemon->lock);
	fits = buffer_append(out, buffer_bytes(&daemon->metrics));
	pthread_mutex_unlock(&daemon->lock);
	return fits;
}

bool sync_daemon_summarize(struct sync_daemon *daemon, struct buffer *out)
{
	bool fits;

	pthread_mutex_lock(&daemon->lock);
	fits = buffer_append(out, bytes_of_string(daemon->summary));
	pthread_mutex_unlock(&daemon->lock);
	return fits;
}
