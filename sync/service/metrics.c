/* SPDX-License-Identifier: Apache-2.0 */
/* metrics.c - kedge_sync_* for the metrics page.  The text is made by the daemon's tick, once a
 * second, and copied by whoever serves the page on another thread. */
#include "shim/base/plural.h"
#include "sync/host/peer_history.h"
#include "sync/host/site_metric.h"
#include "sync/hub/etcd/hub_peers.h"
#include "sync/service/internal.h"
#include "sync/service/pod_access.h"

#include "sync/core/engine/review/review_twin.h"
#include "sync/service/sync_problems.h"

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

static int64_t lag_ms(const struct sync_site *site, const struct sync_conn *conn)
{
	const struct peer_history *history = conn ? conn->history : peer_history_stalled(site);

	return history ? history->lag_ms : 0;
}

METRIC_VALUE(connected, conn != NULL)
METRIC_VALUE(even, conn && status->is_even && !sync_site_has_mismatch(site->site))
METRIC_VALUE(lag_revisions, status->lag_revisions)
METRIC_VALUE(lag_seconds, (double)lag_ms(site->site, conn) / 1000)
METRIC_VALUE(last_even, (double)site->site->counters.even_ms / 1000)
METRIC_VALUE(too_large, status->too_large[0] != 0)
METRIC_VALUE(stalled, !site->is_removed && peer_history_stalled(site->site))
METRIC_VALUE(stalled_by_reserve, conn && conn->history->cause == STALL_HUB_RESERVE)
METRIC_VALUE(oversized, site->site->counters.conflicts.oversized)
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
METRIC_VALUE(unreplicated, engine_unreplicated_count(site->site->engine))
METRIC_VALUE(dead, engine_is_dead(site->site->engine))

static const struct metric metrics[] = {
	{"connected", "1 if the peer is connected.", connected},
	{"even", "1 if this server and its peer are in sync: neither is behind.", even},
	{"lag_revisions", "Revisions of this server that the peer has not acknowledged.",
	 lag_revisions},
	{"lag_seconds", "Age of the backlog of a connected or stalled peer.", lag_seconds},
	{"last_even_timestamp_seconds", "When this server and its peer were last in sync.",
	 last_even},
	{"stalled", "1 if replication makes no progress, although the peer connects.", stalled},
	{"stalled_by_reserve",
	 "1 if the hub is almost full and refuses the changes of this site, which is growing.",
	 stalled_by_reserve},
	{"too_large", "1 if a key is too large for the peer and blocks all later changes.",
	 too_large},
	{"too_large_for_etcd",
	 "Objects of the site that were set aside because they exceed the request limit of etcd.",
	 oversized},
	{"not_replicated",
	 "Objects that users wrote in the twin and that do not reach the site, up to 50.",
	 unreplicated},
	{"sent_bytes", "Message bytes sent on the current connection.", bytes_sent},
	{"received_bytes", "Message bytes received on the current connection.", bytes_received},
	{"windows_sent", "Batches of changes sent on the current connection.", windows_sent},
	{"windows_received", "Batches of changes received on the current connection.",
	 windows_received},
	{"queued_bytes", "Bytes queued for sending.", queued},
	{"comparisons_total", "Completed state comparisons, including full resyncs.", comparisons},
	{"conflicts", "Keys with conflicting versions that need review.", open_conflicts},
	{"held", "Keys with incoming changes that are pending approval or cannot be applied.",
	 held_records},
	{"conflicts_total",
	 "Concurrent writes to one key for which a rule chose the effective value.", siblings},
	{"closed_total", "Writes that superseded a version that their client had not seen.",
	 closed},
	{"uid_conflicts_total", "Objects replaced by an object with the same name and another UID.",
	 uid_conflicts},
	{"adopted_total", "Equal objects with the same name that were merged into one.", adopted},
	{"held_total", "Incoming changes that were held instead of applied.", held},
	{"deletions_completed_total",
	 "Deletions that kedge completed because no apiserver would have.", completed},
	{"incarnations_total", "Times this server found that its data was rolled back or copied.",
	 incarnations},
	{"bad_messages_total", "Messages that could not be decoded.", bad_messages},
	{"refused_total", "Peers that were rejected after they connected.", refused},
	{"clock_ahead_total", "Times a peer's clock was too far ahead.", clock_ahead},
	{"copy_kept_out",
	 "1 if a second server with the site's certificate is rejected as a duplicate.",
	 copy_kept_out},
	{"state_root_equal",
	 "1 if the state hashes of this server and its peer matched at the last comparison.",
	 root_equal},
	{"state_root_timestamp_seconds",
	 "When the state hashes were last compared; 0 if not since this server started.",
	 root_time},
	{"breaker_open", "Deletions that the mass-deletion breaker holds for approval.",
	 held_deletes},
	{"incarnation", "Increases when this server finds that its data was rolled back.",
	 incarnation},
	{"certificate_expiry_timestamp_seconds",
	 "At a site: when the certificate that identifies it to its hub expires.",
	 certificate_expiry},
	{"engine_dead", "1 if the sync engine stopped after a fault.", dead},
};

