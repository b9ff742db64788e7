/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/status_sites.h"

#include "shim/app/status/site_filter.h"
#include "shim/app/status/status.h"
#include "shim/base/thresholds.h"
#include "shim/output/machine_report.h"
#include "sync/hub/hub.h"
#include "sync/hub/report_list.h"
#include "sync/hub/site_problems.h"
#include "sync/hub/site_reports.h"

#include <stdlib.h>
#include <sys/param.h>

#define SEEN_MARGIN_MS 2000 /* the hub notes its connections once a second */
#define LIST_BYTES_MAX (4 * MIB) /* long reports end a list early, which bounds its memory */

/* The order of the list.  A site that has just disconnected has no problem yet. */
enum site_rank {
	RANK_CRITICAL,
	RANK_WARNING,
	RANK_DISCONNECTED,
	RANK_UNKNOWN,
	RANK_HEALTHY,
	RANK_INVITED,
	RANK_COUNT,
};

struct site_sources {
	const struct sync_hub *hub; /* NULL at a site */
	const struct fleet *fleet;
	const struct site_labels *labels;
};

static struct site_sources sources_of(struct sync_daemon *sync, const struct site_labels *labels)
{
	return (struct site_sources){.hub = sync->is_hub ? sync_daemon_hub(sync) : NULL,
				     .fleet = sync_daemon_fleet(sync),
				     .labels = labels};
}

/* --- one site --------------------------------------------------------------------------------- */

/* The older form of fleet_status_of(). */
static const char *state_of(const struct fleet_site *site)
{
	if (site->enrolled.state == SITE_INVITED)
		return "invited";
	if (!site->is_linked)
		return "away";
	return site->is_even ? "even" : "sending";
}

static void put_lags(struct out *out, const struct fleet *fleet, const struct fleet_site *site)
{
	uint32_t lags[FLEET_SLOTS];
	size_t count = fleet_lags(fleet, site, lags);

	out_begin_list(out, "lag-history");
	for (size_t i = 0; i < count; i++)
		if (lags[i] == FLEET_LAG_AWAY)
			out_json(out, NULL, json_null());
		else
			out_number(out, NULL, lags[i]);
	out_end(out);
}

static void add_version(json_t *versions, const char *version)
{
	for (size_t i = 0; i < json_array_size(versions); i++)
		if (!strcmp(json_string_value(json_array_get(versions, i)), version))
			return;
	if (version[0])
		json_array_append_new(versions, out_json_text(bytes_of_string(version)));
}

/* The members of a pair differ during an upgrade.  Older evidence counts only if there is no
 * current evidence. */
static json_t *versions_of(const struct site_sources *from, const struct fleet_site *site)
{
	const json_t *reports = from->hub ? site_reports_of(from->hub, site->enrolled.name) : NULL;
	json_t *versions = json_array(), *report;
	size_t i;

	for (int is_old = 0; is_old <= 1 && !json_array_size(versions); is_old++) {
		if (site->is_linked || is_old)
			add_version(versions, site->version);
		json_array_foreach(reports, i, report)
		{
			if (json_is_true(json_object_get(report, "current")) ||
			    (is_old && !json_is_true(json_object_get(report, "superseded"))))
				add_version(versions, machine_report_text(report, "version"));
		}
	}
	return versions;
}

static void put_site(struct out *out, const struct site_sources *from,
		     const struct fleet_site *site)
{
	json_t *labels = json_object_get(from->labels->by_site, site->enrolled.name);

	out_format(out, "site", "%s", site->enrolled.name);
	out_format(out, "state", "%s", state_of(site));
	out_format(out, "status", "%s", fleet_status_of(site));
	out_json(out, "versions", versions_of(from, site));
	if (labels)
		out_json(out, "labels", json_incref(labels));
	out_time(out, "seen", site->seen_ms);
	out_number(out, "lag-revisions", site->lag_revisions);
	out_number(out, "lag-ms", site->lag_ms);
	put_lags(out, from->fleet, site);
	site_problems_put(from->fleet, site, "troubles", out);
	if (site->told_ms) {
		out_format(out, "version", "%s", site->version);
		out_time(out, "told", site->told_ms);
		out_number(out, "conflicts", site->health.conflicts);
		out_number(out, "held", site->health.held);
		out_number(out, "unsent-seconds", site->health.unsent_seconds);
		status_put_figures(out, &site->health);
	}
}

static void put_machine(struct out *out, const json_t *report, bool is_unreachable)
{
	static const char *const members[] = {"machine",    "machine-id", "version", "current",
					      "superseded", "findings",	  "omitted"};
	int64_t received_ms = json_integer_value(json_object_get(report, "received-ms"));
	int64_t age_ms = clock_system.wall_ms(NULL) - received_ms;

	out_begin(out, NULL);
	for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
		const json_t *value = json_object_get(report, members[i]);

		if (value)
			out_json(out, members[i], json_deep_copy(value));
	}
	out_truth(out, "unreachable", is_unreachable);
	out_time(out, "received", received_ms);
	out_number(out, "age-seconds", MAX(age_ms, 0) / MS_PER_SECOND);
	out_end(out);
}

/* A machine can report without a sync connection, but then only a new report is evidence. */
static int64_t away_ms_of(const struct fleet_site *site)
{
	if (!site || strcmp(fleet_status_of(site), "disconnected") != 0)
		return 0;
	return MAX(site->seen_ms + SEEN_MARGIN_MS,
		   daemon_wall_ms() - THRESHOLD_REBOOT_S * MS_PER_SECOND);
}

