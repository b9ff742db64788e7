/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/status_sites.h"

#include "shim/app/status/status.h"
#include "shim/base/clock.h"
#include "sync/hub/site_problems.h"
#include "sync/service/status.h"

static const char *state_of(const struct fleet_site *site)
{
	if (site->enrolled.state == SITE_INVITED)
		return "invited";
	if (!site->is_linked)
		return "away";
	return site->is_even ? "even" : "sending";
}

/* The words of `kedge status`; state_of() has the released ones. */
static const char *status_of(const struct fleet_site *site)
{
	if (site->enrolled.state == SITE_INVITED)
		return "invited";
	if (site->stall)
		return "stalled";
	if (!site->is_linked)
		return "disconnected";
	return site->is_even ? "in sync" : "sending";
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

static void put_site(struct out *out, const struct fleet *fleet, const struct fleet_site *site)
{
	out_begin(out, NULL);
	out_format(out, "site", "%s", site->enrolled.name);
	out_format(out, "state", "%s", state_of(site));
	out_format(out, "status", "%s", status_of(site));
	out_time(out, "seen", site->seen_ms);
	out_number(out, "lag-revisions", site->lag_revisions);
	out_number(out, "lag-ms", site->lag_ms);
	put_lags(out, fleet, site);
	site_problems_put(fleet, site, "troubles", out);
	if (site->told_ms) {
		out_format(out, "version", "%s", site->version);
		out_time(out, "told", site->told_ms);
		out_number(out, "conflicts", site->health.conflicts);
		out_number(out, "held", site->health.held);
		out_number(out, "unsent-seconds", site->health.unsent_seconds);
		status_put_figures(out, &site->health);
	}
	out_end(out);
}

/* Whoever may need a look. */
static bool is_first(const struct fleet *fleet, const struct fleet_site *site)
{
	return site->enrolled.state == SITE_JOINED &&
	       (!site->is_linked || severity_needs_operator(site_problems_worst(fleet, site)));
}

void status_sites_put(struct program *program, struct out *out)
{
	const struct fleet *fleet = sync_daemon_fleet(program->sync);
	size_t linked = 0, put = 0;

	out_begin_list(out, "sites");
	for (int round = 0; round < 2; round++)
		for (size_t i = 0; i < fleet->count && put < STATUS_SITES_MAX; i++) {
			if (is_first(fleet, &fleet->sites[i]) != !round)
				continue;
			put_site(out, fleet, &fleet->sites[i]);
			put++;
		}
	out_end(out);
	for (size_t i = 0; i < fleet->count; i++)
		linked += fleet->sites[i].is_linked;
	out_number(out, "sites-count", (int64_t)fleet->count);
	out_number(out, "sites-linked", (int64_t)linked);
	out_number(out, "lag-history-seconds-between", FLEET_SLOT_S);
}
