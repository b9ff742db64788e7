/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/metrics/metrics_page.h"

#include "shim/base/audit_file.h"
#include "shim/base/log_writer.h"
#include "shim/base/version.h"
#include "shim/metrics/process.h"
#include "shim/metrics/version.h"

#include <stdio.h>
#include <sys/resource.h>

enum type { COUNTER, GAUGE };

struct row {
	const char *name;
	enum type type;
	const char *help;
	double value;
};

static bool write_rows(const struct row *rows, size_t count, struct buffer *out)
{
	bool ok = true;

	for (size_t i = 0; ok && i < count; i++)
		ok = buffer_append_format(out, "# HELP %s %s\n# TYPE %s %s\n%s %.17g\n",
					  rows[i].name, rows[i].help, rows[i].name,
					  rows[i].type == COUNTER ? "counter" : "gauge",
					  rows[i].name, rows[i].value);
	return ok;
}

#define WRITE(rows, out) write_rows((rows), sizeof(rows) / sizeof *(rows), (out))

static bool write_raft(const struct metrics_sources *sources, const struct store_stats *stats,
		       struct buffer *out)
{
	static const struct leader_metrics single = {true, true, 1};
	const struct leader_metrics *leader = sources->leader ? sources->leader : &single;
	double writes = (double)(stats->puts + stats->deletes + stats->txns);
	const struct row rows[] = {
		{"etcd_server_has_leader", GAUGE, "Whether or not a leader exists. 1 is existence.",
		 leader->has_leader},
		{"etcd_server_is_leader", GAUGE, "Whether or not this member is a leader.",
		 leader->is_leader},
		{"etcd_server_is_learner", GAUGE, "Whether or not this member is a learner.", 0},
		{"etcd_server_leader_changes_seen_total", COUNTER,
		 "The number of leader changes seen.", (double)leader->changes},
		{"etcd_server_proposals_committed_total", GAUGE,
		 "The total number of consensus proposals committed. In kedge, the number of "
		 "durable writes.",
		 writes},
		{"etcd_server_proposals_applied_total", GAUGE,
		 "The total number of consensus proposals applied.", writes},
		{"etcd_server_proposals_pending", GAUGE,
		 "The current number of pending proposals to commit. In kedge, the number of "
		 "queued writes.",
		 (double)stats->pending_ops},
		{"etcd_server_proposals_failed_total", COUNTER,
		 "The total number of failed proposals seen. In kedge, the number of failed "
		 "commits.",
		 (double)stats->commits_failed},
		{"etcd_server_slow_apply_total", COUNTER,
		 "The total number of slow apply requests. In kedge, the number of commits that "
		 "took over 100 ms.",
		 (double)stats->slow_commits},
		{"etcd_server_slow_read_indexes_total", COUNTER,
		 "The total number of pending read indexes not in sync with leader's.", 0},
		{"etcd_server_read_indexes_failed_total", COUNTER,
		 "The total number of failed read indexes seen.", 0},
		{"etcd_server_heartbeat_send_failures_total", COUNTER,
		 "The total number of leader heartbeat send failures.", 0},
	};

	return WRITE(rows, out);
}

static bool write_server(const struct metrics_sources *sources, const struct store_stats *stats,
			 struct buffer *out)
{
	struct server_stats net;
	const struct health_counts *health = sources->health;

	server_stats(sources->server, &net);

	const struct row rows[] = {
		{"etcd_server_quota_backend_bytes", GAUGE,
		 "Current backend storage quota size in bytes.", (double)stats->quota_bytes},
		{"etcd_server_health_success", COUNTER,
		 "The total number of successful health checks.", (double)health->success},
		{"etcd_server_health_failures", COUNTER,
		 "The total number of failed health checks.", (double)health->failures},
		{"etcd_network_client_grpc_received_bytes_total", COUNTER,
		 "The total number of bytes received from grpc clients.",
		 (double)net.received_bytes},
		{"etcd_network_client_grpc_sent_bytes_total", COUNTER,
		 "The total number of bytes sent to grpc clients.", (double)net.sent_bytes},
		{"kedge_client_connections", GAUGE, "Open client connections.",
		 (double)net.connections},
		{"kedge_client_connections_total", COUNTER, "Client connections accepted.",
		 (double)net.connections_total},
		{"kedge_client_connections_refused_total", COUNTER,
		 "Client connections refused because of a TLS failure or the connection limit.",
		 (double)net.connections_refused},
		{"kedge_client_connections_displaced_total", COUNTER,
		 "Client connections closed before their first request to free capacity for new "
		 "connections.",
		 (double)net.strangers_closed},
		{"kedge_request_memory_bytes", GAUGE,
		 "Memory used by requests in progress, in bytes.", (double)net.memory_bytes},
		{"kedge_request_memory_closed_total", COUNTER,
		 "Connections closed because they used the most request memory when the limit was "
		 "reached.",
		 (double)net.memory_closed},
		{"kedge_request_memory_refused_total", COUNTER,
		 "Requests refused after waiting for request memory.", (double)net.memory_refused},
	};

