/* SPDX-License-Identifier: Apache-2.0 */
/* fleet_metrics.c - kedge_site_*: the health of a hub's sites, each with its name. */
#include "sync/host/site_metric.h"
#include "sync/hub/fleet.h"
#include "sync/hub/site_problems.h"

struct figure {
	const char *name;
	const char *help;
	int64_t (*of_site)(const struct fleet_site *site); /* or, of what it told: */
	size_t offset;
};

#define OF_SITE(name, expression)                                                                  \
	static int64_t name(const struct fleet_site *site)                                         \
	{                                                                                          \
		return expression;                                                                 \
	}

OF_SITE(is_linked, site->is_linked)
OF_SITE(is_stalled, site->stall != NULL)
OF_SITE(held_deletes, site->held_deletes)
OF_SITE(seen_s, site->seen_ms / 1000)
OF_SITE(told_s, site->told_ms / 1000)
OF_SITE(lag_s, site->lag_ms / 1000)
OF_SITE(lag_revisions, site->lag_revisions)
OF_SITE(expires_s, site->enrolled.expires_s)
OF_SITE(sent_bytes, (int64_t)site->traffic.sent)
OF_SITE(received_bytes, (int64_t)site->traffic.received)

static const struct figure figures[] = {
	{"linked", "1 if the site is connected to this hub.", is_linked, 0},
	{"stalled", "1 if replication makes no progress, although the site connects.", is_stalled,
	 0},
	{"breaker_open",
	 "Deletions from the site that the mass-deletion breaker holds for approval.", held_deletes,
	 0},
	{"seen_timestamp_seconds",
	 "When the site was last connected; 0 if not since this hub started.", seen_s, 0},
	{"told_timestamp_seconds", "When the site last reported its health; 0 if never.", told_s,
	 0},
	{"lag_seconds", "Age of the site's backlog when it was last connected or stalled.", lag_s,
	 0},
	{"lag_revisions",
	 "Revisions of this hub that the site had not acknowledged when it was last connected.",
	 lag_revisions, 0},
	{"sync_certificate_expiry_timestamp_seconds",
	 "When the site's sync certificate expires. The site renews it automatically.", expires_s,
	 0},
	{"network_sent_bytes_total",
	 "IP bytes that this hub sent to the site, over all connections.", sent_bytes, 0},
	{"network_received_bytes_total",
	 "IP bytes that this hub received from the site, over all connections.", received_bytes, 0},
#define HEALTH_FIGURE(number, name, help) {#name, help, NULL, offsetof(struct health, name)},
	HEALTH_FIGURES(HEALTH_FIGURE)
#undef HEALTH_FIGURE
};

static int64_t value_of(const struct figure *figure, const struct fleet_site *site)
{
	int64_t value;

	if (figure->of_site)
		return figure->of_site(site);
	memcpy(&value, (const char *)&site->health + figure->offset, sizeof(value));
	return value;
}

/* Each site is told of by one hub. */
static bool is_ours(const struct fleet_site *site)
{
	return site->enrolled.state == SITE_JOINED && !site->is_elsewhere;
}

/* Sites of an older version tell nothing, and have no such figures here. */
static bool write_figure(const struct fleet *fleet, const struct figure *figure, struct buffer *out)
{
	bool fits = metric_head(out, "kedge_site_", figure->name, figure->help);

	for (size_t i = 0; fits && i < fleet->count; i++) {
		const struct fleet_site *site = &fleet->sites[i];

		if (is_ours(site) && (figure->of_site || site->told_ms))
			fits = site_metric(out, "kedge_site_", figure->name, site->enrolled.name,
					   (double)value_of(figure, site));
	}
	return fits;
}

static bool write_versions(const struct fleet *fleet, struct buffer *out)
{
	bool fits = metric_head(out, "kedge_site_", "info",
				"Always 1. The labels give the site's profile and kedge version.");

	for (size_t i = 0; fits && i < fleet->count; i++) {
		const struct fleet_site *site = &fleet->sites[i];

		if (is_ours(site))
			fits = buffer_append_format(
				out,
				"kedge_site_info{site=\"%s\",profile=\"%s\",version=\"%s\"} 1\n",
				site->enrolled.name, enrol_profile_name(site->enrolled.is_shared),
				site->version);
	}
	return fits;
}

static bool write_problems(const struct fleet *fleet, struct buffer *out)
{
	bool fits = metric_head(out, "kedge_site_", "problem",
				"1 for each problem of the site or its link. The labels are "
				"site, severity, and problem, which names an alert.");

	for (size_t i = 0; fits && i < fleet->count; i++) {
		const struct fleet_site *site = &fleet->sites[i];
		const struct problem_list problems = site_problems_summary(fleet, site);
		struct listed_problem problem;

		for (size_t at = 0;
		     fits && is_ours(site) && problem_list_next(&problems, &at, &problem);)
			fits = buffer_append_format(out,
						    "kedge_site_problem{site=\"%s\",problem=\"%s\","
						    "severity=\"%s\"} 1\n",
						    site->enrolled.name, problem.name,
						    severity_name(problem.severity));
	}
	return fits;
}

static bool write_holds(const struct fleet *fleet, struct buffer *out)
{
	bool fits = metric_head(out, "kedge_site_", "pending_changes",
				"Changes that the site holds, as last reported; absent if it holds "
				"none. The labels key and reason describe the oldest changes.");

	for (size_t i = 0; fits && i < fleet->count; i++) {
		const struct fleet_site *site = &fleet->sites[i];
		const struct held_summary *holds = &site->holds;

		if (is_ours(site) && holds->count)
			fits = buffer_append_format(
				out,
				"kedge_site_pending_changes{site=\"%s\",key=\"%s\",reason=\"%s\"} "
				"%lld\n",
				site->enrolled.name, holds->key[0] ? holds->key : "unknown",
				holds->key[0] ? holds->reason : "unknown", (long long)holds->count);
	}
	return fits;
}

bool fleet_write_metrics(const struct fleet *fleet, struct buffer *out)
{
	bool fits =
		write_versions(fleet, out) && write_problems(fleet, out) && write_holds(fleet, out);

	for (size_t i = 0; fits && i < sizeof(figures) / sizeof(*figures); i++)
		fits = write_figure(fleet, &figures[i], out);
	return fits;
}
