/* SPDX-License-Identifier: Apache-2.0 */
/* reply_text.c - the words and columns that the text form of these commands uses. */
#include "shim/output/text_view.h"
#include "sync/inspect/inspect.h"

static const struct text_label labels[] = {
	{"column", "field"},
	{"columns", "fields"},
	{"siblings", "versions"},
	{"shown", "effective"},
	{"because", "reason"},
	{"changes", "how-to-change-it"},
	{"quiet", "no-decision-needed"},
	{"closed", "superseded"},
	{"held", "pending-because"},
	{"pending", "pending changes"},
	{"still-held", "still-pending"},
	{"approve", "if-approved"},
	{"reject", "if-rejected"},
	{"open", "still-in-conflict"},
	{"taken", "taken-from"},
	{"linked", "connected"},
	{"last-even", "last-in-sync"},
	{"not-known", "note"},
	{"unless", "note"},
	{"there", "not-yet-at-peer"},
	{"here", "pending-approval"},
	{"sync", "effect-at-peer"},
	{0},
};

static const struct text_value values[] = {
	{"state", "held", "pending approval"},
	{"state", "held there", "pending approval at the peer"},
	{"state", "closed", "superseded"},
	{"state", "quiet", "no decision needed"},
	{"state", "settled", "no conflict"},
	{"state", "overruled", "lost a conflict"},
	{"columns", "the object", "(whole object)"},
	{"approve", "creates it", "create"},
	{"approve", "changes it", "update"},
	{"approve", "deletes it", "delete"},
	{"sync", "creates it", "create"},
	{"sync", "changes it", "update"},
	{"sync", "deletes it", "delete"},
	{"reject", "keeps what is here, everywhere", "keep the local version at all sites"},
	{"reject", "deletes it, everywhere", "delete the object at all sites"},
	{"because", "the field's own order", "this field has a fixed precedence"},
	{"because", "the rules", "a rule ranks this site lower"},
	{"because", "the site's number", "tie broken by site ID"},
	{"because", "belongs to a spec that is not shown", "written with a spec that lost"},
	{"because", "belongs to a version that is not shown", "written with a version that lost"},
	{"because", "another controller is shown", "another controller won"},
	{0},
};

/* The next two tables use their first column only in lists of all sites. */
static const struct text_column conflict_columns[] = {
	{"site", {"site"}},
	{"state", {"state"}},
	{"key", {"key"}},
	{"fields", {"columns"}},
	{"written-by", {"sites"}},
	{"effective", {"shown"}},
	{"time", {"written", "since"}},
	{"id", {"id"}},
	{0},
};

static const struct text_column pending_columns[] = {
	{"site", {"site"}},	      {"key", {"key"}},	   {"since", {"since"}},
	{"if-approved", {"approve"}}, {"reason", {"why"}}, {0},
};

static const struct text_column version_columns[] = {
	{"site", {"site"}},
	{"written", {"written"}},
	{"effective", {"shown"}},
	{"bytes", {"bytes"}},
	{"reason", {"because"}},
	{"value", {"value"}},
	{0},
};

static const struct text_column superseded_columns[] = {
	{"id", {"id"}},
	{"field", {"column"}},
	{"site", {"site"}},
	{"written", {"written"}},
	{"superseded-by", {"by"}},
	{"superseded-at", {"closed"}},
	{"value", {"value"}},
	{0},
};

static const struct text_column hub_columns[] = {
	{"hub", {"hub"}},
	{"sites", {"sites"}},
	{"conflicts", {"conflicts"}},
	{"pending", {"held"}},
	{0},
};

/* The table has no column for the remedy of a Helm release. */
static void add_release_note(json_t *answer)
{
	json_t *row;
	size_t i;

	json_array_foreach(json_object_get(answer, "conflicts"), i, row)
	{
		if (json_object_get(row, "release"))
			json_object_set(answer, "helm", json_object_get(row, "why"));
	}
}

void inspect_to_text(struct out *out, bool has_all_sites)
{
	size_t first = has_all_sites ? 0 : 1;
	const struct text_view_table tables[] = {
		{"conflicts", conflict_columns + first},
		{"pending", pending_columns + first},
		{"siblings", version_columns},
		{"closed", superseded_columns},
		{"other-hubs", hub_columns},
		{0},
	};

	add_release_note(out->open[0]);
	/* A conflict between two whole objects has no list of fields. */
	if (!out->err && !json_array_size(json_object_get(out->open[0], "columns")))
		json_object_del(out->open[0], "columns");
	/* An empty list would print as "no pending changes". */
	if (json_object_get(out->open[0], "held-at-sites") &&
	    !json_array_size(json_object_get(out->open[0], "pending")))
		json_object_set_new(out->open[0], "pending", json_string("none at this hub"));
	text_view_apply(&(struct text_view){labels, values, tables}, out);
}
