/* SPDX-License-Identifier: Apache-2.0 */
#include "shim/app/status/page.h"

#include "shim/app/status/page_parts.h"
#include "shim/base/version.h"
#include "shim/output/problems.h"

#include <inttypes.h>
#include <stdio.h>

static const uint8_t style[] = {
#include "shim/app/status/page_css.inc"
};
static const uint8_t script[] = {
#include "shim/app/status/page_js.inc"
};

struct bytes page_style(void)
{
	return bytes_of(style, sizeof(style));
}

struct bytes page_script(void)
{
	return bytes_of(script, sizeof(script));
}

/* --- what is wrong ---------------------------------------------------------------------------- */

static void put_trouble(struct html *html, const json_t *trouble)
{
	/* The page of a site shows the notes of a machine only with its report. */
	if (severity_of(trouble) == SEVERITY_INFO && text_of(trouble, "machine")[0])
		return;
	html_format(html, "<li class=%s><strong>", severity_name(severity_of(trouble)));
	html_prose(html, text_of(trouble, "says"));
	html_raw(html, "</strong><span>");
	html_prose(html, text_of(trouble, "do"));
	html_within(html, "</span><small>", text_of(trouble, "severity"), "");
	if (text_of(trouble, "machine")[0])
		html_within(html, ", machine ", text_of(trouble, "machine"), "");
	if (text_of(trouble, "subject")[0])
		html_within(html, ", ", text_of(trouble, "subject"), "");
	if (text_of(trouble, "alert")[0])
		html_within(html, ", alert ", text_of(trouble, "alert"), "");
	html_raw(html, "</small></li>");
}

void page_put_troubles(struct html *html, const json_t *troubles)
{
	if (!json_array_size(troubles))
		return;
	html_raw(html, "<ul class=troubles>");
	for (int is_cause = 1; is_cause >= 0; is_cause--)
		for (size_t i = 0; i < json_array_size(troubles); i++)
			if (problem_is_cause(json_array_get(troubles, i)) == is_cause)
				put_trouble(html, json_array_get(troubles, i));
	html_raw(html, "</ul>");
}

static void put_verdict(struct html *html, const json_t *status)
{
	const json_t *troubles = json_object_get(status, "troubles");
	enum severity worst = severity_of(json_array_get(troubles, 0));
	size_t bad = (size_t)number_of(status, "sites-critical");
	size_t warned = (size_t)number_of(status, "sites-warning");

	if (worst == SEVERITY_CRITICAL)
		html_raw(html, "<p class=\"verdict bad\">This server has a critical problem.</p>");
	else if (worst == SEVERITY_WARNING)
		html_format(html, "<p class=\"verdict %s\">This server needs attention.</p>",
			    bad ? "bad" : "warn");
	else if (bad + warned && strcmp(text_of(status, "role"), "hub") != 0)
		html_format(html, "<p class=\"verdict %s\">Sync with the hub needs attention.</p>",
			    bad ? "bad" : "warn");
	else if (bad + warned)
		html_format(html,
			    "<p class=\"verdict %s\">This hub %s, but"
			    " <a href=\"./#list\">%zu %s attention</a>.</p>",
			    bad ? "bad" : "warn",
			    worst == SEVERITY_UNKNOWN ? "has no known problem" : "is healthy",
			    bad + warned, bad + warned > 1 ? "sites need" : "site needs");
	else if (worst == SEVERITY_UNKNOWN)
		html_raw(html,
			 "<p class=verdict>No problem is known, but a check has no result.</p>");
	else
		html_raw(html, "<p class=\"verdict good\">This server is healthy.</p>");
	page_put_troubles(html, troubles);
}

/* --- figures ---------------------------------------------------------------------------------- */

static void put_number_tile(struct html *html, const json_t *status, const char *name,
			    const char *title, const char *note)
{
	html_format(html, "<div><dt>%s</dt><dd>", title);
	html_number(html, number_of(status, name));
	html_format(html, "<small>%s</small></dd></div>", note);
}

/* high: from which share on it is too much. */
static void put_space_tile(struct html *html, const char *title, int64_t used, int64_t all,
			   double high)
{
	html_format(html, "<div><dt>%s</dt><dd>", title);
	html_bytes(html, used);
	if (all) {
		html_format(
			html,
			"<meter min=0 max=1 low=%g high=%g optimum=0 value=%.4f>%.0f %%</meter>",
			high * 0.9, high, (double)used / (double)all,
			100 * (double)used / (double)all);
		html_raw(html, "<small>of ");
		html_bytes(html, all);
		html_raw(html, "</small>");
	}
	html_raw(html, "</dd></div>");
}

static void put_time_tile(struct html *html, const json_t *time, const json_t *now,
			  const char *title, const char *note)
{
	html_format(html, "<div><dt>%s</dt><dd>", title);
	html_since(html, time, now);
	html_format(html, "<small>%s</small></dd></div>", time ? note : "&nbsp;");
}

