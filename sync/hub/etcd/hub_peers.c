/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/hub/etcd/hub_peers.h"

#include "shim/base/clock.h"
#include "shim/base/crc32c.h"
#include "shim/base/plural.h"
#include "sync/core/object/object_json.h"
#include "sync/core/wire.h"
#include "sync/host/site_metric.h"
#include "sync/host/site_status.h"
#include "sync/hub/etcd/hub_membership.h"
#include "sync/hub/etcd/site_ownership.h"
#include "sync/mirror/key_layout.h"
#include "sync/mirror/mirrors.h"

#include <stdlib.h>

/* --- sites ------------------------------------------------------------------------------------ */

/* Returns the reports of the other hubs by hub name, or NULL if memory runs out. */
static json_t *read_all(struct hub_etcd *etcd)
{
	struct buffer reports = BUFFER_INIT(HUB_PEERS_ALL_BYTES_MAX);
	json_t *all = json_object();
	struct bytes hub, text;
	struct wire wire;

	hub_membership_reports(etcd->membership, &reports);
	wire = wire_of(buffer_bytes(&reports));
	while (wire_take_bytes(&wire, LAYOUT_LEADER_BYTES, &hub) &&
	       wire_take_bytes(&wire, HUB_PEERS_BYTES_MAX, &text)) {
		char name[LAYOUT_LEADER_BYTES + 1] = "";

		memcpy(name, hub.data, hub.size);
		json_object_set_new(all, name,
				    json_loadb((const char *)text.data, text.size, 0, NULL));
	}
	buffer_fini(&reports);
	return all;
}

static const char *name_of(json_t *site)
{
	return object_json_text(site, "site");
}

static bool is_linked(const json_t *row)
{
	return object_json_is(row, "state", "linked");
}

/* Two hubs report a site that has just moved.  The hub that it is connected to is right. */
static void add_rows(struct hub_etcd *etcd, const char *hub, json_t *sites, json_t *rows)
{
	size_t i;
	json_t *site;

	json_array_foreach(sites, i, site)
	{
		const char *name = name_of(site);
		const json_t *known = json_object_get(rows, name);

		if (daemon_find_site(etcd->daemon, name) || (known && !is_linked(site)))
			continue;
		json_object_set_new(site, "hub", json_string(hub));
		json_object_set(rows, name, site);
	}
}

json_t *hub_peers_sites(struct hub_etcd *etcd)
{
	json_t *all, *rows, *report;
	const char *hub;

	if (!etcd->membership)
		return NULL;
	all = read_all(etcd);
	rows = json_object();
	json_object_foreach(all, hub, report)
	{
		add_rows(etcd, hub, json_object_get(report, "sites"), rows);
	}
	json_decref(all);
	return rows;
}

static bool is_etcd_usable(struct hub_etcd *etcd)
{
	const struct membership_status view = hub_membership_status(etcd->membership);

	return view.is_verified && !view.is_unavailable && !view.problem[0];
}

bool hub_peers_are_reports_whole(struct hub_etcd *etcd)
{
	json_t *all = read_all(etcd), *report;
	bool is_whole = all;
	const char *hub;

	json_object_foreach(all, hub, report)
	{
		is_whole = is_whole && !json_object_get(report, "sites-omitted");
	}
	json_decref(all);
	return is_whole;
}

void hub_peers_explain_site(struct hub_etcd *etcd, const char *name,
			    char problem[SYNC_PROBLEM_BYTES])
{
	json_t *rows = hub_peers_sites(etcd);
	const char *hub = object_json_text(json_object_get(rows, name), "hub");

	if (!is_etcd_usable(etcd))
		daemon_say(
			problem,
			"cannot answer for site %s: this hub cannot use its etcd. Run the command"
			" on another hub",
			name);
	else if (hub[0])
		daemon_say(problem,
			   "cannot answer for site %s: hub %s serves it. Run the command on that"
			   " hub",
			   name, hub);
	else
		daemon_say(
			problem,
			"cannot answer for site %s: no hub reports serving it. Either the site has"
			" never connected, or it is moving between hubs. Try again in 30 seconds",
			name);
	json_decref(rows);
}

void hub_peers_put(struct hub_etcd *etcd, struct out *out)
{
	json_t *rows = hub_peers_sites(etcd);
	bool is_fresh = rows && is_etcd_usable(etcd);
	bool is_whole = is_fresh && hub_peers_are_reports_whole(etcd);

	for (const char *name = ownership_next(etcd, NULL); name;
	     name = ownership_next(etcd, name)) {
		json_t *row = json_incref(json_object_get(rows, name));
		bool is_known = row ? is_fresh : is_whole;

		if (daemon_find_site(etcd->daemon, name))
			continue; /* it has no row */
		if (!row)
			row = json_pack("{ssss}", "site", name, "state", "not linked");
		json_object_del(row, "for-hubs");
		status_complete_row(row, is_known, pause_is_on(etcd->daemon, name));
		out_json(out, NULL, row);
	}
	json_decref(rows);
}

