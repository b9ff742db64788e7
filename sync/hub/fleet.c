/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/fleet.h"

#include "sync/engine/review/review_twin.h"
#include "sync/host/peer_history.h"
#include "sync/host/refusal.h"
#include "sync/hub/etcd/hub_peers.h"
#include "sync/hub/etcd/state.h"

#include <stdio.h>
#include <stdlib.h>

#define LIST_TICKS 5  /* between looks at the list of sites */
#define SITES_PER_TICK 200 /* a large hub reads the other hubs' reports less often */
#define TELL_TICKS 15 /* between words on our own health */

/* --- who there is ----------------------------------------------------------------------------- */

static int by_name(const void *name, const void *site)
{
	return strcmp(name, ((const struct fleet_site *)site)->enrolled.name);
}

struct fleet_site *fleet_find(const struct fleet *fleet, const char *name)
{
	return fleet->count
		       ? bsearch(name, fleet->sites, fleet->count, sizeof(*fleet->sites), by_name)
		       : NULL;
}

/* What was known stays, unless the name was given to another site. */
static void take(const struct fleet *before, const struct enrol_site *enrolled,
		 struct fleet_site *site)
{
	const struct fleet_site *known = fleet_find(before, enrolled->name);

	if (known && !memcmp(&known->enrolled.cluster, &enrolled->cluster, sizeof(struct site)))
		*site = *known;
	site->enrolled = *enrolled;
	site->health.version = bytes_of(NULL, 0); /* it stands in `version` */
}

static bool is_same_list(const struct fleet *fleet, const struct enrol_site *sites, size_t count)
{
	size_t at = 0;

	for (size_t i = 0; i < count; i++) {
		if (sites[i].state == SITE_REMOVED)
			continue;
		/* Other padding costs no more than taking the list over once more. */
		if (at == fleet->count || memcmp(&fleet->sites[at].enrolled, &sites[i], /* NOLINT */
						 sizeof(sites[i])) != 0)
			return false;
		at++;
	}
	return at == fleet->count;
}

static void take_list(struct fleet *fleet, const struct enrol_site *sites, size_t count)
{
	struct fleet_site *taken;
	size_t kept = 0;

	if (is_same_list(fleet, sites, count))
		return;
	taken = calloc(count ? count : 1, sizeof(*taken));
	if (!taken)
		return; /* the next look tries again */
	for (size_t i = 0; i < count; i++)
		if (sites[i].state != SITE_REMOVED)
			take(fleet, &sites[i], &taken[kept++]);
	free(fleet->sites);
	fleet->sites = taken;
	fleet->count = kept;
}

static void look_at_list(struct fleet *fleet)
{
	struct enrol_site hub = {.name = FLEET_HUB_NAME, .state = SITE_JOINED};
	struct enrol_site *sites = NULL;
	size_t count = 0;

	if (!fleet->daemon->hub)
		take_list(fleet, &hub, 1);
	else if (!enrol_hub_list(fleet->daemon->hub, &sites, &count))
		take_list(fleet, sites, count);
	free(sites);
}

/* --- how far they are ------------------------------------------------------------------------- */

static void look_at(struct fleet *fleet, const struct sync_conn *conn)
{
	struct fleet_site *site = fleet_find(fleet, fleet->daemon->hub ? link_peer(conn->link)->name
								       : FLEET_HUB_NAME);

	if (!site)
		return;
	site->is_linked = true;
	site->is_even = conn->status.is_even;
	site->seen_ms = daemon_wall_ms();
	site->lag_revisions = conn->status.lag_revisions;
	site->lag_ms = conn->history->lag_ms;
}

/* A stall lasts between connections. */
static void look_at_history(struct fleet *fleet, const struct peer_history *history)
{
	struct fleet_site *site =
		fleet_find(fleet, fleet->daemon->hub ? history->name : FLEET_HUB_NAME);

	if (!site)
		return;
	site->stall = history->cause ? stall_cause_text(history->cause) : NULL;
	if (site->stall)
		site->lag_ms = history->lag_ms;
}

