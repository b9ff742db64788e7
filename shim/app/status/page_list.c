/* SPDX-License-Identifier: Apache-2.0 */
/* page_list.c - a hub's list of sites with its filter, or the row of a site's hub. */
#include "shim/app/status/page_parts.h"
#include "shim/app/status/status_sites.h"

#include <inttypes.h>
#include <sys/param.h>

/* The page of the site shows the rest. */
#define ROW_PROBLEMS_MAX 3
#define ROW_LABELS_MAX 4

static bool is_hub(const json_t *status)
{
	return !strcmp(text_of(status, "role"), "hub");
}

/* --- rows ------------------------------------------------------------------------------------- */

static void put_figures(struct html *html, const json_t *site)
{
	if (!json_object_get(site, "told")) {
		html_raw(html, "<td class=number><td class=number><td class=number>");
		return;
	}
	html_raw(html, "<td class=number data-name=Keys>");
	html_number(html, number_of(site, "keys"));
	html_raw(html, "<td class=number data-name=Database>");
	html_bytes(html, number_of(site, "database-bytes"));
	html_raw(html, "<td class=number data-name=\"Disk free\">");
	html_bytes(html, number_of(site, "disk-free-bytes"));
}

static void put_problem(struct html *html, const json_t *problem)
{
	enum severity severity = severity_of(problem);

	if (severity_needs_operator(severity))
		html_format(html, "<span class=%s>", severity == SEVERITY_WARNING ? "warn" : "bad");
	else
		html_raw(html, "<span>");
	if (text_of(problem, "machine")[0])
		html_within(html, "", text_of(problem, "machine"), ": ");
	html_prose(html, text_of(problem, "says"));
	html_raw(html, "</span><small>");
	html_prose(html, text_of(problem, "do"));
	html_raw(html, "</small>");
}

static void put_problems(struct html *html, const json_t *site, size_t count_max)
{
	const json_t *problem;
	size_t i, count = 0;

	html_raw(html, "<td data-name=Problems>");
	json_array_foreach(json_object_get(site, "troubles"), i, problem)
	{
		if (severity_of(problem) != SEVERITY_INFO && count++ < count_max)
			put_problem(html, problem);
	}
	if (count > count_max) {
		html_within(html, "<a href=\"sites/", text_of(site, "site"), "\">");
		html_format(html, "and %zu more</a>", count - count_max);
	}
	if (!count && !has_status(site, "invited"))
		html_raw(html, is_away(site) ? "unknown" : "none");
}

static void put_row(struct html *html, const json_t *status, const json_t *site)
{
	const char *name = text_of(site, "site");

	html_raw(html, "<tr><th scope=row>");
	if (is_hub(status)) {
		html_within(html, "<a href=\"sites/", name, "\">");
		html_within(html, "", name, "</a><br>");
		page_put_labels(html, site, "./", ROW_LABELS_MAX);
	} else {
		html_text(html, name);
	}
	html_raw(html, "<td>");
	page_put_state(html, site, json_object_get(status, "now"));
	html_raw(html, "<td data-name=Version>");
	page_put_words(html, json_object_get(site, "versions"));
	html_raw(html, "<td data-name=Lag>");
	if (!has_status(site, "invited"))
		page_put_lag(html, site);
	put_figures(html, site);
	put_problems(html, site, is_hub(status) ? ROW_PROBLEMS_MAX : SIZE_MAX);
}

static void put_table(struct html *html, const json_t *status)
{
	const json_t *sites = json_object_get(status, "sites");

	html_raw(html,
		 "<div class=table><table id=sites><thead><tr><th scope=col>Name<th scope=col>State"
		 "<th scope=col>Version<th scope=col>Lag, last hour<th scope=col class=number>Keys"
		 "<th scope=col class=number>Database<th scope=col class=number>Disk free"
		 "<th scope=col>Problems</thead><tbody>");
	for (size_t i = 0; i < json_array_size(sites); i++)
		put_row(html, status, json_array_get(sites, i));
	html_raw(html, "</tbody></table></div>");
}

