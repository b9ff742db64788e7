/* SPDX-License-Identifier: Apache-2.0 */
#include "sync/daemon/others.h"

#include "shim/base/clock.h"
#include "shim/base/crc32c.h"
#include "shim/base/plural.h"
#include "sync/daemon/hosted.h"
#include "sync/daemon/keeper.h"
#include "sync/daemon/site_metric.h"
#include "sync/daemon/status.h"
#include "sync/mirror/mirrors.h"
#include "sync/mirror/place.h"
#include "sync/wire.h"

#include <stdlib.h>

#define TELL_TICKS 5
#define SITES_PER_TICK 50 /* of a big hub the others hear less often */

/* --- sites ------------------------------------------------------------------------------------ */

/* What each of the others tells, under its name; NULL: no memory. */
static json_t *read_all(struct sync_daemon *daemon)
{
	struct buffer told = BUFFER_INIT(OTHERS_ALL_BYTES_MAX);
	json_t *all = json_object();
	struct bytes hub, text;
	struct wire wire;

	keeper_others(daemon->keeper, &told);
	wire = wire_of(buffer_bytes(&told));
	while (wire_take_bytes(&wire, PLACE_LEADER_BYTES, &hub) &&
	       wire_take_bytes(&wire, OTHERS_BYTES_MAX, &text)) {
		char name[PLACE_LEADER_BYTES + 1] = "";

		memcpy(name, hub.data, hub.size);
		json_object_set_new(all, name,
				    json_loadb((const char *)text.data, text.size, 0, NULL));
	}
	buffer_fini(&told);
	return all;
}

static const char *name_of(json_t *site)
{
	const char *name = json_string_value(json_object_get(site, "site"));

	return name ? name : "";
}

static const char *text_of(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text ? text : "";
}

static bool is_linked(const json_t *row)
{
	return !strcmp(text_of(row, "state"), "linked");
}

/* Two hubs report a site that has just moved.  The hub that it is connected to is right. */
static void add_rows(struct sync_daemon *daemon, const char *hub, json_t *sites, json_t *rows)
{
	size_t i;
	json_t *site;

	json_array_foreach(sites, i, site)
	{
		const char *name = name_of(site);
		const json_t *known = json_object_get(rows, name);

		if (!name[0] || daemon_find_site(daemon, name) || (known && !is_linked(site)))
			continue;
		json_object_set_new(site, "hub", json_string(hub));
		json_object_set(rows, name, site);
	}
}

json_t *others_sites(struct sync_daemon *daemon)
{
	json_t *all, *rows, *report;
	const char *hub;

	if (!daemon->keeper)
		return NULL;
	all = read_all(daemon);
	rows = json_object();
	json_object_foreach(all, hub, report)
	{
		add_rows(daemon, hub, json_object_get(report, "sites"), rows);
	}
	json_decref(all);
	return rows;
}

static bool is_etcd_usable(struct sync_daemon *daemon)
{
	const struct keeper_view view = keeper_look(daemon->keeper);

	return view.has_begun && !view.is_cut && !view.problem[0];
}

bool others_are_reports_whole(struct sync_daemon *daemon)
{
	json_t *all = read_all(daemon), *report;
	bool is_whole = all;
	const char *hub;

	json_object_foreach(all, hub, report)
	{
		is_whole = is_whole && !json_object_get(report, "sites-omitted");
	}
	json_decref(all);
	return is_whole;
}

