/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/host/site_status.h"

#include "sync/core/engine/key_report.h"
#include "sync/core/engine/peer/twin_state.h"
#include "sync/core/engine/review/review_twin.h"
#include "sync/host/held_summary.h"
#include "sync/host/internal.h"
#include "sync/host/peer_history.h"
#include "sync/inspect/advice.h"

#include <stdlib.h>

#define BRIEF_LAG_MS 5000 /* a shorter lag is over before the other hubs read of it */

/* --- one site's engine ------------------------------------------------------------------------ */

static const char *engine_state(struct daemon_site *site)
{
	if (site->is_removed)
		return "removed";
	if (sync_site_failure(site->site))
		return "failed";
	return engine_is_ready(site->site->engine) ? "ready" : "starting";
}

static void put_failure(struct out *out, const char *site, const char *why)
{
	if (why)
		out_format(out, "failure", "%s. %s", why,
			   ADVICE("kedge retries automatically; `kedge resume` retries now", site));
}

static const char *conn_status(const struct sync_conn *conn, const struct peer_status *status)
{
	if (conn->history->cause)
		return "stalled";
	if (!status->ready)
		return "handshaking";
	if (status->is_comparing)
		return "full resync";
	if (sync_site_has_mismatch(conn->site))
		return "mismatch";
	if (status->is_even)
		return "in sync";
	return status->has_more ? "receiving" : "sending";
}

const char *status_name(const struct daemon_site *site, const struct sync_conn *conn)
{
	if (conn)
		return conn_status(conn, &conn->status);
	if (site->is_removed)
		return "removed";
	if (sync_site_failure(site->site))
		return "failed";
	if (pause_is_on(site->daemon, site->site->name))
		return "paused";
	return peer_history_stalled(site->site) ? "stalled" : "disconnected";
}

static void put_stall(struct out *out, const struct peer_history *history)
{
	if (!history->cause)
		return;
	out_format(out, "stalled", "%s", stall_cause_name(history->cause));
	out_number(out, "stalled-ms", history->stalled_ms);
	out_format(out, "stalled-why", "%s", stall_cause_text(history->cause));
}

/* "state" keeps its released values; "status" has the names that the text form shows. */
static void put_conn(struct sync_daemon *daemon, struct out *out, const struct sync_conn *conn)
{
	struct peer_status status;

	sync_site_recount(conn->site);
	engine_peer_status(conn->peer, &status);
	status.is_even &= !sync_site_has_mismatch(conn->site);
	out_format(out, "link", "%s", link_peer(conn->link)->address);
	out_time(out, "linked-since", conn->since_ms);
	out_format(out, "state", "%s",
		   !status.ready	 ? "getting acquainted"
		   : status.is_comparing ? "comparing"
		   : status.is_even	 ? "even"
		   : status.has_more	 ? "receiving"
					 : "sending");
	out_format(out, "status", "%s", conn_status(conn, &status));
	if (!status.is_even && daemon->hooks.is_peer_full(daemon, conn))
		out_format(out, "waits-for", "free space at the peer, whose disk or quota is full");
	if (status.too_large[0]) /* the log has cause and mend */
		out_format(out, "too-large-for-peer", "%s", status.too_large);
	put_stall(out, conn->history);
	out_number(out, "lag-revisions", status.lag_revisions);
	out_number(out, "lag-ms", conn->history->lag_ms);
}

static void append_key(void *context, struct bytes key)
{
	json_array_append_new(context, out_json_text(key));
}

/* An empty list is left out. */
static void put_keys(struct out *out, const char *name, struct engine *engine,
		     enum err (*visit)(struct engine *engine, shed_key_fn *fn, void *context))
{
	json_t *keys = json_array();

	if (!visit(engine, append_key, keys) && json_array_size(keys))
		out_json(out, name, json_incref(keys));
	json_decref(keys);
}

static void put_conflicts(struct out *out, struct daemon_site *site)
{
	struct conflict_counts counts;

	if (engine_conflicts(site->site->engine, &counts))
		return;
	out_number(out, "conflicts", counts.open);
	out_number(out, "held", counts.held);
	lost_summary_put(&counts, out);
	if (counts.oversized)
		out_number(out, "too-large-for-etcd", counts.oversized);
	if (counts.mismatched)
		put_keys(out, "mismatched-keys", site->site->engine, engine_mismatched_keys);
	if (counts.unsendable)
		put_keys(out, "too-large-for-sync", site->site->engine, engine_unsendable_keys);
	put_keys(out, "conflicts-too-large", site->site->engine, engine_shed_keys);
}