void hub_peers_put_freshness(struct hub_etcd *etcd, struct out *out)
{
	const char *warning = NULL;

	if (!etcd->membership)
		return;
	if (!is_etcd_usable(etcd))
		warning = "this hub cannot use its etcd, so it does not know the state of the sites"
			  " that other hubs serve";
	else if (!hub_peers_are_reports_whole(etcd))
		warning = "another hub serves more sites than it can report. Run `kedge status` on"
			  " that hub too";
	out_truth(out, "complete", !warning);
	if (warning)
		out_format(out, "warning", "%s", warning);
}

/* --- answers that cover only this hub --------------------------------------------------------- */

size_t hub_peers_count(struct hub_etcd *etcd)
{
	json_t *rows = hub_peers_sites(etcd);
	size_t count = ownership_count_absent(etcd, rows);

	json_decref(rows);
	return count;
}

static void add_to(json_t *sum, const char *name, json_int_t number)
{
	number += json_integer_value(json_object_get(sum, name));
	json_object_set_new(sum, name, json_integer(number));
}

static void put_other_hubs(struct hub_etcd *etcd, struct out *out)
{
	json_t *rows = hub_peers_sites(etcd), *sums = json_object(), *row, *sum;
	const char *name;

	json_object_foreach(rows, name, row)
	{
		const char *hub = object_json_text(row, "hub");

		if (!json_object_get(sums, hub))
			json_object_set_new(sums, hub, json_pack("{ss}", "hub", hub));
		sum = json_object_get(sums, hub);
		add_to(sum, "sites", 1);
		add_to(sum, "conflicts", json_integer_value(json_object_get(row, "conflicts")));
		add_to(sum, "held", json_integer_value(json_object_get(row, "held")));
	}
	out_begin_list(out, "other-hubs");
	json_object_foreach(sums, name, sum)
	{
		out_json(out, NULL, json_incref(sum));
	}
	out_end(out);
	json_decref(sums);
	json_decref(rows);
}

const char *hub_peers_etcd_warning(struct hub_etcd *etcd)
{
	if (is_etcd_usable(etcd))
		return NULL;
	return "this answer may be incomplete or out of date: this hub cannot use its etcd. Run "
	       "the command on another hub";
}

void hub_peers_put_coverage(struct hub_etcd *etcd, struct out *out)
{
	const char *warning;
	size_t count;

	if (!etcd->membership)
		return;
	count = hub_peers_count(etcd);
	warning = hub_peers_etcd_warning(etcd);
	out_truth(out, "complete", !warning && !count);
	if (warning)
		out_format(out, "warning", "%s", warning);
	else if (count)
		out_format(out, "warning",
			   "this answer is incomplete: it omits %s that this hub does not serve."
			   " Run the command on the other hubs too",
			   COUNTED(count, "site"));
	if (count)
		put_other_hubs(etcd, out);
}

/* --- this hub's report ------------------------------------------------------------------------ */

/* A hub that takes a site over does not notify this hub.  This hub may have nothing to write for
 * the site, and so would not notice, even if the site has connected here again. */
static void check_claims(struct hub_etcd *etcd)
{
	json_t *all = read_all(etcd), *reports, *site;
	const char *hub;
	size_t i;

	json_object_foreach(all, hub, reports)
	{
		json_array_foreach(json_object_get(reports, "sites"), i, site)
		{
			/* A hub that could not create the engine has not taken the site. */
			if (daemon_find_site(etcd->daemon, name_of(site)) &&
			    !json_object_get(site, "failure"))
				mirrors_claimed(etcd->daemon->options.mirrors, name_of(site));
		}
	}
	json_decref(all);
}

static json_int_t rules_checksum(const struct hub_etcd *etcd)
{
	return crc32c(0, buffer_bytes(&etcd->daemon->rules_text));
}

static uint32_t advertise_checksum(const struct hub_etcd *etcd)
{
	return crc32c(0, bytes_of_string(etcd->daemon->options.advertise));
}

/* Drops rows until the report fits.  NULL: out of memory. */
static char *encode(json_t *report)
{
	json_t *sites = json_object_get(report, "sites");
	char *text;

	while ((text = json_dumps(report, JSON_COMPACT)) && strlen(text) > HUB_PEERS_BYTES_MAX) {
		size_t count = json_array_size(sites) / 8 + 1;

		free(text);
		add_to(report, "sites-omitted", (json_int_t)count);
		while (count--)
			json_array_remove(sites, json_array_size(sites) - 1);
	}
	return text;
}

