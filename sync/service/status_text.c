/* SPDX-License-Identifier: Apache-2.0 */
/* status_text.c - the text form of `kedge status` and `kedge peers`. */
#include "sync/service/status.h"

#include "shim/output/text_view.h"
#include "sync/core/limits.h"
#include "sync/core/object/object_json.h"
#include "sync/kube/site_card.h"

#include <stdlib.h>
#include <string.h>

/* --- many sites ------------------------------------------------------------------------------- */

static bool is_linked(json_t *row)
{
	return !object_json_is(row, "state", "not linked");
}

/* Members of a row that a column shows, or that are left to JSON and `kedge peers`. */
static const char *const routine[] = {
	"peer",		 "site",	 "hub",		  "engine",	   "state",
	"status",	 "paused",	 "link",	  "lag",	   "lag-ms",
	"lag-revisions", "linked-since", "conflicts",	  "held",	   "roots",
	"compared",	 "last-even",	 "stalled-ms",	  "stalled-why",   "site-holds",
	"invited",	 "never-synced", "site-problems", "hub-addresses", "lost-edits",
};

static bool is_routine(const char *name)
{
	for (size_t i = 0; i < sizeof(routine) / sizeof(*routine); i++)
		if (!strcmp(routine[i], name))
			return true;
	return false;
}

static bool has_problem(json_t *row)
{
	const char *name;
	json_t *value;

	json_object_foreach(row, name, value)
	{
		if (!is_routine(name))
			return true;
	}
	return false;
}

static bool needs_attention(json_t *row)
{
	return !is_linked(row) || has_problem(row) || object_json_is(row, "roots", "DIFFERENT") ||
	       object_json_is(row, "status", "unknown") ||
	       json_integer_value(json_object_get(row, "conflicts")) ||
	       json_integer_value(json_object_get(row, "held")) ||
	       json_object_get(row, "site-holds") ||
	       json_integer_value(json_object_get(row, "lag-ms")) > CARD_LAG_MS;
}

#define INVITED_LINES_MAX 10

/* A site that waits for a replacement is invited too, but it may have something to report. */
static bool is_unused(json_t *row)
{
	return json_object_get(row, "invited") && !has_problem(row) &&
	       !json_is_string(json_object_get(row, "last-even")) &&
	       !json_integer_value(json_object_get(row, "conflicts")) &&
	       !json_integer_value(json_object_get(row, "held"));
}

/* The unused names of a batch token would hide the sites that are really disconnected. */
static void summarize_invited(struct out *out)
{
	json_t *rows = out->err ? NULL : json_object_get(out->open[0], "sites"), *row;
	size_t i, count = 0;

	json_array_foreach(rows, i, row)
	{
		count += is_unused(row);
		if (json_object_get(row, "invited") &&
		    object_json_is(row, "status", "disconnected"))
			json_object_set_new(row, "status", json_string("invited"));
	}
	if (count <= INVITED_LINES_MAX)
		return;
	for (i = json_array_size(rows); i--;)
		if (is_unused(json_array_get(rows, i)))
			json_array_remove(rows, i);
	out_format(out, "invited", "%zu sites have not joined yet; `kedge site list` shows them",
		   count);
}

/* The totals follow the table, because the end of the output is seen first. */
void status_shorten(struct out *out)
{
	json_t *rows = out->err ? NULL : json_object_get(out->open[0], "sites");
	json_t *all = json_copy(rows), *row;
	size_t i, linked = 0;

	if (json_array_size(all) > STATUS_LINES_MAX) {
		json_array_clear(rows);
		for (int round = 0; round < 2; round++)
			json_array_foreach(all, i, row)
			{
				if (needs_attention(row) != !round)
					continue;
				linked += is_linked(row);
				if (json_array_size(rows) < STATUS_LINES_MAX)
					json_array_append(rows, row);
			}
		out_format(out, "linked", "%zu of %zu sites", linked, json_array_size(all));
		out_format(out, "not-shown",
			   "%zu sites. Sites that need attention are listed first; `kedge status"
			   " --output json` lists all",
			   json_array_size(all) - json_array_size(rows));
	}
	json_decref(all);
}

/* --- labels and values ------------------------------------------------------------------------ */

static const struct text_label labels[] = {
	{"linked", "connected"},
	{"nothing-travels", "not-replicating"},
	{"held", "pending"},
	{"kept-out", "duplicate"},
	{"kept-out-at", "duplicate-seen"},
	{"waits-for", "waiting-for"},
	{0},
};

static const struct text_value values[] = {
	{"hub", "linked", "connected"},
	{"hub", "dialling", "connecting"},
	{"etcd", "good", "healthy"},
	{"etcd", "not asked yet", "not checked yet"},
	{"roots", "equal", "match"},
	{"roots", "DIFFERENT", "MISMATCH"},
	{0},
};

#define COLUMNS_MAX 9 /* including the terminator */