void page_put_tiles(struct html *html, const json_t *status, const json_t *now)
{
	int64_t disk = number_of(status, "disk-bytes");

	html_raw(html, "<dl class=tiles>");
	put_number_tile(html, status, "revision", "Revision", "latest write");
	put_number_tile(html, status, "keys", "Keys", "objects stored");
	put_space_tile(html, "Database", number_of(status, "quota-used-bytes"),
		       number_of(status, "quota-bytes"), 0.85);
	put_space_tile(html, "Disk in use", disk - number_of(status, "disk-free-bytes"), disk, 0.9);
	put_number_tile(html, status, "clients", "Clients", "connections");
	put_number_tile(html, status, "watches", "Watches", "open now");
	put_space_tile(html, "Memory", number_of(status, "memory-bytes"), 0, 1);
	html_raw(html, "<div><dt>Slowest commit</dt><dd>");
	html_number(html, number_of(status, "slowest-commit-ms"));
	html_raw(html, "&nbsp;ms<small>in the last minute</small></dd></div>");
	put_time_tile(html, json_object_get(status, "started"), now, "Uptime",
		      "since the last start");
	put_time_tile(html, json_object_get(status, "backup"), now, "Last backup", "ago");
	if (json_object_get(status, "client-certificate-expires"))
		put_time_tile(html, json_object_get(status, "client-certificate-expires"), now,
			      "Certificate",
			      strcmp(text_of(status, "client-certificate-expires"),
				     json_string_value(now)) < 0
				      ? "since it expired"
				      : "until it expires");
	html_raw(html, "</dl>");
}

static void put_chart(struct html *html, const json_t *history, const char *name, const char *title,
		      const char *unit)
{
	const json_t *values = json_object_get(history, name);
	int64_t most = 0;
	char label[128];
	json_t *value;
	size_t i;

	json_array_foreach(values, i, value)
	{
		if (json_integer_value(value) > most)
			most = json_integer_value(value);
	}
	snprintf(label, sizeof(label), "%s, last hour: maximum %" PRId64 "%s", title, most, unit);
	html_format(html, "<figure class=chart><figcaption><b>%s</b><span>maximum ", title);
	html_number(html, most);
	html_format(html, "%s</span></figcaption>", unit);
	html_line(html, values, 1, label);
	html_raw(html, "</figure>");
}

static void put_charts(struct html *html, const json_t *status)
{
	const json_t *history = json_object_get(status, "history");

	html_raw(html, "<h2>Last hour</h2><div class=charts>");
	put_chart(html, history, "requests", "Requests per 10 s", "");
	put_chart(html, history, "slowest-commit-ms", "Slowest commit", " ms");
	put_chart(html, history, "watches", "Watches", "");
	html_raw(html, "</div>");
}

/* --- the slowest ------------------------------------------------------------------------------ */

static void put_slowest(struct html *html, const json_t *status)
{
	const json_t *calls = json_object_get(status, "slowest-requests");
	const json_t *call;
	size_t i;

	html_raw(html,
		 "<h2>Slowest requests <small>in the last hour</small></h2><div class=table>");
	if (!json_array_size(calls)) {
		html_raw(html, "<p class=none>No request took longer than 10 ms.</p></div>");
		return;
	}
	html_raw(html, "<table><thead><tr><th scope=col>Request<th scope=col>Key"
		       "<th scope=col class=number>Duration<th scope=col>Age<th scope=col>Client"
		       "</thead><tbody>");
	json_array_foreach(calls, i, call)
	{
		html_format(html, "<tr><th scope=row>%s<td data-name=Key><code>",
			    text_of(call, "request"));
		html_text(html, text_of(call, "key"));
		html_raw(html, "</code><td class=number data-name=Duration>");
		html_number(html, number_of(call, "ms"));
		html_raw(html, "&nbsp;ms<td data-name=Age>");
		html_since(html, json_object_get(call, "ended"), json_object_get(status, "now"));
		html_raw(html, "<td data-name=Client>");
		html_text(html, text_of(call, "client"));
	}
	html_raw(html, "</tbody></table></div>");
}

/* --- the whole -------------------------------------------------------------------------------- */

static void put_title(struct html *html, const json_t *status)
{
	const char *role = text_of(status, "role");

	if (!strcmp(role, "hub"))
		html_raw(html, "hub on ");
	if (!strcmp(role, "site")) {
		html_text(html, text_of(status, "site"));
		html_raw(html, " on ");
	}
	html_text(html, text_of(status, "machine"));
}

void page_begin(struct html *html, const json_t *status, page_title_fn *title)
{
	html_raw(html, "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport"
		       " content=\"width=device-width,initial-scale=1\"><title>kedge: ");
	title(html, status);
	html_raw(html, "</title><link rel=icon href=\"data:,\"><style>");
	if (!buffer_append(&html->buffer, page_style()))
		html->has_failed = true;
	html_raw(html, "</style><header><h1>kedge <span>");
	title(html, status);
	html_raw(html, "</span></h1><label hidden><input type=checkbox checked> refresh every"
		       " 10&nbsp;s</label></header>");
	html_raw(html, "<main><p id=stale class=\"verdict bad\" role=alert hidden></p>");
}

void page_end(struct html *html, const json_t *status, const char *json_name)
{
	html_format(html, "<footer>kedge %s, as of %s. This page is read-only.", KEDGE_VERSION,
		    text_of(status, "now"));
	html_within(html, " <a href=\"", json_name, ".json");
	if (text_of(status, "sites-filter")[0] || number_of(status, "sites-offset"))
		page_put_query(html, status, number_of(status, "sites-offset"));
	html_raw(html, "\">View as JSON</a>.</footer></main><script>");
	if (!buffer_append(&html->buffer, page_script()))
		html->has_failed = true;
	html_raw(html, "</script></html>\n");
}

bool page_write(const json_t *status, struct buffer *out)
{
	struct html html = {.buffer = *out};

	page_begin(&html, status, put_title);
	put_verdict(&html, status);
	page_put_pair(&html, status);
	html_raw(&html, "<h2>Server</h2>");
	page_put_tiles(&html, status, json_object_get(status, "now"));
	page_put_sites(&html, status);
	page_put_conflicts(&html, status);
	put_charts(&html, status);
	put_slowest(&html, status);
	page_end(&html, status, "status");
	*out = html.buffer;
	return !html.has_failed;
}
