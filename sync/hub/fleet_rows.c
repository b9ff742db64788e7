/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/fleet_rows.h"

#include "sync/core/object/object_json.h"
#include "sync/host/peer_history.h"
#include "sync/host/site_status.h"
#include "sync/hub/etcd/hub_peers.h"
#include "sync/hub/etcd/state.h"
#include "sync/hub/site_problems.h"

void fleet_rows_complete(void *context, json_t *row)
{
	const struct fleet_site *site = fleet_find(context, object_json_text(row, "site"));
	struct problem_list health;
	json_t *more;

	if (!site)
		return;
	health = problem_list_for_wire(site_problems_of_health(site));
	more = json_pack("{ss}", "version", site->version);
	if (site->lists_problems)
		json_object_set_new(row, "site-problems", json_string(health.text));
	else if (problem_list_has_any(&health))
		json_object_set_new(more, "health", json_string(health.text));
	if (!object_json_is(row, "state", "linked"))
		json_object_set_new(more, "seen-ms", json_integer(site->seen_ms));
	json_object_set_new(row, "for-hubs", more);
}

static void read_health(struct fleet_site *site, const json_t *row)
{
	const json_t *more = json_object_get(row, "for-hubs");
	const char *listed = object_json_text(row, "site-problems");
	const char *health = object_json_text(more, "health");

	site->told_ms = 0; /* figures from the time when this hub served the site are out of date */
	site->lists_problems = listed[0];
	site->problems = problem_list_parse(bytes_of_string(health[0] ? health : listed));
	fleet_set_version(site, bytes_of_string(object_json_text(more, "version")));
	if (json_object_get(more, "seen-ms"))
		site->seen_ms = object_json_integer(more, "seen-ms");
}

static void read_row(struct fleet_site *site, const json_t *row)
{
	site->held_deletes = object_json_integer(row, "deletions-pending");
	site->mismatches = object_json_integer(row, "mismatches");
	site->oversized = object_json_integer(row, "too-large-for-etcd");
	site->unreplicated = object_json_integer(row, "not-replicated");
	site->has_other_hash = object_json_is(row, "roots", "DIFFERENT");
	site->has_too_large_key = json_object_get(row, "too-large-for-peer");
	held_summary_read(row, &site->holds);
	lost_summary_read(row, &site->lost);
	read_health(site, row);
	if (!site->is_linked_elsewhere)
		return;
	site->is_even = object_json_is(row, "status", "in sync");
	site->seen_ms = daemon_wall_ms();
	site->lag_revisions = object_json_integer(row, "lag-revisions");
	site->lag_ms = object_json_integer(row, "lag-ms");
}

void fleet_rows_read(struct fleet *fleet)
{
	json_t *rows = hub_peers_sites(fleet->etcd);
	bool is_fresh = rows && !hub_peers_etcd_warning(fleet->etcd);
	bool is_whole = is_fresh && hub_peers_are_reports_whole(fleet->etcd);

	for (size_t i = 0; rows && i < fleet->count; i++) {
		struct fleet_site *site = &fleet->sites[i];
		const json_t *row = json_object_get(rows, site->enrolled.name);
		enum stall_cause cause =
			stall_cause_named(json_string_value(json_object_get(row, "stalled")));

		site->stall_elsewhere = cause && is_fresh ? stall_cause_text(cause) : NULL;
		site->is_linked_elsewhere = object_json_is(row, "state", "linked");
		site->is_engine_dead_elsewhere = object_json_is(row, "engine", "failed");
		site->has_duplicate_elsewhere = json_object_get(row, "kept-out");
		if (!site->enrolled.is_shared) {
			bool is_known = row ? is_fresh : is_whole;
			bool is_paused = pause_is_on(fleet->daemon, site->enrolled.name);

			reported_card_make(&site->reported, &site->enrolled, row, is_known,
					   is_paused);
			snprintf(site->status_elsewhere, sizeof(site->status_elsewhere), "%s",
				 status_name_of_row(row, is_known, is_paused));
		}
		if (row)
			read_row(site, row);
	}
	json_decref(rows);
}