/* The columns depend on the server's role and on nothing else. */
static void choose_columns(bool is_hub, bool has_etcd, struct text_column columns[COLUMNS_MAX])
{
	const char *name = is_hub ? "site" : "peer";
	const struct text_column all[COLUMNS_MAX] = {
		{name, {name}},
		{"state", {"status"}},
		{"lag", {"lag"}},
		{"conflicts", {"conflicts"}},
		{"pending", {"held"}},
		{"state-hash", {"roots"}},
		{"last-in-sync", {"last-even"}},
		{has_etcd ? "hub" : NULL, {"hub"}},
	};

	memcpy(columns, all, sizeof(all));
}

/* A site that is not connected has no lag at all. */
static void add_lag(json_t *row)
{
	const json_t *ms = json_object_get(row, "lag-ms");
	const json_t *revisions = json_object_get(row, "lag-revisions");

	if (ms && !object_json_is(row, "status", "unknown"))
		json_object_set_new(row, "lag",
				    json_sprintf("%llds (%lld rev)",
						 (long long)json_integer_value(ms) / 1000,
						 (long long)json_integer_value(revisions)));
}

static void add_site_holds(json_t *row)
{
	json_int_t here = json_integer_value(json_object_get(row, "held"));
	const json_t *count = json_object_get(json_object_get(row, "site-holds"), "count");

	if (count)
		json_object_set_new(
			row, "held",
			json_sprintf("%lld (+%lld at site)", here, json_integer_value(count)));
}

#define UNREPLICATED_LINES_MAX 5 /* for one site; JSON has more */

static void add_unreplicated(const char *site, json_t *objects, json_t *problems)
{
	const char *key, *why;

	for (size_t i = 0; i < UNREPLICATED_LINES_MAX; i++)
		if (!json_unpack(json_array_get(objects, i), "{ss ss}", "key", &key, "why", &why))
			json_array_append_new(problems, json_sprintf("%s: %s: %s", site, key, why));
}

static void add_mismatched(const char *site, const json_t *keys, json_t *problems)
{
	json_t *line = json_sprintf("warning: %s: The objects that differ include", site);

	for (size_t i = 0; line && i < json_array_size(keys); i++) {
		json_t *longer = json_sprintf("%s%s %s", json_string_value(line), i ? "," : "",
					      json_string_value(json_array_get(keys, i)));

		json_decref(line);
		line = longer;
	}
	json_array_append_new(problems, line);
}

/* Any other member of a row is a problem.  It goes below the table, so that columns never
 * change. */
static void add_problems(json_t *row, json_t *problems)
{
	const char *site = json_string_value(json_object_get(row, "site")), *name;
	json_t *value;

	if (json_object_get(row, "paused") && is_linked(row) &&
	    !object_json_is(row, "status", "unknown"))
		json_array_append_new(
			problems,
			json_sprintf("%s: paused, but last reported as connected. If this lasts,"
				     " upgrade the hub that serves the site",
				     site));
	json_object_foreach(row, name, value)
	{
		char *dumped;

		if (is_routine(name))
			continue;
		if (!strcmp(name, "not-replicated-objects")) {
			add_unreplicated(site, value, problems);
			continue;
		}
		if (!strcmp(name, "mismatched-keys")) {
			add_mismatched(site, value, problems);
			continue;
		}
		dumped = json_is_string(value) ? NULL : json_dumps(value, JSON_ENCODE_ANY);
		json_array_append_new(problems,
				      json_sprintf("%s: %s: %s", site, text_label_of(labels, name),
						   dumped ? dumped : json_string_value(value)));
		free(dumped);
	}
}

void status_to_text(struct out *out)
{
	json_t *answer = out->open[0], *problems, *row;
	bool is_hub = object_json_is(answer, "role", "hub");
	const json_t *self = is_hub ? json_object_get(answer, "hub") : NULL;
	const char *list = is_hub ? "sites" : "peers";
	struct text_column columns[COLUMNS_MAX];
	const struct text_view_table tables[] = {{list, columns}, {0}};
	size_t i;

	summarize_invited(out);
	status_shorten(out);
	if (out->err)
		return;
	choose_columns(is_hub, self != NULL, columns);
	problems = json_array();
	json_array_foreach(json_object_get(answer, list), i, row)
	{
		add_lag(row);
		add_site_holds(row);
		add_problems(row, problems);
		if (self && json_object_get(row, "engine") && !json_object_get(row, "hub"))
			json_object_set_new(row, "hub", json_string("(this hub)"));
	}
	if (json_array_size(problems))
		out_json(out, "problems", json_incref(problems));
	json_decref(problems);
	text_view_apply(&(struct text_view){labels, values, tables}, out);
}

void status_peers_to_text(struct out *out)
{
	static const struct text_label peer_labels[] = {
		{"link", "address"},
		{"linked-since", "connected-since"},
		{"state", NULL},
		{"status", "state"},
		{"windows-sent", "batches-sent"},
		{"windows-received", "batches-received"},
		{"stalled-why", "stalled-because"},
		{"comparisons", "full-resyncs"},
		{"waits-for", "waiting-for"},
		{"held", "pending"},
		{0},
	};

	text_view_apply(&(struct text_view){.labels = peer_labels}, out);
}