void hub_peers_publish(struct hub_etcd *etcd)
{
	struct out out;
	json_t *row;
	char *text;
	size_t i;

	check_claims(etcd);
	out_init(&out);
	out_truth(&out, "shares-pauses", true);
	out_number(&out, "rules", rules_checksum(etcd));
	out_number(&out, "advertise", advertise_checksum(etcd));
	status_put_briefs(etcd->daemon, &out);
	json_array_foreach(json_object_get(out.open[0], "sites"), i, row)
	{
		etcd->complete_row(etcd->row_context, row);
	}
	text = out.err ? NULL : encode(out.open[0]);
	if (text)
		hub_membership_publish(etcd->membership, bytes_of_string(text),
				       buffer_bytes(&etcd->daemon->rules_text));
	free(text);
	out_fini(&out);
}

static bool differs(const json_t *report, const char *name, json_int_t checksum)
{
	return json_object_get(report, name) && object_json_integer(report, name) != checksum;
}

/* Each hub has its own configuration, and a site may connect to any hub. */
static void put_differences(struct hub_etcd *etcd, struct out *out)
{
	const char *hub, *other_rules = NULL, *other_addresses = NULL;
	json_t *all = read_all(etcd), *report;

	json_object_foreach(all, hub, report)
	{
		if (!other_rules && differs(report, "rules", rules_checksum(etcd)))
			other_rules = hub;
		if (differs(report, "advertise", advertise_checksum(etcd)))
			other_addresses = hub;
	}
	if (other_rules)
		out_format(
			out, "rules-differ",
			"hub %s has a different rule file, so rules and gates depend on which hub"
			" serves a site. Give all hubs the same --sync-rules",
			other_rules);
	if (other_addresses)
		out_format(out, "addresses-differ",
			   "hub %s advertises different addresses, so sites may not find every hub."
			   " Give all hubs the same sync-advertise",
			   other_addresses);
	json_decref(all);
}

/* --- the etcd --------------------------------------------------------------------------------- */

/* For a site that this hub serves, the rule file may set another prefix than /registry/. */
static bool is_orphan_key(struct hub_etcd *etcd, const char *key)
{
	const char *begin = key + sizeof(LAYOUT_VALUES) - 1;
	char name[ENROL_NAME_BYTES_MAX + 1];
	const struct daemon_site *site;

	if (!key[0])
		return false;
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(begin, "/"), begin);
	site = daemon_find_site(etcd->daemon, name);
	return !site ||
	       bytes_equal(rules_registry(etcd->daemon->rules), BYTES_LITERAL("/registry/"));
}

void hub_peers_put_etcd(struct hub_etcd *etcd, struct out *out)
{
	const struct membership_status view = hub_membership_status(etcd->membership);

	out_format(out, "hub", "%s", mirrors_config(etcd->daemon->options.mirrors)->leader);
	out_format(out, "etcd", "%s",
		   view.problem[0] ? view.problem
		   : view.health.is_full
			   ? "full: changes from sites wait until an operator frees space"
		   : view.health.version[0] ? "good"
					    : "not asked yet");
	out_time(out, "etcd-restored", view.restore.noticed_s * MS_PER_SECOND);
	if (view.restore.noticed_s)
		out_format(out, "after-restore",
			   "sites that were removed after the snapshot may be admitted again. Check"
			   " `kedge site list`, repeat those removals, then run `kedge site"
			   " confirm-restore`");
	if (is_orphan_key(etcd, view.orphan_key))
		out_format(
			out, "stray-key",
			"%s belongs to no site, and there may be more such keys. Check that the "
			"site is in"
			" `kedge site list` and that its apiserver has --etcd-prefix=" LAYOUT_VALUES
			"NAME/registry",
			view.orphan_key);
	put_differences(etcd, out);
}

bool hub_peers_write_metrics(struct hub_etcd *etcd, const struct etcd_usage *usage,
			     struct buffer *out)
{
	const struct membership_status view = hub_membership_status(etcd->membership);
	const struct metric_row rows[] = {
		{"silent_seconds",
		 "Seconds since this hub last used its etcd successfully; 0 on a hub without an "
		 "etcd.",
		 view.silent_ms / MS_PER_SECOND},
		{"full", "1 if the hub's etcd is full and refuses writes.", view.health.is_full},
		{"database_bytes",
		 "Database size of the hub's etcd, at the member that the hub uses.",
		 view.health.database_bytes},
		{"peak_bytes",
		 "Size that the database of the hub's etcd may reach in its next compaction.",
		 etcd_usage_peak_bytes(usage)},
		{"quota_bytes",
		 "Database quota of the hub's etcd; 0 before etcd 3.6, which does not report it.",
		 view.health.quota_bytes},
		{"not_compacted", "1 if the hub's etcd keeps growing, and nothing compacts it.",
		 view.is_not_compacted},
		{"restored", "1 from a restore of the etcd until `kedge site confirm-restore`.",
		 view.restore.noticed_s != 0},
		{"queued_sites", "New sites that wait for this hub to begin their first sync.",
		 (int64_t)etcd->admission.queued_count},
	};

	return metric_rows(out, "kedge_hub_etcd_", rows, sizeof(rows) / sizeof(*rows));
}