static void put_unreplicated(struct out *out, const struct engine *engine)
{
	const struct unreplicated *entry = engine_unreplicated(engine);

	if (!entry)
		return;
	out_number(out, "not-replicated", engine_unreplicated_count(engine));
	if (out->bytes > OUT_BYTES_MAX / 4)
		return; /* The rows of a large fleet need the rest of the answer. */
	out_begin_list(out, "not-replicated-objects");
	for (; entry; entry = entry->next) {
		out_begin(out, NULL);
		out_bytes(out, "key", bytes_of(entry->key, entry->key_size));
		out_format(out, "cause", "%s", entry->cause);
		out_format(out, "why", "%s", entry->why);
		out_end(out);
	}
	out_end(out);
}

static void put_twin_state(struct out *out, const struct engine *engine)
{
	enum twin_state state = twin_state_of(engine);

	if (state != TWIN_WHOLE)
		out_truth(out, state == TWIN_PARTIAL ? "partial-twin" : "never-synced", true);
}

static void put_root(struct out *out, const struct root_watch *root)
{
	if (!root->wall_ms)
		return;
	out_format(out, "roots", "%s", root->is_equal ? "equal" : "DIFFERENT");
	out_time(out, "compared", root->wall_ms);
}

static const struct sync_conn *first_conn(const struct daemon_site *site)
{
	list_for_each (node, &site->site->conns) {
		const struct sync_conn *conn = container_of(node, struct sync_conn, node);

		if (!conn->is_kept_out)
			return conn;
	}
	return NULL;
}

static void put_other_box(struct out *out, const struct boxes *boxes)
{
	if (!boxes_has_other(boxes))
		return;
	out_format(
		out, "kept-out",
		"a second machine with the identity of %s connected from %s and was rejected. One"
		" of the two is a copy. Run `kedge status` on the rejected machine",
		boxes->name, boxes->address);
	out_time(out, "kept-out-at", boxes->out_ms);
}

/* The status of a site without a connection, and the pause of any site. */
static void put_idle(struct out *out, struct daemon_site *site, bool is_connected)
{
	bool is_paused = pause_is_on(site->daemon, site->site->name);
	const struct peer_history *stalled = peer_history_stalled(site->site);

	if (!is_connected) {
		out_format(out, "state", "not linked");
		out_format(out, "status", "%s", status_name(site, NULL));
	}
	if (!is_connected && stalled && !site->is_removed) {
		put_stall(out, stalled);
		out_number(out, "lag-revisions", stalled->lag_revisions);
		out_number(out, "lag-ms", stalled->lag_ms);
	}
	if (is_paused)
		out_truth(out, "paused", true);
}

const char *status_name_of_row(const json_t *row, bool is_known, bool is_paused)
{
	const char *state = json_string_value(json_object_get(row, "state"));
	const char *status = json_string_value(json_object_get(row, "status"));
	bool is_connected = state && !strcmp(state, "linked");

	if (!is_known)
		return "unknown";
	if (!is_connected && is_paused)
		return "paused";
	if (!status || !strcmp(status, "paused")) /* not reported, or resumed since */
		return is_connected ? "connected" : "disconnected";
	return status;
}

void status_complete_row(json_t *row, bool is_known, bool is_paused)
{
	json_object_set_new(row, "status",
			    json_string(status_name_of_row(row, is_known, is_paused)));
	json_object_del(row, "paused");
	if (is_paused)
		json_object_set_new(row, "paused", json_true());
}

/* A line of the table of sites. */
static void put_site(struct out *out, struct daemon_site *site)
{
	const struct sync_conn *conn = first_conn(site);

	out_begin(out, NULL);
	if (!site->daemon->is_hub) /* whose name alone would be taken for whom it talks to */
		out_format(out, "peer", "hub");
	out_format(out, "site", "%s", site->site->name);
	out_format(out, "engine", "%s", engine_state(site));
	put_failure(out, site->site->name, site->is_removed ? NULL : sync_site_failure(site->site));
	if (conn)
		put_conn(site->daemon, out, conn);
	put_idle(out, site, conn != NULL);
	put_other_box(out, &site->site->boxes);
	put_twin_state(out, site->site->engine);
	put_conflicts(out, site);
	held_summary_put(site->site->engine, out);
	put_unreplicated(out, site->site->engine);
	put_root(out, &site->site->counters.root);
	out_time(out, "last-even", site->site->counters.even_ms);
	out_end(out);
}

