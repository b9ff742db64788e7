#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""make.py: writes site.json and fleet.json, the dashboards that people import into Grafana (9 or later).

A panel is one line below: title, unit, and its queries with their legends.  `make.py --check` fails when the
files are not what it would write."""
import json
import pathlib
import sys

HERE = pathlib.Path(__file__).parent
WIDE, HIGH = 24, 8
SOURCE = {"type": "prometheus", "uid": "${datasource}"}


def variable(name, label, query, multi=False):
	return {"name": name, "label": label, "type": "query", "datasource": SOURCE, "definition": query,
		"query": {"query": query, "refId": name}, "refresh": 2, "sort": 1, "multi": multi, "includeAll": multi,
		"current": {"text": "All", "value": "$__all"} if multi else {}}


def field(unit, limits, kind):
	steps = [{"color": "green", "value": None}]
	steps += [{"color": color, "value": value} for color, value in limits]
	custom = {} if kind != "timeseries" else {"fillOpacity": 8, "lineWidth": 1, "showPoints": "never", "spanNulls": False,
		"thresholdsStyle": {"mode": "line" if limits else "off"}}
	return {"defaults": {"unit": unit, "min": 0, "thresholds": {"mode": "absolute", "steps": steps}, "custom": custom},
		"overrides": []}


def panel(title, unit, queries, width=8, kind="timeseries", limits=(), about=""):
	targets = [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": expression, "legendFormat": legend,
		"instant": kind != "timeseries", "range": kind == "timeseries"} for i, (expression, legend) in enumerate(queries)]
	options = {"timeseries": {"legend": {"displayMode": "list", "placement": "bottom"}, "tooltip": {"mode": "multi"}},
		"stat": {"reduceOptions": {"calcs": ["lastNotNull"]}, "colorMode": "value", "graphMode": "none"}}[kind]
	return {"title": title, "description": about, "type": kind, "datasource": SOURCE, "targets": targets,
		"fieldConfig": field(unit, limits, kind), "options": options,
		"gridPos": {"w": width, "h": HIGH if kind == "timeseries" else 4}}


def table(title, queries):
	"""One row a site, one column a query."""
	targets = [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": expression, "format": "table", "instant": True}
		for i, (expression, _, _) in enumerate(queries)]
	names = {f"Value #{target['refId']}": name for target, (_, name, _) in zip(targets, queries)}
	units = [{"matcher": {"id": "byName", "options": name}, "properties": [{"id": "unit", "value": unit}]}
		for _, name, unit in queries]
	hidden = {name: True for name in ("Time", "instance", "job", "__name__", "profile", "version")}
	return {"title": title, "type": "table", "datasource": SOURCE, "targets": targets,
		"transformations": [{"id": "joinByField", "options": {"byField": "site", "mode": "outer"}},
				    {"id": "organize", "options": {"excludeByName": hidden, "renameByName": names}}],
		"fieldConfig": {"defaults": {}, "overrides": units}, "options": {"showHeader": True},
		"gridPos": {"w": WIDE, "h": 12}}


def place(panels):
	x = y = high = 0
	for number, one in enumerate(panels, 1):
		at = one["gridPos"]
		if x + at["w"] > WIDE:
			x, y, high = 0, y + high, 0
		at.update(x=x, y=y)
		one["id"] = number
		x, high = x + at["w"], max(high, at["h"])
	return panels


def dashboard(uid, title, variables, panels):
	source = {"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus", "current": {}}
	return {"uid": uid, "title": title, "tags": ["kedge"], "schemaVersion": 37, "editable": True, "refresh": "30s",
		"time": {"from": "now-6h", "to": "now"}, "timezone": "browser", "templating": {"list": [source, *variables]},
		"annotations": {"list": []}, "links": [], "panels": place(panels)}


ONE = '{job="$job",instance="$instance"}'


def site():
	return dashboard("kedge-site", "kedge: one site", [
		variable("job", "Job", "label_values(kedge_version, job)"),
		variable("instance", "Server", 'label_values(kedge_version{job="$job"}, instance)'),
	], [
		panel("Up", "bool_yes_no", [(f"up{ONE}", "")], 3, "stat"),
		panel("Revision", "none", [(f"etcd_debugging_mvcc_current_revision{ONE}", "")], 3, "stat"),
		panel("Keys", "short", [(f"etcd_debugging_mvcc_keys_total{ONE}", "")], 3, "stat"),
		panel("Clients", "short", [(f"kedge_client_connections{ONE}", "")], 3, "stat"),
		panel("Database used", "percentunit", [(f"(kedge_quota_used_bytes{ONE} or etcd_mvcc_db_total_size_in_bytes{ONE}) / etcd_server_quota_backend_bytes{ONE}", "")],
			3, "stat", [("orange", 0.7), ("red", 0.85)]),
		panel("Disk used", "percentunit", [(f"1 - kedge_disk_free_bytes{ONE} / kedge_disk_bytes{ONE}", "")],
			3, "stat", [("orange", 0.8), ("red", 0.9)]),
		panel("Backup age", "s", [(f"time() - kedge_backup_timestamp_seconds{ONE}", "")],
			3, "stat", [("orange", 129600), ("red", 172800)], "An age of more than 50 years means that there is no backup."),
		panel("Conflicts", "short", [(f"sum(kedge_sync_conflicts{ONE})", "")], 3, "stat", [("orange", 1)]),
		panel("Requests", "reqps", [(f"sum by (grpc_method) (rate(grpc_server_handled_total{ONE}[5m]))", "{{grpc_method}}")]),
		panel("Errors", "reqps", [(f'sum by (grpc_method, grpc_code) (rate(grpc_server_handled_total{{job="$job",instance="$instance",grpc_code!~"OK|Canceled"}}[5m]))', "{{grpc_method}} {{grpc_code}}")]),
		panel("Commit latency", "s", [
			(f"histogram_quantile(0.5, sum by (le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{ONE}[5m])))", "p50"),
			(f"histogram_quantile(0.99, sum by (le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket{ONE}[5m])))", "p99")],
			limits=[("red", 1)]),
		panel("Database size", "bytes", [(f"etcd_mvcc_db_total_size_in_bytes{ONE}", "file"),
			(f"etcd_mvcc_db_total_size_in_use_in_bytes{ONE}", "in use")]),
		panel("Disk writes per day", "bytes", [(f"rate(kedge_disk_written_bytes_total{ONE}[1h]) * 86400", "at the current rate")],
			about="Use this rate to estimate flash wear."),
		panel("Memory", "bytes", [(f"process_resident_memory_bytes{ONE}", "process"), (f"kedge_request_memory_bytes{ONE}", "requests")]),
		panel("Watches", "short", [(f"etcd_debugging_mvcc_watcher_total{ONE}", "open"), (f"etcd_debugging_mvcc_slow_watcher_total{ONE}", "slow")]),
		panel("Watch events", "ops", [(f"rate(etcd_debugging_mvcc_events_total{ONE}[5m])", "sent")]),
		panel("CPU", "percentunit", [(f"rate(process_cpu_seconds_total{ONE}[5m])", "of one core")]),
		panel("Sync: lag", "s", [(f"kedge_sync_lag_seconds{ONE}", "{{site}}")], 12, limits=[("red", 300)]),
		panel("Sync: network traffic", "Bps", [(f"rate(kedge_sync_wire_sent_bytes_total{ONE}[5m])", "sent"),
			(f"rate(kedge_sync_wire_received_bytes_total{ONE}[5m])", "received")], 12),
		panel("HA pair: conditions", "none", [(f"kedge_pair_condition{ONE} == 1", "{{condition}}")], 12,
			about="Empty for a healthy pair and for a single server. `kedge pair status` explains each condition."),
		panel("HA pair: wait for the follower", "s", [
			(f"rate(kedge_pair_settle_seconds_sum{ONE}[5m]) / (rate(kedge_pair_settle_seconds_count{ONE}[5m]) > 0)", "per commit")],
			12, limits=[("red", 0.1)]),
	])


def fleet():
	hub = '{job="$job",instance="$instance"}'
	some = '{job="$job",instance="$instance",site=~"$site"}'
	return dashboard("kedge-fleet", "kedge: all sites of a hub", [
		variable("job", "Job", "label_values(kedge_site_linked, job)"),
		variable("instance", "Hub", 'label_values(kedge_site_linked{job="$job"}, instance)'),
		variable("site", "Site", 'label_values(kedge_site_linked{job="$job",instance="$instance"}, site)', multi=True),
	], [
		panel("Sites", "short", [(f"count(kedge_site_linked{hub})", "")], 4, "stat"),
		panel("Disconnected", "short", [(f"count(kedge_site_linked{hub} == 0) or vector(0)", "")], 4, "stat", [("orange", 1)]),
		panel("Maximum lag", "s", [(f"max(kedge_site_lag_seconds{hub})", "")], 4, "stat", [("orange", 60), ("red", 300)]),
		panel("Out of space", "short", [(f"sum(kedge_site_nospace_alarm{hub})", "")], 4, "stat", [("red", 1)]),
		panel("Corrupt", "short", [(f"sum(kedge_site_corrupt_alarm{hub})", "")], 4, "stat", [("red", 1)]),
		panel("Conflicts", "short", [(f"sum(kedge_site_conflicts{hub})", "")], 4, "stat", [("orange", 20)]),
		table("Last reported state of each site", [
			(f"kedge_site_linked{some}", "Connected", "bool_yes_no"),
			(f"kedge_site_lag_seconds{some}", "Lag", "s"),
			(f"kedge_site_keys{some}", "Keys", "short"),
			(f"(kedge_site_quota_used_bytes{some} > 0 or kedge_site_database_bytes{some}) / (kedge_site_quota_bytes{some} > 0)", "Database used", "percentunit"),
			(f"kedge_site_disk_free_bytes{some}", "Disk free", "bytes"),
			(f"kedge_site_slowest_commit_milliseconds{some}", "Slowest commit", "ms"),
			(f"kedge_site_conflicts{some}", "Conflicts", "short"),
			(f"time() - kedge_site_told_timestamp_seconds{some}", "Report age", "s"),
		]),
		panel("Connected sites", "short", [(f"sum(kedge_site_linked{hub})", "connected"), (f"count(kedge_site_linked{hub})", "all")]),
		panel("Replication lag: hub to site", "s", [(f"kedge_site_lag_seconds{some}", "{{site}}")], limits=[("red", 300)]),
		panel("Replication lag: site to hub", "s", [(f"kedge_site_unsent_seconds{some}", "{{site}}")], limits=[("red", 300)]),
		panel("Database size", "bytes", [(f"kedge_site_database_bytes{some}", "{{site}}")]),
		panel("Slowest commit", "ms", [(f"kedge_site_slowest_commit_milliseconds{some}", "{{site}}")], limits=[("red", 1000)]),
		panel("Memory", "bytes", [(f"kedge_site_memory_bytes{some}", "{{site}}")]),
	])


def main():
	is_check, stale = "--check" in sys.argv, []
	for name, board in (("site", site()), ("fleet", fleet())):
		text, path = json.dumps(board, indent=1) + "\n", HERE / f"{name}.json"
		if not is_check:
			path.write_text(text)
		elif not path.exists() or path.read_text() != text:
			stale.append(name)
	if stale:
		sys.exit(f"{', '.join(stale)}: not what make.py writes; run it")


if __name__ == "__main__":
	main()