	return WRITE(rows, out);
}

struct label_row {
	const char *name;
	const char *label;
	const char *value;
	const char *help;
};

static bool write_versions(const struct store *store, const char *version, struct buffer *out)
{
	char member[24], cluster[24];
	const struct label_row rows[] = {
		{"etcd_server_version", "server_version", ETCD_API_VERSION,
		 "Which version is running."},
		{"etcd_cluster_version", "cluster_version", cluster, "Which version is running."},
		{"etcd_server_id", "server_id", member, "Member ID in hexadecimal format."},
		{"kedge_version", "version", KEDGE_VERSION, "Version of kedge."},
		{"kedge_commit", "commit", version_build(), "Commit that kedge was built from."},
	};
	bool ok = true;

	snprintf(cluster, sizeof cluster, "%.*s", (int)(strrchr(version, '.') - version), version);
	snprintf(member, sizeof member, "%llx",
		 (unsigned long long)store_identity(store).member_id);
	for (size_t i = 0; ok && i < sizeof rows / sizeof *rows; i++)
		ok = buffer_append_format(
			out, "# HELP %s %s 1 for '%s' label.\n# TYPE %s gauge\n%s{%s=\"%s\"} 1\n",
			rows[i].name, rows[i].help, rows[i].label, rows[i].name, rows[i].name,
			rows[i].label, rows[i].value);
	return ok;
}

static bool write_store(const struct store *store, const struct store_stats *stats,
			struct buffer *out)
{
	int64_t compacted = store_compacted(store);
	const struct row rows[] = {
		{"etcd_mvcc_db_total_size_in_bytes", GAUGE,
		 "Total size of the underlying database physically allocated in bytes.",
		 (double)stats->file_bytes},
		{"etcd_mvcc_db_total_size_in_use_in_bytes", GAUGE,
		 "Total size of the underlying database logically in use in bytes.",
		 (double)stats->in_use_bytes},
		{"kedge_quota_used_bytes", GAUGE,
		 "Bytes that count against the quota: the pages in use if Kubernetes or sync uses "
		 "the store, and otherwise the whole database.",
		 (double)stats->used_bytes},
		{"etcd_mvcc_put_total", COUNTER, "Total number of puts seen by this member.",
		 (double)stats->puts},
		{"etcd_mvcc_delete_total", COUNTER, "Total number of deletes seen by this member.",
		 (double)stats->deletes},
		{"etcd_mvcc_txn_total", COUNTER, "Total number of txns seen by this member.",
		 (double)stats->txns},
		{"etcd_mvcc_range_total", COUNTER, "Total number of ranges seen by this member.",
		 (double)stats->ranges},
		{"etcd_disk_defrag_inflight", GAUGE,
		 "Whether or not defrag is active on the member. 1 means active, 0 means not.",
		 stats->defragment_ns != 0},
		{"etcd_debugging_mvcc_keys_total", GAUGE, "Total number of keys.",
		 (double)stats->key_count},
		{"etcd_debugging_mvcc_current_revision", GAUGE, "The current revision of store.",
		 (double)store_head(store)},
		{"etcd_debugging_mvcc_compact_revision", GAUGE,
		 "The revision of the last compaction in store.",
		 (double)(compacted > 0 ? compacted : 0)},
		{"etcd_debugging_mvcc_db_compaction_keys_total", COUNTER,
		 "Total number of db keys compacted.", (double)stats->compacted_rows},
		{"etcd_debugging_lease_granted_total", COUNTER,
		 "The total number of granted leases.", (double)stats->leases_granted},
		{"etcd_debugging_lease_revoked_total", COUNTER,
		 "The total number of revoked leases.", (double)stats->leases_revoked},
		{"etcd_debugging_lease_renewed_total", COUNTER,
		 "The number of renewed leases seen by the leader.", (double)stats->leases_renewed},
		{"etcd_debugging_server_lease_expired_total", COUNTER,
		 "The total number of expired leases.", (double)stats->leases_expired},
		{"kedge_value_cache_bytes", GAUGE, "Size of the in-memory value cache in bytes.",
		 (double)stats->value_cache_bytes},
		{"kedge_value_cache_hits_total", COUNTER,
		 "Values read from the in-memory value cache.", (double)stats->value_cache_hits},
		{"kedge_value_cache_misses_total", COUNTER,
		 "Values read from the database because they were not in the value cache.",
		 (double)stats->value_cache_misses},
		{"kedge_leases", GAUGE, "Number of active leases.", (double)stats->lease_count},
		{"kedge_commits_total", COUNTER, "Group commits made durable.",
		 (double)stats->commits},
	};