static void put_missing(struct out *out, const struct missing_site *missing)
{
	out_begin(out, NULL);
	out_format(out, "site", "%s", missing->enrolled.name);
	out_format(out, "engine", "failed");
	put_failure(out, missing->enrolled.name, missing->why);
	out_format(out, "state", "not linked");
	out_format(out, "status", "failed");
	out_end(out);
}

/* --- the whole -------------------------------------------------------------------------------- */

/* A new leader has the text of a follower until its first connection attempt has ended. */
static bool has_link_failure(struct sync_daemon *daemon)
{
	if (strstr(daemon->hub_state, PAIR_DUTY_ELSEWHERE))
		return sync_daemon_is_elsewhere(daemon);
	return daemon->hub_state[0];
}

void status_put_own_role(struct sync_daemon *daemon, struct out *out)
{
	if (daemon->is_hub) {
		out_format(out, "role", "hub");
		out_format(out, "sync-listen", "%s", daemon->options.listen);
		if (daemon->options.advertise[0])
			out_format(out, "sync-advertise", "%s", daemon->options.advertise);
	} else {
		const struct gates *gates = rules_gates_at(daemon->rules, 0);

		out_format(out, "role", "site");
		out_format(out, "site", "%s", daemon->identity.name);
		out_format(out, "profile", "%s", enrol_profile_name(daemon->identity.is_shared));
		out_format(out, "hub", "%s",
			   has_link_failure(daemon)
				   ? ADVICE(daemon->hub_state, daemon->identity.name)
			   : links_count(daemon->links) ? "linked"
							: "dialling");
		if (!links_count(daemon->links) && links_failed_step(daemon->links))
			out_format(out, "failed-step", "%s", links_failed_step(daemon->links));
		if (links_next_dial_ms(daemon->links) > LINK_BACKOFF_MS_MAX)
			out_format(out, "next-attempt", "in %lld s; `kedge resume` connects now",
				   (long long)links_next_dial_ms(daemon->links) / 1000);
		if (daemon->addresses.book.all.count > 1)
			out_format(out, "known-addresses", "%s", daemon->addresses.text);
		if (gates->hub_manages.size)
			out_bytes(out, "hub-manages", gates->hub_manages);
		if (links_proxy(daemon->links))
			out_format(out, "proxy", "%s", links_proxy(daemon->links));
		if (daemon->registry.prefix[0])
			out_format(out, "etcd-prefix", "%s", daemon->registry.prefix);
		if (daemon->registry.why[0])
			out_format(out, "nothing-travels", "%s%s%s", daemon->registry.why,
				   daemon->registry.remedy[0] ? ". " : "", daemon->registry.remedy);
		out_time(out, "certificate-expires", daemon->identity.expires_s * 1000);
	}
}

static void put_brief_conn(struct out *out, const struct sync_conn *conn)
{
	bool is_in_sync = conn->was_even && !conn->status.is_transferring &&
			  !conn->history->cause && conn->history->lag_ms < BRIEF_LAG_MS &&
			  !sync_site_has_mismatch(conn->site);

	out_format(out, "link", "%s", link_peer(conn->link)->address);
	out_time(out, "linked-since", conn->since_ms);
	out_format(out, "state", "linked");
	out_format(out, "status", "%s", is_in_sync ? "in sync" : conn_status(conn, &conn->status));
	if (conn->history->cause)
		out_format(out, "stalled", "%s", stall_cause_name(conn->history->cause));
	if (conn->status.too_large[0])
		out_format(out, "too-large-for-peer", "%s", conn->status.too_large);
	out_number(out, "lag-revisions", is_in_sync ? 0 : conn->status.lag_revisions);
	out_number(out, "lag-ms", is_in_sync ? 0 : conn->history->lag_ms);
}

