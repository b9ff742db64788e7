/* SPDX-License-Identifier: Apache-2.0 */
/* page_site.c - the page of one site: its problems, the findings of its machines, and figures. */
#include "shim/app/status/page.h"
#include "shim/app/status/page_parts.h"
#include "sync/fleet/layout.h"

#include <inttypes.h>

#define LAG_TOP_S 60

/* --- parts that the list shows too ------------------------------------------------------------ */

static const char *class_of(const char *state)
{
	if (!strcmp(state, "in sync"))
		return "good";
	if (!strcmp(state, "stalled") || !strcmp(state, "mismatch") || !strcmp(state, "failed"))
		return "bad";
	return !strcmp(state, "disconnected") || !strcmp(state, "paused") ? "warn" : "";
}

void page_put_state(struct html *html, const json_t *site, const json_t *now)
{
	const char *state = text_of(site, "status");

	html_format(html, "<span class=\"state %s\">%s</span>", class_of(state), state);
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

void page_put_lag(struct html *html, const json_t *site)
{
	html_line(html, json_object_get(site, "lag-history"), LAG_TOP_S, "Lag in the last hour");
	if (is_away(site)) {
		html_raw(html, "<small>unknown</small>");
		return;
	}
	html_raw(html, "<small>");
	html_number(html, number_of(site, "lag-ms") / 1000);
	html_raw(html, "&nbsp;s, ");
	html_number(html, number_of(site, "lag-revisions"));
	html_raw(html, " revisions</small>");
}

static bool is_placement_state(const char *key)
{
	return !strncmp(key, PLACEMENT_STATE_LABEL, strlen(PLACEMENT_STATE_LABEL));
}

static void put_label(struct html *html, const char *root, const char *key, const char *value)
{
	html_format(html, "<a class=label href=\"%s?q=", root);
	html_url_part(html, key);
	html_url_part(html, "=");
	html_url_part(html, value);
	if (is_placement_state(key))
		html_within(html, "#list\">", key + strlen(PLACEMENT_STATE_LABEL), ": ");
	else
		html_within(html, "#list\">", key, "=");
	html_within(html, "", value, "</a> ");
}

/* The labels of users come before those that the fleet adds for each Placement. */
void page_put_labels(struct html *html, const json_t *site, const char *root, size_t count_max)
{
	json_t *labels = json_object_get(site, "labels"), *value;
	size_t count = 0;
	const char *key;

	for (int round = 0; round < 2; round++)
		json_object_foreach(labels, key, value)
		{
			if (is_placement_state(key) == round && count++ < count_max)
				put_label(html, root, key, json_string_value(value));
		}
	if (count > count_max)
		html_format(html, "<small>and %zu more</small>", count - count_max);
}

void page_put_labels_problem(struct html *html, const json_t *status)
{
	if (json_object_get(status, "labels-problem"))
		html_within(html, "<p class=warn>Labels may be missing or out of date: ",
			    text_of(status, "labels-problem"), "</p>");
}

/* --- the page --------------------------------------------------------------------------------- */

static bool is_current(const json_t *machine)
{
	return json_is_true(json_object_get(machine, "current")) &&
	       !json_is_true(json_object_get(machine, "unreachable"));
}

static bool has_current_reports(const json_t *site)
{
	const json_t *machine;
	size_t i, count = 0;

	json_array_foreach(json_object_get(site, "machines"), i, machine)
	{
		if (is_current(machine))
			count++;
		else if (!json_is_true(json_object_get(machine, "superseded")))
			return false;
	}
	return count && json_is_true(json_object_get(site, "complete"));
}

static void say_verdict(struct html *html, const char *class, const char *text)
{
	html_format(html, "<p id=verdict class=\"verdict %s\">%s</p>", class, text);
}

static void put_verdict(struct html *html, const json_t *site)
{
	enum severity worst = severity_of(json_array_get(json_object_get(site, "troubles"), 0));

	if (worst == SEVERITY_CRITICAL)
		say_verdict(html, "bad", "This site has a critical problem.");
	else if (worst == SEVERITY_WARNING)
		say_verdict(html, "warn", "This site needs attention.");
	else if (has_status(site, "invited"))
		say_verdict(html, "", "This site has not joined yet.");
	else if (has_status(site, "paused"))
		say_verdict(html, "warn", "An operator has paused sync with this site.");
	else if (is_away(site))
		say_verdict(html, "warn", "This site is disconnected, so its health is unknown.");
	else if (worst == SEVERITY_UNKNOWN)
		say_verdict(html, "", "No problem is known, but a check has no result.");
	else if (!has_current_reports(site))
		say_verdict(html, "", "No problem is known, but a machine has no current report.");
	else
		say_verdict(html, "good", "This site is healthy.");
}

static void put_overview(struct html *html, const json_t *site)
{
	const json_t *versions = json_object_get(site, "versions");

	html_raw(html, "<dl class=\"tiles pair\"><div><dt>Sync</dt><dd>");
	page_put_state(html, site, json_object_get(site, "now"));
	html_raw(html, "</dd></div><div><dt>Version</dt><dd>");
	page_put_words(html, versions);
	html_raw(html, json_array_size(versions) ? "" : "unknown");
	if (!has_status(site, "invited")) {
		html_raw(html, "</dd></div><div><dt>Lag, last hour</dt><dd>");
		page_put_lag(html, site);
	}
	html_raw(html, "</dd></div></dl><p>");
	page_put_labels(html, site, "../", SIZE_MAX);
	html_raw(html, "</p>");
	page_put_labels_problem(html, site);
}

static void put_machine(struct html *html, const json_t *machine, const json_t *now)
{
	const json_t *findings = json_object_get(machine, "findings");

	html_within(html, "<section class=machine><h3>", text_of(machine, "machine"), " <small>");
	html_within(html, "kedge ", text_of(machine, "version"), ", reported ");
	html_since(html, json_object_get(machine, "received"), now);
	html_raw(html, " ago</small></h3>");
	if (json_is_true(json_object_get(machine, "superseded")))
		html_raw(html, "<p class=warn>Another machine has replaced this one.</p>");
	else if (json_is_true(json_object_get(machine, "unreachable")))
		html_raw(html, "<p class=warn>The machine seems to be off or cut off, so its"
			       " present state is unknown.</p>");
	else if (!is_current(machine))
		html_raw(html, "<p class=warn>This report is out of date.</p>");
	page_put_troubles(html, findings);
	if (!json_array_size(findings) && is_current(machine))
		html_raw(html, "<p class=\"table none\">The checks found no problem.</p>");
	if (number_of(machine, "omitted"))
		html_format(html,
			    "<p>Findings that did not fit into the report: %" PRId64
			    ". Run <code>kedge doctor</code> on the machine to see all.</p>",
			    number_of(machine, "omitted"));
	html_raw(html, "</section>");
}

static void put_machines(struct html *html, const json_t *site)
{
	const json_t *machines = json_object_get(site, "machines");

	html_raw(html, "<h2>Machines</h2>");
	if (!json_is_true(json_object_get(site, "complete")))
		html_raw(html, "<p class=warn>This hub cannot read its etcd, so reports may be"
			       " missing or old.</p>");
	else if (!json_array_size(machines))
		html_raw(html,
			 "<p class=\"table none\" id=unreported>No machine of this site has sent a"
			 " report. A machine reports if it has joined and"
			 " has <code>kedge-check.timer</code> enabled.</p>");
	for (size_t i = 0; i < json_array_size(machines); i++)
		put_machine(html, json_array_get(machines, i), json_object_get(site, "now"));
}

/* Durations such as the uptime end when the site sent its figures. */
static void put_figures(struct html *html, const json_t *site)
{
	json_t *told = json_object_get(site, "told");

	if (!told)
		return;
	html_raw(html, "<h2>Server <small>as of ");
	html_since(html, told, json_object_get(site, "now"));
	html_raw(html, " ago</small></h2>");
	page_put_tiles(html, site, told);
}

static void put_title(struct html *html, const json_t *site)
{
	html_within(html, "site ", text_of(site, "site"), "");
}

bool page_write_site(const json_t *site, struct buffer *out)
{
	struct html html = {.buffer = *out};

	page_begin(&html, site, put_title);
	html_raw(&html, "<nav><a rel=up href=\"../#list\">All sites</a></nav>");
	put_verdict(&html, site);
	page_put_troubles(&html, json_object_get(site, "troubles"));
	put_overview(&html, site);
	put_machines(&html, site);
	put_figures(&html, site);
	page_end(&html, site, text_of(site, "site"));
	*out = html.buffer;
	return !html.has_failed;
}