static void look_at_engine(struct fleet *fleet, const struct sync_site *engine)
{
	struct fleet_site *site =
		fleet_find(fleet, fleet->daemon->hub ? engine->name : FLEET_HUB_NAME);

	if (site) {
		site->held_deletes = engine->counters.conflicts.deletes;
		held_summary_of(engine->engine, &site->holds);
		site->is_linked = site->is_linked_elsewhere = site->is_elsewhere = false;
		site->stall_elsewhere = NULL;
		site->oversized = engine->counters.conflicts.oversized;
		site->unreplicated = engine_unreplicated_count(engine->engine);
		site->has_duplicate = site->has_duplicate_elsewhere = false;
		site->reported = (struct reported_card){.is_valid = false};
	}
	site = boxes_has_other(&engine->boxes) ? fleet_find(fleet, engine->boxes.name) : NULL;
	if (site)
		site->has_duplicate = true;
	list_for_each (node, &engine->histories)
		look_at_history(fleet, container_of(node, struct peer_history, node));
	list_for_each (node, &engine->conns)
		look_at(fleet, container_of(node, struct sync_conn, node));
}

static bool row_says(const json_t *row, const char *name, const char *value)
{
	const char *text = json_string_value(json_object_get(row, name));

	return text && !strcmp(text, value);
}

/* A site that another hub serves must not appear as disconnected on this hub's status page. */
static void read_reports(struct fleet *fleet)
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
		site->is_linked_elsewhere = row_says(row, "state", "linked");
		site->has_duplicate_elsewhere = json_object_get(row, "kept-out");
		if (site->enrolled.profile == PROFILE_TWIN)
			reported_card_make(&site->reported, &site->enrolled, row,
					   row ? is_fresh : is_whole,
					   pause_is_on(fleet->daemon, site->enrolled.name));
		if (!row)
			continue;
		site->held_deletes = json_integer_value(json_object_get(row, "deletions-pending"));
		held_summary_read(row, &site->holds);
		site->unreplicated = json_integer_value(json_object_get(row, "not-replicated"));
		if (!site->is_linked_elsewhere)
			continue;
		site->is_even = row_says(row, "status", "in sync");
		site->seen_ms = daemon_wall_ms();
		site->lag_revisions = json_integer_value(json_object_get(row, "lag-revisions"));
		site->lag_ms = json_integer_value(json_object_get(row, "lag-ms"));
	}
	json_decref(rows);
}

/* The ring goes on by the monotonic clock, so that a clock that is set makes no gap. */
static void remember(struct fleet *fleet)
{
	int64_t slot = clock_now_ns(&clock_system) / NS_PER_SECOND / FLEET_SLOT_S;
	bool is_new = slot != fleet->slot;

	if (!fleet->slot)
		fleet->first_slot = slot;
	fleet->slot = slot;
	for (size_t i = 0; i < fleet->count; i++) {
		struct fleet_site *site = &fleet->sites[i];
		uint32_t *kept = &site->lags[slot % FLEET_SLOTS];
		uint32_t lag = site->is_linked ? (uint32_t)(site->lag_ms / 1000) : FLEET_LAG_AWAY;

		if (is_new || *kept == FLEET_LAG_AWAY || lag > *kept)
			*kept = lag;
	}
}

/* --- what is told ----------------------------------------------------------------------------- */

/* Fleet delivery shows a site as held for as long as its hub believes that it holds changes. */
static bool has_news_of_held(struct fleet *fleet)
{
	bool was_told = fleet->told_held;

	if (fleet->daemon->hub)
		return false;
	fleet->told_held = false;
	list_for_each (node, &fleet->daemon->sites)
		if (container_of(node, struct daemon_site, node)->site->counters.conflicts.held)
			fleet->told_held = true;
	return fleet->told_held != was_told;
}

/* A health report is a message that hubs of all releases accept at any time. */
static bool needs_keepalive(struct fleet *fleet)
{
	struct daemon_site *own = fleet->daemon->hub ? NULL : daemon_only_site(fleet->daemon);
	struct sync_conn *conn;

	if (!own || list_is_empty(&own->site->conns))
		return false;
	conn = container_of(own->site->conns.next, struct sync_conn, node);
	if (!link_take_keepalive_request(conn->link))
		return false;
	conn->health_pace.due_ms = 0;
	return true;
}

static void send_health(struct sync_conn *conn, const struct health *health)
{
	if (!link_is_metered(conn->link) ||
	    (conn->status.ready && health_pace_allows(&conn->health_pace, health, daemon_now_ms())))
		engine_tell_health(conn->peer, health);
}

/* A site says how it is; and a hub, to sites that listen: one whose disk is full takes nothing from
 * them, and they can tell people why. */