/* Omits what changes all the time, because each change is a write to the etcd. */
static void put_brief(struct out *out, struct daemon_site *site)
{
	const struct sync_site_counters *counters = &site->site->counters;
	const struct sync_conn *conn = first_conn(site);

	out_begin(out, NULL);
	out_format(out, "site", "%s", site->site->name);
	out_format(out, "engine", "%s", engine_state(site));
	if (conn)
		put_brief_conn(out, conn);
	else
		out_time(out, "last-even", counters->even_ms);
	put_idle(out, site, conn != NULL);
	put_other_box(out, &site->site->boxes);
	put_twin_state(out, site->site->engine);
	out_number(out, "conflicts", counters->conflicts.open);
	out_number(out, "held", counters->conflicts.held);
	if (counters->held_at_peer)
		out_number(out, "held-at-site", counters->held_at_peer);
	if (counters->ranges_at_peer.text[0])
		out_format(out, "service-ranges", "%s", counters->ranges_at_peer.text);
	if (counters->limit_at_peer.text[0])
		out_format(out, "hub-manages", "%s", counters->limit_at_peer.text);
	held_summary_put(site->site->engine, out);
	if (engine_namespaces(site->site->engine)[0])
		out_format(out, "namespaces", "%s", engine_namespaces(site->site->engine));
	if (counters->conflicts.deletes)
		out_number(out, "deletions-pending", counters->conflicts.deletes);
	lost_summary_put(&counters->conflicts, out);
	if (counters->conflicts.mismatched)
		out_number(out, "mismatches", counters->conflicts.mismatched);
	if (counters->conflicts.oversized)
		out_number(out, "too-large-for-etcd", counters->conflicts.oversized);
	if (engine_unreplicated(site->site->engine))
		out_number(out, "not-replicated", engine_unreplicated_count(site->site->engine));
	if (counters->root.wall_ms)
		out_format(out, "roots", "%s", counters->root.is_equal ? "equal" : "DIFFERENT");
	out_end(out);
}

void status_put_briefs(struct sync_daemon *daemon, struct out *out)
{
	out_begin_list(out, "sites");
	list_for_each (node, &daemon->sites) {
		struct daemon_site *site = container_of(node, struct daemon_site, node);

		if (site->is_hosted)
			put_brief(out, site);
	}
	list_for_each (node, &daemon->missing)
		put_missing(out, container_of(node, struct missing_site, node));
	out_end(out);
}

static void put_counts(struct sync_daemon *daemon, struct out *out, const struct sync_conn *conn)
{
	const struct link_counters *counters = link_counters(conn->link);
	const struct ip_traffic traffic = links_traffic(daemon->links, link_peer(conn->link)->name);
	struct peer_status status;

	engine_peer_status(conn->peer, &status);
	out_begin(out, NULL);
	out_format(out, "peer", "%s", link_peer(conn->link)->name);
	out_format(out, "certificate", "%s", link_peer(conn->link)->serial);
	put_conn(daemon, out, conn);
	out_number(out, "messages-sent", (int64_t)counters->messages_sent);
	out_number(out, "messages-received", (int64_t)counters->messages_received);
	out_number(out, "payload-bytes-sent", (int64_t)counters->payload_sent);
	out_number(out, "payload-bytes-received", (int64_t)counters->payload_received);
	out_number(out, "wire-bytes-sent", (int64_t)counters->wire_sent);
	out_number(out, "wire-bytes-received", (int64_t)counters->wire_received);
	out_number(out, "network-bytes-sent", (int64_t)traffic.sent);
	out_number(out, "network-bytes-received", (int64_t)traffic.received);
	out_truth(out, "metered", link_is_metered(conn->link));
	out_number(out, "queued-bytes", (int64_t)link_queued(conn->link));
	out_number(out, "windows-sent", (int64_t)status.windows_sent);
	out_number(out, "windows-received", (int64_t)status.windows_received);
	out_number(out, "comparisons", (int64_t)status.sessions);
	out_end(out);
}

void status_put_site_rows(struct sync_daemon *daemon, struct out *out)
{
	list_for_each (node, &daemon->sites)
		put_site(out, container_of(node, struct daemon_site, node));
	list_for_each (node, &daemon->missing)
		put_missing(out, container_of(node, struct missing_site, node));
}

void status_put_peer_rows(struct sync_daemon *daemon, struct out *out)
{
	list_for_each (node, &daemon->sites)
		list_for_each (conn, &container_of(node, struct daemon_site, node)->site->conns)
			put_counts(daemon, out, container_of(conn, struct sync_conn, node));
}