void status_machines_put(const struct sync_hub *hub, const char *site, struct out *out)
{
	const json_t *reports = site_reports_of(hub, site);
	const int64_t away_ms = away_ms_of(fleet_find(hub->fleet, site));

	out_truth(out, "complete", site_records_are_known(hub));
	out_begin_list(out, "machines");
	for (size_t i = 0; i < json_array_size(reports); i++) {
		const json_t *report = json_array_get(reports, i);

		put_machine(out, report, report_list_is_unreachable(reports, report, away_ms));
	}
	out_end(out);
}

static void put_common(struct out *out, const struct site_labels *labels)
{
	out_number(out, "lag-history-seconds-between", FLEET_SLOT_S);
	if (labels->problem[0])
		out_bytes(out, "labels-problem", bytes_of_string(labels->problem));
}

bool status_site_put(struct sync_daemon *sync, const struct site_labels *labels, const char *name,
		     struct out *out)
{
	const struct site_sources from = sources_of(sync, labels);
	const struct fleet_site *site = from.hub ? fleet_find(from.fleet, name) : NULL;

	if (!site)
		return false;
	out_time(out, "now", daemon_wall_ms());
	put_site(out, &from, site);
	put_common(out, labels);
	status_machines_put(from.hub, name, out);
	return true;
}

/* --- the list --------------------------------------------------------------------------------- */

/* Notes do not count, because nearly every site has one. */
static enum site_rank rank_of(const struct fleet *fleet, const struct fleet_site *site)
{
	enum severity worst = site_problems_worst(fleet, site);

	if (severity_needs_operator(worst))
		return worst == SEVERITY_CRITICAL ? RANK_CRITICAL : RANK_WARNING;
	if (site->enrolled.state == SITE_INVITED)
		return RANK_INVITED;
	if (!site->is_linked)
		return RANK_DISCONNECTED;
	return worst == SEVERITY_UNKNOWN ? RANK_UNKNOWN : RANK_HEALTHY;
}

static bool matches(struct out *out, const struct site_sources *from, const struct fleet_site *site,
		    const char *filter)
{
	struct site_summary summary = {
		.name = site->enrolled.name,
		.state = fleet_status_of(site),
		.versions = versions_of(from, site),
		.labels = json_object_get(from->labels->by_site, site->enrolled.name),
	};
	struct out problems;
	bool is_match;

	out_init(&problems);
	site_problems_put(from->fleet, site, "troubles", &problems);
	summary.problems = json_object_get(problems.open[0], "troubles");
	is_match = site_filter_matches(filter, &summary);
	if (problems.err)
		out->err = problems.err;
	out_fini(&problems);
	json_decref(summary.versions);
	return is_match;
}

static void put_list(struct out *out, const struct site_sources *from, const uint8_t *ranks,
		     const struct page_request *request)
{
	const size_t count_max = request->is_json ? STATUS_SITES_MAX : PAGE_SITES_MAX;
	size_t matching = 0, count = 0, bytes = 0;

	out_begin_list(out, "sites");
	for (int rank = 0; rank < RANK_COUNT; rank++)
		for (size_t i = 0; i < from->fleet->count; i++) {
			const struct fleet_site *site = &from->fleet->sites[i];

			if (ranks[i] != rank ||
			    (request->filter[0] && !matches(out, from, site, request->filter)))
				continue;
			if (matching++ < request->offset || count == count_max ||
			    bytes > LIST_BYTES_MAX)
				continue;
			out_begin(out, NULL);
			put_site(out, from, site);
			bytes += json_dumpb(out->open[out->depth - 1], NULL, 0, JSON_COMPACT);
			out_end(out);
			count++;
		}
	out_end(out);
	out_bytes(out, "sites-filter", bytes_of_string(request->filter));
	out_number(out, "sites-matching", (int64_t)matching);
	out_number(out, "sites-offset", (int64_t)request->offset);
	if (request->offset + count < matching)
		out_number(out, "sites-next-offset", (int64_t)(request->offset + count));
}

void status_sites_put(struct sync_daemon *sync, const struct site_labels *labels,
		      const struct page_request *request, struct out *out)
{
	const struct site_sources from = sources_of(sync, labels);
	uint8_t *ranks = calloc(from.fleet->count + 1, sizeof(*ranks));
	int64_t counts[RANK_COUNT] = {0}, linked = 0;

	if (!ranks) {
		out->err = fault(ERR_NOMEM, "the list of sites");
		return;
	}
	for (size_t i = 0; i < from.fleet->count; i++) {
		ranks[i] = (uint8_t)rank_of(from.fleet, &from.fleet->sites[i]);
		counts[ranks[i]]++;
		linked += from.fleet->sites[i].is_linked;
	}
	put_list(out, &from, ranks, request);
	free(ranks);
	out_number(out, "sites-count", (int64_t)from.fleet->count);
	out_number(out, "sites-linked", linked);
	out_number(out, "sites-critical", counts[RANK_CRITICAL]);
	out_number(out, "sites-warning", counts[RANK_WARNING] + counts[RANK_DISCONNECTED]);
	out_number(out, "sites-invited", counts[RANK_INVITED]);
	put_common(out, labels);
}