/* A copy of a site adds a connection.  A stalled one is reported first, then the slowest. */
static const struct sync_conn *worst_conn(struct daemon_site *site)
{
	const struct sync_conn *worst = NULL;

	list_for_each (node, &site->site->conns) {
		const struct sync_conn *conn = container_of(node, struct sync_conn, node);

		if (conn->history->cause)
			return conn;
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
	const struct ip_traffic traffic = links_traffic(daemon->links, NULL);

	const struct metric_row rows[] = {
		{"dials_total", "Attempts to connect to a hub.", links->dials},
		{"dials_failed_total", "Failed attempts to connect to a hub.", links->dials_failed},
		{"links_opened_total", "Sync connections established.", links->links_opened},
		{"network_sent_bytes_total",
		 "IP bytes sent for sync, including TLS, pings and refused connections.",
		 (int64_t)traffic.sent},
		{"network_received_bytes_total",
		 "IP bytes received for sync, including TLS, pings and refused connections.",
		 (int64_t)traffic.received},
		{"wire_sent_bytes_total", "Bytes of frames sent.", links->traffic.wire_sent},
		{"wire_received_bytes_total", "Bytes of frames received.",
		 links->traffic.wire_received},
		{"unauthenticated_total", "Streams without a verified certificate.",
		 links->refused_unauthenticated},
		{"not_admitted_total", "Streams rejected because the site is not admitted.",
		 links->refused_admit},
		{"other_protocol_total", "Streams rejected for an unsupported protocol.",
		 links->refused_protocol},
		{"frames_malformed_total", "Malformed frames received.", links->frames_malformed},
		{"queues_overflowed_total", "Connections closed because the send queue was full.",
		 links->queues_overflowed},
		{"events_written_total", "Kubernetes Events written for conflicts.",
		 daemon->events.written},
		{"events_dropped_total", "Conflicts for which no Kubernetes Event was written.",
		 daemon->events.dropped},
		{"enrols_total", "Certificate requests from sites.", links->enrols},
		{"enrols_refused_total", "Rejected certificate requests.", links->enrols_refused},
		{"strangers", "Unauthenticated connections to the sync port.", links->strangers},
		{"strangers_closed_total",
		 "Connections closed because they did not authenticate in time.",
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

			if (conn->history->lag_ms > behind_ms)
				behind_ms = conn->history->lag_ms;
		}
	}
	if (etcd_of(daemon)->membership) /* other hubs may serve the rest */
		sites = service_of(daemon)->fleet.count;
	used = daemon->is_hub
		       ? snprintf(summary, SUMMARY_BYTES_MAX, ", %zu of %s connected%s", linked,
				  COUNTED(sites, "site"),
				  etcd_of(daemon)->membership ? " to this hub" : "")
		       : snprintf(summary, SUMMARY_BYTES_MAX, ", %s",
				  linked ? "connected to the hub" : "disconnected from the hub");
	if (behind_ms >= 1000)
		snprintf(summary + used, SUMMARY_BYTES_MAX - (size_t)used,
			 ", %s %" PRId64 " s behind",
			 daemon->is_hub ? "the slowest is" : "the hub is", behind_ms / 1000);
}

void metrics_make(struct sync_daemon *daemon)
{
	struct buffer text = BUFFER_INIT(METRICS_BYTES_MAX);
	char summary[SUMMARY_BYTES_MAX];
	bool fits;

	sync_problems_tick(daemon);
	if (service_of(daemon)->fleet.ticks %
	    (1 + service_of(daemon)->fleet.count / METRICS_SITES_PER_TICK))
		return;
	fits = write_links(daemon, &text) && pod_access_write_metrics(daemon, &text);
	for (size_t i = 0; fits && i < sizeof(metrics) / sizeof(*metrics); i++)
		fits = write_metric(daemon, &metrics[i], &text);
	if (fits && daemon->is_hub)
		fits = fleet_write_metrics(&service_of(daemon)->fleet, &text) &&
		       hub_peers_write_metrics(etcd_of(daemon), &service_of(daemon)->etcd_usage,
					       &text);
	if (!fits) {
		buffer_fini(&text);
		return;
	}
	make_summary(daemon, summary);
	pthread_mutex_lock(&service_of(daemon)->lock);
	buffer_fini(&service_of(daemon)->metrics);
	service_of(daemon)->metrics = text;
	memcpy(service_of(daemon)->summary, summary, sizeof(summary));
	pthread_mutex_unlock(&service_of(daemon)->lock);
}

bool sync_daemon_write_metrics(struct sync_daemon *daemon, struct buffer *out)
{
	bool fits;

	pthread_mutex_lock(&service_of(daemon)->lock);
	fits = buffer_append(out, buffer_bytes(&service_of(daemon)->metrics));
	pthread_mutex_unlock(&service_of(daemon)->lock);
	return fits;
}

bool sync_daemon_summarize(struct sync_daemon *daemon, struct buffer *out)
{
	bool fits;

	pthread_mutex_lock(&service_of(daemon)->lock);
	fits = buffer_append(out, bytes_of_string(service_of(daemon)->summary));
	pthread_mutex_unlock(&service_of(daemon)->lock);
	return fits;
}
