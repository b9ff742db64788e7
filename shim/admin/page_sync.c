/* SPDX-License-Identifier: Apache-2.0 */
/* page_sync.c - the other sides, and what was written apart. */
#include "shim/admin/page_parts.h"

#include <inttypes.h>
#include <stdio.h>

#define LAG_TOP_S 60

/* --- sites ------------------------------------------------------------------------------------ */

static const char *class_of(const char *state)
{
	if (!strcmp(state, "even"))
		return "good";
	return !strcmp(state, "away") ? "warn" : "";
}

static void put_state(struct html *html, const json_t *site, const json_t *now)
{
	const char *state = text_of(site, "state");

	html_format(html, "<td><span class=\"state %s\">%s</span>", class_of(state), state);
	if (!strcmp(state, "invited"))
		html_raw(html, "<small>has a token</small>");
	if (strcmp(state, "away") != 0)
		return;
	html_raw(html, "<small>");
	if (json_object_get(site, "seen")) {
		html_raw(html, "for ");
		html_since(html, json_object_get(site, "seen"), now);
	} else {
		html_raw(html, "since this server started");
	}
	html_raw(html, "</small>");
}

static void put_lag(struct html *html, const json_t *site)
{
	char label[160];

	if (!strcmp(text_of(site, "state"), "invited")) {
		html_raw(html, "<td>");
		return;
	}
	snprintf(label, sizeof(label), "lag of the last hour, now %" PRId64 " s",
		 number_of(site, "lag-ms") / 1000);
	html_raw(html, "<td data-name=\"Lag\">");
	html_line(html, json_object_get(site, "lag-history"), LAG_TOP_S, label);
	html_raw(html, "<small>");
	html_number(html, number_of(site, "lag-ms") / 1000);
	html_raw(html, "&nbsp;s, ");
	html_number(html, number_of(site, "lag-revisions"));
	html_raw(html, " revisions</small>");
}

/* What the site says of itself; one that is older says nothing. */
static void put_health(struct html *html, const json_t *site)
{
	if (!json_object_get(site, "told")) {
		html_raw(html, "<td><td><td>");
		return;
	}
	html_raw(html, "<td class=number data-name=Keys>");
	html_number(html, number_of(site, "keys"));
	html_raw(html, "<td class=number data-name=Database>");
	html_bytes(html, number_of(site, "database-bytes"));
	html_raw(html, "<td class=number data-name=\"Disk free\">");
	html_bytes(html, number_of(site, "disk-free-bytes"));
}

static void put_needs(struct html *html, const json_t *site)
{
	const json_t *troubles = json_object_get(site, "troubles");
	const json_t *trouble;
	size_t i, put = 0;

	html_raw(html, "<td data-name=Needs>");
	json_array_foreach(troubles, i, trouble)
	{
		if (!strcmp(text_of(trouble, "severity"), "info"))
			continue;
		html_raw(html, put++ ? "<br>" : "");
		html_text(html, text_of(trouble, "says"));
	}
	if (!put)
		html_raw(html, "nothing");
}

static void put_count(struct html *html, const json_t *status, bool is_hub)
{
	int64_t count = number_of(status, "sites-count");

	if (!is_hub) {
		html_raw(html, "<h2>Hub</h2>");
		return;
	}
	html_format(html, "<h2>Sites <small>%" PRId64 " of %" PRId64 " linked</small></h2>",
		    number_of(status, "sites-linked"), count);
	if (json_array_size(json_object_get(status, "sites")) < (size_t)count)
		html_format(html,
			    "<p>The first %zu, those in need of a look before others; <code>"
			    "kedge status --output json</code> lists all.</p>",
			    json_array_size(json_object_get(status, "sites")));
}