	return WRITE(rows, out);
}

static bool write_commit_histogram(const struct store_stats *stats, const char *name,
				   const char *help, struct buffer *out)
{
	const size_t buckets =
		sizeof stats->commit_seconds_bucket / sizeof *stats->commit_seconds_bucket;
	uint64_t below = 0;
	double edge = 0.001;
	bool ok =
		buffer_append_format(out, "# HELP %s %s\n# TYPE %s histogram\n", name, help, name);

	for (size_t i = 0; ok && i < buckets; i++, edge *= 2) {
		below += stats->commit_seconds_bucket[i];
		ok = buffer_append_format(out, "%s_bucket{le=\"%g\"} %llu\n", name, edge,
					  (unsigned long long)below);
	}
	return ok && buffer_append_format(
			     out, "%s_bucket{le=\"+Inf\"} %llu\n%s_sum %g\n%s_count %llu\n", name,
			     (unsigned long long)stats->commits, name, stats->commit_seconds_sum,
			     name, (unsigned long long)stats->commits);
}

static bool write_hub(struct hub *hub, struct buffer *out)
{
	struct hub_stats stats;

	hub_stats(hub, &stats);

	const struct row rows[] = {
		{"etcd_debugging_mvcc_watch_stream_total", GAUGE, "Total number of watch streams.",
		 (double)stats.streams},
		{"etcd_debugging_mvcc_watcher_total", GAUGE, "Total number of watchers.",
		 (double)stats.watchers},
		{"etcd_debugging_mvcc_slow_watcher_total", GAUGE,
		 "Total number of unsynced slow watchers.", (double)stats.slow_watchers},
		{"etcd_debugging_mvcc_events_total", COUNTER,
		 "Total number of events sent by this member.", (double)stats.events},
		{"etcd_debugging_mvcc_pending_events_total", GAUGE,
		 "Total number of pending events to be sent.", (double)stats.pending_events},
		{"kedge_watch_pending_bytes", GAUGE,
		 "Memory used by watch events that are queued for slow clients, in bytes.",
		 (double)stats.pending_bytes},
	};

	return WRITE(rows, out);
}

static bool write_process(struct buffer *out)
{
	struct rlimit limit;
	double used = process_open_files();

	getrlimit(RLIMIT_NOFILE, &limit);

	const struct row rows[] = {
		{"process_cpu_seconds_total", COUNTER,
		 "Total user and system CPU time spent in seconds.", process_cpu_seconds()},
		{"process_resident_memory_bytes", GAUGE, "Resident memory size in bytes.",
		 process_resident_bytes()},
		{"process_open_fds", GAUGE, "Number of open file descriptors.", used},
		{"process_max_fds", GAUGE, "Maximum number of open file descriptors.",
		 (double)limit.rlim_cur},
		{"process_start_time_seconds", GAUGE,
		 "Start time of the process since unix epoch in seconds.", process_start_seconds()},
		{"os_fd_used", GAUGE, "The number of used file descriptors.", used},
		{"os_fd_limit", GAUGE, "The file descriptor limit.", (double)limit.rlim_cur},
		{"kedge_log_lines_lost_total", COUNTER,
		 "Log lines dropped because the log reader did not keep up.",
		 (double)log_writer_lost()},
		{"kedge_audit_lines_lost_total", COUNTER,
		 "Audit entries that could not be written to --audit-log-path.",
		 (double)audit_file_lost()},
	};

	return WRITE(rows, out);
}

