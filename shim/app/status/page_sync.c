/* SPDX-License-Identifier: Apache-2.0 */
/* page_sync.c - the sites or the hub, and conflicts. */
#include "shim/app/status/page_parts.h"

#include <inttypes.h>
#include <stdio.h>

#define LAG_TOP_S 60
#define FILTER_SITES_MIN 10 /* a shorter table needs no filter */

/* --- sites ------------------------------------------------------------------------------------ */

static bool is_disconnected(const json_t *site)
{
	return !strcmp(text_of(site, "status"), "disconnected");
}

int page_site_rank(const json_t *site)
{
	int rank = worst_rank(json_object_get(site, "troubles"));

	return rank > 1 && is_disconnected(site) ? 1 : rank;
}

static const char *class_of(const char *state)
{
	if (!strcmp(state, "in sync"))
		return "good";
	if (!strcmp(state, "stalled"))
		return "bad";
	return !strcmp(state, "disconnected") ? "warn" : "";
}

static void put_state(struct html *html, const json_t *site, const json_t *now)
{
	const char *state = text_of(site, "status");

	html_format(html, "<td><span class=\"state %s\">%s</span>", class_of(state), state);
	if (!strcmp(state, "invited"))
		html_raw(html, "<small>has not joined yet</small>");
	if (strcmp(state, "disconnected") != 0)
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
	if (!strcmp(text_of(site, "state"), "invited")) {
		html_raw(html, "<td>");
		return;
	}
	html_raw(html, "<td data-name=\"Lag\">");
	html_line(html, json_object_get(site, "lag-history"), LAG_TOP_S, "Lag in the last hour");
	if (is_disconnected(site)) {
		html_raw(html, "<small>unknown</small>");
		return;
	}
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

static void put_problems(struct html *html, const json_t *site)
{
	const json_t *troubles = json_object_get(site, "troubles");
	const json_t *trouble;
	size_t i, put = 0;

	html_raw(html, "<td data-name=Problems>");
	json_array_foreach(troubles, i, trouble)
	{
		if (!strcmp(text_of(trouble, "severity"), "info"))
			continue;
		put++;
		html_format(html, "<span class=%s>", trouble_rank(trouble) ? "warn" : "bad");
		html_prose(html, text_of(trouble, "says"));
		html_raw(html, "</span><small>");
		html_prose(html, text_of(trouble, "do"));
		html_raw(html, "</small>");
	}
	if (!put && strcmp(text_of(site, "status"), "invited") != 0)
		html_raw(html, is_disconnected(site) ? "unknown" : "none");
}

static void put_count(struct html *html, const json_t *status, bool is_hub)
{
	int64_t count = number_of(status, "sites-count");

	if (!is_hub) {
		html_raw(html, "<h2>Hub</h2>");
		return;
	}
	html_format(html, "<h2>Sites <small>%" PRId64 " of %" PRId64 " connected</small></h2>",
		    number_of(status, "sites-linked"), count);
	if (json_array_size(json_object_get(status, "sites")) < (size_t)count)
		html_format(html,
			    "<p>This page shows %zu sites, and prefers those that need attention."
			    " <code>kedge status --output json</code> lists all.</p>",
			    json_array_size(json_object_get(status, "sites")));
	if (count >= FILTER_SITES_MIN)
		html_raw(html,
			 "<label class=filter hidden>Filter <input id=filter type=search"
			 " placeholder=\"name, state or problem\"> <output></output></label>");
}

static void put_site(struct html *html, const json_t *site, const json_t *now)
{
	html_within(html, "<tr><th scope=row>", text_of(site, "site"), "");
	put_state(html, site, now);
	put_lag(html, site);
	put_health(html, site);
	put_problems(html, site);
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
		html_raw(html,
			 "<p class=none>There are no sites yet. To invite one, run <code>kedge"
			 " site add NAME --address HOST:PORT</code>.</p></div>");
		return;
	}
	html_raw(html, "<table id=sites><thead><tr><th scope=col>Name<th scope=col>State"
		       "<th scope=col>Lag, last hour<th scope=col class=number>Keys"
		       "<th scope=col class=number>Database<th scope=col class=number>Disk free"
		       "<th scope=col>Problems</thead><tbody>");
	for (int rank = 0; rank <= 2; rank++)
		json_array_foreach(sites, i, site)
		{
			if (page_site_rank(site) == rank)
				put_site(html, site, json_object_get(status, "now"));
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
	const char *field = text_of(column, "column");
	const json_t *because;
	size_t i;

	html_within(html, "<li><code>", strcmp(field, "the object") ? field : "(whole object)",
		    "</code>: ");
	html_prose(html, text_of(column, "rule"));
	json_array_foreach(json_object_get(column, "because"), i, because)
	{
		html_raw(html, "<br>");
		html_prose(html, json_string_value(because));
	}
	html_raw(html, "</li>");
}

/* The text is an introduction, a colon and a command, which may itself contain backticks. */
static void put_change(struct html *html, const char *text)
{
	const char *command = text ? strstr(text, "kedge conflicts ") : NULL;

	if (command)
		html_within(html, "<li>To choose the other version, run <code>", command,
			    "</code></li>");
}

static const char *conflict_state(const json_t *conflict)
{
	const char *state = text_of(conflict, "state");

	if (!strcmp(state, "held there"))
		return "pending approval at the peer";
	return strcmp(state, "held") ? state : "pending approval";
}

static void put_conflict(struct html *html, const json_t *conflict, size_t number)
{
	const json_t *explained = json_object_get(conflict, "explained");
	const json_t *column;
	size_t i;

	html_format(html, "<details id=c%zu><summary><code>", number);
	html_text(html, text_of(conflict, "key"));
	html_format(html, "</code><small>%s", conflict_state(conflict));
	if (json_array_size(json_object_get(conflict, "sites"))) {
		html_raw(html, ": written by ");
		put_words(html, json_object_get(conflict, "sites"));
		html_raw(html, "; effective: ");
		put_words(html, json_object_get(conflict, "shown"));
	}
	html_raw(html, "</small></summary><ul>");
	json_array_foreach(json_object_get(explained, "columns"), i, column)
	{
		put_column(html, column);
	}
	if (json_object_get(explained, "text"))
		html_within(html, "<li>", text_of(explained, "text"), "</li>");
	put_change(html,
		   json_string_value(json_array_get(json_object_get(explained, "changes"), 0)));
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
		    "<h2>Conflicts <small>%" PRId64 " open, %" PRId64
		    " pending approval</small></h2>"
		    "<div class=table>",
		    open, held);
	if (!json_array_size(conflicts) && !open && !held)
		html_raw(
			html,
			"<p class=none>No conflict or change needs a decision on this server.</p>");
	json_array_foreach(conflicts, i, conflict)
	{
		put_conflict(html, conflict, i);
	}
	if ((int64_t)json_array_size(conflicts) < open + held)
		html_raw(html,
			 "<p class=none>To see all, run <code>kedge conflicts list</code>.</p>");
	html_raw(html, "</div>");
}