void page_put_sites(struct html *html, const json_t *status)
{
	const json_t *sites = json_object_get(status, "sites");
	bool is_hub = !strcmp(text_of(status, "role"), "hub");
	const json_t *site;
	size_t i;

	if (!sites)
		return;
	put_count(html, status, is_hub);
	html_raw(html, "<div class=table>");
	if (!json_array_size(sites)) {
		html_raw(html, "<p class=none>None yet: <code>kedge site add NAME</code> invites"
			       " one.</p></div>");
		return;
	}
	html_raw(html, "<table><thead><tr><th scope=col>Name<th scope=col>State"
		       "<th scope=col>Lag, last hour<th scope=col class=number>Keys"
		       "<th scope=col class=number>Database<th scope=col class=number>Disk free"
		       "<th scope=col>Needs</thead><tbody>");
	json_array_foreach(sites, i, site)
	{
		html_raw(html, "<tr><th scope=row>");
		html_text(html, text_of(site, "site"));
		put_state(html, site, json_object_get(status, "now"));
		put_lag(html, site);
		put_health(html, site);
		put_needs(html, site);
	}
	html_raw(html, "</tbody></table></div>");
}

/* --- conflicts -------------------------------------------------------------------------------- */

static void put_words(struct html *html, const json_t *words)
{
	const json_t *word;
	size_t i;

	json_array_foreach(words, i, word)
	{
		html_raw(html, i ? ", " : "");
		html_text(html, json_string_value(word));
	}
}

static void put_column(struct html *html, const json_t *column)
{
	const json_t *because;
	size_t i;

	html_within(html, "<li><code>", text_of(column, "column"), "</code>: ");
	html_text(html, text_of(column, "rule"));
	json_array_foreach(json_object_get(column, "because"), i, because)
	{
		html_raw(html, "<br>");
		html_text(html, json_string_value(because));
	}
	html_raw(html, "</li>");
}

static void put_conflict(struct html *html, const json_t *conflict, size_t number)
{
	const json_t *explained = json_object_get(conflict, "explained");
	const json_t *column;
	size_t i;

	html_format(html, "<details id=c%zu><summary><code>", number);
	html_text(html, text_of(conflict, "key"));
	html_format(html, "</code><small>%s", text_of(conflict, "state"));
	if (json_array_size(json_object_get(conflict, "sites"))) {
		html_raw(html, ": written by ");
		put_words(html, json_object_get(conflict, "sites"));
		html_raw(html, "; shown: ");
		put_words(html, json_object_get(conflict, "shown"));
	}
	html_raw(html, "</small></summary><ul>");
	json_array_foreach(json_object_get(explained, "columns"), i, column)
	{
		put_column(html, column);
	}
	if (json_object_get(explained, "text"))
		html_within(html, "<li>", text_of(explained, "text"), "</li>");
	if (json_array_size(json_object_get(explained, "changes"))) {
		html_within(
			html, "<li>To take the other one ",
			json_string_value(json_array_get(json_object_get(explained, "changes"), 0)),
			"</li>");
	}
	if (json_object_get(conflict, "why"))
		html_within(html, "<li>", text_of(conflict, "why"), "</li>");
	html_raw(html, "</ul></details>");
}

void page_put_conflicts(struct html *html, const json_t *status)
{
	const json_t *conflicts = json_object_get(status, "conflicts");
	int64_t open = number_of(status, "conflicts-open");
	int64_t held = number_of(status, "conflicts-held");
	const json_t *conflict;
	size_t i;

	if (!conflicts)
		return;
	html_format(html,
		    "<h2>Conflicts <small>%" PRId64 " open, %" PRId64 " held</small></h2>"
		    "<div class=table>",
		    open, held);
	if (!json_array_size(conflicts))
		html_raw(html, "<p class=none>None: nothing waits for a decision.</p>");
	json_array_foreach(conflicts, i, conflict)
	{
		put_conflict(html, conflict, i);
	}
	if ((int64_t)json_array_size(conflicts) < open + held)
		html_raw(html,
			 "<p class=none>There are more: <code>kedge conflicts list</code>.</p>");
	html_raw(html, "</div>");
}