void others_explain_site(struct sync_daemon *daemon, const char *name,
			 char problem[SYNC_PROBLEM_BYTES])
{
	json_t *rows = others_sites(daemon);
	const char *hub = text_of(json_object_get(rows, name), "hub");

	if (!is_etcd_usable(daemon))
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

void others_put(struct sync_daemon *daemon, struct out *out)
{
	json_t *rows = others_sites(daemon);
	bool is_fresh = rows && is_etcd_usable(daemon);
	bool is_whole = is_fresh && others_are_reports_whole(daemon);

	for (const char *name = hosted_next(daemon, NULL); name; name = hosted_next(daemon, name)) {
		json_t *row = json_incref(json_object_get(rows, name));
		bool is_known = row ? is_fresh : is_whole;

		if (daemon_find_site(daemon, name))
			continue; /* it has no row */
		if (!row)
			row = json_pack("{ssss}", "site", name, "state", "not linked");
		status_complete_row(row, is_known, pause_is_on(daemon, name));
		out_json(out, NULL, row);
	}
	json_decref(rows);
}

void others_put_freshness(struct sync_daemon *daemon, struct out *out)
{
	const char *warning = NULL;

	if (!daemon->keeper)
		return;
	if (!is_etcd_usable(daemon))
		warning = "this hub cannot use its etcd, so it does not know the state of the sites"
			  " that other hubs serve";
	else if (!others_are_reports_whole(daemon))
		warning = "another hub serves more sites than it can report. Run `kedge status` on"
			  " that hub too";
	out_truth(out, "complete", !warning);
	if (warning)
		out_format(out, "warning", "%s", warning);
}

/* --- answers that cover only this hub --------------------------------------------------------- */

size_t others_count(struct sync_daemon *daemon)
{
	json_t *rows = others_sites(daemon);
	size_t count = hosted_count_absent(daemon, rows);

	json_decref(rows);
	return count;
}

static void add_to(json_t *sum, const char *name, json_int_t number)
{
	number += json_integer_value(json_object_get(sum, name));
	json_object_set_new(sum, name, json_integer(number));
}

static void put_other_hubs(struct sync_daemon *daemon, struct out *out)
{
	json_t *rows = others_sites(daemon), *sums = json_object(), *row, *sum;
	const char *name;

	json_object_foreach(rows, name, row)
	{
		const char *hub = text_of(row, "hub");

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

const char *others_etcd_warning(struct sync_daemon *daemon)
{
	if (is_etcd_usable(daemon))
		return NULL;
	return "this answer may be incomplete or out of date: this hub cannot use its etcd. Run "
	       "the command on another hub";
}

void others_put_coverage(struct sync_daemon *daemon, struct out *out)
{
	const char *warning;
	size_t count;

	if (!daemon->keeper)
		return;
	count = others_count(daemon);
	warning = others_etcd_warning(daemon);
	out_truth(out, "complete", !warning && !count);
	if (warning)
		out_format(out, "warning", "%s", warning);
	else if (count)
		out_format(out, "warning",
			   "this answer is incomplete: it omits %s that this hub does not serve."
			   " Run the command on the other hubs too",
			   COUNTED(count, "site"));
	if (count)
		put_other_hubs(daemon, out);
}

/* --- this hub's report ------------------------------------------------------------------------ */

/* Who took a site from here has not said so to this hub, which may have nothing to write for it,
 * even if it has linked here again. */
static void heed_claims(struct sync_daemon *daemon)
{
	json_t *all = read_all(daemon), *told, *site;
	const char *hub;
	size_t i;

	json_object_foreach(all, hub, told)
	{
		json_array_foreach(json_object_get(told, "sites"), i, site)
		{
			if (daemon_find_site(daemon, name_of(site)))
				mirrors_claimed(daemon->options.mirrors, name_of(site));
		}
	}
	json_decref(all);
}

static json_int_t rules_checksum(const struct sync_daemon *daemon)
{
	return crc32c(0, buffer_bytes(&daemon->rules_text));
}

/* Drops rows until the report fits.  NULL: out of memory. */
static char *encode(json_t *report)
{
	json_t *sites = json_object_get(report, "sites");
	char *text;

	while ((text = json_dumps(report, JSON_COMPACT)) && strlen(text) > OTHERS_BYTES_MAX) {
		size_t count = json_array_size(sites) / 8 + 1;

		free(text);
		add_to(report, "sites-omitted", (json_int_t)count);
		while (count--)
			json_array_remove(sites, json_array_size(sites) - 1);
	}
	return text;
}

void others_tell(struct sync_daemon *daemon)
{
	struct out out;
	char *text;

	if (daemon->fleet.ticks % (TELL_TICKS + daemon->fleet.count / SITES_PER_TICK))
		return;
	heed_claims(daemon);
	out_init(&out);
	out_truth(&out, "shares-pauses", true);
	out_number(&out, "rules", rules_checksum(daemon));
	status_put_briefs(daemon, &out);
	text = out.err ? NULL : encode(out.open[0]);
	if (text)
		keeper_say(daemon->keeper, bytes_of_string(text));
	free(text);
	out_fini(&out);
}

bool others_shares_pauses(struct bytes report)
{
	json_t *parsed = json_loadb((const char *)report.data, report.size, 0, NULL);
	bool shares = json_is_true(json_object_get(parsed, "shares-pauses"));

	json_decref(parsed);
	return shares;
}

/* Rules and gates are configuration of each hub, and a site may connect to any hub. */
static void put_rules_differ(struct sync_daemon *daemon, struct out *out)
{
	json_t *all = read_all(daemon), *report;
	const char *hub;

	json_object_foreach(all, hub, report)
	{
		const json_t *rules = json_object_get(report, "rules");

		if (!rules || json_integer_value(rules) == rules_checksum(daemon))
			continue;
		out_format(
			out, "rules-differ",
			"hub %s has a different rule file, so rules and gates depend on which hub"
			" serves a site. Give all hubs the same --sync-rules",
			hub);
		break;
	}
	json_decref(all);
}

/* --- the etcd --------------------------------------------------------------------------------- */

/* Below a site that is here, a rule file may say that its objects begin elsewhere. */
static bool is_stray(struct sync_daemon *daemon, const char *key)
{
	const char *begin = key + sizeof(PLACE_VALUES) - 1;
	char name[ENROL_NAME_BYTES_MAX + 1];
	const struct daemon_site *site;

	if (!key[0])
		return false;
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(begin, "/"), begin);
	site = daemon_find_site(daemon, name);
	return !site || bytes_equal(rules_registry(rules_of_site(daemon, site)),
				    BYTES_LITERAL("/registry/"));
}

void others_put_etcd(struct sync_daemon *daemon, struct out *out)
{
	const struct keeper_view view = keeper_look(daemon->keeper);

	out_format(out, "hub", "%s", mirrors_config(daemon->options.mirrors)->leader);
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
	if (is_stray(daemon, view.stray))
		out_format(
			out, "stray-key",
			"%s belongs to no site, and there may be more such keys. Check that the "
			"site is in"
			" `kedge site list` and that its apiserver has --etcd-prefix=" PLACE_VALUES
			"NAME/registry",
			view.stray);
	put_rules_differ(daemon, out);
}

bool others_write_metrics(struct sync_daemon *daemon, struct buffer *out)
{
	const struct keeper_view view = keeper_look(daemon->keeper);
	const struct metric_row rows[] = {
		{"silent_seconds",
		 "Seconds since this hub last used its etcd successfully; 0 on a hub without an "
		 "etcd.",
		 view.silent_ms / MS_PER_SECOND},
		{"full", "1 if the hub's etcd is full and refuses writes.", view.health.is_full},
		{"database_bytes",
		 "Database size of the hub's etcd, at the member that the hub uses.",
		 view.health.database_bytes},
		{"quota_bytes",
		 "Database quota of the hub's etcd; 0 before etcd 3.6, which does not report it.",
		 view.health.quota_bytes},
		{"restored", "1 from a restore of the etcd until `kedge site confirm-restore`.",
		 view.restore.noticed_s != 0},
	};

	return metric_rows(out, "kedge_hub_etcd_", rows, sizeof(rows) / sizeof(*rows));
}