static bool write_expiry(struct vitals *vitals, struct buffer *out)
{
	const char *name = "kedge_certificate_expiry_timestamp_seconds";
	const struct server_expiry expiry = vitals_expiry(vitals);
	int64_t certificate_s = expiry.certificate_s, ca_s = expiry.ca_s;
	bool ok;

	ok = buffer_append_format(out,
				  "# HELP %s Unix time at which a certificate of the client port "
				  "expires.\n# TYPE %s gauge\n",
				  name, name);
	if (ok && certificate_s)
		ok = buffer_append_format(out, "%s{file=\"cert-file\"} %lld\n", name,
					  (long long)certificate_s);
	if (ok && ca_s)
		ok = buffer_append_format(out, "%s{file=\"trusted-ca-file\"} %lld\n", name,
					  (long long)ca_s);
	return ok;
}

/* Names of these files need no escapes, see kube_certificates.c. */
static bool write_kube_expiry(struct vitals *vitals, struct buffer *out)
{
	const char *name = "kedge_control_plane_certificate_expiry_timestamp_seconds";
	struct kube_certificates kube;
	bool ok =
		buffer_append_format(out,
				     "# HELP %s Unix time at which a certificate of the Kubernetes "
				     "control plane on this machine expires.\n# TYPE %s gauge\n",
				     name, name);

	vitals_kube(vitals, &kube);
	for (size_t i = 0; ok && i < kube.count; i++)
		ok = buffer_append_format(out, "%s{file=\"%s\"} %lld\n", name, kube.soonest[i].path,
					  (long long)kube.soonest[i].expiry_s);
	return ok;
}

/* As the hub is told of a site, see shim/base/health.h. */
static bool write_vitals(struct vitals *vitals, struct buffer *out)
{
	struct health health;

	vitals_health(vitals, &health);

	const struct row rows[] = {
		{"kedge_disk_free_bytes", GAUGE, "Free bytes on the data disk.",
		 (double)health.disk_free_bytes},
		{"kedge_disk_bytes", GAUGE, "Total size of the data disk in bytes.",
		 (double)health.disk_bytes},
		{"kedge_disk_written_bytes_total", COUNTER,
		 "Bytes that this process wrote to storage. Use it to estimate flash wear.",
		 process_written_bytes()},
		{"kedge_backup_timestamp_seconds", GAUGE,
		 "Unix time of the latest backup; 0 if there is none.",
		 (double)health.backup_timestamp_seconds},
		{"kedge_nospace_alarm", GAUGE,
		 "1 if the NOSPACE alarm is raised, so writes are refused.",
		 (double)health.nospace_alarm},
		{"kedge_corrupt_alarm", GAUGE,
		 "1 if kedge has found corruption in its database, or the CORRUPT alarm is raised.",
		 (double)health.corrupt_alarm},
		{"kedge_verified_timestamp_seconds", GAUGE,
		 "Unix time at which kedge last read its whole database without finding "
		 "corruption; 0 if not since it started.",
		 (double)health.verified_timestamp_seconds},
	};

	return WRITE(rows, out) && write_expiry(vitals, out) && write_kube_expiry(vitals, out);
}

bool metrics_page_write(const struct metrics_sources *sources, struct buffer *out)
{
	struct store_stats stats;

	store_stats(sources->store, &stats);
	return write_raft(sources, &stats, out) && write_server(sources, &stats, out) &&
	       write_versions(sources->store, sources->cluster_version, out) &&
	       write_store(sources->store, &stats, out) &&
	       write_commit_histogram(&stats, "etcd_disk_wal_fsync_duration_seconds",
				      "The latency distributions of fsync: one per group commit.",
				      out) &&
	       write_commit_histogram(&stats, "etcd_disk_backend_commit_duration_seconds",
				      "The latency distributions of commit called by backend.",
				      out) &&
	       write_hub(sources->hub, out) && write_process(out) &&
	       write_vitals(sources->vitals, out) &&
	       call_metrics_write(sources->calls, sources->extensive, out);
}