/* --- the filter and the links between pages --------------------------------------------------- */

void page_put_query(struct html *html, const json_t *status, int64_t offset)
{
	html_raw(html, "?q=");
	html_url_part(html, text_of(status, "sites-filter"));
	html_format(html, "&amp;offset=%" PRId64, offset);
}

static void put_link(struct html *html, const json_t *status, int64_t offset, const char *relation,
		     const char *text)
{
	html_format(html, " <a rel=%s href=\"", relation);
	page_put_query(html, status, offset);
	html_format(html, "#list\">%s</a>", text);
}

static void put_navigation(struct html *html, const json_t *status)
{
	int64_t count = (int64_t)json_array_size(json_object_get(status, "sites"));
	int64_t matching = number_of(status, "sites-matching");
	int64_t offset = number_of(status, "sites-offset");
	int64_t next = number_of(status, "sites-next-offset");
	int64_t last = (matching - 1) / PAGE_SITES_MAX * PAGE_SITES_MAX;

	html_raw(html, "<nav aria-label=\"Pages of the list\"><span>");
	if (count)
		html_format(html, "Sites %" PRId64 " to %" PRId64 " of %" PRId64, offset + 1,
			    offset + count, matching);
	else
		html_raw(html, matching ? "The list ends before this page."
					: "No site matches the filter.");
	html_raw(html, "</span>");
	if (offset && matching) {
		put_link(html, status, 0, "first", "First");
		put_link(html, status, MIN(MAX(offset - PAGE_SITES_MAX, 0), last), "prev",
			 "Previous");
	}
	if (next) {
		put_link(html, status, next, "next", "Next");
		put_link(html, status, MAX(last, next), "last", "Last");
	}
	html_raw(html, "</nav>");
}

static void put_heading(struct html *html, const json_t *status)
{
	int64_t invited = number_of(status, "sites-invited");

	html_format(html, "<h2 id=list>Sites <small>%" PRId64 " of %" PRId64 " connected",
		    number_of(status, "sites-linked"), number_of(status, "sites-count") - invited);
	if (invited)
		html_format(html, ", and %" PRId64 " invited", invited);
	html_raw(html, "</small></h2>");
}

static void put_filter(struct html *html, const json_t *status)
{
	html_format(html,
		    "<form role=search action=\"./#list\"><label>Filter <input id=filter name=q"
		    " type=search maxlength=%d autocapitalize=off"
		    " placeholder=\"name, version, label, state or problem\"",
		    PARAMETER_BYTES - 1);
	html_within(html, " value=\"", text_of(status, "sites-filter"),
		    "\"></label><button>Search</button></form>");
}

void page_put_sites(struct html *html, const json_t *status)
{
	const json_t *pair = json_object_get(status, "pair-status");
	int64_t count = (int64_t)json_array_size(json_object_get(status, "sites"));

	if (!is_hub(status)) {
		if (count) {
			html_raw(html, "<h2>Hub</h2>");
			put_table(html, status);
		}
		return;
	}
	if (pair && strncmp(text_of(pair, "state"), "leader", strlen("leader")) != 0) {
		html_raw(html, "<h2 id=list>Sites</h2><p class=\"table none\">Only the leader of"
			       " this pair lists the sites.</p>");
		return;
	}
	put_heading(html, status);
	if (!number_of(status, "sites-count")) {
		html_raw(html, "<p class=\"table none\">There are no sites yet. To invite one, run"
			       " <code>kedge site add NAME --address HOST:PORT</code>.</p>");
		return;
	}
	put_filter(html, status);
	page_put_labels_problem(html, status);
	put_navigation(html, status);
	if (count)
		put_table(html, status);
	if (count && count < number_of(status, "sites-matching"))
		put_navigation(html, status);
}