static void tell(struct fleet *fleet, bool is_time)
{
	struct health health = {0};

	if (!fleet->daemon->options.health || (!is_time && !fleet->daemon->hub))
		return;
	fleet->daemon->options.health(fleet->daemon->options.health_context, &health);
	if (!is_time && health.nospace_alarm == fleet->told_full)
		return;
	fleet->told_full = health.nospace_alarm;
	list_for_each (node, &fleet->daemon->sites) {
		const struct sync_site *site = container_of(node, struct daemon_site, node)->site;

		list_for_each (at, &site->conns) {
			struct sync_conn *conn = container_of(at, struct sync_conn, node);

			if (!fleet->daemon->hub) {
				health.conflicts = site->counters.conflicts.open;
				health.held = site->counters.conflicts.held;
				health.unsent_seconds = conn->history->lag_ms / 1000;
			}
			send_health(conn, &health);
		}
	}
}

/* An older release reports its alarms only, so without them its problems are not known. */
static struct problem_list problems_of(const struct health *health)
{
	struct problem_list problems = problem_list_parse(health->problems);

	if (health->corrupt_alarm)
		problem_list_add(&problems, "KedgeDataDamaged", true);
	if (health->nospace_alarm)
		problem_list_add(&problems, "KedgeDatabaseFull", true);
	return problems;
}

void fleet_hear(struct fleet *fleet, const struct sync_conn *conn, const struct health *health)
{
	struct fleet_site *site = fleet_find(fleet, link_peer(conn->link)->name);

	if (!site)
		return;
	conn->site->counters.held_at_peer = health->held;
	site->health = *health;
	site->health.version = site->health.problems = bytes_of(NULL, 0);
	site->problems = conn->site->counters.problems_at_peer = problems_of(health);
	site->told_ms = daemon_wall_ms();
	if (fleet->daemon->hub && site->enrolled.profile == PROFILE_SHARED)
		site->holds =
			(struct held_summary){.count = health->held, .reported_ms = site->told_ms};
	/* It goes into metrics and onto pages: versions have no other characters. */
	for (size_t i = 0; i < health->version.size; i++) {
		char c = (char)health->version.data[i];
		bool is_good = strchr("0123456789.-+~_", c) || (c >= 'a' && c <= 'z') ||
			       (c >= 'A' && c <= 'Z');

		site->version[i] = (char)(c && is_good ? c : '?');
	}
	site->version[health->version.size] = 0;
}

void fleet_tick(struct fleet *fleet)
{
	if (fleet->ticks % LIST_TICKS == 0)
		look_at_list(fleet);
	if (fleet->ticks % (LIST_TICKS + fleet->count / SITES_PER_TICK) == 0)
		read_reports(fleet);
	for (size_t i = 0; i < fleet->count; i++) {
		fleet->sites[i].is_linked = fleet->sites[i].is_linked_elsewhere;
		fleet->sites[i].has_duplicate = fleet->sites[i].has_duplicate_elsewhere;
		fleet->sites[i].traffic =
			links_traffic(fleet->daemon->links, fleet->sites[i].enrolled.name);
		fleet->sites[i].stall = fleet->sites[i].stall_elsewhere;
		fleet->sites[i].refusal = refusal_text(fleet->daemon);
		fleet->sites[i].is_elsewhere =
			fleet->etcd->membership && fleet->sites[i].enrolled.profile == PROFILE_TWIN;
	}
	list_for_each (node, &fleet->daemon->sites)
		look_at_engine(fleet, container_of(node, struct daemon_site, node)->site);
	remember(fleet);
	tell(fleet,
	     has_news_of_held(fleet) || needs_keepalive(fleet) || fleet->ticks % TELL_TICKS == 0);
	fleet->ticks++;
}

void fleet_forget(struct fleet *fleet)
{
	fleet->count = 0;
	fleet->ticks = 0;
	fleet->slot = 0;
}

void fleet_date_set(struct fleet *fleet, int64_t by_ms)
{
	for (size_t i = 0; by_ms && i < fleet->count; i++) {
		date_move(&fleet->sites[i].seen_ms, by_ms);
		date_move(&fleet->sites[i].told_ms, by_ms);
	}
}

void fleet_fini(struct fleet *fleet)
{
	free(fleet->sites);
}

/* --- who asks --------------------------------------------------------------------------------- */

size_t fleet_lags(const struct fleet *fleet, const struct fleet_site *site,
		  uint32_t lags[FLEET_SLOTS])
{
	int64_t first = fleet->slot - FLEET_SLOTS + 1;
	size_t count = 0;

	if (first < fleet->first_slot)
		first = fleet->first_slot;
	for (int64_t slot = first; fleet->slot && slot <= fleet->slot; slot++)
		lags[count++] = site->lags[slot % FLEET_SLOTS];
	return count;
}
